"""The conformance adapter for `holdfast.AsyncClient`. Each command runs in a task of its own."""

import asyncio
import json
import os
import sys
from contextlib import suppress
from dataclasses import dataclass, field

from holdfast import AsyncClient, AsyncLock, HoldfastError

from protocol import Command, emit, error_name, names, options, report, report_item, report_leases, report_memory


@dataclass
class Run:
    task: asyncio.Task[object] | None
    steps: asyncio.Queue[Command] = field(default_factory=asyncio.Queue)
    """The commands that the work executes: `nest`, an inner `run` and `finish`."""
    lock: AsyncLock | None = None


clients: dict[int, AsyncClient] = {}
runs: dict[int, Run] = {}


async def hold(command: Command, client: AsyncClient, state: Run) -> None:
    async def nest(name: str) -> None:
        try:
            async with client.lock(name, ttl=command["ttlMs"] / 1000):
                pass
        except HoldfastError as error:
            emit(command, "nested", error=error_name(error))
        else:
            emit(command, "nested", error=None)

    async def until_finish() -> None:
        while (step := await state.steps.get())["op"] != "finish":
            await (run(step) if step["op"] == "run" else nest(step["name"]))

    async def work(lock: AsyncLock, *others: AsyncLock) -> None:
        state.lock = lock
        report(command, lock, [lock, *others])
        try:
            await until_finish()
        except asyncio.CancelledError:
            if not command.get("lead"):  # A loss cancels the work. Its cleanup lasts until `finish`.
                await until_finish()
            raise

    if command.get("lead"):
        await client.lead(command["name"], work, **options(command))
    elif "also" in command:
        async with client.locks(names(command), **options(command)) as locks:
            await work(locks.pop(command["name"]), *locks.values())
    else:
        async with client.lock(command["name"], **options(command)) as lock:
            await work(lock)


async def run(command: Command) -> None:
    client, error = clients[command["client"]], None
    state = runs[command["id"]] = Run(asyncio.current_task())
    try:
        if command["op"] == "observe":
            async for leader in client.observe(command["name"]):
                report_item(command, leader)
        elif command["op"] == "watch":
            async for event in client.watch(command["prefix"]):
                report_item(command, event)
        else:
            await hold(command, client, state)
    except (Exception, asyncio.CancelledError) as raised:
        error = error_name(raised)
    del runs[command["id"]]
    if error == "cancelled" and "inside" in command:
        # Only a loss cancels an inner block. The cancellation continues to the outermost block, which reports the loss.
        emit(command, "done", error="lock-lost")
        raise asyncio.CancelledError
    emit(command, "done", error=error)


async def handle(command: Command) -> None:
    state = runs.get(command["id"])
    with suppress(HoldfastError):
        match command["op"]:
            case "open":
                clients[command["id"]] = AsyncClient(command["nodes"])
                emit(command, "opened")
            case "close":
                await clients[command["id"]].close()
                emit(command, "closed")
            case "leader":
                report_item(command, await clients[command["id"]].leader(command["name"]))
            case "verify":
                emit(command, "verified", valid=await clients[command["id"]].check(command["name"], command["token"]))
            case "leases":
                report_leases(command, [each.lock for each in runs.values()])
            case "memory":
                report_memory(command)
            case "run" if "inside" in command:
                runs[command["inside"]].steps.put_nowait(command)
            case "release" if state and state.lock:
                await state.lock.release()
                emit(command, "released")
            case "run" | "observe" | "watch":
                await run(command)
            case "check" if state:
                emit(command, "checked", held=state.lock and state.lock.held)
            case "beat" if state and state.lock:
                state.lock.beat()
            case "nest" | "finish" if state:
                state.steps.put_nowait(command)
            case "cancel" if state and state.task:
                state.task.cancel()
        return
    emit(command, "failed")


async def main() -> None:
    async with asyncio.TaskGroup() as tasks:
        while line := await asyncio.to_thread(sys.stdin.readline):
            tasks.create_task(handle(json.loads(line)))
        os._exit(0)


asyncio.run(main())
