"""A session: the lease under which one lock is requested and held.

The lease starts when the last successful renewal was sent, and the client treats it as lost after 90% of the TTL. The
holder is therefore notified before the cluster can grant the lock to another client. Every check reads the clock, so a
process that was paused detects the loss at once. A loss is permanent.
"""

import asyncio
import logging
import math
from collections.abc import Callable
from contextlib import suppress

from ._errors import HoldfastError, InvalidRequest, Rejected, SessionExpired, Unauthenticated
from ._failover import HEDGE_DELAY, Nodes, Reply
from ._latch import Latch
from ._runtime import spawn
from ._transport import Request
from ._types import Json, LossReason, Notice, millis

log = logging.getLogger("holdfast")

_RENEW_AFTER = 1 / 3
_LOST_AFTER = 0.9
_CLOCK_CHECK_INTERVAL = 0.25  # Timers stop while the machine is suspended.
_MIN_TTL = 1.0
RELEASE_TIMEOUT = 5.0


def hedge_delay(ttl: float) -> float:
    """How long to wait for a node before also trying the next. A renewal can try three nodes before the lease ends."""
    return min(HEDGE_DELAY, ttl / 6)


class Session:
    """Any thread can use `loss`, `remaining`, `stop` and the latches. Other methods run on the background loop."""

    def __init__(self, nodes: Nodes, name: str, ttl: float, opened: Reply, on_end: Callable[["Session"], None]) -> None:
        self.id: str = opened.body["session"]
        self.name = name
        self.ttl = ttl
        self.token = 0
        self.keep_until = -math.inf
        """The time at which the minimum hold (`at_least`) ends."""
        self.worker: object = None
        """The thread or task that works under the lock."""
        self.stopped: Latch[LossReason] = Latch()
        self.noticed: Latch[Notice] = Latch()
        self._nodes = nodes
        self._on_end = on_end
        self._renewed_at = opened.sent_at
        self._revoked_at = math.inf
        self._work_ended = asyncio.get_running_loop().create_future()
        self._ending: asyncio.Task[None] | None = None
        self.keeper = spawn(self._keep_alive())
        """The task that renews the lease. It ends when the session stops."""

    @property
    def loss(self) -> LossReason | None:
        # A race with a renewal can only report a loss that the renewal would have prevented, which is safe.
        if self.stopped.value is None and self._nodes.clock() >= (deadline := self._deadline):
            self.stopped.set(LossReason.FREED if deadline == self._revoked_at else LossReason.EXPIRED)
        return self.stopped.value

    @property
    def remaining(self) -> float:
        return 0 if self.loss else max(0, self._deadline - self._nodes.clock())

    @property
    def is_ending(self) -> bool:
        return self._ending is not None

    @property
    def _deadline(self) -> float:
        return min(self._renewed_at + self.ttl * _LOST_AFTER, self._revoked_at)

    def stop(self, reason: LossReason) -> None:
        """Marks the lock as no longer held, and stops renewing. The cluster keeps it until `end` or the TTL."""
        if self.loss is None:
            self.stopped.set(reason)

    async def _keep_alive(self) -> None:
        loop = asyncio.get_running_loop()
        stopped = loop.create_future()

        def wake(_: LossReason) -> None:
            with suppress(RuntimeError):  # The loop has closed.
                loop.call_soon_threadsafe(stopped.set_result, None)

        self.stopped.subscribe(wake)
        renewal: asyncio.Task[None] | None = None
        while self.loss is None:
            due_in = self._renewed_at + self.ttl * _RENEW_AFTER - self._nodes.clock()
            if due_in <= 0 and (renewal is None or renewal.done()):
                renewal = spawn(self.renew())
            timeout = min(_CLOCK_CHECK_INTERVAL, self.remaining, due_in if due_in > 0 else math.inf)
            await asyncio.wait([stopped], timeout=max(timeout, 0.001))
        if renewal is not None:
            renewal.cancel()

    async def renew(self) -> None:
        try:
            reply = await self._call("renew", {})
        except (SessionExpired, Unauthenticated):
            self.stop(LossReason.SESSION_ENDED)
        except Rejected as error:
            # The session may still exist, so the lease stays valid and `_keep_alive` retries.
            log.warning("cannot renew lock %r: %s", self.name, error)
        else:
            self._extend(reply)

    def _extend(self, reply: Reply) -> None:
        # The session has one lock, so a notice applies even if the response with the grant has not arrived yet.
        notice = min(reply.body.get("notices", []), key=lambda notice: notice["endsInMs"], default=None)
        if self.loss is not None:
            return
        # The notice comes first, so that another thread never reads the longer lease without the revocation.
        if notice is not None:
            self._revoked_at = min(self._revoked_at, reply.sent_at + notice["endsInMs"] / 1000 * _LOST_AFTER)
        self._renewed_at = max(self._renewed_at, reply.sent_at)
        if notice is not None:
            self.noticed.set(Notice(notice["by"], notice.get("reason"), max(0, self._revoked_at - self._nodes.clock())))

    async def check_can_keep(self, duration: float, deadline: float) -> None:
        """Raises before the work starts if the cluster would reject this `at_least` duration."""
        # The node validates the TTL, but does not apply it, because the sequence number is marked as done.
        await self._call("renew", {"ttlMs": millis(max(duration, self.ttl)), "seq": 1, "seqDone": 1}, deadline)

    def end(self, keep: bool = False) -> asyncio.Task[None]:
        """Releases the lock or leaves the queue, in the background. With `keep`, honors `at_least`."""
        self.stop(LossReason.RELEASED)
        if self._ending is None:
            self._work_ended.set_result(None)
            self._ending = spawn(self._end(keep and self.loss is LossReason.RELEASED and not self.noticed.value))
        return self._ending

    async def release(self, keep: bool) -> None:
        await asyncio.wait([self.end(keep)], timeout=RELEASE_TIMEOUT)

    async def drain(self) -> None:
        """Waits until the work has ended and the lock is released, or until the lease has expired."""
        await asyncio.wait([self._work_ended], timeout=max(0, self._renewed_at + self.ttl - self._nodes.clock()))
        if self._ending is not None:
            await asyncio.wait([self._ending], timeout=RELEASE_TIMEOUT)

    async def _end(self, keep: bool) -> None:
        now = self._nodes.clock()
        deadline = max(self._renewed_at + self.ttl, now + RELEASE_TIMEOUT)
        try:
            if not (keep and self.keep_until > now and await self._leave(self.keep_until - now, deadline)):
                await self._call("end", {}, deadline)
        except HoldfastError as error:
            if self.token:
                log.warning("lock %r is left to expire after its TTL: %s", self.name, error)
        finally:
            self._on_end(self)

    async def _leave(self, duration: float, deadline: float) -> bool:
        """Asks the cluster to keep the lock without this client. Returns False if the lock is being revoked."""
        try:
            reply = await self._call("renew", {"ttlMs": millis(max(duration, _MIN_TTL)), "leaves": True}, deadline)
        except InvalidRequest:
            # The cluster has a higher minimum TTL. It has accepted the session's own.
            reply = await self._call("renew", {"ttlMs": millis(max(duration, self.ttl)), "leaves": True}, deadline)
        return not reply.body.get("notices")

    async def _call(self, action: str, fields: Json, deadline: float = math.inf) -> Reply:
        expect = None if action == "end" else "expiresInMs"
        request = Request(f"/v1/sessions/{action}", {"session": self.id, **fields}, expect=expect)
        return await self._nodes.call(request, hedge_delay(self.ttl), deadline)
