"""The operations of the client, and the state of one while it is pending. They do not depend on a transport."""

import asyncio
import math
from collections.abc import Callable
from dataclasses import dataclass, field
from enum import IntEnum, auto
from typing import Literal, NamedTuple, Protocol

from ._errors import NodeTooOld, rejection
from ._transport import RUN_KEYS_API, Node, Response
from ._types import Json

Name = Literal["open", "renew", "end", "acquire", "release", "get", "check", "watch", "ready"]

_RESULT_FIELDS = {"release": "released", "get": "holders", "check": "valid"}


class Wait(NamedTuple):
    """How an acquire waits. Status 202 means that it is still queued, and that the caller must resume it."""

    until: float
    resume_after: float
    """After how many seconds the caller needs that status, at the latest."""
    is_resumed: bool


@dataclass(slots=True)
class AttemptCount:
    """How many times an operation was sent. A callback would keep the session alive as long as the operation."""

    value: int = 0


class Operation(NamedTuple):
    name: Name
    fields: Json
    wait: Wait | None = None
    undo: Callable[[Json], None] | None = None
    """For an operation that is not idempotent: receives each successful response that the caller does not get."""
    attempts: AttemptCount | None = None

    def is_decided_by(self, response: Response) -> bool:
        """Whether a node has accepted or rejected the operation. A page from a proxy counts as neither."""
        if self.name == "ready":  # A gateway need not forward this route.
            return not response.is_unavailable
        if not 200 <= response.status < 300:
            return response.is_problem and not response.is_transient
        if self.name == "end":
            return response.status == 204
        if self.name == "watch":
            return response.events is not None
        return _RESULT_FIELDS.get(self.name, "expiresInMs") in response.body

    def discard(self, response: Response) -> None:
        if response.events is not None:
            response.events.close()
        if self.undo is not None and response.status < 300 and self.is_decided_by(response):
            self.undo(response.body)


class Reply(NamedTuple):
    operation: Operation
    response: Response
    sent_at: float
    """The time before the answered attempt was sent. A renewed lease starts at this time."""

    @property
    def body(self) -> Json:
        return self.response.body

    def raise_if_rejected(self) -> None:
        if self.response.status == 400 and self.body.get("field") == "runKey" and self.response.api < RUN_KEYS_API:
            detail = "The node runs a release that does not support once(). Upgrade all nodes."
            raise NodeTooOld({"type": "/problems/node-too-old", "status": 409, "detail": detail})
        if self.response.status >= 400:
            raise rejection({"type": "unknown", "status": self.response.status, **self.body})


class Lane(IntEnum):
    """In the order of sending. Each lane has its own window, so a burst in one does not delay the others."""

    RENEWAL = auto()
    REQUEST = auto()
    OPEN = auto()
    WAIT = auto()


LANES = tuple(Lane)


@dataclass(eq=False, slots=True)
class Call:
    """A pending operation."""

    build: Callable[[], Operation | None]
    """Returns the operation for the next attempt, or None if it is no longer needed."""
    lane: Lane
    ttl: float
    lease_end: float = math.inf
    deadline: float = math.inf
    result: asyncio.Future[Reply] = field(default_factory=asyncio.Future)
    in_flight: list[Attempt] = field(default_factory=list)
    latest: Attempt | None = None
    first_sent_at: float = math.inf
    backoff: float = 0
    failures: int = 0
    """The consecutive failures on the active connection."""
    error: str = "no response"
    warn_at: float = math.inf
    pause: asyncio.TimerHandle | None = None
    """The timer that ends the `Retry-After` of a 429."""
    overloaded: tuple[Json, float] | None = None
    """The latest 429, and until when it explains a failure better than the silence of a node."""
    is_batched: bool | None = None
    """For a renewal over HTTP: None before its first batch, and False once it must be sent singly."""

    def lease_left(self, time: float) -> float:
        """A lease that has run out is no longer urgent: the outage may be long, and a new leader restarts the TTL."""
        return self.lease_end - time if time < self.lease_end else self.ttl / 3


@dataclass(eq=False, slots=True)
class Attempt:
    call: Call
    operation: Operation
    channel: Channel
    sent_at: float
    is_first: bool
    exchange: asyncio.Task[None] | None = None
    """The HTTP request that carries the attempt."""


class Channel(Protocol):
    """One of the manager's connections, as the dispatcher uses it. `flush` writes what `send` has collected."""

    node: Node
    is_closed: bool

    def has_room(self, lane: Lane) -> bool: ...
    def send(self, attempt: Attempt) -> None: ...
    def flush(self) -> None: ...
    def remove(self, attempt: Attempt) -> None: ...
    def send_report(self, fields: Json) -> None: ...
    def report_failing(self) -> None: ...


class StreamChannel(Protocol):
    has_session_limit: bool

    def post(self, name: str, fields: Json, handler: Callable[[Response], None] = ...) -> bool: ...
    async def request(self, name: str, fields: Json) -> Response: ...
    def flush(self) -> None: ...
    def report_backlog(self, fields: Json) -> None: ...
