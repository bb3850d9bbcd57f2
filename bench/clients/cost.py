"""The worker of main.ts. It uses only the API of release 0.2.0. The argument is `threads` or `tasks`."""

import asyncio
import sys

from holdfast import AsyncClient, AsyncLock, Client, Lock

held: list[Lock | AsyncLock] = []


async def main() -> None:
    client, async_client = Client(), AsyncClient()

    async def acquire(name: str) -> Lock | AsyncLock:
        return client.acquire(name) if sys.argv[1] == "threads" else await async_client.acquire(name)

    async def cycle() -> None:
        if sys.argv[1] == "threads":
            with client.lock("cycle"):
                return
        async with async_client.lock("cycle"):
            return

    while line := await asyncio.to_thread(sys.stdin.readline):
        match line.split():
            case ["cycles", count]:
                for _ in range(int(count)):
                    await cycle()
            case ["hold", count]:
                held.extend([await acquire(f"held-{index}") for index in range(int(count))])
            case _:
                for lock in held:
                    lock.check()
        print("ok", flush=True)


asyncio.run(main())
