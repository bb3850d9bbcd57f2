"""Idle sessions. Reusing one saves a commit per lock.

A session enters the pool only after a confirmed, ordinary release. It is not renewed there, and is ended when its
renewal would be due.

An idle session belongs to one stream, and is left to expire when that stream closes. The client may have missed a
revocation of the session, or may run in a cloned machine whose original now holds a lock in the session.
"""

import asyncio
from contextlib import suppress
from typing import NamedTuple

from ._dispatcher import REQUEST_TIMEOUT, SURPLUS_GRACE, Dispatcher
from ._operation import StreamChannel
from ._runtime import now, unless
from ._transport import NoResponse

RENEW_AFTER = 1 / 3
_MAX_TTL = 60.0
_MAX_SESSIONS = 1024
_MIN_SWEEP_INTERVAL = 0.05


class Lease(NamedTuple):
    """All that a lock inherits from the previous lock of its session."""

    session: str
    ttl: float
    renewed_at: float
    seq: int = 0
    last_grant: tuple[str, int] | None = None
    """The name and the token."""

    @property
    def renew_at(self) -> float:
        return self.renewed_at + self.ttl * RENEW_AFTER


class SessionPool:
    def __init__(self, dispatcher: Dispatcher) -> None:
        self._dispatcher = dispatcher
        self._idle: dict[str, tuple[Lease, StreamChannel]] = {}
        self._timer: asyncio.TimerHandle | None = None

    def accepts(self, ttl: float, stream: StreamChannel) -> bool:
        is_allowed = not (stream.has_session_limit or self._dispatcher.lifetime.closed.value)
        return is_allowed and stream is self._dispatcher.stream and ttl <= _MAX_TTL and len(self._idle) < _MAX_SESSIONS

    def put(self, lease: Lease, stream: StreamChannel) -> None:
        self._idle[lease.session] = lease, stream
        self._sweep_by(lease.renew_at)

    def take(self, ttl: float) -> Lease | None:
        """Returns the most recently used session, so that the surplus after a burst is ended."""
        current = self._dispatcher.stream
        for lease, stream in reversed(self._idle.values()):
            if stream is current and lease.ttl == ttl and now() < lease.renew_at:
                del self._idle[lease.session]
                return lease
        return None

    def discard(self, session: str) -> None:
        """Ends the session if it is idle."""

        async def end() -> None:
            with suppress(NoResponse):  # The session expires by itself.
                await unless((), stream.request("end", {"session": session}), now() + REQUEST_TIMEOUT)

        if session in self._idle:
            _, stream = self._idle.pop(session)
            self._dispatcher.lifetime.spawn(end, SURPLUS_GRACE)

    def clear(self) -> None:
        for session in list(self._idle):
            self.discard(session)
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None

    def _sweep_by(self, when: float) -> None:
        if self._timer is None or when < self._timer.when():
            if self._timer is not None:
                self._timer.cancel()
            self._timer = asyncio.get_running_loop().call_at(when, self._sweep)

    def _sweep(self) -> None:
        self._timer = None
        for lease in [lease for lease, _ in self._idle.values() if lease.renew_at <= now() + _MIN_SWEEP_INTERVAL]:
            self.discard(lease.session)
        if self._idle:
            self._sweep_by(min(lease.renew_at for lease, _ in self._idle.values()))
