"""The load generator of the Python package. Generator.ts describes its argument, its input and its output."""

import asyncio
import itertools
import json
import random
import sys
import time
from dataclasses import dataclass, field

from holdfast import AsyncClient, HoldfastError

plan = json.loads(sys.argv[-1])

Batch = dict[str, int]


@dataclass
class Report:
    grants: list[tuple[int, int]] = field(default_factory=list)
    repeated: int = 0
    succeeded: int = 0
    failures: list[str] = field(default_factory=list)
    losses: list[str] = field(default_factory=list)


def now_ms() -> int:
    return time.time_ns() // 1_000_000


class Generator:
    def __init__(self) -> None:
        self.turns = enumerate(itertools.cycle([AsyncClient(plan["addresses"]) for _ in range(plan["clients"])]))
        self.report = Report()
        self.input_ended = asyncio.get_running_loop().create_future()

    async def call(self, batch: Batch, sent_at: int) -> None:
        index, client = next(self.turns)
        suffix = f"contended/{random.randrange(batch['locks'])}" if batch["locks"] else index
        wait = batch["deadlineMs"] / 1000 or None
        name, ttl = f"{plan['prefix']}/{suffix}", plan["ttlMs"] / 1000
        if batch["pairs"]:
            async with client.locks([name, f"{plan['prefix']}/second/{index}"], ttl=ttl, wait=wait):
                self.report.grants.append((sent_at, now_ms() - sent_at))
                await asyncio.sleep(batch["holdMs"] / 1000)
            self.report.succeeded += 1
            return
        lock = await client.acquire(name, ttl=ttl, wait=wait)
        self.report.grants.append((sent_at, now_ms() - sent_at))
        if batch["keeps"]:
            loss = asyncio.get_running_loop().create_future()
            lock.on_lost(loss.set_result)
            await asyncio.wait([loss, self.input_ended], return_when=asyncio.FIRST_COMPLETED)
            if loss.done():
                self.report.losses.append(str(loss.result()))
                return
        else:
            await asyncio.sleep(batch["holdMs"] / 1000)
        await lock.release()
        self.report.succeeded += 1

    async def work(self, batch: Batch) -> None:
        sent_at = batch["sentAt"]
        while True:
            try:
                await self.call(batch, sent_at)
            except HoldfastError as error:
                self.report.failures.append(str(error))
            if (sent_at := now_ms()) >= batch["sentAt"] + batch["repeatMs"]:
                return
            self.report.repeated += 1

    async def print_reports(self) -> None:
        while True:
            await asyncio.sleep(0.1)
            print(json.dumps(vars(self.report)), flush=True)
            self.report = Report()


async def main() -> None:
    generator, lines = Generator(), asyncio.StreamReader()
    await asyncio.get_running_loop().connect_read_pipe(lambda: asyncio.StreamReaderProtocol(lines), sys.stdin)
    async with asyncio.TaskGroup() as tasks:
        tasks.create_task(generator.print_reports())
        async for line in lines:
            batch = json.loads(line)
            for _ in range(batch["count"]):
                tasks.create_task(generator.work(batch))
        generator.input_ended.set_result(None)


asyncio.run(main())
