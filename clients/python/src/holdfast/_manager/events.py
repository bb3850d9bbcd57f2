"""The inputs and outputs of the connection manager."""

from collections.abc import Sequence
from typing import Literal, NamedTuple

from .constants import NEVER

Kind = Literal["stream", "http", "probe"]
Failure = Literal["unreachable", "refused", "unauthenticated", "failed"]


class Options(NamedTuple):
    can_stream: bool
    can_fall_back: bool
    keeps_spare: bool
    seed: int
    is_ordered: bool = False


class NodeState(NamedTuple):
    node: str = ""
    leader: str = ""
    is_ready: bool = True
    idle_millis: int = NEVER


class Load(NamedTuple):
    """The `tick` event: a summary of the client's work, so that a single request costs no step."""

    sessions: int = 0
    waits: int = 0
    requests: int = 0
    renewals: int = 0
    acquires: int = 0
    has_progress: bool = False
    has_new_wait: bool = False
    oldest_millis: int = 0
    ttl_millis: int = NEVER
    lease_millis: int = NEVER
    deadline_millis: int = NEVER
    allowance_millis: int = 0
    undrained: Sequence[int] = ()


class Addresses(NamedTuple):
    addresses: Sequence[str]


class ConnectionEvent(NamedTuple):
    type: Literal["opened", "node", "closed", "pong", "failing", "outdated"]
    id: int
    state: NodeState = NodeState()
    failure: Failure = "failed"


Event = Load | Addresses | ConnectionEvent


class Action(NamedTuple):
    type: Literal["dial", "switch", "move", "resend", "renew", "ping", "drain", "close", "fallback"]
    id: int = 0
    address: str = ""
    kind: Kind | None = None
    age_millis: int = 0
