"""Sends one request to one node over HTTP. Retries and failover are in `_failover`."""

import json
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from typing import Protocol

import httpx

from ._credential_cache import CredentialCache
from ._credentials import Credentials, Trust
from ._types import Json

# Every waiter occupies a connection. With a limit, waiters could starve the renewals.
_LIMITS = httpx.Limits(max_connections=None, max_keepalive_connections=32, keepalive_expiry=60)


@dataclass(frozen=True)
class Request:
    path: str
    body: Json
    """The JSON body, or the query parameters of a GET."""
    method: str = "POST"
    expect: str | None = "expiresInMs"
    """A field that every successful response has, or None if success is a 204."""
    blocks: float = 0
    """The length of the long poll: how many seconds the node may wait before it responds."""


@dataclass(frozen=True)
class Response:
    status: int
    body: Json


class NoResponse(Exception):
    """An attempt failed and can be retried. The request may or may not have taken effect."""


class Transport(Protocol):
    async def send(self, node: str, request: Request) -> Response: ...

    async def close(self) -> None:
        """Closes all connections. A later request opens a new one."""


class HttpTransport:
    def __init__(self, credentials: CredentialCache) -> None:
        self._credentials = credentials
        self._pools: dict[Trust, list[httpx.AsyncHTTPTransport]] = {}
        self._last_pool: dict[str, httpx.AsyncHTTPTransport] = {}

    async def send(self, node: str, request: Request) -> Response:
        if not node.startswith("https:"):
            return await self._send(node, request, Credentials())
        used = await self._credentials.get()
        try:
            response = await self._send(node, request, used)
        except NoResponse:
            self._credentials.connection_failed()
            raise
        if response.status != 401:
            return response
        try:
            current = await self._credentials.reload()
        except Exception as error:  # The file may be half written. A rejection would end the lease, so retry instead.
            raise NoResponse(f"the credentials were rejected, and cannot be reloaded: {error}") from error
        # Resend only once, because the application's function may return a new identity token on every call.
        return response if current == used else await self._send(node, request, current)

    async def close(self) -> None:
        pools = [pool for group in self._pools.values() for pool in group]
        self._pools.clear()
        self._last_pool.clear()
        for pool in pools:
            await pool.aclose()

    async def _send(self, node: str, request: Request, credentials: Credentials) -> Response:
        # An argument that cannot be encoded is the caller's error, and must not be retried like a network failure.
        headers = {} if credentials.key is None else {"Authorization": f"Bearer {credentials.key}"}
        if request.method == "GET":
            message = httpx.Request("GET", node + request.path, headers=headers, params=request.body)
        else:
            message = httpx.Request(request.method, node + request.path, headers=headers, json=request.body)
        message.extensions = {"trace": _close_after_failed_handshake()}
        try:
            response = await self._exchange(node, message, credentials.trust)
            try:
                content = await response.aread()
            finally:
                await response.aclose()
        except Exception as error:  # Besides its own errors, httpx raises those of ssl, anyio and h11.
            raise NoResponse(str(error) or type(error).__name__) from error
        try:
            body = json.loads(content)
        except ValueError:
            body = None
        return Response(response.status_code, body if isinstance(body, dict) else {})

    async def _exchange(self, node: str, message: httpx.Request, trust: Trust) -> httpx.Response:
        """Tries each way of verifying the node, starting with the last one that worked."""
        if trust not in self._pools:
            contexts = trust.tls_contexts()
            self._pools[trust] = [httpx.AsyncHTTPTransport(verify=context, limits=_LIMITS) for context in contexts]
        errors = []
        for pool in sorted(self._pools[trust], key=lambda pool: pool is not self._last_pool.get(node)):
            try:
                response = await pool.handle_async_request(message)
            except (httpx.ConnectError, OSError) as error:
                errors.append(error)
            else:
                self._last_pool[node] = pool
                return response
        raise errors[0]


def _close_after_failed_handshake() -> Callable[[str, Json], Awaitable[None]]:
    """Returns a trace hook for httpcore, which leaks the socket if a request is cancelled during the TLS handshake.

    A frozen node accepts connections but never completes a handshake, so every attempt to reach it would leak one.
    """
    streams = []

    async def trace(event: str, info: Json) -> None:
        if event == "connection.connect_tcp.complete":
            streams.append(info["return_value"])
        elif event == "connection.start_tls.failed":
            await streams.pop().aclose()

    return trace
