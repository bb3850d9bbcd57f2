package holdfast

import (
	"context"
	"errors"
	"time"

	"holdfast/internal/window"
)

// sendTime is how long before its context's deadline a held-back acquire reaches its limit. That deadline cancels the
// request, so the acquire would otherwise have no time for it.
const sendTime = time.Second

// A windowDriver reports events to the acquire window and performs its actions, as
// docs/internals/connection-manager.md specifies. The mutex of the driver guards it.
type windowDriver struct {
	driver  *driver
	machine *window.Window[*ticket]

	timer *time.Timer
	dueAt int64 // When the timer fires, or window.Never.

	pending      *attempt           // The unanswered ping, or nil.
	refusedOpens map[*call]struct{} // See offerIdleSession.
}

// A ticket is the state of an acquire that the window driver needs.
type ticket struct {
	position window.Ticket[*ticket]
	verdict  window.ActionType // Empty while the acquire is held back.
	decided  chan struct{}     // Nil unless the acquire was held back.
}

func newWindowDriver(d *driver) windowDriver {
	return windowDriver{
		driver: d, machine: window.New[*ticket](window.SizeMax), dueAt: window.Never,
		refusedOpens: map[*call]struct{}{},
	}
}

func errHeldBack() error {
	detail := "The node is still queueing this client's earlier acquires. Nothing was sent."
	return &RejectedError{Type: "overloaded", Detail: detail, Limit: loadLimit}
}

// enter blocks until the acquire may start. The caller must call leave in any case.
func (w *windowDriver) enter(ctx context.Context, t *ticket, limit time.Duration, locksHeld int) (err error) {
	d, shortened := w.driver, limit
	if deadline, ok := ctx.Deadline(); ok {
		left := time.Until(deadline)
		shortened = min(limit, left-min(left/2, sendTime))
	}
	limitAt := d.uptime() + limit
	d.locked(func() {
		if isClosed(d.lifetime.closed) {
			err = ErrClosed
			return
		}
		t.position.Acquire = t
		if w.perform(w.machine.Enter(w.now(), &t.position, millis(shortened), locksHeld)); t.verdict == "" {
			t.decided = make(chan struct{})
		}
	})
	if t.decided == nil {
		return err
	}
	select {
	case <-t.decided:
	case <-ctx.Done():
		d.locked(func() { err = w.cancel(t, ctx.Err()) })
		return err
	}
	switch t.verdict {
	case window.Start:
		return nil
	case window.Abort:
		return ErrClosed
	}
	if shortened < limit {
		return w.failAt(ctx, limitAt)
	}
	return errHeldBack()
}

// failAt delays the failure of an acquire whose limit was shortened, until its actual limit or the end of its context.
// A caller with a deadline expects the error of its context.
func (w *windowDriver) failAt(ctx context.Context, limitAt time.Duration) error {
	timer := time.NewTimer(limitAt - w.driver.uptime())
	defer timer.Stop()
	select {
	case <-w.driver.lifetime.closed:
		return ErrClosed
	case <-ctx.Done():
	case <-timer.C:
	}
	return alsoMatching(errHeldBack(), ctx.Err())
}

// cancel returns the error of a held-back acquire whose context has ended. Only a deadline counts as a failure.
func (w *windowDriver) cancel(t *ticket, cause error) error {
	switch {
	case t.verdict == window.Fail:
		return alsoMatching(errHeldBack(), cause)
	case t.verdict == "" && w.machine.IsCongested() && w.isAvailable():
		w.perform(w.machine.Leave(&t.position, errors.Is(cause, context.DeadlineExceeded)))
		return alsoMatching(errHeldBack(), cause)
	case t.verdict == "":
		return w.driver.explainUnsent(cause)
	}
	return cause
}

// leave is called when the acquire has ended.
func (w *windowDriver) leave(t *ticket) {
	w.driver.locked(func() { w.perform(w.machine.Leave(&t.position, false)) })
}

func (w *windowDriver) recordSend(t *ticket) { w.perform(w.machine.Sent(&t.position)) }

// recordOverload handles the 429 of an open or acquire. Another limit, such as an account's, must not block the window.
func (w *windowDriver) recordOverload(c *call, resp *response) {
	if resp.isLoadRejection() {
		w.perform(w.machine.Rejected(w.now()))
	} else {
		w.perform(w.machine.Leave(&c.ticket.position, false))
	}
	if c.mayReuse {
		w.refusedOpens[c] = struct{}{}
	}
}

// offerIdleSession passes an idle session to an acquire whose open was rejected. Such acquires fill the window, and
// would otherwise also stop the locks that need no new session.
func (w *windowDriver) offerIdleSession(ttl time.Duration) {
	for open := range w.refusedOpens {
		if open.ttl == ttl {
			if idle, ok := w.driver.idle.take(ttl); ok {
				open.reused = &idle
				open.finish(nil, nil)
			}
			return
		}
	}
}

// connected is called for each new active connection, after the resends are queued.
func (w *windowDriver) connected(isStream bool) {
	w.pending = nil
	w.perform(w.machine.Connected(isStream))
}

// close fails the held-back acquires of a closed client.
func (w *windowDriver) close() { w.driver.locked(func() { w.perform(w.machine.Abort()) }) }

func (w *windowDriver) now() int64 { return w.driver.uptime().Milliseconds() }

// isAvailable reports whether the active node has a leader, and has not been silent since a ping.
func (w *windowDriver) isAvailable() bool {
	s := w.driver.activeStream.Load()
	if s == nil || s.state.Load().LeaderID == "" {
		return false
	}
	return w.pending == nil || w.driver.uptime()-max(s.receivedAt, w.pending.writtenAt) < warnAfter
}

// perform must receive the result of every event, because each can change when the next tick is due.
func (w *windowDriver) perform(actions []window.Action[*ticket]) {
	for _, action := range actions {
		if t := action.Acquire; action.Type == window.Ping {
			w.ping(action.Report)
		} else if t.verdict = action.Type; t.decided != nil {
			close(t.decided)
		}
	}
	// Even a tick that is already due uses the timer, so that one ping follows a whole batch of acquires.
	if dueAt := w.machine.DueAt(); dueAt != w.dueAt {
		stopTimer(w.timer)
		if w.dueAt = dueAt; dueAt != window.Never {
			w.timer = w.driver.after(time.Duration(dueAt)*time.Millisecond-w.driver.uptime(), w.tick)
		}
	}
}

func (w *windowDriver) tick() {
	stopTimer(w.timer) // It may have replaced the timer that has fired.
	w.dueAt = window.Never
	w.perform(w.machine.Tick(w.now(), w.isAvailable()))
}

// ping requests the length of the node's queue. Without a stream it does nothing, and the next connection repeats it.
func (w *windowDriver) ping(report *window.Report) {
	d := w.driver
	s := d.activeStream.Load()
	if s == nil {
		return
	}
	// Until the ping is written, writtenAt is when it was queued.
	ping := &attempt{method: opPing, conn: s.connection, writtenAt: d.uptime()}
	if report != nil {
		ping.body = fields{"heldBack": report.HeldBack, "failed": report.Failed}
	}
	ping.onEnd = func(resp *response) {
		if w.pending == ping && resp != nil {
			w.pending = nil
			w.perform(w.machine.Pong(w.now(), int(resp.Queued)))
		}
	}
	w.pending = ping
	s.acquires.push(ping)
	s.flush()
	d.tickWithin(d.manager.RequestTickMillis())
}
