"""The HTTP transport: when it reloads the credentials, where it sends them, and how it cleans up."""

import asyncio
import threading
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager, suppress

import pytest

from holdfast import LockEvent
from holdfast._credential_cache import CredentialCache
from holdfast._credentials import Credentials
from holdfast._http_transport import HttpTransport
from holdfast._transport import Node, NoResponse, Request, Response

from support import TIMEOUT

REQUEST = Request("/v1/sessions", {})


class StubTransport(HttpTransport):
    """A transport with a manual clock. Its node records the keys that it receives, and rejects those in `rejected`."""

    def __init__(self, key: str) -> None:
        self.now = 0.0
        self.source: Callable[[], str] = lambda: key
        self.loads = 0
        self.received: list[str] = []
        self.rejected: set[str] = set()
        self.is_down = False
        super().__init__(CredentialCache(Credentials(key), self._load, lambda: self.now))

    async def status(self, node: str = "https://node") -> int:
        async with asyncio.timeout(TIMEOUT):
            response = await self.send(Node(node), REQUEST)
        return response.status

    async def settle(self) -> None:
        """Waits until a reload in the background has finished."""
        if self._credentials._pending is not None:
            await self._credentials._pending

    def _load(self) -> Credentials:
        self.loads += 1
        return Credentials(self.source())

    async def _send(self, node: Node, request: Request, credentials: Credentials) -> Response:
        if self.is_down:
            raise NoResponse
        self.received.append(credentials.key or "")
        return Response(401 if self.received[-1] in self.rejected else 200, {})


@pytest.mark.parametrize(("old", "expected"), [("eyJ.old.token", "new"), ("hfk_old", "hfk_old")])
def test_identity_token_is_reloaded_after_5_seconds_and_an_access_key_is_not(
    monkeypatch: pytest.MonkeyPatch, old: str, expected: str
) -> None:
    async def send_at(now: float) -> str:
        transport.now = now
        await transport.status()
        return transport.received[-1]

    async def main() -> list[str]:
        await send_at(0)
        transport.source = lambda: "new"
        return [await send_at(4.9), await send_at(5)]

    monkeypatch.setattr("holdfast._credential_cache._MAX_DELAY", TIMEOUT)  # The machine may be slow.
    transport = StubTransport(old)
    assert asyncio.run(main()) == [old, expected]


def test_rejected_request_is_resent_only_if_the_key_has_changed() -> None:
    transport = StubTransport("hfk_old")
    transport.rejected = {"hfk_old"}
    assert asyncio.run(transport.status()) == 401
    transport.source = lambda: "hfk_new"
    assert asyncio.run(transport.status()) == 200
    assert transport.received == ["hfk_old", "hfk_old", "hfk_new"]


def test_rejected_request_is_resent_once_if_every_reload_returns_another_key() -> None:
    transport = StubTransport("hfk_0")
    transport.source = lambda: f"hfk_{transport.loads}"
    transport.rejected = {f"hfk_{count}" for count in range(10)}
    assert asyncio.run(transport.status()) == 401
    assert transport.received == ["hfk_0", "hfk_1"]


@pytest.mark.parametrize("error", [OSError, SystemExit, StopIteration])
def test_rejection_is_retryable_while_the_key_cannot_be_reloaded(
    error: type[BaseException], warnings: list[str]
) -> None:
    def fail() -> str:
        raise error("the file is missing")

    transport = StubTransport("hfk_old")
    transport.rejected, transport.source = {"hfk_old"}, fail
    for _ in range(2):
        with pytest.raises(NoResponse, match="the file is missing"):
            asyncio.run(transport.status())
    assert len(warnings) == 1


def test_reload_that_fails_again_after_a_success_logs_another_warning(warnings: list[str]) -> None:
    def fail() -> str:
        raise OSError("the file is missing")

    async def main() -> None:
        for transport.source in (fail, fail, lambda: "eyJ.new.token", fail):
            transport.now += 5
            await transport.status()
            await transport.settle()

    transport = StubTransport("eyJ.old.token")
    asyncio.run(main())
    assert (transport.loads, len(warnings)) == (4, 2)


def test_access_key_that_appears_in_an_empty_key_file_ends_the_use_of_plain_nodes() -> None:
    async def main() -> None:
        assert await transport.status("http://node") == 200
        await transport.settle()
        transport.now, file[0] = 5, Credentials("hfk_new")
        with suppress(NoResponse):  # The reload may outlast this request.
            await transport.status("http://node")
        await transport.settle()
        with pytest.raises(NoResponse, match="only over TLS"):
            await transport.status("http://node")

    transport, file = StubTransport(""), [Credentials(awaits_key=True)]
    transport._credentials = CredentialCache(file[0], lambda: file[0], lambda: transport.now)
    asyncio.run(main())
    assert set(transport.received) == {""}


def test_key_file_that_becomes_empty_does_not_remove_the_key(warnings: list[str]) -> None:
    cache = CredentialCache(Credentials("hfk_old"), lambda: Credentials(awaits_key=True), lambda: 0)
    with pytest.raises(NoResponse, match="the key is empty"):
        asyncio.run(cache.reload())
    assert (cache.latest.key, len(warnings)) == ("hfk_old", 1)


def test_blocked_token_function_is_called_once_and_does_not_block_requests() -> None:
    async def main() -> None:
        try:
            for transport.now in (0, 10, 20):
                assert await transport.status() == 200
        finally:
            unblock.set()
        await transport.settle()

    transport, unblock = StubTransport("eyJ.old.token"), threading.Event()
    transport.source = lambda: str(unblock.wait())
    asyncio.run(main())
    assert (transport.received, transport.loads) == (["eyJ.old.token"] * 3, 1)


def test_connection_failures_reload_the_credentials_at_most_once_per_second() -> None:
    async def main() -> None:
        for transport.now in (0, 0.5, 0.9, 1):
            with pytest.raises(NoResponse):
                await transport.status()
            await transport.settle()

    transport = StubTransport("hfk_key")
    transport.is_down = True
    asyncio.run(main())
    assert transport.loads == 2


def test_identity_token_is_not_sent_over_plain_http() -> None:
    transport = StubTransport("eyJ.some.token")
    with pytest.raises(NoResponse, match="https://"):
        asyncio.run(transport.status("http://node"))
    assert transport.received == []


async def node_of(server: asyncio.Server, transport: HttpTransport, scheme: str = "http") -> Node:
    url = f"{scheme}://127.0.0.1:{server.sockets[0].getsockname()[1]}/base"
    return Node(url, (await transport.resolve(url))[0])


def test_request_cancelled_during_the_tls_handshake_closes_its_socket() -> None:
    async def main() -> None:
        accepted: asyncio.Queue[tuple[asyncio.StreamReader, asyncio.StreamWriter]] = asyncio.Queue()
        server = await asyncio.start_server(lambda *streams: accepted.put_nowait(streams), "127.0.0.1", 0)
        transport = HttpTransport(CredentialCache(Credentials(), Credentials, lambda: 0))
        async with asyncio.timeout(TIMEOUT):
            request = asyncio.create_task(transport.send(await node_of(server, transport, "https"), REQUEST))
            reader, writer = await accepted.get()
            await reader.readexactly(1)  # The handshake has begun.
            request.cancel()
            await reader.read()
            assert reader.at_eof()
        writer.close()
        server.close()

    asyncio.run(main())


@asynccontextmanager
async def serving(*chunks: bytes) -> AsyncIterator[tuple[HttpTransport, Node, list[asyncio.StreamWriter]]]:
    """Yields a transport, a node that responds to every request with `chunks`, and the node's connections."""

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        connections.append(writer)
        with suppress(asyncio.IncompleteReadError, ConnectionError):
            while True:
                assert b" /base/v1/" in await reader.readuntil(b"\r\n\r\n")
                for chunk in chunks:
                    writer.write(chunk)
                    await asyncio.sleep(0.001)

    connections: list[asyncio.StreamWriter] = []
    server = await asyncio.start_server(serve, "127.0.0.1", 0)
    transport = HttpTransport(CredentialCache(Credentials(), Credentials, lambda: 0))
    async with asyncio.timeout(TIMEOUT):
        yield transport, await node_of(server, transport), connections
    transport.close()
    for connection in connections:
        connection.close()
    server.close()


def test_connection_is_reused_until_it_is_reset_or_the_node_closes_it() -> None:
    async def main() -> None:
        head = b"HTTP/1.1 429 \r\nHoldfast-Api: 6\r\nRetry-After: 2\r\nContent-Length: 7\r\n\r\n"
        async with serving(head, b'{"a"', b":1}") as (transport, node, connections):

            async def connections_after_a_request() -> int:
                assert await transport.send(node, REQUEST) == Response(429, {"a": 1}, api=6, retry_after=2)
                return len(connections)

            assert [await connections_after_a_request() for _ in range(2)] == [1, 1]
            transport.reset(node)
            assert await connections_after_a_request() == 2
            connections[-1].close()
            await connections[-1].wait_closed()
            assert await connections_after_a_request() == 3

    asyncio.run(main())


def test_response_that_is_not_http_is_retryable() -> None:
    async def main() -> None:
        async with serving(b"-ERR unknown command\r\n\r\n") as (transport, node, _):
            with pytest.raises(NoResponse):
                await transport.send(node, REQUEST)

    asyncio.run(main())


def test_events_are_parsed_across_chunks_and_comments_are_skipped() -> None:
    async def main() -> None:
        head = b"HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\n\r\n"
        body = ': hello\n\nid: 1.0\nevent: granted\ndata: {"name": "é\u2028"}\r\n\r\n'.encode()
        async with serving(head, *(bytes([byte]) for byte in body)) as (transport, node, connections):
            events = (await transport.send(node, Request("/v1/events", {}, "GET"))).events
            assert events is not None
            assert await events.read() == LockEvent("1.0", "granted", {"name": "é\u2028"})
            connections[0].close()
            with pytest.raises(NoResponse):
                await events.read()
            events.close()

    asyncio.run(main())


def test_oversized_event_fails_the_event_stream(monkeypatch: pytest.MonkeyPatch) -> None:
    async def main() -> None:
        head = b"HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\n\r\n"
        async with serving(head, b"data: " + b"x" * 100) as (transport, node, _):
            events = (await transport.send(node, Request("/v1/events", {}, "GET"))).events
            assert events is not None
            with pytest.raises(NoResponse):
                await events.read()
            events.close()

    monkeypatch.setattr("holdfast._http_transport.MAX_MESSAGE_BYTES", 100)
    asyncio.run(main())
