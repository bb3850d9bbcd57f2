"""Every session, task and connection ends with its owner, in virtual time."""

import asyncio
from unittest.mock import patch

import pytest

from holdfast import LockHeld, LossReason
from holdfast._acquisition import Caller
from holdfast._claim import Claim
from holdfast._transport import RENEW, Node, Request

from simulation import Simulation, simulated

ALL = {"a", "b", "c"}


@simulated
async def test_rejected_request_for_several_locks_raises_after_the_releases(sim: Simulation) -> None:
    await sim.acquire("z")
    with pytest.raises(LockHeld):
        await sim.engine.acquire(Claim.parse("xyz", 30, {"wait": 0}), Caller())
    assert sim.server.holders("x") == sim.server.holders("y") == []


@simulated
async def test_surplus_session_of_a_resent_open_is_ended(sim: Simulation) -> None:
    sim.delays = {"a": 5}
    session = await sim.acquire()
    assert len(sim.server._sessions) == 2
    await asyncio.sleep(6)
    assert list(sim.server._sessions) == [session.id]


@simulated
async def test_cancelled_opens_at_a_frozen_node_are_limited_in_number_and_time(
    sim: Simulation, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("holdfast._dispatcher._MAX_LATE_ATTEMPTS", 32)
    sim.frozen = ALL
    for _ in range(200):
        with pytest.raises(TimeoutError):
            await asyncio.wait_for(sim.acquire(), 0.01)
    await asyncio.sleep(1)
    assert len(sim.sent) - len(sim.abandoned) == 32
    await asyncio.sleep(30)
    assert len(sim.sent) == len(sim.abandoned)


@simulated
async def test_release_is_retried_through_an_outage_that_outlasts_the_lease(sim: Simulation) -> None:
    session = await sim.acquire(ttl=3)
    sim.down = ALL
    session.end()
    await asyncio.sleep(30)
    sim.down, sim.sent = set(), []
    await session.ended.wait_async()
    assert len(sim.requests("/end")) == 1


@simulated
async def test_retried_minimum_hold_is_not_extended_by_the_outage(sim: Simulation) -> None:
    session = await sim.acquire(at_least=100)
    session.keeps, sim.down = True, ALL
    session.end()
    await asyncio.sleep(20)
    sim.down = set()
    await asyncio.sleep(79.9)
    assert sim.server.holders("lock") != []
    await asyncio.sleep(0.2)
    assert sim.server.holders("lock") == []


@simulated
async def test_close_completes_the_minimum_hold_of_finished_work_but_not_of_aborted_work(sim: Simulation) -> None:
    finished, aborted = [await sim.acquire(name, at_least=100) for name in "xy"]
    finished.keeps = aborted.keeps = True
    finished.end()
    await sim.engine.close(timeout=0)
    await sim.release(aborted)
    assert sim.server.holders("y") == []
    await asyncio.sleep(99)
    assert sim.server.holders("x") != []


@simulated
async def test_close_during_an_outage_leaves_no_task_after_5_seconds(sim: Simulation, warnings: list[str]) -> None:
    session = await sim.acquire(ttl=300)
    sim.frozen = ALL
    await asyncio.sleep(101)
    session.end()
    await sim.engine.close()
    assert sim.now() == pytest.approx(106)
    assert asyncio.all_tasks() == {asyncio.current_task()}
    assert "left to expire" in warnings[-1]


@pytest.mark.parametrize(("down", "wait", "holders"), [(set(), 3, 0), (ALL, 5, 1)])
@simulated
async def test_close_waits_up_to_5_seconds_for_the_release_of_a_lock_that_was_lost_in_an_outage(
    sim: Simulation, down: set[str], wait: float, holders: int
) -> None:
    session = await sim.acquire()
    sim.down = ALL
    for _ in range(6):  # No session expires without a leader.
        await asyncio.sleep(10)
        await sim.server.send(Node(""), Request(RENEW, {"session": session.id}))
    assert session.loss is LossReason.EXPIRED
    sim.down, sim.latency = down, 3
    session.end()
    await sim.engine.close()
    assert sim.now() == pytest.approx(60 + wait)
    assert len(sim.server.holders("lock")) == holders


@pytest.mark.parametrize("latency", [0, 0.15])
@simulated
async def test_close_at_any_step_of_an_acquire_leaves_no_session_or_task(latency: float) -> None:
    async def cycle(sim: Simulation) -> None:
        await sim.release(await sim.acquire())

    for steps in range(1, 30):
        sim = Simulation()
        sim.latency = latency
        work = asyncio.gather(cycle(sim), return_exceptions=True)
        for _ in range(steps):
            await asyncio.sleep(latency / 6)
        await sim.engine.close()
        assert not sim.server._sessions
        await work
        assert asyncio.all_tasks() == {asyncio.current_task()}


@simulated
async def test_close_closes_a_stream_that_is_not_being_read(sim: Simulation) -> None:
    await sim.engine.watch("").next()
    with patch("holdfast._memory._Watcher.close") as close:
        await sim.engine.close()
    close.assert_called_once()


@pytest.mark.parametrize(("closes", "ends_at"), [(False, 1 + 30), (True, 2 + 1)])
@simulated
async def test_end_of_a_surplus_session_is_retried_for_30_seconds_or_for_one_after_close(
    sim: Simulation, closes: bool, ends_at: float
) -> None:
    sim.delays = {"a": 1}
    await sim.release(await sim.acquire())
    sim.down = ALL
    await asyncio.sleep(2 - sim.now())
    await asyncio.wait_for(sim.engine.close() if closes else sim.engine._lifetime.drain(), 60)
    assert sim.now() == pytest.approx(ends_at)
