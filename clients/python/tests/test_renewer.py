"""When the client renews its sessions, and in which requests, in virtual time."""

import asyncio
from unittest.mock import patch

import pytest

from holdfast import LossReason
from holdfast._http_transport import HttpTransport
from holdfast._runtime import now
from holdfast._stream_transport import StreamTransport
from holdfast._transport import RENEW, RENEW_MANY, Node, Request, Response

from network import Network
from simulation import END, Simulation, rejected, simulated


@simulated
async def test_short_lease_is_renewed_and_lost_on_time_between_ticks(sim: Simulation) -> None:
    await sim.acquire("long")
    session = await sim.acquire(ttl=0.6)
    await asyncio.sleep(0.5)
    assert sim.times(RENEW) == [0.2, 0.4]
    sim.frozen = {"a", "b", "c"}
    await session.stopped.wait_async()
    assert now() == pytest.approx(0.94)


@pytest.mark.parametrize("other", ["held", "renewing", "stalled", "lost"])
@simulated
async def test_state_of_a_later_session_does_not_delay_a_renewal(sim: Simulation, other: str) -> None:
    first = await sim.acquire("x", ttl=0.3)
    second = await sim.acquire("y", progress=0.01 if other == "stalled" else None)
    if other == "renewing":
        second.pending_renewals = 1
    if other == "lost":
        second.stop(LossReason.FREED)
    await asyncio.sleep(0.05)
    sim.engine._renewer.scan_by(now())
    await asyncio.sleep(0.3)
    assert (sim.times(RENEW), first.loss) == ([0.1, 0.2, 0.3], None)


@pytest.mark.parametrize("progress", [None, 0.1])
@simulated
async def test_max_hold_is_signaled_on_time_between_renewals(sim: Simulation, progress: float | None) -> None:
    session = await sim.acquire(max_hold=3, progress=progress)
    await session.stopped.wait_async()
    assert session.stopped.value == LossReason.MAX_HOLD
    assert now() == pytest.approx(2.7)


@simulated
async def test_fetched_notice_ends_the_lock_on_time(sim: Simulation) -> None:
    session = await sim.acquire()
    sim.server.revoke("lock", 1, "operator", None)
    sim.engine._renewer.fetch_notice("unknown")
    sim.engine._renewer.fetch_notice(session.id)
    await session.stopped.wait_async()
    assert sim.times(RENEW) == [0]
    assert now() == pytest.approx(0.9)


@pytest.mark.parametrize(("released_at", "ended_at"), [(0, 2), (2.1, 4)])
@simulated
async def test_interrupted_release_is_completed_by_the_next_scan(
    sim: Simulation, released_at: float, ended_at: float
) -> None:
    session = await sim.acquire()
    await asyncio.sleep(released_at)
    session.lose(LossReason.RELEASED)
    await asyncio.sleep(5)
    assert sim.times(END) == [ended_at]


@simulated
async def test_idle_renewer_reads_the_clock_4_times_per_second_and_scans_every_2_seconds(sim: Simulation) -> None:
    renewer = sim.engine._renewer
    with (
        patch.object(renewer, "_tick", wraps=renewer._tick) as tick,
        patch.object(renewer, "_scan", wraps=renewer._scan) as scan,
    ):
        session = await sim.acquire()
        await asyncio.sleep(4.1)
        await sim.release(session)
        await asyncio.sleep(5)
    assert (tick.call_count, scan.call_count) == (16, 2)
    await sim.acquire(ttl=3)
    await asyncio.sleep(1.5)
    assert sim.times(RENEW) == [10.1]


@simulated
async def test_beat_of_stalled_work_resumes_the_renewals_at_the_next_tick(sim: Simulation) -> None:
    session = await sim.acquire(progress=1)
    await asyncio.sleep(10.1)
    session.beat()
    await asyncio.sleep(2)
    assert sim.times(RENEW) == [10.25]


@pytest.mark.parametrize(("acquired_at", "singles", "batches"), [(2.5, [], [10]), (2.6, [10], [])])
@simulated
async def test_session_joins_a_batch_within_a_quarter_period(
    sim: Simulation, acquired_at: float, singles: list[float], batches: list[float]
) -> None:
    await sim.acquire("x")
    await asyncio.sleep(acquired_at)
    await sim.acquire("y")
    await asyncio.sleep(11 - now())
    assert (sim.times(RENEW), sim.times(RENEW_MANY)) == (singles, batches)


@pytest.mark.parametrize(("ttl", "times"), [(3, [1, 1.3]), (30, [10, 11])])
@simulated
async def test_rejected_renewal_is_logged_and_retried_after_a_tenth_of_the_ttl_or_a_second(
    sim: Simulation, warnings: list[str], ttl: float, times: list[float]
) -> None:
    await sim.acquire(ttl=ttl)
    sim.respond_once(RENEW, rejected(403, "forbidden"))
    await asyncio.sleep(ttl / 2)
    assert (sim.times(RENEW), warnings) == (times, ["cannot renew lock 'lock': forbidden"])


@pytest.mark.parametrize("names", ["x", "xy"])
@simulated
async def test_rejected_key_ends_every_lock_of_a_renewal(sim: Simulation, names: str) -> None:
    sessions = [await sim.acquire(name) for name in names]
    sim.respond_once(RENEW if len(names) == 1 else RENEW_MANY, rejected(401, "unauthenticated"))
    await asyncio.sleep(10.1)
    assert {session.stopped.value for session in sessions} == {LossReason.SESSION_ENDED}


@pytest.mark.parametrize(
    ("failure", "retried_at"), [(rejected(503, "no-leader"), 10), (rejected(403, "forbidden"), 11)]
)
@simulated
async def test_only_the_failed_renewal_of_a_batch_is_retried(
    sim: Simulation, failure: Response, retried_at: float
) -> None:
    failed, renewed = [await sim.acquire(name) for name in "xy"]
    sim.respond_once(RENEW_MANY, Response(200, {"results": [failure.body, {"expiresInMs": 1}]}, api=6))
    await asyncio.sleep(12)
    assert sim.times(RENEW) == pytest.approx([retried_at], abs=0.05)
    assert (sim.values(RENEW, "session"), renewed.deadline) == ([failed.id], 37)


@simulated
async def test_renewal_is_retried_within_a_quarter_of_the_ttl_despite_retry_after(sim: Simulation) -> None:
    session = await sim.acquire(ttl=3)
    sim.script = lambda _: Response(503, {}, retry_after=60) if now() < 1.5 else None
    await asyncio.sleep(3)
    assert session.loss is None


@simulated
async def test_retry_of_a_batch_omits_lost_and_stalled_sessions(sim: Simulation) -> None:
    lost, _, held = await sim.acquire("x"), await sim.acquire("y", progress=10.05), await sim.acquire("z")
    sim.frozen = {"a"}
    await asyncio.sleep(10.05)
    lost.stop(LossReason.FREED)
    await asyncio.sleep(6)
    assert (len(sim.times(RENEW_MANY)), set(sim.values(RENEW, "session"))) == (1, {held.id})
    assert held.deadline == pytest.approx(sim.times(RENEW)[-1] + 27)


@pytest.mark.parametrize(("ttl", "first"), [(12, 5.7), (60, 25)])
@simulated
async def test_overdue_batch_is_renewed_singly_after_one_session_has_a_response(
    sim: Simulation, ttl: float, first: float
) -> None:
    for name in "wxyz":
        await sim.acquire(name, ttl=ttl)
    sim.gateway, sim.latency = {RENEW_MANY: Response(503, {})}, 0.01
    await asyncio.sleep(ttl * 2 / 3)
    assert sim.times(RENEW) == pytest.approx([first, first + 0.01, first + 0.01, first + 0.01])
    assert sim.times(RENEW_MANY)[-1] <= first + 0.03


@simulated
async def test_failing_batch_on_a_stream_is_not_also_renewed_singly_until_the_stream_closes(net: Network) -> None:
    sessions = [await net.acquire(name, ttl=6) for name in "xy"]
    await asyncio.sleep(1)
    failure = rejected(503, "no-leader").body
    net.script = lambda r: failure if r["op"] == "renew" and (r["via"] == "stream" or "sessions" in r) else None
    await asyncio.sleep(2.5)
    renewed = net.values("renew", "session")
    assert renewed.count(sessions[0].id) == renewed.count(sessions[1].id)
    net.upgrade = 404
    for peer in net.peers:
        peer.transport.close()
    await asyncio.sleep(3)
    assert not any(session.loss for session in sessions)


@simulated
async def test_holders_are_renewed_before_waiters_on_a_stream(net: Network) -> None:
    first = await net.acquire()
    await net.enqueue(2)
    second = await net.acquire("other")
    net.received.clear()
    await net.engine.renew_all()
    assert net.values("renew", "session") == [first.id, second.id, "session-2", "session-3"]


@simulated
async def test_lost_lock_is_forgotten_when_its_session_expires(sim: Simulation) -> None:
    session = await sim.acquire(ttl=3)
    session.stop(LossReason.FREED)
    renewer = sim.engine._renewer
    await asyncio.sleep(1.5)
    renewer.scan_by(now())
    await asyncio.sleep(1.49)
    assert list(renewer.sessions) == [session]
    await asyncio.sleep(0.02)
    assert (renewer.sessions, renewer._by_id) == ({}, {})
    await sim.release(session)


@simulated
async def test_many_locks_stay_held_if_their_renewals_take_half_of_the_capacity_of_the_cluster(net: Network) -> None:
    async def busy(node: Node, request: Request) -> Response:
        async with leader:
            await asyncio.sleep(10 / len(sessions))
        return await send(node, request)

    sessions = await asyncio.gather(*(net.acquire(str(index), ttl=60) for index in range(12)))
    await asyncio.sleep(1)
    net.received.clear()
    leader, send = asyncio.Lock(), net.server.send
    with patch.object(net.server, "send", busy):
        await asyncio.sleep(178)
    assert not any(session.loss for session in sessions)
    assert len(net.values("renew", "session")) < 2 * 8 * len(sessions)


@pytest.mark.parametrize("transport", [HttpTransport, StreamTransport])
@simulated
async def test_locks_stay_held_if_each_batch_occupies_the_cluster_for_11_seconds(
    net: Network, transport: type[HttpTransport]
) -> None:
    async def busy(node: Node, request: Request) -> Response:
        async with leader:
            await asyncio.sleep(11 / len(sessions) * len(request.body.get("sessions", [request.body])))
        return await send(node, request)

    net.connect("a", "b", "c", transport=transport)
    sessions = [await net.acquire(str(index), ttl=60) for index in range(50)]
    await asyncio.sleep(1)
    leader, send = asyncio.Lock(), net.server.send
    with patch.object(net.server, "send", busy):
        await asyncio.sleep(198)
    assert not any(session.loss for session in sessions)
