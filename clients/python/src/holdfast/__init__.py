"""Client for the Holdfast distributed lock service.

::

    with Client(["http://127.0.0.1:8081", "http://127.0.0.1:8082"]) as client:
        with client.lock("invoices", ttl=15, wait=5) as lock:
            send_invoices(lock.token)
            lock.check()  # raises LockLost

`AsyncClient` has the same API for asyncio. `holdfast.testing` has an in-memory cluster for your tests.
"""

from ._async import AsyncClient, AsyncLock
from ._block import current_lock
from ._claim import LockOptions
from ._errors import (
    Aborted,
    Cancelled,
    ClientClosed,
    CompletionUnconfirmed,
    ConfigError,
    Deadlock,
    Forbidden,
    HoldfastError,
    InvalidRequest,
    LockHeld,
    LockLost,
    ModeConflict,
    NodeTooOld,
    Overloaded,
    Rejected,
    Unauthenticated,
    Unavailable,
    WaitTimeout,
)
from ._once import AlreadyDone, Ran
from ._sync import Client, Lock
from ._types import Diagnosis, Holder, LockEvent, LossReason, Notice

__all__ = [
    "Aborted",
    "AlreadyDone",
    "AsyncClient",
    "AsyncLock",
    "Cancelled",
    "Client",
    "ClientClosed",
    "CompletionUnconfirmed",
    "ConfigError",
    "Deadlock",
    "Diagnosis",
    "Forbidden",
    "Holder",
    "HoldfastError",
    "InvalidRequest",
    "Lock",
    "LockEvent",
    "LockHeld",
    "LockLost",
    "LockOptions",
    "LossReason",
    "ModeConflict",
    "NodeTooOld",
    "Notice",
    "Overloaded",
    "Ran",
    "Rejected",
    "Unauthenticated",
    "Unavailable",
    "WaitTimeout",
    "current_lock",
]
