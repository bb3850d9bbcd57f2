"""What the connection manager knows about an address, a connection, and a reason to dial."""

from dataclasses import dataclass, field

from . import constants as c
from .constants import NEVER, clamp
from .events import Failure, Kind, NodeState

_DOUBLINGS_MAX = 10


@dataclass(eq=False)
class Address:
    name: str
    rank: int
    """A random sort key, which spreads clients over the nodes."""
    node: str = ""
    """The node that the address reached last."""
    used_at: int = 0
    """Orders the addresses by their last dial or failure; 0 if there was none."""
    has_streamed: bool = False
    http_until: int = -NEVER
    probe_id: int = 0
    """The ID of the probe that succeeded while streams were failing, or 0."""
    probe_millis: int = 0
    was_probed_last: bool = False
    _failures: int = 0
    _failing_since: int = NEVER

    @property
    def keeps_failing(self) -> bool:
        return self._failures >= (2 if self.has_streamed else 1)

    def clear_evidence(self) -> None:
        self._failures = self.probe_id = 0
        self._failing_since, self.http_until = NEVER, -NEVER

    def served_http_before(self, id: int) -> bool:
        """Whether a probe succeeded before this dial began. An earlier dial may have failed because of an outage."""
        return 0 < self.probe_id < id

    def record_failure(self, now: int, id: int, failure: Failure, confirm_millis: int) -> bool:
        """Records the failure of a stream, and returns whether the address must now use HTTP."""
        if failure == "unreachable":
            self.clear_evidence()
            return False
        if failure == "unauthenticated":  # Over HTTP, each request receives the node's own rejection.
            return True
        self._failures += 1
        self._failing_since = min(self._failing_since, now)
        if not self.has_streamed:
            return failure == "refused" or self.served_http_before(id)
        return self.served_http_before(id) and now - self._failing_since >= confirm_millis

    def use_http(self, now: int) -> None:
        """Selects HTTP for twice as long as streams have been failing, so that a brief refusal has a brief effect."""
        self.http_until = now + clamp(2 * (now - self._failing_since), c.STABLE_MILLIS, c.HTTP_MILLIS_MAX)


@dataclass(eq=False)
class Connection:
    id: int
    address: Address
    kind: Kind
    dialed_at: int
    state: NodeState = field(default_factory=NodeState)
    opened_at: int = NEVER
    responded_at: int = -NEVER
    response_millis: int = 0
    """A moving average of the response time while the connection was active."""
    measured_at: int = -NEVER
    pinged_at: int = -NEVER
    awaits_pong: bool = False
    pong_millis: int = 0
    """How long the latest pong took."""
    failed_at: int = -NEVER
    is_stable: bool = False
    """Whether the stream has been open for a while, and has responded to a request."""
    is_outdated: bool = False
    is_drained: bool = True
    is_hung: bool = False
    """Whether the dial has hung for long enough to select HTTP."""
    is_extra: bool = False
    """An extra dial delays no other dial."""

    def record_response(self, now: int, millis: int) -> None:
        # A single stall must not dominate the average.
        self.response_millis = (3 * self.usual_millis(now) + min(millis, c.BUSY_TIMEOUT_MILLIS)) // 4
        self.responded_at = self.measured_at = now

    def usual_millis(self, now: int) -> int:
        """An old average expires, so that a client on a slow node tries its spare again."""
        return self.response_millis if now - self.measured_at < c.BACKOFF_MILLIS_MAX else 0

    def reaches(self, node: str) -> bool:
        return node != "" and node in (self.state.node, self.address.name)


@dataclass
class Backoff:
    attempts: int = 0
    since: int = -NEVER
    jitter: int = 0
    _needed_at: int = -NEVER

    def update(self, now: int, is_needed: bool, reset_millis: int = c.BACKOFF_RESET_MILLIS) -> None:
        """Resets the backoff once its reason has been absent for a while, so a recurring reason keeps backing off."""
        if is_needed:
            self._needed_at = now
        elif now - self._needed_at >= reset_millis:
            self.attempts = 0

    def update_deferred(self, now: int, is_needed: bool) -> None:
        """Like `update`, for a reason that is not urgent: the delay begins when the reason arises."""
        self.update(now, is_needed)
        self.since = min(self.since, now) if is_needed else NEVER

    def record(self, now: int, jitter: int) -> None:
        self.attempts += 1
        self.since, self.jitter = now, jitter

    def delay(self, free: int, first_millis: int, millis_max: int = c.BACKOFF_MILLIS_MAX) -> int:
        """No delay for the first `free` attempts. Then a doubling delay, of which jitter removes up to a third."""
        if self.attempts < free:
            return 0
        millis = min(millis_max, first_millis << min(self.attempts - free, _DOUBLINGS_MAX))
        return millis - millis * self.jitter // 3_000
