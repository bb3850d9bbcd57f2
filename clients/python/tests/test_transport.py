"""The HTTP transport: when it reloads the credentials, where it sends them, and how it cleans up."""

import asyncio
import socket
import threading
from collections.abc import Callable

import httpx
import pytest

from holdfast import Client
from holdfast._credential_cache import CredentialCache
from holdfast._credentials import Credentials, Trust
from holdfast._transport import HttpTransport, NoResponse, Request

TIMEOUT = 60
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
            response = await self.send(node, REQUEST)
        return response.status

    async def settle(self) -> None:
        """Waits until a reload in the background has finished."""
        if self._credentials._pending is not None:
            await self._credentials._pending

    def _load(self) -> Credentials:
        self.loads += 1
        return Credentials(self.source())

    async def _exchange(self, node: str, message: httpx.Request, trust: Trust) -> httpx.Response:
        if self.is_down:
            raise ConnectionRefusedError
        self.received.append(message.headers.get("Authorization", "").removeprefix("Bearer "))
        return httpx.Response(401 if self.received[-1] in self.rejected else 200)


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


def test_rejection_is_retryable_while_the_key_cannot_be_reloaded(caplog: pytest.LogCaptureFixture) -> None:
    def fail() -> str:
        raise OSError("the file is missing")

    transport = StubTransport("hfk_old")
    transport.rejected, transport.source = {"hfk_old"}, fail
    for _ in range(2):
        with pytest.raises(NoResponse, match="the file is missing"):
            asyncio.run(transport.status())
    assert len(caplog.records) == 1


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
    asyncio.run(transport.status("http://node"))
    assert transport.received == [""]


def test_argument_that_cannot_be_encoded_raises_instead_of_being_retried() -> None:
    with socket.create_server(("127.0.0.1", 0)) as server:
        client = Client([f"http://127.0.0.1:{server.getsockname()[1]}"], label=b"bytes")  # type: ignore[arg-type]
        with pytest.raises(TypeError, match="bytes"):
            client.acquire("a", wait=0)


def test_request_cancelled_during_the_tls_handshake_closes_its_socket() -> None:
    async def main() -> None:
        accepted: asyncio.Queue[tuple[asyncio.StreamReader, asyncio.StreamWriter]] = asyncio.Queue()
        server = await asyncio.start_server(lambda *streams: accepted.put_nowait(streams), "127.0.0.1", 0)
        transport = HttpTransport(CredentialCache(Credentials(), Credentials, lambda: 0))
        async with asyncio.timeout(TIMEOUT):
            port = server.sockets[0].getsockname()[1]
            request = asyncio.create_task(transport.send(f"https://127.0.0.1:{port}", REQUEST))
            reader, writer = await accepted.get()
            await reader.readexactly(1)  # The handshake has begun.
            request.cancel()
            await reader.read()
            assert reader.at_eof()
        writer.close()
        server.close()

    asyncio.run(main())
