"""Runs separate clients, each of which holds or awaits one lock. Fleet.ts describes the argument and the output."""

import asyncio
import json
import sys
import time

from holdfast import AsyncClient, HoldfastError

plan = json.loads(sys.argv[-1])
counts = {"granted": 0, "lost": 0, "calls": 0, "failed": 0}


async def call_periodically(client: AsyncClient, name: str) -> None:
    due = time.monotonic()
    while True:
        due += plan["callSeconds"]
        await asyncio.sleep(due - time.monotonic())
        try:
            lock = await client.acquire(name, ttl=plan["ttlSeconds"], wait=plan["callSeconds"])
            await lock.release()
            counts["calls"] += 1
        except HoldfastError as error:
            print(error, file=sys.stderr)
            counts["failed"] += 1


async def hold(index: int, starting: asyncio.Semaphore, tasks: asyncio.TaskGroup) -> None:
    try:
        async with starting:
            client = AsyncClient(plan["urls"])
            lock = await client.acquire(f"{plan['prefix']}/{index // plan['clientsPerLock']}", ttl=plan["ttlSeconds"])
    except HoldfastError as error:
        print(error, file=sys.stderr)
        counts["failed"] += 1
        return
    counts["granted"] += 1
    if plan["callSeconds"] > 0:
        tasks.create_task(call_periodically(client, f"{plan['prefix']}-calls/{index}"))
    loss = asyncio.get_running_loop().create_future()
    lock.on_lost(loss.set_result)
    print(await loss, file=sys.stderr)
    counts["lost"] += 1


async def report() -> None:
    while True:
        print(json.dumps(counts), flush=True)
        await asyncio.sleep(0.1)


async def main() -> None:
    starting, began = asyncio.Semaphore(plan["concurrency"]), time.monotonic()
    async with asyncio.TaskGroup() as tasks:
        tasks.create_task(report())
        for index in range(plan["clients"]):
            if plan["perSecond"] > 0:
                await asyncio.sleep(began + index / plan["perSecond"] - time.monotonic())
            tasks.create_task(hold(index, starting, tasks))


asyncio.run(main())
