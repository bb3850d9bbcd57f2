"""Cancelling the waits of blocked threads."""

import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from holdfast import Cancelled
from holdfast.testing import FakeCluster

from support import TIMEOUT, eventually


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
