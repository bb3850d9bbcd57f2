"""Ties the calls and background tasks of a client to that client, so that `abort` and `close` can end them."""

import asyncio
from collections.abc import Awaitable, Callable
from functools import partial
from typing import Any
from weakref import WeakSet

from ._errors import Aborted, ClientClosed
from ._latch import Latch
from ._runtime import CancelScope, call_soon, spawn


class Lifetime:
    def __init__(self) -> None:
        self.closed: Latch[bool] = Latch()
        self.aborted: Latch[bool] = Latch()
        """Set in the thread that calls `abort`, so that its next check fails. Subscribers must be thread-safe."""
        self._aborted_on_loop: Latch[bool] = Latch()
        self.cancelled_tasks: WeakSet[asyncio.Task[Any]] = WeakSet()
        """The application's tasks that `abort` or `close` has cancelled."""
        self._pending = 0
        self._drained = asyncio.Event()

    def abort(self) -> None:
        """Any thread or signal handler can call this."""
        self.aborted.set(True)
        call_soon(partial(self._aborted_on_loop.set, True))

    async def while_open[T](self, work: Callable[[], Awaitable[T]], *, is_abortable: bool = False) -> T:
        """Runs `work`. If the client is closed, cancels the work and raises `ClientClosed`.

        If the work is abortable, `abort` cancels it too, and the error is `Aborted`.
        """
        latches = (self.closed, self._aborted_on_loop) if is_abortable else (self.closed,)
        self._pending += 1
        try:
            if not (self.closed.value or latches[-1].value):
                with CancelScope(latches):
                    return await work()
            raise ClientClosed("the client is closed") if self.closed.value else Aborted()
        finally:
            self._finished()

    def spawn(self, work: Callable[[], Awaitable[object]], grace: float = 0) -> None:
        """Runs `work` in the background, and cancels it when it has run for `grace` seconds in a closed client."""
        spawn(self._run(work, grace))
        self._pending += 1

    async def drain(self) -> None:
        while self._pending:
            self._drained.clear()
            await self._drained.wait()

    async def _run(self, work: Callable[[], Awaitable[object]], grace: float) -> None:
        try:
            with CancelScope((self.closed,), grace=grace):
                await work()
        finally:
            self._finished()

    def _finished(self) -> None:
        self._pending -= 1
        if self._pending == 0:
            self._drained.set()
