"""Owns the connections and the timer of a client: reports events to the connection manager, and performs its actions.

`docs/internals/connection-manager.md` specifies both.
"""

import asyncio
import math
import random
from collections import deque
from contextlib import suppress
from typing import NamedTuple

from ._channel import BaseChannel, Sessions
from ._clusters import Clusters
from ._directory import MAX_AGE, MAX_AGE_AFTER_FAILURE, Directory
from ._dispatcher import Dispatcher
from ._http_channel import HTTP_WAIT_BURST, HttpChannel
from ._manager.constants import NEVER
from ._manager.events import Action, Addresses, ConnectionEvent, Event, Failure, Options
from ._manager.manager import ConnectionManager
from ._operation import Channel
from ._runtime import Tasks, now, warn
from ._session_pool import SessionPool
from ._stream import NodeStream
from ._stream_transport import UPGRADE, StreamTransport, Upgraded
from ._transport import Node, NoResponse, Request, Response, Transport, Unreachable

_PROBE = Request("/readyz", {}, "GET")


class _Dial(NamedTuple):
    task: asyncio.Task[None]
    node: Node
    started_at: float


class Driver:
    sessions: Sessions
    pool: SessionPool

    def __init__(
        self,
        urls: list[str],
        transport: Transport,
        seed: int | None = None,
        *,
        spare: bool = True,
        is_ordered: bool = False,
    ) -> None:
        self.transport = transport
        self.streams = transport if isinstance(transport, StreamTransport) else None
        self.dispatcher = Dispatcher(self)
        self.tasks = Tasks()
        self.active: Channel | None = None
        self.channels: dict[int, BaseChannel] = {}
        self.failures: dict[Node, str] = {}
        """The latest failure at each address that has not worked since."""
        self.clusters = Clusters(transport, self._stream_clusters)
        self._observations = self.dispatcher.observations
        self._seed = seed or random.SystemRandom().randint(1, 2**31 - 2)  # The application may have seeded `random`.
        self._spare = spare
        self._is_ordered = is_ordered
        self._manager = self._new_manager(can_stream=self.streams is not None)
        self._directory = Directory(urls, transport, self.tasks, self._set_addresses, is_ordered)
        self._nodes: dict[str, Node] = {}
        """By the manager's name for the address."""
        self._dials: dict[int, _Dial] = {}
        self._rejecting: set[Node] = set()
        """The addresses that have responded with 401 since the client last made progress."""
        self._events: deque[Event] = deque()
        self._timer: asyncio.TimerHandle | None = None
        self._is_closed = self._is_stepping = False

    @property
    def is_repeating(self) -> bool:
        """Whether the client takes locks repeatedly."""
        return self._manager.is_repeating

    def report(self, event: Event) -> None:
        """An event that an action causes is queued until the current step has ended."""
        self._events.append(event)
        if self._is_stepping:
            return
        self._is_stepping = True
        try:
            while self._events:
                for action in self._manager.step(round(now() * 1000), self._events.popleft()):
                    self._perform(action)
        finally:
            self._is_stepping = False
            self._tick_within(self._manager.tick_millis)

    def report_closed(self, id: int, node: Node, failure: Failure, error: Response | NoResponse) -> None:
        if failure != "refused":  # A refused upgrade explains no loss, because plain HTTP may work.
            self._observations.record(node, error)
        self.record_failure(node, error.summary if isinstance(error, Response) else str(error))
        self.clusters.record(node, None)
        self.report(ConnectionEvent("closed", id, failure=failure))
        if self.active is None:
            self._tick_within(0)

    def record_failure(self, node: Node, error: str) -> None:
        self.failures[node] = error
        self._directory.refresh(MAX_AGE_AFTER_FAILURE)

    def confirm_rejection(self, id: int, node: Node, response: Response) -> bool:
        """Records a 401, and returns False if other addresses must be tried first. A wiped node knows no key."""
        if response.body.get("keyKnown") is True:  # Not recorded, because it is no evidence against the next key.
            return True
        is_repeated = node in self._rejecting and not self._has_alternative_to(id)
        self._rejecting.add(node)
        if len(self._rejecting.intersection(self._nodes.values())) > 1:
            return True
        return (is_repeated or len(self._nodes) == 1) and not self._directory.is_starting

    def record_cluster(self, node: Node, cluster: str | None) -> None:
        self.clusters.record(node, cluster)

    def tick_soon(self) -> None:
        """Must be called before each new operation."""
        self._tick_within(0 if self.active is None and self.dispatcher.is_idle else self._manager.request_tick_millis)

    async def close(self) -> None:
        """Disconnects as soon as the client is idle. Later operations use HTTP, and leave no connection open."""
        self._is_closed = True
        if self._is_idle:
            self._disconnect()
            await self.tasks.wait()

    def disconnect_if_done(self) -> None:
        if self._is_closed:
            asyncio.get_running_loop().call_soon(self._disconnect)

    @property
    def _is_idle(self) -> bool:
        return self.dispatcher.is_idle and self.sessions.summarize()[0] == 0

    def _disconnect(self) -> None:
        if not self._is_idle:
            return
        for channel in list(self.channels.values()):
            channel.close()
        self.tasks.cancel()
        if self._timer is not None:
            self._timer.cancel()
        self._timer, self._manager = None, self._new_manager(can_stream=False)
        self.report(Addresses(list(self._nodes)))

    def _new_manager(self, can_stream: bool) -> ConnectionManager:
        keeps_spare = can_stream and self._spare
        options = Options(
            can_stream, can_fall_back=True, keeps_spare=keeps_spare, seed=self._seed, is_ordered=self._is_ordered
        )
        return ConnectionManager(options)

    def _stream_clusters(self) -> list[tuple[Node, str | None]]:
        streams = [each for each in self.channels.values() if isinstance(each, NodeStream) and not each.is_draining]
        return [(stream.node, stream.cluster_id) for stream in streams]

    def _has_alternative_to(self, id: int) -> bool:
        # A wrong guess would end the sessions, so their client treats the failure of the other addresses as an outage.
        if self.sessions.summarize()[0] > 0:
            return True
        if any(channel.id != id and not channel.is_draining for channel in self.channels.values()):
            return True
        dials = [dial for dial_id, dial in self._dials.items() if dial_id != id]
        hanging = {dial.node for dial in dials if now() - dial.started_at >= self._manager.hang_millis / 1000}
        return any(dial.node not in hanging for dial in dials)

    def _set_addresses(self, nodes: list[Node], errors: dict[Node, str]) -> None:
        self.failures = {node: error for node, error in self.failures.items() if node in nodes} | errors
        if nodes != list(self._nodes.values()):
            self._observations.retain(nodes)
            for removed in set(self._nodes.values()).difference(nodes):
                self.clusters.record(removed, None)
            self._nodes = {repr(node): node for node in nodes}
            self.report(Addresses(list(self._nodes)))
            for channel in [channel for channel in self.channels.values() if channel.node not in nodes]:
                self.report(ConnectionEvent("outdated", channel.id))

    def _tick_within(self, millis: int) -> None:
        when = now() + millis / 1000
        if millis < NEVER and (self._timer is None or when < self._timer.when()):
            if self._timer is not None:
                self._timer.cancel()
            self._timer = asyncio.get_running_loop().call_at(when, self._tick)
            self._observations.expect_tick(when)

    def _tick(self) -> None:
        self._timer = None
        try:
            if not self.dispatcher.is_idle or self.active is not None:
                self._directory.refresh(MAX_AGE_AFTER_FAILURE if self.active is None else MAX_AGE)
            for stream in [channel for channel in self.channels.values() if isinstance(channel, NodeStream)]:
                stream.tick()
            undrained = [id for id, channel in self.channels.items() if channel.has_requests]
            load = self.dispatcher.tick(*self.sessions.summarize(), undrained)
            if load.has_progress and self.active is not None:
                self.failures.pop(self.active.node, None)
                self._rejecting.clear()
            self.report(load)
        finally:  # The ticks continue after a failure, such as a `MemoryError`.
            self._tick_within(self._manager.tick_millis)
            # The tick remains due until its end, because the process can also pause in the middle of it.
            if self._timer is None:
                self._observations.expect_tick(math.inf)

    def _perform(self, action: Action) -> None:
        # The manager may name a connection or an address that is gone. It learns that from a queued event.
        channel, node = self.channels.get(action.id), self._nodes.get(action.address)
        match action.type:
            case "dial" if node is None:
                self.report(ConnectionEvent("closed", action.id, failure="unreachable"))
            case "dial" if node is not None:
                self._dial(action, node)
            case "switch" | "move" if channel is not None:
                self._activate(channel, has_failed=action.type == "switch")
            case "resend":
                self.dispatcher.resend_unanswered(action.age_millis / 1000)
            case "renew":
                self.sessions.renew_one_waiter()
            case "ping" if isinstance(channel, NodeStream):
                channel.ping(lambda: self.report(ConnectionEvent("pong", action.id)))
            case "drain" if channel is not None:
                channel.drain()
            case "close" if channel is not None:
                channel.close()
            case "close" if action.id in self._dials:
                self._dials[action.id].task.cancel()
            case "fallback" if node is not None:
                warn("streaming is not available at %s (%s); using HTTP", node, self.failures.get(node, "no response"))

    def _activate(self, channel: Channel, has_failed: bool) -> None:
        if has_failed and self.active is not None:
            self.record_failure(self.active.node, self.failures.get(self.active.node, "no response"))
            self.dispatcher.losses.requeue(self.active)
        previous = self.dispatcher.stream
        self.active, self.dispatcher.stream = channel, channel if isinstance(channel, NodeStream) else None
        self.pool.activated(previous, is_move=not has_failed)
        self.dispatcher.switched(resends_unanswered=has_failed)
        if self.dispatcher.stream is not None:  # A stream receives notices only for the sessions that it has used.
            self.sessions.renew_in_use(skips_pending=has_failed)
        asyncio.get_running_loop().call_soon(self.dispatcher.losses.send, channel)

    def _dial(self, action: Action, node: Node) -> None:
        self._observations.node_ids.pop(node, None)  # A failed dial says nothing about the node that was there before.
        if action.kind != "stream":  # Through a load balancer, only a new socket can reach another node.
            self.transport.reset(node)
        is_same_address = isinstance(self.active, HttpChannel) and self.active.node == node
        if action.kind != "http":
            self.failures.setdefault(node, "no response")
            opening = self._handshake(action.id, node, UPGRADE if action.kind == "stream" else _PROBE)
        elif is_same_address and self.dispatcher.pending_except_renewals > HTTP_WAIT_BURST:
            opening = self._open_http_for_large_resend(action.id, node)
        else:
            self._open_http(action.id, node)
            return
        dial = self._dials[action.id] = _Dial(self.tasks.spawn(opening), node, now())
        dial.task.add_done_callback(lambda _: self._dials.pop(action.id))

    def _open_http(self, id: int, node: Node) -> None:
        self.channels[id] = HttpChannel(self, id, node)
        self.report(ConnectionEvent("opened", id))

    async def _open_http_for_large_resend(self, id: int, node: Node) -> None:
        """Waits for one request, because more sockets would sustain the backlog of a server that is slow to accept."""
        with suppress(NoResponse):  # A gateway might block this route.
            await self.transport.send(node, _PROBE)
        self._open_http(id, node)

    async def _handshake(self, id: int, node: Node, request: Request) -> None:
        self._observations.record_sent(node)
        try:
            response = await self.transport.send(node, request)
        except NoResponse as error:
            self.report_closed(id, node, "unreachable" if isinstance(error, Unreachable) else "failed", error)
            return
        self._observations.record_message()
        if isinstance(response, Upgraded):
            self.channels[id] = NodeStream(self, id, node, response)
        elif response.is_unavailable:
            self.report_closed(id, node, "failed", response)
        elif request is _PROBE:
            self.report(ConnectionEvent("opened", id))
        elif response.status == 401 and response.is_problem:
            failure: Failure = "unauthenticated" if self.confirm_rejection(id, node, response) else "unreachable"
            self.report_closed(id, node, failure, response)
        else:
            self.report_closed(id, node, "refused", NoResponse(f"the upgrade got status {response.status}"))
