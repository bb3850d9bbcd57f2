"""The streaming transport, its failover and its fallback to HTTP, in virtual time."""

import asyncio
import itertools
import json
from collections import Counter

import pytest

from holdfast import Deadlock, LossReason, Unauthenticated, WaitTimeout
from holdfast._credentials import Credentials, Trust
from holdfast._http_transport import HttpTransport
from holdfast._runtime import now
from holdfast._types import Json

from network import Network, problem
from simulation import simulated

ADDRESSES = pytest.mark.parametrize("hosts", ["a b c", "balancer"])


@simulated
async def test_waiters_share_one_connection_and_resume_within_the_grace_period(net: Network) -> None:
    await net.acquire()
    await net.enqueue(600)
    assert (len(net.peers), net.server.waiters("lock")) == (1, 600)
    assert len(net.messages) < 30
    net.received.clear()
    net.peers[0].transport.close()
    await asyncio.sleep(1)
    assert net.values("acquire", "seq") == [1] * 600
    assert len(net.peers) == 1


@pytest.mark.parametrize("limit", [{"messageRequests": 10}, {"messageBytes": 1500}])
@simulated
async def test_backlog_respects_the_limits_and_a_renewal_overtakes_it(net: Network, limit: dict[str, int]) -> None:
    net.limits |= limit
    holder = await net.acquire()
    net.messages.clear()
    net.peers[0].transport.pause_reading()
    waiting = asyncio.create_task(net.enqueue(200))
    await asyncio.sleep(0.01)
    net.engine._renewer.renew_now(holder)
    await asyncio.sleep(0.01)
    net.peers[0].transport.resume_reading()
    await waiting
    assert [request["op"] for message in net.messages for request in message].index("renew") == 128
    assert max(map(len, net.messages)) <= net.limits["messageRequests"]
    assert max(len(json.dumps(each, separators=(",", ":"))) for each in net.messages) <= net.limits["messageBytes"]
    assert net.server.waiters("lock") == 200


@simulated
async def test_messages_larger_than_the_socket_buffer_arrive_whole(net: Network) -> None:
    await net.acquire(value=(value := "é" * 400_000))
    assert (await net.engine.holders("lock"))[0].value == value


@simulated
async def test_oversized_request_uses_http_and_the_stream_stays_open(net: Network) -> None:
    net.limits["messageBytes"] = 500
    await net.acquire("large", value="x" * 500)
    await net.acquire("small")
    assert (net.values("acquire", "via"), net.handshakes) == (["http", "stream"], 1)


@simulated
async def test_wait_is_resent_only_before_the_longest_wait_ends(net: Network, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("holdfast._stream._WAIT_RESEND_MILLIS", 100_000)
    await net.acquire(ttl=3000)
    with pytest.raises(WaitTimeout):
        await net.acquire(ttl=3000, wait=110)
    assert now() == pytest.approx(110, abs=0.01)
    assert net.values("acquire", "waitMs") == pytest.approx([3_600_000, 110_000, 10_000], abs=500)


@simulated
async def test_nested_wait_reports_its_held_locks_after_a_second(net: Network) -> None:
    with pytest.raises(Deadlock):
        await net.acquire("x", await net.acquire("x"))
    assert now() == pytest.approx(1)


@pytest.mark.parametrize(("status", "kind", "seqs"), [(409, "lock-held", [1, 2]), (504, "outcome-unknown", [1, 1])])
@simulated
async def test_dequeued_or_superseded_wait_is_resent(net: Network, status: int, kind: str, seqs: list[int]) -> None:
    net.reject_once("acquire", problem(status, kind))
    await net.acquire()
    assert net.values("acquire", "seq") == seqs


@ADDRESSES
@pytest.mark.parametrize("fault", ["frozen", "not ready", "silent connection", "malformed message"])
@simulated
async def test_waiter_with_a_long_ttl_gets_its_grant_despite_a_fault(net: Network, hosts: str, fault: str) -> None:
    net.connect(*hosts.split())
    net.backends = itertools.cycle("aaab")
    await net.acquire(ttl=3000)
    [waiter] = await net.enqueue(1, ttl=3000)
    match fault:
        case "frozen":
            net.frozen = {"a"}
        case "not ready":
            net.unready = {"a"}
            net.peers[0].announce()
        case "silent connection":
            net.peers[0].is_silent = True
        case _:
            net.peers[0].push(7)
    await asyncio.sleep(12 if (hosts, fault) == ("balancer", "frozen") else 2.5)  # There, two handshakes hang.
    assert net.values("acquire", "via") == ["stream"] * 3
    assert net.values("acquire", "node")[-1] not in net.frozen | net.unready
    net.server.expire("lock")
    await asyncio.wait_for(waiter, 0.01)
    await asyncio.sleep(45)
    assert len(net.peers) <= 2


@ADDRESSES
@pytest.mark.parametrize("is_frozen", [True, False], ids=["frozen", "slow"])
@simulated
async def test_holder_keeps_its_lock_on_a_node_with_another_id(net: Network, hosts: str, is_frozen: bool) -> None:
    net.connect(*hosts.split())
    net.backends = itertools.chain("aaa", itertools.cycle("bca"))
    holder = await net.acquire(ttl=5)
    await asyncio.sleep(1)
    net.delays, net.frozen = {"a": 60}, {"a"} if is_frozen else set()
    await asyncio.sleep(40)
    assert holder.loss is None


@simulated
async def test_search_for_another_node_backs_off_in_a_cluster_of_one(net: Network) -> None:
    net.connect("a")
    net.delays = {"a": 2}
    holder = await net.acquire(ttl=6)
    await asyncio.sleep(60)
    assert holder.loss is None
    assert net.handshakes < 3 * 30  # Each of the 30 renewals is overdue, with its lease at risk.
    assert len(net.peers) <= 2


@pytest.mark.parametrize("upgrade", [200, 400, 404, 502, "close", "hang"])
@simulated
async def test_without_upgrades_the_client_uses_http_logs_once_and_keeps_looking_for_a_stream(
    net: Network, warnings: list[str], upgrade: int | str
) -> None:
    net.connect("a")
    net.upgrade = upgrade
    await net.acquire(wait=0.1, ttl=6)
    await asyncio.sleep(60)
    assert net.values("renew", "via")[-1] == "http"
    assert net.handshakes <= 10
    net.upgrade = 101
    await asyncio.sleep(65)
    assert (len(net.peers), net.values("renew", "via")[-1]) == (1, "stream")
    assert sum("using HTTP" in message for message in warnings) == 1


@simulated
async def test_waiter_uses_a_stream_that_recovers_while_dials_fail(net: Network) -> None:
    net.connect("a")
    await net.acquire(ttl=3000)
    await net.enqueue(1, ttl=3000)
    net.upgrade, net.script = 503, lambda request: problem(503, "no-leader") if request["op"] == "ready" else None
    (peer := net.peers[0]).transport.pause_reading()
    await asyncio.sleep(3)
    waiter = asyncio.create_task(net.acquire("free"))
    await asyncio.sleep(0.01)
    assert not waiter.done()
    peer.transport.resume_reading()
    await asyncio.wait_for(waiter, 0.5)


@simulated
async def test_slow_handshake_is_used_when_it_completes(net: Network) -> None:
    net.connect("a")
    net.upgrade_delay = 6
    await net.acquire("x")
    await asyncio.sleep(6)
    await net.acquire("y")
    assert net.values("acquire", "via") == ["http", "stream"]


@pytest.mark.parametrize("upgrade", [429, 503, "close", "hang"])
@simulated
async def test_outage_does_not_move_waiters_to_http(net: Network, upgrade: int | str) -> None:
    await net.acquire(ttl=300)
    await net.enqueue(20, ttl=300)
    net.upgrade, net.script = upgrade, lambda _: problem(503, "no-leader")
    net.peers[0].transport.close()
    await asyncio.sleep(9)
    net.upgrade, net.script = 101, lambda _: None
    await asyncio.sleep(6)
    assert set(net.values("acquire", "via")) == {"stream"}
    assert len(set(net.values("acquire", "session")[21:])) == 20


@simulated
async def test_waiter_leaves_a_silent_stream_when_upgrades_are_refused(net: Network) -> None:
    net.connect("a")
    await net.acquire()
    [waiter] = await net.enqueue(1)
    net.upgrade, net.peers[0].is_silent = 404, True
    await asyncio.sleep(10)
    assert net.values("acquire", "via")[-1] == "http"
    net.server.expire("lock")
    await asyncio.wait_for(waiter, 0.01)


@simulated
async def test_waiter_moves_to_http_with_the_same_seq_when_upgrades_are_refused(net: Network) -> None:
    await net.acquire()
    await net.release(await net.acquire("other"))
    await net.enqueue(1)
    net.upgrade = 404
    net.peers[0].transport.close()
    await asyncio.sleep(1)
    assert (net.values("acquire", "via")[2:], net.values("acquire", "seq")[2:]) == (["stream", "http"], [3, 3])


@simulated
async def test_notice_is_fetched_at_once_and_after_a_reconnection(net: Network) -> None:
    pushed, missed = [await net.acquire(name, ttl=3000) for name in "xy"]
    await asyncio.sleep(100)
    for name in "xy":
        net.server.revoke(name, 0, "operator", None)
    net.peers[0].push({"event": "notice", "session": pushed.id})
    await asyncio.sleep(0.01)
    assert [pushed.stopped.value, missed.loss] == [LossReason.FREED, None]
    net.peers[0].transport.close()
    await asyncio.sleep(1)
    assert missed.loss is LossReason.FREED


@simulated
async def test_new_token_is_sent_on_the_active_and_the_spare_connection_while_the_client_only_waits(
    net: Network,
) -> None:
    await net.acquire(ttl=3000)
    await net.enqueue(1, ttl=3000)
    await asyncio.sleep(10)
    net.credentials = Credentials("eyJ.second.token")
    await asyncio.sleep(10)
    assert (net.values("authenticate", "key"), net.handshakes) == (["eyJ.second.token"] * 2, 2)


@pytest.mark.parametrize(("trust", "keys"), [(Trust(), ["eyJ.second.token"]), (Trust(("pin",)), [])])
@simulated
async def test_another_account_or_trust_gets_a_new_connection(net: Network, trust: Trust, keys: list[str]) -> None:
    holder = await net.acquire()
    net.credentials = Credentials("eyJ.second.token", trust)
    net.reject_once("authenticate", problem(403, "forbidden"))
    first = net.peers[0]
    await asyncio.sleep(40)
    assert (net.values("authenticate", "key"), first in net.peers, holder.loss) == (keys, False, None)


@simulated
async def test_rejected_key_is_reloaded_and_the_request_is_resent(net: Network) -> None:
    def require_new_key(request: Json) -> Json | None:
        return None if net.values("authenticate", "key") == ["hfk_new"] else problem(401, "unauthenticated")

    net.credentials = Credentials("hfk_old")
    net.connect("a")
    holder = await net.acquire()
    net.credentials, net.script = Credentials("hfk_new"), require_new_key
    assert await net.engine.check("lock", holder.token)


@simulated
async def test_waiter_gets_the_rejection_of_a_handshake(net: Network) -> None:
    await net.acquire(ttl=3000)
    [waiter] = await net.enqueue(1, ttl=3000)
    net.upgrade, net.script = 401, lambda _: problem(401, "unauthenticated")
    net.peers[0].transport.close()
    with pytest.raises(Unauthenticated):
        await asyncio.wait_for(waiter, 2)


@simulated
async def test_idle_stream_is_closed_and_reopened_without_a_delay(net: Network) -> None:
    await net.engine.holders("lock")
    await asyncio.sleep(61)
    assert net.peers == []
    await asyncio.wait_for(net.acquire(), 0.001)
    assert net.values("acquire", "via") == ["stream"]


@pytest.mark.parametrize("upgrade", [101, "hang"])
@simulated
async def test_close_at_any_step_leaves_no_connection_session_or_task(net: Network, upgrade: int | str) -> None:
    async def cycle() -> None:
        await net.release(await net.acquire())

    net.upgrade = upgrade
    for steps in range(1, 70):
        net.connect("a")
        work = asyncio.gather(cycle(), return_exceptions=True)
        for _ in range(steps):
            await asyncio.sleep(0)
        await net.engine.close()
        await work
        await asyncio.sleep(0.001)
        assert (net.peers, net.server._sessions) == ([], {})
        assert asyncio.all_tasks() == {asyncio.current_task()}


@simulated
async def test_http_waiters_beyond_the_file_limit_take_turns(net: Network, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("holdfast._http_transport._long_polls", Counter())
    monkeypatch.setattr("os.sysconf", lambda _: 36)
    net.connect("a", transport=HttpTransport)
    holder = await net.acquire()
    waiters = [waiter for _ in range(30) for waiter in await net.enqueue(1)]
    await asyncio.sleep(5)
    assert (net.server.waiters("lock"), net.handshakes) == (30, 0)
    assert 24 + 2 < len(net.peers) < 30
    for waiter in waiters:
        await net.release(holder)
        holder = await asyncio.wait_for(waiter, 5)


@simulated
async def test_http_failover_of_many_waiters_stays_below_the_file_limit(
    net: Network, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("holdfast._http_transport._long_polls", Counter())
    monkeypatch.setattr("os.sysconf", lambda _: 100)
    net.connect("a", "b", "c", transport=HttpTransport)
    holder = await net.acquire(ttl=5)
    await net.enqueue(60, ttl=15)
    net.frozen = {"a"}
    for _ in range(100):
        await asyncio.sleep(0.25)
        assert len(net.peers) < 100
    assert holder.loss is None
    assert len({each["session"] for each in net.received if (each["op"], each["node"]) == ("acquire", "b")}) == 60
