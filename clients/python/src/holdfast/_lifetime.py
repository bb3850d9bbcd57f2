"""Ties the calls and background tasks of a client to that client, so that `close` can end and await them."""

import asyncio
from collections.abc import Awaitable, Callable
from typing import Any, TypeVar

from ._errors import ClientClosed
from ._latch import Latch
from ._runtime import spawn, unless

T = TypeVar("T")


class Lifetime:
    def __init__(self) -> None:
        self.closed: Latch[bool] = Latch()
        self._pending: set[asyncio.Future[Any]] = set()

    async def while_open(self, work: Callable[[], Awaitable[T]]) -> T:
        """Runs `work`. If the client is closed, cancels the work and raises `ClientClosed`."""

        async def boxed() -> tuple[T]:
            return (await work(),)

        finished = asyncio.get_running_loop().create_future()
        self._track(finished)
        try:
            if self.closed.value or (result := await unless([self.closed], boxed())) is None:
                raise ClientClosed("the client is closed")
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
