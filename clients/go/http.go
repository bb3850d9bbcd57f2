package holdfast

import (
	"context"
	"errors"
	"math"
	"net/http"
	"net/http/httptrace"
	"sync/atomic"
	"syscall"
	"time"

	"holdfast/internal/manager"
)

const (
	httpSockets      = 64  // Renewals have as many sockets again, and waits use neither.
	maxBatchSize     = 500 // This keeps the request and the response below batchBytes.
	maxFallbackDelay = 5 * time.Second

	// Each wait needs a socket, so resending all of them at once would overload the next node.
	httpWaitMillis, httpWaitBurst = 5, 16
	resendInterval                = httpWaitMillis * time.Millisecond
)

// An httpSender sends the attempts of a connection as HTTP requests.
type httpSender struct {
	*connection
	batched, renewals, requests, opens, waits, resentWaits queue

	batchSize  int
	nextTurn   time.Duration // When the next wait may be resent.
	pacer      *time.Timer
	isFlushing bool
}

// openHTTP starts without idle sockets. A large resend to the same address first waits for one request, because more
// sockets would sustain the backlog of a server that accepts them slowly.
func (c *connection) openHTTP(isLargeResend bool) {
	if c.node.wasUsed.Load() {
		c.driver.transport.discardConnections(c.ctx, c.node, time.Now())
	}
	if isLargeResend {
		_, _ = c.driver.transport.send(c.ctx, c.node, request{method: opReady}) // A gateway might block this route.
	}
	c.driver.locked(func() { c.report(manager.Event{Type: manager.Opened, NodeState: manager.UnknownNode}) })
}

// probe tests HTTP on a new socket, which distinguishes a proxy that drops upgrades from an outage.
func (c *connection) probe() {
	unused := &node{url: c.node.url, address: c.node.address}
	defer unused.closeIdleConnections()
	resp, err := c.driver.transport.send(c.ctx, unused, request{method: opReady})
	c.driver.locked(func() {
		switch {
		case err != nil:
			c.fail(err)
		case isTransient(resp.status):
			c.fail(statusError{resp})
		default:
			c.recordMessage()
			c.report(manager.Event{Type: manager.Opened})
			c.close(nil)
		}
	})
}

func (h *httpSender) enqueue(a *attempt) {
	switch {
	case a.call.mayBatch && h.batchSize > 1:
		h.batched.push(a)
	case a.is(opRenew):
		h.renewals.push(a)
	case a.is(opOpen):
		h.opens.push(a)
	case !a.call.isWait:
		h.requests.push(a)
	case a.isRetry:
		h.resentWaits.push(a)
	default:
		h.waits.push(a)
	}
	a.flush = h.flush
	h.flush()
}

// flush sends in the background, so that renewals that are queued together share a batch.
func (h *httpSender) flush() {
	if !h.isFlushing {
		h.isFlushing = true
		go h.driver.locked(h.sendQueued)
	}
}

func (h *httpSender) sendQueued() {
	h.isFlushing = false
	for h.batched.running+h.renewals.running < httpSockets {
		first := h.batched.takeSlots(h.batched.running + 1)
		if first == nil {
			break
		}
		h.start(h.batched.take(first, h.batchSize-1)...)
	}
	attempts := h.renewals.takeSlots(httpSockets - h.batched.running)
	attempts = append(attempts, h.requests.takeSlots(httpSockets-h.opens.running)...)
	attempts = append(attempts, h.opens.takeSlots(httpSockets-h.requests.running)...)
	for _, a := range append(h.waits.take(attempts, math.MaxInt), h.takeResentWaits()...) {
		h.start(a)
	}
}

func (h *httpSender) takeResentWaits() []*attempt {
	now := h.driver.uptime()
	h.nextTurn = max(h.nextTurn, now-(httpWaitBurst-1)*resendInterval)
	waits := h.resentWaits.take(nil, int((now-h.nextTurn+resendInterval)/resendInterval))
	h.nextTurn += time.Duration(len(waits)) * resendInterval
	if stopTimer(h.pacer); len(h.resentWaits.retries) > 0 {
		h.pacer = h.driver.after(h.nextTurn-now, h.flush)
	}
	return waits
}

// start sends one HTTP request, which stays open until all of its attempts have ended.
func (h *httpSender) start(batch ...*attempt) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(batch[0].call.ctx))
	open := len(batch)
	release := func() {
		if open--; open == 0 {
			cancel()
		}
	}
	for _, a := range batch {
		a.cancel = release
	}
	h.driver.running.spawn(func() {
		if len(batch) > 1 {
			h.renewBatch(ctx, batch)
			return
		}
		resp, err := h.roundTrip(ctx, batch[0].request)
		h.driver.locked(func() { batch[0].end(resp, err) })
	})
}

func (h *httpSender) roundTrip(ctx context.Context, req request) (*response, error) {
	var hasSocket atomic.Bool
	trace := &httptrace.ClientTrace{
		GetConn: func(string) { hasSocket.Store(false) },
		GotConn: func(httptrace.GotConnInfo) { hasSocket.Store(true) },
	}
	d, startedAt := h.driver, time.Now()
	resp, err := d.transport.send(httptrace.WithClientTrace(ctx, trace), h.node, req)
	switch {
	case ctx.Err() != nil:
	case errors.Is(err, syscall.EMFILE): // Another node would not help, and renewals need the idle sockets.
	case err != nil && !hasSocket.Load() && h.stream == nil:
		d.locked(func() { h.fail(dialError{err, manager.Unreachable}) })
	case err != nil || resp.status >= 500 || hasFailedResult(resp):
		// The idle sockets have probably failed too. Through a load balancer, only a new one can reach another node.
		d.transport.discardConnections(ctx, h.node, startedAt)
	case h.node.isHoldfast.Load() && d.mustLogCustom.Swap(false):
		d.logFallback(h.node, "Config.Transport is set")
	}
	return resp, err
}

func (h *httpSender) renewBatch(ctx context.Context, batch []*attempt) {
	d, calls, items := h.driver, make([]*call, len(batch)), make([]any, len(batch))
	now, lease := d.now(), forever
	for i, a := range batch {
		calls[i], items[i], lease = a.call, a.body, min(lease, a.call.leaseLeft(now))
	}
	overdue := d.after(min(lease/4, maxFallbackDelay), func() { h.testRoute(calls) })
	resp, err := h.roundTrip(ctx, request{method: opRenewMany, body: fields{"sessions": items}})
	overdue.Stop()
	d.mu.Lock()
	defer d.mu.Unlock()
	switch {
	case err != nil:
		if h.isManaged() {
			h.testRoute(calls)
		}
	case resp.status == http.StatusOK && len(resp.Results) == len(batch):
		for i, a := range batch {
			resp.Results[i].status = resultStatus(&resp.Results[i])
			a.end(&resp.Results[i], nil)
		}
		return
	case resp.status == http.StatusRequestEntityTooLarge:
		h.batchSize = (len(batch) + 1) / 2
		for _, c := range calls {
			c.send(true)
		}
	case !isTransient(resp.status): // A proxy with a list of allowed paths.
		sendSingly(calls)
	case !resp.isProblem():
		h.testRoute(calls)
	}
	if err == nil && !isTransient(resp.status) {
		resp, err = nil, statusError{resp} // It concerns the route, and no single session.
	}
	for _, a := range batch {
		a.end(resp, err)
	}
}

// resultStatus returns the status of one renewal in a batch.
func resultStatus(result *response) int {
	switch {
	case result.Type == "":
		return http.StatusOK
	case errors.Is(result.rejection(), errSessionExpired):
		return http.StatusNotFound
	}
	return http.StatusServiceUnavailable
}

func hasFailedResult(resp *response) bool {
	for i := range resp.Results {
		if isTransient(resultStatus(&resp.Results[i])) {
			return true
		}
	}
	return false
}

// testRoute sends one renewal of a batch singly, because a proxy that blocks the route can look like an outage. The
// others follow only when it has a response, so that a real outage does not cause a request per session.
func (h *httpSender) testRoute(calls []*call) {
	for i, c := range calls {
		if !isClosed(c.done) {
			c.followers, c.testedOn = calls[i+1:], h.driver.active
			sendSingly(calls[i : i+1])
			return
		}
	}
}

func sendSingly(renewals []*call) {
	for _, c := range renewals {
		if c.mayBatch {
			c.mayBatch = false
			c.send(true)
		}
	}
}
