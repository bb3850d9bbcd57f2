"""Cancelling the waits of blocked threads."""

import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from holdfast import Cancelled
from holdfast.testing import FakeCluster

from support import TIMEOUT, eventually, output_of


def test_blocked_thread_does_not_poll_its_cancel_event(cluster: FakeCluster, monkeypatch: pytest.MonkeyPatch) -> None:
    def is_set() -> bool:
        readers.append(threading.get_ident())
        return len(readers) == 4

    readers: list[int] = []
    client, cancel = cluster.client(), threading.Event()
    monkeypatch.setattr(cancel, "is_set", is_set)
    with client.lock("a"), pytest.raises(Cancelled):
        client.acquire("a", cancel=cancel, wait=TIMEOUT)
    assert readers.count(threading.get_ident()) == 1


def test_event_cancels_all_of_its_waiters_and_no_other(cluster: FakeCluster) -> None:
    client, cancel = cluster.client(), threading.Event()
    with ThreadPoolExecutor(51) as pool, client.lock("a"):
        other = pool.submit(client.acquire, "a", shared=True, cancel=threading.Event())
        waiters = [pool.submit(client.acquire, "a", shared=True, cancel=cancel) for _ in range(50)]
        eventually(lambda: cluster.waiters("a") == 51)
        cancel.set()
        assert {type(waiter.exception(TIMEOUT)) for waiter in waiters} == {Cancelled}
    other.result().release()


INHERITING_THREADS = """
    import asyncio
    from concurrent.futures import ThreadPoolExecutor
    from holdfast import current_lock
    from holdfast.testing import FakeCluster

    def name():
        try:
            return current_lock().name
        except LookupError:
            return None

    async def name_in_task():
        return name()

    async def main():
        async with FakeCluster().async_client().lock("task"):
            print(await asyncio.to_thread(name), await asyncio.create_task(name_in_task()))

    client, pool = FakeCluster().client(), ThreadPoolExecutor(1)
    with client.lock("creator"):
        print(name(), pool.submit(name).result(), pool.submit(asyncio.run, name_in_task()).result())
    print(pool.submit(client.job("own")(name)).result(), pool.submit(name).result())
    asyncio.run(main())
"""


@pytest.mark.parametrize("inherits", ["0", "1"])
def test_current_lock_is_never_that_of_the_block_that_created_the_thread(
    monkeypatch: pytest.MonkeyPatch, inherits: str
) -> None:
    monkeypatch.setenv("PYTHON_THREAD_INHERIT_CONTEXT", inherits)  # The default of free-threaded Python is 1.
    assert output_of(INHERITING_THREADS) == ["creator", "None", "None", "own", "None", "task", "task"]
