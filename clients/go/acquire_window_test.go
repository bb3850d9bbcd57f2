package holdfast

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"
)

// A congestion is a script whose node reports a queue, and whose client has a window full of unanswered waits.
type congestion struct {
	*script
	queued atomic.Int32
}

func newCongestion(t *testing.T) *congestion {
	c := &congestion{script: newScript(t)}
	c.leader = "a"
	c.queued.Store(windowInitial)
	c.start("a").on(func(r *received) bool {
		if r.Op == "ping" {
			r.respond(204, fields{"queued": c.queued.Load()})
		}
		return r.Op == "ping" || r.Name == "busy"
	})
	for i := 0; i < windowInitial; i++ {
		c.wait(background, "busy")
	}
	c.until("the window is full", func(w *acquireWindow) bool { return w.sent.Len() == windowInitial })
	return c
}

func (c *congestion) until(what string, condition func(*acquireWindow) bool) {
	c.t.Helper()
	c.eventually(what, func() (holds bool) {
		c.cluster.driver.locked(func() { holds = condition(&c.cluster.driver.window) })
		return holds
	})
}

func (c *congestion) awaitHeldBack(count int) {
	c.t.Helper()
	c.until("the acquires are held back", func(w *acquireWindow) bool {
		return w.heldBack.Len() == count && w.size == windowMin
	})
}

func TestHeldBackAcquiresHaveNoSessionUntilTheQueueIsEmpty(t *testing.T) {
	c := newCongestion(t)
	for i := 0; i < 200; i++ {
		c.wait(background, "busy")
	}
	c.awaitHeldBack(200)
	wantEqual(t, "sessions", c.renewer.size(), windowInitial)
	c.queued.Store(0)
	c.until("all acquires wait", func(w *acquireWindow) bool { return len(w.driver.waits) == windowInitial+200 })
}

func TestReportedQueueExtendsTheTimeoutUntilTheReportsEnd(t *testing.T) {
	c := newCongestion(t)
	ctx, cancel := context.WithCancel(background)
	c.wait(ctx, "held back")
	c.until("the timeout is extended", func(w *acquireWindow) bool {
		return w.driver.load().Waits == windowInitial+1+congestionBacklog
	})
	cancel()
	c.until("the timeout is normal", func(w *acquireWindow) bool { return w.driver.load().Waits == windowInitial })
}

func TestHeldBackAcquireReusesASessionWhileOpensAreRefused(t *testing.T) {
	c := &congestion{script: newScript(t)}
	var opens atomic.Int32
	c.start("a").on(func(r *received) bool {
		if r.Op == "ping" {
			r.respond(204, fields{"queued": windowMax})
		} else if r.Op == "open" && opens.Add(1) > 1 {
			r.respond(429, fields{"type": "/problems/overloaded", "detail": "There is more to do than the limits allow."})
			return true
		}
		return r.Op == "ping"
	})
	lock, err := c.Acquire(background, "first")
	wantError(t, err, nil)
	for i := 0; i < 2*windowInitial; i++ {
		c.wait(background, "later")
	}
	c.until("opens are refused", func(w *acquireWindow) bool { return w.isRefused && w.isHoldingBack() })
	wantError(t, lock.Release(background), nil)
	c.eventually("a second acquire is sent", func() bool { return len(c.all("acquire")) > 1 })
}

func TestHeldBackAcquireFailsWhenItsWaitContextOrClientEnds(t *testing.T) {
	c := newCongestion(t)
	ctx, cancel := context.WithCancel(background)
	canceled, closed := c.wait(ctx, "canceled"), c.wait(background, "closed")
	c.awaitHeldBack(2)
	cancel()
	wantError(t, <-canceled, context.Canceled)
	wantError(t, <-c.wait(background, "limited", WithWait(time.Millisecond)), ErrOverloaded)
	_ = c.Close(ctx)
	wantError(t, <-closed, ErrClosed)
	for _, r := range c.all("acquire") {
		wantEqual(t, "requested lock", r.Name, "busy")
	}
}

func TestHeldBackAcquireProceedsAfterItsPingIsLostWithTheStream(t *testing.T) {
	c := newCongestion(t)
	done := c.wait(background, "free")
	c.awaitHeldBack(1)
	var hasClosed atomic.Bool
	c.on(func(r *received) bool {
		if r.Op == "ping" && !hasClosed.Swap(true) {
			_ = r.peer.Close()
		}
		return r.Name == "busy"
	})
	wantError(t, <-done, nil)
}

func TestOpenThatAnOverloadedNodeRejectsShrinksTheWindow(t *testing.T) {
	c := &congestion{script: newScript(t).start("a")}
	c.once("open", func(r *received) {
		r.respond(429, fields{"type": "/problems/overloaded", "detail": "There is more to do than the limits allow."})
	})
	c.wait(background, "free")
	c.until("the window shrinks", func(w *acquireWindow) bool { return w.size == windowMin && w.isCongested })
}

func TestPingsBackOffUntilTheQueueIsEmpty(t *testing.T) {
	c := newCongestion(t)
	var delays []time.Duration
	c.cluster.driver.locked(func() {
		w := &c.cluster.driver.window
		for _, queued := range []int{1, 1, 1, 1, 1, 1, 0, 1} {
			w.confirm(0, queued)
			delays = append(delays, w.pingDelay)
		}
	})
	wantEqual(t, "delays", fmt.Sprint(delays), "[50ms 100ms 200ms 400ms 800ms 800ms 0s 50ms]")
}

func TestWindowKeepsItsSizeWhileHalfFullAndThenDropsOldWaiters(t *testing.T) {
	var now time.Duration
	d := &driver{cluster: &cluster{now: func() time.Duration { return now }}}
	w := &acquireWindow{driver: d, isEnabled: true, size: 256, resetAt: resetAfter}
	for i := 0; i < 132; i++ {
		if i >= 128 {
			now += resetAfter / 2
		}
		waiter := &ticket{}
		w.add(background, waiter, forever)
		waiter.moveTo(&w.sent)
	}
	wantEqual(t, "size in use", w.size, 256)
	now += resetAfter
	w.add(background, &ticket{}, forever)
	wantEqual(t, "size and acquires after a pause", fmt.Sprint(w.size, w.started()), fmt.Sprint(streamOpensMax, 1))
	w.isCongested = true
	w.reset()
	wantEqual(t, "size after congestion", w.size, windowInitial)
}

func TestLateAcquiresStartLastOnlyUnderOverload(t *testing.T) {
	d := &driver{cluster: &cluster{now: func() time.Duration { return 5 }}}
	for isCongested, want := range map[bool]string{false: "[1ns 9ns 2ns 8ns]", true: "[9ns 8ns 1ns 2ns]"} {
		w := &acquireWindow{driver: d, isCongested: isCongested}
		for _, lateAt := range []time.Duration{1, 9, 2, 8} {
			(&ticket{lateAt: lateAt}).moveTo(&w.heldBack)
		}
		var order []time.Duration
		for w.isHoldingBack() {
			next := w.next()
			next.moveTo(nil)
			order = append(order, next.lateAt)
		}
		wantEqual(t, "order", fmt.Sprint(order), want)
	}
}
