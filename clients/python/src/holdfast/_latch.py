"""A value that is set once, and that any thread, greenlet, task or signal handler can wait for."""

import asyncio
import math
from collections.abc import Callable, Iterable
from contextlib import ExitStack, suppress
from functools import partial
from typing import Any, Generic, TypeVar

from ._host import current_host

T = TypeVar("T")

_MAX_WAIT = 86400.0


class Latch(Generic[T]):
    """Has no mutex, which a signal handler could find locked. It relies on single `dict` operations being atomic."""

    def __init__(self) -> None:
        self.value: T | None = None
        self._subscribers: dict[object, Callable[[], object]] = {}

    def set(self, value: T) -> None:
        """Sets the value and calls the subscribers. Only the first call has an effect."""
        if self.value is None:
            self.value = value
            for key in self._subscribers.copy():
                self._notify(key)

    def subscribe(self, callback: Callable[[], object]) -> Callable[[], object]:
        """Calls `callback`, which must not block or raise, once the value is set. Returns a function to unsubscribe."""
        key = object()
        self._subscribers[key] = callback
        if self.value is not None:
            self._notify(key)
        return partial(self._subscribers.pop, key, None)

    def wait(self, timeout: float = math.inf) -> None:
        """Blocks until the value is set, or for at most `timeout` seconds or a day."""
        gate = current_host().gate()
        unsubscribe = self.subscribe(gate.open)
        try:
            gate.wait(max(0, min(timeout, _MAX_WAIT)))
        finally:
            unsubscribe()

    async def wait_async(self, timeout: float | None = None) -> None:
        """Like `wait`, on the caller's event loop."""
        loop = asyncio.get_running_loop()
        woken = loop.create_future()  # Smaller than an `Event`, and each pending call has one.
        wake = partial(_resolve, woken)
        unsubscribe = self.subscribe(partial(post, loop, wake))
        timer = None if timeout is None else loop.call_later(timeout, wake)
        try:
            await woken
        finally:
            unsubscribe()
            if timer is not None:
                timer.cancel()

    def _notify(self, key: object) -> None:
        if (callback := self._subscribers.pop(key, None)) is not None:
            callback()


def wait_for_any(latches: Iterable[Latch[Any]], timeout: float) -> None:
    """Like `Latch.wait`, until one of the latches is set."""
    first: Latch[bool] = Latch()
    with ExitStack() as subscriptions:
        for latch in latches:
            subscriptions.callback(latch.subscribe(partial(first.set, True)))
        first.wait(timeout)


def _resolve(future: asyncio.Future[None]) -> None:
    if not future.done():
        future.set_result(None)


def post(loop: asyncio.AbstractEventLoop, callback: Callable[[], object]) -> None:
    """Schedules a callback on an event loop of the application, unless that loop has closed."""
    with suppress(RuntimeError):
        loop.call_soon_threadsafe(callback)
