package holdfast

import (
	"context"
	"fmt"
	"math/rand"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	maxHedgeDelay       = time.Second // The longest time to wait for one node before also trying the next.
	maxAttemptsInFlight = 6
	firstBackoff        = 50 * time.Millisecond
	warnAfter           = 3 * time.Second
)

// hedgeDelay is how long to wait for a node before also trying the next. A renewal can try three nodes in time.
func hedgeDelay(ttl time.Duration) time.Duration { return earliest(maxHedgeDelay, ttl/6) }

// A cluster retries a request across the nodes until one of them accepts or rejects it.
//
// Every request of this package is idempotent, so it can be sent to several nodes. If a node is slow, the request also
// goes to the next one, and the first attempt stays open. That matters for waiters: a node removes a waiter from the
// queue when its connection closes, unless a newer attempt has taken over its place.
type cluster struct {
	urls      []string
	transport *transport
	now       clock
	logf      func(format string, args ...any)
	hasWarned atomic.Bool

	mu        sync.Mutex
	preferred int
	changed   chan struct{} // Closed when preferred changes.
}

func (c *cluster) preference() (node int, changed <-chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.preferred, c.changed
}

func (c *cluster) prefer(node int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if node != c.preferred {
		close(c.changed)
		c.preferred, c.changed = node, make(chan struct{})
	}
}

// A call is one request, and all attempts to get a response to it.
type call struct {
	*cluster
	request    func() request // Called for each attempt.
	hedgeDelay time.Duration
	deadline   time.Duration

	attempts int
	inFlight []attempt // Oldest first.
	results  chan result
	failures map[string]string
}

type attempt struct {
	number int
	cancel context.CancelFunc
}

type result struct {
	attempt, node int
	resp          *response // Nil if the attempt failed.
	failure       string
}

// send makes a call that uses the same request for every attempt.
func (c *cluster) send(ctx context.Context, req request, hedgeDelay, deadline time.Duration) (*response, error) {
	return (&call{cluster: c, request: func() request { return req }, hedgeDelay: hedgeDelay, deadline: deadline}).do(ctx)
}

// do returns a successful response, a *RejectedError, an *unavailableError, or the context's error.
func (c *call) do(ctx context.Context) (*response, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	c.results, c.failures = make(chan result), map[string]string{}
	warnAt := forever
	node, changed := c.preference()
	for {
		if len(c.inFlight) == maxAttemptsInFlight {
			c.finish(c.inFlight[0].number)
		}
		req := c.request()
		c.start(ctx, node, req)
		won, next := c.wait(ctx, node, changed, earliest(req.blocks+c.hedgeDelay, c.deadline-c.now()))
		switch {
		case won != nil:
			return c.accept(won)
		case ctx.Err() != nil && len(c.failures) == 0:
			return nil, ctx.Err()
		case ctx.Err() != nil || c.now() >= c.deadline:
			return nil, &unavailableError{c.failures, ctx.Err()}
		}
		if warnAt = earliest(warnAt, c.now()+warnAfter); c.now() >= warnAt && !c.hasWarned.Swap(true) {
			c.logf("%v; still trying", &unavailableError{failures: c.failures})
		}
		node = next
		_, changed = c.preference()
	}
}

// start sends another attempt in the background.
func (c *call) start(ctx context.Context, node int, req request) {
	c.attempts++
	ctx, cancel := context.WithCancel(ctx)
	c.inFlight = append(c.inFlight, attempt{c.attempts, cancel})
	r, sentAt := result{attempt: c.attempts, node: node}, c.now()
	go func() {
		switch resp, err := c.transport.send(ctx, c.urls[node], req); {
		case err != nil:
			r.failure = err.Error()
		case !isDefinite(req, resp):
			r.failure = strings.TrimSpace(fmt.Sprintf("status %d %s", resp.status, resp.Detail))
		default:
			resp.sentAt = sentAt
			r.resp = resp
		}
		if ctx.Err() == nil {
			select {
			case c.results <- r:
			case <-ctx.Done():
			}
		}
	}()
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

// wait returns a definite result, or else the node for the next attempt. That attempt is due after the timeout, after
// the latest attempt has failed, or when another call has failed over. The last rule moves a waiter, whose long poll
// is expected to be slow, away from a frozen node.
func (c *call) wait(ctx context.Context, node int, changed <-chan struct{}, timeout time.Duration) (*result, int) {
	timer := time.NewTimer(timeout)
	defer timer.Stop()
	var retry <-chan time.Time
	next := (node + 1) % len(c.urls)
	for {
		select {
		case r := <-c.results:
			c.finish(r.attempt)
			isLatest := r.attempt == c.attempts
			// A 202 for an older attempt must not cancel the latest attempt, which holds the place in the queue.
			if r.resp != nil && (isLatest || r.resp.status != http.StatusAccepted) {
				return &r, node
			}
			if r.resp == nil {
				c.failures[c.urls[r.node]] = r.failure
			}
			if isLatest {
				retry = time.After(c.backoff())
			}
		case <-changed:
			var preferred int
			if preferred, changed = c.preference(); preferred != node {
				return nil, preferred
			}
		case <-timer.C:
			if c.failures[c.urls[node]] == "" {
				c.failures[c.urls[node]] = "no response"
			}
			return nil, next
		case <-retry:
			return nil, next
		case <-ctx.Done():
			return nil, next
		}
	}
}

func (c *call) accept(r *result) (*response, error) {
	c.hasWarned.Store(false)
	if c.attempts > 1 {
		c.prefer(r.node)
	}
	if r.resp.status >= 400 {
		return nil, &RejectedError{strings.TrimPrefix(r.resp.Type, "/problems/"), r.resp.Detail, r.resp.Holders}
	}
	return r.resp, nil
}

// backoff returns 0 within a round over all nodes, and an exponential delay with jitter between rounds.
func (c *call) backoff() time.Duration {
	if c.attempts%len(c.urls) != 0 {
		return 0
	}
	delay := firstBackoff
	for round := 1; round < c.attempts/len(c.urls) && delay < c.hedgeDelay; round++ {
		delay *= 2
	}
	return time.Duration(float64(earliest(delay, c.hedgeDelay)) * (1 - rand.Float64()/2))
}

// isDefinite reports whether a node accepted or rejected the request. A page from a proxy counts as neither.
func isDefinite(req request, resp *response) bool {
	if resp.status/100 == 2 {
		return req.succeeded(resp)
	}
	isProblem := strings.HasPrefix(resp.Type, "/problems/")
	return isProblem && resp.status/100 == 4 && resp.status != http.StatusTooManyRequests
}
