"""Runs the client's core in virtual time, against an in-memory server behind a faulty network."""

import asyncio
import functools
import selectors
from collections.abc import Callable, Coroutine
from typing import Any, NamedTuple, Unpack

from holdfast import LockOptions
from holdfast._engine import Claim, Engine
from holdfast._failover import Nodes
from holdfast._memory import MemoryServer
from holdfast._session import Session
from holdfast._transport import NoResponse, Request, Response


class Sent(NamedTuple):
    at: float
    node: str
    request: Request


class Simulation:
    """A client of the simulated nodes a, b and c. Tests inject faults by setting its attributes."""

    def __init__(self) -> None:
        self.server = MemoryServer()
        self.engine = Engine(Nodes(["a", "b", "c"], self, self.now), "test")
        self.sent: list[Sent] = []
        self.abandoned: list[Sent] = []
        self.frozen: set[str] = set()
        self.down: set[str] = set()
        self.responses: dict[str, Response] = {}
        """A fixed response to every request, by node."""
        self.closes = 0
        """How many times the client has closed its connections."""
        self.latency = 0.0
        """The delay of each response."""
        self.suspended = 0.0
        """The simulated suspend time, which advances the lease clock but not the timers."""

    def now(self) -> float:
        return asyncio.get_running_loop().time() + self.suspended

    async def acquire(self, name: str = "lock", **options: Unpack[LockOptions]) -> Session:
        return await self.engine.acquire(Claim.parse(name, 30, options))

    def requests(self, action: str) -> list[Sent]:
        return [sent for sent in self.sent if sent.request.path.endswith(action)]

    async def send(self, node: str, request: Request) -> Response:
        sent = Sent(self.now(), node, request)
        self.sent.append(sent)
        if node in self.down:
            raise NoResponse("connection refused")
        if node in self.responses:
            return self.responses[node]
        try:
            if node not in self.frozen:
                response = await self.server.send(node, request)
                await asyncio.sleep(self.latency)
            if node in self.frozen:
                await asyncio.Event().wait()
        except asyncio.CancelledError:
            self.abandoned.append(sent._replace(at=self.now()))
            raise
        return response

    async def close(self) -> None:
        self.closes += 1


class _SkippingSelector(selectors.SelectSelector):
    now = 0.0

    def select(self, timeout: float | None = None) -> list[Any]:
        assert timeout is not None, "deadlock: no timer is pending"
        self.now += timeout
        assert self.now < 10_000, "the test does not end"
        return super().select(0)


class _VirtualLoop(asyncio.SelectorEventLoop):
    def __init__(self) -> None:
        self._skipping = _SkippingSelector()
        super().__init__(self._skipping)

    def time(self) -> float:
        return self._skipping.now


def simulated(test: Callable[..., Coroutine[Any, Any, None]]) -> Callable[..., None]:
    """Runs an async test in virtual time."""

    @functools.wraps(test)
    def run(**arguments: object) -> None:
        with asyncio.Runner(loop_factory=_VirtualLoop) as runner:
            runner.run(test(**arguments))

    return run
