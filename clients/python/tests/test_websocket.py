"""The framing of WebSocket messages, with wsproto as the other side."""

import asyncio
import socket

import pytest
from wsproto import ConnectionType, events
from wsproto.connection import Connection as Framing

from holdfast._http import Connection
from holdfast._websocket import WebSocket

from simulation import simulated


class Link:
    """A client's WebSocket, and the server's end of its socket."""

    def __init__(self) -> None:
        connection = Connection(socket.AF_INET)
        connection.close()
        connection.socket, self._far = socket.socketpair()
        connection.socket.setblocking(False)
        self._far.setblocking(False)
        self.messages: list[str] = []
        self.errors: list[str] = []
        self.server = Framing(ConnectionType.SERVER)
        self.client = WebSocket(connection, self.messages.append, self._fail)

    def _fail(self, error: str) -> None:
        self.errors.append(error)
        self.client.close()

    async def write(self, *chunks: bytes) -> None:
        for chunk in chunks:
            await asyncio.get_running_loop().sock_sendall(self._far, chunk)
            await asyncio.sleep(0.001)

    async def close(self) -> list[events.Event]:
        """Returns all that the server has received."""
        asyncio.get_running_loop().call_later(1, self.client.close)
        with self._far:
            while data := await asyncio.get_running_loop().sock_recv(self._far, 2**20):
                self.server.receive_data(data)
        return list(self.server.events())


@pytest.mark.parametrize("size", [2, 125, 126, 127, 65_535, 65_536, 1_000_001])
@simulated
async def test_message_of_each_length_encoding_arrives_in_both_directions(size: int) -> None:
    link, text = Link(), "é".ljust(size - 1, "x")
    frame = link.server.send(events.TextMessage(text))
    await link.write(frame[:1], frame[1:3], frame[3:-1], frame[-1:] + frame)
    link.client.send(text)
    assert await link.close() == [events.TextMessage(text), events.CloseConnection(1000, "")]
    assert (link.messages, link.errors) == ([text, text], [])


@simulated
async def test_fragments_are_joined_across_control_frames_and_within_a_character() -> None:
    link = Link()
    control = link.server.send(events.Ping(b"hello")) + link.server.send(events.Pong())
    await link.write(b"\x01\x00", b"\x00\x01\xc3", control, b"\x80\x01\xa9", b"\x81\x01a")
    assert (await link.close())[0] == events.Pong(b"hello")
    assert (link.messages, link.errors) == (["é", "a"], [])


@pytest.mark.parametrize(
    ("data", "error"),
    [
        pytest.param(b"\x88\x04\x03\xe9no", "closed with code 1001", id="close"),
        pytest.param(b"\x88\x00", "closed with code 1005", id="close without a code"),
        pytest.param(b"\x81\x81\0\0\0\0a", "masked", id="masked"),
        pytest.param(b"\xc1\x01a", "unexpected frame", id="compressed"),
        pytest.param(b"\x82\x01a", "unexpected frame", id="binary"),
        pytest.param(b"\x80\x01a", "unexpected frame", id="continuation without a start"),
        pytest.param(b"\x01\x01a\x81\x01b", "unexpected frame", id="start within a message"),
        pytest.param(b"\x09\x00", "unexpected frame", id="fragmented ping"),
        pytest.param(b"\x81\x01\xff", "utf-8", id="invalid text"),
        pytest.param(b"\x81\x7f" + (2**26 + 1).to_bytes(8), "too large", id="large frame"),
        pytest.param(b"\x01\x01a\x80\x7f" + (2**26).to_bytes(8), "too large", id="large message"),
    ],
)
@simulated
async def test_close_frame_or_protocol_violation_fails_the_connection(data: bytes, error: str) -> None:
    link = Link()
    await link.write(data + b"\x81\x01z")
    await link.close()
    assert link.messages == []
    assert [error in each for each in link.errors] == [True]
