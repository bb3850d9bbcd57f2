"""Blocking waits of the main thread."""

import signal
import threading
import time

from holdfast._latch import Latch


def test_signal_that_does_not_interrupt_the_main_threads_wait_is_still_handled() -> None:
    latch: Latch[bool] = Latch()
    # A signal to another thread has the same effect as one that arrives just before the wait.
    sender = threading.Timer(0.1, lambda: signal.pthread_kill(threading.get_ident(), signal.SIGUSR1))
    previous = signal.signal(signal.SIGUSR1, lambda *_: latch.set(True))
    started, limit = time.monotonic(), 60
    try:
        sender.start()
        latch.wait(limit)
    finally:
        signal.signal(signal.SIGUSR1, previous)
    assert latch.value
    assert time.monotonic() - started < limit
