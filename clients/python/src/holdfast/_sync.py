"""The blocking API: `Client` and `Lock`."""

import functools
import inspect
import threading
from collections.abc import Callable
from contextlib import AbstractContextManager
from typing import Any, ParamSpec, Self, TypeVar, Unpack

from ._base import BaseClient, BaseLock, abandon
from ._errors import LockHeld, LockLost
from ._latch import Latch
from ._runtime import Job
from ._types import Duration, Holder, LockOptions, seconds

P = ParamSpec("P")
T = TypeVar("T")

_CANCEL_CHECK_INTERVAL = 0.05


class Lock(BaseLock):
    """A lock that was granted. Callbacks run on a thread of their own.

    As a context manager, it is released at the end of the block, which raises `LockLost` if the lock was lost.
    """

    def __enter__(self) -> Self:
        if not self.held:
            self.release()
            self.check()
        self._enter(threading.current_thread())
        return self

    def __exit__(self, _type: object, error: BaseException | None, _traceback: object) -> None:
        self._exit().result()
        self._raise_if_lost(error)

    def sleep(self, duration: Duration) -> None:
        """Like `time.sleep`, but raises `LockLost` as soon as the lock is lost."""
        self.check()
        self._session.stopped.wait(seconds("duration", duration))
        self.check()

    def release(self) -> None:
        """Releases the lock now, regardless of `at_least`. It is safe to call this again, or after a loss.

        It waits for the cluster for up to 5 seconds, and then keeps trying in the background.
        """
        self._release(keep=False).result()

    def _dispatch(self, callback: Callable[[], object]) -> None:
        threading.Thread(target=callback, name="holdfast-callback", daemon=True).start()


class Client(BaseClient):
    """A client of one cluster. It is safe to share between threads, and to use after `fork`."""

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def lock(
        self, name: str, *, cancel: threading.Event | None = None, **options: Unpack[LockOptions]
    ) -> AbstractContextManager[Lock, None]:
        """Holds the lock for the duration of a `with` block. See `acquire` and `Lock`."""
        return _Scope(lambda: self.acquire(name, cancel=cancel, **options))

    def acquire(self, name: str, *, cancel: threading.Event | None = None, **options: Unpack[LockOptions]) -> Lock:
        """Waits for the lock in FIFO order. The caller must release it.

        Raises:
            WaitTimeout: The lock was not granted within `wait`.
            LockHeld: `wait` is 0, and the lock is not available.
            Cancelled: `cancel` was set.
            Unavailable: No node responded within `wait`.
        """
        acquisition = self._acquire(name, options, threading.current_thread())
        try:
            if cancel is not None:
                _wait_or_cancel(acquisition, cancel)
            return Lock(acquisition.result())
        except BaseException:  # For example, KeyboardInterrupt.
            abandon(acquisition)
            raise

    def try_acquire(self, name: str, **options: Unpack[LockOptions]) -> Lock | None:
        """Acquires the lock if it is available now, and returns None otherwise."""
        options["wait"] = 0
        try:
            return self.acquire(name, **options)
        except LockHeld:
            return None

    def job(self, name: str, **options: Unpack[LockOptions]) -> Callable[[Callable[P, T]], Callable[P, T]]:
        """A decorator that holds the lock during each call. The function can get it from `current_lock()`."""

        def decorate(function: Callable[P, T]) -> Callable[P, T]:
            _require_blocking(function)

            @functools.wraps(function)
            def locked(*args: P.args, **kwargs: P.kwargs) -> T:
                with self.lock(name, **options):
                    return function(*args, **kwargs)

            return locked

        return decorate

    def lead(
        self,
        name: str,
        work: Callable[[Lock], T],
        *,
        cancel: threading.Event | None = None,
        **options: Unpack[LockOptions],
    ) -> T:
        """Campaigns for leadership, and calls `work` when elected. After a loss, it campaigns again.

        Returns the result of the first term that ends without a loss.
        """
        _require_blocking(work)
        while True:
            lock = self.acquire(name, cancel=cancel, **options)
            try:
                with lock:
                    return work(lock)
            except LockLost as error:
                if not lock._should_campaign_again(error):
                    raise

    def leader(self, name: str) -> Holder | None:
        """Returns the current leader of an election, or None."""
        return next(iter(self.holders(name)), None)

    def holders(self, name: str) -> list[Holder]:
        """Returns the current holders of a lock."""
        return Job(self._engine.holders(name)).result()

    def close(self, timeout: Duration | None = None) -> None:
        """Shuts down gracefully: ends all waits, marks all locks as lost, and stops renewing them.

        A lock is released only when its work ends, and is otherwise left to expire. This method waits for either, up to
        `timeout`. It does not wait for the locks of the calling thread, so the work or a signal handler can call it.
        """
        self._close(threading.current_thread(), timeout).result()


class _Scope(AbstractContextManager[Lock, None]):
    """The result of `Client.lock`. With `@contextmanager`, it would also be an unsafe decorator for coroutines."""

    def __init__(self, acquire: Callable[[], Lock]) -> None:
        self._acquire = acquire

    def __enter__(self) -> Lock:
        self._lock = self._acquire()
        return self._lock.__enter__()

    def __exit__(self, *exc_info: Any) -> None:
        self._lock.__exit__(*exc_info)


def _wait_or_cancel(job: Job[T], cancel: threading.Event) -> None:
    finished: Latch[object] = Latch()
    job.add_done_callback(finished.set)
    while finished.value is None:
        if cancel.is_set():
            job.interrupt()
        finished.wait(_CANCEL_CHECK_INTERVAL)


def _require_blocking(function: object) -> None:
    deferred = (inspect.iscoroutinefunction, inspect.isgeneratorfunction, inspect.isasyncgenfunction)
    if any(test(function) for test in deferred):
        raise TypeError("a coroutine or generator would run after the lock is released; see AsyncClient")
