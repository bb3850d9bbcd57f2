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
	maxConcurrentCalls  = 64 // For each of: opening, renewing and ending sessions.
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
	lifetime  *lifetime
	hedger    hedger
	pacer     pacer
	now       clock
	logf      func(format string, args ...any)
	hasWarned atomic.Bool
	responses atomic.Uint64 // The number of calls that have received a definite response.

	// Each kind of request has its own limit, so that a burst of acquires delays no renewal and no release.
	opens, renewals, ends, surplusEnds limiter
}

func (c *cluster) closeIdleConnections() {
	for _, n := range c.nodes.all() {
		n.closeIdleConnections()
	}
}

// A limiter is a semaphore that limits concurrent calls, and with them the number of connections.
type limiter chan struct{}

// A call is one request, and all attempts to get a response to it.
type call struct {
	*cluster
	request  func() request // Called for each attempt.
	timeout  time.Duration  // See attemptTimeout.
	deadline time.Duration
	limiter  limiter // May be nil.
	isUrgent bool    // Whether a lease depends on the call, which therefore does not wait for Retry-After.
	probe    func()  // Sends a request that reveals a slow node, because a long poll cannot. May be nil.

	// undo is set if the request is not idempotent. It receives each successful response that the caller does not get.
	undo func(*response)

	attempts int
	inFlight []attempt // Oldest first.
	results  chan result

	origin       *node           // The preferred node, as last seen.
	changed      <-chan struct{} // Closed when the preferred node changes.
	staleThrough int             // The last attempt that was sent before origin was preferred.

	failures   map[string]string // The latest failure of each node.
	failedAt   uint64            // The value of cluster.responses at the latest failure.
	overloaded *response         // The latest failure, if that was a 429.
	isWaiting  bool              // Whether the latest attempt is a long poll that is not overdue.
}

type attempt struct {
	number int
	node   *node
	cancel context.CancelFunc
}

type result struct {
	attempt    int
	node       *node
	resp       *response // Nil if there was no response.
	isDefinite bool
	failure    string
}

// newCall returns a call that uses the same request for every attempt.
func (c *cluster) newCall(req request, timeout, deadline time.Duration) *call {
	return &call{cluster: c, request: func() request { return req }, timeout: timeout, deadline: deadline}
}

// do returns a successful response, a *RejectedError, an *unavailableError, or the context's error.
func (c *call) do(ctx context.Context) (*response, error) {
	if err := c.enter(ctx); err != nil {
		return nil, err
	}
	defer c.leave()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	c.results, c.failures = make(chan result), map[string]string{}
	c.nodes.refresh(addressesMaxAge)
	c.origin, c.changed = c.nodes.preference()
	warnAt := forever
	for target := c.origin; ; {
		if len(c.inFlight) == maxAttemptsInFlight {
			c.finish(c.inFlight[1].number) // The oldest stays, so that a response can arrive however slow the nodes are.
		}
		req := c.request()
		c.start(ctx, target, req)
		var won *result
		if won, target = c.wait(ctx, target, req.blocks); target != nil && req.blocks > 0 {
			won, target = c.awaitTurn(ctx, target)
		}
		if won != nil {
			return c.accept(won)
		}
		if ctx.Err() != nil || c.now() >= c.deadline || target == nil {
			return nil, c.failure(ctx.Err())
		}
		if !c.hasFailed() {
			warnAt = forever
		} else if warnAt = earliest(warnAt, c.now()+warnAfter); c.now() >= warnAt && !c.hasWarned.Swap(true) {
			c.logf("%v; still trying", c.failure(nil))
		}
	}
}

func (c *call) enter(ctx context.Context) error {
	if c.limiter == nil || ctx.Err() != nil {
		return ctx.Err()
	}
	select {
	case c.limiter <- struct{}{}:
		return nil
	default:
	}
	timer := time.NewTimer(c.deadline - c.now())
	defer timer.Stop()
	select {
	case c.limiter <- struct{}{}:
		return nil
	case <-timer.C:
		return fmt.Errorf("%w: %d earlier requests are still unanswered", ErrUnavailable, cap(c.limiter))
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (c *call) leave() {
	if c.limiter != nil {
		<-c.limiter
		c.limiter = nil
	}
}

// start sends another attempt in the background.
func (c *call) start(ctx context.Context, target *node, req request) {
	c.attempts++
	c.isWaiting = req.blocks > 0
	derive := context.WithCancel
	if c.undo != nil {
		derive = c.lifetime.outlast
	}
	attemptCtx, cancel := derive(ctx)
	a := attempt{number: c.attempts, node: target, cancel: cancel}
	c.inFlight = append(c.inFlight, a)
	c.lifetime.begin()
	go func(sentAt time.Duration) {
		defer c.lifetime.done()
		defer cancel()
		r := c.send(attemptCtx, a, req, sentAt)
		if attemptCtx.Err() == nil {
			select {
			case c.results <- r:
				return
			case <-ctx.Done():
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

func (c *cluster) send(ctx context.Context, a attempt, req request, sentAt time.Duration) result {
	startedAt := time.Now()
	resp, err := c.transport.send(ctx, a.node, req)
	r := result{attempt: a.number, node: a.node, resp: resp}
	if err != nil {
		r.failure = err.Error()
	} else {
		resp.sentAt = sentAt
		r.isDefinite = req.isDefinite(resp)
		r.failure = strings.TrimSpace(fmt.Sprintf("status %d %s", resp.status, resp.Detail))
	}
	if (err == nil || ctx.Err() == nil) && needsNewConnection(resp, err) {
		c.transport.discardConnections(ctx, a.node, startedAt)
	}
	return r
}

// finish cancels an attempt if it is still running, and stops counting it toward maxAttemptsInFlight.
func (c *call) finish(number int) {
	for i, a := range c.inFlight {
		if a.number == number {
			a.cancel()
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
	timeout := time.NewTimer(earliest(blocks+c.timeout, c.deadline-c.now()))
	defer timeout.Stop()
	overdue := time.NewTimer(c.overdueAfter(blocks, count))
	defer overdue.Stop()
	var retry <-chan time.Time
	silence, hedge, changed := timeout.C, overdue.C, c.changed
	for {
		select {
		case r := <-c.results:
			c.finish(r.attempt)
			if c.isFinal(r) {
				return &r, nil
			}
			isLatest := r.attempt == c.attempts
			// A long poll that a later attempt has replaced ends with an error, which is not a failure.
			if !r.isDefinite && (isLatest || blocks == 0) {
				c.recordFailure(r.node, r.failure, r.resp)
			}
			if !isLatest {
				continue
			}
			delay, left := c.backoff(count, r.resp), c.deadline-c.now()
			if c.overloaded != nil && !c.isUrgent {
				if delay+c.timeout >= left {
					return nil, nil // A retry might get no response in time, which would hide the cause.
				}
				c.leave()
				changed = nil // An account's limit applies at every node.
			}
			c.isWaiting, silence, hedge, retry = false, nil, nil, time.After(earliest(delay, left))
		case <-changed:
			c.origin, c.changed = c.nodes.preference()
			if changed = c.changed; c.origin != target {
				c.staleThrough = c.attempts
				return nil, c.origin
			}
			c.staleThrough = c.attempts - 1
		case <-hedge:
			if blocks > 0 {
				if c.responses.Load() == responses {
					c.probe()
				}
			} else if left := c.hedger.admit(sentAt, time.Now()); left > 0 {
				overdue.Reset(left)
			} else {
				return nil, next
			}
		case <-silence:
			c.recordSilence(ctx, sentAt, blocks == 0 && c.attempts >= count)
			return nil, next
		case <-retry:
			return nil, next
		case <-ctx.Done():
			return nil, nil
		}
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
	if endsRound {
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
