"""Addresses that reach different clusters, in virtual time."""

import asyncio

import pytest

from holdfast import Unavailable
from holdfast._runtime import now

from network import Network
from simulation import simulated


async def assert_refused(net: Network) -> None:
    net.received.clear()
    with pytest.raises(Unavailable, match=r"different clusters.*https://a is in cluster x"):
        await net.acquire("new")
    assert net.values("acquire", "name") == []


async def fail_over_to_another_cluster(net: Network) -> None:
    net.connect("a", "b", spare=False)
    net.clusters = {"a": "x", "b": "y"}
    await net.acquire()
    net.frozen = {"a"}
    await asyncio.sleep(90)
    assert [channel.node.url for channel in net.engine._driver.channels.values()] == ["https://b"]


@simulated
async def test_spare_in_another_cluster_fails_new_acquires_and_warns_once(net: Network, warnings: list[str]) -> None:
    net.clusters = {"a": "x", "b": "y", "c": "y"}
    holder = await net.acquire()
    for _ in range(2):
        await asyncio.sleep(30)
        await assert_refused(net)
    assert (holder.loss, len(warnings)) == (None, 1)


@pytest.mark.parametrize(("other", "leader"), [({"b": "x"}, "a"), ({}, "a"), ({"b": "y"}, "")])
@simulated
async def test_spare_in_the_same_cluster_or_without_an_id_or_a_leader_has_no_effect(
    net: Network, warnings: list[str], other: dict[str, str], leader: str
) -> None:
    net.clusters = {"a": "x", **other}
    await net.acquire()
    net.leader = leader
    await asyncio.sleep(30)
    await net.acquire("new")
    assert ([peer.node for peer in net.peers], net.handshakes, warnings) == (["a", "b"], 2, [])


@simulated
async def test_move_to_a_leader_with_the_same_name_in_another_cluster_fails_new_acquires(net: Network) -> None:
    net.leader, net.clusters = "b", {"a": "x", "b": "y", "c": "x"}
    with pytest.raises(Unavailable, match="different clusters"):  # noqa: PT012
        for _ in range(20):
            await net.release(await net.acquire())
            await asyncio.sleep(1)
    assert set(net.values("acquire", "node")) == {"a"}


@simulated
async def test_wait_that_is_granted_after_a_second_cluster_was_found_fails_and_releases(net: Network) -> None:
    net.clusters = {"a": "x", "b": "y", "c": "y"}
    holder = await net.acquire()
    (waiter,) = await net.enqueue(1)
    await asyncio.sleep(30)
    await net.release(holder)
    with pytest.raises(Unavailable, match="different clusters"):
        await waiter
    await asyncio.sleep(1)
    assert net.server.holders("lock") == []


@simulated
async def test_address_without_a_stream_is_confirmed_at_most_once_a_second(net: Network) -> None:
    await fail_over_to_another_cluster(net)
    net.frozen, net.handshakes = set(), 0
    for pause, handshakes in (0, 1), (0.9, 1), (0.2, 2):
        await asyncio.sleep(pause)
        await assert_refused(net)
        assert net.handshakes == handshakes
    net.clusters["a"] = "y"
    await asyncio.sleep(1)
    await net.acquire("new")


@simulated
async def test_address_that_does_not_respond_is_forgotten_after_two_seconds(net: Network) -> None:
    await fail_over_to_another_cluster(net)
    started_at = now()
    for name in "first", "second":
        await net.acquire(name)
    assert now() - started_at == pytest.approx(2)


@simulated
async def test_restore_that_changes_the_cluster_id_has_no_effect(net: Network, warnings: list[str]) -> None:
    net.clusters = dict.fromkeys("abc", "x")
    await net.acquire()
    await asyncio.sleep(12)
    net.clusters = dict.fromkeys("abc", "restored")
    for peer in net.peers:
        peer.transport.close()
    await net.acquire("first")
    await asyncio.sleep(30)
    await net.acquire("second")
    assert (len(net.peers), warnings) == (2, [])
