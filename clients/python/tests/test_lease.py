"""The timing rules of a lease, in virtual time."""

import asyncio
from unittest.mock import patch

import pytest

from holdfast import LockLost, LossReason
from holdfast._acquisition import Caller
from holdfast._claim import Claim
from holdfast._transport import RENEW_MANY, Node, Request, Response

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
    sim.latency = 0.09
    await asyncio.sleep(11)
    sim.frozen = ALL
    await session.stopped.wait_async()
    assert session.loss is LossReason.EXPIRED
    assert sim.now() == pytest.approx(10 + 27, abs=0.01)


@simulated
async def test_first_check_after_a_suspend_reports_the_loss(sim: Simulation) -> None:
    session = await sim.acquire(ttl=30)
    sim.suspend(26.99)
    assert session.remaining == pytest.approx(0.01)
    sim.suspend(0.011)
    assert session.loss is LossReason.EXPIRED


@simulated
async def test_late_renewal_does_not_revive_a_lost_lock(sim: Simulation) -> None:
    session = await sim.acquire(ttl=30)
    sim.latency = 0.01
    await asyncio.sleep(10.005)
    sim.suspend(17)  # The renewal is in flight, and would extend the lease to 37.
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
    await session.stopped.wait_async()
    assert session.loss is LossReason.EXPIRED
    assert sim.now() == pytest.approx(27, abs=0.01)


@simulated
async def test_later_renewals_do_not_postpone_a_revocation(sim: Simulation) -> None:
    session = await sim.acquire(ttl=30)
    sim.server.revoke("lock", 50, "ann", "deploy")
    await session.stopped.wait_async()
    assert session.loss is LossReason.FREED
    assert sim.now() == pytest.approx(10 + 0.9 * 40, abs=0.01)


@simulated
async def test_revocation_notice_that_arrives_before_the_grant_shortens_the_lease(sim: Simulation) -> None:
    sim.latency = 0.05
    acquiring = asyncio.create_task(sim.acquire(ttl=30))
    await asyncio.sleep(0.06)
    sim.latency = 0
    sim.server.revoke("lock", 5, "ann", None)
    await sim.engine.renew_all()
    assert not acquiring.done()
    assert (await acquiring).remaining < 4.5


@simulated
async def test_lost_lock_is_not_released_until_the_work_ends(sim: Simulation) -> None:
    session = await sim.acquire()
    sim.suspend(27)
    await asyncio.sleep(1)
    assert session.loss is LossReason.EXPIRED
    assert sim.server.holders("lock") != []
    await sim.release(session)
    assert sim.server.holders("lock") == []


@simulated
async def test_release_is_retried_during_an_outage(sim: Simulation) -> None:
    session = await sim.acquire()
    sim.down = ALL
    session.end()
    await asyncio.sleep(10)
    sim.down = set()
    await asyncio.sleep(2)
    assert sim.server.holders("lock") == []


@simulated
async def test_at_least_counts_from_the_grant(sim: Simulation) -> None:
    session = await sim.acquire(at_least=100)
    await asyncio.sleep(40)
    session.keeps = True
    await sim.release(session)
    await asyncio.sleep(59.9)
    assert sim.server.holders("lock") != []
    await asyncio.sleep(0.2)
    assert sim.server.holders("lock") == []


@simulated
async def test_close_stops_renewing_a_lock_without_a_block_and_leaves_it_to_expire(sim: Simulation) -> None:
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
    await sim.release(session)
    await asyncio.sleep(1)
    assert (sim.server.holders("lock"), sim.closes) == ([], 1)


@simulated
async def test_close_returns_at_its_timeout(sim: Simulation) -> None:
    await sim.acquire(ttl=30)
    await sim.engine.close(timeout=2)
    assert sim.now() == pytest.approx(2)


@simulated
async def test_2500_locks_acquired_at_different_times_are_renewed_in_seven_batches(sim: Simulation) -> None:
    sessions = []
    for index in range(2500):
        sessions.append(await sim.acquire(f"lock-{index}"))
        await asyncio.sleep(0.004)
    await asyncio.sleep(40)
    sim.sent.clear()
    await asyncio.sleep(10)
    sizes = [len(sent.request.body["sessions"]) for sent in sim.sent]
    assert (sum(sizes), max(sizes), len(sizes)) == (2500, 500, 7)
    assert not any(session.loss for session in sessions)


@simulated
async def test_batch_that_is_too_large_is_halved_and_later_batches_keep_that_size(sim: Simulation) -> None:
    async def limited(node: Node, request: Request) -> Response:
        if len(request.body.get("sessions", [])) > 4:
            rejected.append(request)
            return Response(413, {}, api=6)
        return await send(node, request)

    sessions = [await sim.acquire(f"lock-{index}") for index in range(8)]
    rejected: list[Request] = []
    send = sim.send
    sim.sent.clear()
    with patch.object(sim, "send", limited):
        await asyncio.sleep(25)
    assert [len(sent.request.body.get("sessions", [])) for sent in sim.sent] == [4, 4, 4, 4]
    assert len(rejected) == 1
    assert not any(session.loss for session in sessions)


@simulated
async def test_batch_reports_an_expiry_and_a_notice_only_to_the_affected_locks(sim: Simulation) -> None:
    expired, revoked, healthy = [await sim.acquire(name) for name in "xyz"]
    sim.server.expire("x")
    sim.server.revoke("y", 50, "ann", None)
    await asyncio.sleep(11)
    assert len(sim.requests("/renew-many")) == 1
    assert [session.loss for session in (expired, revoked, healthy)] == [LossReason.SESSION_ENDED, None, None]
    assert (revoked.noticed.value is None, healthy.noticed.value is None) == (False, True)


@simulated
async def test_locks_are_renewed_singly_behind_a_proxy_without_the_batch_route(sim: Simulation) -> None:
    sim.gateway = {RENEW_MANY: Response(404, {})}
    sessions = [await sim.acquire(name) for name in "xyz"]
    await asyncio.sleep(45)
    assert (len(sim.requests("/renew-many")), len(sim.requests("/renew"))) == (4, 12)
    assert not any(session.loss for session in sessions)


@simulated
async def test_batch_without_any_definite_result_fails_over(sim: Simulation) -> None:
    sessions = [await sim.acquire(name) for name in "xy"]
    sim.responses = {"a": Response(200, {"results": [{"type": "/problems/no-leader", "status": 503}] * 2}, api=6)}
    await asyncio.sleep(45)
    assert [sent.node for sent in sim.requests("/renew-many")] == ["a", "a", "b", "b", "b", "b"]
    assert not any(session.loss for session in sessions)


@pytest.mark.parametrize(
    "response",
    [*(Response(status, {}) for status in (200, 302, 401, 429, 503)), Response(200, {"results": [{}] * 3}, api=6)],
    ids=lambda response: f"{response.status} {response.body}",
)
@simulated
async def test_locks_are_renewed_singly_if_a_gateway_answers_the_batch(sim: Simulation, response: Response) -> None:
    sessions = [await sim.acquire(name) for name in "xyz"]
    sim.gateway = {RENEW_MANY: response}
    await asyncio.sleep(70)
    assert all(session.loss is None and sim.server.holders(session.name) for session in sessions)


@simulated
async def test_outage_adds_the_single_renewal_of_only_one_session_to_the_batch(sim: Simulation) -> None:
    for name in "xyz":
        await sim.acquire(name)
    sim.down = ALL
    await asyncio.sleep(30)
    assert len({sent.request.body["session"] for sent in sim.requests("/renew")}) == 1


@simulated
async def test_renewals_continue_after_a_memory_error(sim: Simulation) -> None:
    session = await sim.acquire()
    with patch.object(sim.engine._renewer, "_scan", side_effect=MemoryError):
        await asyncio.sleep(3)
    await asyncio.sleep(60)
    assert session.loss is None


@simulated
async def test_burst_of_acquires_on_a_slow_cluster_does_not_delay_a_renewal(sim: Simulation) -> None:
    await sim.acquire("busy", ttl=3000)
    await sim.acquire("leader", ttl=3)
    sim.latency = 0.09
    waiters = [asyncio.create_task(sim.acquire("busy", ttl=3000)) for _ in range(1000)]
    await asyncio.sleep(1.05)
    assert len(sim.requests("/sessions")) < 800
    assert [sent.at for sent in sim.requests("/renew")] == pytest.approx([1], abs=0.01)
    await asyncio.sleep(10)
    assert sim.server.waiters("busy") == len(waiters)


@simulated
async def test_lock_without_progress_is_renewed_again_after_a_beat_and_otherwise_lost(sim: Simulation) -> None:
    session = await sim.acquire(ttl=30, progress=5)
    await asyncio.sleep(20)
    assert sim.requests("/renew") == []
    session.beat()
    await session.stopped.wait_async()
    assert session.loss is LossReason.NO_PROGRESS
    assert sim.now() == pytest.approx(20 + 27, abs=0.3)


@simulated
async def test_progress_timeout_of_several_locks_starts_when_all_are_acquired(sim: Simulation) -> None:
    asyncio.get_running_loop().call_later(100, (await sim.acquire("y")).end)
    sessions = await sim.engine.acquire(Claim.parse(["x", "y"], 30, {"progress": 5}), Caller())
    assert not any(session.is_stalled for session in sessions)
    await asyncio.sleep(5 + 27)
    assert [session.loss for session in sessions] == [LossReason.NO_PROGRESS] * 2


@simulated
async def test_max_hold_counts_from_the_grant_after_a_long_wait(sim: Simulation) -> None:
    asyncio.get_running_loop().call_later(25, (await sim.acquire()).end)
    session = await sim.acquire(max_hold=20)
    await session.stopped.wait_async()
    assert session.loss is LossReason.MAX_HOLD
    assert sim.now() == pytest.approx(25 + 18, abs=0.01)


@simulated
async def test_loss_during_the_wait_for_another_lock_releases_all(sim: Simulation) -> None:
    await sim.acquire("y")
    both = asyncio.create_task(sim.engine.acquire(Claim.parse(["y", "x"], 30, {}), Caller()))
    await asyncio.sleep(1)
    sim.server.expire("x")
    with pytest.raises(LockLost, match='"x"'):
        await both
    await asyncio.sleep(1)
    assert sim.server.waiters("y") == 0


@simulated
async def test_client_forgets_released_locks_and_lost_locks_that_are_never_released(sim: Simulation) -> None:
    await sim.release(await sim.acquire("released"))
    await sim.acquire("forgotten")
    sim.server.expire("forgotten")
    await asyncio.sleep(31)
    assert not sim.engine._renewer.sessions
