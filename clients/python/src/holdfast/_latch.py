"""A value that is set once, and that threads and signal handlers can share without a mutex.

A signal handler interrupts the main thread at any point, and may call `close` or `release`, which wait for the
background loop. If the loop needed a mutex that the main thread holds, the process would deadlock. That rules out
`concurrent.futures.Future`, which locks even to read its state.
"""

import threading
from collections import deque
from collections.abc import Callable
from typing import Generic, TypeVar

T = TypeVar("T")


class Latch(Generic[T]):
    """Relies on `dict.setdefault`, `deque.append` and `deque.popleft` being atomic."""

    def __init__(self) -> None:
        self._slot: dict[None, T] = {}
        self._callbacks: deque[Callable[[T], object]] = deque()
        self._gate = threading.Lock()  # Locked until the value is set. Setting the value never waits for it.
        self._gate.acquire()
        self.subscribe(lambda _: self._gate.release())

    @property
    def value(self) -> T | None:
        return self._slot.get(None)

    def set(self, value: T) -> None:
        """Sets the value and calls the subscribers. Only the first call has an effect."""
        self._slot.setdefault(None, value)
        self._notify()

    def subscribe(self, callback: Callable[[T], object]) -> None:
        """Calls `callback` once, as soon as the value is set. The callback must not block or raise."""
        self._callbacks.append(callback)
        self._notify()

    def wait(self, timeout: float) -> None:
        """Blocks until the value is set, or for at most `timeout` seconds."""
        if not self._slot and self._gate.acquire(timeout=min(timeout, threading.TIMEOUT_MAX)):
            self._gate.release()

    def _notify(self) -> None:
        while self._slot:
            try:
                callback = self._callbacks.popleft()
            except IndexError:
                return
            callback(self._slot[None])
