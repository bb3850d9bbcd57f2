"""Scripted nodes that serve HTTP and the streaming API. They use socket pairs, so tests can run in virtual time."""

import asyncio
import itertools
import json
import socket
from collections.abc import Callable, Iterator
from contextlib import suppress
from typing import Unpack

import pytest
from wsproto import ConnectionType, WSConnection, events
from wsproto.utilities import LocalProtocolError

from holdfast import LockOptions
from holdfast._acquisition import Caller
from holdfast._channel import ROUTES
from holdfast._claim import Claim
from holdfast._credential_cache import CredentialCache
from holdfast._credentials import Credentials, Trust
from holdfast._driver import Driver
from holdfast._engine import Engine
from holdfast._http import Connection
from holdfast._http_transport import HttpTransport
from holdfast._memory import MemoryServer
from holdfast._runtime import now, spawn
from holdfast._session import Session
from holdfast._stream_transport import StreamTransport
from holdfast._transport import RENEW_MANY, Address, Node, Request
from holdfast._types import Json

PATHS = {operation: path for operation, (_, path) in ROUTES.items()}
OPERATIONS = {path: operation for operation, path in PATHS.items()} | {RENEW_MANY: "renew", "/v1/losses": "report"}
SEED = 121
"""With this seed, the client dials a, b and c in that order, and searches for a spare after about 8 seconds."""


def problem(status: int, kind: str) -> Json:
    return {"status": status, "type": f"/problems/{kind}"}


class Network:
    """The nodes a, b and c, and a round-robin `balancer`. Tests inject faults by setting attributes."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.server = MemoryServer()
        self.credentials = Credentials("eyJ.first.token")
        self.limits: Json = {"messageBytes": 2**20, "messageRequests": 1024, "idleMs": 30_000, "sessions": None}
        self.api = 6
        self.leader = "a"
        self.clusters: dict[str, str] = {}
        """The cluster ID that each node states, if any."""
        self.backends: Iterator[str] = itertools.cycle("abc")
        self.frozen: set[str] = set()
        self.unready: set[str] = set()
        self.wiped: set[str] = set()
        """The nodes that do not know the key."""
        self.delays: dict[str, float] = {}
        self.upgrade: int | str = 101
        """The status of a handshake, "hang" or "close"."""
        self.upgrade_delay = 0.0
        self.script: Callable[[Json], Json | None] = lambda _: None
        """Can return a response in place of the node's."""
        self.peers: list[Peer] = []
        """The open connections."""
        self.handshakes = 0
        self.messages: list[list[Json]] = []
        self.received: list[Json] = []
        """All requests, each with its `op`, its `node`, and the transport in `via`."""

        async def resolve(_: object, url: str) -> list[Address]:
            return [Address(socket.AF_INET, (url,))]

        async def load(_: object) -> Credentials:
            return self.credentials

        monkeypatch.setattr(HttpTransport, "resolve", resolve)
        monkeypatch.setattr(Connection, "open", self._open)
        monkeypatch.setattr(Trust, "tls_contexts", lambda _: [None])
        monkeypatch.setattr("holdfast._credential_cache.in_thread", load)
        self.connect("a", "b", "c")

    def connect(self, *hosts: str, transport: type[HttpTransport] = StreamTransport, spare: bool = True) -> None:
        cache = CredentialCache(self.credentials, Credentials, now)
        self.engine = Engine(Driver([f"https://{host}" for host in hosts], transport(cache), SEED, spare=spare), "test")

    async def acquire(self, name: str = "lock", *held: Session, **options: Unpack[LockOptions]) -> Session:
        return (await self.engine.acquire(Claim.parse([name], 30, options), Caller(holding=held)))[0]

    async def enqueue(self, count: int, **options: Unpack[LockOptions]) -> list[asyncio.Task[Session]]:
        waiters = [spawn(self.acquire(**options)) for _ in range(count)]
        await asyncio.sleep(2)
        return waiters

    async def release(self, session: Session) -> Session:
        session.end()
        await session.ended.wait_async()
        return session

    def values(self, operation: str, field: str) -> list[object]:
        return [request.get(field) for request in self.received if request["op"] == operation]

    def reject_once(self, operation: str, response: Json) -> None:
        responses = [response]
        self.script = lambda request: responses.pop() if responses and request["op"] == operation else None

    async def respond(self, path: str, request: Json) -> Json:
        self.received.append(request)
        if (scripted := self.script(request)) is not None:
            return scripted
        if request["op"] in ("ping", "authenticate", "report"):
            return {"status": 204}
        await asyncio.sleep(self.delays.get(request["node"], 0))
        response = await self.server.send(Node(""), Request(path, request))
        return {**response.body, "status": response.status}

    async def _open(self, address: Address, host: str, _: object) -> Connection:
        connection = Connection(address.family)
        connection.close()
        connection.socket, far = socket.socketpair()
        connection.socket.setblocking(False)
        peer = Peer(self, next(self.backends) if host == "balancer" else host)
        spawn(asyncio.get_running_loop().connect_accepted_socket(lambda: peer, far))
        return connection


class Peer(asyncio.Protocol):
    """The node's end of one connection."""

    def __init__(self, net: Network, node: str) -> None:
        self.node = node
        self.is_silent = False
        self._net = net
        self._websocket: WSConnection | None = None
        self._message = ""

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        assert isinstance(transport, asyncio.Transport)
        self.transport = transport
        self._net.peers.append(self)

    def connection_lost(self, exc: Exception | None) -> None:
        self._net.peers.remove(self)

    def data_received(self, data: bytes) -> None:
        if self.is_silent or self.node in self._net.frozen:
            return
        if self.node in self._net.wiped:
            self._write_http(problem(401, "unauthenticated"))
        elif self._websocket is not None:
            self._websocket.receive_data(data)
            for event in self._websocket.events():
                if isinstance(event, events.TextMessage):
                    self._receive(event)
        elif data.startswith(b"GET /v1/stream "):
            if self._net.upgrade_delay:
                asyncio.get_running_loop().call_later(self._net.upgrade_delay, self._upgrade, data)
            else:
                self._upgrade(data)
        else:
            path = data.split()[1].decode().removesuffix("?")
            spawn(self._serve_http(path, json.loads(data.partition(b"\r\n\r\n")[2] or "{}")))

    def announce(self) -> None:
        state = {"nodeId": self.node, "leaderId": self._net.leader, "ready": self.node not in self._net.unready}
        cluster = {"clusterId": self._net.clusters[self.node]} if self.node in self._net.clusters else {}
        api = {"api": self._net.api} if self._net.api > 6 else {}
        self.push({"event": "node", **state, **cluster, **api, "limits": self._net.limits})

    def push(self, item: object) -> None:
        assert self._websocket is not None
        with suppress(LocalProtocolError):  # The client has sent its close frame.
            self._write(self._websocket.send(events.TextMessage(json.dumps([item]))))

    def _write(self, data: bytes) -> None:
        if not (self.is_silent or self.node in self._net.frozen or self.transport.is_closing()):
            self.transport.write(data)

    def _upgrade(self, data: bytes) -> None:
        self._net.handshakes += 1
        if self._net.upgrade == 101:
            self._websocket = WSConnection(ConnectionType.SERVER)
            self._websocket.receive_data(data)
            self._write(self._websocket.send(events.AcceptConnection()))
            self.announce()
        elif isinstance(self._net.upgrade, int):
            self._write_http(problem(self._net.upgrade, "unauthenticated" if self._net.upgrade == 401 else "other"))
        elif self._net.upgrade == "close":
            self.transport.close()

    def _receive(self, event: events.TextMessage) -> None:
        self._message += event.data
        if event.message_finished:
            self._net.messages.append(json.loads(self._message))
            self._message = ""
            for request in self._net.messages[-1]:
                spawn(self._serve_stream(request))

    async def _serve_stream(self, request: Json) -> None:
        path = PATHS.get(request["op"], "")
        response = await self._net.respond(path, {**request, "node": self.node, "via": "stream"})
        self.push({"id": request["id"], **response})

    async def _serve_http(self, path: str, body: Json) -> None:
        request = {**body, "op": OPERATIONS.get(path), "node": self.node, "via": "http"}
        self._write_http(await self._net.respond(path, request))

    def _write_http(self, response: Json) -> None:
        body = "" if response["status"] == 204 else json.dumps(response)
        headers = f"Holdfast-Api: {self._net.api}\r\nContent-Length: {len(body)}\r\n"
        self._write(f"HTTP/1.1 {response['status']} \r\n{headers}\r\n{body}".encode())
