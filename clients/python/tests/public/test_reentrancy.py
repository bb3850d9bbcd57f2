"""A reentrant block runs under the lock of an enclosing block of its client, in the same thread or task."""

import asyncio
import threading
from collections.abc import Generator
from concurrent.futures import ThreadPoolExecutor
from contextlib import AsyncExitStack, ExitStack
from contextvars import copy_context
from typing import Any

import pytest

from holdfast import Aborted, Cancelled, Client, Deadlock, Lock, LockHeld, LockLost, LockOptions, Rejected, WaitTimeout
from holdfast.testing import FakeCluster

from support import TIMEOUT


def enter(client: Client, name: str = "a", **options: Any) -> int:
    with client.lock(name, **{"reentrant": True, "wait": 0, **options}) as lock:
        return lock.token


def suspended_block(client: Client) -> Generator[Lock]:
    with client.lock("a", reentrant=True, wait=0) as lock:
        yield lock


@pytest.mark.parametrize(("outer_shared", "inner_shared"), [(False, False), (False, True), (True, True)])
def test_inner_block_has_the_same_token_and_only_the_outer_one_releases(
    cluster: FakeCluster, outer_shared: bool, inner_shared: bool
) -> None:
    client = cluster.client()
    with client.lock("a", shared=outer_shared) as outer:
        with client.lock("a", shared=inner_shared, reentrant=True, wait=0) as inner:
            assert inner.token == outer.token == enter(client, shared=outer_shared)
        assert (inner.held, outer.held, len(cluster.holders("a"))) == (False, True, 1)
    assert cluster.holders("a") == []


def test_job_reenters_the_block_of_several_locks_and_of_a_leader(cluster: FakeCluster) -> None:
    client = cluster.client()
    job = client.job("a", reentrant=True, wait=0)(lambda: cluster.holders("a")[0].token)
    with client.locks(["a", "b"]) as locks:
        assert job() == locks["a"].token
    assert client.lead("a", lambda lock: job() == lock.token)
    assert job() > 0
    assert cluster.holders("a") == []


def test_call_that_no_enclosing_block_covers_is_an_ordinary_acquire(cluster: FakeCluster) -> None:
    client = cluster.client()
    client.acquire("plain")
    with client.lock("a"), client.lock("readers", shared=True), client.lock("pool", permits=2):
        for other, name in (cluster.client(), "a"), (client, "readers"), (client, "plain"):
            with pytest.raises(LockHeld):
                enter(other, name)
        with pytest.raises(Rejected):
            enter(client, "pool")
        with ThreadPoolExecutor() as pool:
            assert isinstance(pool.submit(copy_context().run, enter, client).exception(TIMEOUT), LockHeld)


@pytest.mark.parametrize("option", ["permits", "at_least", "progress", "max_hold", "lock_delay"])
def test_option_that_changes_the_grant_is_rejected_inside_and_outside_a_block(
    cluster: FakeCluster, option: str
) -> None:
    client, options = cluster.client(), dict[str, Any]({option: 2})
    with client.lock("a"):
        for name in "a", "free":
            with pytest.raises(ValueError, match=option):
                enter(client, name, **options)


def test_only_the_block_of_one_lock_accepts_the_option(cluster: FakeCluster) -> None:
    client, other, options = cluster.client(), cluster.async_client(), LockOptions(reentrant=True)
    calls: list[Any] = [
        lambda: client.acquire("a", **options),
        lambda: client.try_acquire("a", **options),
        lambda: client.locks(["a"], **options),
        lambda: client.lead("a", lambda _: None, **options),
        lambda: asyncio.run(other.acquire("a", **options)),
        lambda: other.locks(["a"], **options),
        lambda: asyncio.run(other.lead("a", lambda _: asyncio.sleep(0), **options)),
    ]
    for call in calls:
        with pytest.raises(ValueError, match="does not support reentrant"):
            call()


def test_release_through_the_inner_handle_takes_effect_when_the_outer_block_ends(cluster: FakeCluster) -> None:
    client = cluster.client()
    with client.lock("a", at_least=3600) as outer:
        with client.lock("a", reentrant=True) as inner:
            inner.release()
            with pytest.raises(LockLost, match="released"):
                enter(client)
        assert enter(client) == outer.token == cluster.holders("a")[0].token
    assert cluster.holders("a") == []


def test_release_through_the_outer_handle_takes_effect_when_the_inner_block_ends(cluster: FakeCluster) -> None:
    client = cluster.client()
    with client.lock("a") as outer:
        with client.lock("a", reentrant=True) as inner:
            outer.release()
            inner.check()
            assert client.check("a", inner.token)
        assert cluster.holders("a") == []
        with pytest.raises(LockLost, match="released"):
            enter(client)


def test_inner_block_that_outlasts_the_outer_one_keeps_the_lock_renewed(cluster: FakeCluster) -> None:
    client = cluster.client()
    block = suspended_block(client)
    with client.lock("a", ttl=6) as outer:
        inner = next(block)
    inner.sleep(6.1)
    assert (outer.held, client.check("a", inner.token)) == (False, True)
    block.close()
    assert cluster.holders("a") == []


def test_inner_block_keeps_the_minimum_hold_of_the_outer_one_unless_it_is_aborted(cluster: FakeCluster) -> None:
    client = cluster.client()
    with client.lock("kept", at_least=3600):
        enter(client, "kept")
    block = suspended_block(client)
    with client.lock("a", at_least=3600):
        next(block)
    client.abort()
    with pytest.raises(Aborted):
        enter(client)
    with pytest.raises(Aborted):
        next(block)
    assert (len(cluster.holders("kept")), cluster.holders("a")) == (1, [])


def test_loss_fails_every_block_and_later_calls_but_skips_the_callbacks_of_ended_blocks(cluster: FakeCluster) -> None:
    client, outer, inner = cluster.client(), ExitStack(), ExitStack()
    stale, lost = threading.Event(), threading.Event()
    outer.enter_context(client.lock("a"))
    with client.lock("a", reentrant=True) as ended:
        ended.on_lost(lambda _: stale.set())
    inner.enter_context(client.lock("a", reentrant=True)).on_lost(lambda _: lost.set())
    cluster.expire("a")
    for call in (lambda: enter(client)), inner.close, (lambda: enter(client)), outer.close:
        with pytest.raises(LockLost):
            call()
    assert lost.wait(TIMEOUT)
    assert not stale.is_set()


@pytest.mark.parametrize(("wait", "error"), [(None, Deadlock), (TIMEOUT, WaitTimeout)])
def test_deadlock_names_the_option_only_if_it_would_help(
    cluster: FakeCluster, wait: float | None, error: type[Rejected]
) -> None:
    client = cluster.client()
    for shared in False, True:
        with client.lock("a", shared=shared), pytest.raises(error, match="would deadlock") as raised:
            enter(client, reentrant=False, wait=wait)
        assert ("reentrant=True" in str(raised.value)) is not shared


def test_async_block_is_reentered_by_its_own_task_only(cluster: FakeCluster) -> None:
    client = cluster.async_client()

    @client.job("a", reentrant=True, wait=0)
    async def job() -> int:
        return (await client.holders("a"))[0].token

    async def main() -> None:
        async with client.lock("a") as outer:
            assert await job() == outer.token
            with pytest.raises(LockHeld):
                await asyncio.create_task(job())
            async with client.lock("a", reentrant=True):
                await outer.release()
                assert await client.check("a", outer.token)
            assert await client.holders("a") == []

    asyncio.run(main())


def test_loss_cancels_nested_async_blocks_once(cluster: FakeCluster) -> None:
    client, steps = cluster.async_client(), []

    async def work() -> None:
        async with client.lock("a"):
            try:
                async with client.lock("a", reentrant=True):
                    cluster.expire("a")
                    await asyncio.sleep(TIMEOUT)
            finally:
                await asyncio.sleep(0.05)
                steps.append("cleanup")

    async def main() -> None:
        task = asyncio.create_task(work())
        with pytest.raises(LockLost):
            await task
        assert (steps, task.cancelling()) == (["cleanup"], 0)

    asyncio.run(main())


def test_loss_cancels_an_inner_async_block_that_outlasts_the_outer_one(cluster: FakeCluster) -> None:
    client, steps = cluster.async_client(), []

    async def work() -> None:
        async with AsyncExitStack() as inner:
            async with client.lock("a"):
                await inner.enter_async_context(client.lock("a", reentrant=True))
            cluster.expire("a")
            await asyncio.sleep(5)
            steps.append("work without the lock")

    with pytest.raises(LockLost):
        asyncio.run(work())
    assert steps == []


def test_reentrant_call_with_a_cancel_event_that_is_set_does_not_enter(cluster: FakeCluster) -> None:
    client, cancel = cluster.client(), threading.Event()
    with client.lock("a") as outer:
        assert enter(client, cancel=cancel) == outer.token
        cancel.set()
        with pytest.raises(Cancelled):
            enter(client, cancel=cancel)
        assert client.check("a", outer.token)
    assert cluster.holders("a") == []


def test_reentrant_call_warns_once_if_the_block_that_started_its_task_holds_the_lock(
    cluster: FakeCluster, caplog: pytest.LogCaptureFixture
) -> None:
    client = cluster.async_client()

    async def job(name: str) -> None:
        async with client.lock(name, reentrant=True, wait=0):
            pass

    async def main() -> None:
        async with client.lock("a"):
            await job("a")
            await asyncio.gather(job("other"))
            later = copy_context()
        await asyncio.create_task(job("a"), context=later)
        assert caplog.text == ""
        async with client.lock("a"):
            await asyncio.gather(job("a"), job("a"), return_exceptions=True)

    asyncio.run(main())
    assert caplog.text.count("lock 'a' is held by the block that started this task") == 1
