package holdfast

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"
)

const warnAfter = 3 * time.Second

var (
	errNoResponse = errors.New("no response")
	errNotReady   = errors.New("the node is not ready")
)

// A failure is the latest error of an address or a call. The zero value means that there was none.
type failure struct {
	err error
	at  time.Duration // A reading of driver.uptime.
}

func (f failure) String() string {
	if f.err == nil {
		return errNoResponse.Error()
	}
	return f.err.Error()
}

// A history has the facts that explain why a call has no definite response. They affect no choice of a node.
type history struct {
	failure    failure
	overloaded *response     // The latest failure, if that was a node's 429.
	warnAt     time.Duration // 0 unless the call is failing.
}

// A statusError is a response that is not a success.
type statusError struct{ *response }

func (e statusError) Error() string {
	return strings.TrimSpace(fmt.Sprintf("status %d %s", e.status, e.Detail))
}

func (c *connection) recordFailure(err error) {
	d := c.driver
	c.node.failure = failure{err, d.uptime()}
	d.observer.recordFailure(c, err, d.now())
	d.nodes.refresh(minAgeAfterFailure)
}

func (c *call) recordFailure(a *attempt, resp *response, err error) {
	if c.isWait && c.driver.respondedAt > c.failure.at {
		c.warnAt = 0 // The failures of a long wait can belong to different outages.
	}
	if c.overloaded = nil; resp != nil {
		if err = (statusError{resp}); resp.status == http.StatusTooManyRequests && resp.isProblem() {
			if c.overloaded = resp; c.ticket != nil {
				c.driver.window.recordOverload(c, resp)
			}
		}
	}
	a.conn.recordFailure(err)
	c.failure = a.conn.node.failure
	c.warnIfFailing()
}

// isFailing reports whether the call has a failure that still matters. A waiter has recovered if its latest attempt is
// open, and the cluster has responded to any request since the failure.
func (c *call) isFailing() bool {
	switch d := c.driver; {
	case c.isWait && c.current != nil:
		return c.failure.err != nil && c.failure.at >= d.respondedAt
	case c.failure.err != nil:
		return true
	case d.active == nil:
		return d.uptime()-c.startedAt >= c.responseTime() || len(d.failuresSince(d.respondedAt)) > 0
	default:
		return !c.isWait && d.uptime()-c.firstSentAt >= c.responseTime()
	}
}

func (d *driver) failuresSince(start time.Duration) map[string]string {
	failures := map[string]string{}
	for _, n := range d.nodes.all() {
		if n.failure.err != nil && n.failure.at >= start {
			failures[n.String()] = n.failure.String()
		}
	}
	return failures
}

// explain returns the error of a call without a definite response. The cause is the context's error, if there is one.
func (c *call) explain(cause error) error {
	if cause != nil && !c.isFailing() {
		return cause
	} else if c.overloaded != nil {
		return alsoMatching(c.overloaded.rejection(), cause)
	}
	d := c.driver
	failures := d.failuresSince(min(c.startedAt, d.respondedAt))
	addSilent := func(n *node) {
		if failures[n.String()] == "" {
			failures[n.String()] = errNoResponse.Error()
		}
	}
	for _, a := range c.attempts {
		addSilent(a.conn.node)
	}
	for _, conn := range d.connections {
		if d.active == nil {
			addSilent(conn.node)
		}
	}
	return unavailable(failures, cause)
}

// explainUnsent returns the error of a held-back acquire whose context has ended. The calls ahead of it reveal an outage.
func (d *driver) explainUnsent(cause error) error {
	for c := range d.requests {
		return c.explain(cause)
	}
	if c := d.anyWait(); c != nil {
		return c.explain(cause)
	}
	return cause
}

func (d *driver) warnOfOutage() {
	for c := range d.requests {
		c.warnIfFailing()
	}
	if c := d.anyWait(); c != nil && d.active == nil {
		c.warnIfFailing()
	}
}

func (c *call) warnIfFailing() {
	switch d := c.driver; {
	case d.hasWarned:
	case !c.isFailing():
		c.warnAt = 0
	case c.warnAt == 0:
		c.warnAt = d.uptime() + warnAfter
	case d.uptime() >= c.warnAt:
		d.hasWarned = true
		go d.logf("%v; still trying", c.explain(nil))
	}
}
