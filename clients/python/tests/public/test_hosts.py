"""The client inside a program that blocks, patches or ends what the client could depend on."""

import sys

import pytest

from support import output_of, run_program

pytestmark = pytest.mark.skipif(sys.platform == "win32", reason="needs signals and fork")

PRELUDE = """
    import asyncio, gc, logging, os, signal, sys, threading, time
    from holdfast import *
    from holdfast.testing import FakeCluster
    from support import TIMEOUT, eventually
    cluster = FakeCluster()
    client = cluster.client()
"""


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
