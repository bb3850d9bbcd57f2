"""Selects the address and the kind of each dial, and spaces the dials while handshakes are unfinished."""

from collections.abc import Sequence

from . import constants as c
from .events import Action, Failure, Kind, Options
from .records import Address, Connection


class Dialer:
    def __init__(self, options: Options, actions: list[Action]) -> None:
        self.addresses: list[Address] = []
        self.pending: list[Connection] = []
        """The unfinished dials, oldest first."""
        self.follow_up: Address | None = None
        """The address at which the current step has produced evidence about HTTP. Its next dial needs no delay."""
        self.last_dial_at = 0
        self._options = options
        self._actions = actions
        self._seed = options.seed
        self._jitter = self._last_id = self._uses = 0
        self._has_warned = False

    def random(self) -> int:
        """Returns a number from 0 to 999, from the MINSTD generator."""
        self._seed = self._seed * 48_271 % 2_147_483_647
        return self._seed % 1_000

    def set_addresses(self, names: Sequence[str]) -> None:
        known = {address.name: address for address in self.addresses}
        self.addresses = [known.get(name) or Address(name, self.random()) for name in names]

    def demote(self, address: Address) -> None:
        """Puts an address last in the order of selection."""
        address.used_at = self._uses = self._uses + 1

    def restore_order(self) -> None:
        """Called when an idle client disconnects. Otherwise, a periodic job would use its ordered addresses in turn."""
        if self._options.is_ordered:
            for address in self.addresses:
                address.used_at = 0

    @property
    def majority(self) -> int:
        """While a quorum works, one of this many addresses responds. Fewer unfinished dials indicate no overload."""
        return max(2, len(self.addresses) // 2 + 1)

    def next_dial_at(self, quick_dials: int, millis_min: int, millis_max: int) -> int:
        """When the unfinished dials allow another. The first `quick_dials` follow each other quickly."""
        regular = [dial for dial in self.pending if not dial.is_extra]
        if (count := len(regular)) == 0:
            return 0
        slow_millis = c.THIRD_DIAL_MILLIS if count == quick_dials else c.LATER_DIAL_MILLIS
        millis = c.clamp(c.SECOND_DIAL_MILLIS if count < quick_dials else slow_millis, millis_min, millis_max)
        return regular[-1].dialed_at + millis + millis * self._jitter // 2_000 if count < c.DIALS_MAX else c.NEVER

    def may_dial_early(self, now: int) -> bool:
        """Whether a stream may precede the next regular dial. Handshakes that have hung for long indicate overload."""
        ages = [now - dial.dialed_at for dial in self.pending if dial.kind == "stream"]
        return 0 < len(ages) <= self.majority and ages[0] < c.THIRD_DIAL_MILLIS and ages[-1] >= c.SECOND_DIAL_MILLIS

    def select(self, now: int, candidates: list[Address], avoided: list[Connection]) -> Address | None:
        """Selects the least recently used candidate, and prefers those without one of the avoided connections."""
        uses_http = not self._options.can_stream or any(now < address.http_until for address in self.addresses)
        is_ordered = self._options.is_ordered or uses_http
        in_use = {connection.address for connection in avoided}
        return min(candidates, key=lambda a: (a in in_use, a.used_at, 0 if is_ordered else a.rank), default=None)

    def kind_at(self, now: int, address: Address) -> Kind:
        """The kind of dial with which a client that has no working connection continues at this address."""
        if not self._options.can_stream or now < address.http_until:
            return "http"
        is_first_hanging = not address.has_streamed and any(dial.address is address for dial in self.pending)
        is_suspect = address.keeps_failing or is_first_hanging or len(self.pending) >= 2
        may_probe = self._options.can_fall_back and address.probe_id == 0 and not address.was_probed_last
        return "probe" if is_suspect and may_probe else "stream"

    def dial(self, now: int, address: Address, kind: Kind, *, is_extra: bool = False) -> None:
        self._last_id += 1
        self.pending.append(Connection(self._last_id, address, kind, now, is_extra=is_extra))
        self.last_dial_at = now
        self._jitter = self.random()
        self.demote(address)
        address.was_probed_last = kind == "probe"
        self._actions.append(Action("dial", self._last_id, address.name, kind))

    def opened(self, now: int, dial: Connection) -> None:
        address = dial.address
        self._remove(dial)
        dial.opened_at = now
        if dial.kind == "stream":
            address.has_streamed = True
        elif dial.kind == "probe" and address.probe_id == 0:
            address.probe_id, address.probe_millis = self._last_id, now - dial.dialed_at
            self.follow_up = address

    def closed(self, now: int, connection: Connection, failure: Failure, confirm_millis: int) -> None:
        """Records a failed dial, or the end of an open connection."""
        address = connection.address
        self._remove(connection)
        self.demote(address)
        if connection.kind != "stream" or connection.is_stable or not self._options.can_fall_back:
            return
        if address.record_failure(now, connection.id, failure, confirm_millis):
            self._fall_back(now, address, should_warn=failure != "unauthenticated")
            # Plain HTTP starts at the first address.
            if failure == "refused" and self.addresses and self.addresses[0].used_at == 0:
                address.used_at, self.follow_up = 0, self.addresses[0]

    def expire(self, now: int) -> None:
        """Ends the dials that have timed out, and selects HTTP where a handshake takes much longer than a probe."""
        for dial in self.pending:
            if now - dial.dialed_at >= c.DIAL_MILLIS_MAX:
                self.cancel(dial)
            elif dial.kind == "stream" and not dial.is_hung and dial.address.served_http_before(dial.id):
                dial.is_hung = now - dial.dialed_at >= c.STABLE_MILLIS + 4 * dial.address.probe_millis
                if dial.is_hung:
                    self._fall_back(now, dial.address, should_warn=True)

    def cancel(self, dial: Connection) -> None:
        self._remove(dial)
        self._actions.append(Action("close", dial.id))

    def _remove(self, dial: Connection) -> None:
        self.pending = [other for other in self.pending if other is not dial]

    def _fall_back(self, now: int, address: Address, should_warn: bool) -> None:
        address.use_http(now)
        self.follow_up = address
        if should_warn and not self._has_warned:
            self._has_warned = True
            self._actions.append(Action("fallback", address=address.name))
