"""Opens the stream to one address, and decides whether that address supports streams at all.

The address may be a load balancer. A dial therefore makes several staggered handshakes, until one reaches a node that
is ready and to which the client has no other stream.
"""

import asyncio
import math
import random
from collections import defaultdict
from collections.abc import Callable, Collection, Coroutine
from typing import Any

from ._credentials import Credentials
from ._latch import Latch
from ._lifetime import Lifetime
from ._runtime import now, spawn
from ._stream import NodeStream
from ._transport import Response

Handshake = NodeStream | Response | None
"""A stream, the response that rejected the upgrade, or None after a connection error."""

_STAGGER = (0.25, 0.5, 1.0, 2.0)
"""How long a dial waits after each of its handshakes. Earlier handshakes continue meanwhile."""
_FIRST_BACKOFF, _MAX_BACKOFF, _MAX_SEARCH_BACKOFF = 0.1, 1.0, 10.0
_PROBE_INTERVAL = 60.0
_DIAL_WAIT, _LATE_HANDSHAKE = 1.0, 10.0
_REFUSAL_AFTER = 3.0
"""How long dials must fail, while HTTP works, to count as a refusal."""
_MAX_INTERIM = 8


class Dialer:
    def __init__(
        self,
        lifetime: Lifetime,
        handshake: Callable[[Credentials], Coroutine[Any, Any, Handshake]],
        open_streams: Callable[[], Collection[NodeStream]],
    ) -> None:
        self.stream: NodeStream | None = None
        """The latest stream, which may have closed."""
        self.refusal: str | None = None
        """Why this address is used over HTTP only."""
        self.rejection: tuple[Credentials, Response] | None = None
        """The 401 response to the latest dial."""
        self.finished: Latch[bool] = Latch()
        """Set when the latest dial has ended."""
        self.changed: Latch[bool] = Latch()
        """Set, and replaced, when the acquires that wait for a stream should stop waiting."""
        self.wait_until = -math.inf
        """Until this time, requests wait for the dial instead of using HTTP."""
        self.http_works = False
        """Whether the latest HTTP request since the dials began to fail has succeeded."""
        self.interim_requests: dict[str, asyncio.Semaphore] = defaultdict(lambda: asyncio.Semaphore(_MAX_INTERIM))
        """By path: limits the HTTP requests while the stream is being reopened."""
        self._lifetime = lifetime
        self._handshake = handshake
        self._open_streams = open_streams
        self._is_dialing = False
        self._failures = self._searches = 0
        self._dial_at = self._first_dial_at = self._search_at = -math.inf

    @property
    def responsive_stream(self) -> NodeStream | None:
        return self.stream if self.stream is not None and self.stream.is_responsive else None

    def dial(self, credentials: Credentials) -> None:
        """Starts a dial, unless the backoff applies. A responsive stream is replaced only by one to a better node."""
        is_due = now() >= max(self._dial_at, self._search_at if self.responsive_stream else -math.inf)
        has_new_key = self.rejection is not None and self.rejection[0] != credentials
        if (is_due or has_new_key) and not (self._is_dialing or self._lifetime.closed.value):
            if self._failures == 0:
                self._first_dial_at, self.wait_until, self.http_works = now(), now() + _DIAL_WAIT, False
            self._is_dialing, self.rejection, self.finished = True, None, Latch()
            self._lifetime.spawn(lambda: self._dial(credentials))

    def wake_waiters(self) -> None:
        changed, self.changed = self.changed, Latch()
        changed.set(True)

    async def _dial(self, credentials: Credentials) -> None:
        results: list[Handshake] = []
        running: set[asyncio.Task[None]] = set()

        async def attempt() -> None:
            results.append(await self._handshake(credentials))

        try:
            for delay in _STAGGER:
                http_worked = self.http_works  # Before the last handshake, so a node that starts later does not count.
                running.add(spawn(attempt()))
                timeout = _STAGGER[0] if any(results) else delay
                _, running = await asyncio.wait(running, timeout=timeout, return_when=asyncio.FIRST_COMPLETED)
                has_stream = any(isinstance(result, NodeStream) for result in results)
                if any(map(self._is_final, results)) or (has_stream and now() < self._search_at):
                    break
            else:
                if running and results and not has_stream:
                    await asyncio.wait(running, timeout=_DIAL_WAIT)  # A quick failure must not end a slow success.
            if not self._adopt_best(results):
                self._failed(credentials, next(filter(self._is_final, results), None), http_worked)
                if self.refusal is not None and running:  # The handshakes may only be slow.
                    self.wake_waiters()
                    await asyncio.wait(running, timeout=_LATE_HANDSHAKE, return_when=asyncio.FIRST_COMPLETED)
                    self._adopt_best(results)
        finally:
            for task in running:
                task.cancel()
            for result in results:
                if isinstance(result, NodeStream) and result is not self.stream:
                    result.close()
            self._is_dialing, self.wait_until = False, -math.inf
            self.finished.set(True)
            if self.responsive_stream or self.refusal or self.rejection:
                self.wake_waiters()
            if running:
                await asyncio.wait(running)

    def _is_final(self, result: Handshake) -> bool:
        if isinstance(result, NodeStream):
            others = [stream.node_id for stream in self._open_streams() if stream is not self.stream]
            return result.is_healthy and result.node_id not in others
        return result is not None and result.status < 500 and result.status not in (408, 429)

    def _adopt_best(self, results: list[Handshake]) -> bool:
        if streams := [result for result in results if isinstance(result, NodeStream) and result.error is None]:
            self._adopt(max(streams, key=lambda stream: (stream.is_ready, self._is_final(stream))))
        return bool(streams)

    def _adopt(self, stream: NodeStream) -> None:
        is_distinct = self._is_final(stream)
        if is_distinct:
            self._searches, self._search_at = 0, -math.inf
        elif now() >= self._search_at:  # The address may have only one node.
            self._searches += 1
            self._search_at = now() + _backoff(2 * self._searches, _MAX_SEARCH_BACKOFF)
        self._failures, self.refusal, self._dial_at = 0, None, now() + _FIRST_BACKOFF
        if self.responsive_stream is None or (is_distinct and not self._is_final(self.stream)):
            if self.stream is not None:
                self.stream.close("no response")
            self.stream = stream

    def _failed(self, credentials: Credentials, response: Handshake, http_worked: bool) -> None:
        is_blocked = http_worked and self.http_works and now() - self._first_dial_at >= _REFUSAL_AFTER
        if isinstance(response, Response) and response.status != 401:
            self.refusal = f"the upgrade got status {response.status}"
        elif isinstance(response, Response) and response.body.get("type") == "/problems/unauthenticated":
            self.rejection = credentials, response
        elif is_blocked and not any(stream.is_responsive for stream in self._open_streams()):
            self.refusal = "upgrades fail although other requests succeed"
        self._failures += 1
        self._dial_at = now() + (_PROBE_INTERVAL if self.refusal else _backoff(self._failures, _MAX_BACKOFF))


def _backoff(count: int, limit: float) -> float:
    return min(_FIRST_BACKOFF * 2.0 ** min(count, 10), limit) * random.uniform(0.5, 1)
