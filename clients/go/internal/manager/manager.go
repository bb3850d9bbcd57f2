// Package manager decides which connection carries a client's requests, and when to dial. It is a port of
// src/client/manager, and docs/internals/connection-manager.md is the specification.
package manager

import "slices"

// The faults of a connection. Their sum orders connections from best to worst.
const slow, notReady, silent = 1, 2, 4

// A Manager is a deterministic state machine without I/O, clocks or timers.
type Manager struct {
	TickMillis int64 // The interval at which the manager needs ticks, or Never.

	options          Options
	actions          []Action
	dialer           dialer
	active, spare    *connection
	load             Load
	leader           string
	followed         string // The leader at the latest acquire.
	wasRepeated      bool   // Whether the latest acquire came within repeatMillis of the one before.
	isRenewingInBulk bool
	wasBroken        bool // Whether the last switch left a connection whose pong took longer than a whole handshake.

	connecting, replacing, rerouting, following, searching, upgrading backoff

	now                 int64 // Excludes pauses of the process, which would otherwise look like a slow node.
	activity            int64
	stalledMillis       int64 // How long the active connection has left a request unanswered.
	handshakeMillis     int64 // The duration of the handshake with which the client last connected.
	raisedTimeoutMillis int64

	steppedAt, tickedAt, usedAt, acquiredAt, raisedAt, switchedAt, resentAt   int64
	newWaitAt, lateAt, lateSince, failedOverAt, faultySince, unconfirmedSince int64
}

// New returns a manager without addresses.
func New(options Options) *Manager {
	unused := backoff{since: -Never, neededAt: -Never}
	m := &Manager{
		TickMillis: Never, options: options, load: Load{TTLMillis: Never, LeaseMillis: Never, DeadlineMillis: Never},
		connecting: unused, replacing: unused, rerouting: unused, following: unused, searching: unused,
		usedAt: -Never, acquiredAt: -Never, switchedAt: -Never, resentAt: -Never, newWaitAt: -Never,
		lateAt: -Never, lateSince: -Never, failedOverAt: -Never,
		steppedAt: Never, faultySince: Never, unconfirmedSince: Never,
	}
	m.dialer = dialer{Options: options, emit: m.emit}
	m.searching.jitter = m.dialer.random()
	m.upgrading = m.searching
	return m
}

// RequestTickMillis returns the interval of ticks while a request is pending.
func (m *Manager) RequestTickMillis() int64 { return choose(m.isBusy(), busyTickMillis, tickMillis) }

// IsRepeating reports whether the client takes locks repeatedly, so that another acquire is likely.
func (m *Manager) IsRepeating() bool { return m.wasRepeated && m.now-m.acquiredAt < repeatMillis }

// HangMillis returns the age at which an unfinished dial counts as hanging. It is short if a caller's deadline is near.
func (m *Manager) HangMillis() int64 {
	return choose(m.load.DeadlineMillis < 2*thirdDialMillis, timeoutMillis, thirdDialMillis)
}

// Step maps an event to the actions that the driver must perform. The time is a monotonic clock in milliseconds.
func (m *Manager) Step(time int64, event Event) []Action {
	if time-m.steppedAt >= backoffResetMillis {
		m.resetFailover()
	}
	m.now += clamp(time-m.steppedAt, 0, m.TickMillis+tickMillis)
	m.steppedAt, m.actions, m.dialer.followUp = time, nil, nil
	m.apply(event)
	m.dialer.expire(m.now)
	m.monitor(m.active)
	m.monitor(m.spare)
	m.selectActive()
	m.retry()
	m.closeSurplus()
	m.dial()
	m.TickMillis = m.nextTickMillis()
	return m.actions
}

func (m *Manager) emit(action Action) { m.actions = append(m.actions, action) }

// Events

func (m *Manager) apply(event Event) {
	switch event.Type {
	case Addresses:
		m.dialer.setAddresses(event.Addresses)
	case Tick:
		m.tick(event.Load)
	default:
		for _, c := range m.connections() {
			if c.id == event.ID {
				m.applyTo(c, event)
			}
		}
	}
}

func (m *Manager) applyTo(c *connection, event Event) {
	switch event.Type {
	case Opened:
		m.opened(c, event.NodeState)
	case Node:
		c.state = event.NodeState
	case Closed:
		m.closed(c, event.Failure)
	case Failing:
		// An election fails the renewals of every client, and must not move them all.
		if c.kind == HTTP || m.hasCaller() {
			c.failedAt = m.now
		}
	case Outdated:
		c.isOutdated = true
	case Pong:
		c.awaitsPong, c.respondedAt, c.pongMillis = false, m.now, m.now-c.pingedAt
	}
}

func (m *Manager) tick(load Load) {
	elapsed := m.now - m.tickedAt
	// A wait that is only resent keeps its age.
	if load.Waits > m.load.Waits || load.HasNewWait && load.HasProgress {
		m.newWaitAt = m.now
	}
	m.tickedAt, m.load = m.now, load
	m.isRenewingInBulk = load.Renewals >= choose(m.isRenewingInBulk, 1, bulkRenewals)
	if load.HasProgress && m.active != nil {
		m.active.recordResponse(m.now, m.stalledMillis)
	}
	// A lease also runs out while the process is paused, so a lease at risk gets no allowance for a late tick.
	isLeaseAtRisk := m.load.LeaseMillis < m.load.TTLMillis/3
	counted := choose(isLeaseAtRisk, elapsed, min(elapsed, m.RequestTickMillis()+busyTickMillis))
	m.stalledMillis = min(load.OldestMillis, m.stalledMillis+counted)
	if m.stalledMillis > timeoutMillis {
		m.lateSince, m.lateAt = choose(m.now-m.lateAt < backoffResetMillis, m.lateSince, m.now), m.now
	}
	m.activity = min(max(m.activity-elapsed, 0)+choose(load.HasProgress, activityMillis, 0), activityMillisMax)
	if m.hasWork() || load.HasProgress {
		m.usedAt = m.now
	}
	if load.Acquires > 0 {
		m.wasRepeated = load.Acquires > 1 || m.now-m.acquiredAt < repeatMillis
		m.acquiredAt, m.followed = m.now, ""
		if m.active != nil {
			m.followed = m.active.state.Leader
		}
	}
	if load.HasProgress || load.Waits == 0 {
		m.unconfirmedSince = Never
	}
	if load.HasNewWait && load.Waits > 0 {
		m.unconfirmedSince = min(m.unconfirmedSince, m.now)
	}
	if m.spare != nil {
		m.spare.isDrained = !slices.Contains(load.Undrained, m.spare.id)
	}
}

// opened makes a new connection the spare.
func (m *Manager) opened(c *connection, state NodeState) {
	m.dialer.opened(m.now, c)
	if c.kind == Probe {
		return
	}
	// A dial for the leader that identifies the node of an address has narrowed the search, so the next has no delay.
	if c.address.node == "" && state.Node != "" && c.dialedAt == m.following.since {
		m.following.since = -Never
	}
	c.state, c.address.node = state, state.Node
	if m.active == nil {
		m.handshakeMillis = m.now - c.dialedAt
		m.raiseTimeout(m.handshakeMillis) // A slow handshake predicts slow responses.
	}
	if (m.spare != nil && m.faultsOf(c) > m.faultsOf(m.spare)) || m.isRedundant(c) {
		m.discard(c)
		return
	}
	if m.spare != nil {
		m.discard(m.spare)
	}
	m.spare = c
}

func (m *Manager) closed(c *connection, failure Failure) {
	if c == m.active && m.hasWork() {
		m.failedOverAt = m.now
	}
	m.forget(c)
	m.dialer.closed(m.now, c, failure, min(fallbackMillis, m.load.LeaseMillis/2))
	if failure == Failed && !m.hasWork() {
		m.dialer.restoreOrder() // A node closes a stream that stays idle.
	}
}

// Derived state

// connections returns the open connections and the unfinished dials.
func (m *Manager) connections() []*connection {
	open := filter([]*connection{m.active, m.spare}, func(c *connection) bool { return c != nil })
	return append(open, m.dialer.pending...)
}

func (m *Manager) hasWork() bool { return m.load.Sessions+m.load.Waits+m.load.Requests > 0 }
func (m *Manager) isBusy() bool  { return m.activity >= busyMillis }

// loadedAt returns when a late response last indicated an overload. A delay that persists is the client's usual one.
func (m *Manager) loadedAt() int64 {
	return choose(!m.isBusy() && m.now-m.lateSince < backoffMillisMax, m.lateAt, -Never)
}

// hasCaller reports whether the application awaits a response. Otherwise only the leases limit how long one may take.
func (m *Manager) hasCaller() bool {
	return m.load.Requests > m.load.Renewals || m.load.Waits > 0 || m.isBusy()
}

// scaled limits a timeout to a fraction of the TTL. It adds the time to resend all pending requests, and the allowance.
func (m *Manager) scaled(millis, ttlDivisor int64) int64 {
	millisMax, backlogMax := min(timeoutMillisMax, m.load.TTLMillis/ttlDivisor), m.load.TTLMillis/6
	backlog := m.load.Requests + m.load.Waits*choose(m.active != nil && m.active.kind == HTTP, httpWaitMillis, 1)
	// A lease must leave time to try further nodes.
	extraMillis := min(backlog, backlogMax) + min(m.load.AllowanceMillis, m.load.LeaseMillis/2)
	return min(min(millis, millisMax)+extraMillis, millisMax+backlogMax)
}

func (m *Manager) decayedTimeoutMillis() int64 {
	return m.raisedTimeoutMillis >> ((m.now - m.raisedAt) / timeoutHalfLifeMillis)
}

// isOnLeader reports whether the spare would only forward requests to the active node.
func (m *Manager) isOnLeader() bool {
	return m.active != nil && m.spare != nil && m.active.reaches(m.spare.state.Leader)
}

func (m *Manager) busyTimeoutMillis() int64 {
	if m.active == nil || m.spare == nil {
		return busyTimeoutMillis
	}
	// Trying the spare is cheap for a single call, but not for many.
	if m.isOnLeader() && m.load.Requests-m.load.Renewals+m.load.Waits > 1 {
		return timeoutMillis
	}
	// If both nodes usually respond slowly, the cluster is loaded, and a switch would only add to the load.
	return clamp(8*min(m.active.usualMillis(m.now), m.spare.usualMillis(m.now)), busyTimeoutMillis, timeoutMillis)
}

func (m *Manager) baseTimeoutMillis() int64 {
	return max(choose(m.isBusy(), m.busyTimeoutMillis(), timeoutMillis), m.decayedTimeoutMillis())
}

// renewalMillis lets renewals alone use much of a lease, because duplicates would slow an overloaded cluster further.
func (m *Manager) renewalMillis() int64 {
	// A node that still responds is probably loaded, and must not lose all of its long waiters at once.
	hasResponded := m.active != nil && m.now-m.active.respondedAt < m.stalledMillis+pingMillis
	waiterMillis := choose(hasResponded, m.waitDelayMillis(), 0)
	millisMax := choose(m.load.Waits == 0 || m.isRenewingInBulk, renewalMillisMax, waiterMillis)
	return choose(m.load.Renewals > 0 && m.load.Requests == m.load.Renewals, min(m.load.LeaseMillis/2, millisMax), 0)
}

// waitDelayMillis returns the acceptable delay for waiters, which grows with the age of the newest wait.
func (m *Manager) waitDelayMillis() int64 { return min((m.now-m.newWaitAt)/4, waitPingMillisMax) }

func (m *Manager) repeatedPingMillis() int64 {
	// Frequent pings from a whole fleet would keep an overloaded node from ever catching up.
	return clamp(m.load.OldestMillis, pingMillis, m.scaled(Never, 4))
}

func (m *Manager) timeoutMillis() int64 {
	return max(m.renewalMillis(), m.scaled(choose(m.hasCaller(), m.baseTimeoutMillis(), Never), 6))
}

// Over HTTP, each resent request opens a socket, which can sustain the slowness that caused the resend.
func (m *Manager) httpDelayMillis() int64 {
	if m.active != nil && m.active.kind == HTTP && m.replacing.attempts >= quickDialsMax {
		return httpReplaceMillis
	}
	return 0
}

func (m *Manager) raiseTimeout(millis int64) {
	m.raisedTimeoutMillis, m.raisedAt = clamp(millis, m.decayedTimeoutMillis(), timeoutMillisMax), m.now
}

// resetFailover follows a broken connection or a long pause. Neither is evidence of load.
func (m *Manager) resetFailover() {
	m.raisedTimeoutMillis, m.replacing.attempts, m.wasBroken = 0, 0, false
}

// toleratesDelay reports whether a holder or waiter keeps its stream despite a late response. After a failover, the
// cause is probably load, to which a switch would add.
func (m *Manager) toleratesDelay(active *connection) bool {
	isHolder := active.kind == Stream && m.load.Sessions > 0 && !m.isBusy()
	hasFailedOver := m.now-m.failedOverAt < backoffMillisMax
	// A load balancer can select the same node again, so the lease must leave time for several dials.
	reserveMillis := clamp(3*dialsMax*secondDialMillis/2, m.load.TTLMillis/5, m.load.TTLMillis/3)
	// The limit leaves time for a switch before a call's deadline, and before the cluster expires a session.
	hasTime := m.load.LeaseMillis >= reserveMillis && 2*m.stalledMillis <= 3*m.scaled(Never, 3)
	return isHolder && hasFailedOver && hasTime
}

// isOverdue excuses a leader that completes other requests over a working link. It is loaded, and a switch would add to
// its load.
func (m *Manager) isOverdue(active *connection) bool {
	quietMillis := max(m.now-active.measuredAt, choose(active.awaitsPong, m.now-active.pingedAt, active.pongMillis))
	mayWait := m.isOnLeader() && m.load.LeaseMillis >= m.load.TTLMillis/6
	return !m.toleratesDelay(active) && min(m.stalledMillis, choose(mayWait, quietMillis, Never)) > m.timeoutMillis()
}

// isInDoubt reports whether a response is so late that pings must show which connections work at all, before a switch
// is due.
func (m *Manager) isInDoubt(active *connection) bool {
	isPostponed := m.toleratesDelay(active) && m.stalledMillis <= m.scaled(Never, 6)
	return 2*m.stalledMillis > m.timeoutMillis() && !isPostponed
}

func (m *Manager) faultsOf(c *connection) int64 {
	isOverdue := !c.isDrained
	if c == m.active {
		isOverdue = m.isOverdue(c)
	}
	pongMillis := choose(m.load.Waits > 0, m.scaled(m.baseTimeoutMillis(), 6), m.timeoutMillis())
	isSilent := c.awaitsPong && m.silentMillisOf(c) > max(pongMillis, m.scaled(pingMillis, 6))
	isFailing := m.now-c.failedAt < failingMillis
	return choose(isOverdue || isFailing, slow, 0) + choose(c.state.IsReady, 0, notReady) + choose(isSilent, silent, 0)
}

func (m *Manager) silentMillisOf(c *connection) int64 {
	return m.now - max(c.openedAt, max(c.pingedAt, c.respondedAt))
}

// isRedundant reports whether c is a second connection to the active node, although the first is not in doubt.
func (m *Manager) isRedundant(c *connection) bool {
	active, node := m.active, c.state.Node
	return node != "" && active != nil && active.state.Node == node && !active.awaitsPong && !active.isOutdated
}

// needsLeader is true only after an acquire, so that an election does not move a whole fleet at once.
func (m *Manager) needsLeader() bool {
	isDue := m.wasRepeated && m.now-m.acquiredAt < followMillis
	return isDue && m.leader != "" && m.leader == m.followed && m.active != nil && !m.active.reaches(m.leader)
}

func (m *Manager) mayFollowLeader() bool {
	firstMillis := choose(m.isBusy(), busyLeaderMillis, leaderMillis)
	return m.needsLeader() && m.now-m.following.since >= m.following.delay(1, firstMillis, backoffMillisMax)
}

// mayReachOtherNode assumes that without node IDs, only another address reaches another node.
func (m *Manager) mayReachOtherNode(a *address) bool {
	return m.active == nil || m.active.state.Node != "" || a != m.active.address
}

func (m *Manager) hasGoodSpare() bool {
	return m.spare != nil && m.faultsOf(m.spare) < notReady && m.mayReachOtherNode(m.spare.address)
}

func (m *Manager) nextTickMillis() int64 {
	isUnsettled := m.hasWork()
	if m.active != nil {
		isUnsettled = m.active.awaitsPong || m.unconfirmedSince != Never
	}
	if m.load.Requests > 0 || isUnsettled || (m.load.HasProgress && m.isBusy()) {
		return m.RequestTickMillis()
	}
	return choose(len(m.connections()) > 0, quietTickMillis, Never)
}

// Decisions, in the order of a step

func (m *Manager) monitor(c *connection) {
	if c == nil || c.kind != Stream {
		return
	}
	silentMillis := m.silentMillisOf(c)
	if c.awaitsPong {
		if silentMillis >= silentMillisMax+m.timeoutMillis() {
			m.emit(Action{Type: Close, ID: c.id})
			m.closed(c, Failed)
		}
		return
	}
	if !c.isStable && c.respondedAt >= c.openedAt && m.now-c.openedAt >= stableMillis {
		c.isStable = true
		c.address.clearEvidence()
		for _, a := range m.dialer.addresses {
			a.probeID = 0
		}
	}
	// A late pong indicates an overload, which frequent pings from a fleet would sustain.
	if m.now-c.pingedAt < min(pingSpacing*c.pongMillis, silentMillisMax) {
		return
	}
	intervalMillis := 2 * c.state.IdleMillis / 3
	// Most new waits are granted at once, and a renewal confirms the others.
	if c == m.active && m.load.Waits > 0 && m.unconfirmedSince == Never {
		intervalMillis = min(intervalMillis, max(m.waitDelayMillis(), pingMillis))
	}
	isInDoubt := m.active != nil && m.isInDoubt(m.active) &&
		m.now-c.pingedAt >= m.repeatedPingMillis() && (c == m.active || m.now > max(c.openedAt, c.respondedAt))
	if isInDoubt || silentMillis >= intervalMillis {
		c.awaitsPong, c.pingedAt = true, m.now
		m.emit(Action{Type: Ping, ID: c.id})
	}
}

func (m *Manager) selectActive() {
	active, spare := m.active, m.spare
	if active == nil {
		if spare != nil {
			m.activate(spare, Switch)
		}
		return
	}
	if active.state.Leader != m.leader {
		m.leader, m.following.attempts = active.state.Leader, 0
		active.measuredAt = -Never // The former leader may have caused the slow responses.
		if spare != nil {
			spare.measuredAt = -Never
		}
	}
	faults := m.faultsOf(active)
	if faults > 0 {
		m.faultySince = min(m.faultySince, m.now)
	} else if m.load.Requests == 0 || (m.load.HasProgress && m.tickedAt > m.switchedAt) {
		if m.wasBroken {
			m.resetFailover()
		}
		m.faultySince = Never
	}
	if spare == nil || spare.awaitsPong || spare.isOutdated {
		return
	}
	spareFaults := m.faultsOf(spare)
	isNew := spare.openedAt == m.now // The backoff of dials already limits the switches to new connections.
	maySwitch := isNew || m.now-m.switchedAt >= m.scaled(m.baseTimeoutMillis(), 6)
	isReplacement := isNew && spareFaults == 0 && m.faultySince != Never
	isUpgrade := spareFaults <= faults && (active.isOutdated || (active.kind == HTTP && spare.kind == Stream))
	switch {
	case (spareFaults < faults && maySwitch) || isReplacement:
		m.raiseTimeout(2 * m.baseTimeoutMillis())
		m.switchedAt, m.failedOverAt = m.now, m.now
		m.wasBroken = active.awaitsPong && active.pingedAt <= spare.dialedAt
		if active.reaches(m.leader) {
			m.following.record(m.now, m.dialer.random())
		}
		m.activate(spare, Switch)
	case isUpgrade && faults > 0:
		m.activate(spare, Switch)
	case isUpgrade:
		m.activate(spare, Move)
	case spareFaults+faults == 0 && m.needsLeader() && spare.reaches(m.leader) && (isNew || m.mayFollowLeader()):
		m.following.record(m.now, m.dialer.random())
		m.activate(spare, Move)
		m.dialer.restoreOrder()
	}
}

func (m *Manager) activate(next *connection, how ActionType) {
	old := m.active
	m.active, m.spare, m.stalledMillis = next, old, 0
	m.emit(Action{Type: how, ID: next.id})
	if next.kind == HTTP && m.load.Waits > 0 {
		m.unconfirmedSince = m.now // An HTTP connection can open without a response from its node.
	}
	for _, dial := range m.dialer.pending {
		if dial.kind == HTTP && dial.address == next.address {
			m.dialer.cancel(dial) // Each of these dials would cause another resend to the same server.
		}
	}
	if old == nil {
		return
	}
	old.isDrained = false
	m.dialer.demote(old.address)
	if old.kind == HTTP || !m.options.KeepsSpare {
		m.discard(old)
	}
}

func (m *Manager) retry() {
	if m.active == nil {
		return
	}
	resendMillis := max(max(m.renewalMillis(), m.httpDelayMillis()), m.scaled(Never, 4))
	if min(m.stalledMillis, m.now-m.resentAt) > resendMillis && !m.toleratesDelay(m.active) {
		m.resentAt = m.now
		m.emit(Action{Type: Resend, AgeMillis: resendMillis / 2})
	}
	// A slow node looks like a held lock. Only a request with a prompt response distinguishes them.
	if m.now-m.unconfirmedSince >= confirmWaitMillis {
		m.unconfirmedSince = Never
		if m.load.Requests == 0 {
			m.emit(Action{Type: Renew})
		}
	}
}

// isAbandoned reports whether the client leaves a node that is not ready. Without work, it needs no replacement.
func (m *Manager) isAbandoned(c *connection) bool { return !c.state.IsReady && !m.hasWork() }

func (m *Manager) closeSurplus() {
	active, spare, unusedMillis := m.active, m.spare, m.now-m.usedAt
	isHealthy := active != nil && m.faultySince == Never && !active.isOutdated
	if spare != nil {
		isTemporary := spare.kind == HTTP || !m.options.KeepsSpare
		isIdle := unusedMillis >= spareIdleMillis || m.isAbandoned(spare)
		if isIdle || spare.isOutdated || m.isRedundant(spare) || (isTemporary && isHealthy) {
			m.discard(spare)
		}
	}
	isKept := unusedMillis < idleMillis || (active != nil && active.kind == Stream && m.IsRepeating())
	if active != nil && (!isKept || m.isAbandoned(active)) {
		m.discard(active)
		m.dialer.restoreOrder()
	}
	if !isHealthy {
		return
	}
	isComplete := active.kind == Stream && !m.needsLeader() && (m.hasGoodSpare() || !m.options.KeepsSpare)
	for _, dial := range m.dialer.pending {
		if isComplete || dial.kind != Stream {
			m.dialer.cancel(dial)
		}
	}
}

func (m *Manager) discard(c *connection) {
	m.forget(c)
	m.emit(Action{Type: Drain, ID: c.id})
}

func (m *Manager) forget(c *connection) {
	if c == m.active {
		m.active = nil
	} else if c == m.spare {
		m.spare = nil
	}
}

// dial starts at most one dial, for the most urgent reason.
func (m *Manager) dial() {
	active := m.active
	needsConnection := active == nil && m.hasWork()
	needsReplacement := active != nil && m.hasWork() && (m.faultySince != Never || active.isOutdated)
	needsSearch := active != nil && m.needsSearch()
	m.connecting.update(m.now, needsConnection, connectMillisMax)
	m.replacing.update(m.now, needsReplacement, backoffResetMillis)
	m.rerouting.update(m.now, needsSearch, backoffResetMillis)
	m.following.update(m.now, m.needsLeader(), choose(m.isBusy(), backoffResetMillis, repeatMillis))
	m.searching.updateDeferred(m.now, needsSearch && active.kind == Stream)
	m.upgrading.updateDeferred(m.now, needsSearch && active.kind == HTTP)
	switch {
	case needsConnection:
		m.dialUrgently(&m.connecting, m.connectDelay())
	case needsReplacement:
		if delay, wouldHelp := m.replaceDelay(); wouldHelp {
			m.dialUrgently(&m.replacing, delay)
		}
		if needsSearch && active.kind == Stream {
			m.dialExtra()
		}
	case !m.dialLeader() && needsSearch:
		m.search()
	}
}

func (m *Manager) needsSearch() bool {
	if m.active.kind == HTTP {
		return m.options.CanStream && m.now-m.usedAt < spareIdleMillis
	}
	return m.options.KeepsSpare && !m.hasGoodSpare() && (m.load.Sessions > 0 || m.isBusy())
}

// urgentMillis returns the longest delay of a dial that a request depends on.
func (m *Manager) urgentMillis() int64 {
	return clamp(m.load.LeaseMillis/2, secondDialMillis, timeoutMillisMax)
}

func (m *Manager) connectDelay() int64 {
	sessionMillisMax := clamp(m.load.LeaseMillis/4, secondDialMillis, sessionConnectMillisMax)
	quickDials := clamp(int64(len(m.dialer.addresses)), 2, quickDialsMax)
	if m.load.Waits > 0 && m.connecting.attempts < quickDials+waiterDials {
		return m.connecting.delay(quickDials, connectMillis, secondDialMillis) // The waiters are in their grace period.
	}
	return m.connecting.delay(quickDials, connectMillis, choose(m.load.Sessions > 0, sessionMillisMax, connectMillisMax))
}

func (m *Manager) replaceDelay() (delayMillis int64, wouldHelp bool) {
	faults, spareFaults := m.faultsOf(m.active), int64(silent)
	if m.spare != nil {
		spareFaults = m.faultsOf(m.spare)
	}
	if spareFaults >= silent || (spareFaults >= notReady && faults < notReady) {
		millisMax := choose(faults == notReady, backoffMillisMax, m.urgentMillis())
		return m.replacing.delay(1, replaceMillis, max(millisMax, m.httpDelayMillis())), faults > 0 || m.active.isOutdated
	}
	// A fault of two nodes is probably a fault of the cluster, which more connections would make worse.
	millis := m.scaled(Never, 4)
	firstMillis := min(millis+millis*m.searching.jitter/2_000, m.load.LeaseMillis)
	leaseMillis := choose(m.load.LeaseMillis == 0, Never, m.load.LeaseMillis) // An expired lease is no longer at risk.
	return m.replacing.delay(0, millis, clamp(leaseMillis, millis/2, backoffMillisMax)), m.now-m.faultySince >= firstMillis
}

func (m *Manager) dialUrgently(b *backoff, delayMillis int64) {
	if a := m.dialer.followUp; a != nil {
		m.dialer.dial(m.now, a, m.dialer.kindAt(m.now, a))
		return
	}
	// When a whole fleet reconnects, each extra handshake delays another holder's first.
	isReconnecting := m.active == nil && !m.hasCaller() && len(m.dialer.pending) == 1
	spacingMillisMin := choose(isReconnecting, m.scaled(Never, 4), 0)
	spacingMillisMax := choose(m.load.Sessions > 0, m.urgentMillis(), Never)
	quickDials := choose(m.hasCaller(), m.dialer.majority(), 2)
	dueMillis := m.dialer.nextDialAt(quickDials, spacingMillisMin, spacingMillisMax) - m.now
	isEarly := m.load.DeadlineMillis < dueMillis && m.dialer.mayDialEarly(m.now)
	if m.now-b.since < delayMillis || (dueMillis > 0 && !isEarly) {
		return
	}
	// After one round, the addresses in use get their turn: only their connections may be broken.
	var avoided []*connection
	if int(b.attempts) < len(m.dialer.addresses)-1 {
		avoided = m.connections()
	}
	if a := m.dialer.selectAddress(m.now, m.dialer.addresses, avoided); a != nil {
		b.record(m.now, m.dialer.random())
		kind := Stream
		if !isEarly {
			kind = m.dialer.kindAt(m.now, a)
		}
		m.dialer.dial(m.now, a, kind).isExtra = isEarly
	}
}

func (m *Manager) dialLeader() bool {
	if !m.mayFollowLeader() || (m.spare != nil && m.spare.reaches(m.leader)) {
		return false
	}
	if m.now-m.loadedAt() < laterDialMillis {
		return false // The handshakes of a fleet would sustain an overload.
	}
	candidates := filter(m.dialer.addresses, func(a *address) bool { return a.name == m.leader || a.node == m.leader })
	if candidates == nil {
		candidates = filter(m.dialer.addresses, func(a *address) bool { return a.node == "" })
	}
	return m.dialStream(&m.following, filter(candidates, func(a *address) bool { return !a.isUsedBy(m.connections()) }))
}

// search looks for a spare, or for a stream to replace plain HTTP. The random delay spreads the dials of a fleet.
func (m *Manager) search() {
	b, spread := &m.searching, min(searchSpreadMillisMax, 2*m.load.TTLMillis/3)
	if m.active.kind == HTTP {
		b, spread = &m.upgrading, fallbackMillis
	}
	isDialing := slices.ContainsFunc(m.dialer.pending, func(dial *connection) bool { return m.now-dial.dialedAt < laterDialMillis })
	if isDialing || m.now-max(b.since, m.loadedAt()) < b.delay(0, searchMillis, backoffMillisMax)+spread*b.jitter/1_000 {
		return
	}
	isUpgrade := m.active.kind == HTTP
	m.dialStream(b, filter(m.dialer.addresses, func(a *address) bool { return isUpgrade || m.mayReachOtherNode(a) }))
}

// dialExtra makes a few extra dials for a client without a spare, because a load balancer can send several dials in a
// row to the faulty node. With three addresses, consecutive dials already reach different nodes.
func (m *Manager) dialExtra() {
	active, b := m.active, &m.rerouting
	mayBeBalanced := len(m.dialer.addresses) < 3 && active.state.Node != ""
	if !mayBeBalanced || m.spare != nil || active.isOutdated || m.faultsOf(active) == notReady {
		return
	}
	if max(b.attempts, m.searching.attempts) >= extraDials {
		return // After as many futile searches, there is probably no other node.
	}
	isPongLate := active.awaitsPong && m.now-active.pingedAt >= secondDialMillis
	if len(m.dialer.pending) > 0 && !isPongLate {
		return // If the node responds to pings, an unfinished handshake indicates load.
	}
	millis := max(secondDialMillis, max(m.scaled(Never, 20), m.handshakeMillis))
	if m.now-m.dialer.lastDialAt >= b.delay(0, millis, millis) {
		b.record(m.now, m.dialer.random())
		m.dialer.dial(m.now, active.address, Stream).isExtra = true
	}
}

func (m *Manager) dialStream(b *backoff, candidates []*address) bool {
	streams := filter(m.connections(), func(c *connection) bool { return c.kind == Stream })
	a := m.dialer.selectAddress(m.now, candidates, streams)
	if a == nil || m.now < m.dialer.nextDialAt(2, 0, Never) {
		return false
	}
	b.record(m.now, m.dialer.random())
	m.dialer.dial(m.now, a, Stream)
	return true
}
