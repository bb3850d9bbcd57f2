"""The safety rules of the driver, its spare connection, and its budget of dials and resends, in virtual time."""

import asyncio
import itertools
import json
from contextlib import AbstractContextManager, suppress
from unittest.mock import patch

import pytest

from holdfast import NodeTooOld, Unauthenticated, Unavailable
from holdfast._http import Connection
from holdfast._http_transport import HttpTransport
from holdfast._operation import Operation
from holdfast._runtime import now
from holdfast._session import Session
from holdfast._stream_transport import StreamTransport
from holdfast._transport import RENEW, Address, Node, Request, Response

from network import Network, problem
from simulation import ACQUIRE, Simulation, rejected, simulated


async def hold_with_a_spare(net: Network, ttl: float = 30) -> Session:
    holder = await net.acquire(ttl=ttl)
    await asyncio.sleep(12)
    assert [peer.node for peer in net.peers] == ["a", "b"]
    net.handshakes = 0
    net.received.clear()
    return holder


@simulated
async def test_lease_counts_from_the_older_attempt_if_that_one_is_answered(sim: Simulation) -> None:
    session = await sim.acquire()
    sim.latency = 6
    await asyncio.sleep(17)
    assert (sim.times(RENEW), session.deadline) == ([10, 15.7], 10 + 27)


@simulated
async def test_rejection_of_an_older_attempt_does_not_complete_the_acquire(sim: Simulation) -> None:
    async def reject_at_a(node: Node, request: Request) -> Response:
        if request.path != ACQUIRE:
            return await send(node, request)
        await asyncio.sleep(0.8)
        return rejected(409, "lock-held") if node.url == "a" else await send(node, request)

    send = sim.server.send
    with patch.object(sim.server, "send", reject_at_a):
        assert (await sim.acquire(wait=0)).token == 1
    assert sim.values(ACQUIRE, "seq") == [1, 1]


@simulated
async def test_surplus_session_is_ended_when_the_former_stream_responds(net: Network) -> None:
    net.delays = {"a": 3}
    session = await net.acquire()
    await asyncio.sleep(4)
    assert (net.values("open", "node"), list(net.server._sessions)) == (["a", "b"], [session.id])


@simulated
async def test_failover_to_the_spare_needs_no_handshake_and_renews_before_it_resumes_waits(net: Network) -> None:
    await hold_with_a_spare(net)
    await net.enqueue(1)
    net.received.clear()
    net.peers[0].transport.close()
    await asyncio.sleep(0.001)
    assert [(each["op"], each["node"]) for each in net.received] == [("renew", "b")] * 2 + [("acquire", "b")]
    assert net.handshakes == 0


@simulated
async def test_holder_without_a_spare_keeps_one_connection_also_after_a_failover(net: Network) -> None:
    net.connect("a", "b", "c", spare=False)
    holder = await net.acquire()
    await asyncio.sleep(60)
    assert net.handshakes == 1
    net.frozen = {"a"}
    await asyncio.sleep(60)
    assert (holder.loss, len(net.peers)) == (None, 1)


def only_wiped_nodes_up(net: Network) -> AbstractContextManager[object]:
    async def refuse_others(address: Address, host: str, context: object) -> Connection:
        if host not in net.wiped:
            raise ConnectionRefusedError
        return await net._open(address, host, context)

    return patch.object(Connection, "open", refuse_others)


@pytest.mark.parametrize("transport", [HttpTransport, StreamTransport])
@simulated
async def test_node_that_does_not_know_the_key_is_skipped(net: Network, transport: type[HttpTransport]) -> None:
    net.connect("a", "b", "c", transport=transport)
    net.wiped = {"a"}
    sessions = await asyncio.wait_for(asyncio.gather(*(net.acquire(name) for name in "xyz")), 0.1)
    await asyncio.sleep(120)
    assert [session.loss for session in sessions] == [None] * 3


@pytest.mark.parametrize("transport", [HttpTransport, StreamTransport])
@pytest.mark.parametrize(("hosts", "wiped"), [("a", "a"), ("abc", "abc"), ("abc", "a")])
@simulated
async def test_key_is_rejected_if_no_other_address_accepts_it(
    net: Network, transport: type[HttpTransport], hosts: str, wiped: str
) -> None:
    net.connect(*hosts, transport=transport)
    net.wiped = set(wiped)
    with only_wiped_nodes_up(net), pytest.raises(Unauthenticated):
        await asyncio.wait_for(net.acquire(), 1)


@pytest.mark.parametrize("transport", [HttpTransport, StreamTransport])
@pytest.mark.parametrize("hosts", ["ab", "ba"])
@pytest.mark.parametrize("wait", [0, 0.5, 3, 7, 30])
@simulated
async def test_key_is_rejected_if_the_other_address_does_not_respond(
    net: Network, transport: type[HttpTransport], hosts: str, wait: float
) -> None:
    net.connect(*hosts, transport=transport)
    net.wiped, net.frozen = {"a"}, {"b"}
    with pytest.raises(Unauthenticated):
        await asyncio.wait_for(net.acquire(wait=wait), 7)


@pytest.mark.parametrize("hosts", ["ab", "ba"])
@simulated
async def test_new_client_gets_its_lock_if_only_a_wiped_node_has_a_quick_handshake(net: Network, hosts: str) -> None:
    net.connect(*hosts)
    net.wiped, net.upgrade_delay = {"a"}, 3
    net.script = lambda request: {"status": 502} if request["via"] == "http" else None
    assert (await net.acquire()).loss is None


@simulated
async def test_holder_with_open_streams_keeps_its_lock_if_a_wiped_node_rejects_it_repeatedly(net: Network) -> None:
    holder = await hold_with_a_spare(net, ttl=120)
    net.wiped, net.delays = {"c"}, {"a": 200, "b": 200}
    await asyncio.sleep(90)
    assert holder.loss is None


@pytest.mark.parametrize("hosts", ["ab", "abc"])
@simulated
async def test_holder_over_http_keeps_its_lock_while_only_a_wiped_node_responds(net: Network, hosts: str) -> None:
    net.connect(*hosts, transport=HttpTransport)
    holder = await net.acquire()
    net.wiped, net.frozen = {"b"}, {"a", "c"}
    await asyncio.sleep(22)
    net.frozen = set()
    await asyncio.sleep(60)
    assert holder.loss is None


@pytest.mark.parametrize("transport", [HttpTransport, StreamTransport])
@simulated
async def test_holder_keeps_its_lock_while_only_a_wiped_node_is_up(
    net: Network, transport: type[HttpTransport]
) -> None:
    net.connect("a", "b", "c", transport=transport)
    holder = await net.acquire()
    net.wiped = {"b"}
    with only_wiped_nodes_up(net):
        for peer in list(net.peers):
            peer.transport.close()
        await asyncio.sleep(20)
    await asyncio.sleep(60)
    assert holder.loss is None


@simulated
async def test_holder_keeps_its_lock_if_only_a_wiped_node_responds_promptly(net: Network) -> None:
    net.connect("a", "b", spare=False)
    holder = await net.acquire()
    net.wiped, net.frozen = {"b"}, {"a"}
    net.peers[0].transport.close()
    await asyncio.sleep(15)
    net.frozen = set()
    await asyncio.sleep(60)
    assert holder.loss is None


@simulated
async def test_reads_do_not_move_a_busy_client_to_the_leader(net: Network) -> None:
    net.leader = "c"
    for _ in range(40):
        await net.engine.holders("lock")
        await asyncio.sleep(0.05)
    assert net.values("get", "node")[-1] == "a"


@pytest.mark.parametrize(
    ("fault", "max_dials", "max_attempts"), [("down", 80, 0), ("frozen", 18, 20), ("slow", 6, 20), ("failing", 6, 120)]
)
@simulated
async def test_minute_with_all_nodes_faulty_stays_within_the_budget_of_dials_and_resends(
    net: Network, fault: str, max_dials: int, max_attempts: int
) -> None:
    await hold_with_a_spare(net, ttl=300)
    net.frozen = set("abc" if fault == "frozen" else "")
    net.delays = dict.fromkeys("abc", 100 if fault == "slow" else 0)
    net.script = lambda request: problem(503, "no-leader") if fault == "failing" and request["op"] == "get" else None
    with patch.object(Connection, "open", side_effect=ConnectionRefusedError if fault == "down" else net._open) as dial:
        for peer in net.peers if fault == "down" else []:
            peer.transport.close()
        reads = (net.engine.holders(str(index), timeout=60) for index in range(5))
        assert {type(result) for result in await asyncio.gather(*reads, return_exceptions=True)} == {Unavailable}
    assert 0 < dial.call_count <= max_dials
    assert net.values("get", "name").count("0") <= max_attempts


@pytest.mark.parametrize(("timeout", "dials"), [(1, 3), (60, 2)])
@simulated
async def test_only_a_call_with_a_short_deadline_gets_an_early_dial(net: Network, timeout: float, dials: int) -> None:
    net.upgrade = "hang"
    with suppress(TimeoutError):
        await asyncio.wait_for(net.engine.holders("lock", timeout=timeout), 0.95)
    assert net.handshakes == dials


@simulated
async def test_client_stops_dialing_when_its_only_lock_is_lost(net: Network) -> None:
    session = await net.acquire(ttl=3)
    with patch.object(Connection, "open", side_effect=ConnectionRefusedError) as dial:
        net.peers[0].transport.close()
        await session.stopped.wait_async()
        dials = dial.call_count
        await asyncio.sleep(10)
    assert dial.call_count == dials > 0


@simulated
async def test_only_an_overdue_renewal_is_sent_again_on_its_stream(net: Network) -> None:
    net.connect("a")
    await net.acquire(ttl=60)
    await asyncio.sleep(19)
    net.delays = {"a": 12}
    await net.engine.holders("lock", timeout=60)
    assert len(net.values("get", "name")) == 1
    assert len(net.values("renew", "session")) > 1


@simulated
async def test_switch_resends_the_unanswered_requests_ahead_of_the_backlog(net: Network) -> None:
    net.delays = {"a": 60}
    names = [str(index) for index in range(300)]
    await asyncio.gather(*map(net.engine.holders, names))
    assert net.values("get", "name") == names[:256] + names


@simulated
async def test_many_http_waits_are_resent_to_the_same_address_only_after_it_has_responded() -> None:
    sim = Simulation("a")
    await sim.acquire(ttl=60)
    waiters = [asyncio.create_task(sim.acquire(ttl=60)) for _ in range(40)]
    await asyncio.sleep(0.001)
    sim.sent.clear()
    sim.frozen = {"a"}
    await asyncio.sleep(10)
    assert sim.requests(ACQUIRE) == []
    sim.gateway = {"/readyz": Response(404, {})}
    await asyncio.sleep(10)
    assert len(set(sim.values(ACQUIRE, "session"))) == len(waiters)


@simulated
async def test_idle_watch_stays_if_a_gateway_does_not_forward_the_readiness_check(sim: Simulation) -> None:
    sim.gateway = {"/readyz": Response(404, {})}
    watch = sim.engine.watch("x")
    for _ in range(3):
        await watch.next()
    assert {sent.node for sent in sim.requests("/readyz")} == {"a"}


@simulated
async def test_switch_does_not_end_the_pause_after_a_429(net: Network) -> None:
    await hold_with_a_spare(net)
    net.reject_once("get", problem(429, "overloaded"))
    asyncio.get_running_loop().call_later(0.1, net.peers[0].transport.close)
    await net.engine.holders("lock")
    assert net.values("get", "node") == ["a", "b"]
    assert 13 <= now() <= 13.2


@simulated
async def test_new_leader_ends_the_backoff(net: Network) -> None:
    net.reject_once("get", problem(503, "no-leader"))
    read = asyncio.create_task(net.engine.holders("lock"))
    await asyncio.sleep(0.001)
    net.leader = "b"
    net.peers[0].announce()
    await asyncio.wait_for(read, 0.001)


@simulated
async def test_burst_is_split_into_messages_below_32_kib(net: Network) -> None:
    await asyncio.gather(*(net.engine.holders("x" * 1000) for _ in range(100)))
    assert 30_000 < max(len(json.dumps(each, separators=(",", ":"))) for each in net.messages) < 32_768


@simulated
async def test_argument_that_cannot_be_encoded_raises_instead_of_being_retried(net: Network) -> None:
    with pytest.raises(TypeError, match="bytes"):
        await net.engine._dispatcher.call(Operation("open", {"label": b"bytes"}))


@pytest.mark.parametrize("transport", [HttpTransport, StreamTransport])
@simulated
async def test_closed_client_renews_a_block_through_a_failover_but_close_waits_only_one_ttl(
    net: Network, transport: type[HttpTransport]
) -> None:
    net.connect("a", "b", "c", transport=transport)
    holders = [await net.acquire(name, ttl=30) for name in "xy"]
    for holder in holders:
        holder.has_block = True
    await net.engine.close()
    assert now() == pytest.approx(30)
    assert all(holder.signaled.value for holder in holders)
    net.frozen = {"a"}
    await asyncio.sleep(300)
    assert [len(net.server.holders(name)) for name in "xy"] == [1, 1]
    for holder in holders:
        await net.release(holder)
    await asyncio.sleep(0.001)
    assert (net.server._sessions, net.peers, net.engine._driver._timer) == ({}, [], None)


@simulated
async def test_closed_client_disconnects_when_a_block_that_never_ends_has_lost_its_lock(net: Network) -> None:
    holder = await net.acquire(max_hold=100)
    holder.has_block = True
    await net.engine.close()
    await asyncio.sleep(300)
    assert (net.server.holders("lock"), net.peers, net.engine._driver._timer) == ([], [], None)


@pytest.mark.parametrize("transport", [HttpTransport, StreamTransport])
@simulated
async def test_node_of_an_unsupported_release_fails_the_call_at_once(
    net: Network, transport: type[HttpTransport]
) -> None:
    net.connect("a", transport=transport)
    net.api, net.upgrade = 5, 404
    with pytest.raises(NodeTooOld, match=r"^The node at https://a runs a release before 0\.9\.0, the oldest"):
        await asyncio.wait_for(net.acquire(), 2)
    net.api = 0
    assert (await net.acquire()).token == 1


@pytest.mark.parametrize("transport", [HttpTransport, StreamTransport])
@simulated
async def test_token_of_a_restored_cluster_is_exact(net: Network, transport: type[HttpTransport]) -> None:
    net.connect("a", transport=transport)
    net.server._tokens = itertools.count(token := 1_800_000_000_000_001)
    holder = await net.acquire()
    assert [holder.token, (await net.acquire("other")).token] == [token, token + 1]
    assert [await net.engine.check("lock", each) for each in (token, token + 1)] == [True, False]
    await net.release(holder)
    assert net.server.holders("lock") == []


@simulated
async def test_release_after_close_works_and_leaves_no_connection(net: Network) -> None:
    holder = await hold_with_a_spare(net)
    await net.engine.close(timeout=0)
    await net.release(holder)
    await asyncio.sleep(0.001)
    assert (net.server.holders("lock"), net.peers, net.engine._driver._timer) == ([], [], None)


@simulated
async def test_lookup_that_hangs_delays_the_other_names_only_briefly(sim: Simulation) -> None:
    async def hang_for_a(url: str) -> list[Address]:
        await asyncio.sleep(60 if url == "a" else 0)
        return await resolve(url)

    resolve = sim.resolve
    with patch.object(sim, "resolve", hang_for_a):
        await asyncio.wait_for(sim.acquire(), 0.11)


@simulated
async def test_name_that_cannot_be_resolved_is_reported_and_looked_up_again() -> None:
    sim = Simulation("locks")
    sim.dns = {"locks": []}
    with pytest.raises(Unavailable, match=r"locks \(cannot resolve\)"):
        await sim.acquire(wait=0)
    sim.dns = {"locks": ["a"]}
    await asyncio.wait_for(sim.acquire(), 1.1)
