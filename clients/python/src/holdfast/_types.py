"""The result types of the public API, and conversions of durations."""

import json
import math
from collections.abc import Mapping
from dataclasses import dataclass
from datetime import timedelta
from enum import StrEnum
from typing import Any, Self

Duration = float | timedelta
"""Seconds, or a `timedelta`."""

Json = dict[str, Any]


def seconds(name: str, duration: Duration) -> float:
    value = duration.total_seconds() if isinstance(duration, timedelta) else duration
    if not 0 <= value < math.inf:
        raise ValueError(f"{name} must be finite and not negative, got {duration!r}")
    return value


def millis(seconds: float) -> int:
    return math.ceil(seconds * 1000)


def quote(text: str) -> str:
    return json.dumps(text, ensure_ascii=False)


class LossReason(StrEnum):
    """Why a lock is no longer held."""

    EXPIRED = "expired"
    """The lease could not be renewed in time."""
    SESSION_ENDED = "session-ended"
    """The cluster ended the session, or rejected the access key or identity token."""
    FREED = "freed"
    """An operator or another client revoked the lock."""
    MAX_HOLD = "max-hold"
    """The lock was held for `max_hold`."""
    NO_PROGRESS = "no-progress"
    """The work did not call `beat()` within `progress`, and the lease then expired."""
    CLOSED = "closed"
    """The client was closed."""
    RELEASED = "released"
    """The holder released the lock."""
    FORKED = "forked"
    """The lock belongs to the process from which this one was forked."""


@dataclass(frozen=True)
class Diagnosis:
    """What the client observed before it lost a lock."""

    cause: str
    """``force-released``, ``max-hold``, ``no-progress``, ``credentials``, ``paused``, ``no-leader``, ``unreachable``,
    ``slow`` or ``unknown``. Later releases can add causes."""
    detail: str
    """A clause that explains the cause."""
    since_renewal: float
    """Seconds since the last successful renewal was sent."""
    pause: float
    """For how many of those seconds the process was paused or blocked."""
    failures: Mapping[str, str]
    """The latest failure of each node in that time, by node ID or address."""
    by: str | None = None
    """Who force-released the lock, if that is known."""
    reason: str | None = None
    """The reason that was given for a force-release."""


@dataclass(frozen=True)
class Notice:
    """A request to release the lock. The lock is still held, but will be lost within `ends_in` seconds."""

    by: str
    reason: str | None
    ends_in: float


@dataclass(frozen=True)
class Holder:
    """A current holder of a lock."""

    label: str
    token: int
    value: str | None

    @classmethod
    def _parse(cls, json: Json) -> Self:
        return cls(json["label"], json["token"], json.get("value"))


@dataclass(frozen=True)
class LockEvent:
    """An event of `watch`. Ignore unknown types, which later releases may add."""

    id: str
    type: str
    """`granted`, `released`, `expired`, `queued`, `left` or `notice` for a lock; otherwise `at`, `gap` or `leader`."""
    data: Json
    """The fields of the event, as in the HTTP API."""

    @property
    def name(self) -> str | None:
        """The name of the lock, if the event concerns one."""
        return self.data.get("name")
