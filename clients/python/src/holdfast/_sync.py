"""The blocking API: `Client` and `Lock`."""

import functools
import inspect
import threading
from collections.abc import Callable, Generator, Iterable, Sequence
from contextlib import AbstractContextManager
from typing import Self, Unpack

from ._base import BaseClient, discard_all, reject_override_of_acquire, release_all, several
from ._block import Block, Scope, Statement, exit_per_statement, require_finished
from ._claim import LockOptions, check_run_key, for_election, reject_reentrant
from ._engine import Stream
from ._errors import Aborted, Cancelled, KeyCompleted, LockHeld, LockLost
from ._host import current_host, lease_clock
from ._latch import wait_for_any
from ._lock import BaseLock
from ._once import AlreadyDone, Completion, Ran
from ._partitions.threads import ThreadWorker
from ._runtime import can_wait
from ._session import RELEASE_TIMEOUT
from ._threads import run_blocking
from ._types import Duration, Holder, LockEvent, seconds


class Lock(BaseLock):
    """A lock that was granted. Each callback runs on a thread or greenlet of its own.

    As a context manager, it is released at the end of the block, which raises `LockLost` if the lock was lost.
    """

    _block: Block

    def __enter__(self) -> Self:
        self._block = _begin([self])
        return self

    def __exit__(self, _type: object, error: BaseException | None, _traceback: object) -> None:
        _end(self._block, error)

    def sleep(self, duration: Duration) -> None:
        """Like `time.sleep`, but raises `LockLost` as soon as the lock is lost, and `Aborted` after an abort."""
        until = lease_clock() + seconds("duration", duration)
        latches = self._session.signaled, self._session.aborted
        while self.held and not self._is_aborted:
            wait_for_any(latches, min(until - lease_clock(), self.remaining))
            if lease_clock() >= until:
                break
        self.check()

    def release(self, *, keep: bool | None = None) -> None:
        """Releases the lock. It is safe to call this again, or after a loss.

        With `keep=True`, the cluster keeps the lock for the rest of `at_least`. With `keep=False`, it is freed now. The
        default is to keep it, except inside a block or after an abort.
        If the lock was reentered, the release takes effect when every other block has ended.

        It waits for the cluster for up to 5 seconds, and then keeps trying in the background.
        """
        self._release_explicitly(keep)
        _wait_for_release([self])

    def _dispatcher(self) -> Callable[[Callable[[], object]], object]:
        return current_host().spawn


class Client(BaseClient):
    """A client of one cluster. It is safe to share between threads or greenlets, and to use after `fork`."""

    def __init_subclass__(cls, **arguments: object) -> None:
        super().__init_subclass__(**arguments)
        reject_override_of_acquire(cls, Client)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def lock(
        self, name: str, *, cancel: threading.Event | None = None, **options: Unpack[LockOptions]
    ) -> AbstractContextManager[Lock, None]:
        """Holds the lock for the duration of a `with` block. Threads can share the result. See `acquire` and `Lock`."""
        return _Scope(functools.partial(self._acquire, [name], cancel, options), lambda locks: locks[0])

    def locks(
        self, names: Iterable[str], *, cancel: threading.Event | None = None, **options: Unpack[LockOptions]
    ) -> AbstractContextManager[dict[str, Lock], None]:
        """Holds several locks for the duration of a `with` block, which gets them by name.

        All clients acquire them in the same order, which prevents deadlocks. `wait` limits the total time. If a lock is
        lost during the wait for another, all are released, and the error is `LockLost`.
        """
        reject_reentrant("locks", options)
        ordered = several(names)
        acquire = functools.partial(self._acquire, ordered, cancel, options)
        return _Scope(acquire, lambda locks: dict(zip(ordered, locks, strict=True)))

    def acquire(self, name: str, *, cancel: threading.Event | None = None, **options: Unpack[LockOptions]) -> Lock:
        """Waits for the lock in FIFO order. The caller must release it.

        Raises:
            WaitTimeout: The lock was not granted within `wait`.
            LockHeld: `wait` is 0, which is the default with `at_least`, and the lock is not available.
            Deadlock: The holder is waiting for a lock of an enclosing block.
            Cancelled: `cancel` was set.
            Aborted: `abort` was called.
            Overloaded: A limit of the account or the cluster still applied at the end of `wait`.
            Unavailable: No node responded within `wait`.
        """
        reject_reentrant("acquire", options)
        return self._acquire([name], cancel, options, lambda: False)[0]

    def try_acquire(self, name: str, **options: Unpack[LockOptions]) -> Lock | None:
        """Acquires the lock if it is available now, and returns None otherwise."""
        try:
            return self.acquire(name, **self._without_wait(options))
        except LockHeld:
            return None

    def job[**P, T](self, name: str, **options: Unpack[LockOptions]) -> Callable[[Callable[P, T]], Callable[P, T]]:
        """A decorator that holds the lock during each call. The function can get it from `current_lock()`."""

        def decorate(function: Callable[P, T]) -> Callable[P, T]:
            _require_blocking(function)

            @functools.wraps(function)
            def locked(*args: P.args, **kwargs: P.kwargs) -> T:
                with self.lock(name, **options) as lock:
                    return require_finished(lock, function(*args, **kwargs))

            return locked

        return decorate

    def once[T](
        self,
        name: str,
        key: str,
        work: Callable[[Lock], T],
        *,
        cancel: threading.Event | None = None,
        **options: Unpack[LockOptions],
    ) -> Ran[T] | AlreadyDone:
        """Calls `work` under the lock, unless the lock has completed `key`, which has 1 to 128 bytes.

        Work that returns completes the key, and waiters with that key then get `AlreadyDone`. After an exception, the
        next waiter runs the work. `shared`, `permits`, `take`, `reentrant` and `at_least` raise `ValueError`.

        Raises:
            CompletionUnconfirmed: The work returned after a loss, a notice, `abort`, `close` or `cancel`, or the
                cluster has not confirmed the completion within 60 seconds. Another host may repeat the work.
            NodeTooOld: A node does not support run keys.
        """
        _require_blocking(work)
        check_run_key(key, options)
        acquire, completion = functools.partial(self._acquire, [name], cancel, options, run_key=key), None
        try:
            with _Scope(acquire, lambda locks: locks[0]) as lock:
                value = require_finished(lock, work(lock))
                completion = Completion(lock, key, value, cancel is not None and cancel.is_set())
        except KeyCompleted as rejection:
            return AlreadyDone._parse(rejection.problem)
        except LockLost, Aborted:
            if completion is None:
                raise
        if completion.is_pending and can_wait():
            lock._session.completion.wait()
        return completion.result()

    def lead[T](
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
        options = for_election(options)
        while True:
            lock = None
            try:
                with self.lock(name, cancel=cancel, **options) as lock:
                    return require_finished(lock, work(lock))
            except LockLost as error:
                if lock is not None and not lock._should_campaign_again(error):
                    raise

    def partitions(
        self,
        name: str,
        count: int,
        work: Callable[[int, Lock], object],
        *,
        ttl: Duration | None = None,
        cancel: threading.Event | None = None,
    ) -> None:
        """Divides the partitions 0 to `count - 1` among all workers that make this call with the same name.

        It calls `work(partition, lock)` on a thread for each partition of this worker. The work should run until
        `lock.check()` or `lock.sleep()` raises: `Aborted` if the partition moves or the worker stops, and `LockLost`
        after a loss. Work that ends earlier is called again: after a second, or with a backoff if it fails.

        The call continues through outages. It returns after `cancel`, `abort` or `close`, and raises only errors that
        no retry can cure, such as `Forbidden`. In both cases, it first waits for all work to end.
        """
        _require_blocking(work)
        ThreadWorker(self, name, count, work, ttl).run(cancel)

    def leader(self, name: str) -> Holder | None:
        """Returns the current leader of an election, or None."""
        return next(iter(self.holders(name)), None)

    def observe(self, name: str, *, cancel: threading.Event | None = None) -> Generator[Holder | None]:
        """Yields the current leader of an election or None, and then each change. It may skip a very short term."""
        return _iterate(self._engine.observe(name), cancel)

    def watch(self, prefix: str = "", *, cancel: threading.Event | None = None) -> Generator[LockEvent]:
        """Yields the events of the locks whose names start with `prefix`, across failovers.

        The watch starts when the first event is requested. That event has the type `at`. A `gap` reports missed events.
        """
        return _iterate(self._engine.watch(prefix), cancel)

    def holders(self, name: str) -> list[Holder]:
        """Returns the current holders of a lock."""
        return run_blocking(functools.partial(self._engine.holders, name))

    def check(self, name: str, token: int) -> bool:
        """Asks the cluster whether a fencing token belongs to a current holder of the lock."""
        return run_blocking(functools.partial(self._engine.check, name, token))

    def close(self, timeout: Duration | None = None) -> None:
        """Ends all waits, and reports all locks as lost to their holders.

        A block keeps its lock until it ends, and keeps `at_least` if it ends without an error. A lock from `acquire`
        is no longer renewed, and expires unless it is released. This method waits for the releases, up to `timeout`
        or one TTL. It does not wait for the locks of the calling thread, so the work can call it.
        """
        if (job := self._close(threading.current_thread(), timeout)) and can_wait():
            job.done.wait()

    def _acquire(
        self,
        names: list[str],
        cancel: threading.Event | None,
        options: LockOptions,
        is_gone: Callable[[], bool],
        run_key: str | None = None,
    ) -> list[Lock]:
        call = self._acquisition(names, options, threading.current_thread(), is_gone, Lock, run_key=run_key)
        if options.get("reentrant") and (lock := self._reenter(call)):
            if cancel is not None and cancel.is_set():
                raise Cancelled("the wait was cancelled")
            return [lock]
        return run_blocking(call.run, cancel, discard_all, call.admit)


class _Scope[T](Scope[Block]):
    """The result of `Client.lock`. With `@contextmanager`, it would also be an unsafe decorator for coroutines."""

    def __init__(self, acquire: Callable[[Callable[[], bool]], list[Lock]], present: Callable[[list[Lock]], T]) -> None:
        super().__init__()
        self._acquire = acquire
        self._present = present

    def __enter__(self) -> T:
        statement = self._entering()
        locks = self._acquire(statement.end_check())
        try:
            self._entered(statement, _begin(locks))
            return self._present(locks)
        except BaseException:
            release_all(locks)
            raise

    @exit_per_statement
    def __exit__(
        self, _type: object, error: BaseException | None, _traceback: object, statement: Statement | None = None
    ) -> None:
        if (block := self._exiting(statement)) is not None:
            _end(block, error)


def _begin(locks: Sequence[Lock]) -> Block:
    block = Block(locks)
    try:
        block.begin(threading.current_thread())
    except (LockLost, Aborted) as error:
        _end(block, error)
        raise
    return block


def _end(block: Block, error: BaseException | None) -> None:
    block.end(error)
    _wait_for_release(block.locks)
    block.raise_if_stopped(error)


def _wait_for_release(locks: Sequence[BaseLock]) -> None:
    deadline = lease_clock() + RELEASE_TIMEOUT
    for lock in locks:
        if lock._is_releasing and can_wait():
            lock._session.ended.wait(deadline - lease_clock())


def _iterate[T](stream: Stream[T], cancel: threading.Event | None) -> Generator[T]:
    try:
        while True:
            yield run_blocking(stream.next, cancel)
    finally:
        stream.close()


def _require_blocking(function: object) -> None:
    deferred = (inspect.iscoroutinefunction, inspect.isgeneratorfunction, inspect.isasyncgenfunction)
    if any(test(function) for test in deferred):
        raise TypeError("a coroutine or generator would run after the lock is released; see AsyncClient")
