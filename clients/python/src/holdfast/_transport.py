"""The interface between the client's core and the network: one request to one node. `_failover` adds retries."""

import math
from collections.abc import Callable
from dataclasses import dataclass
from typing import NamedTuple, Protocol

from ._http import Address
from ._types import Json, LockEvent, millis

RENEW, RENEW_MANY = "/v1/sessions/renew", "/v1/sessions/renew-many"
MIN_POLL = 1.0
_FOREVER_MS = 10**12


class Node(NamedTuple):
    """One address of a configured URL."""

    url: str
    address: Address | None = None
    """None until the host name is resolved."""
    is_spare: bool = False
    """Marks a second stream to the address, which reaches another node if the address is a load balancer."""

    @property
    def primary(self) -> "Node":
        return Node(self.url, self.address) if self.is_spare else self

    def __str__(self) -> str:
        host = "" if self.address is None else self.address.sockaddr[0]
        return self.url if host in self.url else f"{self.url} at {host}"


@dataclass(slots=True)
class Request:
    path: str
    body: Json
    """The JSON body, or the query parameters of a GET."""
    method: str = "POST"
    expect: str | None = "expiresInMs"
    """A field that every successful response has, or None if success is a 204 or an event stream."""
    blocks: float = 0
    """The length of the long poll: how many seconds the node may wait before it responds."""
    responds_by: float = -math.inf
    """Set by a transport that expects the response later than `blocks` implies."""
    wait_until: float = math.inf
    """When the whole wait ends."""
    resume_after: float = math.inf
    """After how many seconds the caller needs to resend the request, even on a stream."""
    lease_left: float = 0
    """For a batch renewal: the time until the first of its leases ends."""
    undo: Callable[[Json], None] | None = None
    """For a request that is not idempotent: receives each successful response that the caller does not get."""


def poll_fields(wait: float, poll: float) -> Json:
    """The fields of an acquire that may wait for `wait` more seconds, and gets a response within `poll` seconds."""
    return {"waitMs": _FOREVER_MS, "pollMs": millis(poll)} if wait > poll else {"waitMs": millis(wait)}


class EventStream(Protocol):
    async def read(self) -> LockEvent:
        """Raises `NoResponse` when the stream ends."""

    def close(self) -> None: ...


@dataclass(slots=True)
class Response:
    status: int
    body: Json
    api: int = 0
    """The node's API version, or 0 if the response has none."""
    retry_after: float = 0
    events: EventStream | None = None
    """The body of a successful watch. The receiver must close it."""


class NoResponse(Exception):
    """An attempt failed and can be retried. The request may or may not have taken effect."""


class Transport(Protocol):
    async def resolve(self, url: str) -> list[Address]:
        """Returns at least one address, or raises `NoResponse`."""

    async def send(self, node: Node, request: Request) -> Response: ...

    def reset(self, node: Node) -> None:
        """Closes the idle connections to a node, so that the next request uses a new one."""

    def close(self) -> None:
        """Closes the idle connections. Later requests still work, but leave no connection open."""
