"""The I/O loop: one asyncio loop on a native thread, which does all I/O for the clients of this process.

The loop never calls the application. Log handlers, callbacks and key functions can block, so they run elsewhere.
"""

import asyncio
import contextvars
import logging
import math
import operator
import os
import select
import selectors
import sys
from collections import deque
from collections.abc import Awaitable, Callable, Coroutine, Sequence
from contextlib import suppress
from functools import partial
from typing import Any

from ._errors import Cancelled
from ._host import current_host, lease_clock, original, start_native_thread
from ._latch import Latch, post

log = logging.getLogger("holdfast")

CANCEL_GRACE = 0.5
"""How long a cancelled acquire waits until it has left the queue, and has released the locks that it has acquired."""

_MAX_QUEUED_WARNINGS = 1000
_RESTART_DELAY = 0.1
_MIN_POLL_INTERVAL = 0.001
_native_sleep: Callable[[float], None] = original("time", "sleep")
_native_thread_id: Callable[[], int] = original("_thread", "get_ident")
_native_poll: Callable[[], select.poll] | None = original("select", "poll")


class _PollSelector(selectors.SelectSelector):
    """Uses the unpatched `poll`. With epoll, a forked child could unregister the sockets of its parent."""

    def __init__(self, poll: select.poll) -> None:
        super().__init__()
        self._poll = poll
        self._polled_at = -math.inf
        self._events = {select.POLLIN: selectors.EVENT_READ, select.POLLOUT: selectors.EVENT_WRITE}
        """Any other result, such as an error, wakes both the reader and the writer."""

    def register(self, fileobj: Any, events: int, data: Any = None) -> selectors.SelectorKey:
        key = super().register(fileobj, events, data)
        reads, writes = events & selectors.EVENT_READ, events & selectors.EVENT_WRITE
        self._poll.register(key.fd, (select.POLLIN if reads else 0) | (select.POLLOUT if writes else 0))
        return key

    def unregister(self, fileobj: Any) -> selectors.SelectorKey:
        key = super().unregister(fileobj)
        self._poll.unregister(key.fd)
        return key

    def select(self, timeout: float | None = None) -> list[tuple[selectors.SelectorKey, int]]:
        # A request takes several iterations of the loop, and each system call hands the GIL to another thread.
        if timeout == 0 and lease_clock() - self._polled_at < _MIN_POLL_INTERVAL:
            return []
        ready = self._poll.poll(None if timeout is None else math.ceil(timeout * 1000))
        self._polled_at = lease_clock()
        return [(key := self.get_key(fd), key.events & self._events.get(flags, key.events)) for fd, flags in ready]


class _Loop(asyncio.SelectorEventLoop):
    def __init__(self) -> None:
        super().__init__(selectors.SelectSelector() if _native_poll is None else _PollSelector(_native_poll()))
        self.set_debug(False)  # Debug mode logs on this thread.
        self.thread_id: int | None = None
        self._host = current_host()
        self._warnings: deque[Callable[[], None]] = deque(maxlen=_MAX_QUEUED_WARNINGS)
        self._is_logging = False
        self._reads = 0
        self._woken_at = -1
        """The value of `_reads` before the latest wakeup was written."""

    time = staticmethod(lease_clock)

    def _write_to_self(self) -> None:
        """One unread wakeup suffices. It is recorded after it is written, so an interrupt cannot suppress the next."""
        if (reads := self._reads) != self._woken_at:
            super()._write_to_self()  # type: ignore[misc]
            self._woken_at = reads

    def _read_from_self(self) -> None:
        """asyncio reads wakeups until none is left, so a thread that keeps starting acquires would stall renewals."""
        try:
            with suppress(BlockingIOError):
                self._ssock.recv(4096)  # type: ignore[attr-defined]
        finally:
            self._reads += 1

    def default_exception_handler(self, context: dict[str, Any]) -> None:
        self.log(partial(log.error, "internal error: %s", context["message"], exc_info=context.get("exception")))

    def log(self, emit: Callable[[], None]) -> None:
        self._warnings.append(emit)
        self._log_next()

    def _log_next(self) -> None:
        if self._warnings and not self._is_logging:
            self._is_logging = True
            self._host.spawn(self._emit)

    def _emit(self) -> None:
        try:
            while self._warnings:
                self._warnings.popleft()()
        finally:
            self._is_logging = False
            self.call_soon_threadsafe(self._log_next)


# The loops by process ID. A forked child retains its parent's loop and tasks, so that their cleanup never runs there.
_loops: dict[int, _Loop] = {}
_tasks: dict[asyncio.Task[Any], Callable[[asyncio.Task[Any]], object] | None] = {}


def _loop() -> _Loop:
    pid = os.getpid()
    if pid not in _loops:
        # The thread starts first, so that an interrupt cannot leave a loop without one.
        loop = _Loop()
        start_native_thread(_serve, (pid, loop))
        _loops.setdefault(pid, loop)
    return _loops[pid]


def _serve(pid: int, loop: _Loop) -> None:
    if _loops.setdefault(pid, loop) is loop:
        loop.thread_id = _native_thread_id()
        while True:
            try:
                loop.run_forever()
            except BaseException as error:  # For example, `MemoryError`. Without the loop, every call would hang.
                with suppress(Exception):
                    _native_sleep(_RESTART_DELAY)
                    loop.call_exception_handler({"message": "restarting the I/O loop", "exception": error})
    loop.close()


def call_soon(callback: Callable[[], object]) -> None:
    """Schedules a callback on the I/O loop, from any thread."""
    if not sys.is_finalizing():
        _loop().call_soon_threadsafe(callback, context=contextvars.Context())


def is_loop_available() -> bool:
    """False in a finalizer that runs on the I/O loop itself, or after the exiting interpreter has stopped that loop."""
    return not sys.is_finalizing() and _loop().thread_id != _native_thread_id()


def can_wait() -> bool:
    """Whether the caller can block until the I/O loop has done something."""
    return is_loop_available() and current_host().can_block


class Job[T]:
    """A coroutine that the application runs on the I/O loop. Its result is kept even if a cancellation comes too late.

    Creating a job has no effect, so the caller can put its cleanup in place before it calls `start`.
    `admit` receives the started job on the I/O loop, and can delay its `launch`.
    """

    def __init__(self, work: Callable[[], Coroutine[Any, Any, T]], admit: Admit | None = None) -> None:
        self.done: Latch[asyncio.Task[T]] = Latch()
        self._work = work
        self._admit = admit or Job.launch
        self._schedule: Callable[[Callable[[], None]], None] = operator.call
        self._task: asyncio.Task[T] | None = None
        self._is_cancelled = False

    def start(self, schedule: Callable[[Callable[[], None]], None] = operator.call) -> None:
        """When the coroutine has finished, `schedule` receives the function that sets `done`."""
        self._schedule = schedule
        call_soon(partial(self._admit, self))

    def launch(self) -> asyncio.Task[T]:
        """Returns the job's task, which the first call creates. It runs on the I/O loop."""
        if self._task is None:
            self._task = spawn(self._work(), self._finished)
        return self._task

    def _finished(self, task: asyncio.Task[T]) -> None:
        self._schedule(partial(self.done.set, task))

    def fail(self, error: Exception) -> None:
        """Ends a job that has not been launched. It runs on the I/O loop."""

        async def work() -> T:
            raise error

        self._work = work
        self.launch()

    @property
    def has_failed(self) -> bool:
        return (task := self.done.value) is not None and not has_result(task)

    def cancel(self, discard: Callable[[T], Awaitable[object]] | None = None) -> Latch[bool]:
        """Cancels the coroutine, and passes a late result to `discard`. The latch is set when both have finished."""
        finished: Latch[bool] = Latch()

        async def clean_up(task: asyncio.Task[T]) -> None:
            await asyncio.wait([task])
            if has_result(task) and discard is not None:
                await discard(task.result())
            finished.set(True)

        def cancel() -> None:
            task = self.launch()  # A new task is cancelled before its coroutine runs.
            # A second cancellation would interrupt the coroutine's cleanup.
            self._is_cancelled = self._is_cancelled or task.cancel()
            spawn(clean_up(task))

        call_soon(cancel)
        return finished

    def result(self) -> T:
        assert self.done.value is not None
        if self.done.value.cancelled():
            raise Cancelled("the wait was cancelled")
        return self.done.value.result()


Admit = Callable[[Job[Any]], object]


def has_result[T](task: asyncio.Task[T]) -> bool:
    return not task.cancelled() and task.exception() is None


# The functions below run on the I/O loop.


def now() -> float:
    return asyncio.get_running_loop().time()


def spawn[T](
    coroutine: Coroutine[Any, Any, T], on_done: Callable[[asyncio.Task[T]], object] | None = None
) -> asyncio.Task[T]:
    """Starts a task, and protects it from garbage collection."""
    task = asyncio.create_task(coroutine)
    _tasks[task] = on_done
    task.add_done_callback(_task_finished)
    return task


def _task_finished(task: asyncio.Task[Any]) -> None:
    if (on_done := _tasks.pop(task)) is not None:
        on_done(task)


class Tasks:
    """Tasks that are cancelled together."""

    def __init__(self) -> None:
        self._running: set[asyncio.Task[None]] = set()

    def spawn(self, coroutine: Coroutine[Any, Any, None]) -> asyncio.Task[None]:
        self._running.add(task := spawn(coroutine, self._running.discard))
        return task

    def cancel(self) -> None:
        for task in self._running:
            task.cancel()

    async def wait(self) -> None:
        if self._running:
            await asyncio.wait(self._running)


def warn(message: str, *args: object) -> None:
    _loop().log(partial(log.warning, message, *args))


class CancelScope:
    """Cancels a `with` block at the deadline, or `grace` seconds after a latch is set. The task continues after it.

    It works like `asyncio.timeout`, at a fraction of its cost: every lock passes through three of these.
    """

    def __init__(self, latches: Sequence[Latch[Any]], deadline: float = math.inf, grace: float = 0) -> None:
        task = asyncio.current_task()
        assert task is not None
        self._task, self._earlier_cancellations, self._has_expired = task, task.cancelling(), False
        self._latches, self._deadline, self._grace = latches, deadline, grace
        self._timers: tuple[asyncio.Handle, ...] = ()

    def __enter__(self) -> None:
        if self._deadline != math.inf:
            self._timers = (self._task.get_loop().call_at(self._deadline, self._expire),)
        for latch in self._latches:
            latch.subscribe(self._stop)

    def __exit__(self, _type: object, error: BaseException | None, _traceback: object) -> bool:
        for latch in self._latches:
            latch.unsubscribe(self._stop)
        for timer in self._timers:
            timer.cancel()
        is_ours = self._has_expired and self._task.uncancel() <= self._earlier_cancellations
        return is_ours and isinstance(error, asyncio.CancelledError)

    def _stop(self) -> None:
        loop = self._task.get_loop()
        self._timers += (loop.call_later(self._grace, self._expire) if self._grace else loop.call_soon(self._expire),)

    def _expire(self) -> None:
        self._has_expired = self._has_expired or self._task.cancel()


async def unless[T](latches: Sequence[Latch[Any]], work: Awaitable[T], deadline: float = math.inf) -> T | None:
    """Awaits `work`. At the deadline, or when a latch is set, cancels the work and returns None."""
    with CancelScope(latches, deadline):
        return await work
    return None


async def in_thread[T](function: Callable[[], T]) -> T:
    """Calls a function that may block on a native thread of its own."""
    loop = asyncio.get_running_loop()
    future: asyncio.Future[T] = loop.create_future()

    def call() -> None:
        try:
            settle = partial(future.set_result, function())
        except BaseException as error:  # `SystemExit` would stop the loop, and a future rejects `StopIteration`.
            is_plain = isinstance(error, Exception) and not isinstance(error, StopIteration)
            settle = partial(future.set_exception, error if is_plain else RuntimeError(repr(error)))
        post(loop, lambda: future.done() or settle())

    start_native_thread(call, ())
    return await future
