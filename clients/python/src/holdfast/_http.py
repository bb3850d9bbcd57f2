"""One HTTP/1.1 connection, with or without TLS. h11 implements the protocol."""

import _socket
import asyncio
import os
import socket
import ssl
import weakref
from collections.abc import Callable
from contextlib import suppress
from typing import Self, cast

import h11

from ._runtime import has_result, spawn
from ._transport import Address

_READ_SIZE = 65536
MAX_MESSAGE_BYTES = 64 << 20
FALLBACK_DELAY = 0.2
"""The head start of the preferred IP version. It ends before the manager would dial another node."""

ERRORS = (OSError, h11.ProtocolError)
"""The exceptions that mean that a connection has failed."""


class Connection:
    """After an error or a cancellation, the only valid call is `close`."""

    def __init__(self, family: int) -> None:
        # gevent and eventlet replace `socket.socket`, but not its base class.
        self.socket = cast(socket.socket, _socket.socket(family, socket.SOCK_STREAM))
        self._loop = asyncio.get_running_loop()
        self._http = h11.Connection(h11.CLIENT)
        self._tls: ssl.SSLObject | None = None
        self._incoming, self._outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        _connections.add(self)

    @classmethod
    async def open(cls, address: Address, host: str, context: ssl.SSLContext | None) -> Self:
        self = await (cls._connect(address) if address.fallback is None else cls._race(address, address.fallback))
        try:
            if context is not None:
                self._tls = context.wrap_bio(self._incoming, self._outgoing, server_hostname=host)
                await self._complete(self._tls.do_handshake)
        except BaseException:
            self.close()
            raise
        return self

    @classmethod
    async def _connect(cls, address: Address) -> Self:
        self = cls(address.family)
        try:
            self.socket.setblocking(False)
            self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            await self._loop.sock_connect(self.socket, address.sockaddr)
        except BaseException:
            self.close()
            raise
        return self

    @classmethod
    async def _race(cls, preferred: Address, fallback: Address) -> Self:
        """Returns the first TCP connection to either address (RFC 8305, section 5), or raises the last error."""
        attempts, winner = [spawn(cls._connect(preferred))], None
        try:
            done, _ = await asyncio.wait(attempts, timeout=FALLBACK_DELAY)
            if not done or attempts[0].exception() is not None:
                attempts.append(spawn(cls._connect(fallback)))
            completions = asyncio.as_completed(attempts)
            try:
                winner = await next(completions)
            except OSError:
                winner = await next(completions)
            return winner
        finally:
            for attempt in attempts:
                if not attempt.cancel() and has_result(attempt) and attempt.result() is not winner:
                    attempt.result().close()

    async def request(
        self, method: str, target: str, headers: list[tuple[str, str]], body: bytes
    ) -> h11.Response | h11.InformationalResponse:
        """Sends a request, and returns the head of the response."""
        events = h11.Request(method=method, target=target, headers=headers), h11.Data(body), h11.EndOfMessage()
        data = b"".join(self._http.send(event) or b"" for event in events)
        await self._loop.sock_sendall(self.socket, self.encrypt(data))
        while not isinstance(event := await self._next_event(), h11.Response):
            if isinstance(event, h11.InformationalResponse) and event.status_code == 101:
                return event
        return event

    def encrypt(self, data: bytes) -> bytes:
        """Returns the bytes to write to the socket."""
        if self._tls is None:
            return data
        self._tls.write(data)
        return self._outgoing.read()

    @property
    def trailing_data(self) -> bytes:
        """After an upgrade: the bytes that were read together with the response."""
        return self._http.trailing_data[0]

    def read_available(self) -> bytes:
        """After an upgrade: returns the bytes that have arrived, if any, without waiting."""
        try:
            if not (data := self.socket.recv(_READ_SIZE)):
                raise ConnectionError("the connection was closed")
        except BlockingIOError:
            data = b""
        if self._tls is None:
            return data
        self._incoming.write(data)
        chunks = []
        with suppress(ssl.SSLWantReadError):
            while chunk := self._read_tls():
                chunks.append(chunk)
        return b"".join(chunks)

    async def read(self) -> bytes:
        """Returns the next chunk of the response's body, or no bytes at its end."""
        event = await self._next_event()
        return bytes(event.data) if isinstance(event, h11.Data) else b""

    def reuse(self) -> bool:
        """Prepares for another request. Returns False if that is not possible."""
        if self._http.states != {h11.CLIENT: h11.DONE, h11.SERVER: h11.DONE} or self._http.trailing_data[0]:
            return False
        try:
            self.socket.recv(1)  # Either the server has closed the connection, or it has sent unsolicited data.
        except BlockingIOError:
            self._http.start_next_cycle()
            return True
        except OSError:
            pass
        return False

    def close(self) -> None:
        self.socket.close()

    async def _next_event(self) -> object:
        while (event := self._http.next_event()) is h11.NEED_DATA:
            if self._tls is None:
                data = await self._loop.sock_recv(self.socket, _READ_SIZE)
            else:
                data = await self._complete(self._read_tls)
            if not data and self._http.their_state is h11.SEND_RESPONSE:
                raise ConnectionError("the connection was closed")
            self._http.receive_data(data)
        return event

    def _read_tls(self) -> bytes:
        assert self._tls is not None
        try:
            return self._tls.read(_READ_SIZE)
        except ssl.SSLEOFError:  # Many servers omit the TLS close alert. h11 detects a truncated response.
            return b""

    async def _complete[T](self, operation: Callable[[], T]) -> T:
        """Exchanges TLS records until an operation succeeds. A successful one leaves its output for the next write."""
        while True:
            try:
                return operation()
            except ssl.SSLWantReadError:
                pass
            if self._outgoing.pending:
                await self._loop.sock_sendall(self.socket, self._outgoing.read())
            if data := await self._loop.sock_recv(self.socket, _READ_SIZE):
                self._incoming.write(data)
            else:
                self._incoming.write_eof()


_connections: weakref.WeakSet[Connection] = weakref.WeakSet()


def _close_inherited() -> None:
    """A child's copy of a socket would keep the connection open, and its waiters queued, after the parent has died."""
    for connection in _connections:
        with suppress(OSError):
            connection.close()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_close_inherited)
