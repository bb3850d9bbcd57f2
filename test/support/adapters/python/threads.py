"""The conformance adapter for `holdfast.Client`. Each command runs on a thread of its own."""

import json
import os
import queue
import sys
import threading
from contextlib import suppress
from dataclasses import dataclass, field

from holdfast import Client, HoldfastError, Lock

from protocol import Command, emit, error_name, names, options, report, report_item, report_leases, report_memory


@dataclass
class Run:
    cancel: threading.Event = field(default_factory=threading.Event)
    steps: queue.SimpleQueue[Command] = field(default_factory=queue.SimpleQueue)
    """The commands that the work executes: `nest`, an inner `run` and `finish`."""
    lock: Lock | None = None


clients: dict[int, Client] = {}
runs: dict[int, Run] = {}


def hold(command: Command, client: Client, state: Run) -> None:
    def nest(name: str) -> None:
        try:
            with client.lock(name, ttl=command["ttlMs"] / 1000):
                pass
        except HoldfastError as error:
            emit(command, "nested", error=error_name(error))
        else:
            emit(command, "nested", error=None)

    def work(lock: Lock, *others: Lock) -> None:
        state.lock = lock
        report(command, lock, [lock, *others])
        while True:
            while command.get("lead") and state.steps.empty():
                lock.sleep(0.02)
            if (step := state.steps.get())["op"] == "finish":
                return
            if step["op"] == "run":
                run(step)
            else:
                nest(step["name"])

    if command.get("lead"):
        client.lead(command["name"], work, cancel=state.cancel, **options(command))
    elif "also" in command:
        with client.locks(names(command), cancel=state.cancel, **options(command)) as locks:
            work(locks.pop(command["name"]), *locks.values())
    else:
        with client.lock(command["name"], cancel=state.cancel, **options(command)) as lock:
            work(lock)


def run(command: Command) -> None:
    client, state, error = clients[command["client"]], runs[command["id"]], None
    try:
        if command["op"] == "observe":
            for leader in client.observe(command["name"], cancel=state.cancel):
                report_item(command, leader)
        elif command["op"] == "watch":
            for event in client.watch(command["prefix"], cancel=state.cancel):
                report_item(command, event)
        else:
            hold(command, client, state)
    except Exception as raised:
        error = error_name(raised)
    del runs[command["id"]]
    emit(command, "done", error=error)


def handle(command: Command) -> None:
    with suppress(HoldfastError):
        match command["op"]:
            case "open":
                clients[command["id"]] = Client(command["nodes"])
                emit(command, "opened")
            case "close":
                clients[command["id"]].close()
                emit(command, "closed")
            case "leader":
                report_item(command, clients[command["id"]].leader(command["name"]))
            case "verify":
                emit(command, "verified", valid=clients[command["id"]].check(command["name"], command["token"]))
            case "leases":
                report_leases(command, [each.lock for each in runs.copy().values()])
            case "release" if lock := runs[command["id"]].lock:
                lock.release()
                emit(command, "released")
            case "memory":
                report_memory(command)
            case _:
                run(command)
        return
    emit(command, "failed")


def control(command: Command, state: Run) -> None:
    match command["op"]:
        case "check":
            emit(command, "checked", held=state.lock and state.lock.held)
        case "beat" if state.lock:
            state.lock.beat()
        case "nest" | "finish":
            state.steps.put(command)
        case "cancel":
            state.cancel.set()


for line in sys.stdin:
    command = json.loads(line)
    if command["op"] in ("check", "beat", "nest", "finish", "cancel"):
        if state := runs.get(command["id"]):
            control(command, state)
        continue
    if "client" in command:
        runs[command["id"]] = Run()
    if "inside" in command:
        runs[command["inside"]].steps.put(command)
    else:
        threading.Thread(target=handle, args=[command], daemon=True).start()
os._exit(0)  # A normal exit would wait for a blocked log handler.
