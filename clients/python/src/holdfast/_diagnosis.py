"""Explains a lost lock from what the client has observed. It needs no I/O and no mutex, so any thread can do it."""

import math
from collections.abc import Mapping, Sequence
from typing import Literal, NamedTuple

from ._manager.events import NodeState
from ._runtime import now
from ._transport import CredentialsRejected, Node, NoResponse, Response
from ._types import Diagnosis, Json, LossReason, quote

_MIN_PAUSE, _MAX_PAUSES = 0.25, 8
_MAX_LISTED = 5


class Failure(NamedTuple):
    kind: Literal["credentials", "no-leader", "unreachable", "slow"]
    text: str


_NO_RESPONSE = Failure("unreachable", "no response")


class Window(NamedTuple):
    """The observations since the start of a lease."""

    length: float
    pause: float
    failures: Mapping[str, Failure]
    has_stream: bool
    silence: float = 0
    """For how long the client has run without a message from any node."""
    silent: Sequence[str] = ()
    """The addresses that it has dialed or sent to since the last message, unless they have a failure."""


class Observations:
    """Only the I/O loop records, and any thread can call `window`."""

    def __init__(self) -> None:
        self._tick_due_at = math.inf
        self.streams: dict[int, NodeState] = {}
        self.node_ids: dict[Node, str] = {}
        self._pauses: list[tuple[float, float]] = []
        self._failures: dict[Node, tuple[float, Failure]] = {}
        self._message_at = -math.inf
        self._unanswered: set[Node] = set()

    def expect_tick(self, due_at: float) -> None:
        """Replaces the tick that was due next. If that tick is late, the process was paused."""
        if now() - self._tick_due_at >= _MIN_PAUSE:
            self._pauses = [*self._pauses, (self._tick_due_at, now())][-_MAX_PAUSES:]
        self._tick_due_at = due_at

    def record(self, node: Node, error: Response | NoResponse) -> None:
        self._failures[node] = now(), _classify(error)

    def record_sent(self, node: Node) -> None:
        self._unanswered.add(node)

    def record_message(self) -> None:
        self._message_at = now()
        self._unanswered.clear()

    def retain(self, nodes: list[Node]) -> None:
        self.node_ids = {node: name for node, name in self.node_ids.items() if node in nodes}
        self._unanswered.intersection_update(nodes)
        self._failures = {node: failure for node, failure in self._failures.items() if node in nodes}

    def window(self, start: float, end: float) -> Window:
        # After a pause, the holder may notice the loss before the I/O loop has recorded its late tick.
        overdue = {due_at: end} if end - (due_at := self._tick_due_at) >= _MIN_PAUSE else {}
        pause = sum(max(0, to - max(since, start)) for since, to in (overdue | dict(self._pauses)).items())
        failed = {node: failure for node, (at, failure) in self._failures.copy().items() if at >= start}
        failures = {self._name(node): failure for node, failure in failed.items()}
        streams = self.streams.copy().values()
        for node in [state.node for state in streams if not state.leader]:
            if node not in failures or failures[node].kind != "credentials":
                failures[node] = Failure("no-leader", "no-leader")
        silent = [str(node.address) for node in self._unanswered.copy() if node not in failed]
        return Window(end - start, pause, failures, bool(streams), end - self._message_at - pause, silent)

    def _name(self, node: Node) -> str:
        return self.node_ids.get(node) or str(node.address)


def _classify(error: Response | NoResponse) -> Failure:
    if isinstance(error, NoResponse):
        return Failure("credentials" if isinstance(error, CredentialsRejected) else "unreachable", str(error))
    if not error.is_problem:
        return Failure("unreachable", error.summary)
    problem = error.body["type"].rpartition("/")[2]
    if error.status in (401, 403):
        return Failure("credentials", problem)
    return Failure("no-leader" if problem == "no-leader" else "slow", problem)


class Loss(NamedTuple):
    """The facts of one lock."""

    reason: LossReason
    ttl: float
    max_hold: float = math.inf
    progress: float = math.inf
    is_renewing: bool = False
    force_release: Json | None = None
    """The `by` and the `reason` of the force-release that has ended the lock, if they are known."""


def diagnose(loss: Loss, window: Window) -> Diagnosis:
    if loss.reason is LossReason.EXPIRED and window.silence >= loss.ttl / 2:  # A silent stream counts as closed.
        silent = dict.fromkeys(window.silent, _NO_RESPONSE)
        window = window._replace(failures={**silent, **window.failures}, has_stream=False)
    failures = {name: failure.text for name, failure in sorted(window.failures.items())}
    by, reason = ((loss.force_release or {}).get(name) or None for name in ("by", "reason"))
    if loss.reason is LossReason.FREED or loss.force_release:
        cause = "force-released"
        detail = cause + (f" by {quote(by)}" if by else "") + (f": {quote(reason)}" if reason else "")
    else:
        cause, detail = _explain(loss, window, _list(failures))
    return Diagnosis(cause, detail, window.length, window.pause, failures, by, reason)


def _explain(loss: Loss, window: Window, listed: str) -> tuple[str, str]:
    kinds = {failure.kind for failure in window.failures.values()}
    no_renewal = f"no renewal succeeded for {_duration(window.length)}"
    if loss.reason is LossReason.MAX_HOLD:
        return "max-hold", f"it reached its maximum hold of {_duration(loss.max_hold)}"
    if window.pause >= loss.ttl / 2:
        pause, ttl = _duration(window.pause), _duration(loss.ttl)
        return "paused", f"this process was paused or blocked for {pause}, and the TTL is {ttl}"
    if loss.reason is LossReason.NO_PROGRESS:
        return "no-progress", f"its work reported no progress within {_duration(loss.progress)}"
    if "credentials" in kinds:
        return "credentials", f"the client's credentials were rejected{listed}"
    if loss.reason is LossReason.SESSION_ENDED:
        return "unknown", "the cluster ended its session, and the cause is unknown"
    if "no-leader" in kinds:
        return "no-leader", f"{no_renewal}, and a node reported that it had no leader{listed}"
    if kinds == {"unreachable"} and not window.has_stream:
        return "unreachable", f"{no_renewal}, and no node was reachable{listed}"
    if loss.is_renewing or kinds:
        return "slow", f"{no_renewal}, because responses were late or missing{listed}"
    return "unknown", f"{no_renewal}, and the cause is unknown"


def _list(failures: dict[str, str]) -> str:
    by_text: dict[str, list[str]] = {}
    for name, text in list(failures.items())[:_MAX_LISTED]:
        by_text.setdefault(text, []).append(name)
    groups = "; ".join(f"{', '.join(names)}: {text}" for text, names in by_text.items())
    return f" ({groups})" if groups else ""


def _duration(seconds: float) -> str:
    return f"{seconds:.1f}".removesuffix(".0") + " s"
