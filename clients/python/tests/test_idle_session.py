"""A client that takes locks repeatedly moves to the leader and keeps one idle session, in virtual time."""

import asyncio
from unittest.mock import Mock

import pytest

from holdfast import LockHeld, WaitTimeout
from holdfast._manager.events import ConnectionEvent, Load
from holdfast._runtime import now, spawn
from holdfast._session import Session
from holdfast._types import Json

from network import Network, problem
from simulation import Simulation, simulated


async def cycle(net: Network, ttl: float = 30) -> Session:
    return await net.release(await net.acquire(ttl=ttl))


async def repeat(net: Network, ttl: float = 30) -> Session:
    """Takes two locks, and forgets their requests."""
    await cycle(net, ttl)
    session = await cycle(net, ttl)
    net.received.clear()
    return session


async def sleep_until(time: float) -> None:
    await asyncio.sleep(time - now())


def requests(net: Network) -> list[str]:
    return [f"{request['op']} {request['node']}" for request in net.received if request["op"] != "ping"]


@pytest.mark.parametrize(("ttl", "pause"), [(1, 19), (15, 2), (15, 20), (15, 299), (60, 299)])
@simulated
async def test_repeated_lock_needs_no_dial_and_no_open(net: Network, ttl: float, pause: float) -> None:
    first = await repeat(net, ttl)
    for _ in range(3):
        await asyncio.sleep(pause)
        assert (await cycle(net, ttl)).id == first.id
    assert (net.handshakes, net.values("open", "node"), net.values("end", "node")) == (1, [], [])


@simulated
async def test_single_lock_causes_no_renewal_and_no_move(net: Network) -> None:
    net.leader = "c"
    await cycle(net)
    await asyncio.sleep(62)
    assert (requests(net), net.handshakes, net.peers) == (["open a", "acquire a", "release a", "end a"], 1, [])


@simulated
async def test_idle_session_is_ended_after_60_renewals(net: Network) -> None:
    await repeat(net, 3)
    await sleep_until(60.9)
    assert requests(net) == ["renew a"] * 60
    await sleep_until(61.1)
    assert requests(net)[60:] == ["end a"]


@simulated
async def test_idle_session_and_its_stream_are_given_up_after_five_minutes(net: Network) -> None:
    await repeat(net, 48)
    await sleep_until(299.9)
    assert (requests(net), len(net.peers)) == (["renew a"] * 18, 1)
    await sleep_until(305)
    assert requests(net)[18:] == []
    assert (net.peers, net.engine._pool._timer, net.engine._driver._timer) == ([], None, None)


@simulated
async def test_only_the_most_recently_released_session_is_kept(net: Network) -> None:
    held = [await net.acquire(name, ttl=ttl) for name, ttl in (("x", 30), ("y", 15), ("z", 30))]
    for session in reversed(held):
        await net.release(session)
    await asyncio.sleep(100)
    assert set(net.values("renew", "session")) == set(net.server._sessions) == {held[0].id}


@pytest.mark.parametrize("cause", ["limit", "long TTL", "HTTP"])
@simulated
async def test_session_that_cannot_be_reused_is_neither_kept_nor_replaced(net: Network, cause: str) -> None:
    net.leader = "b"
    net.limits["sessions"] = 100 if cause == "limit" else None
    net.upgrade = 404 if cause == "HTTP" else 101
    await cycle(net, 61 if cause == "long TTL" else 60)
    session = await net.acquire(ttl=61 if cause == "long TTL" else 60)
    await asyncio.sleep(1)
    await net.release(session)
    await asyncio.sleep(30)
    assert (len(net.values("open", "node")), net.server._sessions) == (2, {})


@simulated
async def test_idle_session_is_ended_instead_of_renewed_after_the_account_gets_a_session_limit(net: Network) -> None:
    await repeat(net)
    await sleep_until(11)
    net.limits["sessions"] = 1
    net.peers[0].announce()
    await sleep_until(21)
    assert (requests(net), net.server._sessions) == (["renew a", "end a"], {})


@simulated
async def test_lease_counts_from_when_the_last_answered_idle_renewal_was_sent(net: Network) -> None:
    await repeat(net)
    net.delays["a"] = 2
    await sleep_until(19)
    net.delays.clear()
    net.script = lambda request: problem(503, "no-leader") if request["op"] == "renew" else None
    assert (await net.acquire()).expires_at == pytest.approx(10 + 30)


@pytest.mark.parametrize("response", [None, problem(503, "no-leader")], ids=["success", "error"])
@simulated
async def test_session_is_reused_during_its_renewal_whose_response_is_then_ignored(
    net: Network, response: Json | None
) -> None:
    first = await repeat(net)
    net.delays["a"] = 100
    await sleep_until(14.9)
    late = net.received[-1]["id"]
    net.delays.clear()
    assert (await cycle(net)).id == first.id
    net.peers[0].push({"id": late, **(response or {"status": 200, "expiresInMs": 30_000})})
    await asyncio.sleep(0.1)
    lease = net.engine._pool.take(30)
    assert lease is not None
    assert (round(lease.renewed_at, 6), lease.seq) == (14.9, first.seq + 3)


@simulated
async def test_unanswered_idle_renewal_ends_the_session_at_half_its_ttl_without_a_failover(
    net: Network, warnings: list[str]
) -> None:
    await repeat(net)
    net.delays["a"] = 100
    await sleep_until(14.9)
    assert requests(net) == ["renew a"]
    await sleep_until(15.1)
    assert requests(net) == ["renew a", "end a"]
    await sleep_until(200)
    assert (requests(net), net.handshakes, warnings) == (["renew a", "end a"], 1, [])


@pytest.mark.parametrize(
    "response",
    [problem(404, "session-expired"), problem(401, "unauthenticated"), problem(429, "overloaded"), problem(503, "x")],
    ids=lambda response: response["status"],
)
@simulated
async def test_failed_idle_renewal_drops_the_session_silently(
    net: Network, warnings: list[str], response: Json
) -> None:
    net.limits["losses"] = 16
    first = await repeat(net)
    net.reject_once("renew", response)
    await sleep_until(11)
    assert (await cycle(net)).id != first.id
    assert (requests(net), net.handshakes, warnings) == (["renew a", "open a", "acquire a", "release a"], 1, [])


@simulated
async def test_idle_renewal_with_a_notice_ends_the_session(net: Network) -> None:
    await repeat(net)
    notice = {"lock": "lock", "token": 2, "endsInMs": 0, "by": "operator"}
    net.reject_once("renew", {"status": 200, "expiresInMs": 30_000, "notices": [notice]})
    await sleep_until(100)
    assert requests(net) == ["renew a", "end a"]


@pytest.mark.parametrize("fault", ["closed", "frozen"])
@simulated
async def test_idle_session_causes_no_dial_when_its_stream_fails(net: Network, warnings: list[str], fault: str) -> None:
    first = await repeat(net)
    await sleep_until(11)
    if fault == "closed":
        net.peers[0].transport.close()
    else:
        net.frozen = {"a"}
    await sleep_until(100)
    assert (requests(net), net.handshakes, net.peers, warnings) == (["renew a"], 1, [], [])
    assert (await cycle(net)).id != first.id


@pytest.mark.parametrize(("pause", "is_kept"), [(13.9, True), (14, False), (3600, False)])
@simulated
async def test_idle_session_survives_a_suspend_only_within_half_its_ttl(
    net: Network, pause: float, is_kept: bool
) -> None:
    first = await repeat(net)
    await sleep_until(11)
    Simulation.suspend(pause)
    await asyncio.sleep(1)
    assert requests(net) == ["renew a", "renew a" if is_kept else "end a"]
    assert ((await cycle(net)).id == first.id) is is_kept


@pytest.mark.parametrize("cause", ["close", "notice"])
@simulated
async def test_idle_session_is_ended_during_its_renewal(net: Network, cause: str) -> None:
    session = await repeat(net)
    net.delays["a"] = 0.5
    await sleep_until(10.1)
    if cause == "close":
        await net.engine.close()
    else:
        net.peers[0].push({"event": "notice", "session": session.id})
    await sleep_until(100)
    assert (requests(net), net.server._sessions) == (["renew a", "end a"], {})


@pytest.mark.parametrize("spare", [True, False])
@pytest.mark.parametrize("hold", [0, 1], ids=["idle", "held"])
@simulated
async def test_move_to_the_leader_replaces_the_session(net: Network, hold: float, spare: bool) -> None:
    net.leader = "b"
    net.connect("a", "b", "c", spare=spare)
    await cycle(net)
    old = await net.acquire()
    await asyncio.sleep(hold)
    await net.release(old)
    await asyncio.sleep(105)
    assert (net.values("end", "session"), net.values("open", "node")) == ([old.id], ["a", "b"])
    net.received.clear()
    await net.acquire()
    assert requests(net) == ["renew b", "acquire b"]


@simulated
async def test_releases_after_a_move_open_one_session(net: Network) -> None:
    net.leader = "b"
    held = [await net.acquire(name) for name in "wxyz"]
    await asyncio.sleep(1)
    net.delays["b"] = 0.01
    await asyncio.gather(*map(net.release, held[1:]))
    await asyncio.sleep(1)
    await net.release(held[0])
    await asyncio.sleep(1)
    assert net.values("open", "node").count("b") == len(net.server._sessions) == 1


@simulated
async def test_lease_of_a_replacement_counts_from_when_its_open_was_sent(net: Network) -> None:
    net.leader, net.delays["b"] = "b", 2
    await repeat(net)
    await asyncio.sleep(3)
    lease = net.engine._pool.take(30)
    assert lease is not None
    assert lease.renewed_at == pytest.approx(0.1)


@simulated
async def test_short_grant_of_a_replacement_is_returned_only_after_a_renewal(net: Network) -> None:
    net.leader = "b"
    await repeat(net)
    await asyncio.sleep(0.5)
    net.reject_once("acquire", {"status": 200, "token": 7, "expiresInMs": 1000})
    await net.acquire()
    assert requests(net) == ["end a", "open b", "acquire b", "renew b"]


@simulated
async def test_rejected_replacement_is_not_retried(net: Network, warnings: list[str]) -> None:
    net.leader = "b"
    await repeat(net)
    net.reject_once("open", problem(429, "overloaded"))
    await asyncio.sleep(100)
    assert (requests(net), warnings) == (["end a", "open b"], [])


@simulated
async def test_replacement_that_the_pool_no_longer_accepts_is_ended(net: Network) -> None:
    net.leader, net.delays["b"] = "b", 0.4
    await repeat(net)
    await asyncio.sleep(0.3)
    net.limits["sessions"] = 100
    net.peers[-1].announce()
    await asyncio.sleep(1)
    assert requests(net) == ["end a", "open b", "end b"]


@simulated
async def test_move_of_a_client_with_a_single_lock_replaces_no_session(net: Network) -> None:
    held = await net.acquire()
    net.engine._driver.report(ConnectionEvent("outdated", 1))
    await asyncio.sleep(1)
    await net.release(held)
    await asyncio.sleep(1)
    assert requests(net) == ["open a", "acquire a", "renew b", "end b"]


@simulated
async def test_failover_neither_keeps_nor_replaces_a_session(net: Network) -> None:
    held = [await net.acquire(name) for name in "xy"]
    await asyncio.sleep(12)
    await net.release(held[0])
    net.received.clear()
    net.unready = {"a"}
    net.peers[0].announce()
    await asyncio.sleep(1)
    await net.release(held[1])
    await asyncio.sleep(100)
    # Without work, the client closes its stream to the node that is not ready, whose idle session then expires.
    assert requests(net) == ["renew b", "end b"]


@simulated
async def test_client_follows_a_new_leader_only_after_its_next_acquire(net: Network) -> None:
    await repeat(net)
    await asyncio.sleep(1)
    net.leader = "b"
    net.peers[0].announce()
    await asyncio.sleep(100)
    assert net.handshakes == 1
    for _ in range(2):
        await cycle(net)
        await asyncio.sleep(1)
    assert net.values("acquire", "node") == ["a", "b"]


@pytest.mark.parametrize("pending", ["dial", "open"])
@simulated
async def test_unfinished_move_delays_neither_a_lock_nor_close(net: Network, pending: str) -> None:
    net.leader = "b"
    await repeat(net)
    net.upgrade, net.delays["b"] = "hang" if pending == "dial" else 101, 100
    await asyncio.sleep(1)
    assert net.handshakes == 2
    net.delays.clear()
    await cycle(net)
    await net.engine.close()
    assert now() == pytest.approx(1)
    await asyncio.sleep(0.01)
    assert net.peers == []


@simulated
async def test_manager_gets_each_grant_and_failed_try_once_and_no_failed_wait(
    net: Network, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def count() -> int:
        await asyncio.sleep(1)
        return sum(call.args[0].acquires for call in report.call_args_list if isinstance(call.args[0], Load))

    report = Mock(wraps=net.engine._driver.report)
    monkeypatch.setattr(net.engine._driver, "report", report)
    net.reject_once("acquire", problem(503, "no-leader"))
    holder = await net.acquire()
    assert await count() == 1
    with pytest.raises(LockHeld):
        await net.acquire(wait=0)
    assert await count() == 2
    with pytest.raises(WaitTimeout):
        await net.acquire(wait=1)
    waiter = spawn(net.acquire(max_hold=100))  # After a long wait, it requests its grant again.
    await asyncio.sleep(60)
    assert await count() == 2
    await net.release(holder)
    await waiter
    assert await count() == 3
