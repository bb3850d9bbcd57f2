"""Ties the calls and background tasks of a client to that client, so that `abort` and `close` can end them."""

import asyncio
from collections.abc import Awaitable, Callable
from functools import partial
from typing import Any, TypeVar
from weakref import WeakSet

from ._errors import Aborted, ClientClosed
from ._latch import Latch
from ._runtime import call_soon, spawn, unless

T = TypeVar("T")


class Lifetime:
    def __init__(self) -> None:
        self.closed: Latch[bool] = Latch()
        self.aborted: Latch[bool] = Latch()
        """Set in the thread that calls `abort`, so that its next check fails. Subscribers must be thread-safe."""
        self._aborted_on_loop: Latch[bool] = Latch()
        self.cancelled_tasks: WeakSet[asyncio.Task[Any]] = WeakSet()
        """The application's tasks that `abort` or `close` has cancelled."""
        self._pending: set[asyncio.Future[Any]] = set()

    def abort(self) -> None:
        """Any thread or signal handler can call this."""
        self.aborted.set(True)
        call_soon(partial(self._aborted_on_loop.set, True))

    async def while_open(self, work: Callable[[], Awaitable[T]], *, is_abortable: bool = False) -> T:
        """Runs `work`. If the client is closed, cancels the work and raises `ClientClosed`.

        If the work is abortable, `abort` cancels it too, and the error is `Aborted`.
        """

        async def boxed() -> tuple[T]:
            return (await work(),)

        finished = asyncio.get_running_loop().create_future()
        self._track(finished)
        latches = [self.closed, self._aborted_on_loop] if is_abortable else [self.closed]
        try:
            if self.closed.value or latches[-1].value or (result := await unless(latches, boxed())) is None:
                raise ClientClosed("the client is closed") if self.closed.value else Aborted()
            return result[0]
        finally:
            finished.set_result(None)

    def spawn(self, work: Callable[[], Awaitable[object]], grace: float = 0) -> asyncio.Task[None]:
        """Runs `work` in the background, and cancels it when it has run for `grace` seconds in a closed client."""

        async def run() -> None:
            await unless([self.closed], work(), grace=grace)

        self._track(task := spawn(run()))
        return task

    async def drain(self) -> None:
        while self._pending:
            await asyncio.wait(self._pending)

    def _track(self, future: asyncio.Future[Any]) -> None:
        self._pending.add(future)
        future.add_done_callback(self._pending.discard)
