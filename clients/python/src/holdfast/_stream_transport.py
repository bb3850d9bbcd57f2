"""Adds the WebSocket handshake to the HTTP transport, so that it gets the same TLS and the same credentials."""

import math
from contextlib import ExitStack
from dataclasses import dataclass

from ._credential_cache import CredentialCache
from ._credentials import Credentials
from ._http import ERRORS, Connection
from ._http_transport import HttpTransport, read_json
from ._transport import Node, NoResponse, Request, Response
from ._websocket import upgrade_headers

UPGRADE = Request("/v1/stream", {}, "GET")


@dataclass(kw_only=True)
class Upgraded(Response):
    """The successful response to `UPGRADE`. The receiver must close the connection."""

    connection: Connection
    credentials: Credentials
    cache: CredentialCache | None
    """The source of later credentials, or None without TLS."""


class StreamTransport(HttpTransport):
    async def _send(self, node: Node, request: Request, credentials: Credentials) -> Response:
        if request is not UPGRADE:
            return await super()._send(node, request, credentials)
        target, headers = self._request_head(node, request.path, credentials)
        upgrade, accept = upgrade_headers()
        try:
            with ExitStack() as cleanup:
                pool = self._pool(node, credentials.trust)
                connection = await pool.connect()
                cleanup.callback(connection.close)
                head = await connection.request("GET", target, headers + upgrade, b"")
                pool.unanswered_since = math.inf
                if head.status_code != 101 or dict(head.headers).get(b"sec-websocket-accept") != accept:
                    return Response(head.status_code, await read_json(connection) if head.status_code >= 400 else {})
                cleanup.pop_all()
        except ERRORS as error:
            raise NoResponse(str(error) or type(error).__name__) from error
        cache = self._credentials if node.url.startswith("https:") else None
        return Upgraded(101, {}, connection=connection, credentials=credentials, cache=cache)
