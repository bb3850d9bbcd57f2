"""The timing rules of a lease, in virtual time."""

import asyncio

import pytest

from holdfast import LossReason
from holdfast._transport import Response

from simulation import Simulation, simulated

ALL = {"a", "b", "c"}


@simulated
async def test_lease_is_renewed_every_third_of_the_ttl(sim: Simulation) -> None:
    session = await sim.acquire(ttl=30)
    await asyncio.sleep(45)
    assert [sent.at for sent in sim.requests("/renew")] == pytest.approx([10, 20, 30, 40], abs=0.01)
    assert session.loss is None


@simulated
async def test_loss_is_signaled_at_90_percent_of_the_ttl_from_when_the_renewal_was_sent(sim: Simulation) -> None:
    session = await sim.acquire(ttl=30)
    sim.latency = 0.9
    await asyncio.sleep(11)
    sim.frozen = ALL
    await session.keeper
    assert session.loss is LossReason.EXPIRED
    assert sim.now() == pytest.approx(10 + 27, abs=0.01)


@simulated
async def test_first_check_after_a_suspend_reports_the_loss(sim: Simulation) -> None:
    session = await sim.acquire(ttl=30)
    sim.suspended = 26.99
    assert session.remaining == pytest.approx(0.01)
    sim.suspended = 27
    assert session.loss is LossReason.EXPIRED


@simulated
async def test_late_renewal_does_not_revive_a_lost_lock(sim: Simulation) -> None:
    session = await sim.acquire(ttl=30)
    sim.latency = 0.01
    await asyncio.sleep(10.005)
    sim.suspended = 17  # The renewal is in flight, and would extend the lease to 37.
    await asyncio.sleep(0.1)
    assert session.loss is LossReason.EXPIRED


@pytest.mark.parametrize(
    "response",
    [Response(200, {}), Response(404, {}), Response(403, {"type": "/problems/forbidden"})],
    ids=["login page", "proxy error", "unrelated rejection"],
)
@simulated
async def test_inconclusive_response_neither_renews_nor_ends_the_lease(sim: Simulation, response: Response) -> None:
    session = await sim.acquire(ttl=30)
    sim.responses = dict.fromkeys(ALL, response)
    await session.keeper
    assert session.loss is LossReason.EXPIRED
    assert sim.now() == pytest.approx(27, abs=0.01)


@simulated
async def test_later_renewals_do_not_postpone_a_revocation(sim: Simulation) -> None:
    session = await sim.acquire(ttl=30)
    sim.server.revoke("lock", 50, "ann", "deploy")
    await session.keeper
    assert session.loss is LossReason.FREED
    assert sim.now() == pytest.approx(10 + 45, abs=0.01)


@simulated
async def test_revocation_notice_that_arrives_before_the_grant_shortens_the_lease(sim: Simulation) -> None:
    sim.latency = 0.5
    acquiring = asyncio.create_task(sim.acquire(ttl=30))
    await asyncio.sleep(0.6)
    sim.latency = 0
    sim.server.revoke("lock", 5, "ann", None)
    await sim.engine.renew_all()
    assert not acquiring.done()
    assert (await acquiring).remaining < 4.5


@simulated
async def test_lost_lock_is_not_released_until_the_work_ends(sim: Simulation) -> None:
    session = await sim.acquire()
    sim.suspended = 27
    await asyncio.sleep(1)
    assert session.loss is LossReason.EXPIRED
    assert sim.server.holders("lock") != []
    await session.release(keep=False)
    assert sim.server.holders("lock") == []


@simulated
async def test_release_returns_after_5_seconds_and_continues_in_the_background(sim: Simulation) -> None:
    session = await sim.acquire()
    sim.down = ALL
    await session.release(keep=False)
    assert sim.now() == pytest.approx(5)
    sim.down = set()
    await asyncio.sleep(2)
    assert sim.server.holders("lock") == []


@simulated
async def test_at_least_counts_from_the_grant(sim: Simulation) -> None:
    session = await sim.acquire(at_least=100)
    await asyncio.sleep(40)
    await session.release(keep=True)
    await asyncio.sleep(59.9)
    assert sim.server.holders("lock") != []
    await asyncio.sleep(0.2)
    assert sim.server.holders("lock") == []


@simulated
async def test_close_stops_renewing_and_leaves_a_lock_with_running_work_to_expire(sim: Simulation) -> None:
    session = await sim.acquire(ttl=30)
    await sim.engine.close()
    assert sim.now() == pytest.approx(30)
    assert session.loss is LossReason.CLOSED
    assert sim.requests("/renew") == sim.requests("/end") == []


@simulated
async def test_close_closes_the_connections_although_a_lock_is_never_released(sim: Simulation) -> None:
    session = await sim.acquire(ttl=30)
    await sim.engine.close(timeout=0)
    assert sim.closes == 1
    await session.release(keep=False)
    await asyncio.sleep(1)
    assert (sim.server.holders("lock"), sim.closes) == ([], 2)


@simulated
async def test_close_returns_at_its_timeout(sim: Simulation) -> None:
    await sim.acquire(ttl=30)
    await sim.engine.close(timeout=2)
    assert sim.now() == pytest.approx(2)
