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
	receivedAt time.Duration // When the latest message arrived on any connection.
	streams    map[*connection]*nodeState
}

type pause struct{ from, until time.Duration }

// An observation is what the observer knows about one address.
type observation struct {
	sentAt   time.Duration // Of the latest dial or request.
	failure  nodeFailure
	failedBy string // The ID of the node that has returned the failure, or else the address.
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
		o.streams[conn] = state
	}
}

func (o *observer) recordSend(n *node, now time.Duration) {
	o.mu.Lock()
	defer o.mu.Unlock()
	n.observed.sentAt = now
}

func (o *observer) recordMessage(now time.Duration) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.receivedAt = now
}

// recordFailure names a node only for its own response, because the address may be that of a failed load balancer.
func (o *observer) recordFailure(conn *connection, err error, now time.Duration) {
	cause, text := causeOf(err)
	name := conn.node.authority()
	if conn.stream != nil && cause != CauseUnreachable {
		name = conn.stream.state.Load().NodeID
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	conn.node.observed.failure, conn.node.observed.failedBy = nodeFailure{cause, text, now}, name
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
	f.silence = now - o.receivedAt
	for _, p := range o.pauses {
		f.pause += max(p.until-max(p.from, start), 0)
	}
	if now-o.tickDueAt >= minPause { // After a pause, the loss can be noticed before the tick runs.
		f.pause += now - max(o.tickDueAt, start)
	}
	for _, n := range nodes {
		if failure := n.observed.failure; failure.cause != "" && failure.at >= start {
			f.failures[n.observed.failedBy] = failure
		} else if n.observed.sentAt > o.receivedAt {
			f.unanswered = append(f.unanswered, n.authority())
		}
	}
	for _, state := range o.streams {
		if state.LeaderID == "" && f.failures[state.NodeID].cause != CauseCredentials {
			f.failures[state.NodeID] = nodeFailure{CauseNoLeader, "no-leader", now}
		}
	}
	return f
}

// authority returns the host, or the IP address if there is one, with the URL's port.
func (n *node) authority() string {
	parsed, _ := url.Parse(n.url) // Config.normalize has validated it.
	return strings.TrimSuffix(n.target(parsed.Host), ":")
}
