"""The options of an acquire, and their validation in the caller's thread."""

import math
from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING, Any, NamedTuple, Self, TypedDict

from ._errors import InvalidRequest
from ._types import Duration, Json, millis, seconds

if TYPE_CHECKING:
    from ._lock import BaseLock
else:  # Validation libraries resolve `LockOptions` at run time, and reject a class that they do not know.
    BaseLock = Any

_MIN_TTL = 0.001
"""No setting of the nodes allows a shorter TTL."""
_MAX_KEY_BYTES = 128


class LockOptions(TypedDict, total=False):
    """The keyword arguments of every method that acquires a lock."""

    ttl: Duration
    """How long the lock stays held after its holder crashes. Default: the client's `ttl`."""
    wait: Duration | None
    """How long to wait before raising `WaitTimeout`. 0 raises `LockHeld` at once, and None means no limit.

    Default: no limit. With `at_least`, it is 0, except for elections and semaphores, because a host that waited would
    repeat the job.
    """
    shared: bool
    """Hold the lock together with other readers."""
    permits: int
    """Make the lock a semaphore of this size. All clients must use the same size."""
    take: int
    """How many of the permits to take. Default: 1."""
    value: str
    """A string that other clients can read, such as the address of a leader."""
    lock_delay: Duration
    """How long the lock stays unavailable after its lease has expired."""
    at_least: Duration
    """Keep the lock taken for this long after the grant, even if the `with` block and the process end sooner.

    `release(keep=False)` frees the lock sooner. It must not exceed `max_hold`.
    """
    max_hold: Duration | None
    """Lose the lock after this long, even if it is renewed. Default: no limit."""
    progress: Duration | None
    """Renew the lock only while the work calls `beat()` at least this often. Default: always renew it."""
    holding: Sequence[BaseLock]
    """The locks held during the wait, for deadlock detection. Default: those of the enclosing blocks."""
    reentrant: bool
    """For `lock` and `job`: if a block of this client in the same thread or task holds the lock, run under its grant.

    It cannot be combined with `permits`, `at_least`, `progress`, `max_hold` or `lock_delay`.
    """


class Claim(NamedTuple):
    """A request for one or more locks. Durations are seconds, and infinite if they have no limit."""

    names: list[str]
    """In the order in which every client acquires them."""
    ttl: float
    wait: float
    at_least: float
    progress: float
    max_hold: float
    fields: Json

    @property
    def mode(self) -> str:
        return str(self.fields["mode"]) if self.fields.get("permits", 1) == 1 else "semaphore"

    @classmethod
    def parse(cls, names: Iterable[str], default_ttl: float, options: LockOptions) -> Self:
        if unknown := options.keys() - LockOptions.__annotations__.keys():
            raise TypeError(f"unknown lock option: {', '.join(sorted(unknown))}")
        ttl = _positive("ttl", options.get("ttl", default_ttl))
        if ttl < _MIN_TTL:
            detail = f"ttl is in seconds, and {ttl} is less than a millisecond"
            raise InvalidRequest({"type": "/problems/invalid-request", "status": 400, "detail": detail})
        for option, count in ("permits", options.get("permits", 1)), ("take", options.get("take", 1)):
            if count < 1:  # The API would treat 0 as absent.
                raise ValueError(f"{option} must be at least 1, got {count}")
        at_least = seconds("at_least", options.get("at_least", 0))
        wait = options.get("wait", 0 if at_least and options.get("permits", 1) == 1 else None)
        progress, max_hold = options.get("progress"), options.get("max_hold")
        fields = {
            "mode": "shared" if options.get("shared") else "exclusive",
            "lockDelayMs": millis(seconds("lock_delay", options.get("lock_delay", 0))),
            **({} if max_hold is None else {"maxHoldMs": millis(_positive("max_hold", max_hold))}),
            **{key: value for key, value in options.items() if key in ("permits", "take", "value")},
        }
        claim = cls(
            names=in_lock_order(names),
            ttl=ttl,
            wait=math.inf if wait is None else seconds("wait", wait),
            at_least=at_least,
            progress=math.inf if progress is None else _positive("progress", progress),
            max_hold=math.inf if max_hold is None else seconds("max_hold", max_hold),
            fields=fields,
        )
        if options.get("reentrant") and (conflict := claim._conflict_with_reentry()):
            raise ValueError(f"reentrant cannot be combined with {conflict}, which an inner block could not apply")
        if claim.at_least > claim.max_hold:
            raise ValueError(
                f"the minimum hold (at_least={claim.at_least:g}) exceeds the maximum hold (max_hold={claim.max_hold:g})"
            )
        return claim

    def with_run_key(self, key: str) -> Self:
        return self._replace(fields={**self.fields, "runKey": key})

    def _conflict_with_reentry(self) -> str | None:
        is_set = {
            "permits": self.mode == "semaphore",
            "at_least": self.at_least > 0,
            "progress": self.progress < math.inf,
            "max_hold": self.max_hold < math.inf,
            "lock_delay": self.fields["lockDelayMs"] > 0,
        }
        return next(filter(is_set.get, is_set), None)


def reject_reentrant(method: str, options: LockOptions) -> None:
    if options.get("reentrant"):
        raise ValueError(f"{method}() does not support reentrant; use lock() or job()")


def check_run_key(key: str, options: LockOptions) -> None:
    if not isinstance(key, str):
        raise TypeError(f"the key must be a string, not {type(key).__name__}")
    if not 1 <= len(key.encode()) <= _MAX_KEY_BYTES:
        raise ValueError(f"the key must have 1 to {_MAX_KEY_BYTES} bytes of UTF-8")
    is_set = {
        "shared": options.get("shared"),
        "permits": options.get("permits", 1) > 1,
        "take": options.get("take", 1) > 1,
        "reentrant": options.get("reentrant"),
        "at_least": options.get("at_least"),
    }
    if conflict := next(filter(is_set.get, is_set), None):
        raise ValueError(f"once() does not support {conflict}")


def for_election(options: LockOptions) -> LockOptions:
    """A candidate waits for its term, even with a minimum hold."""
    reject_reentrant("lead", options)
    return {"wait": None, **options} if "at_least" in options else options


def in_lock_order(names: Iterable[str]) -> list[str]:
    """Removes duplicates, and sorts by UTF-16 code units, as JavaScript does."""
    return sorted(set(names), key=lambda name: str(name).encode("utf-16-be", "surrogatepass"))


def _positive(name: str, duration: Duration) -> float:
    if (value := seconds(name, duration)) == 0:
        raise ValueError(f"{name} must be positive")
    return value
