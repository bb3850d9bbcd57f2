package holdfast

import (
	"context"
	"fmt"
	"math/rand"
	"net/http"
	"strings"
	"sync/atomic"
	"time"
)

const (
	maxAttemptsInFlight = 6
	maxConcurrentCalls  = 64  // For each of: opening, renewing and ending sessions. On a stream, only single renewals.
	maxStreamOpens      = 128 // A failover repeats each open that is in flight, which leaves a surplus session.
	maxBypasses         = 2   // The calls that use HTTP while a stream is broken: for renewals, and for all others.
	maxAttemptTimeout   = 4 * time.Second
	firstBackoff        = 50 * time.Millisecond
	minPollBackoff      = 100 * time.Millisecond
	maxRetryAfter       = time.Minute
	probeAfter          = 500 * time.Millisecond
	warnAfter           = 3 * time.Second
)

// A cluster retries a request across the nodes until one of them accepts or rejects it.
//
// Every request of this package is idempotent or can be undone, so it can be sent to several nodes. If a node is slow,
// the request also goes to the next one, and the first attempt stays open. That matters for waiters: a node removes a
// waiter from the queue when its connection closes, unless a newer attempt has taken over its place.
type cluster struct {
	nodes     *nodeList
	transport *transport
	streams   *streamPool
	idle      *sessionPool
	lifetime  *lifetime
	hedger    hedger
	pacer     pacer
	now       clock
	logf      func(format string, args ...any)
	hasWarned atomic.Bool
	responses atomic.Uint64 // The number of calls that have received a definite response.

	batchLatency atomic.Int64 // The response time of the latest batch renewal.

	probes, duplicates throttle

	// Each kind of request has its own limit, so that a burst of acquires delays no renewal and no release.
	opens, streamOpens, renewals, ends, surplusEnds, bypasses, urgentBypasses limiter
}

func (c *cluster) closeIdleConnections() {
	for _, n := range c.nodes.all() {
		n.closeIdleConnections()
	}
}

// A call is one request, and all attempts to get a response to it.
type call struct {
	*cluster
	request  func() request // Called for each attempt. If nil, each attempt sends latest.
	timeout  time.Duration  // See attemptTimeout.
	deadline time.Duration
	abort    <-chan struct{} // Cancels the call like its context, without the cost of deriving one. May be nil.
	isUrgent bool            // Whether a lease depends on the call, which therefore does not wait for Retry-After.
	probe    func()          // Sends a request that reveals a slow node, because a wait cannot. Nil for other calls.

	expiresAt time.Duration // For a renewal: when the first of its leases ends.
	isBulk    bool          // Whether the call is a batch renewal in a client that needs several.

	limiter, streamLimiter limiter // For attempts over HTTP and on a stream. Either may be nil.
	entered                limiter // The limiter in which the call has a slot.

	stream          *stream // Carries the latest attempt. Nil for HTTP.
	needsHTTP       bool
	wasUnauthorized bool

	// undo is set if the request is not idempotent. It receives each successful response that the caller does not get.
	undo func(*response)

	attempts int
	inFlight []attempt // Oldest first.
	latest   request
	direct   directAttempt

	// These fields are set when the first attempt needs a goroutine.
	results chan result
	ctx     context.Context
	cancel  context.CancelFunc

	origin       *node           // The preferred node, as last seen.
	changed      <-chan struct{} // Closed when the preferred node changes.
	staleThrough int             // The last attempt that was sent before origin was preferred.

	failures   map[string]string // The latest failure of each node.
	failedAt   uint64            // The value of cluster.responses at the latest failure.
	overloaded *response         // The latest failure, if that was a 429.
	isWaiting  bool              // Whether the latest attempt is a long poll that is not overdue.

	quickFailures int // The number of attempts in a row that have failed promptly.
}

type attempt struct {
	number int
	node   *node
	cancel context.CancelFunc // Nil for the direct attempt.
}

// A directAttempt is a first attempt on a stream. Most calls have no other, so the call awaits it without a goroutine.
type directAttempt struct {
	done     <-chan struct{} // Nil unless the attempt is in flight.
	stream   *stream
	exchange *exchange
	sentAt   time.Duration
}

type result struct {
	attempt    int
	node       *node
	resp       *response // Nil if there was no response.
	isDefinite bool
	err        error
}

func newResult(a attempt, req request, sentAt time.Duration, resp *response, err error) result {
	if err != nil {
		return result{attempt: a.number, node: a.node, err: err}
	}
	resp.sentAt = sentAt
	return result{attempt: a.number, node: a.node, resp: resp, isDefinite: req.isDefinite(resp)}
}

func (r result) failure() string {
	if r.err != nil {
		return r.err.Error()
	}
	return strings.TrimSpace(fmt.Sprintf("status %d %s", r.resp.status, r.resp.Detail))
}

// newCall returns a call that uses the same request for every attempt.
func (c *cluster) newCall(req request, timeout, deadline time.Duration) *call {
	return &call{cluster: c, latest: req, timeout: timeout, deadline: deadline, needsHTTP: req.op == ""}
}

// do returns a successful response, a *RejectedError, an *unavailableError, or the context's error.
func (c *call) do(ctx context.Context) (*response, error) {
	if err := c.interruption(ctx); err != nil {
		return nil, err
	}
	defer c.close()
	c.nodes.refresh(addressesMaxAge)
	var target *node
	for warnAt := forever; ; {
		if len(c.inFlight) == maxAttemptsInFlight {
			c.finish(c.inFlight[1].number) // The oldest stays, so that a response can arrive however slow the nodes are.
		}
		var err error
		if target, err = c.route(ctx, target); err != nil {
			return nil, err
		}
		if c.request != nil {
			c.latest = c.request()
		}
		c.start(ctx, target, c.latest)
		var won *result
		blocks, failedAt := c.latest.blocks, c.failedAt
		if won, target = c.wait(ctx, target, blocks); target != nil && blocks > 0 && c.streamTo(target) == nil {
			won, target = c.awaitTurn(ctx, target)
		}
		if won != nil {
			return c.accept(won)
		}
		if err := c.interruption(ctx); err != nil || c.now() >= c.deadline || target == nil {
			return nil, c.failure(err)
		}
		if blocks > 0 && c.stream != nil && !c.stream.isOpen() {
			c.finish(c.attempts) // If this attempt were sent after the dial, it would supersede the next one.
		}
		// A wait on a stream is one long call, whose failures can belong to different outages.
		if !c.hasFailed() || (c.stream != nil && blocks > 0 && c.failedAt > failedAt) {
			warnAt = forever
		} else if warnAt = earliest(warnAt, c.now()+warnAfter); c.now() >= warnAt && !c.hasWarned.Swap(true) {
			c.logf("%v; still trying", c.failure(nil))
		}
	}
}

func (c *call) interruption(ctx context.Context) error {
	if ctx.Err() == nil && isClosed(c.abort) {
		return context.Canceled
	}
	return ctx.Err()
}

func (c *call) close() {
	if c.direct.done != nil {
		c.finish(1)
	}
	if c.cancel != nil {
		c.cancel()
	}
	c.leave()
}

// start sends another attempt in the background.
func (c *call) start(ctx context.Context, target *node, req request) {
	c.attempts++
	c.isWaiting = req.blocks > 0
	on := c.stream
	if on != nil && c.attempts == 1 && c.undo == nil && req.batch == nil {
		sentAt := c.now()
		e := on.send(req.op, req.body)
		c.direct = directAttempt{done: e.done, stream: on, exchange: e, sentAt: sentAt}
		c.inFlight = append(c.inFlight, attempt{number: 1, node: target})
		return
	}
	if c.results == nil {
		c.results = make(chan result)
		c.ctx, c.cancel = context.WithCancel(ctx)
	}
	derive := context.WithCancel
	if c.undo != nil {
		derive = c.lifetime.outlast
	}
	attemptCtx, cancel := derive(c.ctx)
	a := attempt{number: c.attempts, node: target, cancel: cancel}
	c.inFlight = append(c.inFlight, a)
	c.lifetime.begin()
	go func(sentAt time.Duration) {
		defer c.lifetime.done()
		defer cancel()
		r := c.send(attemptCtx, a, on, req, sentAt)
		if attemptCtx.Err() == nil {
			select {
			case c.results <- r:
				return
			case <-c.ctx.Done():
			}
		}
		if r.resp != nil && r.resp.events != nil {
			r.resp.events.close()
		}
		if c.undo != nil && r.isDefinite && r.resp.status/100 == 2 {
			c.undo(r.resp)
		}
	}(c.now())
}

func (c *cluster) send(ctx context.Context, a attempt, on *stream, req request, sentAt time.Duration) result {
	if on != nil {
		resp, err := on.roundTrip(ctx, req)
		return newResult(a, req, sentAt, resp, err)
	}
	startedAt := time.Now()
	resp, err := c.transport.send(ctx, a.node, req)
	c.streams.observe(a.node)
	r := newResult(a, req, sentAt, resp, err)
	if (err == nil || ctx.Err() == nil) && needsNewConnection(resp, err) {
		c.transport.discardConnections(ctx, a.node, startedAt)
	}
	return r
}

func (c *call) directResult() result {
	resp, err := c.direct.stream.await(context.Background(), c.direct.exchange)
	c.direct.done = nil
	return newResult(attempt{number: 1, node: c.direct.stream.node}, c.latest, c.direct.sentAt, resp, err)
}

// finish cancels an attempt if it is still running, and stops counting it toward maxAttemptsInFlight.
func (c *call) finish(number int) {
	for i, a := range c.inFlight {
		if a.number == number {
			if a.cancel != nil {
				a.cancel()
			} else if c.direct.done != nil {
				c.direct.stream.complete(c.direct.exchange.id, nil, context.Canceled)
			}
			c.inFlight = append(c.inFlight[:i], c.inFlight[i+1:]...)
			return
		}
	}
}

// wait returns a definite result, or else the node for the next attempt, or neither if the call is over. The next
// attempt is due when the latest one is overdue or has failed, or when another call has failed over. The last rule moves
// a waiter, whose long poll is expected to be slow, away from a frozen node.
func (c *call) wait(ctx context.Context, target *node, blocks time.Duration) (*result, *node) {
	sentAt, responses := time.Now(), c.responses.Load()
	next, count := c.nodes.after(target)
	overdueAfter, timeout := c.overdueAfter(blocks, count), earliest(blocks+c.timeout, c.deadline-c.now())
	if c.latest.resumes {
		timeout = blocks
	} else if c.isBulk {
		// The batch may be queued behind the others. Duplicates would lengthen that queue, and so cause more duplicates.
		overdueAfter, timeout = forever, latest(timeout, (c.expiresAt-c.now())/3)
	} else if c.latest.batch != nil {
		delay := c.batchResendDelay()
		overdueAfter, timeout = latest(overdueAfter, delay), latest(timeout, delay)
	}
	// One timer serves in turn for the hedge, the timeout and the backoff.
	timer := time.NewTimer(earliest(overdueAfter, timeout))
	defer func() { timer.Stop() }()
	for changed, isBackingOff := c.changed, false; ; {
		var r result
		select {
		case r = <-c.results:
		case <-c.direct.done:
			r = c.directResult()
		case <-changed:
			c.origin, c.changed = c.nodes.preference()
			if changed = c.changed; c.origin != target {
				c.staleThrough = c.attempts
				if changed = c.staysUntil(); changed == nil {
					return nil, c.origin
				}
			} else {
				c.staleThrough = c.attempts - 1
			}
			continue
		case <-timer.C:
			left := timeout - time.Since(sentAt)
			switch {
			case isBackingOff:
				return nil, next
			case left <= 0 && c.latest.resumes:
				c.wasUnauthorized = false
				return nil, target
			case blocks == 0 && c.defersDuplicate(target):
				if left = earliest(left, minHedgeDelay); left <= 0 {
					c.recordFailure(target, "no response", nil)
					left = earliest(c.timeout, c.deadline-c.now())
				}
			case left <= 0:
				c.recordSilence(ctx, sentAt, blocks == 0 && c.attempts >= count)
				return nil, next
			case blocks > 0:
				if c.probeIfSilent(responses); c.stream != nil && target != c.origin {
					if changed = c.staysUntil(); changed == nil {
						return nil, c.origin // The client detects slowness only at the preferred node.
					}
				}
			default:
				if left = earliest(left, c.hedger.admit(sentAt, time.Now())); left == 0 {
					return nil, next
				}
			}
			timer.Reset(left)
			continue
		case <-c.abort:
			return nil, nil
		case <-ctx.Done():
			return nil, nil
		}
		if c.finish(r.attempt); c.isFinal(r) {
			return &r, nil
		}
		isLatest := r.attempt == c.attempts
		if isLatest && c.reroutes(r.err) {
			return nil, target
		}
		// A long poll that a later attempt has replaced ends with an error, which is not a failure.
		if !r.isDefinite && (isLatest || blocks == 0) {
			c.recordFailure(r.node, r.failure(), r.resp)
		}
		if !isLatest {
			continue
		}
		if c.quickFailures++; time.Since(sentAt) >= probeAfter {
			c.quickFailures = 0
		}
		delay, left := c.backoff(count, r.resp), c.deadline-c.now()
		if c.overloaded != nil && !c.isUrgent {
			if delay+c.timeout >= left {
				return nil, nil // A retry might get no response in time, which would hide the cause.
			}
			c.leave()
			c.limiter, c.streamLimiter = nil, nil
			changed = nil // An account's limit applies at every node.
		}
		timer.Stop()
		c.isWaiting, isBackingOff, timer = false, true, time.NewTimer(earliest(delay, left))
	}
}

// batchResendDelay returns how long the latest attempt of a batch renewal waits at least. In a busy cluster, each
// duplicate delays the next batch, so only one is sent early, and only if the previous batch was much faster.
func (c *call) batchResendDelay() time.Duration {
	delay := (c.expiresAt - c.now()) / 2
	if len(c.inFlight) > 1 {
		return delay
	}
	return earliest(delay, 2*time.Duration(c.batchLatency.Load()))
}

// staysUntil returns nil if the call must move to the preferred node now, and otherwise a channel that signals when to
// decide again. In an overloaded cluster any node can lose a hedge, and resending thousands of waits would cause the
// next failover.
func (c *call) staysUntil() <-chan struct{} {
	if !c.isWaiting || c.stream == nil {
		return nil
	}
	return c.stream.retainWaits()
}

// defersDuplicate reports whether an overdue request keeps waiting, because another has just become overdue on the same
// stream. If that one succeeds elsewhere, all follow it. Duplicating a whole burst would only add to an overload.
func (c *call) defersDuplicate(target *node) bool {
	return c.stream != nil && !c.isUrgent && target == c.origin && c.now() < c.deadline &&
		!c.duplicates.admits(minHedgeDelay/2)
}

// probeIfSilent sends a probe if the number of responses has not changed. Waiters that are overdue together share one.
func (c *call) probeIfSilent(responses uint64) {
	if c.responses.Load() == responses && c.probes.admits(probeAfter/2) {
		c.probe()
	}
}

// isFinal reports whether a result ends the call. A 202 for an older attempt must not cancel the latest attempt, which
// holds the place in the queue.
func (c *call) isFinal(r result) bool {
	return r.isDefinite && (r.attempt == c.attempts || r.resp.status != http.StatusAccepted)
}

// awaitTurn delays the next attempt of a long poll, but not beyond the wait limit. Its results are those of wait.
func (c *call) awaitTurn(ctx context.Context, target *node) (*result, *node) {
	turn := time.NewTimer(c.pacer.reserve(time.Now(), c.deadline-waitGrace-c.now()))
	defer turn.Stop()
	for {
		select {
		case r := <-c.results:
			if c.finish(r.attempt); c.isFinal(r) {
				return &r, nil
			}
		case <-c.direct.done:
			r := c.directResult()
			if c.finish(r.attempt); c.isFinal(r) {
				return &r, nil
			}
		case <-c.abort:
			return nil, nil
		case <-c.changed:
			c.origin, c.changed = c.nodes.preference()
			target, c.staleThrough = c.origin, c.attempts
		case <-turn.C:
			return nil, target
		case <-ctx.Done():
			return nil, nil
		}
	}
}

// overdueAfter returns when to consider a hedge, or a probe in the case of a long poll.
func (c *call) overdueAfter(blocks time.Duration, nodes int) time.Duration {
	switch {
	case blocks > 0 && c.probe != nil:
		return probeAfter
	case blocks == 0 && c.attempts < nodes:
		return minHedgeDelay
	}
	return forever
}

func (c *call) recordFailure(n *node, failure string, resp *response) {
	if c.failures == nil {
		c.failures = map[string]string{}
	}
	c.failures[n.String()], c.failedAt, c.overloaded = failure, c.responses.Load(), nil
	if resp != nil && resp.status == http.StatusTooManyRequests && resp.isProblem() {
		c.overloaded = resp
	}
	c.nodes.refresh(minAgeAfterFailure)
}

// recordSilence is called when the latest attempt, which was sent at this time, has timed out.
func (c *call) recordSilence(ctx context.Context, sentAt time.Time, areAllNodesSlow bool) {
	c.isWaiting = false
	for _, a := range c.inFlight {
		c.recordFailure(a.node, "no response", nil)
		c.transport.discardConnections(ctx, a.node, sentAt)
	}
	if areAllNodesSlow && !c.isUrgent {
		c.timeout = earliest(2*c.timeout, maxAttemptTimeout) // Retries add to the nodes' load.
	}
}

// hasFailed reports whether the call has a failure that still matters. A waiter has recovered if its latest long poll is
// open, and the cluster has responded to any request since the failure.
func (c *call) hasFailed() bool {
	return len(c.failures) > 0 && !(c.isWaiting && c.responses.Load() > c.failedAt)
}

// failure explains why the call has no definite response. The cause is the context's error, if that ended the call.
func (c *call) failure(cause error) error {
	switch {
	case cause != nil && !c.hasFailed():
		return cause
	case c.overloaded != nil:
		return alsoMatching(c.overloaded.rejection(), cause)
	}
	return unavailable(c.failures, cause)
}

func (c *call) accept(r *result) (*response, error) {
	c.responses.Add(1)
	c.hasWarned.Store(false)
	if c.latest.batch != nil {
		c.batchLatency.Store(int64(c.now() - r.resp.sentAt))
	}
	if r.attempt > c.staleThrough && r.node != c.origin {
		c.nodes.failOver(c.origin, r.node)
	}
	if r.resp.status >= 400 {
		return r.resp, r.resp.rejection()
	}
	return r.resp, nil
}

// backoff returns 0 within a round over all nodes, and an exponential delay between rounds. Its full jitter spreads the
// clients' reconnects after an outage.
func (c *call) backoff(nodes int, resp *response) time.Duration {
	var delay time.Duration
	endsRound := c.attempts%nodes == 0
	if c.isWaiting && c.stream != nil {
		// No pacer limits such a wait, and its earlier attempts may belong to other outages.
		for failures := 2; failures <= c.quickFailures && delay < c.timeout; failures++ {
			delay = earliest(latest(2*delay, minPollBackoff), c.timeout)
		}
		delay -= jitter(delay / 2)
	} else if endsRound {
		delay = firstBackoff
		for round := 1; round < c.attempts/nodes && delay < c.timeout; round++ {
			delay *= 2
		}
		delay = jitter(earliest(delay, c.timeout))
		if c.isWaiting {
			delay += minPollBackoff
		}
	}
	if resp != nil && !c.isUrgent && (endsRound || resp.status == http.StatusTooManyRequests) {
		delay += resp.retryAfter + jitter(resp.retryAfter/4)
	}
	return delay
}

// jitter returns a random duration below limit. Before Go 1.20, every process has the same sequence of random numbers,
// so the clock is mixed in.
func jitter(limit time.Duration) time.Duration {
	return time.Duration((rand.Uint64() + uint64(time.Now().UnixNano())) % uint64(limit+1))
}
