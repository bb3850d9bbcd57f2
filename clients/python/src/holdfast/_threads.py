"""Blocks the threads of the application until their jobs have finished.

A thread that needs the GIL wakes up every 5 ms until it has the GIL. A thousand such threads use all the CPU time, and
the I/O loop stops renewing. Blocked threads therefore do not poll, and only a few of them are woken at a time.
"""

import asyncio
import math
import os
import threading
from collections import deque
from collections.abc import Awaitable, Callable, Coroutine
from functools import cache, partial
from typing import Any

from ._runtime import CANCEL_GRACE, Admit, Job, call_soon, can_wait

_CANCEL_CHECK_INTERVAL = 0.05
_MAX_WAKING, _WAKE_INTERVAL = 32, 0.001


def run_blocking[T](
    work: Callable[[], Coroutine[Any, Any, T]],
    cancel: threading.Event | None = None,
    discard: Callable[[T], Awaitable[object]] | None = None,
    admit: Admit | None = None,
) -> T:
    """Runs `work` on the I/O loop and waits. If the caller is interrupted, `discard` receives a late result."""
    if not can_wait():
        raise RuntimeError("the client cannot wait here: in a finalizer, on a greenlet hub or at interpreter exit")
    threads, caller, job = _threads_of(os.getpid()), object(), Job(work, admit)
    try:
        threads.blocked.add(caller)
        job.start(partial(threads.wake, caller))
        while job.done.value is None:
            if cancel is not None and cancel.is_set():
                job.cancel()
                cancel = None
            elif type(cancel) is threading.Event:  # Any other `is_set` could block the I/O loop.
                call_soon(partial(threads.watch, job, cancel))
                cancel = None
            job.done.wait(math.inf if cancel is None else _CANCEL_CHECK_INTERVAL)
        return job.result()
    except BaseException:  # For example, KeyboardInterrupt.
        if not job.has_failed:
            finished = job.cancel(discard)
            if discard is not None and can_wait():  # The program may exit next.
                finished.wait(CANCEL_GRACE)
        raise
    finally:
        threads.blocked.discard(caller)


class Threads:
    """The blocked threads of one process. The methods run on the I/O loop."""

    def __init__(self) -> None:
        self.blocked: set[object] = set()
        """Each caller adds and removes itself."""
        self._waking: set[object] = set()
        self._wakeups: deque[tuple[object, Callable[[], None]]] = deque()
        self._events: dict[Job[Any], threading.Event] = {}
        self._is_checking = False

    def watch(self, job: Job[Any], cancel: threading.Event) -> None:
        """Cancels the job when the event is set."""
        self._events[job] = cancel
        job.done.subscribe(partial(self._events.pop, job, None))
        if not self._is_checking:
            self._check_events()

    def wake(self, caller: object, notify: Callable[[], None]) -> None:
        """Calls `notify` as soon as few enough of the threads that were woken earlier still wait for the GIL."""
        self._wakeups.append((caller, notify))
        if len(self._wakeups) == 1:
            self._wake_next(at_least=0)

    def _check_events(self) -> None:
        self._is_checking = bool(self._events)
        if self._is_checking:
            asyncio.get_running_loop().call_later(_CANCEL_CHECK_INTERVAL, self._check_events)
        for job in [job for job, cancel in self._events.items() if cancel.is_set()]:
            del self._events[job]
            job.cancel()

    def _wake_next(self, at_least: int = 1) -> None:
        """The minimum ensures progress if the woken callers cannot run, such as the greenlets of a blocked hub."""
        self._waking &= self.blocked
        for _ in range(min(len(self._wakeups), max(at_least, _MAX_WAKING - len(self._waking)))):
            caller, notify = self._wakeups.popleft()
            self._waking.add(caller)
            notify()
        if self._wakeups:
            asyncio.get_running_loop().call_later(_WAKE_INTERVAL, self._wake_next)


@cache
def _threads_of(_pid: int) -> Threads:
    return Threads()
