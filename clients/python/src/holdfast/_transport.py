"""Sends one request to one node over HTTP. Retries and failover are in `_failover`."""

import asyncio
import json
import logging
from collections.abc import Callable
from dataclasses import dataclass
from typing import Protocol

import httpx

from ._credentials import Credentials
from ._types import Json

log = logging.getLogger("holdfast")

# Every waiter occupies a connection. With a limit, waiters could starve the renewals.
_LIMITS = httpx.Limits(max_connections=None, max_keepalive_connections=32, keepalive_expiry=60)


@dataclass(frozen=True)
class Request:
    path: str
    body: Json
    """For a GET, the query."""
    method: str = "POST"
    expect: str | None = "expiresInMs"
    """A field that every successful response has, or None if success is a 204."""
    blocks: float = 0
    """For how many seconds the node may hold the request before it responds."""


@dataclass(frozen=True)
class Response:
    status: int
    body: Json


class NoResponse(Exception):
    """The request may or may not have reached the node."""


class Transport(Protocol):
    async def send(self, node: str, request: Request) -> Response: ...

    async def close(self) -> None:
        """Closes all connections. A later request opens a new one."""


class HttpTransport:
    def __init__(self, credentials: Credentials, reload: Callable[[], Credentials]) -> None:
        self._credentials = credentials
        self._reload = reload
        self._pools: dict[tuple[str | None, str | None], list[httpx.AsyncHTTPTransport]] = {}
        self._last_pool: dict[str, httpx.AsyncHTTPTransport] = {}

    async def send(self, node: str, request: Request) -> Response:
        credentials = self._credentials
        try:
            response = await self._send(node, request, credentials)
        except Exception as error:  # Besides its own errors, httpx leaks those of ssl, anyio and h11.
            await self._rotate(node)  # The cluster may have a new key, and with it a new pin.
            raise NoResponse(str(error) or type(error).__name__) from error
        if response.status == 401:
            await self._rotate(node)
            if self._credentials != credentials:
                return await self.send(node, request)
        return response

    async def close(self) -> None:
        pools = [pool for group in self._pools.values() for pool in group]
        self._pools.clear()
        self._last_pool.clear()
        for pool in pools:
            await pool.aclose()

    async def _rotate(self, node: str) -> None:
        if not node.startswith("https:"):
            return
        try:
            self._credentials = await asyncio.to_thread(self._reload)
        except Exception as error:
            log.warning("cannot reload the access key, keeping the previous one: %s", error)

    async def _send(self, node: str, request: Request, credentials: Credentials) -> Response:
        headers = {}
        if credentials.key is not None and node.startswith("https:"):
            headers["Authorization"] = f"Bearer {credentials.key}"
        if request.method == "GET":
            message = httpx.Request("GET", node + request.path, headers=headers, params=request.body)
        else:
            message = httpx.Request(request.method, node + request.path, headers=headers, json=request.body)
        response = await self._exchange(node, message, credentials)
        try:
            content = await response.aread()
        finally:
            await response.aclose()
        try:
            body = json.loads(content)
        except ValueError:
            body = None
        return Response(response.status_code, body if isinstance(body, dict) else {})

    async def _exchange(self, node: str, message: httpx.Request, credentials: Credentials) -> httpx.Response:
        """Tries each way of authenticating the node, starting with the one that worked last."""
        trust = (credentials.pin, credentials.ca)
        if trust not in self._pools:
            contexts = credentials.tls_contexts()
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
