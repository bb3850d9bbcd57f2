"""The worker of `Client`. Each lock has a thread of its own."""

import math
import threading
from collections.abc import Callable, Generator
from contextlib import AbstractContextManager, closing
from typing import Protocol, Unpack

from .._base import BaseClient
from .._block import require_finished
from .._claim import LockOptions
from .._latch import Latch
from .._lock import BaseLock
from .._types import Duration, Holder, LockEvent
from .worker import FOREVER, Task, Worker

_CANCEL_CHECK_INTERVAL = 0.05


class _Lock(AbstractContextManager[object, None], Protocol):
    def sleep(self, duration: Duration) -> None: ...


class _Client[L](Protocol):
    def acquire(self, name: str, *, cancel: threading.Event | None = None, **options: Unpack[LockOptions]) -> L: ...
    def watch(self, prefix: str = "", *, cancel: threading.Event | None = None) -> Generator[LockEvent]: ...
    def holders(self, name: str) -> list[Holder]: ...


class ThreadWorker[L: _Lock](Worker):
    def __init__(
        self, client: _Client[L], name: str, count: int, work: Callable[[int, L], object], ttl: Duration | None
    ) -> None:
        assert isinstance(client, BaseClient)
        super().__init__(client, name, count, ttl)
        self._client: _Client[L] = client
        self._work = work
        self._changed: Latch[bool] = Latch()
        self._threads: dict[Task, threading.Thread] = {}

    def run(self, cancel: threading.Event | None) -> None:
        try:
            with self._main_loop():
                while True:
                    self._changed = Latch()
                    if not self._is_running or (cancel is not None and cancel.is_set()):
                        break
                    self._wait(self._apply_plan(), cancel)
        finally:
            for task, thread in self._threads.copy().items():
                if task.key is not None and thread.is_alive():  # A read cannot be canceled, and needs no cleanup.
                    thread.join()

    def _wait(self, timeout: float, cancel: threading.Event | None) -> None:
        step = math.inf if cancel is None else _CANCEL_CHECK_INTERVAL
        while timeout > 0 and not self._changed.value and not (cancel is not None and cancel.is_set()):
            self._changed.wait(min(step, timeout))
            timeout -= step

    def _wake(self) -> None:
        self._changed.set(True)

    def _start(self, task: Task) -> None:
        cancel = threading.Event()
        task.stopped.subscribe(cancel.set)
        name = f"holdfast-{self._name}-{'watch' if task.key is None else task.key}"
        self._threads[task] = threading.Thread(target=self._repeat, args=(task, cancel), name=name, daemon=True)
        self._threads[task].start()

    def _repeat(self, task: Task, cancel: threading.Event) -> None:
        try:
            while not cancel.is_set():
                try:
                    (self._follow if task.key is None else self._hold)(task, cancel)
                except BaseException as error:
                    delay = self._ended(task, error)
                else:
                    delay = self._ended(task, None)
                cancel.wait(delay)
        finally:
            del self._threads[task]
            self._remove(task)

    def _follow(self, _task: Task, cancel: threading.Event) -> None:
        with closing(self._client.watch(self._members, cancel=cancel)) as events:
            for index, event in enumerate(events):
                if self._needs_read(index, event):
                    self._observe(self._client.holders(self._members))

    def _hold(self, task: Task, cancel: threading.Event) -> None:
        name, options = self._request(task)
        lock = self._client.acquire(name, cancel=cancel, **options)
        assert isinstance(lock, BaseLock)
        self._granted(task, lock)
        with lock:
            self._started(task, lock.token)
            if isinstance(task.key, int):
                require_finished(lock, self._work(task.key, lock))
            else:
                lock.sleep(FOREVER)
