"""The part of a worker that threads and asyncio share: it reports to the planner, and keeps one task for each lock.

A canceled task is replaced only after it has ended, so the work of one partition never runs twice in
a worker, even after a loss.
"""

import asyncio
import math
import threading
from abc import ABC, abstractmethod
from collections.abc import Generator, Sequence
from contextlib import contextmanager
from functools import partial

from .._base import BaseClient
from .._claim import Claim, LockOptions
from .._errors import (
    Aborted,
    Cancelled,
    Forbidden,
    HoldfastError,
    InvalidRequest,
    LockLost,
    ModeConflict,
    NodeTooOld,
    Overloaded,
    Unauthenticated,
    Unavailable,
)
from .._host import lease_clock
from .._latch import Latch
from .._lock import BaseLock
from .._runtime import log, warn
from .._types import Duration, Holder, LockEvent, millis
from .planner import MAX_COUNT, RETRY_MILLIS, Outcome, Planner

FOREVER = 1e9
"""Seconds for which to hold the membership lock."""

_PERMANENT = (Unauthenticated, Forbidden, InvalidRequest, ModeConflict, NodeTooOld)


class Task:
    """Holds one lock again and again, or watches the members."""

    def __init__(self, key: int | str | None) -> None:
        self.key = key
        """A partition, the value of a grant of the membership lock, or None for the watch."""
        self.stopped: Latch[bool] = Latch()
        self.lock: BaseLock | None = None
        """The lock, from its grant until its block has ended."""
        self.has_started = False


class Worker(ABC):
    def __init__(self, client: BaseClient, name: str, count: int, ttl: Duration | None) -> None:
        if not (isinstance(name, str) and name):
            raise ValueError(f"name must be a string that is not empty, got {name!r}")
        if not (isinstance(count, int) and 1 <= count <= MAX_COUNT):
            raise ValueError(f"count must be an integer from 1 to {MAX_COUNT}, got {count!r}")
        self._name, self._members = name, f"{name}/members"
        self._ttl = Claim.parse([name], client._ttl, {} if ttl is None else {"ttl": ttl}).ttl
        self._planner = Planner(name, count, millis(self._ttl), partial(warn, "%s"))
        self._mutex = threading.Lock()
        self._tasks: dict[int | str | None, Task] = {}
        self._shutdown = client._engine._lifetime.closed, client._engine._lifetime.aborted
        self._error: BaseException | None = None

    @abstractmethod
    def _start(self, task: Task) -> None:
        """Runs the task until it is stopped, and then calls `_remove`."""

    @abstractmethod
    def _wake(self) -> None:
        """Makes the main loop apply the plan. Any thread or signal handler can call this."""

    @property
    def _is_running(self) -> bool:
        return self._error is None and not any(latch.value for latch in self._shutdown)

    @contextmanager
    def _main_loop(self) -> Generator[None]:
        """Encloses the main loop, and stops all tasks at its end."""
        try:
            for latch in self._shutdown:
                latch.subscribe(self._wake)
            yield
        finally:
            for latch in self._shutdown:
                latch.unsubscribe(self._wake)
            for task in self._tasks.copy().values():
                task.stopped.set(True)
        if self._error is not None:
            raise self._error

    def _apply_plan(self) -> float:
        """Starts and stops tasks, and returns the seconds until the plan changes by itself."""
        with self._mutex:
            plan = self._planner.plan(now := _now())
        wanted = dict.fromkeys([None, plan.membership, plan.suspension, *plan.share])
        for key, task in self._tasks.copy().items():
            if key not in wanted:
                task.stopped.set(True)
        for key in wanted:
            if key not in self._tasks:
                self._tasks[key] = task = Task(key)
                self._start(task)
        return math.inf if plan.wake_at is None else (plan.wake_at - now) / 1000

    def _remove(self, task: Task) -> None:
        del self._tasks[task.key]
        self._wake()

    def _needs_read(self, index: int, event: LockEvent) -> bool:
        """The first event shows that the watch has started."""
        with self._mutex:
            return index == 0 or self._planner.needs_read(event.type, event.data.get("token", 0))

    def _observe(self, holders: Sequence[Holder]) -> None:
        with self._mutex:
            self._planner.observe(holders, _now())
        self._wake()

    def _request(self, task: Task) -> tuple[str, LockOptions]:
        options: LockOptions = {"ttl": self._ttl, "holding": []}
        if isinstance(task.key, str):
            return self._members, {**options, "shared": True, "value": task.key}
        return f"{self._name}/partitions/{task.key}", options

    def _granted(self, task: Task, lock: BaseLock) -> None:
        """A stop of the task then acts on this lock as `abort` acts on all."""
        task.lock, lock._session.aborted = lock, task.stopped

    def _started(self, task: Task, token: int) -> None:
        task.has_started = True
        with self._mutex:
            if isinstance(task.key, int):
                self._planner.started(task.key, _now())
            elif _is_membership(task):
                self._planner.set_token(token)
                self._wake()

    def _ended(self, task: Task, error: BaseException | None) -> float:
        """Handles the end of one attempt, and returns the seconds before the next."""
        outcome = "returned" if error is None else self._handle(task, error)
        task.lock, task.has_started, delay = None, False, RETRY_MILLIS
        with self._mutex:
            if isinstance(task.key, int):
                delay = self._planner.ended(task.key, outcome, _now())
            elif _is_membership(task):
                self._planner.set_token(None)
        self._wake()
        return delay / 1000

    def _handle(self, task: Task, error: BaseException) -> Outcome:
        is_stopping = bool(task.stopped.value) or not self._is_running
        is_loss = isinstance(error, LockLost) and task.lock is not None and error.token == task.lock.token
        if is_stopping and isinstance(error, Aborted | Cancelled | asyncio.CancelledError):
            pass
        elif not isinstance(error, Exception | asyncio.CancelledError):  # For example, SystemExit.
            self._error = error
        elif task.has_started and not is_loss:
            log.warning("the work under lock %r failed", self._request(task)[0], exc_info=error)
            return "stopped" if is_stopping else "failed"
        elif is_stopping and not (is_loss and error.__cause__):
            pass
        elif isinstance(error, _PERMANENT) or not isinstance(error, HoldfastError):
            self._error = error
        elif isinstance(error, Overloaded) or not isinstance(error, Unavailable):  # The client reports an outage.
            log.warning("a worker of %r retries after: %s", self._name, error, exc_info=error.__cause__)
        return "stopped"


def _is_membership(task: Task) -> bool:
    return str(task.key).startswith("partitions=")


def _now() -> int:
    return int(lease_clock() * 1000)
