"""Reports the acquires that wait or fail inside the client, which the nodes could not otherwise show to operators.

A backlog is first reported when it has lasted for a whole interval, so a burst on a healthy cluster causes no report.
A report is never resent.
"""

import asyncio
from collections.abc import Callable

from ._types import Json

_INTERVAL = 1.0


class BacklogReports:
    def __init__(self, count_unsent: Callable[[], int], send: Callable[[Json], None]) -> None:
        self._count_unsent = count_unsent
        self._send = send
        self._in_window = self._failed = 0
        self._timer: asyncio.TimerHandle | None = None

    def add_held_back(self, count: int) -> None:
        """Records that acquires have entered the window's queue, or have left it if `count` is negative."""
        self._in_window += count
        self.update()

    def add_failure(self) -> None:
        self._failed += 1
        self.update()

    def update(self) -> None:
        if self._in_window or self._failed or self._count_unsent():
            self._timer = self._timer or asyncio.get_running_loop().call_later(_INTERVAL, self._report)
        elif self._timer is not None:
            self._timer.cancel()
            self._timer = None

    def _report(self) -> None:
        held_back, failed = self._in_window + self._count_unsent(), self._failed
        self._timer, self._failed = None, 0
        if held_back or failed:
            self._send({"heldBack": held_back, "failed": failed})
        self.update()
