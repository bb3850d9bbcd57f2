"""The state of a lock, its callbacks and its release, in virtual time."""

import asyncio
import operator
from collections.abc import Callable

import pytest

from holdfast import LockLost, LossReason, Notice
from holdfast._lock import BaseLock
from holdfast._runtime import now
from holdfast._transport import RENEW

from simulation import END, Simulation, rejected, simulated


class InlineLock(BaseLock):
    def _dispatcher(self) -> Callable[[Callable[[], object]], object]:
        return operator.call


@simulated
async def test_lock_reports_its_loss_exactly_at_the_end_of_the_lease(sim: Simulation) -> None:
    lock = InlineLock(session := await sim.acquire(), sim)
    sim.suspend(26.5)
    lock.check()
    assert (lock.held, lock.remaining, repr(lock)) == (True, 0.5, "<InlineLock 'lock' token=1 held>")
    sim.suspend(0.5)
    assert (lock.held, lock.remaining, repr(lock)) == (False, 0, "<InlineLock 'lock' token=1 expired>")
    session.stop(LossReason.CLOSED)
    with pytest.raises(LockLost) as lost:
        lock.check()
    assert lost.value.args == ("lock", 1, LossReason.EXPIRED)


@pytest.mark.parametrize(("reason", "calls"), [(LossReason.FREED, 2), (LossReason.RELEASED, 0)])
@simulated
async def test_earlier_and_later_callbacks_receive_a_loss_but_no_release(
    sim: Simulation, reason: LossReason, calls: int
) -> None:
    lock = InlineLock(session := await sim.acquire(), sim)
    losses: list[LockLost] = []
    lock.on_lost(losses.append)
    session.stop(reason)
    lock.on_lost(losses.append)
    assert [loss.args for loss in losses] == [("lock", 1, reason)] * calls
    assert session.remaining == 0


@simulated
async def test_leader_campaigns_again_only_after_its_own_loss_and_logs_the_error_of_its_work(
    sim: Simulation, caplog: pytest.LogCaptureFixture
) -> None:
    lock, loss = InlineLock(await sim.acquire(), sim), LockLost("lock", 1, LossReason.EXPIRED)
    assert lock._should_campaign_again(loss)
    for error in LockLost("lock", 2, LossReason.EXPIRED), LockLost("lock", 1, LossReason.RELEASED), loss:
        error.__cause__ = ValueError()
        assert lock._should_campaign_again(error) == (error is loss)
    logged = [
        (record.message, record.exc_info[1])
        for record in caplog.records
        if "leader's" in record.message and record.exc_info
    ]
    assert logged == [(f"{loss}, and the leader's work has failed", loss.__cause__)]


@pytest.mark.parametrize(("ends_in_ms", "left"), [(10_000, 8), (0, 0)])
@simulated
async def test_earliest_notice_counts_from_when_the_renewal_was_sent(
    sim: Simulation, ends_in_ms: int, left: float
) -> None:
    lock = InlineLock(session := await sim.acquire(), sim)
    notices: list[Notice] = []
    lock.on_notice(notices.append)
    await asyncio.sleep(2)
    earliest = {"endsInMs": ends_in_ms, "by": "operator", "reason": "deploy"}
    session.renewed(1, {"notices": [{"endsInMs": 20_000, "by": "other"}, earliest]})
    assert (notices, lock.remaining) == ([Notice("operator", "deploy", left)], left)


@simulated
async def test_response_to_an_older_renewal_does_not_shorten_the_lease(sim: Simulation) -> None:
    session = await sim.acquire()
    await asyncio.sleep(11)
    session.renewed(5, {})
    assert session.deadline == 37


@simulated
async def test_work_is_stalled_exactly_at_the_progress_timeout(sim: Simulation) -> None:
    session = await sim.acquire(progress=5)
    sim.suspend(5)
    assert session.is_stalled


@pytest.mark.parametrize("cause", ["no block", "ended", "known revocation", "unknown revocation", "loss"])
@simulated
async def test_minimum_hold_does_not_apply(sim: Simulation, cause: str) -> None:
    session = await sim.acquire(at_least=15)
    if cause != "no block":
        session.keeps = True
    if "revocation" in cause:
        sim.server.revoke("lock", 100, "operator", None)
    if cause == "loss":
        session.stop(LossReason.EXPIRED)
    await asyncio.sleep({"ended": 15, "known revocation": 11}.get(cause, 0))
    await sim.release(session)
    assert sim.server.holders("lock") == []
    assert any(sim.values(RENEW, "leaves")) == (cause == "unknown revocation")


@simulated
async def test_short_rest_of_a_minimum_hold_is_raised_to_a_ttl_that_the_cluster_accepts(
    sim: Simulation, warnings: list[str]
) -> None:
    session = await sim.acquire(at_least=0.5)
    session.keeps = True
    sim.respond_once(RENEW, rejected(400, "invalid-request"))
    await sim.release(session)
    assert (sim.values(RENEW, "ttlMs")[1:], sim.times(END), warnings) == ([1000, 30_000], [], [])


@pytest.mark.parametrize("step", ["end", "minimum hold", "minimum hold with the session's TTL"])
@simulated
async def test_release_is_retried_for_an_hour_after_the_lease(sim: Simulation, warnings: list[str], step: str) -> None:
    session = await sim.acquire(at_least=100)
    session.keeps, sim.frozen = step != "end", {"a", "b", "c"}
    if "TTL" in step:
        sim.respond_once(RENEW, rejected(400, "invalid-request"))
    session.end()
    await asyncio.sleep(1)
    sim.suspend(3600)
    await session.ended.wait_async(60)
    assert now() == pytest.approx(3630)
    assert warnings[-1].startswith("lock 'lock' is left to expire after its TTL: no node is available")


@simulated
async def test_closed_client_warns_about_an_unconfirmed_release_but_not_about_a_waiter(
    sim: Simulation, warnings: list[str]
) -> None:
    session = await sim.acquire()
    sim.gateway = {END: rejected(503, "no-leader")}
    with pytest.raises(TimeoutError):
        await asyncio.wait_for(sim.acquire(), 1)
    session.end()
    await sim.engine.close()
    assert [each for each in warnings if "expire" in each] == [
        "lock 'lock' is left to expire after its TTL: the client is closed"
    ]
