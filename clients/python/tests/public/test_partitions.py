"""`partitions` with threads and with asyncio. The shared vectors cover the planner's timing."""

import asyncio
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from typing import Any

import pytest

from holdfast import AsyncClient, AsyncLock, Client, Forbidden, Lock, LockLost
from holdfast.testing import FakeCluster

from support import TIMEOUT, connect, eventually


class Worker:
    """Runs the call on its own thread. `step` runs at the start of each partition's work."""

    def __init__(self, fleet: Fleet, label: str, count: int, step: Callable[[int], object], subclass: Any) -> None:
        self.fleet, self.label, self.count, self.step = fleet, label, count, step
        self.client = connect(fleet.cluster, subclass or fleet.kind)
        self.cancelled = threading.Event()
        self.hung: set[int] = set()
        """The partitions whose work does not stop."""
        self.result = fleet.pool.submit(self.run)

    @property
    def share(self) -> list[int]:
        return sorted(partition for partition, label in self.fleet.running.copy().items() if label == self.label)

    @contextmanager
    def working(self, partition: int) -> Iterator[None]:
        if self.fleet.running.setdefault(partition, self.label) != self.label:
            self.fleet.overlaps.append(partition)
        self.fleet.starts.append(partition)
        try:
            self.step(partition)
            yield
        finally:
            del self.fleet.running[partition]

    def work(self, partition: int, lock: Lock) -> None:
        with self.working(partition):
            try:
                lock.sleep(TIMEOUT * 2)
            finally:
                while partition in self.hung:
                    time.sleep(0.005)

    async def work_async(self, partition: int, _lock: AsyncLock) -> None:
        with self.working(partition):
            try:
                await asyncio.sleep(TIMEOUT * 2)
            finally:
                while partition in self.hung:  # noqa: ASYNC110
                    await asyncio.sleep(0.005)

    def run(self) -> None:
        if isinstance(self.client, Client):
            self.client.partitions("orders", self.count, self.work, ttl=self.fleet.ttl, cancel=self.cancelled)
        else:
            asyncio.run(self.run_async())

    async def run_async(self) -> None:
        call = asyncio.create_task(self.client.partitions("orders", self.count, self.work_async, ttl=self.fleet.ttl))
        while not (self.cancelled.is_set() or call.done()):
            await asyncio.wait([call], timeout=0.005)
        call.cancel()
        with suppress(asyncio.CancelledError):
            await call


class Fleet:
    def __init__(self, cluster: FakeCluster, kind: Any) -> None:
        self.cluster, self.kind, self.pool, self.ttl = cluster, kind, ThreadPoolExecutor(8), 30.0
        self.workers: list[Worker] = []
        self.running: dict[int, str] = {}
        self.starts: list[int] = []
        self.overlaps: list[int] = []

    def launch(self, count: int = 4, step: Callable[[int], object] = id, subclass: Any = None) -> Worker:
        self.workers.append(Worker(self, str(len(self.workers)), count, step, subclass))
        return self.workers[-1]

    def launch_first(self, count: int = 4) -> Worker:
        worker = self.launch(count)
        eventually(lambda: len(worker.share) == count)
        return worker


@pytest.fixture(params=[Client, AsyncClient])
def fleet(cluster: FakeCluster, request: pytest.FixtureRequest) -> Iterator[Fleet]:
    fleet = Fleet(cluster, request.param)
    yield fleet
    for worker in fleet.workers:
        worker.hung.clear()
        worker.cancelled.set()
    fleet.pool.shutdown()
    assert (fleet.overlaps, fleet.running) == ([], {})


def test_second_worker_takes_half_and_moves_nothing_else(fleet: Fleet, caplog: pytest.LogCaptureFixture) -> None:
    first = fleet.launch_first(8)
    fleet.ttl = 2
    second = fleet.launch(8)
    eventually(lambda: len(second.share) == 4)
    assert (len(first.share), len(fleet.starts), caplog.messages) == (4, 12, [])


def test_hung_work_keeps_only_its_partition_and_delays_the_return(fleet: Fleet) -> None:
    first, second = fleet.launch_first(), fleet.launch()
    first.hung.add(0)
    first.cancelled.set()
    eventually(lambda: second.share == [1, 2, 3] and fleet.cluster.waiters("orders/partitions/0") == 1)
    assert (first.share, first.result.done()) == ([0], False)
    first.hung.clear()
    first.result.result(TIMEOUT)
    eventually(lambda: len(second.share) == 4)


def test_worker_resumes_after_losses_only_when_its_earlier_work_has_stopped(fleet: Fleet) -> None:
    worker = fleet.launch_first(2)
    worker.hung.add(0)
    fleet.cluster.expire("orders/partitions/0")
    fleet.cluster.expire("orders/members")  # This stop must not interrupt the cleanup after the loss.
    eventually(lambda: fleet.starts.count(1) == 2)
    assert (worker.share, fleet.starts.count(0)) == ([0, 1], 1)
    worker.hung.clear()
    eventually(lambda: fleet.starts.count(0) == 2)


def test_worker_whose_work_always_fails_gives_up_its_share(fleet: Fleet, caplog: pytest.LogCaptureFixture) -> None:
    def fail(_partition: int) -> None:
        raise LockLost("another lock", 0, "expired")  # type: ignore[arg-type]

    healthy = fleet.launch_first()
    fleet.ttl = 2
    failing = fleet.launch(step=fail)
    eventually(lambda: len(fleet.cluster.holders("orders/members")) == 3 and len(healthy.share) == 4)
    assert not failing.result.done()
    assert "the work under lock 'orders/partitions/" in caplog.text
    assert "another lock" in caplog.text


@pytest.mark.parametrize("method", ["abort", "close"])
def test_abort_or_close_ends_a_member_and_a_worker_that_waits_to_join(
    fleet: Fleet, method: str, caplog: pytest.LogCaptureFixture
) -> None:
    for worker in reversed([fleet.launch_first(), fleet.launch()]):
        if closing := getattr(worker.client, method)():
            asyncio.run(closing)
        worker.result.result(10)
    eventually(lambda: fleet.cluster.holders("orders/members") == fleet.cluster.holders("orders/partitions/0") == [])
    assert caplog.messages == []


def test_missing_permission_ends_the_call_and_its_membership(fleet: Fleet) -> None:
    def acquire(self: Any, name: str, **options: Any) -> Any:
        if name.endswith("/3"):
            raise Forbidden({"type": "/problems/forbidden"})
        return fleet.kind.acquire(self, name, **options)

    subclass = type("Limited", (fleet.kind,), {"acquire": acquire, "lock": None, "locks": None, "once": None})
    with pytest.raises(Forbidden):
        fleet.launch(subclass=subclass).result.result(TIMEOUT)
    eventually(lambda: fleet.cluster.holders("orders/members") == [])


@pytest.mark.parametrize("count", [0, 16_385, 1.5])
def test_invalid_count_raises(fleet: Fleet, count: int) -> None:
    with pytest.raises(ValueError, match="count must be an integer from 1 to 16384"):
        fleet.launch(count).result.result(TIMEOUT)


def test_system_exit_in_a_thread_ends_the_call(cluster: FakeCluster) -> None:
    def work(partition: int, lock: Lock) -> None:
        if partition == 0:
            raise SystemExit(3)
        lock.sleep(TIMEOUT)

    with pytest.raises(SystemExit):
        cluster.client().partitions("orders", 2, work)
    assert cluster.holders("orders/partitions/1") == []
