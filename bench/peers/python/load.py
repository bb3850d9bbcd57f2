"""The closed-loop load generator for Holdfast's Python package. Package.ts describes its input and output."""

import json
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

from holdfast import Client


def cycle(client: Client, name: str) -> float:
    """Acquire and release a lock, and return the latency of the acquire."""
    start = time.perf_counter()
    with client.lock(name):
        return time.perf_counter() - start


def run(clients: list[Client], workers: int, seconds: float, *, is_hot: bool) -> dict[str, float]:
    for client in clients:
        cycle(client, "bench/0")  # Connects before the measurement.
    latencies: list[float] = []
    is_running = True

    def work(worker: int) -> None:
        name = "bench/hot" if is_hot else f"bench/{worker}"
        while is_running:
            latencies.append(cycle(clients[worker % len(clients)], name))

    with ThreadPoolExecutor(workers) as threads:
        results = threads.map(work, range(workers))
        time.sleep(1 + 0.02 * len(clients))  # See warmUpMillis.
        first, start, cpu_before = len(latencies), time.perf_counter(), time.process_time()
        time.sleep(seconds)
        measured, elapsed, cpu = latencies[first:], time.perf_counter() - start, time.process_time() - cpu_before
        is_running = False
        list(results)  # Raises the error of any worker.
    measured.sort()

    def millis(quantile: float) -> float:
        return measured[int(quantile * (len(measured) - 1))] * 1000 if measured else 0

    return {
        "perSecond": len(measured) / elapsed,
        "p50Ms": millis(0.5),
        "p99Ms": millis(0.99),
        "p999Ms": millis(0.999),
        **({"clientCpuMicros": cpu * 1e6 / len(measured)} if measured else {}),
    }


def main() -> None:
    print("ready", flush=True)
    for line in sys.stdin:
        workers, connections, seconds, locks = line.split()
        with ExitStack() as stack:
            clients = [stack.enter_context(Client(sys.argv[1].split(","))) for _ in range(int(connections))]
            figures = run(clients, int(workers), float(seconds), is_hot=locks == "hot")
        print(json.dumps(figures), flush=True)


main()
