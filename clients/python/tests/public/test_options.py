"""The defaults that a minimum hold implies, and the warnings about options that cannot take effect."""

import asyncio
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

import pytest

from holdfast import LockHeld
from holdfast.testing import FakeCluster

from support import TIMEOUT, eventually


def test_minimum_hold_above_the_maximum_hold_is_an_error(cluster: FakeCluster) -> None:
    with pytest.raises(ValueError, match="exceeds the maximum hold"):
        cluster.client().acquire("a", at_least=601, max_hold=600)
    assert cluster.client().acquire("a", at_least=600, max_hold=600).held


@pytest.mark.parametrize("is_async", [False, True])
@pytest.mark.parametrize(("keep", "holders"), [(None, 1), (False, 0), (True, 1)])
def test_release_keeps_the_minimum_hold_unless_the_caller_declines(
    cluster: FakeCluster, is_async: bool, keep: bool | None, holders: int
) -> None:
    if is_async:
        async_lock = asyncio.run(cluster.async_client().acquire("a", at_least=3600))
        asyncio.run(async_lock.release(keep=keep))
    else:
        lock = cluster.client().acquire("a", at_least=3600)
        lock.release(keep=keep)
        lock.release()
    assert len(cluster.holders("a")) == holders


def test_release_drops_the_minimum_hold_in_a_block_and_after_a_notice_or_an_abort(cluster: FakeCluster) -> None:
    client = cluster.client()
    with client.lock("a", at_least=3600) as lock:
        lock.release()
    for interrupt in cluster.revoke, lambda _: client.abort():
        lock = client.acquire("a", at_least=3600)
        interrupt("a")
        lock.release()
    assert cluster.holders("a") == []


def test_minimum_hold_does_not_wait_by_default(cluster: FakeCluster) -> None:
    client, job = cluster.client(), cluster.client().job("a", at_least=3600)(lambda: None)
    job()
    calls: list[Callable[[], object]] = [
        job,
        lambda: client.acquire("a", at_least=1),
        client.locks(["a", "b"], at_least=1).__enter__,
        lambda: asyncio.run(cluster.async_client().acquire("a", at_least=1)),
    ]
    for call in calls:
        with pytest.raises(LockHeld):
            call()


@pytest.mark.parametrize("kind", ["explicit wait", "no hold", "semaphore", "election", "async election"])
def test_minimum_hold_leaves_the_wait_of_other_calls_unchanged(cluster: FakeCluster, kind: str) -> None:
    client, size = cluster.client(), 2 if kind == "semaphore" else 1
    calls: dict[str, Callable[[], object]] = {
        "explicit wait": lambda: client.acquire("a", at_least=1, wait=None),
        "no hold": lambda: client.acquire("a", at_least=0),
        "semaphore": lambda: client.acquire("a", at_least=1, permits=2),
        "election": lambda: client.lead("a", repr, at_least=1),
        "async election": lambda: asyncio.run(cluster.async_client().lead("a", lambda _: asyncio.sleep(0), at_least=1)),
    }
    with ThreadPoolExecutor() as pool, client.lock("a", permits=size, take=size):
        waiter = pool.submit(calls[kind])
        eventually(lambda: cluster.waiters("a") == 1 or waiter.done())
    assert waiter.exception(TIMEOUT) is None


def test_try_acquire_with_a_wait_warns_once_per_client(cluster: FakeCluster, caplog: pytest.LogCaptureFixture) -> None:
    client, async_client = cluster.client(), cluster.async_client()
    with client.lock("a"):
        for wait, count in (0, 0), (5, 2), (5, 2):
            assert client.try_acquire("a", wait=wait) is None
            assert asyncio.run(async_client.try_acquire("a", wait=wait)) is None
            assert caplog.text.count("ignores `wait`") == count
