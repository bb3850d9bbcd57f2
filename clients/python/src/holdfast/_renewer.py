"""Renews all sessions of a client, and notifies their holders of a loss.

When one session is due, the request also takes the sessions that are halfway to being due. Their renewals thereby
converge, and any number of locks with one TTL costs one request per period and batch.
"""

import asyncio
import math

from ._errors import Rejected, SessionExpired, Unauthenticated, rejection
from ._failover import Nodes, is_transient
from ._latch import Latch
from ._runtime import now, spawn, unless, warn
from ._session import Session
from ._transport import RENEW, RENEW_MANY, Request
from ._types import LossReason

_TICK = 0.25
"""The longest sleep. The operating system does not count a suspend toward a timeout, but the lease clock does."""
_MAX_SCAN_INTERVAL = 2.0
"""How long a lock can outlast a block whose exit was interrupted."""
_MAX_BATCH = 1000
_FIRST_API_WITH_BATCHES = 4
_MAX_FALLBACK_DELAY = 5.0


class _NothingToRenew(Exception):
    pass


class Renewer:
    def __init__(self, nodes: Nodes) -> None:
        self.sessions: dict[Session, None] = {}
        """The sessions that the cluster may still have, in order of creation."""
        self._by_id: dict[str, Session] = {}
        self._nodes = nodes
        self._renewing: set[Session] = set()
        self._batch_size = _MAX_BATCH
        self._scan_at = math.inf
        self._timer: asyncio.TimerHandle | None = None

    def add(self, session: Session) -> None:
        self.sessions[session], self._by_id[session.id] = None, session
        session.ended.subscribe(lambda: self._remove(session))
        self.scan_by(min(session.renew_at, now() + _MAX_SCAN_INTERVAL))

    def scan_by(self, when: float) -> None:
        """Ensures that the sessions are examined at the given time or earlier."""
        self._scan_at = min(self._scan_at, when)
        wake_at = min(self._scan_at, now() + _TICK)
        if self.sessions and (self._timer is None or wake_at < self._timer.when()):
            if self._timer is not None:
                self._timer.cancel()
            self._timer = asyncio.get_running_loop().call_at(wake_at, self._tick)

    async def renew(self, sessions: list[Session]) -> None:
        """Renews the sessions. Returns when each has a result or no longer needs one."""
        size = self._batch_size if self._nodes.api >= _FIRST_API_WITH_BATCHES else 1
        groups = [sessions]
        if self._nodes.stream is not None:  # A batch costs no extra request, so the holders need not wait for waiters.
            groups = [[each for each in sessions if each.token], [each for each in sessions if not each.token]]
        batches = [group[start : start + size] for group in groups for start in range(0, len(group), size)]
        await asyncio.gather(*map(self._renew_batch, batches))

    def renew_now(self, session: Session) -> None:
        """Starts a renewal, even if another one is in flight."""
        self._nodes.lifetime.spawn(lambda: self._renew_batch([session]))

    def renew_holders(self) -> None:
        """A stream receives notices only for the sessions that it has used."""
        for session in self.sessions:
            if session.token:
                session.renew_at = now()
        self.scan_by(now())

    def fetch_notice(self, session_id: str) -> None:
        if (session := self._by_id.get(session_id)) is not None:
            session.is_reusable = False
            self.renew_now(session)

    def _remove(self, session: Session) -> None:
        self.sessions.pop(session, None)
        if self._by_id.get(session.id) is session:
            del self._by_id[session.id]
        if not self.sessions and self._timer is not None:
            self._timer.cancel()
            self._timer = None

    def _tick(self) -> None:
        self._timer = None
        try:
            if now() + 0.001 >= self._scan_at:
                self._scan_at = now() + _TICK  # If the scan fails, as after a `MemoryError`, the next tick repeats it.
                self._scan_at = self._scan()
        finally:
            self.scan_by(self._scan_at)

    def _scan(self) -> float:
        """Starts the renewals that are due, and reports losses. Returns the time of the next scan."""
        time = now()
        scan_at, is_due, candidates = time + _MAX_SCAN_INTERVAL, False, []
        for session in list(self.sessions):
            if session.needs_end:
                session.end()
            elif (loss := session.loss) is not None:
                session.stop(loss)
                if time < session.expires_at:
                    scan_at = min(scan_at, session.expires_at)
                else:
                    self._remove(session)
            elif session in self._renewing:
                scan_at = min(scan_at, session.deadline)
            elif session.is_stalled:
                scan_at = min(scan_at, session.deadline, time + _TICK)
            else:
                scan_at = min(scan_at, session.deadline, session.renew_at)
                is_due = is_due or session.renew_at <= time + 0.001
                if session.renew_at - session.ttl / 6 <= time:
                    candidates.append(session)
        if is_due:
            if self._nodes.api < _FIRST_API_WITH_BATCHES:  # Single renewals stay spread out.
                candidates = [session for session in candidates if session.renew_at <= time + _TICK]
            self._renewing.update(candidates)
            self._nodes.lifetime.spawn(lambda: self.renew(candidates))
        return scan_at

    async def _renew_batch(self, batch: list[Session]) -> None:
        try:
            await (self._renew_one(batch[0]) if len(batch) == 1 else self._renew_many(batch))
        finally:
            self._renewing.difference_update(batch)
            self.scan_by(min(min(session.renew_at, session.deadline) for session in batch))

    async def _renew_one(self, session: Session) -> None:
        try:
            await self._send([session])
        except Exception as error:
            _failed(session, error)

    async def _renew_many(self, batch: list[Session]) -> None:
        renewed_singly: Latch[bool] = Latch()
        fallback = spawn(self._fall_back(batch, renewed_singly))
        try:
            await unless([renewed_singly], self._send(batch))
            return
        except Exception as error:
            failure = error
        finally:
            fallback.cancel()
        if isinstance(failure, Unauthenticated):
            for session in batch:
                _failed(session, failure)
        elif isinstance(failure, Rejected) and failure.problem["status"] == 413:
            self._batch_size = len(batch) // 2
            await self.renew(batch)
        else:  # The node or a proxy does not have the route.
            await asyncio.gather(*(self._renew_batch([session]) for session in batch))

    async def _fall_back(self, batch: list[Session], done: Latch[bool]) -> None:
        """Renews singly while a batch is overdue, because a proxy that blocks the route can look like an outage."""
        await asyncio.sleep(min(_MAX_FALLBACK_DELAY, *(session.remaining / 4 for session in batch)))
        # On a stream, a batch already consists of single renewals.
        while self._nodes.stream is not None:  # noqa: ASYNC110
            await asyncio.sleep(_TICK)
        sessions = iter(batch)
        for probe in sessions:  # In a real outage, this adds one request to the batch, and not one per session.
            await self._renew_one(probe)
            if not (probe.loss or probe.is_stalled):
                break
        await asyncio.gather(*map(self._renew_one, sessions))
        done.set(True)

    async def _send(self, batch: list[Session]) -> None:
        by_id = {session.id: session for session in batch}

        def request() -> Request:
            held = [session for session in batch if not (session.loss or session.is_stalled)]
            items = [{"session": session.id} for session in held]
            if not items:
                raise _NothingToRenew
            if len(batch) == 1:
                return Request(RENEW, items[0])
            lease_left = min(session.remaining for session in held)
            return Request(RENEW_MANY, {"sessions": items}, expect="results", lease_left=lease_left)

        try:
            reply = await self._nodes.call(request, min(session.ttl for session in batch))
        except _NothingToRenew:
            return None
        if len(batch) == 1:
            return batch[0].renewed(reply.sent_at, reply.body)
        for item, result in zip(reply.request.body["sessions"], reply.body["results"], strict=True):
            session = by_id[item["session"]]
            if "type" not in result:
                session.renewed(reply.sent_at, result)
            elif not is_transient(result["status"]):
                _failed(session, rejection(result))
        return None


def _failed(session: Session, error: Exception) -> None:
    if isinstance(error, SessionExpired | Unauthenticated):
        session.stop(LossReason.SESSION_ENDED)
    else:  # The session may still exist, so the lease stays valid.
        session.renew_at = now() + min(1, session.ttl / 10)
        warn("cannot renew lock %r: %s", session.name, error)
