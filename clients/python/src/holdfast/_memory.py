"""An in-memory model of the part of the HTTP API that the client uses. It runs on the I/O loop."""

import asyncio
import itertools
import math
from collections import deque
from dataclasses import dataclass, field
from typing import Any

from ._http import Address
from ._latch import Latch
from ._runtime import now
from ._transport import RENEW, RENEW_MANY, Node, Request, Response
from ._types import Json, LockEvent

_API = 4
_EVENTS_KEPT = 10_000
_IDLE_EVENT_INTERVAL = 15.0


@dataclass(eq=False)
class _Session:
    id: str
    label: str
    ttl: float
    expiry: asyncio.TimerHandle | None = None
    claim: Json = field(default_factory=dict)
    token: int = 0
    hold_ends_at: float = math.inf
    hold_timer: asyncio.TimerHandle | None = None
    notice: Json | None = None
    is_kept: bool = False
    decided: Latch[bool] = field(default_factory=Latch)


class MemoryServer:
    """Implements `Transport`."""

    def __init__(self) -> None:
        self._sessions: dict[str, _Session] = {}
        self._queues: dict[str, list[_Session]] = {}
        """By lock name: the holders, followed by the waiters."""
        self._log = _EventLog()
        self._ids = itertools.count(1)
        self._tokens = itertools.count(1)

    async def resolve(self, url: str) -> list[Address]:
        return [Address(0, (url,))]

    async def send(self, node: Node, request: Request) -> Response:
        body = request.body
        match request.path:
            case "/readyz":
                return _success(200, ready=True)
            case "/v1/lock":
                return _success(200, holders=self.holders(body["name"]))
            case "/v1/locks/check":
                return _success(200, valid=any(held.token == body["token"] for held in self._holders(body["name"])))
            case "/v1/events":
                return Response(200, {}, _API, events=_Watcher(self._log, body))
            case "/v1/sessions":
                session = _Session(f"session-{next(self._ids)}", body["label"], body["ttlMs"] / 1000)
                self._sessions[session.id] = session
                self._extend(session)
                return _success(201, session=session.id)
            case "/v1/sessions/end":
                if body["session"] in self._sessions:
                    self._end(self._sessions[body["session"]], "session-ended")
                return _success(204)
            case path if path == RENEW:
                return self._renew(body)
            case path if path == RENEW_MANY:
                return _success(200, results=[self._renew(item).body for item in body["sessions"]])
            case _:
                return await self._acquire(body)

    def reset(self, node: Node) -> None:
        pass

    def close(self) -> None:
        pass

    def holders(self, name: str) -> list[Json]:
        return [{"label": s.label, "token": s.token, "value": s.claim.get("value")} for s in self._holders(name)]

    def waiters(self, name: str) -> int:
        return len(self._queues.get(name, [])) - len(self._holders(name))

    def expire(self, name: str) -> None:
        for session in self._holders(name):
            self._end(session, "session-expired")

    def revoke(self, name: str, within: float, by: str, reason: str | None) -> None:
        for session in self._holders(name):
            session.notice = {"by": by, "reason": reason, "endsInMs": within * 1000}
            self._publish("notice", session, **session.notice)
            if within == 0 or session.is_kept:
                self._dequeue(session, "freed")
            else:
                asyncio.get_running_loop().call_later(within, self._dequeue, session, "freed")

    def _holders(self, name: str) -> list[_Session]:
        return [session for session in self._queues.get(name, []) if session.token]

    def _extend(self, session: _Session) -> None:
        if session.expiry is not None:
            session.expiry.cancel()
        reason = "session-ended" if session.is_kept else "session-expired"
        session.expiry = asyncio.get_running_loop().call_later(session.ttl, self._end, session, reason)

    def _renew(self, body: Json) -> Response:
        if (session := self._sessions.get(body["session"])) is None or session.is_kept:
            return _problem(404, "session-expired")
        if body.get("leaves"):
            session.is_kept, session.ttl = session.notice is None, body["ttlMs"] / 1000
        self._extend(session)
        return _success(200, notices=[session.notice] if session.notice else [])

    async def _acquire(self, body: Json) -> Response:
        if (session := self._sessions.get(body["session"])) is None or session.is_kept:
            return _problem(404, "session-expired")
        name = body["name"]
        if name in self._queues and self._queues[name][0].claim.get("permits", 1) != body.get("permits", 1):
            return _problem(409, "mode-conflict")
        is_new, session.claim = not session.claim, body
        if is_new:
            self._queues.setdefault(name, []).append(session)
            self._grant(name)
        if not session.token:
            if body["waitMs"] == 0:
                self._remove(session)
                return _problem(409, "lock-held", holders=self.holders(name))
            if is_new:
                self._publish("queued", session)
            if body.get("holding") and (circle := self._circle(session)):
                self._dequeue(session, "withdrawn")
                return _problem(409, "deadlock", circle=circle)
            await session.decided.wait_async(body["pollMs" if "pollMs" in body else "waitMs"] / 1000)
        if session.token:
            left = max(0, session.hold_ends_at - now()) * 1000
            hold = {} if left == math.inf else {"holdEndsInMs": left}
            return _success(200, token=session.token, expiresInMs=session.ttl * 1000, **hold)
        if session.decided.value:
            return _problem(404, "session-expired")
        if "pollMs" in body:
            return _success(202)
        self._dequeue(session, "timeout")
        return _problem(409, "wait-timeout")

    def _grant(self, name: str) -> None:
        """Grants the lock to the longest prefix of the queue whose claims are compatible."""
        queue = self._queues.get(name, [])
        for index, session in enumerate(queue):
            if session.token:
                continue
            if not _are_compatible(queue[: index + 1]):
                return
            session.token = next(self._tokens)
            if "maxHoldMs" in session.claim:
                session.hold_ends_at = now() + session.claim["maxHoldMs"] / 1000
                loop = asyncio.get_running_loop()
                session.hold_timer = loop.call_at(session.hold_ends_at, self._dequeue, session, "max-hold")
            session.decided.set(True)
            self._publish("granted", session)

    def _circle(self, waiter: _Session) -> list[Json]:
        """Returns the holders that block a deadlocked waiter, or nothing if the waiter can still get its lock."""
        stuck = {session for queue in self._queues.values() for session in queue if not session.token}
        while waiter in stuck:
            tokens = {held["token"] for session in stuck for held in session.claim.get("holding", [])}
            queues = [[s for s in queue if s.token in tokens or s in stuck] for queue in self._queues.values()]
            unblocked = {s for q in queues for i, s in enumerate(q) if s in stuck and _are_compatible(q[: i + 1])}
            if not unblocked:
                holders = [session for queue in queues if queue and queue[-1] in stuck for session in queue]
                return [{"name": s.claim["name"], "label": s.label, "token": s.token} for s in holders if s.token]
            stuck -= unblocked
        return []

    def _remove(self, session: _Session) -> None:
        name = session.claim["name"]
        self._queues[name].remove(session)
        if not self._queues[name]:
            del self._queues[name]

    def _dequeue(self, session: _Session, reason: str) -> None:
        if session in self._queues.get(session.claim.get("name", ""), []):
            self._remove(session)
            kind = "left" if not session.token else "released" if reason == "session-ended" else "expired"
            self._publish(kind, session, reason=reason)
            self._grant(session.claim["name"])

    def _end(self, session: _Session, reason: str) -> None:
        del self._sessions[session.id]
        for timer in session.expiry, session.hold_timer:
            if timer is not None:
                timer.cancel()
        self._dequeue(session, reason)
        session.decided.set(True)

    def _publish(self, kind: str, session: _Session, **fields: Any) -> None:
        name, token = session.claim["name"], {"token": session.token} if session.token else {}
        data = {"name": name, "mode": session.claim["mode"], "label": session.label, "queueLength": self.waiters(name)}
        self._log.append(kind, {**data, **token, **fields})


class _EventLog:
    def __init__(self) -> None:
        self.events: deque[LockEvent] = deque(maxlen=_EVENTS_KEPT)
        self.last_id = 0
        self.appended: Latch[bool] = Latch()

    def append(self, kind: str, data: Json) -> None:
        self.last_id += 1
        self.events.append(LockEvent(f"{self.last_id}.0", kind, data))
        appended, self.appended = self.appended, Latch()
        appended.set(True)


class _Watcher:
    """Implements `EventStream`."""

    def __init__(self, log: _EventLog, query: Json) -> None:
        self._log = log
        self._prefix = query.get("prefix", "")
        self._position = int(float(query.get("lastEventId", log.last_id)))
        self._idle_until = -math.inf

    async def read(self) -> LockEvent:
        while now() < self._idle_until:
            behind = self._log.last_id - self._position
            if behind == 0:
                await self._log.appended.wait_async(self._idle_until - now())
            elif behind > len(self._log.events):
                after, self._position = self._position, self._log.last_id
                return LockEvent(f"{self._position}.0", "gap", {"after": f"{after}.0", "reason": "forgotten"})
            else:
                self._position += 1
                if (event := self._log.events[-behind]).data["name"].startswith(self._prefix):
                    return event
        self._idle_until = now() + _IDLE_EVENT_INTERVAL
        return LockEvent(f"{self._position}.0", "at", {})

    def close(self) -> None:
        pass


def _are_compatible(sessions: list[_Session]) -> bool:
    claims = [session.claim for session in sessions]
    taken = sum(claim.get("take", 1) for claim in claims)
    return all(claim["mode"] == "shared" for claim in claims) or taken <= claims[-1].get("permits", 1)


def _success(status: int, **fields: Any) -> Response:
    return Response(status, {"expiresInMs": 0, **fields}, _API)


def _problem(status: int, kind: str, **fields: Any) -> Response:
    return Response(status, {"type": f"/problems/{kind}", "status": status, **fields}, _API)
