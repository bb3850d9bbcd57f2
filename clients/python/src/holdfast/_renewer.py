"""Renews all sessions of a client, and notifies their holders of a loss.

When one session is due, the sessions in the last quarter of their period are renewed with it, so a period has few
batches. Each new session starts a batch, so a longer interval would renew the other sessions more often.
"""

import asyncio
import math
from collections import Counter
from functools import partial

from ._dispatcher import Dispatcher
from ._errors import SessionExpired, Unauthenticated
from ._operation import Call, Lane, Operation, Reply
from ._runtime import now, warn
from ._session import Session
from ._session_pool import SessionPool
from ._types import LossReason

_TICK = 0.25
"""The longest sleep. The operating system does not count a suspend toward a timeout, but the lease clock does."""
_MAX_SCAN_INTERVAL = 2.0
"""How long a lock can outlast a block whose exit was interrupted."""


class Renewer:
    def __init__(self, dispatcher: Dispatcher, pool: SessionPool) -> None:
        self.sessions: dict[Session, None] = {}
        """The sessions that the cluster may still have, in order of creation."""
        self._by_id: dict[str, Session] = {}
        self._dispatcher = dispatcher
        self._pool = pool
        self._ttls: Counter[float] = Counter()
        """The TTLs of the sessions that hold or await a lock."""
        self._scan_at = math.inf
        self._timer: asyncio.TimerHandle | None = None

    def add(self, session: Session) -> None:
        self.sessions[session], self._by_id[session.id] = None, session
        self._ttls[session.ttl] += 1
        session.stopped.subscribe(lambda: self._uncount(session.ttl))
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

    def summarize(self) -> tuple[int, float]:
        return self._ttls.total(), min(self._ttls, default=math.inf)

    async def renew(self, sessions: list[Session]) -> None:
        """Renews the sessions. Returns when each has a result or no longer needs one."""
        if results := self._start(sessions):
            await asyncio.wait(results)

    def renew_now(self, session: Session) -> None:
        """Starts a renewal, even if another one is in flight."""
        self._start([session])

    def renew_in_use(self, skips_pending: bool) -> None:
        self._start([session for session in self.sessions if not (skips_pending and session.pending_renewals)])

    def renew_one_waiter(self) -> None:
        waiters = (session for session in reversed(self.sessions) if not (session.token or session.loss))
        if (newest := next(waiters, None)) is not None:
            self.renew_now(newest)

    def fetch_notice(self, session_id: str) -> None:
        self._pool.discard(session_id)
        if (session := self._by_id.get(session_id)) is not None:
            session.is_reusable = False
            self.renew_now(session)

    def _uncount(self, ttl: float) -> None:
        self._ttls[ttl] -= 1
        if self._ttls[ttl] == 0:
            del self._ttls[ttl]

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
            session.notify_if_lost()
            if session.needs_end:
                session.end()
            elif session.stopped.value is not None:
                if time < session.expires_at:
                    scan_at = min(scan_at, session.expires_at)
                else:
                    self._remove(session)
            elif session.pending_renewals:
                scan_at = min(scan_at, session.changes_at)
            elif session.is_stalled:
                scan_at = min(scan_at, session.changes_at, time + _TICK)
            else:
                scan_at = min(scan_at, session.changes_at, session.renew_at)
                is_due = is_due or session.renew_at <= time + 0.001
                if session.renew_at - session.ttl / 12 <= time:
                    candidates.append(session)
        if is_due:
            self._start(candidates)
        return scan_at

    def _start(self, sessions: list[Session]) -> list[asyncio.Future[Reply]]:
        """The holders are renewed before the waiters."""
        return [self._submit(each) for each in sorted(sessions, key=lambda each: not each.token) if each.is_renewed]

    def _submit(self, session: Session) -> asyncio.Future[Reply]:
        def build() -> Operation | None:
            is_needed = session.is_renewed and not session.is_stalled
            return Operation("renew", {"session": session.id}) if is_needed else None

        def finished(result: asyncio.Future[Reply]) -> None:
            session.stopped.unsubscribe(cancel)
            session.pending_renewals -= 1
            try:
                if not result.cancelled():
                    (reply := result.result()).raise_if_rejected()
                    session.renewed(reply.sent_at, reply.body)
            except Exception as error:
                _failed(session, error)
            self.scan_by(min(session.renew_at, session.changes_at))

        call = Call(build, Lane.RENEWAL, session.ttl, session.lease_end)
        cancel = partial(self._dispatcher.finish, call)
        self._dispatcher.submit(call)
        session.pending_renewals += 1
        session.stopped.subscribe(cancel)
        call.result.add_done_callback(finished)
        return call.result


def _failed(session: Session, error: Exception) -> None:
    if isinstance(error, SessionExpired | Unauthenticated):
        session.stop(LossReason.SESSION_ENDED, error.problem.get("forceRelease"))
    else:  # The session may still exist, so the lease stays valid.
        session.renew_at = now() + min(1, session.ttl / 10)
        if session.loss is None:
            warn("cannot renew lock %r: %s", session.name, error)
