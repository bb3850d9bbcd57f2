"""The core that `Client` and `AsyncClient` share. It runs on the background loop.

Each lock has a session of its own. That makes every request idempotent: a repeated acquire keeps its place in the queue
or gets the same grant, and a late duplicate finds that the session has ended.
"""

import asyncio
import math
from contextlib import suppress
from dataclasses import dataclass
from typing import Any, Self

from ._errors import ClientClosed, SessionExpired, Unavailable
from ._failover import Nodes
from ._runtime import spawn
from ._session import Session, hedge_delay
from ._transport import Request
from ._types import Holder, Json, LockOptions, LossReason, millis, seconds

_REQUEST_TIMEOUT = 10.0
"""How long to retry a request that does not wait for a lock."""
_WAIT_GRACE = 2.0
"""How long to wait for the response after the `wait` limit has passed."""
_MIN_POLL, _MAX_POLL = 1.0, 30.0
_FOREVER_MS = 10**12


@dataclass(frozen=True)
class Claim:
    """A validated request for a lock."""

    name: str
    ttl: float
    wait: float
    at_least: float
    fields: Json

    @classmethod
    def parse(cls, name: str, default_ttl: float, options: LockOptions) -> Self:
        if unknown := options.keys() - LockOptions.__annotations__.keys():
            raise TypeError(f"unknown lock option: {', '.join(sorted(unknown))}")
        ttl, wait = seconds("ttl", options.get("ttl", default_ttl)), options.get("wait")
        if ttl == 0:
            raise ValueError("ttl must be positive")
        for option, count in ("permits", options.get("permits", 1)), ("take", options.get("take", 1)):
            if count < 1:  # The API would treat 0 as absent.
                raise ValueError(f"{option} must be at least 1, got {count}")
        fields = {
            "name": name,
            "mode": "shared" if options.get("shared") else "exclusive",
            "lockDelayMs": millis(seconds("lock_delay", options.get("lock_delay", 0))),
            **{key: value for key, value in options.items() if key in ("permits", "take", "value")},
        }
        at_least = seconds("at_least", options.get("at_least", 0))
        return cls(name, ttl, math.inf if wait is None else seconds("wait", wait), at_least, fields)


class Engine:
    def __init__(self, nodes: Nodes, label: str) -> None:
        self._nodes = nodes
        self._label = label
        self._sessions: set[Session] = set()
        self._waiters: set[asyncio.Task[Any]] = set()
        self._is_closed = False

    async def acquire(self, claim: Claim, worker: object = None) -> Session:
        """Waits for the lock. On failure or cancellation, it ends the session, which frees any grant or queue entry."""
        self._check_open()
        task = asyncio.current_task()
        assert task is not None
        wait_until = self._nodes.clock() + claim.wait
        deadline = wait_until + (_WAIT_GRACE if claim.wait else _REQUEST_TIMEOUT)
        self._waiters.add(task)
        try:
            while (session := await self._acquire_in_new_session(claim, wait_until, deadline)) is None:
                if self._nodes.clock() >= deadline:
                    raise Unavailable("the session expired while waiting for the lock")
        except asyncio.CancelledError:
            self._check_open()
            raise
        finally:
            self._waiters.discard(task)
        session.worker = worker
        return session

    async def _acquire_in_new_session(self, claim: Claim, wait_until: float, deadline: float) -> Session | None:
        """Opens a session and waits for the lock. Returns None if the session is lost before the lock is usable."""
        request = Request("/v1/sessions", {"ttlMs": millis(claim.ttl), "label": self._label, "notices": True})
        opened = await self._nodes.call(request, hedge_delay(claim.ttl), deadline)
        session = Session(self._nodes, claim.name, claim.ttl, opened, self._forget)
        self._sessions.add(session)
        grant = asyncio.create_task(self._wait_for_grant(session, claim, wait_until, deadline))
        try:
            await asyncio.wait([grant, session.keeper], return_when=asyncio.FIRST_COMPLETED)
            with suppress(SessionExpired):
                if grant.done():
                    token = grant.result()
                    if session.loss is None:
                        session.token = token
                        session.keep_until = self._nodes.clock() + claim.at_least
                        return session
            return None
        finally:
            if not session.token:
                grant.cancel()
                session.end()

    async def _wait_for_grant(self, session: Session, claim: Claim, wait_until: float, deadline: float) -> int:
        # If a grant's response is lost, the lock is idle until the next poll. A crashed holder costs as much time.
        poll = min(max(claim.ttl, _MIN_POLL), _MAX_POLL)

        def request() -> Request:
            left = max(wait_until - self._nodes.clock(), 0.001) if claim.wait else 0
            wait = {"waitMs": _FOREVER_MS, "pollMs": millis(poll)} if left > poll else {"waitMs": millis(left)}
            body = {**claim.fields, **wait, "session": session.id}
            return Request("/v1/locks/acquire", body, blocks=min(left, poll))

        if claim.at_least:
            await session.check_can_keep(claim.at_least, deadline)
        while (reply := await self._nodes.call(request, hedge_delay(claim.ttl), deadline)).status == 202:
            pass
        return int(reply.body["token"])

    async def holders(self, name: str) -> list[Holder]:
        self._check_open()
        request = Request("/v1/lock", {"name": name}, method="GET", expect="holders")
        reply = await self._nodes.call(request, deadline=self._nodes.clock() + _REQUEST_TIMEOUT)
        return [Holder._parse(holder) for holder in reply.body["holders"]]

    async def renew_all(self) -> None:
        await asyncio.gather(*(session.renew() for session in self._sessions if session.loss is None))

    async def close(self, worker: object = None, timeout: float | None = None) -> None:
        """Marks all locks as lost, and waits for their work to end, except for the work of the calling `worker`."""
        self._is_closed = True
        for session in self._sessions:
            session.stop(LossReason.CLOSED)
        for waiter in self._waiters:
            waiter.cancel()
        with suppress(TimeoutError):
            async with asyncio.timeout(timeout):
                others = [s for s in self._sessions if s.worker is None or s.worker != worker or s.is_ending]
                await asyncio.gather(*(session.drain() for session in others))
        if not self._is_releasing:
            await self._nodes.transport.close()

    @property
    def _is_releasing(self) -> bool:
        return any(session.is_ending for session in self._sessions)

    def _forget(self, session: Session) -> None:
        self._sessions.discard(session)
        if self._is_closed and not self._is_releasing:
            spawn(self._nodes.transport.close())

    def _check_open(self) -> None:
        if self._is_closed:
            raise ClientClosed("the client is closed") from None
