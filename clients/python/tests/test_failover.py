"""Retries, failover and waits, in virtual time."""

import asyncio
from unittest.mock import patch

import pytest

from holdfast import Deadlock, InvalidRequest, LockEvent, Overloaded, Unavailable, WaitTimeout
from holdfast._operation import Operation
from holdfast._transport import Response
from holdfast._watch import Watch

from simulation import Simulation, simulated


@simulated
async def test_frozen_node_delays_only_the_first_acquire(sim: Simulation) -> None:
    sim.frozen = {"a"}
    await sim.acquire("first")
    assert sim.now() == pytest.approx(0.6)
    await sim.acquire("second")
    assert sim.now() == pytest.approx(0.6)


@pytest.mark.parametrize(("status", "kind"), [(503, "no-leader"), (504, "outcome-unknown")])
@simulated
async def test_transient_problem_that_repeats_is_retried_at_the_next_node(
    sim: Simulation, status: int, kind: str
) -> None:
    sim.responses = {"a": Response(status, {"type": f"/problems/{kind}"})}
    sim.down = {"b"}
    await sim.acquire()
    assert [sent.node for sent in sim.sent] == ["a", "a", "b", "c", "c"]
    assert sim.now() <= 0.05


@simulated
async def test_slow_response_is_used_although_other_nodes_are_being_tried(sim: Simulation) -> None:
    sim.latency = 2.5
    await sim.acquire()
    assert sim.now() == pytest.approx(5)


@simulated
async def test_response_arrives_although_it_is_slower_than_all_attempts_in_flight(sim: Simulation) -> None:
    sim.latency = 2.5
    await asyncio.wait_for(sim.engine._dispatcher.call(Operation("get", {"name": "lock"}), ttl=1), 3)
    assert len(sim.sent) > 6


@simulated
async def test_outage_raises_unavailable_with_node_errors(sim: Simulation, warnings: list[str]) -> None:
    sim.down, sim.frozen = {"a", "b"}, {"c"}
    with pytest.raises(Unavailable, match=r"a \(connection refused\), b \(connection refused\), c \(no response\)"):
        await sim.acquire(wait=0)
    assert sim.now() == pytest.approx(10)
    assert len(warnings) == 1


@simulated
async def test_retries_back_off_and_attempts_in_flight_are_limited(sim: Simulation) -> None:
    sim.down = {"a", "b", "c"}
    acquiring = asyncio.create_task(sim.acquire())
    await asyncio.sleep(60)
    assert 30 < len(sim.sent) < 50
    sim.down, sim.frozen, sim.sent = set(), sim.down, []
    await asyncio.sleep(60)
    assert len(sim.sent) - len(sim.abandoned) <= 6 < len(sim.sent)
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
    await asyncio.sleep(11)  # A renewal is due at 10, and fails over at 10.6.
    assert [sent.node for sent in sim.requests("/acquire")] == ["a", "a", "b"]
    assert all("/renew" in sent.request.path for sent in sim.abandoned)
    waiter.cancel()


@simulated
async def test_202_response_to_an_older_attempt_does_not_cancel_the_newer_attempt(sim: Simulation) -> None:
    await sim.acquire(ttl=3000)
    waiter = asyncio.create_task(sim.acquire(ttl=3000))
    await asyncio.sleep(29)
    sim.latency = 1.5  # The poll ends at 30, the next attempt starts before 31.5, and the response arrives at 31.5.
    await asyncio.sleep(5)
    assert not any(sent.request.blocks for sent in sim.abandoned)
    waiter.cancel()


@simulated
async def test_waiter_opens_a_new_session_when_its_session_expires(sim: Simulation) -> None:
    holder = await sim.acquire(ttl=3000)
    waiter = asyncio.create_task(sim.acquire(ttl=30))
    await asyncio.sleep(1)
    sim.suspend(60)
    await sim.release(holder)
    session = await waiter
    assert session.loss is None
    assert len(sim.requests("/sessions")) == 3


@simulated
async def test_overdue_renewal_moves_the_client_and_the_lease_counts_from_the_answered_copy(sim: Simulation) -> None:
    session = await sim.acquire(ttl=30)
    sim.delays = {"a": 6, "b": 0.05}
    await asyncio.sleep(16)
    assert [(sent.node, round(sent.at, 2)) for sent in sim.requests("/renew")] == [("a", 10), ("b", 15.7)]
    assert session.deadline == pytest.approx(15.7 + 27, abs=0.01)
    await sim.acquire("other")
    assert [sent.node for sent in sim.sent[-2:]] == ["b", "b"]


@simulated
async def test_waiter_leaves_a_node_that_became_slow_after_it_opened_the_session(sim: Simulation) -> None:
    sim.latency = 0.01
    acquiring = asyncio.create_task(sim.acquire())
    await asyncio.sleep(0.005)
    sim.delays = {"a": 20}
    await acquiring
    assert sim.now() < 2


@simulated
async def test_failover_resends_waiters_at_a_limited_rate(sim: Simulation) -> None:
    await sim.acquire(ttl=15)
    waiters = [asyncio.create_task(sim.acquire(ttl=15)) for _ in range(400)]
    await asyncio.sleep(2)
    sim.frozen = {"a"}
    await asyncio.sleep(8)
    times = [sent.at for sent in sim.requests("/acquire") if sent.node == "b"]
    assert len(times) == len(waiters)
    assert times[-1] - times[0] == pytest.approx(2, abs=0.1)


@simulated
async def test_each_address_of_a_name_is_a_node_and_a_failure_refreshes_the_addresses() -> None:
    sim = Simulation("locks")
    sim.dns = {"locks": ["a", "b"]}
    session = await sim.acquire()
    sim.frozen = {"a"}
    await asyncio.sleep(16)
    assert sim.sent[-1].node == "b"
    sim.down, sim.dns = {"a", "b"}, {"locks": ["c"]}
    await asyncio.sleep(11)
    assert sim.sent[-1].node == "c"
    sim.dns = {"locks": []}
    await asyncio.sleep(100)
    assert session.loss is None


@simulated
async def test_addresses_are_refreshed_after_30_seconds_although_no_request_fails() -> None:
    sim = Simulation("locks")
    sim.dns = {"locks": ["a"]}
    await sim.acquire(ttl=21)
    sim.dns = {"locks": ["b"]}
    await asyncio.sleep(43)
    assert [sent.node for sent in sim.requests("/renew")] == ["a", "a", "a", "a", "b", "b"]


@simulated
async def test_silence_of_the_only_node_discards_its_idle_connections_before_the_retry() -> None:
    sim = Simulation("a")
    await sim.acquire()
    sim.frozen = {"a"}
    sim.resets.clear()
    await asyncio.sleep(16)
    assert [sent.at for sent in sim.requests("/renew")] == pytest.approx([10, 15.7], abs=0.01)
    assert sim.resets == ["a"]


@simulated
async def test_account_limit_raises_overloaded_and_retry_after_is_honored(sim: Simulation) -> None:
    limit = Response(429, {"type": "/problems/overloaded", "detail": "limit of locks"}, retry_after=2)
    sim.responses = dict.fromkeys("abc", limit)
    with pytest.raises(Overloaded, match="limit of locks") as raised:
        await sim.acquire(wait=0)
    assert isinstance(raised.value, Unavailable)
    assert len(sim.sent) == 5


@simulated
async def test_wait_that_ends_after_a_failover_raises_wait_timeout(sim: Simulation) -> None:
    await sim.acquire()
    asyncio.get_running_loop().call_later(2, sim.frozen.add, "a")
    with pytest.raises(WaitTimeout, match="'lock' was not granted"):
        await sim.acquire(wait=20)


@pytest.mark.parametrize(("ttl", "requests"), [(15e-9, 0), (0.015, 1)])
@simulated
async def test_tiny_ttl_is_rejected_without_a_flood(sim: Simulation, ttl: float, requests: int) -> None:
    sim.responses = {"a": Response(400, {"type": "/problems/invalid-request"})}
    with pytest.raises(InvalidRequest):
        await sim.acquire(ttl=ttl)
    assert len(sim.sent) == requests


@simulated
async def test_tiny_ttl_does_not_shorten_the_delay_between_attempts_without_limit(sim: Simulation) -> None:
    sim.frozen = {"a", "b", "c"}
    with pytest.raises(Unavailable):
        await sim.acquire(ttl=0.001, wait=0)
    assert len(sim.sent) <= 101


@pytest.mark.parametrize(("wait", "error"), [(None, Deadlock), (100, WaitTimeout)])
@simulated
async def test_wait_for_cycle_fails_one_acquire_after_a_second(
    sim: Simulation, wait: float | None, error: type[Deadlock | WaitTimeout]
) -> None:
    x, y = await sim.acquire("x"), await sim.acquire("y")
    first = asyncio.create_task(sim.acquire("y", x))
    await asyncio.sleep(5)
    with pytest.raises(error, match="waiting for lock 'x' would deadlock: test holds 'x', test holds 'y'"):
        await sim.acquire("x", y, wait=wait)
    assert sim.now() == pytest.approx(6, abs=0.01)
    await sim.release(y)
    assert (await first).loss is None


@simulated
async def test_watch_resumes_at_another_node_without_losing_an_event(sim: Simulation) -> None:
    watch = sim.engine.watch("x")
    assert (await watch.next()).type == "at"
    sim.down = {"a"}
    await sim.release(await sim.acquire("x"))
    await sim.acquire("y")
    await sim.acquire("x2")
    events = [await watch.next() for _ in range(4)]
    changes = [(event.type, event.name) for event in events if event.type != "at"][:3]
    assert changes == [("granted", "x"), ("released", "x"), ("granted", "x2")]


@simulated
async def test_idle_watch_leaves_a_node_that_is_not_ready(sim: Simulation) -> None:
    watch = sim.engine.watch("x")
    for _ in range(3):
        await watch.next()
    await asyncio.sleep(1)
    assert {sent.node for sent in sim.sent} == {"a"}
    sim.responses = {"a": Response(503, {"type": "/problems/no-leader"})}
    for _ in range(2):
        await watch.next()
    assert [sent.node for sent in sim.requests("/events")] == ["a", "b"]


@simulated
async def test_observation_reads_the_leader_again_after_a_gap(sim: Simulation) -> None:
    observation = sim.engine.observe("x")
    with patch.object(Watch, "next", side_effect=[LockEvent("0", "at", {}), LockEvent("7", "gap", {})]):
        assert await observation.next() is None
        session = await sim.acquire("x")
        leader = await observation.next()
    assert leader is not None
    assert leader.token == session.token


@simulated
async def test_waiter_reports_no_more_held_locks_than_nodes_accept(sim: Simulation) -> None:
    held = [await sim.acquire(f"held-{index}") for index in range(65)]
    await sim.acquire("taken")
    with pytest.raises(WaitTimeout):
        await sim.acquire("taken", *held, wait=3)
    assert len(sim.requests("/acquire")[-1].request.body["holding"]) == 64
