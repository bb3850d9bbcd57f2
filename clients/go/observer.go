package holdfast

import (
	"errors"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"
)

const minPause, maxPauses = 250 * time.Millisecond, 8

// An observer keeps the facts for a diagnosis. It has its own mutex, because a session can stop under any other. All
// times are readings of the lease clock.
type observer struct {
	mu         sync.Mutex
	tickDueAt  time.Duration // Or forever.
	pauses     [maxPauses]pause
	pauseCount int
	streams    map[*connection]*nodeState
}

type pause struct{ from, until time.Duration }

// An observation is what the observer knows about one address.
type observation struct {
	nodeID  string
	failure nodeFailure
}

type nodeFailure struct {
	cause LossCause
	text  string
	at    time.Duration
}

// expectTick sets when the driver's next tick is due. If the previous one is late, the process was paused.
func (o *observer) expectTick(now, dueAt time.Duration) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if now-o.tickDueAt >= minPause {
		o.pauses[o.pauseCount%maxPauses] = pause{o.tickDueAt, now}
		o.pauseCount++
	}
	o.tickDueAt = dueAt
}

// setState records a node event, or with nil that the connection has closed.
func (o *observer) setState(conn *connection, state *nodeState) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if state == nil {
		delete(o.streams, conn)
	} else {
		o.streams[conn], conn.node.observed.nodeID = state, state.NodeID
	}
}

func (o *observer) recordFailure(n *node, err error, now time.Duration) {
	cause, text := causeOf(err)
	o.mu.Lock()
	defer o.mu.Unlock()
	n.observed.failure = nodeFailure{cause, text, now}
}

func causeOf(err error) (cause LossCause, text string) {
	var resp statusError
	switch {
	case errors.Is(err, errStaleCredentials):
		return CauseCredentials, "unauthenticated"
	case !errors.As(err, &resp) || !resp.isProblem():
		return CauseUnreachable, err.Error()
	}
	switch text = resp.rejection().Type; {
	case resp.status == http.StatusUnauthorized || text == "forbidden":
		return CauseCredentials, text
	case text == "no-leader":
		return CauseNoLeader, text
	}
	return CauseSlow, text
}

// facts returns what was observed since the start of a lease.
func (o *observer) facts(nodes []*node, start, now time.Duration) lossFacts {
	o.mu.Lock()
	defer o.mu.Unlock()
	f := lossFacts{sinceRenewal: now - start, failures: map[string]nodeFailure{}, hasStream: len(o.streams) > 0}
	for _, p := range o.pauses {
		f.pause += latest(p.until-latest(p.from, start), 0)
	}
	if now-o.tickDueAt >= minPause { // After a pause, the loss can be noticed before the tick runs.
		f.pause += now - latest(o.tickDueAt, start)
	}
	for _, n := range nodes {
		if failure := n.observed.failure; failure.cause != "" && failure.at >= start {
			f.failures[n.displayName()] = failure
		}
	}
	for _, state := range o.streams {
		if state.LeaderID == "" && f.failures[state.NodeID].cause != CauseCredentials {
			f.failures[state.NodeID] = nodeFailure{CauseNoLeader, "no-leader", now}
		}
	}
	return f
}

func (n *node) displayName() string {
	if n.observed.nodeID != "" {
		return n.observed.nodeID
	}
	parsed, _ := url.Parse(n.url) // Config.normalize has validated it.
	return strings.TrimSuffix(n.target(parsed.Host), ":")
}
