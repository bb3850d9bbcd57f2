"""An in-memory cluster, for testing code that takes locks and for testing what it does when it loses one.

::

    cluster = FakeCluster()
    with pytest.raises(LockLost), cluster.client().lock("invoices") as lock:
        cluster.expire("invoices")
        send_invoices(lock)
"""

from collections.abc import Callable

from ._async import AsyncClient
from ._base import BaseClient
from ._memory import MemoryServer
from ._sync import Client
from ._threads import run_blocking
from ._types import Duration, Holder, seconds

__all__ = ["FakeCluster"]


class FakeCluster:
    """Serves real clients without a network, and supports all their methods.

    It does not validate requests, it ignores `lock_delay`, and its events have no times or durations.
    """

    def __init__(self) -> None:
        self._server = MemoryServer()
        self._clients: list[BaseClient] = []

    def client(self, label: str = "test") -> Client:
        return self._connect(Client, label)

    def async_client(self, label: str = "test") -> AsyncClient:
        return self._connect(AsyncClient, label)

    def holders(self, name: str) -> list[Holder]:
        return [Holder._parse(holder) for holder in self._run(lambda: self._server.holders(name))]

    def waiters(self, name: str) -> int:
        """The length of the lock's queue."""
        return self._run(lambda: self._server.waiters(name))

    def expire(self, name: str) -> None:
        """Ends the sessions of the lock's holders. When this returns, their `check()` raises `LockLost`."""
        self._change(name, lambda: self._server.expire(name))

    def revoke(self, name: str, within: Duration = 30, *, by: str = "operator", reason: str | None = None) -> None:
        """Like ``holdfast free``. When this returns, the holders have the notice; with ``within=0``, the loss.

        Unlike a real cluster, it does not extend a short grace period to the rest of the TTL.
        """
        grace = seconds("within", within)
        self._change(name, lambda: self._server.revoke(name, grace, by, reason))

    def _connect[C: BaseClient](self, kind: type[C], label: str) -> C:
        client = kind(["http://fake"], label=label, _transport=self._server)
        self._clients.append(client)
        return client

    def _change(self, name: str, change: Callable[[], None]) -> None:
        if not self.holders(name):
            raise LookupError(f"lock {name!r} is not held")
        self._run(change)
        for client in self._clients:
            run_blocking(client._engine.renew_all)

    def _run[T](self, function: Callable[[], T]) -> T:
        async def call() -> T:
            return function()

        return run_blocking(call)
