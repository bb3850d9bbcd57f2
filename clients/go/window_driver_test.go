package holdfast

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"holdfast/internal/manager"
)

const windowInitial = 16

// simulateWindow runs a test with a stream to the leader.
func simulateWindow(t *testing.T, test func(*simulation)) {
	simulate(t, func(s *simulation) {
		s.leader = "node-a"
		s.openStreams()
		test(s)
	})
}

// start acquires a lock in the background.
func (s *simulation) start(ctx context.Context, name string, options ...Option) <-chan error {
	done := make(chan error, 1)
	go func() { _, err := s.Acquire(ctx, name, options...); done <- err }()
	s.runTo(s.now())
	return done
}

// congest fills the window with waits that the node reports as queued, until the test sets the result to 0.
func (s *simulation) congest() *atomic.Int32 {
	queued := new(atomic.Int32)
	queued.Store(windowInitial)
	s.setNetwork(func(o *operation, apply func() fields) fields {
		switch {
		case o.op == "ping":
			time.Sleep(time.Millisecond)
			return fields{"status": 204, "queued": queued.Load()}
		case o.Name == "queued":
			return s.partitioned(o, apply)
		}
		return apply()
	})
	for range windowInitial {
		s.start(s.ctx, "queued")
	}
	return queued
}

func (s *simulation) acquiresOf(name string) []*operation {
	return slices.DeleteFunc(s.sent("acquire"), func(o *operation) bool { return o.Name != name })
}

func overloaded(limit, detail string) fields {
	return fields{"status": 429, "type": "/problems/overloaded", "limit": limit, "detail": detail}
}

func TestFirstBurstOfAHundredTakesOneRoundTripMoreThanItsOpensAndAcquires(t *testing.T) {
	simulateWindow(t, func(s *simulation) {
		const roundTrip = 70 * time.Millisecond
		s.setNetwork(delaying(roundTrip))
		s.hold(100)
		wantEqual(s.T, "duration", s.now(), 3*roundTrip)
	})
}

func TestSingleAcquiresSendNoPing(t *testing.T) {
	simulateWindow(t, func(s *simulation) {
		for range 2 * windowInitial {
			s.acquire()
		}
		s.wantSent("ping", "")
	})
}

func TestHeldBackAcquiresHaveNoSessionUntilTheQueueIsEmpty(t *testing.T) {
	simulateWindow(t, func(s *simulation) {
		queued := s.congest()
		for range 200 {
			s.start(s.ctx, "queued")
		}
		s.runTo(3 * time.Second)
		wantEqual(s.T, "sessions", s.renewer.size(), windowInitial)
		d := s.cluster.driver
		d.locked(func() {
			wantEqual(s.T, "waits", d.load().Waits, windowInitial)
			wantEqual(s.T, "allowance", d.load().AllowanceMillis, 5000)
		})
		queued.Store(0)
		s.runTo(5 * time.Second)
		wantEqual(s.T, "sessions", s.renewer.size(), windowInitial+200)
	})
}

func TestHeldBackWaitIsSentWithAMinimalWaitUnlessTheOverloadLasts(t *testing.T) {
	simulateWindow(t, func(s *simulation) {
		s.congest()
		wantError(s.T, <-s.start(s.ctx, "early", WithWait(200*time.Millisecond)), nil)
		sent := s.acquiresOf("early")[0]
		wantEqual(s.T, "time and wait", fmt.Sprint(sent.sentAt, sent.WaitMs), "500ms 1")
		wantError(s.T, <-s.start(s.ctx, "early", WithWait(200*time.Millisecond)), ErrWaitTimeout)

		s.start(s.ctx, "queued") // It keeps the backlog alive.
		s.runTo(2 * time.Second)
		for wait, want := range map[time.Duration]time.Duration{time.Second: time.Second, 0: 8 * time.Second} {
			startedAt := s.now()
			err := <-s.start(s.ctx, "late", WithWait(wait))
			wantError(s.T, err, ErrOverloaded)
			wantEqual(s.T, "is a timeout", errors.Is(err, ErrWaitTimeout), false)
			wantEqual(s.T, "limit", err.(*RejectedError).Limit, "load")
			wantEqual(s.T, "duration", s.now()-startedAt, want)
		}
		wantEqual(s.T, "late requests", len(s.acquiresOf("late")), 0)
	})
}

func TestHeldBackAcquireIsSentBeforeTheDeadlineOfItsContextOrFailsAtIt(t *testing.T) {
	simulateWindow(t, func(s *simulation) {
		s.congest()
		acquire := func(name string, timeout time.Duration) (time.Duration, error) {
			ctx, cancel := context.WithTimeout(s.ctx, timeout)
			defer cancel()
			startedAt := s.now()
			err := <-s.start(ctx, name)
			return s.now() - startedAt, err
		}
		duration, err := acquire("early", 2500*time.Millisecond)
		wantError(s.T, err, nil)
		wantEqual(s.T, "duration", duration, 1500*time.Millisecond)
		for _, timeout := range []time.Duration{100 * time.Millisecond, 3 * time.Second} {
			duration, err = acquire("late", timeout)
			wantError(s.T, err, ErrOverloaded)
			wantError(s.T, err, context.DeadlineExceeded)
			wantEqual(s.T, "duration", duration, timeout)
		}
	})
}

func TestHeldBackAcquireFailsWithTheErrorOfAnOutageAndNotAsOverloaded(t *testing.T) {
	simulateWindow(t, func(s *simulation) {
		s.congest()
		done := s.start(s.ctx, "x", WithWait(8*time.Second))
		s.runTo(3 * time.Second)
		s.locked(func() { s.dials, s.network = s.partitioned, s.partitioned })
		err := <-done
		wantError(s.T, err, ErrUnavailable)
		wantEqual(s.T, "overloaded", errors.Is(err, ErrOverloaded), false)
		wantEqual(s.T, "time", s.now(), 8*time.Second+waitGrace)
	})
}

func TestHeldBackAcquireFailsWithoutARequestWhenItsContextOrClientEnds(t *testing.T) {
	simulateWindow(t, func(s *simulation) {
		s.congest()
		ctx, cancel := context.WithCancel(s.ctx)
		canceled, closed := s.start(ctx, "x"), s.start(s.ctx, "x")
		cancel()
		wantError(s.T, <-canceled, context.Canceled)
		_ = s.Close(ctx)
		wantError(s.T, <-closed, ErrClosed)
		wantError(s.T, <-s.start(s.ctx, "x"), ErrClosed)
		wantEqual(s.T, "time and opens", fmt.Sprint(s.now(), len(s.sent("open"))), fmt.Sprint("0s ", windowInitial))
	})
}

func TestBurstOfCallsWithTwoLocksFinishesCallsBeforeItStartsOthers(t *testing.T) {
	nothing := func(context.Context, *Lock) error { return nil }
	doAll := func(s *simulation, ctx context.Context, first, second string) error {
		return s.DoAll(ctx, []string{first, second}, func(context.Context, []*Lock) error { return nil })
	}
	nestWithoutHolding := func(s *simulation, ctx context.Context, first, second string) error {
		return s.Do(ctx, first, func(ctx context.Context, _ *Lock) error {
			return s.Do(ctx, second, nothing, WithHolding())
		})
	}
	type test struct {
		call     func(s *simulation, ctx context.Context, first, second string) error
		isLeader bool
	}
	simulateEach(t, map[string]test{
		"DoAll":                  {doAll, false},
		"nested without holding": {nestWithoutHolding, false},
		"DoAll in Lead":          {doAll, true},
		"nested in Lead":         {nestWithoutHolding, true},
	}, func(s *simulation, test test) {
		const count = 200
		s.openStreams()
		s.setNetwork(func(o *operation, apply func() fields) fields {
			if time.Sleep(time.Millisecond); o.op == "ping" {
				return fields{"status": 204, "queued": windowInitial}
			}
			return apply()
		})
		burst := func(ctx context.Context, _ *Lock) error {
			results := make(chan error, count)
			for i := range count {
				go func(i int) { results <- test.call(s, ctx, fmt.Sprint("a", i), fmt.Sprint("b", i)) }(i)
			}
			for range count {
				wantError(s.T, <-results, nil)
			}
			return nil
		}
		if test.isLeader {
			wantError(s.T, s.Lead(s.ctx, "leader", burst), nil)
		} else {
			_ = burst(s.ctx, nil)
		}
		unfinished := 0
		for _, o := range s.sent("acquire") {
			unfinished += map[byte]int{'a': 1, 'b': -1}[o.Name[0]]
			wantAtMost(s.T, "calls with only their first lock", unfinished, 3*windowInitial)
		}
	})
}

func TestOnlyARejectionForLoadShrinksTheWindowAndOtherLimitsLeaveIt(t *testing.T) {
	type test struct {
		rejection fields
		isLoad    bool
	}
	simulateEach(t, map[string]test{
		"load":          {overloaded("load", "Any text."), true},
		"another limit": {overloaded("sessions", "Any text."), false},
	}, func(s *simulation, test test) {
		s.openStreams()
		s.setNetwork(func(o *operation, apply func() fields) fields {
			if o.op == "ping" {
				return s.partitioned(o, apply)
			}
			return test.rejection
		})
		for range 2 * windowInitial {
			s.start(s.ctx, "x")
		}
		wantEqual(s.T, "opens", len(s.sent("open")), map[bool]int{true: 4, false: 2 * windowInitial}[test.isLoad])
	})
}

func TestOverloadedErrorHasTheLimitThatTheNodeHasNamed(t *testing.T) {
	onBothTransports(t, func(s *simulation) {
		s.intercept("open", returning(overloaded("sessions", "")))
		_, err := s.TryAcquire(background, "x")
		var rejected *RejectedError
		wantEqual(s.T, "has the limit", errors.As(err, &rejected) && rejected.Limit == "sessions", true)
	})
}

func TestAcquireWhoseOpenWasRejectedTakesTheNextIdleSessionWithItsTTL(t *testing.T) {
	simulateWindow(t, func(s *simulation) {
		lock := s.acquire()
		s.intercept("open", returning(overloaded("load", "")))
		otherTTL, done := s.start(s.ctx, "other", WithTTL(time.Minute)), s.start(s.ctx, "x")
		wantError(s.T, lock.Release(background), nil)
		wantError(s.T, <-done, nil)
		wantEqual(s.T, "time", s.now(), 0)
		wantEqual(s.T, "session", s.acquiresOf("x")[0].Session, lock.session.id)
		wantEqual(s.T, "results with another TTL", len(otherTTL), 0)
	})
}

func TestBacklogIsReportedOnceASecond(t *testing.T) {
	simulate(t, func(s *simulation) {
		s.leader = "node-a"
		s.openStreams()
		s.congest()
		expiring, cancel := context.WithTimeout(s.ctx, 100*time.Millisecond)
		defer cancel()
		s.start(expiring, "x")
		s.start(s.ctx, "x")
		s.start(s.ctx, "x", WithWait(2500*time.Millisecond))
		s.runTo(3500 * time.Millisecond)
		var reports []string
		for _, o := range s.sent("ping") {
			if o.HeldBack != nil {
				reports = append(reports, fmt.Sprint(o.sentAt, *o.HeldBack, *o.Failed))
			}
		}
		want := `["1s 2 1" "2s 2 0" "3s 1 1"]`
		wantEqual(s.T, "times, held-back and failed acquires", fmt.Sprintf("%q", reports), want)
	})
}

func TestHeldBackAcquireStartsAfterItsPingIsLostWithTheStream(t *testing.T) {
	simulateWindow(t, func(s *simulation) {
		s.congest()
		s.setNetwork(s.partitioned)
		done := s.start(s.ctx, "free")
		s.setNetwork(func(o *operation, apply func() fields) fields {
			if o.Name == "queued" {
				return s.partitioned(o, apply)
			}
			return apply()
		})
		s.cut()
		wantError(s.T, <-done, nil)
		wantEqual(s.T, "time", s.now() < time.Second, true)
	})
}

func TestWindowHoldsNothingBackAfterAFallbackToHTTP(t *testing.T) {
	simulateWindow(t, func(s *simulation) {
		s.cluster.driver.upgrade = func(context.Context, *node) (*socket, error) {
			return nil, dialError{errors.New("status 404"), manager.Refused}
		}
		s.startWaiters(2 * windowInitial)
		s.runTo(time.Second)
		wantEqual(s.T, "fallbacks", s.logged("using HTTP"), 1)
		s.startWaiters(2 * windowInitial)
		wantEqual(s.T, "waits", len(s.sent("acquire")), 4*windowInitial)
	})
}

func TestRevokedKeyFailsTheWholeBacklogWithoutARequestForEachCall(t *testing.T) {
	simulateWindow(t, func(s *simulation) {
		const count = 400
		queued, results := s.congest(), []<-chan error{}
		for _, queue := range []int32{0, count} { // The first half waits at the node, and most others are held back.
			queued.Store(queue)
			for range count {
				results = append(results, s.start(s.ctx, "queued"))
			}
			s.runTo(s.now() + 100*time.Millisecond)
		}
		revoked := problem(401, "unauthenticated")
		revoked["keyKnown"] = true
		reject := func(*operation, func() fields) fields { time.Sleep(10 * time.Millisecond); return revoked }
		s.locked(func() { s.dials, s.network, s.operations = reject, reject, nil })
		startedAt := s.now()
		s.cut()
		for _, done := range results {
			wantError(s.T, <-done, ErrUnauthenticated)
		}
		wantAtMost(s.T, "milliseconds", int(millis(s.now()-startedAt)), 200)
		wantAtMost(s.T, "opens and acquires", len(s.sent("open"))+len(s.sent("acquire")), count/2)
	})
}
