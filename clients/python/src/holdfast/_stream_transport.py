"""Implements `Transport` over the streaming API, and uses HTTP where there is no stream.

While a stream is being reopened, short requests can use HTTP. Waiting acquires cannot, because each would need a
connection. They wait until the stream is open, or until `_monitor` has moved the client to another node.
"""

import asyncio
from collections.abc import Callable
from contextlib import ExitStack, nullcontext, suppress
from functools import partial

from ._credential_cache import CredentialCache
from ._credentials import Credentials
from ._dialer import Dialer, Handshake
from ._http import ERRORS
from ._http_transport import HttpTransport, read_json, request_head
from ._lifetime import Lifetime
from ._runtime import inform, now
from ._stream import API, NodeStream, Unsendable
from ._transport import RENEW, RENEW_MANY, Node, NoResponse, Request, Response
from ._types import millis
from ._websocket import upgrade_headers

PING = Request("/readyz", {}, method="GET", expect="ready")
"""Succeeds at a node that is ready, over either transport."""

_OPERATIONS = {
    "/v1/sessions": "open",
    "/v1/sessions/end": "end",
    RENEW: "renew",
    RENEW_MANY: "renew",
    "/v1/locks/acquire": "acquire",
    "/v1/locks/release": "release",
    "/v1/locks/check": "check",
    "/v1/lock": "get",
}
_MAX_WAIT, _RESUME_AFTER = 3600.0, 3000.0
"""Every node accepts a wait of an hour. A longer wait is resumed well before that."""
_MAX_EARLY_POLLS = 64
"""How many waiters may use HTTP before the first stream has opened, in case a proxy drops upgrades."""


class StreamTransport(HttpTransport):
    def __init__(self, credentials: CredentialCache) -> None:
        super().__init__(credentials)
        self.lifetime = Lifetime()
        self.dialers: dict[Node, Dialer] = {}
        self.has_streamed = False
        self.on_notice: Callable[[str], None] = lambda _: None
        self.on_dial: Callable[[], None] = lambda: None
        """Called when a stream is needed, and when one has opened."""
        self._has_logged = False

    def stream(self, node: Node) -> NodeStream | None:
        """Returns the stream to a node, if it is open and responsive."""
        return None if (dialer := self.dialers.get(node)) is None else dialer.responsive_stream

    def open_streams(self) -> dict[NodeStream, Node]:
        return {each.stream: node for node, each in self.dialers.items() if each.stream and each.stream.error is None}

    def is_refused(self, node: Node) -> bool:
        return node in self.dialers and self.dialers[node].refusal is not None and self.stream(node) is None

    def submit(self, node: Node, request: Request) -> asyncio.Future[Response] | None:
        """Sends a request without the cost of a task. After None or a 401, the caller must use `send`."""
        if (stream := self.stream(node)) is None or request.path not in _OPERATIONS or request.path == RENEW_MANY:
            return None
        cache = self._credentials
        if node.url.startswith("https:") and not (cache.is_fresh and cache.latest == stream.credentials):
            return None
        try:
            return _submit(stream, request)
        except Unsendable:
            return None

    def reset(self, node: Node) -> None:
        """Also checks that the stream is alive, and replaces the other streams that are useless for a hedge."""
        super().reset(node)
        if (stream := self.stream(node)) is not None:
            stream.probe()
            for other, address in self.open_streams().items():
                if other is not stream and (other.node_id == stream.node_id or not other.is_ready):
                    self.dialers[address].dial(other.credentials)

    def close_idle_http(self) -> None:
        for node, pool in self._pools.items():
            if not self.is_refused(node):
                pool.clear()

    def disconnect(self) -> None:
        """Closes the streams, which `close` leaves open for the last releases."""
        for stream in self.open_streams():
            stream.close()

    async def _send(self, node: Node, request: Request, credentials: Credentials) -> Response:
        if request.path not in _OPERATIONS and request is not PING:
            return await super()._send(node, request, credentials)
        stream: Handshake = self.stream(node)
        if not isinstance(stream, NodeStream) or stream.credentials != credentials:
            stream = await self._connect(node, request, credentials)
        if isinstance(stream, Response):
            return stream
        if stream is not None:
            with suppress(Unsendable):  # Over HTTP, the rejection affects no other request.
                return await _exchange(stream, request)
        dialer = self._dialer(node)
        is_interim = stream is None and self.has_streamed and dialer.refusal is None and not self._is_closed
        async with dialer.interim_requests[request.path] if is_interim else nullcontext():
            if not (is_interim and dialer.responsive_stream):
                return await self._send_over_http(node, request, credentials)
        return await self._send(node, request, credentials)

    async def _send_over_http(self, node: Node, request: Request, credentials: Credentials) -> Response:
        dialer = self._dialer(node)
        try:
            response = await super()._send(node, request, credentials)
        except NoResponse:
            dialer.http_works = False
            raise
        dialer.http_works = response.status < 300 or response.status == 409
        if dialer.refusal is not None and dialer.http_works and not self._has_logged:
            self._has_logged = True
            inform("streaming is not available at %s (%s); using HTTP", node, dialer.refusal)
        return response

    def _dialer(self, node: Node) -> Dialer:
        if node not in self.dialers:
            self.dialers[node] = Dialer(self.lifetime, partial(self._handshake, node), self.open_streams)
        return self.dialers[node]

    async def _connect(self, node: Node, request: Request, credentials: Credentials) -> Handshake:
        """Returns a stream with these credentials, their rejection, or None if the request should use HTTP."""
        dialer = self._dialer(node)
        if dialer.responsive_stream is None:
            dialer.dial(credentials)
            if dialer.refusal is not None or self._is_closed:
                return None
            self.on_dial()
            if request.blocks and (self.has_streamed or self._polls >= _MAX_EARLY_POLLS):
                await dialer.changed.wait_async()
                if dialer.rejection is not None and dialer.rejection[0] == credentials:
                    return dialer.rejection[1]
                if dialer.responsive_stream is None or credentials.key not in (None, self._credentials.latest.key):
                    raise NoResponse("no stream is open")
            elif now() < dialer.wait_until:
                await dialer.finished.wait_async(dialer.wait_until - now())
        if (stream := dialer.responsive_stream) is None or stream.credentials == credentials:
            return stream
        if stream.credentials.trust == credentials.trust and credentials.key is not None:
            rejection = await stream.authenticate(credentials)
            if rejection is None or rejection.status != 403:
                return rejection or stream
        stream.close(reason := "the new credentials need a new connection")
        raise NoResponse(reason)

    async def _handshake(self, node: Node, credentials: Credentials) -> Handshake:
        target, headers = request_head(node, "/v1/stream", credentials)
        upgrade, accept = upgrade_headers()
        with suppress(*ERRORS), ExitStack() as cleanup:
            connection = await self._pool(node, credentials.trust).connect()
            cleanup.callback(connection.close)
            sent_at = now()
            head = await connection.request("GET", target, headers + upgrade, b"")
            if head.status_code != 101 or dict(head.headers).get(b"sec-websocket-accept") != accept:
                return Response(head.status_code, await read_json(connection) if head.status_code == 401 else {})
            stream = NodeStream(connection, credentials, now() - sent_at, self.on_notice)
            cleanup.callback(stream.close)
            await stream.greeted.wait_async()
            if stream.error is None:
                self.has_streamed = True
                self.on_dial()
                cleanup.pop_all()
                return stream
        return None


async def _exchange(stream: NodeStream, request: Request) -> Response:
    """Sends an HTTP request as operations of a stream."""
    if request is PING:
        await stream.request("ping", {})
        return Response(200, {"ready": True}, API) if stream.is_ready else Response(503, {"detail": "not ready"}, API)
    if request.path == RENEW_MANY:
        results = await asyncio.gather(*(stream.request("renew", item) for item in request.body["sessions"]))
        rejection = next((result for result in results if result.status == 401), None)
        return rejection or Response(200, {"results": [result.body for result in results]}, API)
    return await _submit(stream, request)


def _submit(stream: NodeStream, request: Request) -> asyncio.Future[Response]:
    """A stream has no polls. An acquire that must be resent gets the 202 with which a poll would end."""
    if not request.blocks:
        return stream.request(_OPERATIONS[request.path], request.body)
    left, resume_after = max(request.wait_until - now(), 0.001), min(request.resume_after, _RESUME_AFTER)
    fields = {**request.body, "waitMs": millis(min(left, _MAX_WAIT))}
    fields.pop("pollMs", None)
    response = stream.request("acquire", fields)
    request.responds_by = now() + min(left, resume_after)
    if left > resume_after:
        timer = asyncio.get_running_loop().call_at(request.responds_by, _end_poll, response)
        response.add_done_callback(lambda _: timer.cancel())
    return response


def _end_poll(response: asyncio.Future[Response]) -> None:
    if not response.done():
        response.set_result(Response(202, {"expiresInMs": None}, API))
