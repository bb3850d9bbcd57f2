"""The text messages of a WebSocket without extensions (RFC 6455), on a connection that has been upgraded.

A client needs little of the protocol. Every program opens a stream, so even a lazy import of wsproto would add a tenth
to its start, and wsproto takes four times as long per message. The tests use it as the server.
"""

import asyncio
import base64
import hashlib
import os
from collections.abc import Callable
from contextlib import suppress

from ._http import MAX_MESSAGE_BYTES, Connection

_ACCEPT_SUFFIX = b"258EAFA5-E914-47DA-95CA-C5AB0DC85B11"
_CONTINUATION, _TEXT, _CLOSE, _PING, _PONG = 0x0, 0x1, 0x8, 0x9, 0xA
_FINAL = _MASKED = 0x80
_NORMAL_CLOSURE, _NO_STATUS = 1000, 1005


def upgrade_headers() -> tuple[list[tuple[str, str]], bytes]:
    """Returns the headers of a handshake, and the `Sec-WebSocket-Accept` of its response (RFC 6455, section 4.1)."""
    key = base64.b64encode(os.urandom(16))
    accept = base64.b64encode(hashlib.sha1(key + _ACCEPT_SUFFIX, usedforsecurity=False).digest())
    headers = [("Connection", "Upgrade"), ("Upgrade", "websocket"), ("Sec-WebSocket-Version", "13")]
    return [*headers, ("Sec-WebSocket-Key", key.decode())], accept


def _encode_frame(opcode: int, payload: bytes) -> bytes:
    """Returns a final, masked frame (section 5.2)."""
    size, mask = len(payload), os.urandom(4)
    code, extended = (size, b"") if size < 126 else (126, size.to_bytes(2)) if size < 2**16 else (127, size.to_bytes(8))
    masked = int.from_bytes(payload) ^ int.from_bytes((mask * (size // 4 + 1))[:size])
    return bytes([_FINAL | opcode, _MASKED | code]) + extended + mask + masked.to_bytes(size)


def _take_frame(data: bytearray, max_size: int) -> tuple[int, bytearray] | None:
    """Removes the first frame if it is complete. Returns its first byte and its payload."""
    if len(data) < 2 or len(data) < (start := 2 + {126: 2, 127: 8}.get(data[1], 0)):
        return None
    if data[1] & _MASKED:
        raise ConnectionError("the server has sent a masked frame")
    if (size := data[1] if start == 2 else int.from_bytes(data[2:start])) > max_size:
        raise ConnectionError("the response is too large")
    if len(data) < start + size:
        return None
    frame = data[0], data[start : start + size]
    del data[: start + size]
    return frame


class WebSocket:
    """Uses callbacks, which cost less than a task. `on_error` must call `close`."""

    def __init__(
        self, connection: Connection, on_message: Callable[[str], None], on_error: Callable[[str], None]
    ) -> None:
        self._connection = connection
        self._on_message = on_message
        self._on_error = on_error
        self._received = bytearray(connection.trailing_data)
        self._message = bytearray()
        self._next_opcode = _TEXT
        self._unsent = bytearray()
        self._loop = asyncio.get_running_loop()
        self._loop.add_reader(connection.socket, self._read)
        self._first_read = self._loop.call_soon(self._read)  # A message may have arrived with the handshake.

    def send(self, message: str) -> None:
        self._send(_TEXT, message.encode())

    def close(self) -> None:
        """Does not wait for the closing handshake, because the node may be frozen."""
        self._first_read.cancel()
        self._loop.remove_reader(self._connection.socket)
        self._loop.remove_writer(self._connection.socket)
        with suppress(Exception):
            frame = self._connection.encrypt(_encode_frame(_CLOSE, _NORMAL_CLOSURE.to_bytes(2)))
            self._connection.socket.send(self._unsent + frame)
        self._connection.close()

    def _send(self, opcode: int, payload: bytes) -> None:
        is_blocked = bool(self._unsent)
        self._unsent += self._connection.encrypt(_encode_frame(opcode, payload))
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
            self._received += self._connection.read_available()
            while frame := _take_frame(self._received, MAX_MESSAGE_BYTES - len(self._message)):
                self._handle(*frame)
        except Exception as error:  # After a malformed message, responses may be missing.
            self._on_error(str(error) or type(error).__name__)

    def _handle(self, head: int, payload: bytearray) -> None:
        if head == self._next_opcode:
            self._message += payload
            self._next_opcode = _CONTINUATION
        elif head == _FINAL | self._next_opcode:
            message, self._message, self._next_opcode = self._message + payload, bytearray(), _TEXT
            self._on_message(message.decode())
        elif head == _FINAL | _PING:
            self._send(_PONG, bytes(payload))
        elif head == _FINAL | _CLOSE:
            raise ConnectionError(f"the connection was closed with code {int.from_bytes(payload[:2]) or _NO_STATUS}")
        elif head != _FINAL | _PONG:
            raise ConnectionError(f"the server has sent an unexpected frame (0x{head:02x})")
