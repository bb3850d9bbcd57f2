"""A block is renewed for as long as the cluster has its grant, even after it was notified of a loss."""

import asyncio
import threading
from collections.abc import Callable
from typing import Unpack

import pytest

from holdfast import LockLost, LockOptions, LossReason
from holdfast._block import Block
from holdfast._http_transport import HttpTransport
from holdfast._lock import BaseLock
from holdfast._runtime import now
from holdfast._session import Session
from holdfast._stream_transport import StreamTransport

from network import Network, problem
from simulation import simulated

TTL = 12


@pytest.fixture(autouse=True, params=[HttpTransport, StreamTransport])
def _on_both_transports(request: pytest.FixtureRequest, net: Network, monkeypatch: pytest.MonkeyPatch) -> None:
    net.connect("a", "b", "c", transport=request.param)
    monkeypatch.setattr("holdfast._lock.call_soon", lambda callback: asyncio.get_running_loop().call_soon(callback))


async def begin(net: Network, **options: Unpack[LockOptions]) -> tuple[Block, Session]:
    options["ttl"] = TTL
    session = await net.acquire("lock", **options)
    block = Block([BaseLock(session, net)])
    block.begin(threading.current_thread())
    return block, session


async def outage(net: Network) -> None:
    """All nodes fail for longer than the TTL. Like a new leader, the cluster then restarts every TTL."""
    net.script = lambda _: problem(503, "no-leader")
    for _ in range(5):
        await asyncio.sleep(TTL / 4)
        for session in net.server._sessions.values():
            net.server._extend(session)
    net.script = lambda _: None


@simulated
async def test_block_is_renewed_after_an_outage_until_it_ends_but_a_lock_from_acquire_is_not(net: Network) -> None:
    block, session = await begin(net)
    plain = await net.acquire("plain", ttl=TTL)
    await outage(net)
    assert session.signaled.value
    await asyncio.sleep(10 * TTL)
    assert (session.loss, session.remaining, plain.loss) == (LossReason.EXPIRED, 0, LossReason.EXPIRED)
    assert (len(net.server.holders("lock")), net.server.holders("plain")) == (1, [])
    block.end()
    await asyncio.sleep(0.01)
    assert net.server.holders("lock") == []
    with pytest.raises(LockLost):
        block.raise_if_stopped(None)


@simulated
async def test_block_that_stops_on_the_loss_releases_its_lock_when_the_outage_ends(net: Network) -> None:
    block, session = await begin(net, at_least=3600)
    session.signaled.subscribe(lambda: block.end(session.error(LossReason.EXPIRED)))
    await outage(net)
    await asyncio.sleep(2)
    assert net.server.holders("lock") == []


@pytest.mark.parametrize(("error", "holders"), [(None, 1), (OSError(), 0)])
@simulated
async def test_block_keeps_its_minimum_hold_after_an_outage_only_if_it_ends_normally(
    net: Network, error: Exception | None, holders: int
) -> None:
    block, _ = await begin(net, at_least=300)
    await outage(net)
    block.end(error)
    await asyncio.sleep(200)
    assert len(net.server.holders("lock")) == holders


@simulated
async def test_renewals_resume_if_work_that_stalled_after_the_loss_makes_progress(net: Network) -> None:
    _block, session = await begin(net, progress=TTL)
    await outage(net)
    for _ in range(10):
        session.beat()
        await asyncio.sleep(TTL / 2)
    assert (session.loss, len(net.server.holders("lock"))) == (LossReason.EXPIRED, 1)


def revoke_key(net: Network) -> None:
    net.script = lambda _: {**problem(401, "unauthenticated"), "keyKnown": True}


ENDS: dict[str, tuple[LockOptions, Callable[[Network], object]]] = {
    "no progress": ({"progress": 60}, id),
    "maximum hold": ({"max_hold": 60}, id),
    "force-release": ({}, lambda net: net.server.revoke("lock", TTL, "operator", None)),
    "ended session": ({}, lambda net: net.server.expire("lock")),
    "revoked key": ({}, revoke_key),
}


@pytest.mark.parametrize("cause", ENDS)
@simulated
async def test_renewals_after_an_outage_end_with_the_lease(net: Network, cause: str) -> None:
    options, end = ENDS[cause]
    _, session = await begin(net, **options)
    await outage(net)
    await asyncio.sleep(45 - now())
    assert len(net.server.holders("lock")) == 1
    end(net)
    await asyncio.sleep(35)
    renewals = len(net.values("renew", "node"))
    await asyncio.sleep(100)
    assert (net.server.holders("lock"), len(net.values("renew", "node"))) == ([], renewals)
    assert session.loss is LossReason.EXPIRED
