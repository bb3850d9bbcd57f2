"""The I/O loop inside a program that blocks, patches or forks it."""

import sys

import pytest

from support import output_of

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


@pytest.mark.parametrize("kind", ["Client", "AsyncClient"])
def test_idle_session_keeps_neither_its_client_nor_its_process_alive(kind: str) -> None:
    program = f"""
        import pytest, weakref
        from network import Network
        Network(pytest.MonkeyPatch())
        client = {kind}(["http://a"], ttl=60)

        async def cycle():
            if isinstance(client, Client):
                client.acquire("a").release()
            else:
                await (await client.acquire("a")).release()

        driver, reference = client._engine._driver, weakref.ref(client)
        eventually(lambda: asyncio.run(cycle()) or (driver.is_repeating and driver.pool._idle))
        del client
        eventually(lambda: (gc.collect(), reference())[1] is None)
        print("collected")
    """
    assert output_of(PRELUDE, program) == ["collected"]
