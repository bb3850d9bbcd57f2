package manager

import "slices"

// An address has the evidence on which the manager selects plain HTTP there.
type address struct {
	name          string
	rank          int64  // A random sort key, which spreads clients over the nodes.
	node          string // The node that the address reached last.
	usedAt        int    // Orders the addresses by their last dial or failure; 0 if there was none.
	hasStreamed   bool
	httpUntil     int64
	probeID       int // The probe that succeeded while streams were failing, or 0.
	probeMillis   int64
	wasProbedLast bool
	failures      int64
	failingSince  int64
}

func (a *address) keepsFailing() bool { return a.failures >= choose(a.hasStreamed, 2, 1) }

func (a *address) clearEvidence() {
	a.failures, a.probeID, a.failingSince, a.httpUntil = 0, 0, Never, -Never
}

// servedHTTPBefore reports whether a probe succeeded before this dial began. An earlier dial may have failed because of
// an outage.
func (a *address) servedHTTPBefore(id int) bool { return a.probeID > 0 && id > a.probeID }

// recordFailure records the failure of a stream, and reports whether the address must now use HTTP.
func (a *address) recordFailure(now int64, id int, failure Failure, confirmMillis int64) bool {
	switch failure {
	case Unreachable:
		a.clearEvidence()
		return false
	case Unauthenticated:
		return true // Over HTTP, each request receives the node's own rejection.
	}
	a.failures++
	a.failingSince = min(a.failingSince, now)
	if !a.hasStreamed {
		return failure == Refused || a.servedHTTPBefore(id)
	}
	return a.servedHTTPBefore(id) && now-a.failingSince >= confirmMillis
}

// useHTTP selects HTTP for twice as long as streams have been failing, so that a brief refusal has a brief effect.
func (a *address) useHTTP(now int64) {
	a.httpUntil = now + clamp(2*(now-a.failingSince), stableMillis, httpMillisMax)
}

func (a *address) isUsedBy(connections []*connection) bool {
	return slices.ContainsFunc(connections, func(c *connection) bool { return c.address == a })
}
