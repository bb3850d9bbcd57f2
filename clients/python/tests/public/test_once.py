"""`once` runs work unless the lock has completed its key, and only undisturbed work completes a key."""

import asyncio
import pickle
import threading
from collections.abc import Callable, Generator
from concurrent.futures import ThreadPoolExecutor
from contextlib import nullcontext, suppress
from datetime import UTC, datetime
from typing import Any

import pytest

from holdfast import (
    Aborted,
    AlreadyDone,
    AsyncLock,
    Cancelled,
    Client,
    CompletionUnconfirmed,
    HoldfastError,
    Lock,
    LockHeld,
    LockLost,
    Ran,
)
from holdfast.testing import FakeCluster

from support import TIMEOUT, eventually


def is_complete(cluster: FakeCluster, key: str = "key") -> bool:
    return not cluster.client().once("a", key, id, wait=TIMEOUT).ran


def test_work_runs_once_for_each_key_and_a_skip_describes_the_run(cluster: FakeCluster) -> None:
    first = cluster.client("first").once("a", "monday", lambda lock: lock.token)
    assert first == Ran(1, token=1)
    skipped = cluster.client().once("a", "monday", lambda _: pytest.fail("the work has run"))
    assert isinstance(skipped, AlreadyDone)
    assert (first.ran, skipped.ran, skipped.token, skipped.label) == (True, False, 1, "first")
    assert 0 <= (datetime.now(UTC) - skipped.completed_at).total_seconds() + 1 < TIMEOUT
    assert cluster.holders("a") == []
    assert cluster.client().once("a", "tuesday", id).ran
    assert cluster.client().once("b", "monday", id).ran


def test_lock_remembers_its_last_256_keys(cluster: FakeCluster) -> None:
    client = cluster.client()
    assert all(client.once("a", str(key), id).ran for key in range(257))
    assert (is_complete(cluster, "1"), is_complete(cluster, "0")) == (True, False)


@pytest.mark.parametrize("fails", [False, True])
def test_waiters_skip_after_a_success_and_one_of_them_runs_after_a_failure(cluster: FakeCluster, fails: bool) -> None:
    def work(_: Lock) -> None:
        waiters.extend(pool.submit(cluster.client().once, "a", key, id) for key in ("key", "key", "other"))
        eventually(lambda: cluster.waiters("a") == 3)
        with pytest.raises(LockHeld):
            cluster.client().once("a", "key", id, wait=0)
        if fails:
            raise ZeroDivisionError

    waiters: list[Any] = []
    with ThreadPoolExecutor(3) as pool, pytest.raises(ZeroDivisionError) if fails else nullcontext():
        cluster.client().once("a", "key", work)
    assert (sum(waiter.result().ran for waiter in waiters[:2]), waiters[2].result().ran) == (int(fails), True)


STOPS: dict[str, tuple[Callable[[FakeCluster, Client, Lock, threading.Event], object], type[Exception]]] = {
    "loss": (lambda cluster, *_: cluster.expire("a"), LockLost),
    "notice": (lambda cluster, *_: cluster.revoke("a"), HoldfastError),
    "close": (lambda _, client, *__: client.close(), LockLost),
    "abort": (lambda _, client, *__: client.abort(), Aborted),
    "release": (lambda _, __, lock, ___: lock.release(), LockLost),
    "cancel": (lambda _, __, ___, cancel: cancel.set(), Cancelled),
}


@pytest.mark.parametrize("kind", STOPS)
def test_work_that_returns_after_a_stop_completes_nothing(cluster: FakeCluster, kind: str) -> None:
    (stop, cause), client, cancel = STOPS[kind], cluster.client(), threading.Event()
    with pytest.raises(CompletionUnconfirmed, match="key 'key' may not be complete") as raised:
        client.once("a", "key", lambda lock: stop(cluster, client, lock, cancel), cancel=cancel)
    assert (type(raised.value.__cause__), raised.value.token, is_complete(cluster)) == (cause, 1, False)
    assert str(pickle.loads(pickle.dumps(raised.value))) == str(raised.value)


@pytest.mark.parametrize("has_ended", [False, True])
def test_key_is_complete_only_if_the_reentrant_blocks_of_the_work_have_ended(
    cluster: FakeCluster, has_ended: bool
) -> None:
    def steps() -> Generator[None]:
        with client.lock("a", reentrant=True):
            yield

    client, inner = cluster.client(), steps()
    with nullcontext() if has_ended else pytest.raises(CompletionUnconfirmed):
        client.once("a", "key", lambda _: list(inner) if has_ended else next(inner))
    inner.close()
    assert is_complete(cluster) == has_ended


def test_lazy_result_completes_nothing(cluster: FakeCluster) -> None:
    with pytest.raises(TypeError, match="after the release"):
        cluster.client().once("a", "key", lambda _: map(print, "abc"))
    assert not is_complete(cluster)


@pytest.mark.parametrize(
    ("key", "options"),
    [
        ("", {}),
        ("é" * 64 + "a", {}),
        ("\ud800", {}),
        *(("key", {option: 2}) for option in ("shared", "permits", "take", "reentrant", "at_least")),
    ],
    ids=ascii,
)
def test_invalid_key_or_option_is_an_argument_error(cluster: FakeCluster, key: str, options: dict[str, Any]) -> None:
    with pytest.raises(ValueError, match=r"bytes of UTF-8|encode|does not support"):
        cluster.client().once("a", key, id, **options)
    assert cluster.client().once("a", "é" * 64, id, permits=1, at_least=0).ran


def test_missing_key_is_an_argument_error(cluster: FakeCluster) -> None:
    with pytest.raises(TypeError, match="must be a string"):
        cluster.client().once("a", None, id)  # type: ignore[arg-type]


def test_one_of_several_tasks_runs_the_work(cluster: FakeCluster) -> None:
    async def main() -> list[Ran[str] | AlreadyDone]:
        client = cluster.async_client()
        return await asyncio.gather(*(client.once("a", "key", lambda _: asyncio.sleep(0.01, "done")) for _ in range(5)))

    results = asyncio.run(main())
    assert [result.value for result in results if result.ran is True] == ["done"]
    assert {result.token for result in results} == {1}


@pytest.mark.parametrize(
    ("is_lost", "returns", "error"),
    [
        (False, False, asyncio.CancelledError),
        (False, True, CompletionUnconfirmed),
        (True, False, LockLost),
        (True, True, CompletionUnconfirmed),
    ],
)
def test_cancelled_task_completes_nothing_even_if_its_work_returns(
    cluster: FakeCluster, is_lost: bool, returns: bool, error: type[BaseException]
) -> None:
    async def work(_: AsyncLock) -> None:
        if is_lost:
            cluster.expire("a")
        elif task := asyncio.current_task():
            task.cancel()
        with suppress(asyncio.CancelledError) if returns else nullcontext():
            await asyncio.sleep(TIMEOUT)

    with pytest.raises(error):
        asyncio.run(cluster.async_client().once("a", "key", work))
    assert not is_complete(cluster)
