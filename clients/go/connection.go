package holdfast

import (
	"context"
	"errors"
	"time"

	"holdfast/internal/manager"
)

const drainMillis = 30_000

// A connection carries attempts to one address, from the start of its dial. It never reconnects.
type connection struct {
	driver *driver
	id     int
	node   *node
	ctx    context.Context // Canceled when the connection is closed.
	cancel context.CancelFunc
	stream *stream    // Nil for plain HTTP, and during the dial.
	http   httpSender // Next to a stream, it sends only what a stream cannot encode, such as a watch.

	dialedAt   time.Duration // A reading of driver.uptime.
	hasOpened  bool
	hasServed  bool // Whether a call has had a definite response.
	inFlight   map[int64]*attempt
	unanswered int           // The attempts in flight that expect a prompt response.
	drainTimer *time.Timer   // Set when the connection begins to drain.
	reported   chan struct{} // Nil unless a report of losses is in flight. Closed at its end.
}

func (d *driver) dial(id int, n *node, kind manager.Kind) {
	conn := &connection{driver: d, id: id, node: n, dialedAt: d.uptime(), inFlight: map[int64]*attempt{}}
	conn.ctx, conn.cancel = context.WithCancel(context.Background())
	conn.http = httpSender{connection: conn, batchSize: maxBatchSize, nextTurn: -forever}
	d.connections[id] = conn
	d.observer.recordSend(n, d.now())
	switch kind {
	case manager.Stream:
		d.running.spawn(conn.runStream)
	case manager.HTTP:
		isSameAddress := d.active != nil && d.active.stream == nil && d.active.node == n
		isLargeResend := isSameAddress && d.pendingExceptRenewals() > httpWaitBurst
		d.running.spawn(func() { conn.openHTTP(isLargeResend) })
	case manager.Probe:
		d.running.spawn(conn.probe)
	}
}

// isManaged reports whether the manager still knows the connection.
func (c *connection) isManaged() bool { return c.ctx.Err() == nil && c.drainTimer == nil }

func (c *connection) report(event manager.Event) {
	c.hasOpened = c.hasOpened || event.Type == manager.Opened
	if event.ID = c.id; c.isManaged() {
		c.driver.step(event)
	}
}

// recordMessage is called for each response and event, whatever its content.
func (c *connection) recordMessage() {
	d := c.driver
	if d.observer.recordMessage(d.now()); c == d.active {
		d.received.Add(1)
	}
}

// fail ends a connection that the manager has not closed. HTTP requests have their own sockets, and can still succeed.
func (c *connection) fail(err error) {
	d, wasManaged := c.driver, c.isManaged()
	if c.stream != nil {
		c.close(err)
	} else if wasManaged {
		c.drain()
	}
	if wasManaged {
		d.clusters.record(c.node, "")
		// While plain HTTP is in use, a refused upgrade explains no outage or loss.
		failure := classify(err)
		if failure != manager.Refused || d.active == nil || d.active.stream != nil {
			c.recordFailure(err)
		}
		if failure == manager.Refused {
			c.recordMessage()
		}
		if failure == manager.Unauthenticated && !c.recordRejection(errors.Is(err, errKnownKey)) {
			failure = manager.Unreachable // The manager then dials another address, instead of selecting HTTP here.
		}
		d.step(manager.Event{Type: manager.Closed, ID: c.id, Failure: failure})
		if d.active == nil {
			d.tick()
		}
	}
}

func (c *connection) deactivate() {
	if d := c.driver; d.active == c {
		d.active = nil
		d.activeStream.Store(nil)
	}
}

func (c *connection) drain() {
	c.deactivate()
	limit := drainMillis*time.Millisecond + time.Duration(len(c.inFlight)-c.unanswered)*resendInterval
	c.drainTimer = c.driver.after(limit, func() { c.close(errNoResponse) })
	c.closeIfDrained()
}

func (c *connection) closeIfDrained() {
	if c.drainTimer != nil && len(c.inFlight) == 0 {
		c.close(errStreamClosed)
	}
}

func (c *connection) close(cause error) {
	if c.ctx.Err() != nil {
		return
	}
	c.cancel()
	c.deactivate()
	stopTimer(c.drainTimer)
	delete(c.driver.connections, c.id)
	c.driver.observer.setState(c, nil)
	for _, a := range c.inFlight {
		a.end(nil, cause)
	}
	if active := c.driver.active; active == nil || active.stream != nil || active.node != c.node {
		c.driver.running.spawn(c.node.closeIdleConnections)
	}
}

// An attempt is one request on one connection.
type attempt struct {
	request
	call    *call           // Nil for a request that belongs to its stream, and is never retried.
	onEnd   func(*response) // May be nil. It receives nil if there was no response.
	conn    *connection
	isRetry bool
	flush   func() // Makes the sender continue with its queues.

	id        int64
	sentAt    time.Duration // On the lease clock.
	writtenAt time.Duration // A reading of driver.uptime.
	slot      *queue        // The queue toward whose limit the attempt counts.
	cancel    func()        // Closes the HTTP request. Nil on a stream.
}

func (a *attempt) expectsPromptResponse() bool {
	return a.blocks == 0 && !a.is(opPing) && !a.is(opWatch) && !a.is(opReport)
}

func (a *attempt) isOnActiveStream() bool {
	return a.conn == a.conn.driver.active && a.conn.stream != nil && a.cancel == nil
}

// begin puts the attempt in flight. It reports false if the attempt is no longer needed.
func (a *attempt) begin() bool {
	d := a.conn.driver
	d.lastID++
	a.id, a.sentAt, a.writtenAt = d.lastID, d.now(), d.uptime()
	if isClosed(a.conn.ctx.Done()) || (a.call != nil && (a.conn != d.active || !a.call.prepare(a))) {
		return false
	}
	d.observer.recordSend(a.conn.node, a.sentAt)
	if a.conn.inFlight[a.id] = a; a.expectsPromptResponse() {
		a.conn.unanswered++
	}
	return true
}

// end delivers the outcome, unless the attempt has ended. A grant for a request that was closed may have been withdrawn.
func (a *attempt) end(resp *response, err error) {
	if a.conn.inFlight[a.id] == nil {
		resp.closeEvents()
		return
	}
	if delete(a.conn.inFlight, a.id); a.expectsPromptResponse() {
		a.conn.unanswered--
	}
	if a.freeSlot(); a.cancel != nil {
		a.cancel()
	}
	if resp != nil {
		if resp.sentAt = a.sentAt; a.cancel != nil {
			a.conn.recordMessage() // A stream records its own messages.
		}
	}
	if a.call != nil {
		a.call.receive(a, resp, err)
	}
	if a.onEnd != nil {
		a.onEnd(resp)
	}
	a.conn.reportAfter(resp)
	a.conn.closeIfDrained()
}

// withdraw ends an attempt that no call awaits. A request on a stream stays, because its response shows that a slow
// node has recovered.
func (a *attempt) withdraw() {
	if a.cancel != nil || !a.expectsPromptResponse() {
		a.end(nil, context.Canceled)
	}
}

func (a *attempt) freeSlot() {
	if a.slot != nil {
		a.slot.running--
		a.slot = nil
		a.flush()
	}
}

// A queue holds the unsent attempts of one priority. Retries are first, so that no further operations become uncertain.
type queue struct {
	retries, fresh []*attempt
	running        int // The attempts that have a slot.
}

func (q *queue) push(a *attempt) {
	if a.isRetry {
		q.retries = append(q.retries, a)
	} else {
		q.fresh = append(q.fresh, a)
	}
}

// take begins up to limit attempts, and appends them to the batch.
func (q *queue) take(batch []*attempt, limit int) []*attempt {
	start := len(batch)
	for _, list := range []*[]*attempt{&q.retries, &q.fresh} {
		for len(*list) > 0 && len(batch)-start < limit {
			a := (*list)[0]
			(*list)[0], *list = nil, (*list)[1:]
			if a.begin() {
				batch = append(batch, a)
			}
		}
	}
	return batch
}

// takeSlots begins attempts until limit of them are running.
func (q *queue) takeSlots(limit int) []*attempt {
	batch := q.take(nil, limit-q.running)
	for _, a := range batch {
		a.slot = q
	}
	q.running += len(batch)
	return batch
}
