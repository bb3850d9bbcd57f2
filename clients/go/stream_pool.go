package holdfast

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

const (
	streamAPIVersion = 5
	refusalMaxAge    = time.Minute
	avoidFor         = 10 * time.Second // How long the search for the leader skips a node that was left or dialed.

	// Streams count ticks instead of reading a clock, so that a pause of this process does not look like a silent node.
	tick              = 250 * time.Millisecond
	suspectAfterTicks = 2
	pingAfterTicks    = 4
	leaveAfterTicks   = 7
	closeAfterTicks   = 40
	replaceAfterTicks = 8 // Doubles with each replacement in a row, up to maxDoublings times.
	maxDoublings      = 4
	maxSpareIdleTicks = 20
	maxIdleTicks      = 240
)

// A streamPool keeps at most one stream per node, decides where to use HTTP instead, and moves the client to the leader
// or away from an unhealthy node. Calls do their own hedging and failover, as over HTTP.
type streamPool struct {
	*cluster
	renewer    *renewer
	isDisabled bool
	ctx        context.Context
	cancel     context.CancelFunc

	isSupported atomic.Bool // Whether any node has reported streamAPIVersion. Nothing is dialed before that.
	hasLogged   atomic.Bool
	active      atomic.Pointer[stream] // The stream on which the held locks receive their notices.

	mu      sync.Mutex // Serializes the start of streams.
	running sync.WaitGroup
}

// A link is the part of a node that the pool maintains.
type link struct {
	stream       atomic.Pointer[stream] // The latest stream, which may be closed.
	usesHTTP     atomic.Bool            // Whether the address has refused a stream since the last one was open.
	redialDelay  atomic.Int64           // The minimum time between two streams, if that is more than a tick.
	replacements atomic.Int32
}

// observe is called after each HTTP response.
func (p *streamPool) observe(n *node) {
	switch isCustom := p.transport.custom != nil; {
	case p.isDisabled || n.api.Load() == 0 || (isCustom && n.predatesStreams()):
	case isCustom:
		p.logFallback(n, "Config.Transport is set")
	case n.predatesStreams():
		p.logFallback(n, "the node runs an older release")
	default:
		p.isSupported.Store(true)
	}
}

func (p *streamPool) logFallback(n *node, reason any) {
	if !p.hasLogged.Swap(true) {
		p.logf("holdfast: using HTTP instead of the streaming API for %v: %v", n, reason)
	}
}

// to returns the node's stream, and dials if necessary. It returns nil if all requests to the node must use HTTP.
func (p *streamPool) to(n *node) *stream {
	if s := n.stream.Load(); s.isOpen() {
		return s
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.isSupported.Load() || n.predatesStreams() || isClosed(p.lifetime.closed) {
		return nil
	}
	s := n.stream.Load()
	if s == nil || (!s.isLive() && time.Since(s.dialedAt) >= latest(time.Duration(n.redialDelay.Load()), tick)) {
		s = newStream(p.ctx, n)
		n.stream.Store(s)
		p.running.Add(1)
		go p.run(s)
	}
	if n.usesHTTP.Load() {
		return nil
	}
	return s
}

// preferred returns the latest stream of the preferred node, or nil.
func (p *streamPool) preferred() *stream {
	n, _ := p.nodes.preference()
	return n.stream.Load()
}

// close must be called after the client was marked as closed. Work that ends later releases its lock over HTTP.
func (p *streamPool) close() {
	p.mu.Lock()
	p.cancel()
	p.mu.Unlock()
	p.running.Wait()
}

func (p *streamPool) run(s *stream) {
	defer p.running.Done()
	n := s.node
	conn, err := p.connect(s)
	switch {
	case errors.Is(err, errNoUpgrade):
		p.refuse(n, err)
	case errors.Is(err, errStaleCredentials):
		n.setTransport(true, minAgeAfterFailure) // Each call gets the node's own rejection over HTTP.
	}
	if err != nil {
		s.close(err)
		return
	}
	s.setError(nil)
	s.state.Store(conn.state)
	n.setTransport(false, 0)
	go func() { s.close(s.write(conn.Conn)) }()
	go func() { s.close(s.read(conn.Conn, p.steer, p.renewer.renewNoticed)) }()
	s.close(p.maintain(s, conn.credentials))
	conn.close()
	if p.active.Load() == s {
		sleep(p.ctx, tick-time.Since(s.dialedAt))
		p.renewer.renewHeld() // This opens the next stream, and fetches any notice that was missed.
	}
}

func (p *streamPool) refuse(n *node, reason error) {
	n.setTransport(true, refusalMaxAge)
	p.logFallback(n, reason)
}

func (l *link) setTransport(usesHTTP bool, redialDelay time.Duration) {
	l.redialDelay.Store(int64(redialDelay))
	l.usesHTTP.Store(usesHTTP)
}

// maintain returns when the stream must be closed.
func (p *streamPool) maintain(s *stream, used credentials) error {
	ticker := time.NewTicker(tick)
	defer ticker.Stop()
	auth := authenticator{current: used}
	for pingedAt, uselessTicks := time.Now(), 0; ; {
		p.nodes.addSpare()
		p.steer()
		s.retainWaits()
		p.closeHTTPConnections(s)
		select {
		case <-ticker.C:
		case <-s.ctx.Done():
			return errStreamClosed
		}
		if err := auth.refresh(p.transport, s); err != nil {
			return err
		}
		state, isPreferred, silent, idle := s.state.Load(), p.preferred() == s, int32(0), s.idleTicks.Add(1)
		if s.hasPending() {
			silent, idle = s.silentTicks.Add(1), 0
		}
		if uselessTicks++; isPreferred || !p.isRedundant(s.node, state) {
			uselessTicks = 0
			s.node.replacements.Store(0)
		}
		switch doublings := s.node.replacements.Load(); {
		case silent >= closeAfterTicks:
			return errNoResponse
		case uselessTicks >= replaceAfterTicks<<doublings && !s.isOpeningSession():
			if doublings < maxDoublings {
				s.node.replacements.Add(1)
			}
			return errStreamClosed
		case (idle >= maxSpareIdleTicks && !isPreferred) || (idle >= maxIdleTicks && p.renewer.size() == 0):
			return errStreamClosed
		case silent == pingAfterTicks || time.Since(pingedAt).Milliseconds() >= state.Limits.IdleMs/3:
			pingedAt = time.Now()
			s.send("ping", nil)
		}
	}
}

// closeHTTPConnections closes the idle connections that were used before the stream was open, or during a failover.
func (p *streamPool) closeHTTPConnections(s *stream) {
	if p.preferred() == s && s.isHealthy() {
		for _, n := range p.nodes.all() {
			n.discardConnections(time.Now())
		}
	}
}

// isRedundant reports whether another dial of this address might reach a more useful node.
func (p *streamPool) isRedundant(n *node, reached *nodeState) bool {
	for _, other := range p.nodes.all() {
		s := other.stream.Load()
		isDuplicate := s.isOpen() && s.state.Load().NodeID == reached.NodeID
		if other != n && (isDuplicate || (!reached.Ready && other.hasAddressOf(n))) {
			return true
		}
	}
	return false
}

func (p *streamPool) hasHealthyStream(n *node) bool {
	for _, other := range p.nodes.all() {
		if other.hasAddressOf(n) && other.stream.Load().isHealthy() {
			return true
		}
	}
	return false
}

// steer prefers any healthy stream to an unhealthy one, and the leader's stream to a follower's.
func (p *streamPool) steer() {
	current := p.preferred()
	if current == nil || current.node.usesHTTP.Load() || current.isConnecting() {
		return
	}
	isHealthy := current.isHealthy()
	if isHealthy {
		if previous := p.active.Swap(current); previous != nil && previous != current {
			p.renewer.renewHeld() // A node sends notices only for the sessions that the connection has used.
		}
	}
	for _, n := range p.nodes.all() {
		if n == current.node || (isHealthy && !p.mayReachLeader(n, current)) {
			continue
		}
		if s := p.to(n); s.isHealthy() && (!isHealthy || s.state.Load().isLeader()) {
			p.nodes.move(current.node, n, !isHealthy)
			return
		}
	}
}

func (n *nodeState) isLeader() bool { return n.NodeID == n.LeaderID }

// mayReachLeader reports whether the current stream reaches a follower, and n is worth trying instead.
func (p *streamPool) mayReachLeader(n *node, current *stream) bool {
	state, last := current.state.Load(), n.stream.Load()
	switch {
	case state.isLeader() || state.LeaderID == "" || n.hasAddressOf(current.node) || p.nodes.isAvoided(n):
		return false
	case last == nil:
		return true
	}
	known := last.state.Load()
	return (known == nil || known.NodeID == state.LeaderID) && (last.isLive() || time.Since(last.dialedAt) >= avoidFor)
}

// An authenticator sends changed credentials on a stream, so that its waiters keep their places.
type authenticator struct {
	current, offered credentials
	offer            *exchange // Nil unless an authenticate request is in flight.
	offeredAt        time.Time
}

// refresh fails if the current credentials need a new connection.
func (a *authenticator) refresh(t *transport, s *stream) error {
	if a.offer != nil && isClosed(a.offer.done) {
		switch {
		case a.offer.err != nil || a.offer.resp.status == http.StatusForbidden:
			return errStreamClosed
		case hasNoContent(a.offer.resp):
			a.current = a.offered
		}
		a.offer = nil
	}
	switch loaded, err := t.credentialsFor(s.ctx, s.node); {
	case err != nil:
		return err
	case loaded.trust != a.current.trust:
		return errStreamClosed
	case loaded != a.current && a.offer == nil && (loaded != a.offered || time.Since(a.offeredAt) >= tokenMaxAge):
		a.offer, a.offered, a.offeredAt = s.send("authenticate", fields{"key": loaded.key}), loaded, time.Now()
	}
	return nil
}
