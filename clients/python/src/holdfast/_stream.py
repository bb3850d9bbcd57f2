"""One connection of the streaming API: batches requests, matches responses, and tracks the state of the node."""

import asyncio
import json
import math
from collections import deque
from collections.abc import Callable
from functools import partial

from ._credentials import Credentials
from ._http import Connection
from ._latch import Latch
from ._runtime import Pacer
from ._transport import NoResponse, Response
from ._types import Json
from ._websocket import WebSocket

API = 5
"""The first API version with streams."""
TICK = 0.25

_PING_AFTER, _PING_TIMEOUT = 1.0, 0.5
_RESEND_COST = 0.0002
_RETRY_AFTER_OVERLOAD = 1.0
_encode = json.JSONEncoder(ensure_ascii=False, allow_nan=False, separators=(",", ":")).encode


class Unsendable(Exception):
    """A request is too large or is not valid JSON, so the node would close the connection."""


class NodeStream:
    """It can be used when `greeted` is True."""

    def __init__(
        self, connection: Connection, credentials: Credentials, round_trip: float, on_notice: Callable[[str], None]
    ) -> None:
        self._loop = asyncio.get_running_loop()
        self.credentials = credentials
        self.greeted: Latch[bool] = Latch()
        """True after the first `node` event, or False if the connection has closed before that."""
        self.node_id = ""
        self.leader_id: str | None = None
        self.is_ready = False
        self.has_session_limit = True
        self.error: str | None = None
        """Why the connection has closed."""
        self.used_at = self._loop.time()
        self._on_notice = on_notice
        self._max_bytes = self._max_requests = self._last_id = 0
        self._pending: dict[int, tuple[str, asyncio.Future[Response]]] = {}
        """The operation and the response of each unanswered request."""
        self._urgent: deque[tuple[int, bytes]] = deque()
        self._bulk: deque[tuple[int, bytes]] = deque()
        """Unsent opens and acquires, which must not delay renewals and releases."""
        self._is_flush_due = False
        self._barrier: asyncio.Future[Response] | None = None
        """A ping behind a full message. Its response shows that the node has read that message."""
        self._authentication: asyncio.Future[Response] | None = None
        self._offered = credentials
        self._pacer = Pacer()
        self._ping_timeout = _PING_TIMEOUT + round_trip
        # Silence is counted in ticks and not by the clock, so that a busy client does not blame the node.
        self._silence, self._max_silence = 0.0, math.inf
        self._socket = WebSocket(connection, self._receive, self.close)

    @property
    def is_responsive(self) -> bool:
        return self.error is None and self._silence <= self._max_silence

    @property
    def is_healthy(self) -> bool:
        return self.is_ready and self.is_responsive

    @property
    def is_busy(self) -> bool:
        return any(operation != "ping" and not response.done() for operation, response in self._pending.values())

    @property
    def failover_cost(self) -> float:
        """About how many seconds it takes to resend the unanswered requests. A shorter delay is not worth a move."""
        return len(self._pending) * _RESEND_COST

    def request(self, operation: str, fields: Json) -> asyncio.Future[Response]:
        """Queues a request for the next message. Its future fails with `NoResponse` if the connection closes."""
        if self.error is not None:
            raise NoResponse(self.error)
        self._last_id += 1
        try:
            data = _encode({"id": self._last_id, "op": operation, **fields}).encode()
        except (TypeError, ValueError) as error:
            raise Unsendable from error
        if len(data) + 2 > self._max_bytes:
            raise Unsendable
        (self._bulk if operation in ("open", "acquire") else self._urgent).append((self._last_id, data))
        self._pending[self._last_id] = operation, (response := self._loop.create_future())
        if operation != "ping":
            self.used_at = self._loop.time()
        self._schedule_flush()
        return response

    async def authenticate(self, credentials: Credentials) -> Response | None:
        """Replaces the connection's key, one replacement at a time. Returns the response if the node rejects it."""

        def finished(response: asyncio.Future[Response]) -> None:
            self._authentication = None
            if response.exception() is None and response.result().status == 204:
                self.credentials = credentials

        while self.credentials != credentials:
            if self._authentication is None:
                self._offered = credentials
                self._authentication = self.request("authenticate", {"key": credentials.key})
                self._authentication.add_done_callback(finished)
            is_ours, authentication = self._offered == credentials, self._authentication
            await asyncio.wait([authentication])
            if is_ours:
                return None if authentication.result().status == 204 else authentication.result()
        return None

    def tick(self) -> None:
        """Must be called every `TICK` seconds."""
        self._silence += TICK
        if self._silence >= _PING_AFTER and self._pending:
            self.probe()

    def probe(self) -> None:
        """Sends a ping. If no message follows in time, the stream is unresponsive until the next message."""
        if self._max_silence == math.inf and self.error is None:
            self._max_silence = self._silence + self._ping_timeout + self.failover_cost
            self._ping()

    def abandon_acquires(self) -> None:
        """Fails the unanswered acquires, so that they are resent. The waiters keep their places."""
        for key in [key for key, (operation, _) in self._pending.items() if operation == "acquire"]:
            self._fail(key, "no response")

    def close(self, reason: str = "the connection was closed") -> None:
        if self.error is None:
            self.error = reason
            self._socket.close()
            self.greeted.set(False)
            for key in list(self._pending):
                self._fail(key, reason)

    def _fail(self, key: int, reason: str) -> None:
        operation, response = self._pending.pop(key)
        if operation == "acquire":
            self._pacer.call(partial(_set_failure, response, reason))
        else:
            _set_failure(response, reason)

    def _ping(self) -> asyncio.Future[Response]:
        return self.request("ping", {})

    def _schedule_flush(self) -> None:
        if not self._is_flush_due:
            self._loop.call_soon(self._flush)
            self._is_flush_due = True

    def _flush(self) -> None:
        """Sends one message. A backlog stays here, and not in the socket, where renewals could not overtake it."""
        self._is_flush_due = False
        if self.error is not None:
            return
        sends_bulk = self._barrier is None or self._barrier.done()
        items: list[bytes] = []
        size = 1
        for queue in (self._urgent, self._bulk) if sends_bulk else (self._urgent,):
            while queue and len(items) < self._max_requests and size + len(queue[0][1]) < self._max_bytes:
                key, data = queue.popleft()
                if key in self._pending and not self._pending[key][1].done():
                    items.append(data)
                    size += len(data) + 1
                else:
                    self._pending.pop(key, None)
        if items:
            self._socket.send(f"[{b','.join(items).decode()}]")
        if self._urgent:
            self._schedule_flush()
        elif self._bulk and sends_bulk:
            self._barrier = self._ping()
            self._barrier.add_done_callback(lambda _: self._schedule_flush())

    def _receive(self, message: str) -> None:
        self._silence, self._max_silence = 0, math.inf
        for item in json.loads(message):
            if "id" not in item:
                self._handle_event(item)
                continue
            status = int(item["status"])
            _, response = self._pending.pop(item.pop("id"), (None, None))
            if response is not None and not response.done():
                response.set_result(Response(status, item, API, _RETRY_AFTER_OVERLOAD if status == 429 else 0))

    def _handle_event(self, event: Json) -> None:
        match event["event"]:
            case "node":
                limits = event["limits"]
                self.node_id, self.leader_id, self.is_ready = event["nodeId"], event["leaderId"], event["ready"]
                self._max_bytes, self._max_requests = limits["messageBytes"], limits["messageRequests"]
                self.has_session_limit = limits["sessions"] is not None
                self.greeted.set(True)
            case "notice":
                self._on_notice(event["session"])
            case "closing":
                raise ConnectionError(event.get("detail", "the node has closed the connection"))


def _set_failure(response: asyncio.Future[Response], reason: str) -> None:
    if not response.done():
        response.set_exception(NoResponse(reason))
        response.exception()  # Otherwise, asyncio logs the failure of a request that no task awaits.
