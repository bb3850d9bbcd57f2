package holdfast

import (
	"cmp"
	"context"
	"math/rand/v2"
	"net/http"
	"slices"
	"time"

	"holdfast/internal/manager"
)

const (
	attemptsMax                                     = 6
	watchResendMillis                               = 4_000
	retryMillis, retryMillisMax, failureResetMillis = 50, 1_000, 5_000
)

// A call is one operation, and all attempts to get a definite response to it.
//
// Every operation of this package is idempotent or can be undone, so earlier attempts stay open. That matters for
// waiters: closing an HTTP request withdraws it, unless a newer attempt has taken over its place in the queue.
type call struct {
	method
	driver      *driver
	ctx         context.Context
	body        any
	build       func(isStreamed bool) request // Replaces body if that differs between attempts.
	ttl         time.Duration
	deadline    time.Duration
	abort       <-chan struct{} // Cancels the call like its context, without the cost of deriving one. May be nil.
	session     *session        // Set if the call is needed only until this session stops.
	ticket      *ticket         // Set for an open or an acquire.
	expiresAt   time.Duration   // For a renewal: when the lease ends.
	isScheduled bool            // Whether the call is a renewal that no caller awaits.

	isWait, needsHTTP, mayBatch bool

	mayReuse bool         // For an open: whether an idle session may replace it after a rejection.
	reused   *idleSession // The session that has done so.

	id        int64
	attempts  []*attempt // In flight, oldest first.
	current   *attempt   // The attempt that was sent last, until it ends.
	queued    *attempt   // The attempt that is sent next.
	timer     *time.Timer
	followers []*call // See httpSender.testRoute.
	testedOn  *connection
	history

	startedAt, firstSentAt, retryAt, resumeAt time.Duration // Readings of driver.uptime, or forever.

	failures    int // In a row.
	failedOn    *connection
	isThrottled bool // Whether the call waits for Retry-After. An account's limit applies at every node.

	done chan struct{}
	resp *response
	err  error
}

func (d *driver) newCall(ctx context.Context, m method, body any, ttl, deadline time.Duration) *call {
	return &call{
		method: m, driver: d, ctx: ctx, body: body, ttl: ttl, deadline: deadline, needsHTTP: m.op == "",
		expiresAt: forever, firstSentAt: forever, retryAt: forever, resumeAt: forever, done: make(chan struct{}),
	}
}

// do returns a successful response, a *RejectedError, an *unavailableError, or the context's error.
func (c *call) do() (*response, error) {
	if err := c.interruption(); err != nil {
		return nil, err
	}
	c.driver.locked(c.start)
	return c.await()
}

func (c *call) await() (*response, error) {
	select {
	case <-c.done:
		return c.resp, c.err
	case <-c.abort:
	case <-c.ctx.Done():
	}
	cause := c.interruption()
	c.driver.locked(func() { c.finish(nil, c.explain(cause)) })
	return c.resp, c.err
}

func (c *call) interruption() error {
	if c.ctx.Err() == nil && isClosed(c.abort) {
		return context.Canceled
	}
	return c.ctx.Err()
}

func (c *call) start() {
	d := c.driver
	d.lastID++
	c.id, c.startedAt = d.lastID, d.uptime()
	if d.newCalls = append(d.newCalls, c); c.isWait {
		d.waits[c] = struct{}{}
	} else {
		d.requests[c] = struct{}{}
	}
	c.send(false)
	if d.active == nil && d.pending() == 1 {
		d.tick()
	}
}

// send queues an attempt on the active connection. If there is none, the next switch does that.
func (c *call) send(isRetry bool) {
	d := c.driver
	c.queued, c.retryAt, c.isThrottled = nil, forever, false
	d.tickWithin(d.manager.RequestTickMillis())
	if d.active == nil || isClosed(c.done) {
		return
	}
	if c.current != nil {
		c.current.freeSlot()
	}
	c.queued = &attempt{method: c.method, body: c.body, call: c, conn: d.active, isRetry: isRetry}
	if d.active.stream == nil || c.needsHTTP {
		d.active.http.enqueue(c.queued)
	} else {
		d.active.stream.enqueue(c.queued)
	}
}

// resend sends the matching calls again, in their original order.
func resend(set map[*call]struct{}, matches func(*call) bool) {
	var calls []*call
	for c := range set {
		if !c.isThrottled && matches(c) {
			calls = append(calls, c)
		}
	}
	slices.SortFunc(calls, func(a, b *call) int { return cmp.Compare(a.id, b.id) })
	for _, c := range calls {
		c.send(c.firstSentAt != forever)
	}
}

// prepare is called just before an attempt is written. It reports false if the attempt is no longer needed.
func (c *call) prepare(a *attempt) bool {
	if a != c.queued || isClosed(c.abort) || (a.isRetry && c.session != nil && c.session.hasStopped()) {
		return false
	}
	if c.build != nil {
		a.request = c.build(a.conn.stream != nil && !c.needsHTTP)
	}
	if len(c.attempts) == attemptsMax {
		c.abandon(c.attempts[1]) // The oldest stays, so that a response can arrive however slow the nodes are.
	}
	if c.isWait {
		delete(c.driver.requests, c)
		c.driver.hasNewWait = c.driver.hasNewWait || a.isRetry || c.firstSentAt == forever
		if c.resumeAt = a.writtenAt + a.blocks; !a.resumes {
			c.resumeAt += c.responseTime()
		}
	} else if c.is(opWatch) {
		a.resumes, c.resumeAt = true, a.writtenAt+watchResendMillis*time.Millisecond
	}
	c.attempts, c.current, c.queued = append(c.attempts, a), a, nil
	c.firstSentAt = min(c.firstSentAt, a.writtenAt)
	if c.timer != nil {
		c.setTimer()
	}
	return true
}

// responseTime is the time within which a working node responds.
func (c *call) responseTime() time.Duration {
	return max(min(c.ttl/6, retryMillisMax*time.Millisecond), 2*retryMillis*time.Millisecond)
}

// leaseLeft returns how urgent a renewal is. A lease that has run out is no longer urgent: the outage may be long, and
// the next leader restarts the TTL.
func (c *call) leaseLeft(now time.Duration) time.Duration {
	if now < c.expiresAt {
		return c.expiresAt - now
	}
	return c.ttl / 3
}

// testsConnection reports whether the call's failures are faults of the active connection. A gateway that blocks only
// watches must not move the sessions of a working stream.
func (c *call) testsConnection() bool {
	return !c.is(opWatch) || c.driver.activeStream.Load() == nil || c.driver.renewer.size() == 0
}

func (c *call) isBackingOff() bool { return c.retryAt != forever }

func (c *call) setTimer() {
	if d := c.driver; !isClosed(c.done) {
		stopTimer(c.timer)
		c.timer = d.after(min(c.deadline-d.now(), min(c.retryAt, c.resumeAt)-d.uptime()), c.onTimer)
	}
}

func (c *call) onTimer() {
	switch d, now := c.driver, c.driver.uptime(); {
	case isClosed(c.done):
	case d.now() >= c.deadline:
		c.finish(nil, c.explain(nil))
	case now >= c.resumeAt && c.queued == nil && c.current != nil && !c.current.resumes:
		d.requests[c], c.firstSentAt, c.resumeAt = struct{}{}, now, forever // The node should have responded by now.
	case now >= c.resumeAt:
		c.resumeAt = forever
		c.send(false)
	case now >= c.retryAt && c.mayBatch && d.active != nil && d.active.stream == nil: // The batch stays together.
		resend(d.requests, func(other *call) bool { return other.mayBatch && other.isBackingOff() })
	case now >= c.retryAt:
		c.send(true)
	}
	c.setTimer()
}

// receive handles the outcome of an attempt, which is a response or an error.
func (c *call) receive(a *attempt, resp *response, err error) {
	isLatest, isSuccess := a == c.current, c.isSuccess(resp)
	isStillWaiting := isSuccess && c.isWait && resp.status == http.StatusAccepted
	c.remove(a)
	switch {
	case isClosed(c.done):
		if isSuccess && c.is(opOpen) {
			c.driver.idle.discard(idleSession{id: resp.Session})
		}
		resp.closeEvents()
	case isSuccess && !isStillWaiting:
		c.recordResponse(a)
		c.finish(resp, nil)
	case !isLatest: // A newer attempt may still take effect.
	case isStillWaiting:
		c.recordResponse(a)
		c.send(false)
	case resp.isRejection() && resp.status == http.StatusUnauthorized && a.conn.leaveAfterRejection(resp):
		c.recordFailure(a, resp, nil)
		c.retry(a, resp)
	case resp.isRejection():
		if c.is(opRenew) && (resp.status == http.StatusUnauthorized || resp.status == http.StatusForbidden) {
			c.driver.observer.recordFailure(a.conn, statusError{resp}, c.driver.now())
		}
		c.recordResponse(a)
		c.finish(resp, resp.rejection())
		if resp.status == http.StatusUnauthorized && a.conn.stream == nil {
			a.conn.http.rejectBacklog(resp)
		}
	case err == errTooLarge:
		c.needsHTTP = true
		c.send(false)
	default:
		c.recordFailure(a, resp, err)
		c.retry(a, resp)
	}
}

func (c *call) recordResponse(a *attempt) {
	d := c.driver
	c.history, c.failures = history{}, 0
	d.respondedAt, d.hasWarned, d.rejecting, a.conn.hasServed = d.uptime(), false, nil, true
	d.hasProgress = d.hasProgress || a.conn == d.active
	d.hasNewWait = d.hasNewWait && c.isWait
	if a.conn == c.testedOn {
		sendSingly(c.followers)
	}
}

// retry is called when the latest attempt has failed. The response may be nil.
func (c *call) retry(a *attempt, resp *response) {
	d, now := c.driver, c.driver.uptime()
	isLimited := resp != nil && resp.status == http.StatusTooManyRequests
	if c.queued != nil {
		return
	} else if a.conn != d.active && !isLimited {
		c.send(true)
		return
	}
	if now-a.writtenAt >= failureResetMillis*time.Millisecond {
		c.failures = 0
	}
	isRepeated := c.failures > 0 && c.failedOn == a.conn
	c.failures, c.failedOn = c.failures+1, a.conn
	delay := backoff(c.failures, c.responseTime())
	if isLimited && resp.retryAfter > 0 && !c.is(opRenew) {
		delay = resp.retryAfter + jitter(resp.retryAfter/4)
		c.isThrottled, c.firstSentAt, c.resumeAt = true, forever, forever
		if c.overloaded != nil && delay+c.responseTime() >= c.deadline-d.now() {
			c.finish(nil, c.explain(nil)) // A retry might get no response in time, which would hide the cause.
		}
	}
	c.retryAt = now + delay
	c.setTimer()
	if isRepeated && !isLimited && c.testsConnection() {
		a.conn.report(manager.Event{Type: manager.Failing})
	}
}

func backoff(failures int, limit time.Duration) time.Duration {
	delay := retryMillis * time.Millisecond
	for ; failures > 1 && delay < limit; failures-- {
		delay = min(2*delay, limit)
	}
	return delay - jitter(delay/2)
}

// jitter returns a random duration up to limit.
func jitter(limit time.Duration) time.Duration { return rand.N(limit + 1) }

func (c *call) finish(resp *response, err error) {
	if isClosed(c.done) {
		return
	}
	delete(c.driver.requests, c)
	delete(c.driver.waits, c)
	delete(c.driver.window.refusedOpens, c)
	stopTimer(c.timer)
	for len(c.attempts) > 0 {
		c.abandon(c.attempts[0])
	}
	c.resp, c.err, c.queued = resp, err, nil
	close(c.done)
}

func (c *call) remove(a *attempt) {
	if a == c.current {
		c.current = nil
	}
	for i, other := range c.attempts {
		if other == a {
			c.attempts = append(c.attempts[:i], c.attempts[i+1:]...)
			return
		}
	}
}

// abandon stops waiting for an attempt. An open stays in flight, because only its response identifies the session to end.
func (c *call) abandon(a *attempt) {
	c.remove(a)
	a.freeSlot()
	if !c.is(opOpen) {
		a.withdraw()
		return
	}
	stop := c.driver.lifetime.awaitLate(func() { c.driver.locked(a.withdraw) })
	a.onEnd = func(*response) { stop() }
}
