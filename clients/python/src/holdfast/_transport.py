"""The interface between the client's core and the network: one request to one node. `_failover` adds retries."""

from collections.abc import Callable
from dataclasses import dataclass
from typing import NamedTuple, Protocol

from ._http import Address
from ._types import Json, LockEvent


class Node(NamedTuple):
    """One address of a configured URL."""

    url: str
    address: Address | None = None
    """None until the host name is resolved."""

    def __str__(self) -> str:
        host = "" if self.address is None else self.address.sockaddr[0]
        return self.url if host in self.url else f"{self.url} at {host}"


@dataclass(frozen=True)
class Request:
    path: str
    body: Json
    """The JSON body, or the query parameters of a GET."""
    method: str = "POST"
    expect: str | None = "expiresInMs"
    """A field that every successful response has, or None if success is a 204 or an event stream."""
    blocks: float = 0
    """The length of the long poll: how many seconds the node may wait before it responds."""
    undo: Callable[[Json], None] | None = None
    """For a request that is not idempotent: receives each successful response that the caller does not get."""


class EventStream(Protocol):
    async def read(self) -> LockEvent:
        """Raises `NoResponse` when the stream ends."""

    def close(self) -> None: ...


@dataclass(frozen=True)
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
