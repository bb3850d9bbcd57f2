"""Every lease rule, in virtual time and in each variation.

A rule runs over both transports, with one lock and with many, with and without a wait, and with late, retried and
partly failed responses. After each step, the cluster must still grant every lock that counts as held.
"""

import asyncio
import itertools
import math
from collections import defaultdict
from typing import Unpack

import pytest

from holdfast import LockOptions, LossReason
from holdfast._runtime import now
from holdfast._session import Session
from holdfast._transport import RENEW, RENEW_MANY, Node, Request, Response

from network import Network
from simulation import Simulation, rejected, simulated

TTL, LEASE = 6, 5.4
LATE = 0.77
"""The delay of a late response, which exceeds the safety margin of a lease."""
VARIATIONS = list(itertools.product(["sim", "net"], ["prompt", "late", "retried", "partly failed"], [1, 4], [0, 7]))


class Holder:
    """A client that acquires its locks under the conditions of one variation."""

    def __init__(self, client: Simulation | Network, responses: str, count: int, wait: float) -> None:
        self.client, self.server, self.wait = client, client.server, wait
        self.confirmed: dict[str, list[float]] = defaultdict(list)
        """By session: when each successful renewal was sent."""
        self.delivers = asyncio.Event()
        self.delivers.set()
        self._responses, self._count, self._apply = responses, count, client.server.send
        self._failed_at: dict[object, float] = {}

    async def acquire(self, **options: Unpack[LockOptions]) -> None:
        names = [f"lock-{index}" for index in range(self._count)]
        for name in names if self.wait else []:
            opened = await self._apply(Node(""), Request("/v1/sessions", {"label": "other", "ttlMs": self.wait * 1000}))
            await self._apply(
                Node(""), Request("/v1/locks/acquire", {**opened.body, "name": name, "mode": "exclusive"})
            )
        options.update({"ttl": TTL, "wait": None})
        self.locks = await asyncio.gather(*(self.client.acquire(name, **options) for name in names))
        # A test ends the affected locks, and the others must stay held.
        self.affected, self.others = self.locks[::2], self.locks[1::2]
        assert now() >= self.wait

    def granted(self) -> list[Session]:
        return [lock for lock in self.locks if any(h["token"] == lock.token for h in self.server.holders(lock.name))]

    def lost(self, reason: LossReason | None) -> list[Session]:
        return [lock for lock in self.locks if lock.loss is reason]

    def held(self) -> list[Session]:
        return self.lost(None)

    async def run(self, seconds: float) -> None:
        for _ in range(round(seconds * 8)):
            await asyncio.sleep(1 / 8)
            assert set(self.held()) <= set(self.granted())

    async def respond(self, node: Node, request: Request) -> Response:
        if request.path == RENEW_MANY:
            renewals = (self.respond(node, Request(RENEW, item)) for item in request.body["sessions"])
            return Response(200, {"results": [result.body for result in await asyncio.gather(*renewals)]}, api=6)
        sent_at, session = now(), request.body.get("session", "")
        is_selected = session.endswith(("1", "2", "5", "6"))
        if self._responses == "partly failed" and is_selected and self._is_first_attempt((request.path, session)):
            return rejected(503, "no-leader")
        response = await self._apply(node, request)
        if self._responses == "retried" and self._is_first_attempt((request.path, session)):
            return rejected(504, "outcome-unknown")
        if self._responses == "late":
            await asyncio.sleep(LATE)
        await self.delivers.wait()
        if request.path == RENEW:
            self.confirmed[session].append(sent_at)
        return response

    def _is_first_attempt(self, key: object) -> bool:
        if is_first := now() > self._failed_at.get(key, -math.inf) + 1:
            self._failed_at[key] = now()
        return is_first


@pytest.fixture(params=VARIATIONS, ids=lambda variation: "{}, {}, {} locks, wait {}".format(*variation))
def holder(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> Holder:
    client, *conditions = request.param
    holder = Holder(request.getfixturevalue(client), *conditions)
    monkeypatch.setattr(holder.server, "send", holder.respond)
    return holder


@simulated
async def test_lease_ends_at_90_percent_of_the_ttl_after_a_successful_renewal_was_sent(holder: Holder) -> None:
    await holder.acquire()
    await holder.run(TTL)
    assert holder.held() == holder.locks
    for lock in holder.locks:
        assert pytest.approx(now() + lock.remaining - LEASE) in holder.confirmed[lock.id]


@simulated
async def test_partition_after_the_grant_ends_the_lock_before_its_session_expires(holder: Holder) -> None:
    await holder.acquire(at_least=60)
    holder.client.frozen = {"a", "b", "c"}
    await holder.run(TTL + 0.25)
    assert (holder.lost(LossReason.EXPIRED), holder.granted()) == (holder.locks, [])


@simulated
async def test_renewal_that_succeeds_after_the_lease_has_ended_revives_no_lock(holder: Holder) -> None:
    await holder.acquire()
    holder.delivers.clear()
    await holder.run(TTL / 3 + 0.25)
    assert holder.held() == holder.locks
    Simulation.suspend(max(lock.remaining for lock in holder.locks) + 0.001)
    holder.delivers.set()
    await holder.run(0.25)
    assert holder.lost(LossReason.EXPIRED) == holder.locks


@simulated
async def test_ended_session_loses_its_lock_at_the_next_renewal_and_other_locks_stay_held(holder: Holder) -> None:
    await holder.acquire()
    for lock in holder.affected:
        holder.server.expire(lock.name)
    await asyncio.sleep(TTL / 3 + LATE)
    assert holder.lost(LossReason.SESSION_ENDED) == holder.affected
    await holder.run(TTL)
    assert holder.held() == holder.others


@simulated
async def test_max_hold_counts_from_the_grant_and_ends_the_lock_before_the_cluster_does(holder: Holder) -> None:
    await holder.acquire(max_hold=6)
    await holder.run(3)
    assert holder.held() == holder.locks
    await holder.run(3.25)
    assert (holder.lost(LossReason.MAX_HOLD), holder.granted()) == (holder.locks, [])


@simulated
async def test_revoked_lock_gets_a_notice_and_is_lost_in_time_and_other_locks_stay_held(holder: Holder) -> None:
    await holder.acquire()
    for lock in holder.affected:
        holder.server.revoke(lock.name, TTL, "operator", None)
    await holder.run(TTL / 2)
    assert [lock for lock in holder.held() if lock.noticed.value] == holder.affected
    await holder.run(TTL / 2 + 0.25)
    assert (holder.lost(LossReason.FREED), holder.held()) == (holder.affected, holder.others)


@simulated
async def test_lock_without_progress_is_lost_and_expires_and_locks_with_progress_stay_held(holder: Holder) -> None:
    await holder.acquire(progress=3)
    for _ in range(3 + TTL):
        for lock in holder.others:
            lock.beat()
        await holder.run(1)
    assert holder.lost(LossReason.NO_PROGRESS) == holder.affected
    assert holder.held() == holder.granted() == holder.others


@simulated
async def test_minimum_hold_keeps_a_released_lock_beyond_its_ttl_and_then_ends(holder: Holder) -> None:
    await holder.acquire(at_least=10)
    acquired_at = now()
    await holder.run(1)
    for lock in holder.locks:
        lock.keeps = True
        lock.end()
    await asyncio.sleep(holder.wait + 9.99 - now())
    assert holder.granted() == holder.locks
    await asyncio.sleep(acquired_at + 10.01 - now())
    assert holder.granted() == []


@simulated
async def test_released_lock_becomes_free_and_other_locks_stay_held(holder: Holder) -> None:
    await holder.acquire()
    for lock in holder.affected:
        await holder.client.release(lock)
    assert (holder.lost(LossReason.RELEASED), holder.granted()) == (holder.affected, holder.others)
    await holder.run(TTL)
    assert holder.held() == holder.others
