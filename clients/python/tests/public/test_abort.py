"""`abort` asks the work to stop, and keeps each lock until its work has ended."""

import asyncio
import itertools
import sys
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

import pytest

from holdfast import Aborted, Lock, LockLost
from holdfast.testing import FakeCluster

from support import TIMEOUT, eventually, output_of


def test_aborted_block_keeps_its_lock_beyond_the_ttl_and_then_fails_without_its_minimum_hold(
    cluster: FakeCluster,
) -> None:
    client = cluster.client()

    def work() -> None:
        with client.lock("a", ttl=6, at_least=3600) as lock:
            client.abort()
            time.sleep(6.1)
            assert lock.held
            assert client.check("a", lock.token)

    with pytest.raises(Aborted):
        work()
    assert cluster.holders("a") == []


def test_abort_after_a_block_keeps_its_minimum_hold(cluster: FakeCluster) -> None:
    client = cluster.client()
    with client.lock("a", at_least=3600):
        pass
    client.abort()
    assert cluster.holders("a") != []


def test_abort_ends_waiting_and_later_acquires_of_only_its_client(cluster: FakeCluster) -> None:
    client = cluster.client()
    with cluster.client().lock("a"), ThreadPoolExecutor() as pool:
        waiter = pool.submit(client.acquire, "a", wait=TIMEOUT)
        eventually(lambda: cluster.waiters("a") == 1)
        client.abort()
        assert isinstance(waiter.exception(TIMEOUT), Aborted)
        eventually(lambda: cluster.waiters("a") == 0)
    with pytest.raises(Aborted):
        client.acquire("free")
    assert cluster.holders("free") == []


def test_block_of_a_lock_that_was_acquired_before_the_abort_does_not_start(cluster: FakeCluster) -> None:
    client = cluster.client()
    lock = client.acquire("a", at_least=3600)
    client.abort()
    with pytest.raises(Aborted), lock:
        pytest.fail("the block has started")
    assert cluster.holders("a") == []


def test_aborted_block_raises_the_exception_of_its_work(cluster: FakeCluster) -> None:
    client = cluster.client()

    def work() -> None:
        with client.locks(["a", "b"], at_least=3600):
            client.abort()
            raise KeyError

    with pytest.raises(KeyError):
        work()
    assert cluster.holders("a") == cluster.holders("b") == []


@pytest.mark.parametrize("is_lost", [False, True])
def test_aborted_leader_does_not_campaign_again(cluster: FakeCluster, is_lost: bool) -> None:
    client, terms = cluster.client(), []

    def work(lock: Lock) -> None:
        terms.append(lock.token)
        client.abort()
        if is_lost:
            cluster.expire("leader")
        with pytest.raises(LockLost if is_lost else Aborted):
            lock.check()

    with pytest.raises(Aborted):
        client.lead("leader", work)
    assert terms == [1]


def test_abort_cancels_nested_async_blocks_once_and_releases_them_after_their_cleanup(cluster: FakeCluster) -> None:
    client, events = cluster.async_client(), list[object]()

    async def work() -> None:
        async with client.lock("a", at_least=3600), client.lock("b") as lock:
            lock.on_lost(events.append)
            try:
                asyncio.get_running_loop().call_soon(client.abort)
                await asyncio.sleep(TIMEOUT)
                pytest.fail("the block was not cancelled")
            finally:
                await asyncio.sleep(0.01)
                events.append(lock.held and await client.check("b", lock.token))

    async def main() -> None:
        with pytest.raises(Aborted):
            await work()
        task = asyncio.current_task()
        assert task is not None
        assert task.cancelling() == 0

    asyncio.run(main())
    assert events == [True]
    assert cluster.holders("a") == cluster.holders("b") == []


@pytest.mark.parametrize("inner", [["b"], ["b", "c"]])
def test_abort_does_not_cancel_the_cleanup_that_an_async_check_has_started(
    cluster: FakeCluster, inner: list[str]
) -> None:
    held_after_cleanup = []

    async def main() -> None:
        async with cluster.async_client() as client, client.lock("a") as outer, client.locks(inner):
            try:
                client.abort()
                outer.check()
            finally:
                await asyncio.sleep(0.05)
                held_after_cleanup.append(outer.held)

    with pytest.raises(Aborted):
        asyncio.run(main())
    assert held_after_cleanup == [True]


@pytest.mark.parametrize("end", ["ttl", "loss", "close"])
def test_async_block_that_catches_the_abort_of_a_check_is_cancelled_after_one_ttl_a_loss_or_a_close(
    cluster: FakeCluster, end: str
) -> None:
    client = cluster.async_client()

    async def main() -> None:
        async with client.lock("a", ttl=1 if end == "ttl" else 3600) as lock:
            client.abort()
            with suppress(Aborted):
                lock.check()
            await asyncio.sleep(0.01)
            if end == "loss":
                cluster.expire("a")
            elif end == "close":
                threading.Thread(target=lambda: asyncio.run(client.close(timeout=0))).start()
            await asyncio.sleep(TIMEOUT)
            pytest.fail("the block was not cancelled")

    with pytest.raises((Aborted, LockLost)):
        asyncio.run(main())


@pytest.mark.parametrize("method", ["abort", "close"])
def test_shutdown_cancels_a_task_once_if_its_cleanup_starts_between_the_signals_of_two_locks(
    cluster: FakeCluster, monkeypatch: pytest.MonkeyPatch, method: str
) -> None:
    client, steps = cluster.async_client(), list[str]()

    async def work() -> None:
        loop, delays = asyncio.get_running_loop(), itertools.count(0, 0.01)
        post: Callable[..., object] = loop.call_soon_threadsafe
        async with client.lock("a"), client.lock("b"):
            # Another thread can be preempted between two of its calls.
            monkeypatch.setattr(loop, "call_soon_threadsafe", lambda *call: post(loop.call_later, next(delays), *call))
            shutdown = client.abort if method == "abort" else lambda: asyncio.run(client.close(timeout=0))
            threading.Thread(target=shutdown).start()
            try:
                await asyncio.sleep(TIMEOUT)
            finally:
                await asyncio.sleep(0.2)
                steps.append("cleanup")

    with pytest.raises(Aborted if method == "abort" else LockLost):
        asyncio.run(work())
    assert steps == ["cleanup"]


def test_abort_ends_an_async_sleep_and_wait_and_a_later_loss_is_still_reported(cluster: FakeCluster) -> None:
    async def main() -> None:
        client, lost = cluster.async_client(), asyncio.Event()
        lock = await client.acquire("a")
        lock.on_lost(lambda _: lost.set())
        tasks = [asyncio.create_task(lock.sleep(2 * TIMEOUT)), asyncio.create_task(client.acquire("a"))]
        await asyncio.to_thread(eventually, lambda: cluster.waiters("a") == 1)
        client.abort()
        async with asyncio.timeout(TIMEOUT):
            assert [type(error) for error in await asyncio.gather(*tasks, return_exceptions=True)] == [Aborted] * 2
            cluster.expire("a")
            await lost.wait()

    asyncio.run(main())


PATCHES = {
    "threading": "",
    "gevent": "from gevent import monkey; monkey.patch_all()",
    "eventlet": "import eventlet; eventlet.monkey_patch()",
}

ABORT_ON_SIGNAL = """
import signal
from holdfast import Aborted
from holdfast.testing import FakeCluster

for step in ["lock.check()", "lock.sleep(0)", "lock.sleep(3600)", "client.acquire('taken')"] * 5:
    cluster = FakeCluster()
    client, taken = cluster.client(), cluster.client().acquire("taken")
    signal.signal(signal.SIGALRM, lambda *_: client.abort())
    try:
        with client.lock("a", ttl=3600, at_least=3600) as lock:
            signal.setitimer(signal.ITIMER_REAL, 0.002)
            while True:
                eval(step)
    except Aborted:
        print(len(cluster.holders("a")))
"""


@pytest.mark.skipif(sys.platform == "win32", reason="needs SIGALRM")
@pytest.mark.parametrize("library", PATCHES)
def test_abort_in_a_signal_handler_ends_a_check_a_sleep_and_a_wait(library: str) -> None:
    pytest.importorskip(library)
    assert output_of(PATCHES[library], ABORT_ON_SIGNAL) == ["0"] * 20


@pytest.mark.skipif(sys.platform == "win32", reason="needs SIGUSR1")
def test_abort_in_a_signal_handler_at_any_point_of_a_block_leaves_a_minimum_hold_only_if_the_block_succeeds() -> None:
    program = """
        import itertools, signal, sys
        from holdfast import Aborted
        from holdfast.testing import FakeCluster
        from support import eventually

        signal.signal(signal.SIGUSR1, lambda *_: client.abort())
        for at in itertools.count():
            cluster, events = FakeCluster(), itertools.count()
            client, outcome = cluster.client(), "kept"
            sys.setprofile(lambda *_: next(events) == at and signal.raise_signal(signal.SIGUSR1))
            try:
                with client.lock("a", ttl=3600, at_least=3600) as lock:
                    lock.sleep(0)
            except Aborted:
                outcome = "released"
            sys.setprofile(None)
            eventually(lambda: bool(cluster.holders("a")) == (outcome == "kept"))
            print(outcome)
            if next(events) <= at:
                break
    """
    assert set(output_of(program)) == {"kept", "released"}
