"""An in-memory model of the part of the HTTP API that the client uses. It runs on the background loop."""

import asyncio
import itertools
from dataclasses import dataclass, field
from typing import Any

from ._transport import Request, Response
from ._types import Json


@dataclass
class _Session:
    label: str
    claim: Json = field(default_factory=dict)
    token: int = 0
    notice: Json | None = None
    is_kept: bool = False
    decided: asyncio.Event = field(default_factory=asyncio.Event)


class MemoryServer:
    """Implements `Transport`. A session never expires by itself, so there is no lock delay."""

    def __init__(self) -> None:
        self._sessions: dict[str, _Session] = {}
        self._queues: dict[str, list[_Session]] = {}
        """By lock name: the holders, followed by the waiters."""
        self._ids = itertools.count(1)
        self._tokens = itertools.count(1)

    async def send(self, node: str, request: Request) -> Response:
        body = request.body
        if request.path == "/v1/lock":
            return Response(200, {"holders": self.holders(body["name"])})
        if request.path == "/v1/sessions":
            session_id = f"session-{next(self._ids)}"
            self._sessions[session_id] = _Session(body["label"])
            return _success(201, session=session_id)
        session = self._sessions.get(body["session"])
        if request.path == "/v1/sessions/end":
            if session is not None:
                self._end(session)
            return Response(204, {})
        if session is None or session.is_kept:
            return _problem(404, "session-expired")
        if request.path == "/v1/sessions/renew":
            return self._renew(session, body)
        return await self._acquire(session, body)

    async def close(self) -> None:
        pass

    def holders(self, name: str) -> list[Json]:
        return [{"label": s.label, "token": s.token, "value": s.claim.get("value")} for s in self._holders(name)]

    def waiters(self, name: str) -> int:
        return len(self._queues.get(name, [])) - len(self._holders(name))

    def expire(self, name: str) -> None:
        for session in self._holders(name):
            self._end(session)

    def revoke(self, name: str, within: float, by: str, reason: str | None) -> None:
        for session in self._holders(name):
            session.notice = {"by": by, "reason": reason, "endsInMs": within * 1000}
            if within == 0 or session.is_kept:
                self._dequeue(session)
            else:
                asyncio.get_running_loop().call_later(within, self._dequeue, session)

    def _holders(self, name: str) -> list[_Session]:
        return [session for session in self._queues.get(name, []) if session.token]

    def _renew(self, session: _Session, body: Json) -> Response:
        if body.get("leaves"):
            session.is_kept = session.notice is None
            asyncio.get_running_loop().call_later(body["ttlMs"] / 1000, self._end, session)
        return _success(200, notices=[session.notice] if session.notice else [])

    async def _acquire(self, session: _Session, body: Json) -> Response:
        name = body["name"]
        queue = self._queues.setdefault(name, [])
        if queue and queue[0].claim.get("permits", 1) != body.get("permits", 1):
            return _problem(409, "mode-conflict")
        if not session.claim:
            session.claim = body
            queue.append(session)
            self._grant(name)
        if not session.token and body["waitMs"] == 0:
            self._dequeue(session)
            return _problem(409, "lock-held", holders=self.holders(name))
        try:
            async with asyncio.timeout(body["pollMs" if "pollMs" in body else "waitMs"] / 1000):
                await session.decided.wait()
        except TimeoutError:
            if "pollMs" in body:
                return _success(202)
            self._dequeue(session)
            return _problem(409, "wait-timeout")
        return _success(200, token=session.token) if session.token else _problem(404, "session-expired")

    def _grant(self, name: str) -> None:
        """Grants the lock to the longest prefix of the queue whose claims are compatible."""
        claims: list[Json] = []
        for session in self._queues[name]:
            claims.append(session.claim)
            all_shared = all(claim["mode"] == "shared" for claim in claims)
            if not all_shared and sum(claim.get("take", 1) for claim in claims) > session.claim.get("permits", 1):
                return
            session.token = session.token or next(self._tokens)
            session.decided.set()

    def _dequeue(self, session: _Session) -> None:
        if session.claim:
            name = session.claim["name"]
            self._queues[name] = [other for other in self._queues[name] if other is not session]
            self._grant(name)

    def _end(self, session: _Session) -> None:
        self._sessions = {key: other for key, other in self._sessions.items() if other is not session}
        self._dequeue(session)
        session.decided.set()


def _success(status: int, **fields: Any) -> Response:
    return Response(status, {"expiresInMs": 0, **fields})


def _problem(status: int, kind: str, **fields: Any) -> Response:
    return Response(status, {"type": f"/problems/{kind}", **fields})
