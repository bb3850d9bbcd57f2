// The safety rules of the driver, and the load that it causes during an outage.

package holdfast

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"testing"
	"time"
)

func wantAtMost(t *testing.T, what string, got, limit int) {
	t.Helper()
	if got > limit {
		t.Fatalf("%s: got %d, want at most %d", what, got, limit)
	}
}

// startWaiters starts waits that the cluster does not grant.
func (s *simulation) startWaiters(count int, options ...Option) {
	s.locked(func() { s.busyUntil = time.Hour })
	for range count {
		go s.Acquire(s.ctx, "busy", options...)
	}
	s.runTo(s.now() + time.Millisecond)
}

func TestHolderStaysWithinItsBudgetOfDialsAndResendsDuringAMinuteOfOutage(t *testing.T) {
	type test struct {
		begin           func(*simulation)
		dials, renewals int
	}
	noLeader := returning(problem(503, "no-leader"))
	simulateEach(t, map[string]test{
		"down": {func(s *simulation) {
			s.locked(func() { s.dials, s.network = noLeader, noLeader })
			s.cut()
			s.cut()
		}, 95, 1},
		"frozen":  {func(s *simulation) { s.locked(func() { s.dials, s.network = s.partitioned, s.partitioned }) }, 18, 15},
		"slow":    {func(s *simulation) { s.intercept("renew", s.partitioned) }, 5, 21},
		"failing": {func(s *simulation) { s.intercept("renew", noLeader) }, 5, 110},
	}, func(s *simulation, test test) {
		s.openStreams()
		lock := s.acquire(WithTTL(3 * time.Minute))
		s.runTo(time.Minute - time.Second)
		wantEqual(s.T, "dials for a connection and a spare", len(s.sent("dial")), 2)
		s.locked(func() { s.operations = nil })
		test.begin(s)
		s.runTo(2 * time.Minute)
		wantAtMost(s.T, "dials", len(s.sent("dial"))+len(s.sent("readyz")), test.dials)
		wantAtMost(s.T, "renewals", len(s.sent("renew")), test.renewals)
		wantEqual(s.T, "warnings", s.logged("still trying"), 1)
		s.locked(func() { s.dials, s.network = nil, nil })
		s.runTo(3 * time.Minute)
		s.wantHeld(lock)
	})
}

func TestOnlyAnOverdueRenewalIsSentAgainOnItsStream(t *testing.T) {
	simulate(t, func(s *simulation) {
		s.openStreams()
		s.acquire(WithTTL(time.Minute))
		s.locked(func() { s.dials = s.partitioned })
		s.setNetwork(func(o *operation, apply func() fields) fields {
			if o.Op == "ping" {
				return apply()
			}
			return s.partitioned(o, apply)
		})
		s.runTo(19 * time.Second)
		s.start(s.ctx, "other", WithTTL(time.Minute), WithWait(time.Minute))
		s.runTo(30 * time.Second)
		wantEqual(s.T, "opens of both locks", len(s.sent("open")), 2)
		wantEqual(s.T, "the renewal is resent", len(s.sent("renew")) > 1, true)
	})
}

func TestOnlyACallWithAShortDeadlineGetsAnEarlyDial(t *testing.T) {
	type test struct {
		wait, timeout time.Duration
		dials         int
	}
	simulateEach(t, map[string]test{
		"short wait":    {time.Second, time.Minute, 3},
		"short context": {time.Minute, time.Second, 3},
		"neither":       {time.Minute, time.Minute, 2},
	}, func(s *simulation, test test) {
		s.openStreams()
		s.locked(func() { s.dials, s.network = s.partitioned, s.partitioned })
		ctx, cancel := context.WithTimeout(s.ctx, test.timeout)
		defer cancel()
		go s.Acquire(ctx, "free", WithWait(test.wait))
		s.runTo(950 * time.Millisecond)
		wantEqual(s.T, "dials", len(s.sent("dial")), test.dials)
	})
}

func TestManyHTTPWaitsAreResentToTheSameAddressOnlyAfterItHasResponded(t *testing.T) {
	simulate(t, func(s *simulation) {
		s.cluster.driver.nodes.groups = s.cluster.driver.nodes.groups[:1]
		s.cluster.driver.locked(s.cluster.driver.reportAddresses)
		s.startWaiters(40, WithTTL(time.Minute))
		s.freeze("a")
		s.runTo(10 * time.Second)
		wantEqual(s.T, "waits without a response", len(s.sent("acquire")), 40)
		s.setNetwork(func(o *operation, apply func() fields) fields {
			if o.op == "readyz" {
				return fields{"status": 404}
			}
			return s.partitioned(o, apply)
		})
		s.runTo(20 * time.Second)
		wantEqual(s.T, "all waits were resent", len(s.sent("acquire")) >= 80, true)
	})
}

func TestSwitchToTheSpareNeedsNoDialAndRenewsEverySessionAndKeepsTheSequenceNumber(t *testing.T) {
	simulate(t, func(s *simulation) {
		s.openStreams()
		s.acquire()
		s.startWaiters(1)
		s.runTo(11 * time.Second)
		before := s.sent("acquire")[1]
		s.locked(func() { s.operations = nil })
		s.cut()
		s.wantSent("dial", "")
		s.wantSent("renew", "11s 11s")
		after := s.sent("acquire")[0]
		wantEqual(s.T, "resent wait", fmt.Sprint(after.node, after.Session, after.Seq), fmt.Sprint("b", before.Session, 1))
	})
}

func TestHolderWithoutASpareHasOneConnectionAndStillFailsOver(t *testing.T) {
	for value, want := range map[string]int{"true": 2, "false": 1} {
		t.Setenv("HOLDFAST_SPARE", value)
		simulate(t, func(s *simulation) {
			s.openStreams()
			lock := s.acquire()
			s.runTo(time.Minute)
			wantEqual(s.T, "dials", len(s.sent("dial")), want)
			s.freeze("a")
			s.runTo(2 * time.Minute)
			wantError(s.T, lock.Err(), nil)
			d := s.cluster.driver
			d.locked(func() { wantEqual(s.T, "connections", len(d.connections), want) })
		})
	}
}

func TestSuccessOfAnOlderAttemptStartsTheLeaseWhenThatAttemptWasSent(t *testing.T) {
	onBothTransports(t, func(s *simulation) {
		lock := s.acquire()
		s.intercept("renew", delaying(2500*time.Millisecond))
		s.runTo(7 * time.Second)
		wantEqual(s.T, "attempts", len(s.sent("renew")), 2)
		wantEqual(s.T, "start of the lease", s.now()+lock.Remaining()-simulatedLease, 4*time.Second)
	})
}

func TestRejectionOrStatus202ForAnOlderAttemptHasNoEffect(t *testing.T) {
	simulateEach(t, map[string]fields{
		"rejection": problem(409, "wait-timeout"),
		"202":       {"status": 202, "expiresInMs": 1},
	}, func(s *simulation, response fields) {
		s.intercept("acquire", func(o *operation, apply func() fields) fields {
			if time.Sleep(2 * time.Second); o.node == "a" {
				return response
			}
			return apply()
		})
		time.AfterFunc(time.Second, s.cut)
		s.acquire()
		s.wantSent("acquire", "0s 1s")
	})
}

func TestSwitchRepeatsOnlyTheOpensInFlightAndEndsTheirSurplusSessions(t *testing.T) {
	simulate(t, func(s *simulation) {
		s.openStreams()
		s.intercept("open", func(o *operation, apply func() fields) fields {
			if o.node == "a" {
				time.Sleep(2 * time.Second)
			}
			return apply()
		})
		locks := s.hold(streamOpensMax + 10)
		s.runTo(3 * time.Second)
		wantEqual(s.T, "ended sessions", len(s.sent("end")), streamOpensMax)
		s.wantGranted(true, locks...)
	})
}

func TestSwitchDoesNotResendTheRenewalOfALeaseThatEndedDuringASuspend(t *testing.T) {
	onBothTransports(t, func(s *simulation) {
		s.acquire()
		s.freeze("a")
		s.runTo(4100 * time.Millisecond)
		s.suspend(simulatedTTL)
		s.cut()
		s.wantSent("renew", "4s")
	})
}

func TestRenewalOvertakesTheAcquiresThatTheNodeHasNotRead(t *testing.T) {
	simulate(t, func(s *simulation) {
		s.openStreams()
		lock := s.acquire()
		s.cluster.driver.locked(func() { s.cluster.driver.window.connected(false) }) // The window would hold them back.
		s.intercept("ping", delaying(10*time.Millisecond))
		s.startWaiters(unreadWaitsMax)
		wantError(s.T, lock.Renew(background), nil)
		wantEqual(s.T, "acquires before the pong", len(s.sent("acquire")), unreadWaitsMax)
		s.runTo(10 * time.Millisecond)
		wantEqual(s.T, "acquires after the pong", len(s.sent("acquire")), unreadWaitsMax+1)
		s.cut() // The resent waits exceed the size of a message.
	})
}

func TestUnlimitedWaitOnAStreamRequestsAnHourAndIsResentAfterHalfOfIt(t *testing.T) {
	c, body := &claim{ttl: time.Minute, wait: forever}, &lockRequest{}
	req := c.request(body, 0, forever, true)
	wantEqual(t, "waitMs", body.WaitMs, 3_600_000)
	wantEqual(t, "is resent", req.resumes, true)
	wantEqual(t, "time until the resend", req.blocks, 30*time.Minute)
}

func TestWaitsAreResentOverHTTPInABurstAndThenAtAFixedRate(t *testing.T) {
	simulate(t, func(s *simulation) {
		s.startWaiters(httpWaitBurst + 2)
		s.locked(func() { s.operations = nil })
		s.cut()
		s.runTo(time.Second)
		s.locked(func() { s.operations = s.operations[httpWaitBurst-1:] })
		s.wantSent("acquire", "1ms 6ms 11ms")
	})
}

func TestOverduePollLeavesANodeThatStillRenews(t *testing.T) {
	simulate(t, func(s *simulation) {
		s.intercept("acquire", func(o *operation, apply func() fields) fields {
			if o.node == "a" {
				return s.partitioned(o, apply)
			}
			return apply()
		})
		s.acquire()
		wantEqual(s.T, "polls", len(s.sent("acquire")), 2)
	})
}

func TestHolderLeavesAnAddressThatWasRemovedFromDNS(t *testing.T) {
	onBothTransports(t, func(s *simulation) {
		s.acquire()
		s.runTo(time.Second)
		d := s.cluster.driver
		d.locked(func() { d.nodes.groups = d.nodes.groups[1:] })
		d.nodes.onChange()
		s.runTo(5 * time.Second)
		wantEqual(s.T, "node", s.sent("renew")[0].node, "b")
	})
}

func TestRateLimitOnABatchCausesNoSwitch(t *testing.T) {
	simulate(t, func(s *simulation) {
		s.hold(2)
		s.setNetwork(returning(problem(http.StatusTooManyRequests, "overloaded")))
		s.runTo(5 * time.Second)
		wantEqual(s.T, "node of the fourth batch", s.sent("renew-many")[3].node, "a")
	})
}

func TestBlockedWatchIsRetriedWithoutMovingTheSessionsOfAStream(t *testing.T) {
	simulate(t, func(s *simulation) {
		s.openStreams()
		s.acquire()
		for _, gateway := range []network{s.partitioned, returning(fields{"status": 502})} {
			s.locked(func() { s.operations = nil })
			s.intercept("events", gateway)
			_, err := s.Watch(s.ctx, "")
			wantError(s.T, err, ErrUnavailable)
			wantEqual(s.T, "retried", len(s.sent("events")) > 2, true)
			for _, renewal := range s.sent("renew") {
				wantEqual(s.T, "node", renewal.node, "a")
			}
		}
	})
}

func TestAccountLimitIsErrOverloadedAndIsNotRetriedBeforeRetryAfterOrElsewhere(t *testing.T) {
	simulate(t, func(s *simulation) {
		s.openStreams()
		s.intercept("open", returning(problem(http.StatusTooManyRequests, "overloaded")))
		ctx, cancel := context.WithTimeout(background, 2900*time.Millisecond)
		defer cancel()
		_, err := s.Acquire(ctx, "x")
		wantError(s.T, err, ErrOverloaded)
		wantError(s.T, err, context.DeadlineExceeded)
		wantEqual(s.T, "opens", len(s.sent("open")), 3)
		_, err = s.TryAcquire(background, "x")
		wantEqual(s.T, "overloaded and unavailable", errors.Is(err, ErrOverloaded) && errors.Is(err, ErrUnavailable), true)
		s.wantSent("dial", "0s")
	})
}

func TestIdleClientClosesAllConnectionsAndStopsItsTimer(t *testing.T) {
	onBothTransports(t, func(s *simulation) {
		s.freeze("a")
		wantError(s.T, s.acquire().Release(background), nil)
		s.runTo(2 * time.Minute)
		d := s.cluster.driver
		d.locked(func() {
			wantEqual(s.T, "connections", len(d.connections), 0)
			wantEqual(s.T, "next tick", d.tickAt, forever)
		})
		s.setNetwork(nil)
		s.acquire()
	})
}
