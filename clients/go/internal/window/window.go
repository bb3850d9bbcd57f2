// Package window is the flow control for a client's new acquires, as a deterministic state machine without I/O. The
// methods that return actions are its events.
//
// It is a port of src/client/window/AcquireWindow.ts, which explains the constants, and must reproduce the transcripts
// in clients/window-transcripts. docs/internals/connection-manager.md specifies it. All times are in milliseconds.
package window

import (
	"container/heap"
	"slices"
)

// Never stands for an unlimited duration, and for a time that does not come.
const Never int64 = 1_000_000_000_000

// SizeMax is the largest size of a client's window.
const SizeMax = 4_096

const (
	sizeMin            = 4
	sizeInitial        = 16
	sizeHealthy        = 128
	overdueFactor      = 4
	overtakesMax       = 32
	limitMillisMin     = 500
	overloadMillis     = 2_000
	pingIntervalMillis = 1_000

	burstAllowanceMillis      = 400
	congestionAllowanceMillis = 5_000
)

// An ActionType is what the driver must do.
type ActionType string

// The types of actions.
const (
	Start ActionType = "start" // Find or open a session, and send the acquire.
	Fail  ActionType = "fail"  // Fail the acquire as overloaded.
	Abort ActionType = "abort" // Fail the acquire with the cause of the abort.
	Ping  ActionType = "ping"  // Send a ping behind the acquires.
)

// An Action is an instruction to the driver.
type Action[A any] struct {
	Type    ActionType
	Acquire A       // Unless the type is Ping.
	Report  *Report // Only for Ping, and may be nil.
}

// A Report describes a backlog that the node cannot see.
type Report struct {
	HeldBack int
	Failed   int // The acquires that have failed as overloaded in the client since the previous report.
}

// A level is the held-back acquires whose callers hold the same number of locks.
type level[A any] struct {
	queue[A]
	overtakes int
}

// A Window limits the acquires that the node has not yet admitted. It is not safe for concurrent use.
type Window[A any] struct {
	// The held-back acquires, by the number of locks that their callers hold, and by their limits.
	levels []*level[A]
	limits limitHeap[A]
	// The acquires in the window: not yet sent, sent after the latest ping, and sent before it.
	unsent, sent, pinged queue[A]

	isEnabled     bool
	size, sizeMax int
	lastOrder     int64

	isPinging        bool
	startsSincePing  int
	startsBeforePing int // Between the previous ping and the unanswered one.
	pongAt           int64
	queuedSince      int64 // The first of the consecutive pongs that have reported a queue, or Never.
	congestedSince   int64 // Or Never.

	failed   int
	reportAt int64
}

// New returns an enabled window.
func New[A any](sizeMax int) *Window[A] {
	return &Window[A]{isEnabled: true, size: sizeInitial, sizeMax: sizeMax, queuedSince: Never, congestedSince: Never}
}

// HeldBack returns the number of acquires before the window.
func (w *Window[A]) HeldBack() int { return len(w.limits) }

// IsCongested reports whether the node has reported a queue or rejected a request, and the backlog has not drained.
func (w *Window[A]) IsCongested() bool { return w.congestedSince != Never }

// AllowanceMillis returns the time by which the manager extends its timeouts.
func (w *Window[A]) AllowanceMillis() int64 {
	switch {
	case w.IsCongested():
		return congestionAllowanceMillis
	case w.HeldBack() > 0:
		return burstAllowanceMillis
	}
	return 0
}

// DueAt returns when Tick must be called. Every event can change this time, also to one in the past.
func (w *Window[A]) DueAt() int64 { return min(w.firstLimit(), w.pingAt()) }

// Enter adds a new acquire, which may be held back for limitMillis. Its caller holds locksHeld other locks.
func (w *Window[A]) Enter(now int64, t *Ticket[A], limitMillis int64, locksHeld int) []Action[A] {
	if !w.isEnabled || w.started() < w.size {
		return []Action[A]{w.start(t)}
	}
	if !w.hasReport() {
		w.reportAt = now + pingIntervalMillis
	}
	for len(w.levels) <= locksHeld {
		w.levels = append(w.levels, &level[A]{})
	}
	t.moveTo(&w.levels[locksHeld].queue)
	w.lastOrder++
	t.deadline, t.order = min(now+max(limitMillis, limitMillisMin), Never), w.lastOrder
	heap.Push(&w.limits, t)
	return nil
}

// Sent records that the acquire's request precedes any later ping on the connection.
func (w *Window[A]) Sent(t *Ticket[A]) []Action[A] {
	if t.queue == &w.unsent {
		t.moveTo(&w.sent)
	}
	return nil
}

// Leave removes an acquire that has ended. With isOverloaded, it counts as failed in the client.
func (w *Window[A]) Leave(t *Ticket[A], isOverloaded bool) []Action[A] {
	if isOverloaded {
		w.failed++
	}
	w.remove(t)
	return w.fill()
}

// Pong handles the response to the latest ping. The node has not yet admitted queued of the client's acquires and opens.
func (w *Window[A]) Pong(now int64, queued int) []Action[A] {
	if !w.isPinging {
		return nil
	}
	if queued > 0 {
		// Only new acquires count, so that repeated pings during one slow commit shrink the window once.
		excess := min(queued, min(w.startsBeforePing, w.size))
		w.size = max(sizeMin, w.size-(excess+1)/2)
		w.congestedSince, w.queuedSince = min(w.congestedSince, now), min(w.queuedSince, now)
	} else if w.queuedSince = Never; w.HeldBack() > 0 {
		w.grow()
	}
	w.isPinging, w.pongAt = false, now
	for w.pinged.Len() > queued {
		w.pinged.first().moveTo(nil)
	}
	actions := w.fill()
	if queued == 0 && w.HeldBack() == 0 {
		w.congestedSince = Never
	}
	return actions
}

// Rejected records that the node has rejected an acquire or an open because of its load.
func (w *Window[A]) Rejected(now int64) []Action[A] {
	if w.isEnabled {
		w.size, w.congestedSince = sizeMin, min(w.congestedSince, now)
	}
	return nil
}

// Connected records that a connection has become active. Without a stream there are no pings, and so there is no window.
func (w *Window[A]) Connected(isStream bool) []Action[A] {
	w.isEnabled, w.isPinging, w.queuedSince = isStream, false, Never
	if isStream {
		return nil
	}
	w.congestedSince = Never
	for _, q := range []*queue[A]{&w.unsent, &w.sent, &w.pinged} {
		for q.Len() > 0 {
			q.first().moveTo(nil)
		}
	}
	return w.fill()
}

// Abort ends all held-back acquires.
func (w *Window[A]) Abort() (actions []Action[A]) {
	for w.HeldBack() > 0 {
		actions = append(actions, Action[A]{Type: Abort, Acquire: w.remove(w.next())})
	}
	return actions
}

// Tick handles the limits and the ping that are due. During an outage, an acquire starts at its limit, so that it fails
// with the error of that outage.
func (w *Window[A]) Tick(now int64, isAvailable bool) (actions []Action[A]) {
	hasLasted := now-w.congestedSince >= overloadMillis
	for w.firstLimit() <= now {
		if due := w.limits[0]; isAvailable && (hasLasted || w.started() >= overdueFactor*w.sizeMax) {
			w.failed++
			actions = append(actions, Action[A]{Type: Fail, Acquire: w.remove(due)})
		} else {
			actions = append(actions, w.start(due))
		}
	}
	if w.pingAt() <= now {
		actions = append(actions, w.ping(now))
	}
	return actions
}

func (w *Window[A]) started() int    { return w.unsent.Len() + w.sent.Len() + w.pinged.Len() }
func (w *Window[A]) hasReport() bool { return w.HeldBack() > 0 || w.failed > 0 }

func (w *Window[A]) isHeldBack(t *Ticket[A]) bool {
	return t.slot < len(w.limits) && w.limits[t.slot] == t
}

func (w *Window[A]) firstLimit() int64 {
	if len(w.limits) == 0 {
		return Never
	}
	return w.limits[0].deadline
}

func (w *Window[A]) pingAt() int64 {
	if !w.isEnabled || w.isPinging {
		return Never
	}
	reportAt := Never
	if w.hasReport() {
		reportAt = w.reportAt
	}
	if !w.needsPong() {
		return reportAt
	}
	// The delay equals the age of the queue, and thus doubles with each ping.
	delayMillis := min(pingIntervalMillis, max(0, w.pongAt-w.queuedSince))
	return min(reportAt, w.pongAt+delayMillis)
}

// needsPong reports whether a pong can start a held-back acquire, or end the congestion.
func (w *Window[A]) needsPong() bool {
	if w.HeldBack() == 0 {
		return w.IsCongested()
	}
	return w.sent.Len()+w.pinged.Len() > 0 || (!w.IsCongested() && w.size < sizeHealthy)
}

func (w *Window[A]) ping(now int64) Action[A] {
	w.isPinging, w.startsBeforePing, w.startsSincePing = true, w.startsSincePing, 0
	for w.sent.Len() > 0 {
		w.sent.first().moveTo(&w.pinged)
	}
	if !w.hasReport() || now < w.reportAt {
		return Action[A]{Type: Ping}
	}
	report := &Report{HeldBack: w.HeldBack(), Failed: w.failed}
	w.failed, w.reportAt = 0, now+pingIntervalMillis
	return Action[A]{Type: Ping, Report: report}
}

// grow does not double a window of which most is waiting for sessions, because more acquires would only wait too.
func (w *Window[A]) grow() {
	if 2*w.unsent.Len() <= w.size {
		w.size = min(w.sizeMax, 2*w.size)
	}
	if !w.IsCongested() {
		w.size = max(w.size, sizeHealthy)
	}
}

func (w *Window[A]) fill() (actions []Action[A]) {
	for w.HeldBack() > 0 && w.started() < w.size {
		actions = append(actions, w.start(w.next()))
	}
	return actions
}

// next prefers the caller that holds more locks, so that a burst finishes its calls before it starts others.
func (w *Window[A]) next() (t *Ticket[A]) {
	for _, level := range slices.Backward(w.levels) {
		if level.Len() > 0 {
			t = level.first()
			if level.overtakes++; level.overtakes <= overtakesMax {
				break
			}
			level.overtakes = 0
		}
	}
	return t
}

func (w *Window[A]) start(t *Ticket[A]) Action[A] {
	if w.remove(t); w.isEnabled {
		t.moveTo(&w.unsent)
		w.startsSincePing++
	}
	return Action[A]{Type: Start, Acquire: t.Acquire}
}

func (w *Window[A]) remove(t *Ticket[A]) A {
	if w.isHeldBack(t) {
		heap.Remove(&w.limits, t.slot)
	}
	t.moveTo(nil)
	return t.Acquire
}
