"""The conformance adapter for `holdfast.AsyncClient`. Each command runs in a task of its own."""

import asyncio
import json
import os
import sys
from dataclasses import dataclass, field

from holdfast import AsyncClient, AsyncLock, Unavailable

from protocol import Command, emit, error_name, options, report


@dataclass
class Run:
    task: asyncio.Task[object] | None
    finish: asyncio.Event = field(default_factory=asyncio.Event)
    lock: AsyncLock | None = None


clients: dict[int, AsyncClient] = {}
runs: dict[int, Run] = {}


async def run(command: Command) -> None:
    client = clients[command["client"]]
    state = runs[command["id"]] = Run(asyncio.current_task())

    async def work(lock: AsyncLock) -> None:
        state.lock = lock
        report(command, lock)
        try:
            await state.finish.wait()
        finally:
            if not command.get("lead"):  # A loss cancels the work. Its cleanup lasts until `finish`.
                await state.finish.wait()

    error = None
    try:
        if command.get("lead"):
            await client.lead(command["name"], work, **options(command))
        else:
            async with client.lock(command["name"], **options(command)) as lock:
                await work(lock)
    except (Exception, asyncio.CancelledError) as raised:
        error = error_name(raised)
    del runs[command["id"]]
    emit(command, "done", error=error)


async def handle(command: Command) -> None:
    match command["op"]:
        case "open":
            clients[command["id"]] = AsyncClient(command["nodes"])
            emit(command, "opened")
        case "close":
            await clients[command["id"]].close()
            emit(command, "closed")
        case "leader":
            try:
                leader = await clients[command["id"]].leader(command["name"])
                emit(command, "leader", value=leader and leader.value)
            except Unavailable:
                emit(command, "failed")
        case "run":
            await run(command)
        case "check":
            lock = runs[command["id"]].lock
            emit(command, "checked", held=lock and lock.held)
        case "finish":
            runs[command["id"]].finish.set()
        case "cancel":
            if task := runs[command["id"]].task:
                task.cancel()


async def main() -> None:
    async with asyncio.TaskGroup() as tasks:
        while line := await asyncio.to_thread(sys.stdin.readline):
            tasks.create_task(handle(json.loads(line)))
        os._exit(0)


asyncio.run(main())
