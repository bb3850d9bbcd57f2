"""Threads, waits and clocks that work whether or not gevent, eventlet or freezegun has patched the standard library.

The client does its I/O on a native thread. The application may run on native threads or on greenlets, and a `Host` is
how the I/O thread reaches it. Nothing here takes a mutex that the application could hold, because a signal handler or a
finalizer can call the client while the interrupted code is inside the client.
"""

import os
import socket
import sys
import threading
import time
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from functools import cache, partial
from importlib import import_module
from typing import Any, NamedTuple


def original(module: str, name: str) -> Any:
    """Returns an attribute of a standard module as it was before monkey-patching, or None if there is none."""
    if (gevent := sys.modules.get("gevent.monkey")) and gevent.is_object_patched(module, name):
        return gevent.get_original(module, name)
    if (eventlet := sys.modules.get("eventlet.patcher")) and eventlet.already_patched:
        return getattr(eventlet.original(module), name, None)
    return getattr(import_module(module), name, None)


start_native_thread: Callable[[Callable[..., object], tuple[Any, ...]], int] = original("_thread", "start_new_thread")
_native_lock: Callable[[], threading.Lock] = original("_thread", "allocate_lock")

# Monotonic seconds that advance while the machine is suspended. freezegun does not look inside a `partial`.
if sys.platform == "linux":
    lease_clock = partial(time.clock_gettime, time.CLOCK_BOOTTIME)
elif sys.platform == "darwin":
    lease_clock = partial(time.clock_gettime, time.CLOCK_MONOTONIC)
else:
    lease_clock = partial(time.monotonic)


class Gate(NamedTuple):
    """Blocks one caller once."""

    open: Callable[[], object]
    """Any thread can call it, at most once."""
    wait: Callable[[float], object]
    """Returns when the gate is open, or after the given number of seconds."""


class Host:
    """An application that runs on native threads."""

    def gate(self) -> Gate:
        lock = _native_lock()
        lock.acquire()
        return Gate(lock.release, partial(lock.acquire, True))

    def spawn(self, function: Callable[[], object]) -> None:
        """Runs application code on a thread or greenlet of its own. Any thread can call this, and it never blocks."""
        with suppress(RuntimeError):  # The interpreter is exiting.
            start_native_thread(_start_thread, (function,))  # `Thread.start` takes a mutex and waits.

    @property
    def can_block(self) -> bool:
        return True


def _start_thread(function: Callable[[], object]) -> None:
    with suppress(RuntimeError):
        threading.Thread(target=function, name="holdfast-callback", daemon=True).start()


class _Gevent(Host):
    def __init__(self) -> None:
        self._gevent = import_module("gevent")
        self._hub = self._gevent.get_hub()

    def gate(self) -> Gate:
        event = import_module("gevent.event").Event()
        return Gate(partial(self._post, event.set), event.wait)

    def spawn(self, function: Callable[[], object]) -> None:
        self._post(self._gevent.spawn, function)

    @property
    def can_block(self) -> bool:
        return self._gevent.getcurrent() is not self._hub  # Signal handlers often run on the hub.

    def _post(self, *call: object) -> None:
        if (loop := self._hub.loop) is not None:  # The hub of a thread that has ended has no loop.
            loop.run_callback_threadsafe(*call)


class _Eventlet(Host):
    """Eventlet has no thread-safe call, so a greenlet receives the calls through a queue and a socket."""

    def __init__(self, hub: Any, pid: int) -> None:
        self._eventlet = import_module("eventlet")
        self._hub = hub
        self._calls: deque[Callable[[], object]] = deque()
        self._reader, self._writer = socket.socketpair()
        self._writer.setblocking(False)
        self._eventlet.spawn_n(self._relay, pid)

    def gate(self) -> Gate:
        event = self._eventlet.Event()
        return Gate(partial(self.spawn, event.send), event.wait)

    def spawn(self, function: Callable[[], object]) -> None:
        self._calls.append(function)
        with suppress(BlockingIOError):  # The socket is full, so the relay will wake up.
            self._writer.send(b"\0")

    @property
    def can_block(self) -> bool:
        return self._eventlet.getcurrent() is not self._hub.greenlet

    def _relay(self, pid: int) -> None:
        while True:
            self._eventlet.hubs.trampoline(self._reader, read=True)
            if os.getpid() != pid:  # Greenlets survive a fork, and the socket belongs to the parent.
                return
            self._reader.recv(4096)
            while self._calls:
                self._eventlet.spawn_n(self._calls.popleft())


_THREADS = Host()
_eventlet_host = cache(_Eventlet)


def current_host() -> Host:
    """Returns the host of the calling application code."""
    if (gevent := sys.modules.get("gevent.monkey")) and gevent.is_module_patched("socket"):
        return _Gevent()
    if (eventlet := sys.modules.get("eventlet.patcher")) and eventlet.is_monkey_patched("socket"):
        return _eventlet_host(import_module("eventlet.hubs").get_hub(), os.getpid())
    return _THREADS
