"""The asyncio API: a lost lock cancels its task, and a cancelled task releases its lock."""

import asyncio
import gc
import weakref

import pytest

from holdfast import AsyncLock, Deadlock, LockLost, current_lock
from holdfast.testing import FakeCluster

from support import TIMEOUT, eventually


def test_loss_cancels_the_block_and_the_lock_is_released_after_its_cleanup(cluster: FakeCluster) -> None:
    client = cluster.async_client()

    async def work() -> None:
        async with client.lock("a", ttl=3600):
            try:
                await client.close()
                await asyncio.sleep(TIMEOUT)
                pytest.fail("the block was not cancelled")
            finally:
                await asyncio.sleep(0.01)
                holders_during_cleanup.extend(cluster.holders("a"))

    async def main() -> None:
        with pytest.raises(LockLost, match="closed"):
            await work()
        task = asyncio.current_task()
        assert task is not None
        assert task.cancelling() == 0

    holders_during_cleanup: list[object] = []
    asyncio.run(main())
    assert len(holders_during_cleanup) == 1
    assert cluster.holders("a") == []


def test_cancellation_from_outside_is_not_reported_as_a_loss(cluster: FakeCluster) -> None:
    async def work() -> None:
        async with cluster.async_client().lock("a"):
            cluster.expire("a")
            task = asyncio.current_task()
            assert task is not None
            task.cancel()
            await asyncio.sleep(TIMEOUT)

    with pytest.raises(asyncio.CancelledError):
        asyncio.run(work())


def test_grant_that_races_with_cancellation_is_released(cluster: FakeCluster) -> None:
    async def main() -> None:
        holder = cluster.client().acquire("a")
        task = asyncio.create_task(cluster.async_client().acquire("a"))
        await asyncio.sleep(0)
        holder.release()
        while not cluster.holders("a"):  # Blocks this loop, so the task cannot receive the grant.
            pass
        for _ in range(20):  # Each call lets the background loop run, until it has finished the acquire.
            cluster.holders("a")
        task.cancel()
        async with cluster.async_client().lock("a", wait=TIMEOUT) as lock:
            assert lock.token == 3

    asyncio.run(main())


def test_lead_restarts_the_work_after_a_loss(cluster: FakeCluster) -> None:
    client = cluster.async_client()

    async def work(lock: AsyncLock) -> str | None:
        if lock.token == 1:
            cluster.revoke("leader", 0)
            await asyncio.sleep(TIMEOUT)
        leader = await client.leader("leader")
        assert leader is not None
        return f"{leader.value} {leader.token}"

    assert asyncio.run(client.lead("leader", work, value="host")) == "host 2"


def test_concurrent_jobs_run_one_at_a_time_and_each_has_its_own_current_lock(cluster: FakeCluster) -> None:
    @cluster.async_client().job("a")
    async def job() -> int:
        await asyncio.sleep(0.001)
        assert [holder.token for holder in cluster.holders("a")] == [current_lock().token]
        return current_lock().token

    async def main() -> list[int]:
        return await asyncio.gather(*(job() for _ in range(5)))

    assert sorted(asyncio.run(main())) == [1, 2, 3, 4, 5]


def test_loss_of_any_of_several_locks_cancels_the_block(cluster: FakeCluster) -> None:
    async def work() -> None:
        async with cluster.async_client().locks(["a", "b"]):
            cluster.expire("a")
            await asyncio.sleep(TIMEOUT)
            pytest.fail("the block was not cancelled")

    with pytest.raises(LockLost, match='"a"'):
        asyncio.run(work())
    assert cluster.holders("b") == []


def test_deadlock_is_reported_to_the_holder_but_not_to_a_task_that_it_started(cluster: FakeCluster) -> None:
    async def main() -> None:
        client = cluster.async_client()
        async with client.lock("a"):
            background = asyncio.create_task(client.acquire("a"))
            await asyncio.sleep(0.1)
            with pytest.raises(Deadlock):
                await client.acquire("a")
        assert (await background).held

    asyncio.run(main())


def test_observe_watch_and_check_report_a_new_leader(cluster: FakeCluster) -> None:
    async def main() -> None:
        client = cluster.async_client()
        leaders, events = client.observe("leader"), client.watch()
        assert (await anext(leaders), (await anext(events)).type) == (None, "at")
        async with client.lock("leader") as lock:
            assert await anext(leaders) == cluster.holders("leader")[0]
            assert (await anext(events)).data["token"] == lock.token
            assert await client.check("leader", lock.token)

    asyncio.run(main())


def test_grant_that_arrives_after_a_shielded_timeout_stays_held_with_a_warning(
    cluster: FakeCluster, warnings: list[str]
) -> None:
    async def main() -> None:
        async with client.lock("orphan"):
            waiter = asyncio.create_task(client.acquire("orphan"))
            with pytest.raises(TimeoutError):
                await asyncio.wait_for(asyncio.shield(waiter), 0.01)
        await asyncio.wait([waiter])
        await (await client.acquire("released")).release()

    def has_warned() -> bool:
        gc.collect()
        return any("'orphan' stays held" in message for message in warnings)

    client = cluster.async_client()
    asyncio.run(main())
    eventually(has_warned)
    assert len(cluster.holders("orphan")) == 1
    assert not any("'released'" in message for message in warnings)


def test_a_task_that_reschedules_itself_frees_its_finished_runs(cluster: FakeCluster) -> None:
    client = cluster.async_client()
    tasks: weakref.WeakSet[asyncio.Task[None]] = weakref.WeakSet()

    async def job(runs: int, group: asyncio.TaskGroup) -> None:
        async with client.lock("job"):
            if runs > 0:
                tasks.add(group.create_task(job(runs - 1, group)))
            else:
                gc.collect()
                assert len(tasks) < 150  # The event loop may keep 100 cancelled timers.

    async def main() -> None:
        async with asyncio.TaskGroup() as group:
            await job(300, group)

    asyncio.run(main())
