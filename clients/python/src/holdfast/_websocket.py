"""The text messages of a WebSocket, on a connection that has been upgraded. wsproto implements the framing."""

import asyncio
import base64
import hashlib
import os
from collections.abc import Callable
from contextlib import suppress

from wsproto import ConnectionType, events
from wsproto.connection import Connection as Framing

from ._http import MAX_MESSAGE_BYTES, Connection

_ACCEPT_SUFFIX = b"258EAFA5-E914-47DA-95CA-C5AB0DC85B11"


def upgrade_headers() -> tuple[list[tuple[str, str]], bytes]:
    """Returns the headers of a handshake, and the `Sec-WebSocket-Accept` of its response (RFC 6455, section 4.1)."""
    key = base64.b64encode(os.urandom(16))
    accept = base64.b64encode(hashlib.sha1(key + _ACCEPT_SUFFIX, usedforsecurity=False).digest())
    headers = [("Connection", "Upgrade"), ("Upgrade", "websocket"), ("Sec-WebSocket-Version", "13")]
    return [*headers, ("Sec-WebSocket-Key", key.decode())], accept


class WebSocket:
    """Uses callbacks, which cost less than a task. `on_error` must call `close`."""

    def __init__(
        self, connection: Connection, on_message: Callable[[str], None], on_error: Callable[[str], None]
    ) -> None:
        self._connection = connection
        self._on_message = on_message
        self._on_error = on_error
        self._framing = Framing(ConnectionType.CLIENT, trailing_data=connection.trailing_data)
        self._message = ""
        self._unsent = bytearray()
        self._loop = asyncio.get_running_loop()
        self._loop.add_reader(connection.socket, self._read)
        self._first_read = self._loop.call_soon(self._read)  # A message may have arrived with the handshake.

    def send(self, message: str) -> None:
        self._send(events.TextMessage(message))

    def close(self) -> None:
        """Does not wait for the closing handshake, because the node may be frozen."""
        self._first_read.cancel()
        self._loop.remove_reader(self._connection.socket)
        self._loop.remove_writer(self._connection.socket)
        with suppress(Exception):
            frame = self._connection.encrypt(self._framing.send(events.CloseConnection(1000)))
            self._connection.socket.send(self._unsent + frame)
        self._connection.close()

    def _send(self, event: events.Event) -> None:
        is_blocked = bool(self._unsent)
        self._unsent += self._connection.encrypt(self._framing.send(event))
        if not is_blocked:
            with suppress(OSError):  # `_write` reports the error, outside of the caller.
                del self._unsent[: self._connection.socket.send(self._unsent)]
            if self._unsent:
                self._loop.add_writer(self._connection.socket, self._write)

    def _write(self) -> None:
        try:
            del self._unsent[: self._connection.socket.send(self._unsent)]
            if not self._unsent:
                self._loop.remove_writer(self._connection.socket)
        except BlockingIOError:
            pass
        except OSError as error:
            self._on_error(str(error))

    def _read(self) -> None:
        try:
            self._framing.receive_data(self._connection.read_available())
            for event in self._framing.events():
                if isinstance(event, events.TextMessage):
                    self._message += event.data
                    if len(self._message) > MAX_MESSAGE_BYTES:
                        raise ConnectionError("the response is too large")
                    if event.message_finished:
                        message, self._message = self._message, ""
                        self._on_message(message)
                elif isinstance(event, events.Ping):
                    self._send(event.response())
                elif isinstance(event, events.CloseConnection):
                    raise ConnectionError(f"the connection was closed with code {event.code:d}")
        except Exception as error:  # After a malformed message, responses may be missing.
            self._on_error(str(error) or type(error).__name__)
