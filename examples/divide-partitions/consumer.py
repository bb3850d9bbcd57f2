"""Works on this worker's share of the partitions. After SIGTERM, it cancels its work and then releases them."""

import asyncio
import logging
import signal
from collections.abc import Awaitable, Callable
from contextlib import aclosing
from functools import partial
from hashlib import sha256

from holdfast import AsyncClient, AsyncLock

PARTITIONS = range(256)

client = AsyncClient(["http://127.0.0.1:8081", "http://127.0.0.1:8082", "http://127.0.0.1:8083"])
tasks = asyncio.TaskGroup()


async def consume(partition: int, lock: AsyncLock) -> None:
    print(f"started partition {partition} with token {lock.token}")
    try:
        while True:
            lock.check()
            await asyncio.sleep(0.1)  # Your work goes here, one step at a time.
    finally:
        print(f"stopped partition {partition}")


def share_of(me: int, workers: list[int]) -> set[int]:
    """Rendezvous hashing with equal shares. Every worker must compute the same assignment."""
    quotas = {worker: (len(PARTITIONS) + rank) // len(workers) for rank, worker in enumerate(sorted(workers))}
    pairs = [(sha256(f"{w}/{p}".encode()).digest(), w, p) for w in workers for p in PARTITIONS]
    owners: dict[int, int] = {}
    for _, worker, partition in sorted(pairs):
        if partition not in owners and quotas[worker] > 0:
            owners[partition] = worker
            quotas[worker] -= 1
    return {partition for partition, owner in owners.items() if owner == me}


def keep_running(name: str, work: Callable[[AsyncLock], Awaitable[None]], shared: bool = False) -> asyncio.Task[None]:
    """Runs the work under the lock, and again after a loss or a failure, until the returned task is cancelled."""

    async def run() -> None:
        while not task.cancelling():  # A loss or a failure can replace the CancelledError.
            try:
                async with client.lock(name, ttl=10, shared=shared) as lock:
                    await work(lock)
            except Exception:
                logging.exception("%s has failed", name)
            await asyncio.sleep(1)

    task = tasks.create_task(run())
    return task


async def follow_workers(membership: AsyncLock) -> None:
    running: dict[int, asyncio.Task[None]] = {}
    try:
        async with aclosing(client.watch("orders/workers")) as events:
            await anext(events)  # The watch has started, so no later change can be missed.
            while True:
                share = share_of(membership.token, [holder.token for holder in await client.holders("orders/workers")])
                for partition in running.keys() - share:
                    running.pop(partition).cancel()
                for partition in share - running.keys():
                    running[partition] = keep_running(f"orders/partitions/{partition}", partial(consume, partition))
                while (await anext(events)).type == "at":  # An idle watch repeats this event.
                    pass
    finally:
        for task in running.values():
            task.cancel()


async def main() -> None:
    async with client, tasks:
        membership = keep_running("orders/workers", follow_workers, shared=True)
        asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, membership.cancel)


asyncio.run(main())
