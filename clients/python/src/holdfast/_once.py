"""The results of `once`, and the decision to complete a key, for the blocking API and the asyncio API."""

from dataclasses import dataclass
from datetime import UTC, datetime
from typing import ClassVar, Literal, Self

from ._errors import Aborted, Cancelled, CompletionUnconfirmed, HoldfastError, LockLost, Unavailable
from ._lock import BaseLock
from ._types import Json


@dataclass(frozen=True)
class Ran[T]:
    """This call has run the work, and the cluster has confirmed that the key is complete."""

    ran: ClassVar[Literal[True]] = True
    value: T
    """The result of the work."""
    token: int


@dataclass(frozen=True)
class AlreadyDone:
    """The work has not run, because another run has completed the key. The fields describe that run."""

    ran: ClassVar[Literal[False]] = False
    token: int
    label: str
    completed_at: datetime

    @classmethod
    def _parse(cls, json: Json) -> Self:
        return cls(json["token"], json["label"], datetime.fromtimestamp(json["completedAtMs"] / 1000, UTC))


class Completion[T]:
    """Work that has returned. Unless it was asked to stop, the release at the end of its block completes the key."""

    def __init__(self, lock: BaseLock, key: str, value: T, is_cancelled: bool) -> None:
        self._lock, self._key, self._value = lock, key, value
        self._stop = _find_stop(lock, is_cancelled)
        if self._stop is None:
            lock._session.complete_on_release()

    @property
    def is_pending(self) -> bool:
        return self._stop is None and self._lock._session.completion.value is None

    def result(self) -> Ran[T]:
        outcome = self._stop or self._lock._session.completion.value or Unavailable("the cluster has not confirmed it")
        if outcome is True:
            return Ran(self._value, self._lock.token)
        raise CompletionUnconfirmed(self._lock.name, self._key, self._lock.token, str(outcome)) from outcome


def _find_stop(lock: BaseLock, is_cancelled: bool) -> HoldfastError | None:
    """Returns the reason why work that has returned may be only half done."""
    try:
        lock.check()
    except (LockLost, Aborted) as error:
        return error
    if lock.notice is not None:
        return HoldfastError(f"{lock.notice.by} has requested the release of the lock")
    if lock._reentry is not None and lock._reentry.running != [lock]:
        return HoldfastError("a reentrant block of the work is still running")
    return Cancelled("the call was cancelled") if is_cancelled else None
