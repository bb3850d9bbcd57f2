"""Acquires the locks of a block through an `acquire` method that a subclass or a test has replaced.

An override can change the lock's name. A block that bypassed it would not exclude the callers of `acquire`.
"""

import functools
import math
from collections.abc import Callable, Iterator, Mapping
from contextvars import ContextVar
from typing import Self

from ._base import release_all
from ._block import enclosing_locks
from ._claim import LockOptions
from ._host import lease_clock
from ._lock import BaseLock
from ._runtime import log
from ._types import seconds

_running: ContextVar[list[object] | None] = ContextVar("holdfast.override", default=None)
"""Contains the client whose override is running. A task that the override has started later finds the list empty."""


def uses_override(client: object, method: str, originals: Mapping[str, object]) -> bool:
    """Returns whether `method`, which is `lock` or `locks`, must call the client's `acquire`."""

    def is_replaced(name: str) -> bool:
        return getattr(getattr(client, name), "__func__", None) is not originals[name]

    if not is_replaced("acquire") or is_in_override(client):  # An override may itself enter a block.
        return False
    if is_replaced(method):  # Calling both overrides could add a prefix twice.
        _warn_once(type(client).__name__, method)
        return False
    return True


def is_in_override(client: object) -> bool:
    """Whether a block is calling the client's override. Only the inherited `acquire` knows the name to reenter."""
    return client in (_running.get() or [])


@functools.cache
def _warn_once(subclass: str, method: str) -> None:
    log.warning(
        "%(subclass)s overrides both acquire() and %(method)s(), so %(method)s() does not call acquire(); "
        "unless both overrides change a lock's name in the same way, their callers do not exclude each other",
        {"subclass": subclass, "method": method},
    )


def is_genuine(lock: object) -> bool:
    """An override may return any context manager. A mock with a `spec` would pass `isinstance`."""
    return issubclass(type(lock), BaseLock)


class OverrideCalls[L: BaseLock]:
    """Makes one `acquire` call per name behave like a single request. After an error, it releases the locks."""

    def __init__(self, client: object, options: LockOptions, is_gone: Callable[[], bool]) -> None:
        self.results: list[L] = []
        self.held: dict[L, float] = {}
        """The genuine locks, each with its progress timeout, which starts when all locks are acquired."""
        self._running = [client]
        self._options = options
        self._is_gone = is_gone

    def __enter__(self) -> Self:
        _running.set(self._running)
        return self

    def __exit__(self, _type: object, error: BaseException | None, _traceback: object) -> None:
        self._running.clear()
        for lock, progress in self.held.items():
            lock._session.start_work(lock._session.worker, progress)
        if error is not None:
            release_all(self.held)

    def arguments(self, names: list[str]) -> Iterator[tuple[str, LockOptions]]:
        started_at = lease_clock()
        for name in names:
            for lock in self.held:
                lock.check()
            options = self._options.copy()
            if self.results and (wait := options.get("wait")):
                options["wait"] = max(seconds("wait", wait) - (lease_clock() - started_at), 0.001)
            if held := list(self.held):
                enclosing = [lock for lock in enclosing_locks() if lock._cluster == held[0]._cluster]
                options["holding"] = [*options.get("holding", enclosing), *held]
            yield name, options

    def add(self, result: L) -> None:
        self.results.append(result)
        if is_genuine(result) and result._reentry is None:
            session = result._session
            self.held[result], session.progress, session.is_abandoned = session.progress, math.inf, self._is_gone
