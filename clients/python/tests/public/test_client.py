"""The blocking API and the fake cluster, with real threads and processes."""

import multiprocessing
import os
import pickle
import queue
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any, get_type_hints

import pytest

from holdfast import (
    Cancelled,
    ClientClosed,
    Deadlock,
    Holder,
    Lock,
    LockHeld,
    LockLost,
    LockOptions,
    LossReason,
    ModeConflict,
    Notice,
    current_lock,
)
from holdfast.testing import FakeCluster

from support import TIMEOUT, eventually


def test_block_holds_the_lock_and_releases_it_after_an_exception(cluster: FakeCluster) -> None:
    def work() -> None:
        with cluster.client("ann").lock("a", value="v") as lock:
            assert cluster.holders("a") == [Holder("ann", lock.token, "v")]
            raise KeyError

    with pytest.raises(KeyError):
        work()
    assert cluster.holders("a") == []


def test_block_raises_a_loss_that_the_work_did_not_check(cluster: FakeCluster) -> None:
    with pytest.raises(LockLost) as raised, cluster.client().lock("a"):
        cluster.expire("a")
    assert raised.value.reason is LossReason.SESSION_ENDED


def test_threads_that_share_a_client_exclude_each_other(cluster: FakeCluster) -> None:
    client, events = cluster.client(), []

    def work(_: int) -> None:
        with client.lock("a") as lock:
            events.append(lock.token)
            time.sleep(0.001)
            events.append(lock.token)

    with ThreadPoolExecutor(8) as pool:
        list(pool.map(work, range(40)))
    assert events == [token for token in range(1, 41) for _ in range(2)]


def test_try_acquire_returns_none_and_zero_wait_raises_if_the_lock_is_held(cluster: FakeCluster) -> None:
    with cluster.client("ann").lock("a"):
        assert cluster.client().try_acquire("a") is None
        with pytest.raises(LockHeld, match="held by ann") as raised:
            cluster.client().acquire("a", wait=0)
    assert pickle.loads(pickle.dumps(raised.value)).holders == raised.value.holders


def test_shared_lock_excludes_writers_and_semaphore_enforces_its_permits(cluster: FakeCluster) -> None:
    client = cluster.client()
    with client.lock("book", shared=True), client.lock("book", shared=True, wait=0):
        assert client.try_acquire("book") is None
    with client.lock("pool", permits=3, take=2), client.lock("pool", permits=3, wait=0):
        assert client.try_acquire("pool", permits=3) is None
        with pytest.raises(ModeConflict):
            client.acquire("pool", permits=4)


def test_cancel_event_leaves_the_queue(cluster: FakeCluster) -> None:
    client, cancel = cluster.client(), threading.Event()
    with client.lock("a"), ThreadPoolExecutor() as pool:
        waiter = pool.submit(client.acquire, "a", cancel=cancel)
        eventually(lambda: cluster.waiters("a") == 1)
        cancel.set()
        assert isinstance(waiter.exception(TIMEOUT), Cancelled)
        eventually(lambda: cluster.waiters("a") == 0)


def test_keyboard_interrupt_leaves_the_queue(cluster: FakeCluster) -> None:
    class Interrupting(threading.Event):
        def is_set(self) -> bool:
            eventually(lambda: cluster.waiters("a") == 1)
            raise KeyboardInterrupt

    client = cluster.client()
    with client.lock("a"):
        with pytest.raises(KeyboardInterrupt):
            client.acquire("a", cancel=Interrupting())
        eventually(lambda: cluster.waiters("a") == 0)


def test_notice_precedes_the_loss_and_both_reach_their_callbacks(cluster: FakeCluster) -> None:
    events: queue.Queue[Notice | LockLost] = queue.Queue()
    lock = cluster.client().acquire("a")
    lock.on_notice(events.put)
    lock.on_lost(events.put)
    cluster.revoke("a", 600, by="ann", reason="deploy")
    assert lock.held
    assert lock.notice is not None
    assert (lock.notice.by, lock.notice.reason) == ("ann", "deploy")
    assert events.get(timeout=TIMEOUT) == lock.notice
    cluster.revoke("a", 0)
    with pytest.raises(LockLost, match="force-released"):
        lock.sleep(TIMEOUT)
    assert isinstance(events.get(timeout=TIMEOUT), LockLost)


def test_job_with_at_least_runs_once_unless_it_releases_the_lock(cluster: FakeCluster) -> None:
    @cluster.client().job("nightly", wait=0, at_least=3600)
    def report(give_up: bool) -> int:
        lock = current_lock()
        assert isinstance(lock, Lock)
        if give_up:
            lock.release()
        return lock.token

    assert [report(give_up=True), report(give_up=False)] == [1, 2]
    with pytest.raises(LockHeld):
        report(give_up=False)


def test_job_rejects_a_function_whose_body_would_run_without_the_lock(cluster: FakeCluster) -> None:
    async def coroutine() -> None: ...

    with pytest.raises(TypeError, match="AsyncClient"):
        cluster.client().job("a")(coroutine)


def test_lead_campaigns_again_only_after_losing_the_election_lock(cluster: FakeCluster) -> None:
    def work(lock: Lock) -> None:
        if lock.token == 1:
            cluster.expire("leader")
            lock.check()
        raise LockLost("other", lock.token, LossReason.EXPIRED)

    with pytest.raises(LockLost, match=r"'other' \(token 2\)"):
        cluster.client().lead("leader", work)


def test_close_inside_the_work_returns_and_the_lock_is_released_afterward(cluster: FakeCluster) -> None:
    client = cluster.client()

    def work() -> None:
        with client.lock("a", ttl=3600):
            client.close(timeout=TIMEOUT)
            assert cluster.holders("a") != []

    started = time.monotonic()
    with pytest.raises(LockLost, match="closed"):
        work()
    assert time.monotonic() - started < TIMEOUT
    assert cluster.holders("a") == []
    with pytest.raises(ClientClosed):
        client.acquire("a")


CLOSE_ON_SIGNAL = """
import signal
from holdfast import LockLost
from holdfast.testing import FakeCluster

for _ in range(20):
    client = FakeCluster().client()
    signal.signal(signal.SIGALRM, lambda *_: client.close())
    try:
        with client.lock("a", ttl=3600) as lock:
            signal.setitimer(signal.ITIMER_REAL, 0.002)
            while not lock.notice:
                lock.sleep(0)
    except LockLost as error:
        print(error.reason)
"""


@pytest.mark.skipif(sys.platform == "win32", reason="needs SIGALRM")
def test_close_in_a_signal_handler_does_not_deadlock_with_a_check_of_the_lock() -> None:
    source = Path(__file__).parents[2] / "src"
    output = subprocess.check_output([sys.executable, "-c", CLOSE_ON_SIGNAL], cwd=source, text=True, timeout=TIMEOUT)
    assert output.split() == ["closed"] * 20


def test_loss_wakes_every_thread_that_sleeps_on_the_lock(cluster: FakeCluster) -> None:
    lock = cluster.client().acquire("a")
    with ThreadPoolExecutor(3) as pool:
        sleepers = [pool.submit(lock.sleep, 2 * TIMEOUT) for _ in range(3)]
        eventually(lambda: all(sleeper.running() for sleeper in sleepers))
        cluster.expire("a")
        assert all(isinstance(sleeper.exception(TIMEOUT), LockLost) for sleeper in sleepers)


@pytest.mark.parametrize(
    ("options", "error"),
    [({"timeout": 5}, TypeError), ({"ttl": 0}, ValueError), ({"wait": -1}, ValueError), ({"permits": 0}, ValueError)],
)
def test_invalid_option_is_rejected(cluster: FakeCluster, options: dict[str, Any], error: type[Exception]) -> None:
    with pytest.raises(error, match=next(iter(options))):
        cluster.client().acquire("a", **options)


@pytest.mark.filterwarnings("ignore:.*fork.*:DeprecationWarning")
@pytest.mark.skipif(not hasattr(os, "fork"), reason="needs fork")
def test_forked_child_does_not_inherit_locks_but_can_use_the_client(cluster: FakeCluster) -> None:
    client = cluster.client()

    def child() -> None:
        with pytest.raises(LockLost, match="forked"):
            lock.check()
        losses: queue.Queue[LockLost] = queue.Queue()
        lock.on_lost(losses.put)
        assert losses.get(timeout=TIMEOUT).reason is LossReason.FORKED
        lock.release()
        with client.lock("b"):
            pass
        client.close()
        assert cluster.holders("a") != []  # The child has its own copy of the fake.

    with client.lock("a") as lock:
        process = multiprocessing.get_context("fork").Process(target=child, daemon=True)
        process.start()
        process.join(TIMEOUT)
        assert process.exitcode == 0


def test_annotations_of_lock_options_resolve_at_run_time() -> None:
    assert get_type_hints(LockOptions)["permits"] is int


def test_fake_cluster_ignores_the_credentials_in_the_environment(
    cluster: FakeCluster, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    monkeypatch.setenv("HOLDFAST_CA_FILE", "default")
    monkeypatch.setenv("HOLDFAST_KEY_FILE", str(tmp_path / "not mounted"))
    assert cluster.client().acquire("a").held


def test_lock_inside_its_own_block_raises_deadlock(cluster: FakeCluster) -> None:
    with cluster.client().lock("a") as outer:
        with pytest.raises(Deadlock) as raised:
            cluster.client().acquire("a")
        assert raised.value.circle == [{"name": "a", "label": "test", "token": outer.token}]


def test_observe_yields_the_current_leader_and_each_change(cluster: FakeCluster) -> None:
    client = cluster.client("ann")
    leaders = client.observe("leader")
    assert next(leaders) is None
    client.acquire("leader-of-something-else")
    with client.lock("leader", value="host") as lock:
        assert next(leaders) == Holder("ann", lock.token, "host")
    assert next(leaders) is None


def test_watch_yields_the_events_under_its_prefix_until_it_is_cancelled_or_closed(cluster: FakeCluster) -> None:
    client, cancel = cluster.client(), threading.Event()
    events = client.watch("jobs/", cancel=cancel)
    assert next(events).type == "at"
    with client.locks(["jobs/a", "other"]):
        pass
    changes = (event for event in events if event.type != "at")
    assert [(event.type, event.name) for event in (next(changes), next(changes))] == [
        ("granted", "jobs/a"),
        ("released", "jobs/a"),
    ]
    cancel.set()
    with pytest.raises(Cancelled):
        next(changes)
    with ThreadPoolExecutor() as pool:
        watching = pool.submit(list, client.watch())
        client.close()
        assert isinstance(watching.exception(TIMEOUT), ClientClosed)


def test_check_accepts_only_the_token_of_a_current_holder(cluster: FakeCluster) -> None:
    client = cluster.client()
    with client.lock("a") as lock:
        assert [client.check("a", lock.token), client.check("a", lock.token + 1)] == [True, False]
    assert not client.check("a", lock.token)


def test_hung_work_loses_its_lock_to_a_waiter(cluster: FakeCluster) -> None:
    hung = cluster.client().acquire("a", ttl=2, progress=0.01)
    with cluster.client().lock("a"), pytest.raises(LockLost, match="no progress"):
        hung.check()
