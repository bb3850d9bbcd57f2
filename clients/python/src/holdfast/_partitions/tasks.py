"""The worker of `AsyncClient`. Each lock has a task of its own."""

import asyncio
import math
from collections.abc import AsyncGenerator, Awaitable, Callable
from contextlib import AbstractAsyncContextManager, aclosing, suppress
from functools import partial
from itertools import count as indexes
from typing import Protocol, Unpack

from .._base import BaseClient
from .._block import require_finished
from .._claim import LockOptions
from .._latch import post
from .._lock import BaseLock
from .._types import Duration, Holder, LockEvent
from .worker import FOREVER, Task, Worker


class _Client[L](Protocol):
    async def acquire(self, name: str, **options: Unpack[LockOptions]) -> L: ...
    def watch(self, prefix: str = "") -> AsyncGenerator[LockEvent]: ...
    async def holders(self, name: str) -> list[Holder]: ...


class AsyncWorker[L: AbstractAsyncContextManager[object, None]](Worker):
    def __init__(
        self,
        client: _Client[L],
        name: str,
        count: int,
        work: Callable[[int, L], Awaitable[object]],
        ttl: Duration | None,
    ) -> None:
        assert isinstance(client, BaseClient)
        super().__init__(client, name, count, ttl)
        self._client: _Client[L] = client
        self._work = work
        self._loop = asyncio.get_running_loop()
        self._changed = asyncio.Event()
        self._handles: dict[Task, asyncio.Task[None]] = {}

    async def run(self) -> None:
        try:
            with self._main_loop():
                while self._is_running:
                    self._changed.clear()
                    timeout = self._apply_plan()
                    with suppress(TimeoutError):
                        async with asyncio.timeout(None if timeout == math.inf else timeout):
                            await self._changed.wait()
        finally:
            if self._handles:
                await asyncio.wait(self._handles.values())

    def _wake(self) -> None:
        post(self._loop, self._changed.set)

    def _start(self, task: Task) -> None:
        self._handles[task] = handle = asyncio.create_task(self._repeat(task))
        handle.add_done_callback(partial(self._done, task))
        # A block cancels its task itself, and only once, so that a loss and a stop do not interrupt its cleanup.
        task.stopped.subscribe(lambda: task.lock is None and handle.cancel())

    def _done(self, task: Task, handle: asyncio.Task[None]) -> None:
        del self._handles[task]
        self._remove(task)

    async def _repeat(self, task: Task) -> None:
        while True:
            try:
                await (self._follow() if task.key is None else self._hold(task))
            except (Exception, asyncio.CancelledError) as error:
                if isinstance(error, asyncio.CancelledError) and self._handles[task].cancelling():
                    task.stopped.set(True)  # For example, the event loop is shutting down.
                delay = self._ended(task, error)
            else:
                delay = self._ended(task, None)
            if task.stopped.value:
                return
            await asyncio.sleep(delay)

    async def _follow(self) -> None:
        async with aclosing(self._client.watch(self._members)) as events:
            for index in indexes():
                if self._needs_read(index, await anext(events)):
                    self._observe(await self._client.holders(self._members))

    async def _hold(self, task: Task) -> None:
        name, options = self._request(task)
        lock = await self._client.acquire(name, **options)
        assert isinstance(lock, BaseLock)
        self._granted(task, lock)
        async with lock:
            self._started(task, lock.token)
            if isinstance(task.key, int):
                require_finished(lock, await self._work(task.key, lock), allow_awaitable=True)
            else:
                await asyncio.sleep(FOREVER)
