"""The exceptions of this package. They can be pickled, which `multiprocessing` requires."""

from ._types import Diagnosis, Holder, Json, LossReason, quote


class HoldfastError(Exception):
    """Base class of all exceptions in this package."""


class ConfigError(HoldfastError, ValueError):
    """A node URL, the access key, the identity token or the CA file is invalid."""


class ClientClosed(HoldfastError):
    """The client was closed before the lock was granted."""


class Cancelled(HoldfastError):
    """The `cancel` event was set before the lock was granted."""


class Aborted(HoldfastError):
    """`abort` was called, or a partition must move. Stop the work. Its lock stays held until the block ends."""

    def __str__(self) -> str:
        return "the client was aborted"


class Unavailable(HoldfastError):
    """No node gave a definite response in time, so the outcome is unknown.

    The caller does not hold the lock. If the cluster granted it anyway, the client releases it or lets it expire.
    """


class LockLost(HoldfastError):
    """The lock is no longer held. Stop the work that it protects."""

    diagnosis: Diagnosis | None = None
    """Why the lock was lost. None after a release, after `close` and in a forked process."""

    def __init__(self, name: str, token: int, reason: LossReason) -> None:
        super().__init__(name, token, reason)
        self.name = name
        self.token = token
        self.reason = reason

    def __str__(self) -> str:
        if self.diagnosis is not None:
            return f"Lost {quote(self.name)} (token {self.token}): {self.diagnosis.detail}."
        return f"lock {self.name!r} (token {self.token}) is no longer held: {self.reason}"


class CompletionUnconfirmed(HoldfastError):
    """The work of `once` has returned, but its key may not be complete, so another host may repeat the work.

    Either the work was asked to stop before it returned, or the cluster has not confirmed the completion. `__cause__`
    is the reason.
    """

    def __init__(self, name: str, key: str, token: int, detail: str) -> None:
        super().__init__(name, key, token, detail)
        self.name = name
        self.key = key
        self.token = token

    def __str__(self) -> str:
        return f"the work under lock {self.name!r} has run, but key {self.key!r} may not be complete: {self.args[3]}"


class Rejected(HoldfastError):
    """The cluster rejected the request, which had no effect. `problem` is the RFC 9457 response."""

    def __init__(self, problem: Json) -> None:
        super().__init__(problem)
        self.problem = problem

    @property
    def type(self) -> str:
        """The problem type, such as ``lock-held``."""
        return str(self.problem["type"]).rpartition("/")[2]

    def __str__(self) -> str:
        return str(self.problem.get("detail", self.type))


class LockHeld(Rejected):
    """The lock is not available, and `wait` was 0."""

    @property
    def holders(self) -> list[Holder]:
        return [Holder._parse(holder) for holder in self.problem["holders"]]

    def __str__(self) -> str:
        labels = ", ".join(holder.label for holder in self.holders)
        return f"the lock is held by {labels}" if labels else super().__str__()


class WaitTimeout(Rejected):
    """The lock was not granted within `wait`. The request has left the queue."""

    _can_reenter = False

    @property
    def circle(self) -> list[Json]:
        """The wait-for cycle if the wait ended early because of a deadlock, and otherwise empty. See `Deadlock`."""
        return list(self.problem.get("circle", []))

    def __str__(self) -> str:
        return _deadlock(self) if self.circle else f"{_lock(self.problem)} was not granted in time"


class Deadlock(Rejected):
    """The holders of the lock are waiting for locks that the caller holds. The request has left the queue."""

    _can_reenter = False

    @property
    def circle(self) -> list[Json]:
        """The `name`, `label` and `token` of each lock in the wait-for cycle."""
        return list(self.problem["circle"])

    def __str__(self) -> str:
        return _deadlock(self)

    def _as_timeout(self) -> WaitTimeout:
        timeout = WaitTimeout({**self.problem, "type": "/problems/wait-timeout"})
        timeout._can_reenter = self._can_reenter
        return timeout


class Overloaded(Rejected, Unavailable):
    """A limit of the account or the cluster was reached, and still applied at the deadline.

    It is also an `Unavailable`, so a handler that retries later covers both. To distinguish them, catch this one first.
    """


class ModeConflict(Rejected):
    """The lock is in use with a different number of permits."""


class InvalidRequest(Rejected):
    """The lock name or an option is outside the limits of the cluster."""


class NodeTooOld(Rejected):
    """A node runs a release that is too old for this client or for an option."""


class Unauthenticated(Rejected):
    """The access key or identity token is missing, invalid, expired or revoked."""


class Forbidden(Rejected):
    """The account lacks a permission."""


class SessionExpired(Rejected):
    """The session has ended. The client handles this error internally."""


class KeyCompleted(Rejected):
    """The lock has completed the run key. `once` turns this error into its result."""


_BY_TYPE: dict[str, type[Rejected]] = {
    "/problems/lock-held": LockHeld,
    "/problems/wait-timeout": WaitTimeout,
    "/problems/deadlock": Deadlock,
    "/problems/mode-conflict": ModeConflict,
    "/problems/invalid-request": InvalidRequest,
    "/problems/node-too-old": NodeTooOld,
    "/problems/unauthenticated": Unauthenticated,
    "/problems/forbidden": Forbidden,
    "/problems/session-expired": SessionExpired,
    "/problems/already-done": KeyCompleted,
    "/problems/overloaded": Overloaded,
}


def rejection(problem: Json) -> Rejected:
    return _BY_TYPE.get(problem["type"], Rejected)(problem)


def _lock(problem: Json) -> str:
    return f"lock {problem['name']!r}" if "name" in problem else "the lock"


def _deadlock(error: Deadlock | WaitTimeout) -> str:
    steps = (f"{s['label']} {'holds' if s['token'] else 'waits for'} {s['name']!r}" for s in error.circle)
    hint = "; the caller holds this lock itself: to enter it again, pass reentrant=True to lock() or job()"
    return f"waiting for {_lock(error.problem)} would deadlock: {', '.join(steps)}{hint if error._can_reenter else ''}"
