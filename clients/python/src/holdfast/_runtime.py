"""The background event loop that does all I/O for the clients of this process.

Leases are renewed on its thread, so they do not depend on the application's threads or event loop being responsive.
"""

import asyncio
import contextvars
import os
import selectors
import sys
import threading
import time
from collections.abc import Callable, Coroutine
from concurrent.futures import Future
from typing import Any, TypeVar

from ._errors import Cancelled

T = TypeVar("T")


def lease_clock() -> float:
    """Returns monotonic seconds. Unlike `time.monotonic`, this clock advances while the machine is suspended."""
    if sys.platform == "linux":
        return time.clock_gettime(time.CLOCK_BOOTTIME)
    if sys.platform == "darwin":
        return time.clock_gettime(time.CLOCK_MONOTONIC)
    return time.monotonic()


def in_thread(function: Callable[..., T], *args: object) -> Future[T]:
    """Calls a function that may block on a daemon thread of its own."""
    future: Future[T] = Future()
    future.set_running_or_notify_cancel()

    def call() -> None:
        try:
            future.set_result(function(*args))
        except BaseException as error:
            future.set_exception(error)

    threading.Thread(target=call, name="holdfast-call", daemon=True).start()
    return future


class _Loop(asyncio.SelectorEventLoop):
    def __init__(self) -> None:
        # A forked child would share an epoll instance with its parent, and could unregister the parent's sockets.
        super().__init__(getattr(selectors, "PollSelector", selectors.SelectSelector)())

    def run_in_executor(self, executor: Any, func: Callable[..., T], *args: Any) -> asyncio.Future[T]:  # type: ignore[override]
        # The default executor stops when the main thread ends. Other threads may still hold locks and need DNS.
        return asyncio.wrap_future(in_thread(func, *args), loop=self)


# The loops by process ID. A forked child retains its parent's loop, because finalizers would close shared connections.
_loops: dict[int, _Loop] = {}
_tasks: set[asyncio.Task[Any]] = set()


def _loop() -> _Loop:
    pid = os.getpid()
    if pid not in _loops:
        # `setdefault` is atomic. A mutex would stay locked forever in a child that is forked at the wrong moment.
        loop = _Loop()
        if _loops.setdefault(pid, loop) is loop:
            threading.Thread(target=loop.run_forever, name="holdfast", daemon=True).start()
        else:
            loop.close()
    return _loops[pid]


def spawn(coroutine: Coroutine[Any, Any, T]) -> asyncio.Task[T]:
    """Starts a task on the running loop, and protects it from garbage collection."""
    task = asyncio.create_task(coroutine)
    _tasks.add(task)
    task.add_done_callback(_tasks.discard)
    return task


class Job(Future[T]):
    """Runs a coroutine on the background loop.

    `asyncio.run_coroutine_threadsafe` drops a result that races with cancellation, which would leak a lock. A job
    always reports its coroutine's result.
    """

    def __init__(self, coroutine: Coroutine[Any, Any, T]) -> None:
        super().__init__()
        self.set_running_or_notify_cancel()
        _loop().call_soon_threadsafe(self._start, coroutine, context=contextvars.Context())

    def interrupt(self) -> None:
        """Cancels the coroutine. The job then fails with `Cancelled`, unless the coroutine finishes first."""
        _loop().call_soon_threadsafe(lambda: self._task.cancel())

    def _start(self, coroutine: Coroutine[Any, Any, T]) -> None:
        self._task = spawn(coroutine)
        self._task.add_done_callback(self._finish)

    def _finish(self, task: asyncio.Task[T]) -> None:
        if task.cancelled():
            self.set_exception(Cancelled("the wait was cancelled"))
        elif (error := task.exception()) is not None:
            self.set_exception(error)
        else:
            self.set_result(task.result())
