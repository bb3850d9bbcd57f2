package holdfast

import (
	"container/list"
	"context"
	"strings"
	"time"
)

const (
	windowMin, windowInitial, windowMax = 2, 4, 4096

	congestionBacklog, manyWaits = 2500, 64

	heldBackMin = 500 * time.Millisecond // As in a node's queue, so that a short wait can obtain a free lock.
	lateMax     = 2 * time.Second        // How long before its deadline an acquire can be late.
	resetAfter  = time.Second            // How long a window without a backlog keeps a size that it does not use.
	reportTTL   = 2 * time.Second        // How long the response of a congested node extends the timeout.

	// Pings back off while a node reports a queue, because those of many clients would add to its load.
	pingDelayMin, pingDelayMax = 50 * time.Millisecond, 800 * time.Millisecond
)

// An acquireWindow is the flow control for new acquires, as docs/internals/connection-manager.md specifies. An acquire
// beyond the window is held back before it has a session, so that it can reuse the session of an earlier lock.
//
// A wait has no prompt response. An acquire therefore also leaves the window when the response to a later ping shows
// that the node has admitted it, so the window does not limit the number of waiters. The driver's mutex guards it.
type acquireWindow struct {
	driver    *driver
	isEnabled bool
	size      int

	// The tickets in the window, before and after their acquire was written.
	unsent, sent list.List
	// Late tickets start last. Under sustained overload, strict FIFO would send only acquires that are about to expire.
	heldBack, late list.List

	pending     *attempt      // The unanswered ping, or nil.
	pingDelay   time.Duration // Zero unless the latest response reported a queue.
	isCongested bool          // Whether any has done so since the last reset.
	isRefused   bool          // Whether the node has rejected a request because of its load since the last reset.
	confirmedAt time.Duration // The driver.uptime of the latest response to a ping.
	respondedAt time.Duration // The same, or that of a later rejection.
	resetAt     time.Duration // On the lease clock.
}

// A ticket is the position of an acquire in the window or before it.
type ticket struct {
	list      *list.List
	element   *list.Element
	attemptID int64 // Of the first acquire request.
	lateAt    time.Duration
	started   chan struct{} // Nil unless the acquire was held back.
}

func (t *ticket) moveTo(to *list.List) {
	if t.list != nil {
		t.list.Remove(t.element)
	}
	if t.list = to; to != nil {
		t.element = to.PushBack(t)
	}
}

func firstTicket(l *list.List) *ticket { return l.Front().Value.(*ticket) }

// enter blocks until the acquire may proceed. The caller must call leave in any case.
func (w *acquireWindow) enter(ctx context.Context, t *ticket, limit time.Duration) (err error) {
	d := w.driver
	limit = latest(limit, heldBackMin)
	if d.locked(func() { w.add(ctx, t, limit) }); t.started == nil {
		return nil
	}
	timer := time.NewTimer(limit)
	defer timer.Stop()
	select {
	case <-t.started:
		return nil
	case <-d.lifetime.closed:
		return ErrClosed
	case <-ctx.Done():
	case <-timer.C:
	}
	d.locked(func() { err = w.expire(t, ctx.Err()) })
	return err
}

func (w *acquireWindow) add(ctx context.Context, t *ticket, limit time.Duration) {
	now := w.driver.now()
	if !w.isHoldingBack() && now >= w.resetAt {
		w.reset()
	}
	if !w.isCongested && 2*w.started() >= w.size {
		w.resetAt = now + resetAfter
	}
	if w.hasCapacity() || (w.mayReuse() && !w.isHoldingBack() && !w.driver.idle.isEmpty()) {
		t.moveTo(&w.unsent)
		return
	}
	if deadline, ok := ctx.Deadline(); ok {
		limit = earliest(limit, time.Until(deadline))
	}
	t.lateAt, t.started = now+limit-earliest(limit/2, lateMax), make(chan struct{})
	t.moveTo(&w.heldBack)
	w.advance()
}

// reset lets an uncongested window keep a moderate size, because each doubling costs the next burst a round trip.
func (w *acquireWindow) reset() {
	if w.size = clamp(w.size, windowInitial, streamOpensMax); w.isCongested {
		w.size = windowInitial
	}
	w.pingDelay, w.isCongested, w.isRefused, w.resetAt = 0, false, false, forever
	for w.sent.Len() > 0 { // Old waiters must not make a single acquire wait for a ping.
		firstTicket(&w.sent).moveTo(nil)
	}
}

// expire returns the error of a held-back acquire whose context or wait has ended, or nil if it proceeds after all.
func (w *acquireWindow) expire(t *ticket, cause error) error {
	if isClosed(t.started) {
		return cause
	}
	s := w.driver.activeStream.Load()
	isResponsive := s != nil && w.driver.uptime()-w.respondedAt < warnAfter
	if w.isCongested && isResponsive && s.state.Load().LeaderID != "" {
		detail := "The node is still queueing this client's earlier acquires. Nothing was sent."
		return alsoMatching(&RejectedError{Type: "overloaded", Detail: detail}, cause)
	} else if cause != nil {
		return w.driver.explainUnsent(cause)
	}
	t.moveTo(&w.unsent)
	return nil
}

// leave frees the position of an acquire that has ended.
func (w *acquireWindow) leave(t *ticket) {
	w.driver.locked(func() {
		t.moveTo(nil)
		w.advance()
	})
}

// recordSend lets the next ping confirm the acquire.
func (w *acquireWindow) recordSend(t *ticket) {
	if t.list == &w.unsent {
		t.attemptID = w.driver.lastID
		t.moveTo(&w.sent)
		w.advance()
	}
}

// recordOpens lets a small window grow without waiting for the commit of its opens, which may be slow.
func (w *acquireWindow) recordOpens(inFlight int) {
	if !w.isCongested && w.size < streamOpensMax && inFlight >= w.size {
		w.ping()
	}
}

// recordOverload handles a 429 for an open or acquire. Only its detail distinguishes a node's load from other limits.
func (w *acquireWindow) recordOverload(resp *response) {
	if strings.HasPrefix(resp.Detail, "There is more to do") {
		w.size, w.pingDelay, w.isCongested, w.isRefused = windowMin, pingDelayMax, true, true
		w.respondedAt, w.resetAt = w.driver.uptime(), w.driver.now()+resetAfter
	}
}

// setEnabled is called for each new active connection. A disabled window lets all acquires proceed.
func (w *acquireWindow) setEnabled(isEnabled bool) {
	w.isEnabled, w.pending, w.pingDelay = isEnabled, nil, 0
	w.advance()
}

func (w *acquireWindow) started() int        { return w.unsent.Len() + w.sent.Len() }
func (w *acquireWindow) hasCapacity() bool   { return !w.isEnabled || w.started() < w.size }
func (w *acquireWindow) isHoldingBack() bool { return w.heldBack.Len()+w.late.Len() > 0 }

// backlog is added to the waits of a tick, each of which extends the manager's timeout by a millisecond. A node that
// keeps reporting a queue is working, and a switch would only add duplicates to its load.
func (w *acquireWindow) backlog() int {
	count := w.heldBack.Len() + w.late.Len()
	if waits := len(w.driver.waits); waits >= manyWaits {
		count += 4 * waits // Moving a wait also costs a renewal, and an error for its old attempt.
	}
	if w.isCongested && w.driver.uptime()-w.respondedAt < reportTTL && w.driver.pending() > 0 {
		return count + congestionBacklog
	}
	return count
}

// advance starts the acquires that fit. If others remain, it pings at once, unless the node has reported a queue.
func (w *acquireWindow) advance() {
	for w.isHoldingBack() && w.hasCapacity() {
		w.startNext()
	}
	if w.pingDelay == 0 && w.sent.Len() > 0 {
		w.ping()
	} else if d := w.driver; w.isHoldingBack() {
		d.tickWithin(d.manager.RequestTickMillis())
	}
}

// mayReuse reports whether an acquire may exceed the window to use an idle session. Refused opens keep the window full,
// and must not stop the locks that need no new session.
func (w *acquireWindow) mayReuse() bool { return w.isRefused && w.sent.Len() < w.size }

// recordIdleSession is called after a session has entered the pool.
func (w *acquireWindow) recordIdleSession() {
	if w.mayReuse() && w.isHoldingBack() {
		w.startNext()
	}
}

func (w *acquireWindow) startNext() {
	t := w.next()
	t.moveTo(&w.unsent)
	close(t.started)
}

func (w *acquireWindow) next() *ticket {
	now := w.driver.now()
	for w.isCongested && w.heldBack.Len() > 0 && now > firstTicket(&w.heldBack).lateAt {
		firstTicket(&w.heldBack).moveTo(&w.late)
	}
	if w.heldBack.Len() == 0 || (!w.isCongested && w.late.Len() > 0) {
		return firstTicket(&w.late)
	}
	return firstTicket(&w.heldBack)
}

// ping requests the length of the node's queue, if acquires are held back. It follows the acquires that a switch resends.
func (w *acquireWindow) ping() {
	s := w.driver.activeStream.Load()
	if s == nil || w.pending != nil || !w.isHoldingBack() || w.driver.uptime() < w.confirmedAt+w.pingDelay {
		return
	}
	ping := &attempt{request: request{method: opPing}, conn: s.connection}
	ping.onEnd = func(resp *response) {
		if w.pending == ping && resp != nil {
			w.confirm(ping.id, resp.Queued)
		}
	}
	w.pending = ping
	s.acquires.push(ping)
	s.flush()
}

func (w *acquireWindow) confirm(pingID int64, queued int) {
	w.pending, w.respondedAt, w.resetAt = nil, w.driver.uptime(), w.driver.now()+resetAfter
	if queued > 0 {
		w.isCongested, w.pingDelay = true, earliest(latest(2*w.pingDelay, pingDelayMin), pingDelayMax)
	} else {
		w.pingDelay = 0
	}
	w.size, w.confirmedAt = clamp(w.nextSize(queued), windowMin, windowMax), w.respondedAt
	admitted := -queued
	for e := w.sent.Front(); e != nil && e.Value.(*ticket).attemptID < pingID; e = e.Next() {
		admitted++
	}
	for ; admitted > 0 && w.sent.Len() > 0; admitted-- {
		firstTicket(&w.sent).moveTo(nil)
	}
	w.advance()
}

func (w *acquireWindow) nextSize(queued int) int {
	switch {
	case queued > 0:
		return w.size - (clamp(queued, 0, w.size)+1)/2
	case w.isCongested:
		return w.size + clamp(w.size/8, windowMin, windowMax)
	case w.size < streamOpensMax || 2*w.unsent.Len() <= w.size:
		return 2 * w.size
	default: // More opens would only wait in the stream.
		return w.size
	}
}

func clamp(value, least, most int) int {
	if value < least {
		return least
	} else if value > most {
		return most
	}
	return value
}
