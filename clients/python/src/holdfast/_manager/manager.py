"""Decides which connection carries a client's requests, and when to dial.

It is a deterministic state machine without I/O, clocks or timers: `step` maps an event to actions, which the driver
performs. The clients of all languages replay the transcripts in `clients/transcripts`.
"""

from typing import Literal

from . import constants as c
from .constants import NEVER, clamp
from .dialer import Dialer
from .events import Action, Addresses, ConnectionEvent, Event, Failure, Load, NodeState, Options
from .records import Address, Backoff, Connection

_SLOW, _NOT_READY, _SILENT = 1, 2, 4
"""The faults of a connection. Their sum orders connections from best to worst."""


class ConnectionManager:
    def __init__(self, options: Options) -> None:
        self.tick_millis = NEVER
        """The interval at which the manager needs ticks."""
        self._options = options
        self._actions: list[Action] = []
        self._dialer = Dialer(options, self._actions)
        self._connecting, self._replacing, self._rerouting, self._following = Backoff(), Backoff(), Backoff(), Backoff()
        self._searching, self._upgrading = Backoff(), Backoff()
        self._searching.jitter = self._upgrading.jitter = self._dialer.random()
        self._active: Connection | None = None
        self._spare: Connection | None = None
        self._load = Load()
        self._is_renewing_in_bulk = False
        self._was_broken = False
        """Whether the last switch left a connection whose pong took longer than a whole handshake."""
        self._leader = ""
        self._followed = ""
        """The leader at the latest acquire."""
        self._was_repeated = False
        """Whether the latest acquire came within `REPEAT_MILLIS` of the one before."""
        self._now = 0
        """The manager's time excludes pauses of the process, which would otherwise look like a slow node."""
        self._stalled_millis = 0
        """How long the active connection has left a request unanswered."""
        self._handshake_millis = 0
        """The duration of the handshake with which the client last connected."""
        self._ticked_at = self._activity = self._raised_timeout_millis = self._raised_at = 0
        self._used_at = self._acquired_at = self._switched_at = self._resent_at = self._new_wait_at = -NEVER
        self._late_since = self._late_at = -NEVER  # The first and the latest tick of a period with late responses.
        self._failed_over_at = -NEVER
        self._stepped_at = self._faulty_since = self._unconfirmed_since = NEVER

    @property
    def request_tick_millis(self) -> int:
        """The interval of ticks while a request is pending."""
        return c.BUSY_TICK_MILLIS if self._is_busy else c.TICK_MILLIS

    @property
    def is_repeating(self) -> bool:
        """Whether the client takes locks repeatedly, so that another acquire is likely."""
        return self._was_repeated and self._now - self._acquired_at < c.REPEAT_MILLIS

    @property
    def hang_millis(self) -> int:
        """The age at which an unfinished dial counts as hanging. It is short if a caller's deadline is near."""
        return c.TIMEOUT_MILLIS if self._load.deadline_millis < 2 * c.THIRD_DIAL_MILLIS else c.THIRD_DIAL_MILLIS

    def step(self, time: int, event: Event) -> list[Action]:
        """`time` is a monotonic clock in whole milliseconds."""
        if time - self._stepped_at >= c.BACKOFF_RESET_MILLIS:
            self._reset_failover()
        self._now += clamp(time - self._stepped_at, 0, self.tick_millis + c.TICK_MILLIS)
        self._stepped_at = time
        self._actions.clear()
        self._dialer.follow_up = None
        if isinstance(event, Load):
            self._tick(event)
        elif isinstance(event, Addresses):
            self._dialer.set_addresses(event.addresses)
        elif connection := next((each for each in self._all if each.id == event.id), None):
            self._apply(connection, event)
        self._dialer.expire(self._now)
        for connection in self._open:
            self._monitor(connection)
        self._select_active()
        self._retry()
        self._close_surplus()
        self._dial()
        self.tick_millis = self._next_tick_millis
        return self._actions.copy()

    # Events

    def _apply(self, connection: Connection, event: ConnectionEvent) -> None:
        match event.type:
            case "opened":
                self._opened(connection, event.state)
            case "node":
                connection.state = event.state
            case "closed":
                self._closed(connection, event.failure)
            # An election fails the renewals of every client, and must not move them all.
            case "failing" if connection.kind == "http" or self._has_caller:
                connection.failed_at = self._now
            case "outdated":
                connection.is_outdated = True
            case "pong":
                connection.awaits_pong, connection.responded_at = False, self._now
                connection.pong_millis = self._now - connection.pinged_at

    def _tick(self, load: Load) -> None:
        now, elapsed = self._now, self._now - self._ticked_at
        # A wait that is only resent keeps its age.
        if load.waits > self._load.waits or (load.has_new_wait and load.has_progress):
            self._new_wait_at = now
        self._ticked_at, self._load = now, load
        self._is_renewing_in_bulk = load.renewals >= (1 if self._is_renewing_in_bulk else c.BULK_RENEWALS)
        if load.has_progress and self._active is not None:
            self._active.record_response(now, self._stalled_millis)
        # A lease also runs out while the process is paused, so a lease at risk gets no allowance for a late tick.
        is_lease_at_risk = load.lease_millis < load.ttl_millis // 3
        counted = elapsed if is_lease_at_risk else min(elapsed, self.request_tick_millis + c.BUSY_TICK_MILLIS)
        self._stalled_millis = min(load.oldest_millis, self._stalled_millis + counted)
        if self._stalled_millis > c.TIMEOUT_MILLIS:
            if now - self._late_at >= c.BACKOFF_RESET_MILLIS:
                self._late_since = now
            self._late_at = now
        gain = c.ACTIVITY_MILLIS if load.has_progress else 0
        self._activity = min(max(self._activity - elapsed, 0) + gain, c.ACTIVITY_MILLIS_MAX)
        if self._has_work or load.has_progress:
            self._used_at = now
        if load.acquires > 0:
            self._was_repeated = load.acquires > 1 or now - self._acquired_at < c.REPEAT_MILLIS
            self._acquired_at, self._followed = now, self._active.state.leader if self._active else ""
        if load.has_progress or load.waits == 0:
            self._unconfirmed_since = NEVER
        if load.has_new_wait and load.waits > 0:
            self._unconfirmed_since = min(self._unconfirmed_since, now)
        if self._spare is not None:
            self._spare.is_drained = self._spare.id not in load.undrained

    def _opened(self, opened: Connection, state: NodeState) -> None:
        """A new connection starts as the spare."""
        self._dialer.opened(self._now, opened)
        if opened.kind == "probe":
            return
        # A dial for the leader that identifies the node of an address narrows the search, so the next has no delay.
        is_discovery = opened.address.node == "" and state.node != ""
        if is_discovery and opened.dialed_at == self._following.since:
            self._following.since = -NEVER
        opened.state, opened.address.node = state, state.node
        if self._active is None:  # A slow handshake predicts slow responses.
            self._handshake_millis = self._now - opened.dialed_at
            self._raise_timeout(self._handshake_millis)
        is_worse = self._spare is not None and self._faults_of(opened) > self._faults_of(self._spare)
        if is_worse or self._is_redundant(opened):
            self._discard(opened)
            return
        if self._spare is not None:
            self._discard(self._spare)
        self._spare = opened

    def _closed(self, connection: Connection, failure: Failure) -> None:
        if connection is self._active and self._has_work:
            self._failed_over_at = self._now
        self._forget(connection)
        self._dialer.closed(self._now, connection, failure, min(c.FALLBACK_MILLIS, self._load.lease_millis // 2))
        if failure == "failed" and not self._has_work:  # A node closes a stream that stays idle.
            self._dialer.restore_order()

    # Derived state

    @property
    def _open(self) -> list[Connection]:
        return [connection for connection in (self._active, self._spare) if connection is not None]

    @property
    def _all(self) -> list[Connection]:
        return self._open + self._dialer.pending

    @property
    def _has_work(self) -> bool:
        return self._load.sessions + self._load.waits + self._load.requests > 0

    @property
    def _is_busy(self) -> bool:
        return self._activity >= c.BUSY_MILLIS

    @property
    def _loaded_at(self) -> int:
        """When a late response last indicated an overload. A delay that persists is the client's usual one."""
        return self._late_at if not self._is_busy and self._now - self._late_since < c.BACKOFF_MILLIS_MAX else -NEVER

    @property
    def _has_caller(self) -> bool:
        """Whether the application awaits a response. Otherwise only the leases limit how long a response may take."""
        return self._load.requests > self._load.renewals or self._load.waits > 0 or self._is_busy

    def _scaled(self, millis: int, ttl_divisor: int) -> int:
        """Limits a timeout to a fraction of the TTL. Adds the time to resend all requests, and the allowance."""
        load, is_http = self._load, self._active is not None and self._active.kind == "http"
        millis_max, backlog_max = min(c.TIMEOUT_MILLIS_MAX, load.ttl_millis // ttl_divisor), load.ttl_millis // 6
        backlog = load.requests + load.waits * (c.HTTP_WAIT_MILLIS if is_http else 1)
        # A lease must leave time to try further nodes.
        extra_millis = min(backlog, backlog_max) + min(load.allowance_millis, load.lease_millis // 2)
        return min(min(millis, millis_max) + extra_millis, millis_max + backlog_max)

    @property
    def _decayed_timeout_millis(self) -> int:
        return self._raised_timeout_millis >> ((self._now - self._raised_at) // c.TIMEOUT_HALF_LIFE_MILLIS)

    @property
    def _is_on_leader(self) -> bool:
        """Whether the spare would only forward requests to the active node."""
        return self._active is not None and self._spare is not None and self._active.reaches(self._spare.state.leader)

    @property
    def _busy_timeout_millis(self) -> int:
        """If both nodes usually respond slowly, the cluster is loaded, and a switch would only add to the load."""
        # Trying the spare is cheap for a single call, but not for many.
        if self._is_on_leader and self._load.requests - self._load.renewals + self._load.waits > 1:
            return c.TIMEOUT_MILLIS
        active, spare = self._active, self._spare
        usual_millis = min(active.usual_millis(self._now), spare.usual_millis(self._now)) if active and spare else 0
        return clamp(8 * usual_millis, c.BUSY_TIMEOUT_MILLIS, c.TIMEOUT_MILLIS)

    @property
    def _base_timeout_millis(self) -> int:
        return max(self._busy_timeout_millis if self._is_busy else c.TIMEOUT_MILLIS, self._decayed_timeout_millis)

    @property
    def _renewal_millis(self) -> int:
        """Duplicates would slow an overloaded cluster further, so renewals alone may use much of a lease."""
        load = self._load
        # A node that still responds is probably loaded, and must not lose all of its long waiters at once.
        quiet_millis = self._now - self._active.responded_at if self._active else NEVER
        waiter_millis = self._wait_delay_millis if quiet_millis < self._stalled_millis + c.PING_MILLIS else 0
        millis_max = c.RENEWAL_MILLIS_MAX if load.waits == 0 or self._is_renewing_in_bulk else waiter_millis
        return min(load.lease_millis // 2, millis_max) if load.requests == load.renewals > 0 else 0

    @property
    def _wait_delay_millis(self) -> int:
        """The acceptable delay for waiters, which grows with the age of the newest wait."""
        return min((self._now - self._new_wait_at) // 4, c.WAIT_PING_MILLIS_MAX)

    @property
    def _repeated_ping_millis(self) -> int:
        """Frequent pings from a whole fleet would keep an overloaded node from ever catching up."""
        return clamp(self._load.oldest_millis, c.PING_MILLIS, self._scaled(NEVER, 4))

    @property
    def _timeout_millis(self) -> int:
        return max(self._renewal_millis, self._scaled(self._base_timeout_millis if self._has_caller else NEVER, 6))

    @property
    def _http_delay_millis(self) -> int:
        """Over HTTP, each resent request opens a socket, which can sustain the slowness that caused the resend."""
        is_http = self._active is not None and self._active.kind == "http"
        return c.HTTP_REPLACE_MILLIS if is_http and self._replacing.attempts >= c.QUICK_DIALS_MAX else 0

    def _raise_timeout(self, millis: int) -> None:
        self._raised_timeout_millis = clamp(millis, self._decayed_timeout_millis, c.TIMEOUT_MILLIS_MAX)
        self._raised_at = self._now

    def _reset_failover(self) -> None:
        """Follows a broken connection or a long pause. Neither is evidence of load."""
        self._raised_timeout_millis = self._replacing.attempts = 0
        self._was_broken = False

    def _tolerates_delay(self, active: Connection) -> bool:
        """After a failover, a late response probably indicates load, to which a switch would add."""
        is_holder = active.kind == "stream" and self._load.sessions > 0 and not self._is_busy
        has_failed_over = self._now - self._failed_over_at < c.BACKOFF_MILLIS_MAX
        # A load balancer can select the same node again, so the lease must leave time for several dials.
        dials_millis, ttl_millis = 3 * c.DIALS_MAX * c.SECOND_DIAL_MILLIS // 2, self._load.ttl_millis
        has_reserve = self._load.lease_millis >= clamp(dials_millis, ttl_millis // 5, ttl_millis // 3)
        # The limit leaves time for a switch before a call's deadline, and before the cluster expires a session.
        return is_holder and has_failed_over and has_reserve and 2 * self._stalled_millis <= 3 * self._scaled(NEVER, 3)

    def _is_overdue(self, active: Connection) -> bool:
        """A leader that completes other requests over a working link is loaded, and a switch would add to its load."""
        pong_millis = self._now - active.pinged_at if active.awaits_pong else active.pong_millis
        may_wait = self._is_on_leader and self._load.lease_millis >= self._load.ttl_millis // 6
        quiet_millis = max(self._now - active.measured_at, pong_millis) if may_wait else NEVER
        return not self._tolerates_delay(active) and min(self._stalled_millis, quiet_millis) > self._timeout_millis

    def _is_in_doubt(self, active: Connection) -> bool:
        """Whether a response is so late that pings must show which connections work at all, before a switch is due."""
        is_postponed = self._tolerates_delay(active) and self._stalled_millis <= self._scaled(NEVER, 6)
        return 2 * self._stalled_millis > self._timeout_millis and not is_postponed

    def _faults_of(self, connection: Connection) -> int:
        timeout = self._timeout_millis
        is_overdue = self._is_overdue(connection) if connection is self._active else not connection.is_drained
        is_failing = self._now - connection.failed_at < c.FAILING_MILLIS
        faults = (_SLOW if is_overdue or is_failing else 0) + (0 if connection.state.is_ready else _NOT_READY)
        if self._load.waits > 0:
            timeout = self._scaled(self._base_timeout_millis, 6)
        if connection.awaits_pong and self._silent_millis_of(connection) > max(timeout, self._scaled(c.PING_MILLIS, 6)):
            faults += _SILENT
        return faults

    def _silent_millis_of(self, connection: Connection) -> int:
        return self._now - max(connection.opened_at, connection.pinged_at, connection.responded_at)

    def _is_redundant(self, connection: Connection) -> bool:
        """A second connection to the active node is useful only if the first may be broken."""
        if (active := self._active) is None or active.awaits_pong or active.is_outdated:
            return False
        return connection.state.node == active.state.node != ""

    @property
    def _needs_leader(self) -> bool:
        """Only an acquire starts a move, so an election does not move a whole fleet at once."""
        active, leader = self._active, self._leader
        is_due = self._was_repeated and self._now - self._acquired_at < c.FOLLOW_MILLIS
        return is_due and leader == self._followed != "" and active is not None and not active.reaches(leader)

    @property
    def _may_follow_leader(self) -> bool:
        first_millis = c.BUSY_LEADER_MILLIS if self._is_busy else c.LEADER_MILLIS
        return self._needs_leader and self._now - self._following.since >= self._following.delay(1, first_millis)

    def _may_reach_other_node(self, address: Address) -> bool:
        """Without node IDs, only another address is known to reach another node."""
        return self._active is None or self._active.state.node != "" or address is not self._active.address

    @property
    def _has_good_spare(self) -> bool:
        spare = self._spare
        return spare is not None and self._faults_of(spare) < _NOT_READY and self._may_reach_other_node(spare.address)

    @property
    def _next_tick_millis(self) -> int:
        active = self._active
        is_unsettled = self._has_work if active is None else active.awaits_pong or self._unconfirmed_since != NEVER
        if self._load.requests > 0 or is_unsettled or (self._load.has_progress and self._is_busy):
            return self.request_tick_millis
        return c.QUIET_TICK_MILLIS if self._all else NEVER

    # Decisions, in the order of a step

    def _monitor(self, connection: Connection) -> None:
        if connection.kind != "stream":
            return
        now, opened_at, silent_millis = self._now, connection.opened_at, self._silent_millis_of(connection)
        if connection.awaits_pong:
            if silent_millis >= c.SILENT_MILLIS_MAX + self._timeout_millis:
                self._actions.append(Action("close", connection.id))
                self._closed(connection, "failed")
            return
        if not connection.is_stable and connection.responded_at >= opened_at and now - opened_at >= c.STABLE_MILLIS:
            connection.is_stable = True
            connection.address.clear_evidence()
            for address in self._dialer.addresses:
                address.probe_id = 0
        if now - connection.pinged_at < min(c.PING_SPACING * connection.pong_millis, c.SILENT_MILLIS_MAX):
            return  # A late pong indicates an overload, which frequent pings from a fleet would sustain.
        interval = 2 * connection.state.idle_millis // 3
        # Most new waits are granted at once, and a renewal confirms the others.
        if connection is self._active and self._load.waits > 0 and self._unconfirmed_since == NEVER:
            interval = min(interval, max(self._wait_delay_millis, c.PING_MILLIS))
        is_in_doubt = self._active is not None and self._is_in_doubt(self._active)
        is_confirmed = connection is not self._active and now <= max(opened_at, connection.responded_at)
        may_ping = now - connection.pinged_at >= self._repeated_ping_millis and not is_confirmed
        if (is_in_doubt and may_ping) or silent_millis >= interval:
            connection.awaits_pong, connection.pinged_at = True, now
            self._actions.append(Action("ping", connection.id))

    def _select_active(self) -> None:
        now, active, spare = self._now, self._active, self._spare
        if active is None:
            if spare is not None:
                self._activate(spare, "switch")
            return
        if active.state.leader != self._leader:
            self._leader, self._following.attempts = active.state.leader, 0
            for connection in self._open:
                connection.measured_at = -NEVER  # The former leader may have caused the slow responses.
        if (faults := self._faults_of(active)) > 0:
            self._faulty_since = min(self._faulty_since, now)
        elif self._load.requests == 0 or (self._load.has_progress and self._ticked_at > self._switched_at):
            if self._was_broken:
                self._reset_failover()
            self._faulty_since = NEVER
        if spare is None or spare.awaits_pong or spare.is_outdated:
            return
        spare_faults = self._faults_of(spare)
        is_new = spare.opened_at == now  # The backoff of dials already limits the switches to new connections.
        may_switch = is_new or now - self._switched_at >= self._scaled(self._base_timeout_millis, 6)
        is_replacement = is_new and spare_faults == 0 and self._faulty_since != NEVER
        if (spare_faults < faults and may_switch) or is_replacement:
            self._raise_timeout(2 * self._base_timeout_millis)
            self._switched_at = self._failed_over_at = now
            self._was_broken = active.awaits_pong and active.pinged_at <= spare.dialed_at
            if active.reaches(self._leader):
                self._following.record(now, self._dialer.random())
            self._activate(spare, "switch")
        elif spare_faults <= faults and (active.is_outdated or (active.kind == "http" and spare.kind == "stream")):
            self._activate(spare, "switch" if faults > 0 else "move")
        elif (
            spare_faults + faults == 0
            and self._needs_leader
            and spare.reaches(self._leader)
            and (is_new or self._may_follow_leader)
        ):
            self._following.record(now, self._dialer.random())
            self._activate(spare, "move")
            self._dialer.restore_order()

    def _activate(self, connection: Connection, action: Literal["switch", "move"]) -> None:
        old = self._spare = self._active
        self._active, self._stalled_millis = connection, 0
        self._actions.append(Action(action, connection.id))
        if connection.kind == "http" and self._load.waits > 0:  # It can open without a response from its node.
            self._unconfirmed_since = self._now
        for dial in self._dialer.pending:
            if dial.kind == "http" and dial.address is connection.address:
                self._dialer.cancel(dial)  # Each of these dials would cause another resend to the same server.
        if old is not None:
            old.is_drained = False
            self._dialer.demote(old.address)
            if old.kind == "http" or not self._options.keeps_spare:
                self._discard(old)

    def _retry(self) -> None:
        if self._active is None:
            return
        resend_millis = max(self._renewal_millis, self._http_delay_millis, self._scaled(NEVER, 4))
        is_due = min(self._stalled_millis, self._now - self._resent_at) > resend_millis
        if is_due and not self._tolerates_delay(self._active):
            self._resent_at = self._now
            self._actions.append(Action("resend", age_millis=resend_millis // 2))
        # A slow node looks like a held lock. Only a request with a prompt response distinguishes them.
        if self._now - self._unconfirmed_since >= c.CONFIRM_WAIT_MILLIS:
            self._unconfirmed_since = NEVER
            if self._load.requests == 0:
                self._actions.append(Action("renew"))

    def _is_abandoned(self, connection: Connection) -> bool:
        """Whether the client leaves a node that is not ready. Without work, it needs no replacement."""
        return not connection.state.is_ready and not self._has_work

    def _close_surplus(self) -> None:
        active, spare, idle_millis = self._active, self._spare, self._now - self._used_at
        is_healthy = active is not None and self._faulty_since == NEVER and not active.is_outdated
        if spare is not None:
            is_idle = idle_millis >= c.SPARE_IDLE_MILLIS or self._is_abandoned(spare)
            is_temporary = spare.kind == "http" or not self._options.keeps_spare
            if is_idle or spare.is_outdated or self._is_redundant(spare) or (is_temporary and is_healthy):
                self._discard(spare)
        is_kept = idle_millis < c.IDLE_MILLIS or (active is not None and active.kind == "stream" and self.is_repeating)
        if active is not None and (not is_kept or self._is_abandoned(active)):
            self._discard(active)
            self._dialer.restore_order()
        if active is None or not is_healthy:
            return
        for dial in self._dialer.pending:
            needs_spare = self._options.keeps_spare and not self._has_good_spare
            if dial.kind != "stream" or (active.kind == "stream" and not self._needs_leader and not needs_spare):
                self._dialer.cancel(dial)

    def _discard(self, connection: Connection) -> None:
        self._forget(connection)
        self._actions.append(Action("drain", connection.id))

    def _forget(self, connection: Connection) -> None:
        if connection is self._active:
            self._active = None
        if connection is self._spare:
            self._spare = None

    def _dial(self) -> None:
        """Starts at most one dial, for the most urgent reason."""
        now, active, has_work = self._now, self._active, self._has_work
        needs_replacement = active is not None and has_work and (self._faulty_since != NEVER or active.is_outdated)
        searches_from = active.kind if active is not None and self._needs_search(active) else None
        self._connecting.update(now, active is None and has_work, c.CONNECT_MILLIS_MAX)
        self._replacing.update(now, needs_replacement)
        self._rerouting.update(now, searches_from is not None)
        self._following.update(now, self._needs_leader, c.BACKOFF_RESET_MILLIS if self._is_busy else c.REPEAT_MILLIS)
        self._searching.update_deferred(now, searches_from == "stream")
        self._upgrading.update_deferred(now, searches_from == "http")
        if active is None:
            if has_work:
                self._dial_urgently(self._connecting, self._connect_delay)
        elif needs_replacement:
            if (delay := self._replace_delay(active)) is not None:
                self._dial_urgently(self._replacing, delay)
            if searches_from == "stream":
                self._dial_extra(active)
        elif not self._dial_leader() and searches_from is not None:
            self._search(active)

    def _needs_search(self, active: Connection) -> bool:
        if active.kind == "http":
            return self._options.can_stream and self._now - self._used_at < c.SPARE_IDLE_MILLIS
        return self._options.keeps_spare and not self._has_good_spare and (self._load.sessions > 0 or self._is_busy)

    @property
    def _urgent_millis(self) -> int:
        """The longest delay of a dial that a request depends on."""
        return clamp(self._load.lease_millis // 2, c.SECOND_DIAL_MILLIS, c.TIMEOUT_MILLIS_MAX)

    @property
    def _connect_delay(self) -> int:
        quick_dials = clamp(len(self._dialer.addresses), 2, c.QUICK_DIALS_MAX)
        millis_max = c.CONNECT_MILLIS_MAX
        if self._load.waits > 0 and self._connecting.attempts < quick_dials + c.WAITER_DIALS:
            millis_max = c.SECOND_DIAL_MILLIS
        elif self._load.sessions > 0:
            millis_max = clamp(self._load.lease_millis // 4, c.SECOND_DIAL_MILLIS, c.SESSION_CONNECT_MILLIS_MAX)
        return self._connecting.delay(quick_dials, c.CONNECT_MILLIS, millis_max)

    def _replace_delay(self, active: Connection) -> int | None:
        """None if a dial would not help now."""
        faults = self._faults_of(active)
        spare_faults = _SILENT if self._spare is None else self._faults_of(self._spare)
        if spare_faults >= _SILENT or spare_faults >= _NOT_READY > faults:
            if faults == 0 and not active.is_outdated:
                return None
            millis_max = c.BACKOFF_MILLIS_MAX if faults == _NOT_READY else self._urgent_millis
            return self._replacing.delay(1, c.REPLACE_MILLIS, max(millis_max, self._http_delay_millis))
        # A fault of two nodes is probably a fault of the cluster, which more connections would make worse.
        millis = self._scaled(NEVER, 4)
        first_millis = min(millis + millis * self._searching.jitter // 2_000, self._load.lease_millis)
        if self._now - self._faulty_since < first_millis:
            return None
        lease_millis = self._load.lease_millis or NEVER  # An expired lease is no longer at risk.
        return self._replacing.delay(0, millis, clamp(lease_millis, millis // 2, c.BACKOFF_MILLIS_MAX))

    def _dial_urgently(self, backoff: Backoff, delay_millis: int) -> None:
        now, dialer = self._now, self._dialer
        if dialer.follow_up is not None:
            dialer.dial(now, dialer.follow_up, dialer.kind_at(now, dialer.follow_up))
            return
        # When a whole fleet reconnects, each extra handshake delays another holder's first.
        is_reconnecting = self._active is None and not self._has_caller and len(dialer.pending) == 1
        spacing_millis_min = self._scaled(NEVER, 4) if is_reconnecting else 0
        spacing_millis_max = self._urgent_millis if self._load.sessions > 0 else NEVER
        quick_dials = dialer.majority if self._has_caller else 2
        due_millis = dialer.next_dial_at(quick_dials, spacing_millis_min, spacing_millis_max) - now
        is_early = self._load.deadline_millis < due_millis and dialer.may_dial_early(now)
        if now - backoff.since < delay_millis or (due_millis > 0 and not is_early):
            return
        # After one round, the addresses in use get their turn: only their connections may be broken.
        avoided = self._all if backoff.attempts < len(dialer.addresses) - 1 else []
        if (address := dialer.select(now, dialer.addresses, avoided)) is not None:
            backoff.record(now, dialer.random())
            dialer.dial(now, address, "stream" if is_early else dialer.kind_at(now, address), is_extra=is_early)

    def _dial_leader(self) -> bool:
        if not self._may_follow_leader or (self._spare is not None and self._spare.reaches(self._leader)):
            return False
        if self._now - self._loaded_at < c.LATER_DIAL_MILLIS:
            return False  # The handshakes of a fleet would sustain an overload.
        taken = {connection.address for connection in self._all}
        known = [address for address in self._dialer.addresses if self._leader in (address.name, address.node)]
        candidates = known or [address for address in self._dialer.addresses if address.node == ""]
        return self._dial_stream(self._following, [address for address in candidates if address not in taken])

    def _search(self, active: Connection) -> None:
        """Looks for a spare, or for a stream to replace plain HTTP. The random delay spreads the dials of a fleet."""
        now, is_upgrade = self._now, active.kind == "http"
        backoff = self._upgrading if is_upgrade else self._searching
        spread = c.FALLBACK_MILLIS if is_upgrade else min(c.SEARCH_SPREAD_MILLIS_MAX, 2 * self._load.ttl_millis // 3)
        since = max(backoff.since, self._loaded_at)
        if now - since < backoff.delay(0, c.SEARCH_MILLIS) + spread * backoff.jitter // 1_000:
            return
        if any(now - dial.dialed_at < c.LATER_DIAL_MILLIS for dial in self._dialer.pending):
            return
        candidates = [each for each in self._dialer.addresses if is_upgrade or self._may_reach_other_node(each)]
        self._dial_stream(backoff, candidates)

    def _dial_extra(self, active: Connection) -> None:
        """Makes a few extra dials for a client without a spare.

        A load balancer can send several dials in a row to the faulty node. With three addresses, consecutive dials
        already reach different nodes.
        """
        now, dialer, backoff = self._now, self._dialer, self._rerouting
        may_be_balanced = len(dialer.addresses) < 3 and active.state.node != ""
        if (
            not may_be_balanced
            or self._spare is not None
            or active.is_outdated
            or self._faults_of(active) == _NOT_READY
        ):
            return
        if max(backoff.attempts, self._searching.attempts) >= c.EXTRA_DIALS:
            return  # After as many futile searches, there is probably no other node.
        is_pong_late = active.awaits_pong and now - active.pinged_at >= c.SECOND_DIAL_MILLIS
        if dialer.pending and not is_pong_late:
            return  # If the node responds to pings, an unfinished handshake indicates load.
        millis = max(c.SECOND_DIAL_MILLIS, self._scaled(NEVER, 20), self._handshake_millis)
        if now - dialer.last_dial_at >= backoff.delay(0, millis, millis):
            backoff.record(now, dialer.random())
            dialer.dial(now, active.address, "stream", is_extra=True)

    def _dial_stream(self, backoff: Backoff, candidates: list[Address]) -> bool:
        now, dialer = self._now, self._dialer
        address = dialer.select(now, candidates, [each for each in self._all if each.kind == "stream"])
        if address is None or now < dialer.next_dial_at(2, 0, NEVER):
            return False
        backoff.record(now, dialer.random())
        dialer.dial(now, address, "stream")
        return True
