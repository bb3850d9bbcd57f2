"""Flow control for a burst of acquires. They start in rounds, so that later ones reuse the sessions of earlier ones.

A Python process runs out of CPU time before a node does. A round therefore ends when the I/O loop and the caller's
event loop have run their pending callbacks, which deliver grants and start releases. It never waits for a node, so the
window limits neither waiters nor holders, and an outage does not stall it.

A held-back acquire has no task yet, because scanning thousands of suspended tasks keeps the garbage collector busy.
The acquires of one lock count as one and start together. Otherwise, one that finds an idle session could overtake an
earlier one that is still opening its own. The caller that holds more locks goes first, so that calls finish.
"""

import asyncio
import math
from collections import Counter, OrderedDict, defaultdict
from functools import partial
from typing import Any

from ._acquisition import Caller
from ._backlog_reports import BacklogReports
from ._errors import rejection
from ._latch import post
from ._lifetime import Lifetime
from ._runtime import Job, now, unless
from ._types import Json

_INITIAL_SIZE, _SHARED_SIZE = 16, 128
_NESTED_IN_A_ROW = 32
"""After this many acquires of one level, the lower levels get a turn, so that their callers do not starve."""
_ROUND_TIMEOUT = 0.25
"""The caller's event loop may be blocked or stopped."""

_busy_windows: Counter[asyncio.AbstractEventLoop] = Counter()
"""How many clients divide `_SHARED_SIZE` among them, by I/O loop. A forked child has its own loop."""


class AcquireWindow:
    def __init__(self, lifetime: Lifetime, reports: BacklogReports) -> None:
        self._lifetime = lifetime
        self._reports = reports
        self._held_back: OrderedDict[str, dict[Job[Any], asyncio.TimerHandle | None]] = OrderedDict()
        self._nested: defaultdict[int, OrderedDict[str, None]] = defaultdict(OrderedDict)
        """The held-back locks with a nested acquire, by its level: the number of locks that its caller holds."""
        self._streaks: Counter[int] = Counter()
        self._running: Counter[str] = Counter()
        self._credit = _INITIAL_SIZE
        """How many more acquires can start before the first round. It is restored after the last."""
        self._caller_loop: asyncio.AbstractEventLoop | None = None

    def submit(self, job: Job[Any], name: str, limit: float, caller: Caller) -> None:
        """Launches the job that acquires the lock, after at most `limit` seconds."""
        if name in self._running:
            self._launch(job, name)
        elif self._credit > 0:
            self._launch(job, name)
            self._credit -= 1
            if self._credit == 0:
                self._lifetime.spawn(self._run_rounds)
        else:
            loop = asyncio.get_running_loop()
            timer = None if limit == math.inf else loop.call_later(limit, self._start_held_back, name)
            self._held_back.setdefault(name, {})[job] = timer
            if caller.locks_held > 0:
                self._nested[caller.locks_held][name] = None
            self._reports.add_held_back(1)
        if self._credit == 0:
            self._caller_loop = caller.loop

    def reject_held_back(self, problem: Json) -> None:
        for name in list(self._held_back):
            for job in self._take(name):
                job.fail(rejection(dict(problem)))

    async def _run_rounds(self) -> None:
        loop = asyncio.get_running_loop()
        _busy_windows[loop] += 1
        try:
            await self._end_of_round()
            while self._held_back:
                self._start_next(max(1, _SHARED_SIZE // _busy_windows[loop]))
                await self._end_of_round()
        finally:
            _busy_windows[loop] -= 1
            self._credit, self._caller_loop = _INITIAL_SIZE, None
            self._start_next(len(self._held_back))  # In a closed client, they raise `ClientClosed`.

    async def _end_of_round(self) -> None:
        loop, caught_up = asyncio.get_running_loop(), asyncio.Event()
        post(self._caller_loop or loop, partial(post, loop, caught_up.set))
        await unless((), caught_up.wait(), now() + _ROUND_TIMEOUT)

    def _start_next(self, count: int) -> None:
        target = len(self._running) + count  # Cancelled acquires do not count.
        while self._held_back and len(self._running) < target:
            self._start_held_back(self._next())

    def _next(self) -> str:
        for level in sorted(self._nested, reverse=True):
            if names := self._nested[level]:
                self._streaks[level] += 1
                if self._streaks[level] <= _NESTED_IN_A_ROW:
                    return next(iter(names))
                self._streaks[level] = 0
        return next(iter(self._held_back))

    def _start_held_back(self, name: str) -> None:
        for job in self._take(name):
            self._launch(job, name)

    def _take(self, name: str) -> list[Job[Any]]:
        for names in self._nested.values():
            names.pop(name, None)
        jobs = self._held_back.pop(name, {})
        for timer in filter(None, jobs.values()):
            timer.cancel()
        self._reports.add_held_back(-len(jobs))
        return list(jobs)

    def _launch(self, job: Job[Any], name: str) -> None:
        if not job.launch().done():
            self._running[name] += 1
            job.done.subscribe(partial(self._finished, name))

    def _finished(self, name: str) -> None:
        self._running[name] -= 1
        if self._running[name] == 0:
            del self._running[name]
