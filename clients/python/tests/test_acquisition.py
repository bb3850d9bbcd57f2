"""The requests, deadlines and errors of an acquire, in virtual time."""

import asyncio

import pytest

from holdfast import (
    Cancelled,
    Deadlock,
    Forbidden,
    InvalidRequest,
    LockHeld,
    LockLost,
    LossReason,
    Unavailable,
    WaitTimeout,
)
from holdfast._acquisition import Caller
from holdfast._claim import Claim
from holdfast._http_transport import HttpTransport
from holdfast._runtime import now
from holdfast._stream_transport import StreamTransport
from holdfast._transport import RENEW, Request, Response

from network import Network
from simulation import ACQUIRE, END, OPEN, Simulation, rejected, simulated

NO_LEADER = rejected(503, "no-leader")


@pytest.mark.parametrize(("at_least", "checked_ms"), [(100, 100_000), (5, 30_000)])
@simulated
async def test_acquire_opens_a_session_with_notices_and_checks_its_minimum_hold(
    sim: Simulation, at_least: float, checked_ms: int
) -> None:
    session = await sim.acquire(at_least=at_least, wait=0)
    assert [sent.request.body for sent in sim.sent] == [
        {"ttlMs": 30_000, "label": "test", "notices": True},
        {"session": session.id, "ttlMs": checked_ms, "seq": 1, "seqDone": 1},
        {"session": session.id, "name": "lock", "mode": "exclusive", "lockDelayMs": 0, "waitMs": 0, "seq": 1},
    ]


@simulated
async def test_minimum_hold_above_the_limit_of_the_cluster_fails_before_the_acquire(sim: Simulation) -> None:
    sim.gateway = {RENEW: rejected(400, "invalid-request")}
    with pytest.raises(InvalidRequest, match="at_least=90000 exceeds the longest TTL"):
        await sim.acquire(at_least=90_000)
    assert sim.requests(ACQUIRE) == []


@pytest.mark.parametrize("path", [OPEN, RENEW, ACQUIRE])
@pytest.mark.parametrize(("wait", "fails_at"), [(0, 10), (1, 3)])
@simulated
async def test_outage_at_any_step_fails_2_seconds_after_the_wait_or_after_10_without_a_wait(
    sim: Simulation, path: str, wait: float, fails_at: float
) -> None:
    sim.gateway = {path: NO_LEADER}
    with pytest.raises(Unavailable):
        await sim.acquire(wait=wait, at_least=100)
    assert now() == pytest.approx(fails_at)


@pytest.mark.parametrize(("ttl", "poll_ms"), [(0.5, 1000), (20, 20_000), (100, 30_000)])
@simulated
async def test_poll_lasts_for_the_ttl_within_limits(sim: Simulation, ttl: float, poll_ms: int) -> None:
    await sim.acquire(ttl=ttl)
    assert sim.values(ACQUIRE, "pollMs") == [poll_ms]


@simulated
async def test_acquire_after_its_wait_limit_waits_for_a_millisecond(sim: Simulation) -> None:
    sim.latency = 0.05
    await sim.acquire(wait=0.01)
    assert sim.values(ACQUIRE, "waitMs") == [1]


@simulated
async def test_streamed_wait_is_sent_once_with_its_whole_limit(net: Network) -> None:
    await net.acquire(wait=0)
    with pytest.raises(WaitTimeout, match="lock 'lock' was not granted"):
        await net.acquire(wait=5, ttl=3)
    assert net.values("acquire", "waitMs") == [0, 5000]


@pytest.mark.parametrize(
    ("response", "error", "raises_at"),
    [(rejected(403, "forbidden"), Forbidden, 1 + 5), (NO_LEADER, Unavailable, 1 + 22), (None, TimeoutError, 1 + 2.5)],
    ids=["rejection", "outage", "cancellation"],
)
@simulated
async def test_failed_acquire_waits_a_limited_time_for_the_release_of_earlier_locks(
    sim: Simulation, response: Response | None, error: type[Exception], raises_at: float
) -> None:
    await sim.acquire("y")
    await asyncio.sleep(1)
    sim.gateway = {END: NO_LEADER}
    sim.script = lambda request: response if request.body.get("name") == "y" else None
    with pytest.raises(error):
        await asyncio.wait_for(sim.engine.acquire(Claim.parse("xy", 30, {"wait": 20}), Caller()), 60 if response else 2)
    assert now() == pytest.approx(raises_at)


@pytest.mark.parametrize("path", [OPEN, ACQUIRE])
@simulated
async def test_loss_of_an_earlier_lock_interrupts_each_step_of_the_next(sim: Simulation, path: str) -> None:
    sim.script = lambda request: NO_LEADER if request.path == path and sim.server.holders("x") else None
    with pytest.raises(LockLost) as lost:
        await sim.engine.acquire(Claim.parse("xy", 30, {"max_hold": 1}), Caller())
    assert lost.value.args == ("x", 1, LossReason.MAX_HOLD)
    assert now() == pytest.approx(0.9)


@pytest.mark.parametrize("name", "xy")
@simulated
async def test_loss_of_any_earlier_lock_ends_the_wait_for_a_later_one(sim: Simulation, name: str) -> None:
    await sim.acquire("z")
    asyncio.get_running_loop().call_later(1, sim.server.expire, name)
    with pytest.raises(LockLost) as lost:
        await sim.engine.acquire(Claim.parse("xyz", 6, {"wait": 60}), Caller())
    assert lost.value.name == name
    assert now() == pytest.approx(2, abs=0.1)


@simulated
async def test_wait_of_a_caller_that_is_gone_ends_within_2_seconds(sim: Simulation) -> None:
    await sim.acquire()
    with pytest.raises(Cancelled, match=r"^the caller is no longer waiting$"):
        await sim.engine.acquire(Claim.parse(["lock"], 30, {}), Caller(is_gone=lambda: now() > 1))
    assert now() == pytest.approx(2)


@simulated
async def test_waiter_that_keeps_losing_its_session_stops_at_the_deadline(sim: Simulation) -> None:
    def expire(request: Request) -> Response | None:
        if request.path != ACQUIRE:
            return None
        sim.suspend(1)
        return Response(200, {"token": 1, "expiresInMs": 0})

    sim.script = expire
    with pytest.raises(Unavailable):
        await sim.acquire(wait=1)
    assert sim.times(OPEN) == [0, 1, 2]


@simulated
async def test_session_that_expires_in_a_suspend_past_the_deadline_is_not_replaced(sim: Simulation) -> None:
    await sim.acquire(ttl=300)
    asyncio.get_running_loop().call_later(1, sim.suspend, 6)
    with pytest.raises(Unavailable, match=r"^the session expired while waiting for the lock$"):
        await sim.acquire(wait=5, ttl=3)


@simulated
async def test_grant_with_a_millisecond_left_is_accepted(sim: Simulation) -> None:
    sim.respond_once(ACQUIRE, Response(200, {"token": 7, "expiresInMs": 1}))
    assert (await sim.acquire()).token == 7


@simulated
async def test_grant_whose_max_hold_is_almost_over_is_replaced(sim: Simulation) -> None:
    sim.respond_once(ACQUIRE, Response(200, {"token": 7, "expiresInMs": 1, "holdEndsInMs": 900}))
    session = await sim.acquire(max_hold=10)
    assert session.token == 1
    assert session.remaining == pytest.approx(9)


@pytest.mark.parametrize(("wait", "error", "kind"), [(None, Deadlock, "deadlock"), (5, WaitTimeout, "wait-timeout")])
@simulated
async def test_deadlock_is_a_timeout_only_for_a_wait_with_a_limit(
    sim: Simulation, wait: float | None, error: type[Deadlock | WaitTimeout], kind: str
) -> None:
    sim.respond_once(ACQUIRE, rejected(409, "deadlock"))
    with pytest.raises(error) as raised:
        await sim.acquire(wait=wait)
    assert raised.value.problem == {"type": f"/problems/{kind}", "status": 409, "name": "lock"}


@simulated
async def test_dequeued_waiter_takes_the_next_sequence_number_unless_it_does_not_wait(sim: Simulation) -> None:
    sim.respond_once(ACQUIRE, rejected(409, "lock-held"))
    await sim.acquire()
    assert (sim.values(ACQUIRE, "seq"), sim.values(ACQUIRE, "seqDone")) == ([1, 2], [None, 1])
    with pytest.raises(LockHeld):
        await sim.acquire(wait=0)


@simulated
async def test_nested_wait_reports_its_held_locks_after_a_second(sim: Simulation) -> None:
    held, lost, busy = [await sim.acquire(name) for name in "xyz"]
    lost.stop(LossReason.EXPIRED)
    asyncio.get_running_loop().call_later(5, busy.end)
    sim.sent.clear()
    await sim.acquire("z", held, lost)
    assert sim.times(ACQUIRE) == [0, 1]
    assert sim.values(ACQUIRE, "holding") == [None, [{"name": "x", "token": held.token}]]


@pytest.mark.parametrize(("wait", "times"), [(1, [1]), (1.01, [1, 2.01])])
@simulated
async def test_grant_with_a_max_hold_is_requested_again_only_after_a_wait_of_over_5_percent(
    sim: Simulation, wait: float, times: list[float]
) -> None:
    asyncio.get_running_loop().call_later(1 + wait, (await sim.acquire()).end)
    await asyncio.sleep(1)
    await sim.acquire(max_hold=20)
    assert sim.times(ACQUIRE)[1:] == times


@simulated
async def test_slow_grant_with_a_max_hold_is_requested_again_only_once(sim: Simulation) -> None:
    sim.latency = 0.06
    await sim.acquire(max_hold=1)
    assert sim.times(ACQUIRE) == [0.06, 0.12]


@pytest.mark.parametrize(("has_other_response", "renewals"), [(False, [0.6]), (True, [])])
@simulated
async def test_waiter_renews_after_half_a_second_without_any_response(
    sim: Simulation, has_other_response: bool, renewals: list[float]
) -> None:
    asyncio.get_running_loop().call_later(3, (await sim.acquire()).end)
    waiter = asyncio.create_task(sim.acquire())
    await asyncio.sleep(0.1)
    if has_other_response:
        await sim.engine.holders("lock")
    await waiter
    assert sim.times(RENEW) == renewals


@simulated
async def test_close_does_not_wait_for_the_work_of_its_caller(sim: Simulation) -> None:
    await sim.engine.acquire(Claim.parse("x", 30, {}), Caller(worker="worker"))
    await sim.engine.close("worker")
    assert now() == 0


@pytest.mark.parametrize(("transport", "limit"), [(HttpTransport, 64), (StreamTransport, 256)])
@simulated
async def test_requests_beyond_the_limit_of_a_route_are_sent_when_earlier_ones_complete(
    net: Network, transport: type[HttpTransport], limit: int
) -> None:
    net.connect("a", transport=transport)
    session = await net.acquire()
    net.delays = {"a": 0.01}
    checks = asyncio.gather(*(net.engine.check("lock", session.token) for _ in range(limit + 1)))
    await asyncio.sleep(0.005)
    assert len(net.values("check", "name")) == limit
    assert all(await checks)
