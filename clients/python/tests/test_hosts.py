"""The client inside a program that blocks, patches or ends what the client could depend on."""

import sys

import pytest

from support import output_of, run_program

pytestmark = pytest.mark.skipif(sys.platform == "win32", reason="needs signals and fork")

PRELUDE = """
    import asyncio, gc, logging, os, signal, sys, threading, time
    from holdfast import *
    from holdfast import _runtime
    from holdfast.testing import FakeCluster
    from support import TIMEOUT, eventually
    cluster = FakeCluster()
    client = cluster.client()
"""

PATCHES = {
    "gevent": "from gevent import monkey; monkey.patch_all()",
    "eventlet": "import eventlet; eventlet.monkey_patch()",
}


def test_blocked_log_handler_and_callback_delay_no_loss_notification() -> None:
    program = """
        class Blocked(logging.Handler):
            def emit(self, record):
                logged.set()
                threading.Event().wait()

        logged, lost = threading.Event(), threading.Event()
        logging.getLogger().addHandler(Blocked())
        lock = client.acquire("a")
        lock.on_lost(lambda _: threading.Event().wait())
        lock.on_lost(lambda _: lost.set())
        _runtime.call_soon(lambda: _runtime.warn("an outage"))
        assert logged.wait(TIMEOUT)
        cluster.expire("a")
        print(lost.wait(TIMEOUT), flush=True)
        os._exit(0)
    """
    assert output_of(PRELUDE, program) == ["True"]


def test_sleep_and_asynchronous_block_end_at_the_loss_although_the_io_loop_is_blocked() -> None:
    program = """
        def sleep(lock):
            try:
                lock.sleep(3600)
            except LockLost as error:
                print(error.reason)

        async def main():
            blocking, lost = client.acquire("a", ttl=3), asyncio.Event()
            try:
                async with cluster.async_client().lock("b", ttl=3) as lock:
                    lock.on_lost(lambda _: lost.set())
                    _runtime.call_soon(unblock.wait)
                    try:
                        await asyncio.sleep(3600)
                    finally:
                        await lost.wait()
                        sleep(blocking)
                        unblock.set()
            except LockLost as error:
                print(error.reason)

        unblock = threading.Event()
        asyncio.run(main())
    """
    assert output_of(PRELUDE, program) == ["expired", "expired"]


def test_io_loop_continues_after_a_memory_error() -> None:
    program = """
        def fail(_):
            del selector.select
            raise MemoryError

        selector = _runtime._loop()._selector
        selector.select = fail
        client.acquire("a").release()
        print("select" in vars(selector))
    """
    assert output_of(PRELUDE, program) == ["False"]


def test_close_in_a_signal_handler_returns_at_every_point_of_a_block() -> None:
    program = """
        import itertools
        signal.signal(signal.SIGUSR1, lambda *_: client.close())
        for at in itertools.count():
            client, events = FakeCluster().client(), itertools.count()
            sys.setprofile(lambda *_: next(events) == at and signal.raise_signal(signal.SIGUSR1))
            try:
                with client.lock("a", ttl=3600) as lock:
                    lock.sleep(0)
            except (ClientClosed, LockLost):
                pass
            sys.setprofile(None)
            if next(events) <= at:
                break
        print(at > 100)
    """
    assert output_of(PRELUDE, program) == ["True"]


@pytest.mark.parametrize(
    "program",
    [
        """
        def rows():
            with client.lock("a"):
                yield 1
        source = rows()
        next(source)
        """,
        """
        class Service:
            def __del__(self):
                self.lock.release()
                self.client.close()
        service = Service()
        service.client, service.lock = client, client.acquire("a")
        """,
    ],
    ids=["unfinished generator", "__del__"],
)
def test_finalizer_at_interpreter_exit_neither_hangs_nor_fails(program: str) -> None:
    result = run_program(PRELUDE, program)
    assert (result.returncode, result.stderr) == (0, "")


def test_process_and_its_forked_child_exit_quietly_while_requests_are_pending() -> None:
    program = """
        import socket, warnings
        warnings.simplefilter("ignore", DeprecationWarning)
        logging.disable(logging.WARNING)
        frozen = socket.create_server(("127.0.0.1", 0))
        remote = Client([f"http://127.0.0.1:{frozen.getsockname()[1]}"])
        client.acquire("a")
        for each in client, remote:
            threading.Thread(target=each.acquire, args=["a"], daemon=True).start()
        connection = frozen.accept()
        eventually(lambda: cluster.waiters("a") == 1)
        if (child := os.fork()) != 0:
            assert os.waitpid(child, 0)[1] == 0
    """
    result = run_program(PRELUDE, program)
    assert (result.returncode, result.stderr) == (0, "")


def test_finalizer_on_the_io_loop_releases_its_lock_without_waiting_for_that_loop() -> None:
    program = """
        class Guard:
            def __del__(self):
                self.lock.release()
                self.client.close()
        gc.disable()
        guard = Guard()
        guard.client, guard.lock, guard.cycle = client, client.acquire("a", ttl=3600), guard
        del guard
        _runtime.call_soon(gc.collect)
        print(cluster.client().acquire("a").token)
    """
    assert output_of(PRELUDE, program) == ["2"]


@pytest.mark.parametrize("is_patched_first", [True, False], ids=["patched first", "imported first"])
@pytest.mark.parametrize("library", PATCHES)
def test_greenlets_wait_cooperatively_and_see_no_event_loop(library: str, is_patched_first: bool) -> None:
    pytest.importorskip(library)
    program = """
        from holdfast._host import original
        native_id, order, losses = original("_thread", "get_ident"), [], []

        def work():
            with client.lock("a") as lock:
                order.append(lock.token)
                lock.sleep(0.01)
                assert current_lock() is lock
                order.append(lock.token)

        workers = [threading.Thread(target=work) for _ in range(10)]
        [worker.start() for worker in workers]
        [worker.join() for worker in workers]
        assert order == sorted(2 * [*range(1, 11)]), order

        lock = client.acquire("a", ttl=3600)
        assert asyncio._get_running_loop() is None
        lock.on_lost(lambda _: losses.append(native_id()))
        cluster.expire("a")
        eventually(lambda: losses == [native_id()])

        if (child := os.fork()) == 0:
            with client.lock("b"):
                pass
            os._exit(0)
        assert os.waitpid(child, 0)[1] == 0

        signal.signal(signal.SIGALRM, lambda *_: client.close())
        try:
            with client.lock("c", ttl=3600) as lock:
                signal.setitimer(signal.ITIMER_REAL, 0.01)
                lock.sleep(3600)
        except LockLost as error:
            print(error.reason)
    """
    setup = ["import sys" if is_patched_first else "import holdfast", PATCHES[library], PRELUDE]
    assert output_of(*setup, program) == ["closed"]


def test_wait_and_sleep_end_under_freezegun() -> None:
    pytest.importorskip("freezegun")
    program = """
        import freezegun
        with freezegun.freeze_time("2020-01-01"), client.lock("a", ttl=3600) as lock:
            lock.sleep(0.01)
            try:
                cluster.client().acquire("a", wait=0.05)
            except WaitTimeout:
                print(lock.held)
    """
    assert output_of(PRELUDE, program) == ["True"]


def test_forked_child_shares_no_connection_or_idle_session_with_its_parent() -> None:
    program = """
        import pytest
        from network import Network
        Network(pytest.MonkeyPatch())
        client = Client(["http://a"], ttl=60)

        def cycle():
            with client.lock("a") as lock:
                return lock._session.id

        eventually(lambda: cycle() == cycle())
        session, inherited = cycle(), client._engine._dispatcher.stream._socket._connection.socket
        if (child := os.fork()) == 0:
            print(inherited.fileno(), cycle() == session, flush=True)
            client.close()
            os._exit(0)
        os.waitpid(child, 0)
        print(cycle() == session)
    """
    assert output_of(PRELUDE, program) == ["-1", "False", "True"]
