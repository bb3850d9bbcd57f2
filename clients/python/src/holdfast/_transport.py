"""The interface between the client's core and the network: one HTTP request to one node."""

import math
from dataclasses import dataclass
from typing import Any, NamedTuple, Protocol

from ._types import Json, LockEvent, millis

RENEW, RENEW_MANY = "/v1/sessions/renew", "/v1/sessions/renew-many"
MIN_POLL = 1.0
OLDEST_RELEASE, OLDEST_API = "0.9.0", 6
"""The oldest supported nodes, and the `Holdfast-Api` header that they send."""
RUN_KEYS_API = 7
_FOREVER_MS = 10**12


class Address(NamedTuple):
    family: int
    sockaddr: tuple[Any, ...]
    fallback: Address | None = None
    """An address of the same name in the other IP version. Each dial tries both."""

    def swapped(self) -> Address:
        """Returns the address that prefers the other IP version, if there is one."""
        return self if self.fallback is None else self.fallback._replace(fallback=self._replace(fallback=None))

    def __str__(self) -> str:
        text = ":".join(f"[{part}]" if ":" in part else part for part in map(str, self.sockaddr[:2]))
        return text if self.fallback is None else f"{text} or {self.fallback}"


class Node(NamedTuple):
    """One address of a configured URL."""

    url: str
    address: Address | None = None
    """None if the host name cannot be resolved."""

    def __str__(self) -> str:
        hosts = " or ".join(each.sockaddr[0] for each in (self.address, self.address and self.address.fallback) if each)
        return self.url if hosts in self.url else f"{self.url} at {hosts}"


@dataclass(slots=True)
class Request:
    path: str
    body: Json
    """The JSON body, or the query parameters of a GET."""
    method: str = "POST"
    blocks: float = 0
    """The length of the long poll: how many seconds the node may wait before it responds."""
    responds_by: float = -math.inf
    """Set by a transport that expects the response later than `blocks` implies."""
    wait_until: float = math.inf
    """When the whole wait ends."""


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

    @property
    def is_from_old_node(self) -> bool:
        """A missing version says nothing, because a proxy may drop the header."""
        return 0 < self.api < OLDEST_API

    @property
    def is_problem(self) -> bool:
        return str(self.body.get("type")).startswith("/problems/")

    @property
    def is_transient(self) -> bool:
        if self.status == 429:  # Only an operator can make room for run keys.
            return self.body.get("limit") != "run-keys"
        return not 400 <= self.status < 500

    @property
    def is_unavailable(self) -> bool:
        return self.status in (408, 429) or self.status >= 500

    @property
    def summary(self) -> str:
        return f"{self.status} {self.body.get('detail', 'not a Holdfast response')}"


class NoResponse(Exception):
    """An attempt failed and can be retried. The request may or may not have taken effect."""


class Unreachable(NoResponse):
    """No socket could be opened."""


class CredentialsRejected(NoResponse):
    """A node has rejected the credentials, and a retry may have newer ones."""


class Transport(Protocol):
    async def resolve(self, url: str) -> list[Address]:
        """Returns at least one address, or raises `NoResponse`."""

    async def send(self, node: Node, request: Request) -> Response: ...

    def reset(self, node: Node) -> None:
        """Closes the idle connections to a node, so that the next request uses a new one."""

    def close(self) -> None:
        """Closes the idle connections. Later requests still work, but leave no connection open."""
