"""Retries a request across the nodes until one of them accepts or rejects it.

Every request of this client is idempotent or can be undone, so it can be sent to several nodes. An overdue request also
goes to the next node, the first definite response wins, and the client stays with the node that sent it. Earlier
attempts stay open. That matters for waiters: a node removes a waiter from the queue when its connection closes, unless
a newer attempt has taken over its place.
"""

import asyncio
import math
import random
from collections import defaultdict
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import partial
from typing import Any

from ._directory import MAX_AGE, MAX_AGE_AFTER_FAILURE, Directory
from ._errors import HoldfastError, Overloaded, Unavailable, rejection
from ._latch import Latch
from ._lifetime import Lifetime
from ._runtime import Pacer, now, spawn, unless, warn
from ._stream import NodeStream
from ._stream_transport import StreamTransport
from ._transport import RENEW, RENEW_MANY, Node, NoResponse, Request, Response, Transport
from ._types import Json

REQUEST_TIMEOUT = 10.0
"""How long to retry a request that does not wait for a lock."""
SURPLUS_TIMEOUT, SURPLUS_GRACE = 30.0, 1.0
"""How long an open and a closed client wait for a late response, and then for the request that undoes it."""

_MIN_HEDGE_DELAY, _MAX_HEDGE_DELAY = 0.1, 10.0
_HEDGE_HALF_LIFE = 5.0
_SILENCE = 1.0
"""How long a connection may be silent before the request is repeated at the same node."""
_AVOID_SLOW_NODE = 10.0
_FIRST_BACKOFF, _MAX_BACKOFF = 0.05, 1.0
_MIN_POLL_BACKOFF = 0.1
_MAX_ATTEMPTS_IN_FLIGHT = 6
_MAX_CALLS_PER_ROUTE, _MAX_STREAMED_CALLS_PER_ROUTE = 64, 256
_WARN_AFTER = 3.0
_MAX_LATE_ATTEMPTS, _MAX_UNDO_CALLS = 128, 2
_RESEND_INTERVAL, _RESEND_BURST = 0.005, 16
_RESEND_MARGIN = 2.0
"""A long poll is resent at least this long before its deadline, regardless of the rate limit."""


@dataclass(slots=True)
class Reply:
    request: Request
    response: Response
    sent_at: float
    """The time before the successful attempt was sent. A renewed lease starts at this time."""

    @property
    def body(self) -> Json:
        return self.response.body


class Nodes:
    """What all requests of a client know about the nodes."""

    def __init__(self, urls: list[str], transport: Transport) -> None:
        self.transport = transport
        self.streams = transport if isinstance(transport, StreamTransport) else None
        self.lifetime = Lifetime() if self.streams is None else self.streams.lifetime
        self.directory = Directory(urls, transport)
        self.current = self.directory.nodes[0]
        self.moved: Latch[Node] = Latch()
        """Set, and replaced, when another node becomes the current one."""
        self.api = 0
        """The API version in the latest response."""
        self.replied_at = -math.inf
        self.batch_latency = 0.0
        """The response time of the latest batch renewal."""
        self.has_warned = False
        self.undo_calls = asyncio.Semaphore(_MAX_UNDO_CALLS)
        """Duplicates arise when the nodes are slow, so undoing them must add little load."""
        self.pacer = Pacer()
        self._slow_node, self._slow_until = self.current, -math.inf
        self._hedge_delay, self._hedged_at = _MIN_HEDGE_DELAY, 0.0
        self._resend_at = -math.inf
        self._late_attempts: set[asyncio.Future[Any]] = set()
        self._routes: dict[str, asyncio.Semaphore] = defaultdict(lambda: asyncio.Semaphore(_MAX_CALLS_PER_ROUTE))
        self._streamed_routes: dict[str, asyncio.Semaphore] = defaultdict(
            lambda: asyncio.Semaphore(_MAX_STREAMED_CALLS_PER_ROUTE)
        )

    @property
    def stream(self) -> NodeStream | None:
        """The stream to the current node, if it is open and responsive."""
        return None if self.streams is None else self.streams.stream(self.current)

    def expects_stream(self, node: Node) -> bool:
        return self.streams is not None and self.streams.has_streamed and not self.streams.is_refused(node)

    @property
    def has_just_failed_over(self) -> bool:
        return now() < self._slow_until

    async def call(
        self, request: Request | Callable[[], Request], ttl: float = math.inf, deadline: float = math.inf
    ) -> Reply:
        """Returns a successful reply, or raises `Rejected`. At the deadline, raises `Unavailable` or `Overloaded`.

        A function is called for each attempt. `ttl` is that of the session, and limits the delay between attempts.
        """
        build = request if callable(request) else lambda: request
        max_delay = max(_MIN_HEDGE_DELAY, min(ttl / 4, (deadline - now()) / 3, _MAX_HEDGE_DELAY))
        call = _Call(self, build, max_delay, deadline)
        work = self._admit(call, build())
        if (reply := await (work if deadline == math.inf else unless((), work, deadline))) is None:
            raise call.error()
        if reply.response.status >= 400:
            problem = reply.body if _is_problem(reply.body) else {"type": "unknown"}
            raise rejection({"status": reply.response.status, **problem})
        return reply

    async def _admit(self, call: "_Call", request: Request) -> Reply:
        """Each route has its own limit, so a burst of acquires or releases does not delay a renewal."""
        if request.blocks:
            return await call.run(request)
        if self.stream is None:
            async with self._routes[request.path]:
                if self.stream is None:
                    return await call.run()
            return await self._admit(call, call.build())
        is_queued = (limit := self._streamed_routes[request.path]).locked()
        async with limit:
            return await call.run(None if is_queued else request)

    def first(self) -> Node:
        return self.current if self.directory.has(self.current) else self.in_order()[0]

    def in_order(self) -> list[Node]:
        nodes, current = self.directory.nodes, self.current
        if self.directory.has(current):
            start = nodes.index(current.primary)
            nodes = [current, *nodes[start + 1 :], *nodes[:start]]
            if len(nodes) < 3 and self.expects_stream(current):  # Too few addresses for a cluster suggest a balancer.
                nodes.append(current._replace(is_spare=not current.is_spare))
        slow = self._slow_node if now() < self._slow_until else None
        return sorted(nodes, key=lambda node: node == slow)

    @property
    def hedge_delay(self) -> float:
        """Doubles with each hedge and then decays, which limits the extra load when all nodes are slow."""
        halvings = min(max(0, now() - self._hedged_at) // _HEDGE_HALF_LIFE, 10)
        return max(_MIN_HEDGE_DELAY, self._hedge_delay / math.pow(2, halvings))

    def hedged(self) -> None:
        self._hedge_delay, self._hedged_at = min(2 * self.hedge_delay, _MAX_HEDGE_DELAY), now()

    def reserve_resend(self, latest: float) -> float:
        """Returns when a long poll may be resent. Each needs a connection, so all at once would overload the node."""
        turn = max(self._resend_at, now() - _RESEND_BURST * _RESEND_INTERVAL) + _RESEND_INTERVAL
        if turn <= latest:
            self._resend_at = turn
        return min(turn, latest)

    def await_late_response(self, attempt: asyncio.Future[Any]) -> None:
        """Keeps an attempt open after its call has ended, because only the response identifies what to undo."""

        async def wait() -> None:
            with suppress(NoResponse):
                await unless((), attempt, now() + SURPLUS_TIMEOUT)

        if len(self._late_attempts) < _MAX_LATE_ATTEMPTS:
            self._late_attempts.add(attempt)
            attempt.add_done_callback(self._late_attempts.discard)
            self.lifetime.spawn(wait, SURPLUS_GRACE)
        else:
            attempt.cancel()

    def replied(self, node: Node, response: Response, is_first_attempt: bool) -> None:
        self.api, self.replied_at, self.has_warned = response.api, now(), False
        if self.current.address is None and self.current.url == node.url:
            self.current = node
        elif node != self.current and not (is_first_attempt and self.directory.has(self.current)):
            self._slow_node, self._slow_until = self.current, now() + _AVOID_SLOW_NODE
            self.move(node)

    def should_follow(self, node: Node, request: Request) -> bool:
        """Whether an unanswered request at this node is resent after a move."""
        if not request.blocks:
            return self.has_just_failed_over
        # In an overloaded cluster, any node can lose a hedge, and resending thousands of waits would cause the next
        # move. Those waits stay until `_monitor` finds their stream unhealthy.
        stream = None if self.streams is None else self.streams.stream(node)
        return stream is None or stream.failover_cost < _MIN_HEDGE_DELAY

    def move(self, node: Node) -> None:
        self.current, moved, self.moved = node, self.moved, Latch()
        moved.set(node)


@dataclass(eq=False)
class _Attempt:
    node: Node
    request: Request
    sent_at: float


class _Call:
    """The attempts of one request. A single timer decides when the next attempt starts."""

    def __init__(self, nodes: Nodes, build: Callable[[], Request], max_delay: float, deadline: float) -> None:
        self._nodes = nodes
        self.build = build
        self._max_delay = max_delay
        self._deadline = deadline
        self._result: asyncio.Future[Reply] = asyncio.get_running_loop().create_future()
        self._in_flight: dict[_Attempt, asyncio.Future[Any]] = {}
        self._first: _Attempt | None = None
        self._latest: _Attempt | None = None
        self._ready_at: dict[Node, float] = {}
        """When each node that was tried may be tried again."""
        self._paused_until = -math.inf
        self._is_rate_limited = False
        """Whether the next attempt resends a long poll, and has not yet reserved its turn."""
        self._failures: dict[Node, int] = defaultdict(int)
        self._errors: dict[Node, str] = {}
        self._overloaded: Json = {}
        self._overloaded_until = -math.inf
        """Until this time, the last 429 explains a failure better than the silence of another node."""
        self._warn_at = math.inf
        self._timer: asyncio.TimerHandle | None = None
        self._unsubscribe: Callable[[], object] = lambda: None

    async def run(self, request: Request | None = None) -> Reply:
        """`request` is the first attempt's, if it has just been built."""
        try:
            self._follow_current_node()
            self._send(self._nodes.first(), request or self.build())
            return await self._result
        except BaseException:
            if self._result.done() and not self._result.cancelled() and self._result.exception() is None:
                _discard(self._result.result().request, self._result.result().response)
            raise
        finally:
            self._unsubscribe()
            if self._timer is not None:
                self._timer.cancel()
            for attempt, task in self._in_flight.items():
                if attempt.request.undo is None:
                    task.cancel()
                else:
                    self._nodes.await_late_response(task)

    def error(self) -> HoldfastError:
        if now() < self._overloaded_until:
            return Overloaded(self._overloaded)
        if self._latest is None and now() - self._nodes.replied_at < _SILENCE:
            return Overloaded({"type": "/problems/overloaded", "detail": "this client has too many requests queued"})
        if self._latest is not None:
            self._errors.setdefault(self._latest.node.primary, "no response")
        errors = ", ".join(f"{node} ({error})" for node, error in self._errors.items())
        return Unavailable(f"no node is available: {errors or 'earlier requests have had no response'}")

    def _follow_current_node(self) -> None:
        """Moves the request when another request has failed over. Only this takes a long poll off a frozen node."""

        def moved() -> None:
            self._follow_current_node()
            if self._latest in self._in_flight and self._latest.node != self._nodes.current:
                if self._nodes.should_follow(self._latest.node, self._latest.request):
                    self._ready_at[self._nodes.current] = -math.inf
                    is_poll = self._latest.request.blocks and not self._nodes.expects_stream(self._nodes.current)
                    self._at(now() + (random.uniform(0, self._max_delay / 10) if is_poll else 0), self._send_next)
            elif self._latest in self._in_flight and self._latest.request.blocks:
                self._at(now(), self._hedge_when_overdue)  # The client has returned before the poll's turn to move.

        self._unsubscribe = self._nodes.moved.subscribe(moved)

    def _at(self, when: float, action: Callable[[], None]) -> None:
        if self._timer is not None:
            self._timer.cancel()
        self._timer = asyncio.get_running_loop().call_at(when, self._on_timer, action)

    def _on_timer(self, action: Callable[[], None]) -> None:
        def run(timer: object = self._timer) -> None:
            if timer is self._timer and not self._result.done():
                action()

        if self._latest is not None and self._latest.request.blocks:
            self._nodes.pacer.call(run)
        else:
            run()

    def _send_next(self) -> None:
        node = min(self._nodes.in_order(), key=lambda node: self._ready_at.get(node, -math.inf))
        if (ready_at := max(self._ready_at.get(node, -math.inf), self._paused_until)) > now() + 0.001:
            return self._at(ready_at, self._send_next)
        if self._is_rate_limited and not self._nodes.expects_stream(node):
            self._is_rate_limited = False
            self._paused_until = self._nodes.reserve_resend(self._deadline - _RESEND_MARGIN)
            return self._send_next()
        try:
            request = self.build()
        except Exception as error:
            return self._result.set_exception(error)
        return self._send(node, request)

    def _send(self, node: Node, request: Request) -> None:
        attempt = _Attempt(node, request, now())
        if len(self._in_flight) == _MAX_ATTEMPTS_IN_FLIGHT:
            # The oldest attempt stays open. Otherwise, no attempt would last long enough if all nodes were slow.
            self._in_flight.pop(list(self._in_flight)[1]).cancel()
        self._first, self._latest = self._first or attempt, attempt
        self._is_rate_limited = attempt.request.blocks > 0
        self._ready_at[node] = attempt.sent_at + request.blocks + min(_SILENCE, self._max_delay)
        if self._nodes.streams is not None and (response := self._nodes.streams.submit(node, request)) is not None:
            self._in_flight[attempt] = response
            response.add_done_callback(partial(self._on_streamed_response, attempt))
            self._nodes.directory.refresh(node.url, MAX_AGE)
        else:
            self._in_flight[attempt] = spawn(self._attempt(attempt))
        self._at(attempt.sent_at + request.blocks + _MIN_HEDGE_DELAY, self._hedge_when_overdue)

    def _hedge_when_overdue(self) -> None:
        """Reads the shared delay again when the timer fires, so that one hedge postpones those of other requests."""
        assert self._latest is not None
        node, request = self._latest.node, self._latest.request
        delay = max(self._nodes.hedge_delay, _SILENCE if request.blocks or len(self._nodes.in_order()) == 1 else 0)
        if (stream := self._nodes.stream) is not None:
            delay = max(delay, stream.failover_cost)
        # In a busy cluster, each duplicate of a batch renewal delays the next batch. Only one is therefore sent early,
        # and only if the previous batch was much faster.
        batch_delay = request.lease_left / 2
        if len(self._in_flight) <= 1:
            batch_delay = min(batch_delay, 2 * self._nodes.batch_latency)
        due_at = max(self._latest.sent_at + request.blocks, request.responds_by)
        if (overdue_at := due_at + max(min(delay, self._max_delay), batch_delay)) > now() + 0.001:
            return self._at(overdue_at, self._hedge_when_overdue)
        if not request.blocks:
            self._nodes.hedged()
        self._record_error(node, "no response")
        self._nodes.transport.reset(node)
        return self._send_next()

    async def _attempt(self, attempt: _Attempt) -> None:
        try:
            unresolved, attempt.node = attempt.node, await self._nodes.directory.resolve(attempt.node)
            self._ready_at.setdefault(attempt.node, self._ready_at[unresolved])
            if self._result.done():
                return
            response = await self._nodes.transport.send(attempt.node, attempt.request)
        except NoResponse as error:
            self._nodes.transport.reset(attempt.node)  # The idle connections have probably failed too.
            self._failed(attempt, str(error), None)
        except Exception as error:  # For example, an argument cannot be encoded. A retry would not help.
            if not self._result.done():
                self._result.set_exception(error)
        else:
            self._received(attempt, response)
        finally:
            self._in_flight.pop(attempt, None)

    def _on_streamed_response(self, attempt: _Attempt, response: asyncio.Future[Response]) -> None:
        self._in_flight.pop(attempt, None)
        if response.cancelled():
            return
        if (error := response.exception()) is not None:
            self._failed(attempt, str(error), None)
        elif response.result().status != 401:
            self._received(attempt, response.result())
        elif not self._result.done():  # The transport reloads the credentials.
            self._in_flight[attempt] = spawn(self._attempt(attempt))

    def _received(self, attempt: _Attempt, response: Response) -> None:
        if attempt.request.path == RENEW_MANY and response.status < 300:
            response = _summarize(attempt.request, response)
        is_superseded = response.status == 504 and attempt.request.blocks and attempt is not self._latest
        # Through a load balancer, only a new connection can reach another node.
        if response.status >= 500 and not is_superseded:
            self._nodes.transport.reset(attempt.node)
        # A 202 for an older attempt must not cancel the latest attempt, which holds the place in the queue.
        if self._result.done() or (response.status == 202 and attempt is not self._latest):
            _discard(attempt.request, response)
        elif _is_definite(attempt.request, response):
            self._result.set_result(Reply(attempt.request, response, attempt.sent_at))
            self._unsubscribe()
            if attempt.request.path == RENEW_MANY:
                self._nodes.batch_latency = now() - attempt.sent_at
            self._nodes.replied(attempt.node, response, attempt is self._first)
        else:
            _discard(attempt.request, response)
            is_renewal = attempt.request.path in (RENEW, RENEW_MANY)
            delay = min(response.retry_after, self._max_delay) if is_renewal else response.retry_after
            delay *= random.uniform(1, 1.2)
            if response.body.get("type") == "/problems/overloaded":
                self._overloaded, self._overloaded_until = response.body, now() + delay + REQUEST_TIMEOUT / 2
                if not is_renewal:  # The limits of an account apply at every node.
                    self._paused_until = now() + delay
            self._failed(attempt, f"{response.status} {response.body.get('detail', 'not a Holdfast response')}", delay)

    def _failed(self, attempt: _Attempt, error: str, retry_after: float | None) -> None:
        """`retry_after` is None if there was no response."""
        if self._result.done():
            return
        self._failures[attempt.node] += 1
        backoff = min(_FIRST_BACKOFF * 2.0 ** min(self._failures[attempt.node], 10), _MAX_BACKOFF, self._max_delay)
        backoff = random.uniform(0, backoff) + (_MIN_POLL_BACKOFF if attempt.request.blocks else 0)
        self._ready_at[attempt.node] = now() + max(retry_after or 0, backoff)
        self._record_error(attempt.node, error)
        if attempt is not self._latest:
            return
        if attempt.request.blocks and self._nodes.expects_stream(self._nodes.current):
            # The waiters of a closed stream have only a short grace period, and the dialer has its own backoff.
            self._at(now() + _MIN_POLL_BACKOFF if retry_after is None else self._ready_at[attempt.node], self._resume)
        else:
            self._send_next()

    def _resume(self) -> None:
        """Resends a wait to the current node, so that all waits share one stream."""
        self._ready_at[self._nodes.current] = -math.inf
        self._send_next()

    def _record_error(self, node: Node, error: str) -> None:
        self._errors[node.primary] = error
        self._nodes.directory.refresh(node.url, MAX_AGE_AFTER_FAILURE)
        self._warn_at = min(self._warn_at, now() + _WARN_AFTER)
        if now() >= max(self._warn_at, self._nodes.replied_at + _WARN_AFTER) and not self._nodes.has_warned:
            self._nodes.has_warned = True
            warn("%s; still trying", self.error())


def _summarize(batch: Request, response: Response) -> Response:
    """Drops malformed results. Treats a batch in which every renewal must be retried like one such renewal."""
    results = response.body.get("results")
    if not (
        isinstance(results, list) and len(results) == len(batch.body["sessions"]) and all(map(_is_result, results))
    ):
        return replace(response, body={})
    if all("type" in result and is_transient(result["status"]) for result in results):
        first = results[0]
        return replace(response, status=first["status"], body=first, retry_after=first.get("retryAfterMs", 0) / 1000)
    return response


def _is_result(item: object) -> bool:
    return isinstance(item, dict) and (_is_problem(item) if "type" in item else "expiresInMs" in item)


def _is_problem(body: Json) -> bool:
    return str(body.get("type")).startswith("/problems/")


def is_transient(status: int) -> bool:
    return status == 429 or not 400 <= status < 500


def _is_definite(request: Request, response: Response) -> bool:
    """Returns whether a node accepted or rejected the request. A page from a proxy counts as neither."""
    if 200 <= response.status < 300:
        if request.expect is None:
            return response.status == 204 if request.method == "POST" else response.events is not None
        return request.expect in response.body
    # An older node, or a proxy with a list of allowed paths, rejects the batch route in its own way.
    return (_is_problem(response.body) or request.path == RENEW_MANY) and not is_transient(response.status)


def _discard(request: Request, response: Response) -> None:
    if response.events is not None:
        response.events.close()
    if request.undo is not None and response.status < 300 and _is_definite(request, response):
        request.undo(response.body)
