"""The driver for the Python package, with one thread per worker. Interfaces.ts describes its input and output."""

import json
import sys
import threading
import time
import uuid
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from dataclasses import dataclass
from typing import Unpack

from holdfast import Client, Lock, LockOptions

PARTITION_COUNT = 8
COMPLETED_KEY = "completed"


@dataclass
class Worker:
    client: Client
    index: int
    name: str
    value: str
    token: int
    end: float
    observations: list[tuple[int, int]]

    def observe(self, token: int) -> None:
        self.observations.append((self.index, token))

    def repeat(self, operation: Callable[[], object]) -> None:
        operation()
        while time.perf_counter() < self.end:
            operation()

    def hold(self, **options: Unpack[LockOptions]) -> int:
        with self.client.lock(self.name, **options) as lock:
            self.observe(lock.token)
            return lock.token

    def hold_several(self) -> None:
        names = [f"{self.name}/{at}" for at in range(4)]
        with self.client.locks(names, value=self.value) as locks:
            self.observe(locks[names[0]].token)

    def confirm_leader(self, _: Lock) -> None:
        leader = self.client.leader(self.name)
        self.observe(leader.token if leader and leader.value == self.value else 0)

    def once(self, key: str, *, runs: bool) -> None:
        result = self.client.once(self.name, key, lambda _: None, value=self.value)
        self.observe(result.token if result.ran == runs else 0)

    def serve_all(self) -> None:
        served: set[int] = set()
        stop = threading.Event()

        def serve(partition: int, lock: Lock) -> None:
            if partition == 0:
                self.observe(lock.token)
            served.add(partition)
            if len(served) == PARTITION_COUNT:
                stop.set()
            lock.sleep(3600)

        self.client.partitions(self.name, PARTITION_COUNT, serve, cancel=stop)

    def watch(self) -> None:
        def cycle() -> None:
            token = self.hold(value=self.value)
            next(event for event in events if event.type == "released" and event.data["token"] == token)

        with closing(self.client.watch(self.name)) as events:
            next(events)
            self.repeat(cycle)


TASKS: dict[str, Callable[[Worker], None]] = {
    "lock": lambda w: w.repeat(lambda: w.hold(value=w.value)),
    "shared": lambda w: w.repeat(lambda: w.hold(value=w.value, shared=True)),
    "permits": lambda w: w.repeat(lambda: w.hold(value=w.value, permits=3)),
    "several": lambda w: w.repeat(w.hold_several),
    "election": lambda w: w.repeat(lambda: w.client.lead(w.name, w.confirm_leader, value=w.value)),
    "once": lambda w: w.repeat(lambda: w.once(uuid.uuid4().hex, runs=True)),
    "skip": lambda w: w.repeat(lambda: w.once(COMPLETED_KEY, runs=False)),
    "partitions": lambda w: w.repeat(w.serve_all),
    "watch": Worker.watch,
    "get": lambda w: w.repeat(lambda: w.observe(w.client.holders(w.name)[0].token)),
    "check": lambda w: w.repeat(lambda: w.observe(w.token if w.client.check(w.name, w.token) else 0)),
}


def run(clients: list[Client], operation: str, millis: str, *fields: str) -> list[tuple[int, int]] | None:
    if operation not in TASKS:
        return None
    end = time.perf_counter() + int(millis) / 1000
    observations: list[tuple[int, int]] = []
    workers = [
        Worker(client, at, fields[3 * at], fields[3 * at + 1], int(fields[3 * at + 2]), end, observations)
        for at, client in enumerate(clients)
    ]
    with ThreadPoolExecutor(len(workers)) as threads:
        list(threads.map(TASKS[operation], workers))  # Raises the error of any worker.
    return observations


def main() -> None:
    clients = [Client([sys.argv[1]]) for _ in range(int(sys.argv[2]))]
    print("ready", flush=True)
    for line in sys.stdin.buffer:
        print(json.dumps(run(clients, *line.decode().split("\t"))), flush=True)


main()
