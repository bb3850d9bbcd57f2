"""`close` asks the work to stop, and a block keeps its lock until it has ended."""

import asyncio
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

import pytest

from holdfast import LockLost, LossReason
from holdfast.testing import FakeCluster

from support import TIMEOUT, eventually, output_of


def test_close_signals_a_block_and_returns_while_the_block_keeps_its_lock_beyond_the_ttl(cluster: FakeCluster) -> None:
    client, lost = cluster.client(), threading.Event()
    client.acquire("plain", ttl=6)
    with pytest.raises(LockLost) as raised, client.lock("a", ttl=6) as lock, ThreadPoolExecutor() as pool:  # noqa: PT012
        lock.on_lost(lambda _: lost.set())
        closing = pool.submit(client.close)
        with pytest.raises(LockLost):
            lock.sleep(2 * TIMEOUT)
        closing.result(TIMEOUT)
        eventually(lambda: cluster.holders("plain") == [])
        time.sleep(0.5)
        assert (lost.is_set(), lock.held, len(cluster.holders("a"))) == (True, False, 1)
    assert (raised.value.reason, raised.value.__cause__, cluster.holders("a")) == (LossReason.CLOSED, None, [])


@pytest.mark.parametrize(("outcome", "holders"), [("returns", 1), ("inner block fails", 1), ("fails", 0), ("abort", 0)])
def test_block_keeps_its_minimum_hold_after_close_only_if_it_ends_normally(
    cluster: FakeCluster, outcome: str, holders: int
) -> None:
    client = cluster.client()
    with pytest.raises(LockLost), client.lock("a", at_least=3600) as lock:  # noqa: PT012
        with suppress(LockLost), client.lock("a", reentrant=True) as inner:
            client.close()
            if outcome == "inner block fails":
                inner.check()
        if outcome == "fails":
            lock.check()
        elif outcome == "abort":
            client.abort()
    assert len(cluster.holders("a")) == holders


def test_block_of_a_lock_that_was_acquired_before_close_does_not_start(cluster: FakeCluster) -> None:
    client = cluster.client()
    lock = client.acquire("a", at_least=3600)
    client.close()
    with pytest.raises(LockLost), lock:
        pytest.fail("the block has started")
    assert cluster.holders("a") == []


def test_close_cancels_an_async_block_and_releases_it_after_its_cleanup(cluster: FakeCluster) -> None:
    client, holders = cluster.async_client(), []

    async def work(entered: asyncio.Event) -> None:
        async with client.lock("a", at_least=3600):
            try:
                entered.set()
                await asyncio.sleep(TIMEOUT)
            finally:
                await asyncio.sleep(0.01)
                holders.append(len(cluster.holders("a")))

    async def main() -> None:
        task = asyncio.create_task(work(entered := asyncio.Event()))
        await entered.wait()
        await client.close()
        holders.append(len(cluster.holders("a")))
        with pytest.raises(LockLost):
            await task

    asyncio.run(main())
    assert holders == [1, 0]


def test_renewals_of_a_closed_client_do_not_delay_the_exit() -> None:
    program = """
        import threading
        from holdfast.testing import FakeCluster

        client, entered = FakeCluster().client(), threading.Event()

        def hang():
            with client.lock("a"):
                entered.set()
                threading.Event().wait()

        threading.Thread(target=hang, daemon=True).start()
        entered.wait()
        client.close(timeout=0)
        print("closed")
    """
    assert output_of(program) == ["closed"]
