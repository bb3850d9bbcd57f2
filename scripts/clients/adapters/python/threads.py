"""The conformance adapter for `holdfast.Client`. Each command runs on a thread of its own."""

import json
import sys
import threading
from dataclasses import dataclass, field

from holdfast import Client, Lock, Unavailable

from protocol import Command, emit, error_name, options, report


@dataclass
class Run:
    cancel: threading.Event = field(default_factory=threading.Event)
    finish: threading.Event = field(default_factory=threading.Event)
    lock: Lock | None = None


clients: dict[int, Client] = {}
runs: dict[int, Run] = {}


def run(command: Command) -> None:
    client, state = clients[command["client"]], runs[command["id"]]

    def work(lock: Lock) -> None:
        state.lock = lock
        report(command, lock)
        while command.get("lead") and not state.finish.is_set():
            lock.sleep(0.02)
        state.finish.wait()

    error = None
    try:
        if command.get("lead"):
            client.lead(command["name"], work, cancel=state.cancel, **options(command))
        else:
            with client.lock(command["name"], cancel=state.cancel, **options(command)) as lock:
                work(lock)
    except Exception as raised:
        error = error_name(raised)
    del runs[command["id"]]
    emit(command, "done", error=error)


def handle(command: Command) -> None:
    match command["op"]:
        case "open":
            clients[command["id"]] = Client(command["nodes"])
            emit(command, "opened")
        case "close":
            clients[command["id"]].close()
            emit(command, "closed")
        case "leader":
            try:
                leader = clients[command["id"]].leader(command["name"])
                emit(command, "leader", value=leader and leader.value)
            except Unavailable:
                emit(command, "failed")
        case "run":
            run(command)
        case "check":
            lock = runs[command["id"]].lock
            emit(command, "checked", held=lock and lock.held)
        case "finish":
            runs[command["id"]].finish.set()
        case "cancel":
            runs[command["id"]].cancel.set()


for line in sys.stdin:
    command = json.loads(line)
    if command["op"] == "run":
        runs[command["id"]] = Run()
    threading.Thread(target=handle, args=[command], daemon=True).start()
