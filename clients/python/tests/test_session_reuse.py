"""When a session serves another lock, and what that lock inherits, in virtual time."""

import asyncio

import pytest

from holdfast import LockHeld, LossReason, Rejected, Unavailable
from holdfast._acquisition import Caller
from holdfast._claim import Claim
from holdfast._runtime import now
from holdfast._types import Json

from network import Network, problem
from simulation import Simulation, simulated


@simulated
async def test_warm_cycle_takes_two_requests_and_an_old_handle_cannot_end_it(net: Network) -> None:
    first = await net.release(await net.acquire())
    await net.acquire()
    await net.release(first)
    requests = [(each["op"], each["seq"], each.get("seqDone")) for each in net.received[1:]]
    assert requests == [("acquire", 1, None), ("release", 2, 1), ("acquire", 3, 2)]


@pytest.mark.parametrize("is_renewed", [True, False])
@simulated
async def test_older_session_is_renewed_with_the_acquire_and_only_that_extends_its_lease(
    net: Network, is_renewed: bool
) -> None:
    await net.release(await net.acquire())
    await asyncio.sleep(2)
    net.script = lambda request: None if is_renewed or request["op"] != "renew" else problem(503, "no-leader")
    net.messages.clear()
    session = await net.acquire()
    await asyncio.sleep(0.01)
    assert [request["op"] for request in net.messages[0]] == ["renew", "acquire"]
    assert session.deadline == pytest.approx(29 if is_renewed else 27)


@simulated
async def test_idle_session_serves_only_its_ttl_and_a_surplus_ends_when_its_renewal_is_due(net: Network) -> None:
    first, second, _ = [await net.release(await net.acquire(ttl=ttl)) for ttl in (30, 15, 60)]
    for time, ended in (4.9, []), (5.1, [second.id]), (10.1, [second.id, first.id]):
        await asyncio.sleep(time - now())
        assert net.values("end", "session") == ended
    assert net.values("renew", "session") == []


@pytest.mark.parametrize("cause", ["limit", "long TTL", "HTTP", "loss", "notice", "idle notice", "failed release"])
@simulated
async def test_session_is_ended_instead_of_reused(net: Network, cause: str) -> None:
    net.limits["sessions"] = 100 if cause == "limit" else None
    net.upgrade = 404 if cause == "HTTP" else 101
    session = await net.acquire(ttl=61 if cause == "long TTL" else 60)
    if cause == "loss":
        session.stop(LossReason.EXPIRED)
    if cause == "failed release":
        net.reject_once("release", problem(409, "not-holder"))
    if cause == "idle notice":
        await net.release(session)
    if "notice" in cause:
        net.peers[0].push({"event": "notice", "session": session.id})
        await asyncio.sleep(0.01)
    await net.release(session)
    assert net.values("end", "session") == [session.id]


@simulated
async def test_minimum_hold_keeps_a_reused_session_out_of_the_pool(net: Network) -> None:
    first = await net.release(await net.acquire())
    kept = await net.acquire(at_least=100)
    kept.keeps = True
    await net.release(kept)
    assert first.id == kept.id != (await net.acquire("other")).id
    assert net.server.holders("lock") != []


@simulated
async def test_pool_is_bounded(net: Network, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("holdfast._session_pool._MAX_SESSIONS", 3)
    await asyncio.gather(*map(net.release, [await net.acquire(name) for name in "vwxyz"]))
    assert len(net.server._sessions) == 3


@pytest.mark.parametrize(
    "response",
    [problem(404, "session-expired"), problem(403, "forbidden"), {"status": 200, "token": 7, "expiresInMs": 0}],
    ids=["expired session", "previous account", "ended grant"],
)
@simulated
async def test_acquire_continues_in_a_new_session(net: Network, response: Json) -> None:
    first = await net.release(await net.acquire())
    net.reject_once("acquire", response)
    second = await net.acquire(wait=0)
    assert (second.id != first.id, second.token) == (True, 2)


@simulated
async def test_notice_for_the_previous_grant_is_ignored(net: Network) -> None:
    first = await net.release(await net.acquire())
    second = await net.acquire()
    for token, loss in (first.token, None), (second.token, LossReason.FREED):
        second.renewed(now(), {"notices": [{"lock": "lock", "token": token, "endsInMs": 0, "by": "operator"}]})
        assert second.loss is loss


@simulated
async def test_release_names_its_grant_and_keeps_a_session_with_the_longest_reusable_ttl(net: Network) -> None:
    session = await net.release(await net.acquire(ttl=60))
    release = net.received[-1]
    assert [release[field] for field in ("op", "session", "name", "token")] == ["release", session.id, "lock", 1]


@pytest.mark.parametrize(("idle_for", "lease_start"), [(0.5, 1), (0.51, 1.51)])
@simulated
async def test_reused_session_is_renewed_only_after_2_percent_of_its_ttl(
    net: Network, idle_for: float, lease_start: float
) -> None:
    await asyncio.sleep(1)
    await net.release(await net.acquire(ttl=25))
    await asyncio.sleep(idle_for)
    session = await net.acquire(ttl=25)
    await asyncio.sleep(0.01)
    assert session.expires_at == pytest.approx(lease_start + 25)


@simulated
async def test_most_recently_released_session_is_reused_until_half_its_ttl(net: Network) -> None:
    _, second = [await net.release(session) for session in [await net.acquire(name) for name in "xy"]]
    assert (await net.acquire()).id == second.id
    Simulation.suspend(15)
    assert net.engine._pool.take(30) is None


@simulated
async def test_idle_sessions_that_are_due_within_50_ms_are_ended_together(net: Network) -> None:
    sessions = [await net.release(await net.acquire(ttl=ttl)) for ttl in (3, 3.12, 3.3)]
    await asyncio.sleep(1.01)
    assert net.values("end", "session") == [session.id for session in sessions[:2]]


@simulated
async def test_end_of_an_idle_session_is_awaited_for_10_seconds_and_sent_to_no_other_node(net: Network) -> None:
    await net.release(await net.acquire(ttl=3))
    net.delays["a"] = 60
    await asyncio.sleep(2)
    await asyncio.wait_for(net.engine._lifetime.drain(), 20)
    assert now() == pytest.approx(11)
    assert net.values("end", "node") == ["a"]


@simulated
async def test_close_waits_a_second_for_the_end_of_an_idle_session(net: Network) -> None:
    await net.release(await net.acquire())
    net.frozen = {"a", "b", "c"}
    await net.engine.close()
    assert now() == pytest.approx(1)
    assert net.engine._pool._timer is None


@pytest.mark.parametrize("response", [None, problem(503, "no-leader")], ids=["confirmed", "retried"])
@simulated
async def test_notice_during_the_release_ends_the_session_once(net: Network, response: Json | None) -> None:
    def notify(request: Json) -> Json | None:
        if request["op"] != "release":
            return None
        net.peers[0].push({"event": "notice", "session": session.id})
        return response

    session = await net.acquire()
    net.script = notify
    await net.release(session)
    assert net.values("release", "session") == net.values("end", "session") == [session.id]


@pytest.mark.parametrize(
    ("grant", "max_hold", "renewals"),
    [
        ({"expiresInMs": 29_351}, None, 0),
        ({"expiresInMs": 29_349}, None, 1),
        ({"expiresInMs": 5000, "holdEndsInMs": 5000}, 5, 0),
        ({"expiresInMs": 4999, "holdEndsInMs": 5000}, 5, 1),
    ],
    ids=["within the tolerance", "short", "maximum hold", "shorter than the maximum hold"],
)
@simulated
async def test_short_grant_of_a_reused_session_is_returned_only_after_a_renewal(
    net: Network, grant: Json, max_hold: float | None, renewals: int
) -> None:
    await net.release(await net.acquire())
    await asyncio.sleep(0.5)
    net.reject_once("acquire", {"status": 200, "token": 7, **grant})
    session = await net.acquire(max_hold=max_hold)
    assert (session.token, len(net.values("renew", "session"))) == (7, renewals)
    assert session.expires_at == pytest.approx(30.5 if renewals else 30)


@pytest.mark.parametrize("has_expired", [True, False])
@simulated
async def test_short_grant_is_not_returned_if_its_renewal_fails(net: Network, has_expired: bool) -> None:
    first = await net.release(await net.acquire())
    failure = problem(404, "session-expired") if has_expired else problem(503, "no-leader")
    responses = {"acquire": {"status": 200, "token": 7, "expiresInMs": 1000}, "renew": failure}
    net.script = lambda request: responses.get(request["op"]) if request.get("session") == first.id else None
    if has_expired:
        assert (await net.acquire(wait=0)).id != first.id
    else:
        with pytest.raises(Unavailable):
            await net.acquire(wait=0)
    await asyncio.sleep(1)
    assert net.values("end", "session") == [first.id]


@pytest.mark.parametrize("is_idle", [True, False], ids=["idle", "held"])
@simulated
async def test_session_whose_stream_has_closed_is_not_reused_and_is_ended_only_by_its_holder(
    net: Network, is_idle: bool
) -> None:
    await net.acquire("reopens the stream")
    first = await net.acquire()
    if is_idle:
        await net.release(first)
    net.peers[0].transport.close()
    await asyncio.sleep(2)
    assert net.engine._dispatcher.stream is not None
    await net.release(first)
    assert (await net.acquire()).id != first.id
    await asyncio.sleep(30)
    assert net.values("end", "session") == ([] if is_idle else [first.id])


@pytest.mark.parametrize(("kind", "wait"), [("lock-held", 0), ("already-done", None)])
@simulated
async def test_session_is_reused_after_a_skip_or_a_failed_try_and_ended_by_close(
    net: Network, kind: str, wait: float | None
) -> None:
    for _ in range(2):
        net.reject_once("acquire", problem(409, kind))
        with pytest.raises(Rejected):
            await net.acquire(wait=wait)
    await net.engine.close()
    requests = [(each["op"], each.get("seq"), each.get("seqDone")) for each in net.received]
    assert requests == [("open", None, None), ("acquire", 1, None), ("acquire", 2, 1), ("end", None, None)]


@pytest.mark.parametrize("cause", ["resent acquire", "limit", "HTTP", "notice", "another rejection"])
@simulated
async def test_session_of_a_rejected_acquire_is_ended_instead_of_reused(net: Network, cause: str) -> None:
    def reject(request: Json) -> Json | None:
        if request["op"] != "acquire":
            return None
        if cause == "notice":
            net.peers[0].push({"event": "notice", "session": request["session"]})
        if cause == "resent acquire" and len(net.values("acquire", "seq")) == 1:
            return problem(503, "no-leader")
        return problem(409, "mode-conflict" if cause == "another rejection" else "lock-held")

    net.limits["sessions"] = 100 if cause == "limit" else None
    net.upgrade = 404 if cause == "HTTP" else 101
    net.script = reject
    with pytest.raises(Rejected):
        await net.acquire(wait=0)
    await asyncio.sleep(0.01)
    assert net.values("end", "session") == net.values("acquire", "session")[:1]


@simulated
async def test_rejected_acquire_passes_on_its_renewal_and_the_previous_grant(net: Network) -> None:
    first = await net.release(await net.acquire())
    await asyncio.sleep(2)
    responses = {"renew": {"status": 200, "expiresInMs": 30_000}, "acquire": problem(409, "lock-held")}
    net.script = lambda request: responses.get(request["op"])
    with pytest.raises(LockHeld):
        await net.acquire(wait=0)
    assert (lease := net.engine._pool.take(30)) is not None
    assert (lease.session, lease.last_grant) == (first.id, ("lock", first.token))
    assert lease.renewed_at == pytest.approx(2)


@simulated
async def test_rejected_second_lock_releases_the_first_and_leaves_both_sessions_idle(net: Network) -> None:
    await net.acquire("y")
    for _ in range(2):
        with pytest.raises(LockHeld):
            await net.engine.acquire(Claim.parse(["x", "y"], 30, {"wait": 0}), Caller())
    assert net.server.holders("x") == []
    assert (len(net.values("open", "via")), net.values("end", "session")) == (3, [])
