"""The asyncio API. It mirrors `_sync`, and uses task cancellation in place of `cancel` events."""

import asyncio
import functools
import inspect
from collections.abc import Awaitable, Callable, Coroutine
from contextlib import AbstractAsyncContextManager, suppress
from typing import Any, ParamSpec, Self, TypeVar, Unpack

from ._base import BaseClient, BaseLock, abandon
from ._errors import LockHeld, LockLost
from ._runtime import Job
from ._session import Session
from ._types import Duration, Holder, LockOptions, seconds

P = ParamSpec("P")
T = TypeVar("T")


class AsyncLock(BaseLock):
    """A lock that was granted. Callbacks run on the event loop that acquired it.

    As a context manager, it works like `asyncio.timeout`: a loss cancels the block, which then raises `LockLost`. The
    lock is released after the block has finished its cleanup.
    """

    def __init__(self, session: Session) -> None:
        super().__init__(session)
        self._loop = asyncio.get_running_loop()
        self._block: asyncio.Task[Any] | None = None
        self._has_cancelled_block = False
        self._stopped = asyncio.Event()
        session.stopped.subscribe(lambda _: self._dispatch(self._stopped.set))

    async def __aenter__(self) -> Self:
        if not self.held:
            await self.release()
            self.check()
        self._block = asyncio.current_task()
        assert self._block is not None
        self._earlier_cancellations = self._block.cancelling()
        self._enter(self._block)
        self.on_lost(self._cancel_block)
        return self

    async def __aexit__(self, _type: object, error: BaseException | None, _traceback: object) -> None:
        block, self._block = self._block, None
        assert block is not None
        is_ours = self._has_cancelled_block and block.uncancel() <= self._earlier_cancellations
        await asyncio.wrap_future(self._exit())
        self._raise_if_lost(None if is_ours and isinstance(error, asyncio.CancelledError) else error)

    async def sleep(self, duration: Duration) -> None:
        """Like `asyncio.sleep`, but raises `LockLost` as soon as the lock is lost."""
        self.check()
        with suppress(TimeoutError):
            async with asyncio.timeout(seconds("duration", duration)):
                await self._stopped.wait()
        self.check()

    async def release(self) -> None:
        """Releases the lock now, regardless of `at_least`. It is safe to call this again, or after a loss.

        It waits for the cluster for up to 5 seconds, and then keeps trying in the background.
        """
        await asyncio.wrap_future(self._release(keep=False))

    def _cancel_block(self, _: LockLost) -> None:
        if self._block is not None:
            self._has_cancelled_block = True
            self._block.cancel()

    def _dispatch(self, callback: Callable[[], object]) -> None:
        with suppress(RuntimeError):  # The loop has closed.
            self._loop.call_soon_threadsafe(callback)


class AsyncClient(BaseClient):
    """A client of one cluster, for asyncio. Leases are renewed on another thread, even if the event loop is busy."""

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    def lock(self, name: str, **options: Unpack[LockOptions]) -> AbstractAsyncContextManager[AsyncLock, None]:
        """Holds the lock for the duration of an `async with` block. See `acquire` and `AsyncLock`."""
        return _Scope(lambda: self.acquire(name, **options))

    async def acquire(self, name: str, **options: Unpack[LockOptions]) -> AsyncLock:
        """Waits for the lock in FIFO order. The caller must release it. Cancelling the task leaves the queue.

        Raises:
            WaitTimeout: The lock was not granted within `wait`.
            LockHeld: `wait` is 0, and the lock is not available.
            Unavailable: No node responded within `wait`.
        """
        acquisition = self._acquire(name, options, asyncio.current_task())
        try:
            return AsyncLock(await asyncio.wrap_future(acquisition))
        except BaseException:
            abandon(acquisition)
            raise

    async def try_acquire(self, name: str, **options: Unpack[LockOptions]) -> AsyncLock | None:
        """Acquires the lock if it is available now, and returns None otherwise."""
        options["wait"] = 0
        try:
            return await self.acquire(name, **options)
        except LockHeld:
            return None

    def job(
        self, name: str, **options: Unpack[LockOptions]
    ) -> Callable[[Callable[P, Awaitable[T]]], Callable[P, Coroutine[Any, Any, T]]]:
        """A decorator that holds the lock during each call. The function can get it from `current_lock()`."""

        def decorate(function: Callable[P, Awaitable[T]]) -> Callable[P, Coroutine[Any, Any, T]]:
            if not inspect.iscoroutinefunction(function):
                raise TypeError("AsyncClient.job needs a coroutine function; see Client")

            @functools.wraps(function)
            async def locked(*args: P.args, **kwargs: P.kwargs) -> T:
                async with self.lock(name, **options):
                    result: T = await function(*args, **kwargs)
                    return result

            return locked

        return decorate

    async def lead(self, name: str, work: Callable[[AsyncLock], Awaitable[T]], **options: Unpack[LockOptions]) -> T:
        """Campaigns for leadership, and awaits `work` when elected. After a loss, it campaigns again.

        Returns the result of the first term that ends without a loss.
        """
        while True:
            lock = await self.acquire(name, **options)
            try:
                async with lock:
                    return await work(lock)
            except LockLost as error:
                if not lock._should_campaign_again(error):
                    raise

    async def leader(self, name: str) -> Holder | None:
        """Returns the current leader of an election, or None."""
        return next(iter(await self.holders(name)), None)

    async def holders(self, name: str) -> list[Holder]:
        """Returns the current holders of a lock."""
        return await asyncio.wrap_future(Job(self._engine.holders(name)))

    async def close(self, timeout: Duration | None = None) -> None:
        """Shuts down gracefully: ends all waits, marks all locks as lost, and stops renewing them.

        A lock is released only when its work ends, and is otherwise left to expire. This method waits for either, up to
        `timeout`. It does not wait for the locks of the calling task, so the work can call it.
        """
        await asyncio.wrap_future(self._close(asyncio.current_task(), timeout))


class _Scope(AbstractAsyncContextManager[AsyncLock, None]):
    def __init__(self, acquire: Callable[[], Awaitable[AsyncLock]]) -> None:
        self._acquire = acquire

    async def __aenter__(self) -> AsyncLock:
        self._lock = await self._acquire()
        return await self._lock.__aenter__()

    async def __aexit__(self, *exc_info: Any) -> None:
        await self._lock.__aexit__(*exc_info)
