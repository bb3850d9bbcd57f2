"""The decisions of one worker. A port of src/client/partitions/Planner.ts, which explains them.

It must reproduce clients/partition-vectors. All times are in milliseconds.
"""

import re
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from typing import Literal, NamedTuple

from .._types import Holder
from .assignment import assign

MAX_COUNT = 16_384
RETRY_MILLIS = 1_000
_MAX_RETRY_MILLIS = 30_000
_MIN_FAILURES = 3
_HEALTHY_RUN_MILLIS = 60_000
_SUSPENSION_MILLIS = 10_000
_MAX_SUSPENSION_MILLIS = 120_000
_HEALTHY_WORKER_MILLIS = 600_000

type Outcome = Literal["returned", "failed", "stopped"]


class Plan(NamedTuple):
    """The locks that the worker should hold or wait for."""

    membership: str | None
    suspension: str | None
    share: list[int]
    wake_at: int | None


@dataclass
class _History:
    failures: int = 0
    started_at: int | None = None
    last_run_millis: int = 0


class Planner:
    def __init__(self, name: str, count: int, ttl_millis: int, warn: Callable[[str], object]) -> None:
        self._name, self._count, self._ttl_millis, self._warn = name, count, ttl_millis, warn
        self._holders: set[int] = set()
        self._workers: list[int] = []
        self._suspended: set[int] = set()
        self._disagreement: str | None = None
        self._predecessors: list[int] | None = None
        self._join_at = 0
        self._may_join = False
        self._token: int | None = None
        self._share: list[int] | None = None
        self._histories: dict[int, _History] = {}
        self._is_suspended = False
        self._suspensions = 0
        self._resume_at = 0

    def needs_read(self, event: str, token: int) -> bool:
        if event == "granted":
            return token not in self._holders
        return token in self._holders if event in ("released", "expired") else event == "gap"

    def observe(self, holders: Sequence[Holder], now: int) -> None:
        were_all_suspended = self._are_all_suspended()
        counts = _numbers_of(holders, "partitions")
        members = sorted(counts)
        count = counts[members[0]] if members else self._count
        self._holders = {holder.token for holder in holders}
        self._workers = [token for token in members if counts[token] == count == self._count]
        self._suspended = set(_numbers_of(holders, "suspended").values())
        self._share = None
        self._report_disagreement(count, [counts[token] for token in members])
        if self._predecessors is None:
            self._predecessors, self._join_at = members, now + self._ttl_millis
        if counts.keys().isdisjoint(self._predecessors):
            self._may_join = True
        is_running = any(history.started_at is not None for history in self._histories.values())
        if self._is_suspended and were_all_suspended and not self._are_all_suspended() and is_running:
            self._resume_at = now

    def set_token(self, token: int | None) -> None:
        self._token, self._share = token, None

    def started(self, partition: int, now: int) -> None:
        self._histories.setdefault(partition, _History()).started_at = now

    def ended(self, partition: int, outcome: Outcome, now: int) -> int:
        """Returns the delay before the next run."""
        history = self._histories.get(partition)
        if history is None or history.started_at is None:
            return RETRY_MILLIS
        run_millis, history.started_at = now - history.started_at, None
        if outcome == "returned" or run_millis >= _HEALTHY_RUN_MILLIS:
            history.failures = 0
        if outcome != "failed":
            return RETRY_MILLIS
        history.failures += 1
        history.last_run_millis = run_millis if run_millis < _HEALTHY_RUN_MILLIS else 0
        if not self._is_suspended and self._is_failing(now):
            self._suspend(now)
        return _backoff(RETRY_MILLIS, history.failures, _MAX_RETRY_MILLIS)

    def plan(self, now: int) -> Plan:
        is_waiting = self._predecessors is not None and not self._may_join
        if is_waiting and now >= self._join_at:
            self._may_join, is_waiting = True, False
        if self._is_suspended and now >= self._resume_at:
            self._is_suspended, self._share = False, None
        if self._share is None:
            self._share = self._compute_share()
        for partition in self._histories.keys() - self._share:
            del self._histories[partition]
        return Plan(
            membership=f"partitions={self._count}" if self._may_join else None,
            suspension=f"suspended={self._token}" if self._is_suspended and self._token is not None else None,
            share=self._share,
            wake_at=self._join_at if is_waiting else self._resume_at if self._is_suspended else None,
        )

    def _compute_share(self) -> list[int]:
        if self._token not in self._workers:
            return []
        suspended = self._suspended if self._is_suspended else self._suspended - {self._token}
        owners = assign(self._count, self._workers, suspended)
        return [partition for partition, owner in enumerate(owners) if owner == self._token]

    def _are_all_suspended(self) -> bool:
        return bool(self._workers) and self._suspended.issuperset(self._workers)

    def _is_failing(self, now: int) -> bool:
        persistent = 0
        for history in self._histories.values():
            run_millis = 0 if history.started_at is None else now - history.started_at
            if history.failures == 0 or run_millis > 2 * history.last_run_millis + RETRY_MILLIS:
                return False
            persistent += history.failures >= _MIN_FAILURES
        return 2 * persistent >= len(self._histories)

    def _suspend(self, now: int) -> None:
        self._suspensions = 1 if now - self._resume_at >= _HEALTHY_WORKER_MILLIS else self._suspensions + 1
        millis = _backoff(_SUSPENSION_MILLIS, self._suspensions, _MAX_SUSPENSION_MILLIS)
        self._is_suspended, self._resume_at, self._share = True, now + millis, None
        self._warn(
            f"""the work fails for all of this worker's partitions of "{self._name}"; """
            f"it gives them up for {millis // 1_000} s, unless all other workers fail too"
        )

    def _report_disagreement(self, count: int, counts: Iterable[int]) -> None:
        message = None
        if (other := next((one for one in (self._count, *counts) if one != count), None)) is not None:
            message = (
                f'the oldest worker of "{self._name}" has {count} partitions, but '
                f"{'another' if count == self._count else 'this'} worker has {other}, "
                "and gets none until the older ones stop"
            )
            if message != self._disagreement:
                self._warn(message)
        self._disagreement = message


def _numbers_of(holders: Iterable[Holder], key: str) -> dict[int, int]:
    pattern = re.compile(rf"{key}=([0-9]{{1,16}})(?: |\Z)")
    return {holder.token: int(match[1]) for holder in holders if (match := pattern.match(holder.value or ""))}


def _backoff(first: int, attempt: int, limit: int) -> int:
    return min(first << min(attempt - 1, 10), limit)
