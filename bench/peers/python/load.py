"""The closed-loop load generator for Python's libraries. Package.ts describes its input and output.

The first argument selects the library. A worker is a thread, or a task if the library uses asyncio.
"""

import asyncio
import json
import sys
import time
from collections.abc import AsyncIterator, Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import (
    AbstractAsyncContextManager,
    AbstractContextManager,
    AsyncExitStack,
    ExitStack,
    asynccontextmanager,
    contextmanager,
)
from dataclasses import dataclass, field

Lock = Callable[[str], AbstractContextManager[object]]
AsyncLock = Callable[[str], AbstractAsyncContextManager[object]]
Figures = dict[str, float]

LIBRARY, ADDRESSES = sys.argv[1], sys.argv[2].split(",")


@contextmanager
def holdfast_threads(_: int) -> Iterator[Lock]:
    import holdfast

    with holdfast.Client(ADDRESSES) as client:
        yield client.lock


@asynccontextmanager
async def holdfast_tasks(_: int) -> AsyncIterator[AsyncLock]:
    import holdfast

    async with holdfast.AsyncClient(ADDRESSES) as client:
        yield client.lock


@contextmanager
def redis_py(_: int) -> Iterator[Lock]:
    import redis

    with redis.Redis.from_url(f"redis://{ADDRESSES[0]}", max_connections=1_000) as client:
        yield lambda name: client.lock(name, timeout=15)


@asynccontextmanager
async def aetcd_tasks(index: int) -> AsyncIterator[AsyncLock]:
    import aetcd  # type: ignore[import-not-found]

    host, port = ADDRESSES[index % len(ADDRESSES)].split(":")
    async with aetcd.Client(host, int(port)) as client:
        # A release leaves its lease behind, whose expiry must not fall into the run of another system.
        yield lambda name: client.lock(name.encode(), ttl=86_400)


THREADS = {"holdfast": holdfast_threads, "redis": redis_py}
TASKS = {"holdfast-asyncio": holdfast_tasks, "aetcd": aetcd_tasks}


@dataclass
class Run:
    names: list[str]
    """The lock of each worker."""
    clients: int
    seconds: float
    latencies: list[float] = field(default_factory=list)
    is_running: bool = True

    def with_threads(self) -> Figures:
        def work(worker: int) -> None:
            while self.is_running:
                start = time.perf_counter()
                with locks[worker % self.clients](self.names[worker]):
                    self.latencies.append(time.perf_counter() - start)

        with ExitStack() as stack:
            locks = [stack.enter_context(THREADS[LIBRARY](index)) for index in range(self.clients)]
            results = stack.enter_context(ThreadPoolExecutor(len(self.names))).map(work, range(len(self.names)))
            figures = self.measure()
            list(results)  # Raises the error of any worker.
        return figures

    async def with_tasks(self) -> Figures:
        async def work(worker: int) -> None:
            while self.is_running:
                start = time.perf_counter()
                async with locks[worker % self.clients](self.names[worker]):
                    self.latencies.append(time.perf_counter() - start)

        async with AsyncExitStack() as stack:
            locks = [await stack.enter_async_context(TASKS[LIBRARY](index)) for index in range(self.clients)]
            workers = asyncio.gather(*map(work, range(len(self.names))))
            figures = await asyncio.to_thread(self.measure)
            await workers
        return figures

    def measure(self) -> Figures:
        """Wait for the warm-up and the measurement, and then stop the workers."""
        time.sleep(1 + 0.02 * self.clients)  # See warmUpMillis.
        first, start, cpu_before = len(self.latencies), time.perf_counter(), time.process_time()
        time.sleep(self.seconds)
        measured, elapsed, cpu = self.latencies[first:], time.perf_counter() - start, time.process_time() - cpu_before
        self.is_running = False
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
        workers, clients, seconds, locks = line.split()
        names = [f"bench/{'hot' if locks == 'hot' else worker}" for worker in range(int(workers))]
        run = Run(names, int(clients), float(seconds))
        print(json.dumps(run.with_threads() if LIBRARY in THREADS else asyncio.run(run.with_tasks())), flush=True)


main()
