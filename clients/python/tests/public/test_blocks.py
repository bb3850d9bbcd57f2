"""The end of a block releases its own locks, wherever it runs and however it is interrupted."""

import asyncio
import contextlib
import contextvars
import functools
import gc
import itertools
import sys
import threading
from collections.abc import AsyncGenerator, Callable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from types import FrameType
from typing import Any

import pytest

from holdfast import AsyncLock, Client, Lock, LockLost, current_lock
from holdfast.testing import FakeCluster

from support import TIMEOUT, eventually


def elsewhere[T](function: Callable[[], T]) -> T:
    """Calls a function in another thread and context, as FastAPI does with each half of a dependency."""
    with ThreadPoolExecutor(1) as pool:
        return pool.submit(contextvars.copy_context().run, function).result(TIMEOUT)


def tokens(cluster: FakeCluster, name: str) -> list[int]:
    return [holder.token for holder in cluster.holders(name)]


def test_blocks_of_a_shared_object_release_their_own_permits_in_any_thread_and_order(cluster: FakeCluster) -> None:
    gpus = cluster.client().lock("gpus", permits=3)

    def dependency() -> Iterator[Lock]:
        with gpus as lock:
            yield lock

    requests = [dependency() for _ in range(3)]
    assert [elsewhere(request.__next__).token for request in requests] == [1, 2, 3]
    for index, remaining in (1, [1, 3]), (0, [3]), (2, []):
        elsewhere(functools.partial(next, requests[index], None))
        assert tokens(cluster, "gpus") == remaining


def test_tasks_that_share_an_object_release_their_own_permits(cluster: FakeCluster) -> None:
    gpus = cluster.async_client().lock("gpus", permits=3)

    async def work(delay: float) -> None:
        async with gpus as lock:
            await asyncio.sleep(delay)
            assert lock.token in tokens(cluster, "gpus")

    async def main() -> None:
        await asyncio.gather(*(work(index % 3 / 100) for index in range(9)))

    asyncio.run(main())
    assert tokens(cluster, "gpus") == []


def test_nested_blocks_of_one_object_restore_the_current_lock(cluster: FakeCluster) -> None:
    reader = cluster.client().lock("book", shared=True)
    with reader as outer:
        with contextlib.ExitStack() as stack:
            assert stack.enter_context(reader) is current_lock() is not outer
        assert (current_lock(), tokens(cluster, "book")) == (outer, [outer.token])
    with pytest.raises(LookupError):
        current_lock()


def test_exit_stack_that_another_thread_closes_releases_the_lock(cluster: FakeCluster) -> None:
    with cluster.client().lock("outer") as outer:
        stack = contextlib.ExitStack()
        stack.enter_context(cluster.client().lock("a"))
        elsewhere(stack.close)
        assert (current_lock(), tokens(cluster, "a")) == (outer, [])


def test_exit_that_matches_several_blocks_releases_no_permit_that_may_be_in_use(cluster: FakeCluster) -> None:
    gpus, first, second = cluster.client().lock("gpus", permits=2), contextlib.ExitStack(), contextlib.ExitStack()
    in_use = first.enter_context(gpus)
    second.enter_context(gpus)
    elsewhere(second.close)
    assert in_use.token in tokens(cluster, "gpus")
    elsewhere(first.close)
    eventually(lambda: tokens(cluster, "gpus") == [])


def test_break_out_of_an_asynchronous_generator_releases_its_lock(cluster: FakeCluster) -> None:
    async def rows() -> AsyncGenerator[int]:
        async with cluster.async_client().lock("a"):
            yield 1

    async def main() -> None:
        async for _ in rows():
            break
        async with cluster.async_client().lock("a", wait=TIMEOUT) as lock:
            assert lock.token == 2

    asyncio.run(main())


def test_interrupt_at_any_call_or_return_leaves_no_holder_or_waiter(
    cluster: FakeCluster, request: pytest.FixtureRequest
) -> None:
    client = cluster.client()

    def is_interrupted(at: int) -> bool:
        events = itertools.count()

        def interrupt(frame: FrameType, event: str, _: object) -> None:
            # Python runs signal handlers at these points, but not while it closes a generator.
            is_eligible = event in ("call", "c_return") and frame.f_code.co_name != "<genexpr>"
            if is_eligible and "holdfast" in frame.f_globals["__name__"] and next(events) == at:
                raise KeyboardInterrupt

        try:
            sys.setprofile(interrupt)
            with client.lock(f"lock-{at}", ttl=3600):
                pass
        except KeyboardInterrupt:
            return True
        finally:
            sys.setprofile(None)
        return False

    client.acquire("first").release()
    request.addfinalizer(gc.enable)
    gc.disable()  # A finalizer would swallow an interrupt.
    points = sum(1 for _ in itertools.takewhile(is_interrupted, range(1000)))
    assert 50 < points < 1000
    with pytest.raises(LookupError):
        current_lock()
    eventually(lambda: not any(cluster.holders(f"lock-{at}") or cluster.waiters(f"lock-{at}") for at in range(points)))


async def coroutine(*_: object) -> None: ...


def generator(*_: object) -> Iterator[None]:
    yield


@pytest.mark.parametrize("deferred", [coroutine, generator, contextlib.contextmanager(generator), lambda *_: Future()])
def test_job_and_lead_reject_a_result_that_would_run_later_and_keep_the_minimum_hold(
    cluster: FakeCluster, deferred: Any
) -> None:
    client = cluster.client()
    with pytest.raises(TypeError, match="after the release"):
        client.job("kept", at_least=3600)(lambda: deferred())()
    assert cluster.holders("kept") != []
    with pytest.raises(TypeError, match="after the release"):
        client.lead("a", lambda lock: deferred(lock), wait=0)

    async def work(_: AsyncLock) -> object:
        return deferred()

    with pytest.raises(TypeError, match="after the release"):
        asyncio.run(cluster.async_client().lead("a", work, wait=0))
    assert cluster.holders("a") == []


def test_job_accepts_a_finished_future_and_an_iterator_over_finished_results(cluster: FakeCluster) -> None:
    future: Future[int] = Future()
    future.set_result(1)
    job = cluster.client().job("a")(lambda result: result)
    for result in future, iter([1]), reversed([1]), {1: 2}.items(), zip([1], [2], strict=True), enumerate([1]):
        assert job(result) is result


@pytest.mark.parametrize(
    "result",
    [
        map(str, [1]),
        filter(None, [1]),
        itertools.starmap(pow, [(1, 2)]),
        iter(int, 1),
        enumerate(zip([1], map(str, [1]), strict=True)),
    ],
    ids=lambda result: type(result).__name__,
)
def test_job_and_lead_reject_a_lazy_iterator(cluster: FakeCluster, result: object) -> None:
    client = cluster.client()
    for call in client.job("a")(lambda: result), lambda: client.lead("a", lambda _: result):
        with pytest.raises(TypeError, match="would run after the release"):
            call()


def test_error_of_work_that_lost_its_lock_is_the_cause_in_a_job_and_is_logged_by_lead(
    cluster: FakeCluster, caplog: pytest.LogCaptureFixture
) -> None:
    def work(*_: object) -> None:
        if current_lock().token < 3:
            cluster.expire("a")
            raise OSError("disk full")

    with pytest.raises(LockLost) as raised:
        cluster.client().job("a")(work)()
    assert isinstance(raised.value.__cause__, OSError)
    cluster.client().lead("a", work)
    assert "disk full" in caplog.text


def test_lock_from_an_earlier_event_loop_cancels_its_block(cluster: FakeCluster) -> None:
    async def work(lock: AsyncLock) -> None:
        async with lock:
            cluster.expire("a")
            await asyncio.sleep(TIMEOUT)
            pytest.fail("the block was not cancelled")

    with pytest.raises(LockLost):
        asyncio.run(work(asyncio.run(cluster.async_client().acquire("a"))))


def test_several_locks_are_acquired_in_utf_16_order_and_released_together(cluster: FakeCluster) -> None:
    with cluster.client().locks(["\uffff", "b", "😀", "a", "b"]) as locks:
        assert {name: lock.token for name, lock in locks.items()} == {"a": 1, "b": 2, "😀": 3, "\uffff": 4}
    assert not any(map(cluster.holders, locks))
    with pytest.raises(TypeError, match="not a string"):
        cluster.client().locks("ab")


def test_threads_that_request_locks_in_opposite_orders_do_not_deadlock(cluster: FakeCluster) -> None:
    client, start = cluster.client(), threading.Barrier(2)

    def work(client: Client, names: list[str]) -> None:
        for _ in range(20):
            start.wait(TIMEOUT)
            with client.locks(names):
                assert all(map(cluster.holders, names))

    with ThreadPoolExecutor(2) as pool:
        list(pool.map(work, [client] * 2, [["a", "b"], ["b", "a"]]))
