"""One connection of the streaming API: batches requests, matches responses, and keeps its credentials current."""

import asyncio
import itertools
import json
import math
from collections.abc import Callable
from contextlib import suppress
from functools import partial

from ._channel import BaseChannel, ChannelOwner
from ._clusters import cluster_of
from ._credential_cache import CredentialCache
from ._credentials import Credentials
from ._manager.events import ConnectionEvent, NodeState
from ._operation import Attempt, Lane
from ._runtime import now
from ._stream_transport import Upgraded
from ._transport import OLDEST_API, CredentialsRejected, Node, NoResponse, Response
from ._types import Json, millis
from ._websocket import WebSocket

_BATCH_BYTES = 32_768
_STREAM_REQUESTS_MAX, _STREAM_OPENS_MAX, _UNREAD_WAITS_MAX = 256, 128, 512
_WINDOWS = {Lane.REQUEST: _STREAM_REQUESTS_MAX, Lane.OPEN: _STREAM_OPENS_MAX, Lane.WAIT: _UNREAD_WAITS_MAX}
_MAX_WAIT, _WAIT_RESEND_MILLIS = 3600.0, 1_800_000
"""Every node accepts a wait of an hour. A longer wait is resent early enough to outlast an outage."""
_RETRY_AFTER = 1.0
_STILL_QUEUED = Response(202, {"expiresInMs": None}, OLDEST_API)
_encode = json.JSONEncoder(ensure_ascii=False, allow_nan=False, separators=(",", ":")).encode


class NodeStream(BaseChannel):
    def __init__(self, driver: ChannelOwner, id: int, node: Node, upgraded: Upgraded) -> None:
        super().__init__(driver, id, node)
        self.has_session_limit = True
        self.cluster_id: str | None = None
        self._api = OLDEST_API
        self._state: NodeState | None = None
        self._max_bytes = self._max_requests = self._last_id = 0
        self._handlers: dict[int, Callable[[Response], None]] = {}
        self._closed = self._loop.create_future()
        self._message: list[bytes] = []
        self._message_bytes = self._sent_waits = self._read_waits = 0
        self._cache, self._credentials = upgraded.cache, upgraded.credentials
        self._authenticating = asyncio.Lock()
        self._authenticate_at = -math.inf
        self._socket = WebSocket(upgraded.connection, self._receive, lambda text: self._on_error(NoResponse(text)))

    def has_room(self, lane: Lane) -> bool:
        used = self._sent_waits - self._read_waits if lane is Lane.WAIT else len(self._attempts[lane])
        return lane is Lane.RENEWAL or used < _WINDOWS[lane]

    def flush(self) -> None:
        items, self._message, self._message_bytes = self._message, [], 0
        if items and not self.is_closed:
            self._dispatcher.observations.record_sent(self.node)
            self._socket.send(f"[{b','.join(items).decode()}]")

    def ping(self, on_pong: Callable[[], None]) -> None:
        self._append("ping", {}, lambda _: on_pong())
        self.flush()

    def report_backlog(self, fields: Json) -> None:
        self._append("ping", fields, lambda _: None)
        self.flush()

    def send_report(self, fields: Json) -> None:
        if not self._append("report", fields, self._report_answered):
            self._dispatcher.losses.answered(self)
        self.flush()

    def post(self, name: str, fields: Json, handler: Callable[[Response], None] = lambda _: None) -> bool:
        """Sends a request once, and only on this connection. Returns False if it cannot be sent."""
        if self.is_closed or not self._append(name, fields, handler):
            return False
        self._loop.call_soon(self.flush)
        return True

    async def request(self, name: str, fields: Json) -> Response:
        """Like `post`, and returns the response. Raises `NoResponse` if the connection closes."""
        response: asyncio.Future[Response] = self._loop.create_future()
        if not self.post(name, fields, response.set_result):
            raise NoResponse("the request cannot be sent")
        await asyncio.wait([response, self._closed], return_when=asyncio.FIRST_COMPLETED)
        if not response.done():
            raise NoResponse("the connection was closed")
        return response.result()

    def tick(self) -> None:
        due = now() - _WAIT_RESEND_MILLIS / 1000
        for attempt in list(itertools.takewhile(lambda each: each.sent_at <= due, self._attempts[Lane.WAIT])):
            self._resume(attempt)
        if (cache := self._cache) is None or self._state is None or now() < self._authenticate_at:
            return
        if not cache.is_fresh or cache.latest != self._credentials:
            self._authenticate_at = math.inf
            self._driver.tasks.spawn(self._refresh(cache))

    def close(self) -> None:
        if not self.is_closed:
            super().close()
            self._socket.close()
            self._dispatcher.observations.streams.pop(self.id, None)
            self._handlers.clear()
            self._closed.cancel()

    def _on_error(self, error: NoResponse) -> None:
        if not self.is_closed:
            self.close()
            self._driver.report_closed(self.id, self.node, "failed", error)

    def _write(self, attempt: Attempt) -> None:
        name, fields, wait = attempt.operation.name, attempt.operation.fields, attempt.operation.wait
        if wait is not None:
            fields = {**fields, "waitMs": millis(min(max(wait.until - attempt.sent_at, 0.001), _MAX_WAIT))}
        handler = partial(self._on_response, attempt, self._credentials)
        if name in ("watch", "ready") or not self._append(name, fields, handler):
            self._start_exchange([attempt], self._send_over_http(attempt))
        elif wait is not None:
            if wait.resume_after < wait.until - attempt.sent_at:
                self._loop.call_later(wait.resume_after, self._resume, attempt)
            self._sent_waits += 1
            if self._sent_waits % (_UNREAD_WAITS_MAX // 2) == 0:  # A wait has no acknowledgment of its own.
                self.ping(partial(self._acknowledge, self._sent_waits))

    def _append(self, name: str, fields: Json, handler: Callable[[Response], None]) -> bool:
        """Returns False if the request is too large or is not valid JSON, so the node would close the connection."""
        self._last_id += 1
        try:
            data = _encode({"id": self._last_id, "op": name, **fields}).encode()
        except TypeError, ValueError:
            return False
        if len(data) + 2 > self._max_bytes:
            return False
        is_full = self._message_bytes + len(data) + 2 >= min(self._max_bytes, _BATCH_BYTES)
        if is_full or len(self._message) >= self._max_requests:
            self.flush()
        self._message.append(data)
        self._message_bytes += len(data) + 1
        self._handlers[self._last_id] = handler
        return True

    def _acknowledge(self, waits: int) -> None:
        self._read_waits = max(self._read_waits, waits)
        self._dispatcher.flush_soon()

    def _resume(self, attempt: Attempt) -> None:
        if attempt in self._attempts[Lane.WAIT]:
            self._respond(attempt, _STILL_QUEUED)

    def _receive(self, message: str) -> None:
        self._record_message()
        for item in json.loads(message):
            if "id" not in item:
                self._handle_event(item)
                continue
            status = int(item["status"])
            if (handler := self._handlers.pop(item.pop("id"), None)) is not None:
                handler(Response(status, item, self._api, _RETRY_AFTER if status == 429 else 0))

    def _on_response(self, attempt: Attempt, used: Credentials, response: Response) -> None:
        if response.status == 401 and self._cache is not None:
            self._driver.tasks.spawn(self._reload(self._cache, attempt, used, response))
        else:
            self._respond(attempt, response)

    def _handle_event(self, event: Json) -> None:
        match event["event"]:
            case "node" if not self.is_closed:
                limits, previous = event["limits"], self._state
                self._max_bytes, self._max_requests = limits["messageBytes"], limits["messageRequests"]
                self.has_session_limit = limits["sessions"] is not None
                self._api = event.get("api", OLDEST_API)
                self.cluster_id = cluster_of(event)
                self._driver.record_cluster(self.node, self.cluster_id)
                state = NodeState(event["nodeId"], event["leaderId"] or "", event["ready"], limits["idleMs"])
                self._state = self._dispatcher.observations.streams[self.id] = state
                self._dispatcher.observations.node_ids[self.node] = state.node
                if previous is None:
                    self._driver.failures.pop(self.node, None)
                elif self._driver.active is self and state.leader not in ("", previous.leader):
                    self._dispatcher.end_backoffs()
                self._driver.report(ConnectionEvent("opened" if previous is None else "node", self.id, state))
            case "notice":
                self._driver.sessions.fetch_notice(event["session"])
            case "closing":
                kind = CredentialsRejected if event.get("status") == 401 else NoResponse
                self._on_error(kind(event.get("detail", "the node has closed the connection")))

    async def _refresh(self, cache: CredentialCache) -> None:
        with suppress(NoResponse):
            await self._authenticate(await cache.get())
        self._authenticate_at = now() + _RETRY_AFTER

    async def _reload(self, cache: CredentialCache, attempt: Attempt, used: Credentials, rejection: Response) -> None:
        """Retries a rejected attempt if there are other credentials, unless the node rejects those too."""
        try:
            current = await cache.reload()
            if current != used and await self._authenticate(current):
                raise CredentialsRejected("the credentials have changed")
        except NoResponse as error:
            self._fail([attempt], error)
        else:
            self._respond(attempt, rejection)

    async def _authenticate(self, credentials: Credentials) -> bool:
        """Replaces the connection's key, or asks for a new connection. Returns False if the key is invalid."""
        async with self._authenticating:
            if credentials == self._credentials:
                return True
            if credentials.trust == self._credentials.trust and credentials.key is not None:
                status = (await self.request("authenticate", {"key": credentials.key})).status
                if status == 204:
                    self._credentials = credentials
                if status != 403:  # Another account needs its own connection.
                    return status != 401
            self._driver.report(ConnectionEvent("outdated", self.id))
            return True
