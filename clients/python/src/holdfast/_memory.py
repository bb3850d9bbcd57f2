"""An in-memory model of the part of the HTTP API that the client uses. It runs on the I/O loop."""

import asyncio
import itertools
import math
import time
from collections import defaultdict, deque
from dataclasses import dataclass, field
from typing import Any

from ._latch import Latch
from ._runtime import now
from ._transport import RENEW, RENEW_MANY, RUN_KEYS_API, Address, Node, Request, Response
from ._types import Json, LockEvent

_EVENTS_KEPT, _KEYS_KEPT = 10_000, 256
_IDLE_EVENT_INTERVAL = 15.0


@dataclass(eq=False)
class _Session:
    id: str
    label: str
    ttl: float
    expires_at: float = math.inf
    expiry: asyncio.TimerHandle | None = None
    is_kept: bool = False
    claims: dict[str, _Claim] = field(default_factory=dict)
    revoked: dict[int, _Claim] = field(default_factory=dict)
    """By token: the grants that renewals report until they are released."""
    last_released: tuple[str, int] | None = None
    seq_done: int = 0
    requests: dict[int, object] = field(default_factory=dict)
    """By sequence number: the claim of an acquire, or the name and token of a release."""

    def is_stale(self, body: Json) -> bool:
        """Whether the request's sequence number is done. Otherwise, applies its `seqDone`."""
        seq_done = max(self.seq_done, body.get("seqDone", 0))
        if body.get("seq", math.inf) <= seq_done:
            return True
        self.seq_done, self.requests = seq_done, {seq: each for seq, each in self.requests.items() if seq > seq_done}
        return False


@dataclass(eq=False)
class _Claim:
    """A holder or a waiter."""

    session: _Session
    name: str
    fields: Json
    token: int = 0
    rejection: str | None = None
    """The type of the problem with which the wait has ended."""
    holding: list[Json] = field(default_factory=list)
    notice: Json = field(default_factory=dict)
    ends_at: float = math.inf
    """When the wait or the grant ends, regardless of renewals."""
    timer: asyncio.TimerHandle | None = None
    response: Latch[Response] = field(default_factory=Latch)
    """The response to the latest request."""

    @property
    def is_active(self) -> bool:
        return self.session.claims.get(self.name) is self


class MemoryServer:
    """Implements `Transport`."""

    def __init__(self) -> None:
        self._sessions: dict[str, _Session] = {}
        self._queues: dict[str, list[_Claim]] = {}
        """By lock name: the holders, followed by the waiters."""
        self._completions: defaultdict[str, deque[Json]] = defaultdict(lambda: deque(maxlen=_KEYS_KEPT))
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
            case "/v1/losses":
                return _success(204)
            case "/v1/lock":
                return _success(200, holders=self.holders(body["name"]))
            case "/v1/locks/check":
                return _success(200, valid=any(held.token == body["token"] for held in self._holders(body["name"])))
            case "/v1/events":
                return Response(200, {}, RUN_KEYS_API, events=_Watcher(self._log, body))
            case "/v1/sessions":
                session = _Session(f"session-{next(self._ids)}", body["label"], body["ttlMs"] / 1000)
                self._sessions[session.id] = session
                self._extend(session)
                return _success(201, session=session.id, expiresInMs=body["ttlMs"])
            case "/v1/sessions/end":
                if body["session"] in self._sessions:
                    self._end(self._sessions[body["session"]], "session-ended")
                return _success(204)
            case path if path == RENEW:
                return self._renew(body)
            case path if path == RENEW_MANY:
                return _success(200, results=[self._renew(item).body for item in body["sessions"]])
            case "/v1/locks/release" if body.get("complete"):
                return self._complete(body)
            case "/v1/locks/release":
                return self._release(body)
            case _:
                return await self._acquire(body)

    def reset(self, node: Node) -> None:
        pass

    def close(self) -> None:
        pass

    def holders(self, name: str) -> list[Json]:
        return [
            {"label": held.session.label, "token": held.token, "value": held.fields.get("value")}
            for held in self._holders(name)
        ]

    def waiters(self, name: str) -> int:
        return len(self._queues.get(name, [])) - len(self._holders(name))

    def expire(self, name: str) -> None:
        for held in self._holders(name):
            self._end(held.session, "session-expired")

    def revoke(self, name: str, within: float, by: str, reason: str | None) -> None:
        for held in self._holders(name):
            grace = 0 if held.session.is_kept else within
            if now() + grace < held.ends_at:
                held.notice, held.session.revoked[held.token] = {"by": by, "reason": reason}, held
                self._publish("notice", held, **held.notice, endsInMs=grace * 1000)
                self._end_after(held, grace, "freed")

    def _holders(self, name: str) -> list[_Claim]:
        return [claim for claim in self._queues.get(name, []) if claim.token]

    def _extend(self, session: _Session) -> None:
        if session.expiry is not None:
            session.expiry.cancel()
        reason = "session-ended" if session.is_kept else "session-expired"
        session.expires_at = now() + session.ttl
        session.expiry = asyncio.get_running_loop().call_at(session.expires_at, self._end, session, reason)

    def _renew(self, body: Json) -> Response:
        if (session := self._sessions.get(body["session"])) is None or (session.is_kept and not body.get("leaves")):
            return _problem(404, "session-expired")
        if not session.is_kept:
            if "ttlMs" in body and not session.is_stale(body):
                session.ttl, session.is_kept = body["ttlMs"] / 1000, body.get("leaves", False)
            self._extend(session)
        if session.is_kept and not any(claim.token for claim in session.claims.values()):
            self._end(session, "session-ended")
            return _problem(404, "session-expired")
        notices = [
            {**held.notice, "lock": held.name, "token": held.token, "endsInMs": _millis_until(held.ends_at)}
            for held in session.revoked.values()
        ]
        return _success(200, expiresInMs=_millis_until(session.expires_at), notices=notices)

    def _release(self, body: Json) -> Response:
        if (session := self._sessions.get(body["session"])) is None:
            return _problem(409, "not-holder")
        grant = body["name"], body["token"]
        if session.is_stale(body) or session.requests.setdefault(body["seq"], grant) != grant:
            return _problem(409, "request-stale")
        session.revoked.pop(body["token"], None)
        if (held := session.claims.get(body["name"])) is not None and held.token == body["token"]:
            session.last_released = grant
            if body.get("complete") and "runKey" in held.fields:
                self._record(held)
            self._dequeue(held, "released")
        return _success(200, released=True) if session.last_released == grant else _problem(409, "not-holder")

    def _complete(self, body: Json) -> Response:
        response = self._release(body)
        is_complete = self._completion(body["name"], "token", body["token"]) is not None
        return (
            _success(200, released=True, completed=is_complete) if is_complete or response.status == 200 else response
        )

    def _record(self, held: _Claim) -> None:
        """Completes the holder's key, and responds to the waiters with that key."""
        key, time_ms = held.fields["runKey"], round(time.time() * 1000)
        record = {"runKey": key, "token": held.token, "label": held.session.label, "completedAtMs": time_ms}
        self._completions[held.name].append(record)
        for waiter in [each for each in self._queues[held.name][1:] if each.fields.get("runKey") == key]:
            self._dequeue(waiter, "already-done", "already-done")

    def _completion(self, name: str, field: str, value: object) -> Json | None:
        return next((record for record in self._completions.get(name, ()) if record[field] == value), None)

    def _already_done(self, acquire: Json) -> Response:
        return _problem(409, "already-done", **self._completion(acquire["name"], "runKey", acquire["runKey"]) or {})

    async def _acquire(self, body: Json) -> Response:
        is_done = "runKey" in body and self._completion(body["name"], "runKey", body["runKey"]) is not None
        if (session := self._sessions.get(body["session"])) is None or session.is_kept:
            return self._already_done(body) if is_done else _problem(404, "session-expired")
        name, seq = body["name"], body.get("seq", 0)
        claim = session.requests.get(seq) or session.claims.get(name) or _Claim(session, name, body)
        if session.is_stale(body) or not isinstance(claim, _Claim) or claim.name != name:
            return _problem(409, "request-stale")
        if seq not in session.requests:
            if is_done or claim.fields.get("runKey") != body.get("runKey"):
                claim = _Claim(session, name, body, rejection="already-done" if is_done else "mode-conflict")
            elif not claim.is_active:
                self._enqueue(claim)
        if seq:
            session.requests[seq] = claim
        return self._outcome(claim) if claim.token or claim.rejection else await self._wait(claim, body)

    def _enqueue(self, claim: _Claim) -> None:
        queue = self._queues.setdefault(claim.name, [])
        if queue and queue[0].fields.get("permits", 1) != claim.fields.get("permits", 1):
            claim.rejection = "mode-conflict"
            return
        queue.append(claim)
        claim.session.claims[claim.name] = claim
        self._grant(claim.name)
        if not claim.token and claim.fields["waitMs"]:
            self._publish("queued", claim)

    async def _wait(self, claim: _Claim, body: Json) -> Response:
        claim.response.set(_problem(504, "outcome-unknown"))
        response = claim.response = Latch()
        claim.holding = body.get("holding", claim.holding)
        if body["waitMs"] == 0:
            self._dequeue(claim, "withdrawn", "lock-held")
            return self._outcome(claim)
        if "holding" in body and (circle := self._circle(claim)):
            self._dequeue(claim, "withdrawn", "deadlock")
            return _problem(409, "deadlock", circle=circle)
        self._end_after(claim, math.inf if "pollMs" in body else body["waitMs"] / 1000, "timeout")
        await response.wait_async(body["pollMs"] / 1000 if "pollMs" in body else None)
        return response.value or _success(202, expiresInMs=_millis_until(claim.session.expires_at))

    def _outcome(self, claim: _Claim) -> Response:
        if claim.rejection == "lock-held":
            return _problem(409, claim.rejection, holders=self.holders(claim.name))
        if claim.rejection == "already-done":
            return self._already_done(claim.fields)
        if claim.rejection is not None:
            return _problem(404 if claim.rejection == "session-expired" else 409, claim.rejection)
        hold = {"holdEndsInMs": _millis_until(claim.ends_at)} if claim.is_active and claim.ends_at < math.inf else {}
        left = _millis_until(min(claim.session.expires_at, claim.ends_at))
        return _success(200, token=claim.token, expiresInMs=left, **hold)

    def _grant(self, name: str) -> None:
        """Grants the lock to the longest prefix of the queue whose claims are compatible."""
        queue = self._queues.get(name, [])
        for index, claim in enumerate(queue):
            if claim.token:
                continue
            if not _are_compatible(queue[: index + 1]):
                return
            claim.token = next(self._tokens)
            self._end_after(claim, claim.fields.get("maxHoldMs", math.inf) / 1000, "max-hold")
            claim.response.set(self._outcome(claim))
            self._publish("granted", claim)

    def _circle(self, waiter: _Claim) -> list[Json]:
        """Returns the holders that block a deadlocked waiter, or nothing if the waiter can still get its lock."""
        stuck = [claim for queue in self._queues.values() for claim in queue if not claim.token]
        while waiter in stuck:
            tokens = {held["token"] for claim in stuck for held in claim.holding}
            blockers: dict[str, list[_Claim]] = {}
            still_stuck = []
            for claim in stuck:
                kept = [held for held in self._holders(claim.name) if held.token in tokens and not held.notice]
                if claim.name in blockers or not _are_compatible([*kept, claim]):
                    blockers[claim.name] = kept
                    still_stuck.append(claim)
            if still_stuck == stuck:
                holders = itertools.chain(*blockers.values())
                return [{"name": held.name, "label": held.session.label, "token": held.token} for held in holders]
            stuck = still_stuck
        return []

    def _end_after(self, claim: _Claim, delay: float, reason: str) -> None:
        """Replaces the deadline of a wait or a grant."""
        if claim.timer is not None:
            claim.timer.cancel()
        claim.ends_at = now() + delay
        if delay == 0:
            self._dequeue(claim, reason)
        elif delay < math.inf:
            claim.timer = asyncio.get_running_loop().call_at(claim.ends_at, self._dequeue, claim, reason)

    def _dequeue(self, claim: _Claim, reason: str, rejection: str = "wait-timeout") -> None:
        session, queue = claim.session, self._queues[claim.name]
        del session.claims[claim.name]
        queue.remove(claim)
        if not queue:
            del self._queues[claim.name]
        if claim.timer is not None:
            claim.timer.cancel()
        claim.ends_at = now()
        if claim.token:
            self._publish("released" if reason in ("released", "session-ended") else "expired", claim, reason=reason)
        else:
            claim.rejection = rejection
            claim.response.set(self._outcome(claim))
            if claim.fields["waitMs"]:
                self._publish("left", claim, reason=reason)
        self._grant(claim.name)
        if session.is_kept and not session.claims:
            self._end(session, reason)

    def _end(self, session: _Session, reason: str) -> None:
        self._sessions.pop(session.id, None)
        if session.expiry is not None:
            session.expiry.cancel()
        for claim in list(session.claims.values()):
            self._dequeue(claim, reason, "session-expired")

    def _publish(self, kind: str, claim: _Claim, **fields: Any) -> None:
        data = {"name": claim.name, "mode": claim.fields["mode"], "label": claim.session.label}
        token = {"token": claim.token} if claim.token else {}
        self._log.append(kind, {**data, "queueLength": self.waiters(claim.name), **token, **fields})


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


def _are_compatible(claims: list[_Claim]) -> bool:
    taken = sum(claim.fields.get("take", 1) for claim in claims)
    return all(claim.fields["mode"] == "shared" for claim in claims) or taken <= claims[-1].fields.get("permits", 1)


def _millis_until(when: float) -> int:
    return max(0, round((when - now()) * 1000))


def _success(status: int, **fields: Any) -> Response:
    return Response(status, fields, RUN_KEYS_API)


def _problem(status: int, kind: str, **fields: Any) -> Response:
    return Response(status, {"type": f"/problems/{kind}", "status": status, **fields}, RUN_KEYS_API)
