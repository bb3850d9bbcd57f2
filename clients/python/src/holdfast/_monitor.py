"""Keeps a client on one healthy stream, preferably to the leader, and closes the streams that it does not need.

A waiter or a holder may send nothing for minutes, so the failover of its own requests would come too late.
"""

import asyncio
import math
from collections.abc import Awaitable, Callable
from contextlib import suppress

from ._errors import HoldfastError
from ._failover import REQUEST_TIMEOUT, Nodes
from ._renewer import Renewer
from ._runtime import now, unless
from ._stream import TICK, NodeStream
from ._stream_transport import PING, StreamTransport
from ._transport import Node, NoResponse

_MAX_STREAMS = 3
_IDLE_TIMEOUT, _SPARE_TIMEOUT = 20.0, 2.0
_KEEPALIVE = 5.0
"""Also the interval at which a waiter's identity token is reloaded."""
_RECOVERY_INTERVAL = 0.5
_SEARCH_INTERVAL, _PING_TIMEOUT = 10.0, 1.0


class Monitor:
    def __init__(self, nodes: Nodes, transport: StreamTransport, renewer: Renewer) -> None:
        self._nodes = nodes
        self._transport = transport
        self._renewer = renewer
        self._stream: NodeStream | None = None
        """The stream on which the held locks receive their notices."""
        self._timer: asyncio.TimerHandle | None = None
        self._due_at: dict[Callable[[], Awaitable[None]], float] = {}

    def start(self) -> None:
        if self._timer is None:
            self._timer = asyncio.get_running_loop().call_later(TICK, self._tick)

    def close(self) -> None:
        self._transport.disconnect()
        if self._timer is not None:
            self._timer.cancel()

    def _tick(self) -> None:
        self._timer = None
        transport, current = self._transport, self._nodes.current
        needs_stream = bool(self._renewer.sessions) and not transport.is_refused(current)
        if needs_stream or transport.open_streams():
            self.start()
        self._sweep(needs_stream)
        if self._nodes.lifetime.closed.value:
            return
        stream = transport.stream(current)
        if stream is None or not stream.is_ready:
            if needs_stream or (stream is not None and now() - stream.used_at < _SPARE_TIMEOUT):
                self._run(self._recover, _RECOVERY_INTERVAL)
            return
        transport.close_idle_http()
        if stream is not self._stream:
            self._renewer.renew_holders()
            self._stream = stream
        if needs_stream:
            self._run(self._keep_alive, _KEEPALIVE)
        if stream.leader_id not in (None, stream.node_id) and not self._nodes.has_just_failed_over:
            self._run(self._find_leader, _SEARCH_INTERVAL)

    def _sweep(self, needs_stream: bool) -> None:
        streams, current = self._transport.open_streams(), self._nodes.current
        spares = sorted((each for each in streams if streams[each] != current), key=lambda each: -each.failover_cost)
        for stream, node in streams.items():
            stream.tick()
            if node == current:
                timeout = math.inf if needs_stream else _IDLE_TIMEOUT
                if self._transport.is_refused(node):  # No new stream will take over the waits of this silent one.
                    stream.abandon_acquires()
            else:
                timeout = _SPARE_TIMEOUT if len(streams) <= _MAX_STREAMS else TICK
                if not stream.is_healthy or stream in spares[_MAX_STREAMS - 1 :]:
                    stream.abandon_acquires()
            if now() - stream.used_at >= timeout and not stream.is_busy:
                stream.close()
        for node, dialer in list(self._transport.dialers.items()):
            if node != current or dialer.responsive_stream is not None:  # A stream can recover without a dial.
                dialer.wake_waiters()
            is_unused = node != current and dialer.finished.value and dialer.stream not in streams
            if is_unused and not self._nodes.directory.has(node):
                del self._transport.dialers[node]

    def _run(self, job: Callable[[], Awaitable[None]], interval: float) -> None:
        """Starts a job, unless it is running or has ended within the interval."""

        async def run() -> None:
            try:
                await job()
            finally:
                self._due_at[job] = now() + interval

        if now() >= self._due_at.get(job, -math.inf):
            self._nodes.lifetime.spawn(run)
            self._due_at[job] = math.inf

    async def _recover(self) -> None:
        """The ping reopens the stream, or fails over like any request. The waiters then follow."""
        with suppress(HoldfastError):
            await self._nodes.call(PING, _PING_TIMEOUT * 2, now() + REQUEST_TIMEOUT)

    async def _keep_alive(self) -> None:
        await self._ping(self._nodes.current)

    async def _find_leader(self) -> None:
        """Tries each other address that has not reached a different node before."""
        origin = self._nodes.current
        for node in self._nodes.directory.nodes:
            if (stream := self._transport.stream(origin)) is None or self._transport.is_refused(node):
                continue
            known = self._transport.dialers[node].stream if node in self._transport.dialers else None
            if node != origin.primary and (known is None or known.node_id == stream.leader_id):
                found = self._transport.stream(node := await self._ping(node))
                if self._nodes.current != origin:
                    return
                if found is not None and found.is_ready and found.node_id == found.leader_id == stream.leader_id:
                    self._nodes.move(node)
                    return

    async def _ping(self, node: Node) -> Node:
        """Returns the node with its address."""
        with suppress(NoResponse):
            node = await self._nodes.directory.resolve(node)
            if await unless((), self._transport.send(node, PING), now() + _PING_TIMEOUT) is None:
                self._transport.reset(node)
        return node
