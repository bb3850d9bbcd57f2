"""Runs the client's core in virtual time, against an in-memory server behind a faulty network."""

import asyncio
import functools
import random
import selectors
from collections.abc import Callable, Coroutine
from typing import Any, NamedTuple, Unpack

from holdfast import LockOptions
from holdfast._acquisition import Caller
from holdfast._claim import Claim
from holdfast._driver import Driver
from holdfast._engine import Engine
from holdfast._memory import MemoryServer
from holdfast._session import Session
from holdfast._transport import Address, Node, NoResponse, Request, Response, Unreachable

OPEN, ACQUIRE, END = "/v1/sessions", "/v1/locks/acquire", "/v1/sessions/end"


def rejected(status: int, kind: str) -> Response:
    return Response(status, {"type": f"/problems/{kind}", "status": status}, api=6)


class Sent(NamedTuple):
    at: float
    node: str
    request: Request


class Simulation:
    """A client of the simulated nodes a, b and c. Tests inject faults by setting its attributes."""

    def __init__(self, *urls: str) -> None:
        self.server = MemoryServer()
        self.engine = Engine(Driver([*urls] or ["a", "b", "c"], self, seed=1), "test")
        self.dns: dict[str, list[str]] = {}
        """The nodes by URL. Any other URL is the name of a node."""
        self.resets: list[str] = []
        self.sent: list[Sent] = []
        self.abandoned: list[Sent] = []
        self.frozen: set[str] = set()
        self.down: set[str] = set()
        self.responses: dict[str, Response] = {}
        """A fixed response to every request, by node."""
        self.gateway: dict[str, Response] = {}
        """A fixed response in place of every node's, by path."""
        self.script: Callable[[Request], Response | None] = lambda _: None
        """Can return a response in place of the node's."""
        self.closes = 0
        """How many times the client has closed its connections."""
        self.latency = 0.0
        """The delay of each response."""
        self.delays: dict[str, float] = {}
        """An additional delay, by node."""

    def now(self) -> float:
        return asyncio.get_running_loop().time()

    @staticmethod
    def suspend(seconds: float) -> None:
        """Advances the clock without running any timer."""
        loop = asyncio.get_running_loop()
        assert isinstance(loop, _VirtualLoop)
        loop.skipping.now += seconds

    async def acquire(self, name: str = "lock", *held: Session, **options: Unpack[LockOptions]) -> Session:
        return (await self.engine.acquire(Claim.parse([name], 30, options), Caller(holding=held)))[0]

    async def release(self, session: Session) -> None:
        session.end()
        await session.ended.wait_async()

    def requests(self, action: str) -> list[Sent]:
        return [sent for sent in self.sent if sent.request.path.endswith(action)]

    def times(self, action: str) -> list[float]:
        return [round(sent.at, 6) for sent in self.requests(action)]

    def values(self, action: str, field: str) -> list[object]:
        return [sent.request.body.get(field) for sent in self.requests(action)]

    def respond_once(self, path: str, response: Response) -> None:
        responses = [response]
        self.script = lambda request: responses.pop() if responses and request.path == path else None

    async def resolve(self, url: str) -> list[Address]:
        if not (names := self.dns.get(url, [url])):
            raise NoResponse("cannot resolve")
        return [Address(0, (name,)) for name in names]

    async def send(self, node: Node, request: Request) -> Response:
        assert node.address is not None
        name = node.address.sockaddr[0]
        sent = Sent(self.now(), name, request)
        self.sent.append(sent)
        if name in self.down:
            raise Unreachable("connection refused")
        if (scripted := self.script(request)) is not None:
            return scripted
        if request.path in self.gateway:
            return self.gateway[request.path]
        if name in self.responses:
            return self.responses[name]
        try:
            if name not in self.frozen:
                response = await self.server.send(node, request)
                await asyncio.sleep(self.latency + self.delays.get(name, 0))
            if name in self.frozen:
                await asyncio.Event().wait()
        except asyncio.CancelledError:
            self.abandoned.append(sent._replace(at=self.now()))
            raise
        return response

    def reset(self, node: Node) -> None:
        self.resets.append(node.url)

    def close(self) -> None:
        self.closes += 1


class _SkippingSelector(selectors.SelectSelector):
    now = 0.0

    def select(self, timeout: float | None = None) -> list[Any]:
        if ready := super().select(0):
            return ready
        assert timeout is not None, "deadlock: no timer is pending"
        self.now += timeout
        self.now = max(self.now, round(self.now, 9))  # Otherwise, rounding errors of periodic timers accumulate.
        assert self.now < 10_000, "the test does not end"
        return []


class _VirtualLoop(asyncio.SelectorEventLoop):
    def __init__(self) -> None:
        self.skipping = _SkippingSelector()
        super().__init__(self.skipping)

    def time(self) -> float:
        return self.skipping.now


def simulated(test: Callable[..., Coroutine[Any, Any, None]]) -> Callable[..., None]:
    """Runs an async test in virtual time."""

    @functools.wraps(test)
    def run(**arguments: object) -> None:
        random.seed(1)
        with asyncio.Runner(loop_factory=_VirtualLoop) as runner:
            runner.run(test(**arguments))

    return run
