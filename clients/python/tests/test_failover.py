"""Retries, failover and waits, in virtual time."""

import asyncio

import pytest

from holdfast import Unavailable, WaitTimeout
from holdfast._transport import Response

from simulation import Simulation, simulated


@simulated
async def test_frozen_node_delays_only_the_first_acquire(sim: Simulation) -> None:
    sim.frozen = {"a"}
    await sim.acquire("first")
    assert sim.now() == pytest.approx(1)
    await sim.acquire("second")
    assert sim.now() == pytest.approx(1)


@pytest.mark.parametrize(("status", "kind"), [(429, "overloaded"), (503, "no-leader"), (504, "outcome-unknown")])
@simulated
async def test_transient_problem_is_retried_at_the_next_node(sim: Simulation, status: int, kind: str) -> None:
    sim.responses = {"a": Response(status, {"type": f"/problems/{kind}"})}
    sim.down = {"b"}
    await sim.acquire()
    assert [sent.node for sent in sim.sent] == ["a", "b", "c", "c"]
    assert sim.now() == 0


@simulated
async def test_slow_response_is_used_although_other_nodes_are_being_tried(sim: Simulation) -> None:
    sim.latency = 2.5
    await sim.acquire()
    assert sim.now() == pytest.approx(5)


@simulated
async def test_outage_raises_unavailable_with_node_errors(sim: Simulation, caplog: pytest.LogCaptureFixture) -> None:
    sim.down, sim.frozen = {"a", "b"}, {"c"}
    with pytest.raises(Unavailable, match=r"a \(connection refused\), b \(connection refused\), c \(no response\)"):
        await sim.acquire(wait=0)
    assert sim.now() == pytest.approx(10)
    assert len(caplog.records) == 1


@simulated
async def test_retries_back_off_and_attempts_in_flight_are_limited(sim: Simulation) -> None:
    sim.down = {"a", "b", "c"}
    acquiring = asyncio.create_task(sim.acquire())
    await asyncio.sleep(60)
    assert 150 < len(sim.sent) < 400
    sim.down, sim.frozen, sim.sent = set(), sim.down, []
    await asyncio.sleep(60)
    assert len(sim.sent) - len(sim.abandoned) == 6
    acquiring.cancel()


@simulated
async def test_grant_with_unknown_outcome_is_released(sim: Simulation) -> None:
    holder = await sim.acquire()
    waiter = asyncio.create_task(sim.acquire(wait=1))
    await asyncio.sleep(0.5)
    sim.frozen = {"a", "b", "c"}
    sim.server.expire("lock")
    with pytest.raises(Unavailable):
        await waiter
    assert [held["token"] for held in sim.server.holders("lock")] == [holder.token + 1]
    sim.frozen = set()
    await asyncio.sleep(2)
    assert sim.server.holders("lock") == []


@simulated
async def test_wait_that_spans_several_polls_times_out_on_time(sim: Simulation) -> None:
    await sim.acquire()
    with pytest.raises(WaitTimeout):
        await sim.acquire(wait=100)
    assert sim.now() == pytest.approx(100, abs=0.01)
    assert len(sim.requests("/acquire")) == 1 + 4


@simulated
async def test_waiter_follows_a_failover_and_keeps_its_old_request_open(sim: Simulation) -> None:
    await sim.acquire()
    waiter = asyncio.create_task(sim.acquire())
    await asyncio.sleep(1)
    sim.frozen = {"a"}
    await asyncio.sleep(11)  # A renewal is due at 10, and fails over at 11.
    assert [sent.node for sent in sim.requests("/acquire")] == ["a", "a", "b"]
    assert all(sent.request.path.endswith("/renew") for sent in sim.abandoned)
    waiter.cancel()


@simulated
async def test_202_response_to_an_older_attempt_does_not_cancel_the_newer_attempt(sim: Simulation) -> None:
    await sim.acquire(ttl=3000)
    waiter = asyncio.create_task(sim.acquire(ttl=3000))
    await asyncio.sleep(29)
    sim.latency = 1.5  # The poll ends at 30, the next attempt starts at 31, and the response arrives at 31.5.
    await asyncio.sleep(5)
    assert sim.abandoned == []
    waiter.cancel()


@simulated
async def test_waiter_opens_a_new_session_when_its_session_expires(sim: Simulation) -> None:
    holder = await sim.acquire(ttl=3000)
    waiter = asyncio.create_task(sim.acquire(ttl=30))
    await asyncio.sleep(1)
    sim.suspended = 60
    await holder.release(keep=False)
    session = await waiter
    assert session.loss is None
    assert len(sim.requests("/sessions")) == 3
