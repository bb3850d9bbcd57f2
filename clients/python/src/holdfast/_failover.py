"""Retries a request across the nodes until one of them accepts or rejects it.

Every request of this client is idempotent, so it can be sent to several nodes. If a node is slow, the request also
goes to the next one, and the first attempt stays open. That matters for waiters: a node removes a waiter from the queue
when its connection closes, unless a newer attempt has taken over its place.
"""

import asyncio
import itertools
import logging
import math
import random
from collections.abc import Callable, Sequence
from dataclasses import dataclass

from ._errors import Unavailable, rejection
from ._transport import NoResponse, Request, Response, Transport
from ._types import Json

log = logging.getLogger("holdfast")

HEDGE_DELAY = 1.0
"""The longest time to wait for one node before also trying the next."""

_MAX_ATTEMPTS_IN_FLIGHT = 6
_FIRST_BACKOFF = 0.05
_WARN_AFTER = 3.0


@dataclass(frozen=True)
class Reply:
    status: int
    body: Json
    node: int
    sent_at: float
    """The time at which the successful attempt was sent. A renewed lease starts at this time."""


class Nodes:
    def __init__(self, urls: Sequence[str], transport: Transport, clock: Callable[[], float]) -> None:
        self.transport = transport
        self.clock = clock
        self._urls = urls
        self._preferred = 0
        self._preference_changed: asyncio.Future[None] | None = None
        self._has_warned = False

    async def call(
        self, request: Request | Callable[[], Request], hedge_delay: float = HEDGE_DELAY, deadline: float = math.inf
    ) -> Reply:
        """Returns a successful reply, or raises `Rejected`. Raises `Unavailable` at the deadline."""
        attempts: list[asyncio.Task[Reply | None]] = []
        failures: dict[str, str] = {}
        node, warn_at = self._preferred, math.inf
        try:
            for count in itertools.count(1):
                current = request() if callable(request) else request
                if len(attempts) == _MAX_ATTEMPTS_IN_FLIGHT:
                    attempts.pop(0).cancel()
                attempts.append(asyncio.create_task(self._attempt(node, current, failures)))
                preferred = self._preferred
                hedge_at = min(self.clock() + current.blocks + hedge_delay, deadline)
                reply = await self._wait(attempts, node, hedge_at, self._backoff(count, hedge_delay))
                if reply is not None:
                    return self._accept(reply, failed_over=count > 1)
                failures.setdefault(self._urls[node], "no response")
                if self.clock() >= deadline:
                    break
                warn_at = min(warn_at, self.clock() + _WARN_AFTER)
                if self.clock() >= warn_at and not self._has_warned:
                    self._has_warned = True
                    log.warning("%s; still trying", _describe(failures))
                node = (node + 1) % len(self._urls) if self._preferred in (preferred, node) else self._preferred
            raise Unavailable(_describe(failures))
        finally:
            for attempt in attempts:
                attempt.cancel()

    async def _wait(
        self, attempts: list[asyncio.Task[Reply | None]], node: int, until: float, backoff: float
    ) -> Reply | None:
        """Waits for a reply. Returns None when it is time for another attempt.

        The next attempt is due at `until`, `backoff` seconds after the latest attempt has failed, or when another call
        has failed over. The last rule moves a waiter, whose long poll is expected to be slow, away from a frozen node.
        """
        latest, preferred = attempts[-1], self._preferred
        while self._preferred in (preferred, node) and (timeout := until - self.clock()) > 0:
            if self._preference_changed is None:
                self._preference_changed = asyncio.get_running_loop().create_future()
            events: list[asyncio.Future[Reply | None] | asyncio.Future[None]] = [*attempts, self._preference_changed]
            await asyncio.wait(events, timeout=timeout, return_when=asyncio.FIRST_COMPLETED)
            for attempt in [attempt for attempt in attempts if attempt.done()]:
                attempts.remove(attempt)
                reply = attempt.result()
                # A 202 for an older attempt must not cancel the latest attempt, which holds the place in the queue.
                if reply is not None and (reply.status != 202 or attempt is latest):
                    return reply
                if attempt is latest:
                    until = min(until, self.clock() + backoff)
        return None

    async def _attempt(self, node: int, request: Request, failures: dict[str, str]) -> Reply | None:
        url, sent_at = self._urls[node], self.clock()
        try:
            response = await self.transport.send(url, request)
        except NoResponse as error:
            failures[url] = str(error)
            return None
        if _is_definite(request, response):
            return Reply(response.status, response.body, node, sent_at)
        failures[url] = f"{response.status} {response.body.get('detail', 'not a Holdfast response')}"
        return None

    def _accept(self, reply: Reply, failed_over: bool) -> Reply:
        self._has_warned = False
        if failed_over and reply.node != self._preferred:
            self._preferred = reply.node
            if self._preference_changed is not None:
                self._preference_changed.set_result(None)
                self._preference_changed = None
        if reply.status >= 400:
            raise rejection(reply.body)
        return reply

    def _backoff(self, count: int, limit: float) -> float:
        """Returns 0 within a round over all nodes, and an exponential delay with jitter between rounds."""
        rounds, rest = divmod(count, len(self._urls))
        return 0 if rest else min(limit, _FIRST_BACKOFF * 2.0 ** min(rounds - 1, 10)) * random.uniform(0.5, 1)


def _is_definite(request: Request, response: Response) -> bool:
    """Returns whether a node accepted or rejected the request. A page from a proxy counts as neither."""
    if 200 <= response.status < 300:
        return response.status == 204 if request.expect is None else request.expect in response.body
    is_problem = str(response.body.get("type")).startswith("/problems/")
    return is_problem and 400 <= response.status < 500 and response.status != 429


def _describe(failures: dict[str, str]) -> str:
    return "no node is available: " + ", ".join(f"{url} ({reason})" for url, reason in failures.items())
