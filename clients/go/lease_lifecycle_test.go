// How a session starts, waits for its lock, ends, and is reused.

package holdfast

import (
	"context"
	"fmt"
	"testing"
	"time"
)

func TestAcquireReturns100MillisecondsAfterItsDeadlineIfTheNodeHasSentNothingAndCloseAwaitsTheWithdrawal(t *testing.T) {
	simulate(t, func(s *simulation) {
		s.openStreams()
		wantError(s.T, s.acquire().Release(background), nil) // The next acquire reuses the session.
		s.setNetwork(delaying(450 * time.Millisecond))
		ctx, cancel := context.WithTimeout(background, 100*time.Millisecond)
		defer cancel()
		_, err := s.Acquire(ctx, "x")
		wantError(s.T, err, context.DeadlineExceeded)
		wantEqual(s.T, "end of the acquire", s.now(), 200*time.Millisecond)
		wantError(s.T, s.Close(background), nil)
		s.wantSent("end", "100ms")
		wantEqual(s.T, "end of Close", s.now(), 550*time.Millisecond)
	})
}

func TestWaitThatSpansSeveralPollsEndsAtItsLimit(t *testing.T) {
	simulate(t, func(s *simulation) {
		s.busyUntil = time.Hour
		_, err := s.Acquire(background, "x", WithWait(30*time.Second))
		wantError(s.T, err, ErrWaitTimeout)
		s.wantSent("acquire", "0s 12s 24s")
		wantEqual(s.T, "time", s.now(), 30*time.Second)
	})
}

func TestWaiterThatKeepsLosingItsSessionOrItsPlaceStopsAtTheDeadline(t *testing.T) {
	simulateEach(t, map[string]fields{
		"session": problem(404, "session-expired"),
		"place":   problem(409, "lock-held"),
	}, func(s *simulation, rejection fields) {
		s.openStreams()
		s.intercept("acquire", func(*operation, func() fields) fields { s.suspend(time.Second); return rejection })
		_, err := s.Acquire(background, "x", WithWait(time.Second))
		wantError(s.T, err, ErrUnavailable)
		s.runTo(4 * time.Second)
		s.wantSent("acquire", "0s 1s 2s")
		wantEqual(s.T, "ended sessions", len(s.sent("end")), len(s.sent("open")))
	})
}

func TestGrantWithAMaxHoldIsRequestedAgainOnlyAfterAWaitOfOverFivePercent(t *testing.T) {
	type test struct {
		wait, maxHold time.Duration
		want          string
	}
	simulateEach(t, map[string]test{
		"short wait": {time.Second, 20 * time.Second, "0s"},
		"long wait":  {1001 * time.Millisecond, 20 * time.Second, "0s 1.001s"},
		"no limit":   {time.Second, 0, "0s"},
	}, func(s *simulation, test test) {
		s.busyUntil = test.wait
		s.acquire(WithMaxHold(test.maxHold))
		s.wantSent("acquire", test.want)
		s.wantSent("renew", "600ms")
	})
}

func TestNestedWaitReportsOnlyTheLocksThatAreStillHeldAfterASecond(t *testing.T) {
	simulate(t, func(s *simulation) {
		outer := s.hold(2)
		wantError(s.T, outer[0].Release(background), nil)
		s.busyUntil = 2 * time.Second
		s.acquire(WithHolding(outer...))
		s.wantSent("acquire", "0s 0s 0s 1s")
		want := []fields{{"name": "lock-1", "token": outer[1].Token()}}
		wantEqual(s.T, "held locks", fmt.Sprint(s.sent("acquire")[3].Holding), fmt.Sprint(want))
	})
}

func TestShortRestOfAMinimumHoldIsRaisedToATTLThatTheClusterAccepts(t *testing.T) {
	simulate(t, func(s *simulation) {
		lock := s.acquire(WithAtLeast(time.Millisecond))
		s.intercept("renew", returning(problem(400, "invalid-request")))
		wantError(s.T, lock.Release(background), ErrInvalidRequest)
		leaves := s.sent("renew")[1:]
		wantEqual(s.T, "TTLs", fmt.Sprint(leaves[0].TTLMs, leaves[1].TTLMs), "1000 12000")
		s.wantGranted(true, lock)
	})
}

func TestMinimumHoldDoesNotApplyAfterItsEndOrARevocation(t *testing.T) {
	simulateEach(t, map[string]func(*simulation, *Lock){
		"ended":              func(s *simulation, _ *Lock) { s.runTo(5 * time.Second) },
		"known revocation":   func(s *simulation, lock *Lock) { s.revoke(lock, time.Hour); s.runTo(4 * time.Second) },
		"unknown revocation": func(s *simulation, lock *Lock) { s.revoke(lock, time.Hour) },
		"loss":               func(_ *simulation, lock *Lock) { lock.session.stop(ReasonExpired) },
	}, func(s *simulation, prepare func(*simulation, *Lock)) {
		lock := s.acquire(WithAtLeast(5 * time.Second))
		prepare(s, lock)
		wantError(s.T, lock.Release(background), nil)
		s.wantGranted(false, lock)
	})
}

func TestReleaseReturnsAfterFiveSecondsAndIsRetriedForAnHourAfterTheLease(t *testing.T) {
	simulate(t, func(s *simulation) {
		lock := s.acquire()
		s.setNetwork(s.partitioned)
		wantError(s.T, lock.Release(background), ErrUnavailable)
		wantEqual(s.T, "time", s.now(), 5*time.Second)
		s.suspend(time.Hour)
		s.runTo(time.Hour + simulatedTTL - 1)
		wantEqual(s.T, "sessions that Close would await", s.renewer.size(), 1)
		s.runTo(time.Hour + simulatedTTL)
		wantEqual(s.T, "warnings", s.logged("left to expire"), 1)
	})
}

func TestCloseWaitsUpToFiveSecondsForTheReleaseOfALockThatWasLostInAnOutage(t *testing.T) {
	type test struct {
		latency, wantWait time.Duration
		wantGranted       bool
	}
	simulateEach(t, map[string]test{
		"confirmed":   {3 * time.Second, 3 * time.Second, false},
		"unconfirmed": {time.Minute, 5 * time.Second, true},
	}, func(s *simulation, test test) {
		lock := s.acquire()
		s.setNetwork(s.partitioned)
		s.server.UseLeaseClock(func() time.Duration { return 0 }) // No session expires without a leader.
		s.runTo(2 * simulatedTTL)
		s.setNetwork(func(_ *operation, apply func() fields) fields {
			sleep(s.ctx, test.latency)
			return apply()
		})
		wantError(s.T, lock.Release(lock.Context()), context.Canceled)
		wantError(s.T, s.Close(background), nil)
		wantEqual(s.T, "wait", s.now()-2*simulatedTTL, test.wantWait)
		s.wantGranted(test.wantGranted, lock)
	})
}

func TestCloseWithAnEndedContextReturnsItsErrorAndStopsTheRenewerAtOnce(t *testing.T) {
	simulate(t, func(s *simulation) {
		wantError(s.T, s.Close(s.acquire().Context()), context.Canceled)
		s.runTo(0)
		wantEqual(s.T, "running", s.renewer.isRunning, false)
	})
}

func TestReusedSessionIsRenewedWithItsAcquireAfterTwoPercentOfItsTTL(t *testing.T) {
	type test struct {
		idleFor, wantStart time.Duration
		renewals           network
	}
	simulateEach(t, map[string]test{
		"recent":           {240 * time.Millisecond, 0, delaying(0)},
		"older":            {241 * time.Millisecond, 241 * time.Millisecond, delaying(0)},
		"late response":    {time.Second, time.Second, delaying(time.Second)},
		"failed renewal":   {time.Second, 0, returning(fields{"status": 503, "expiresInMs": 1})},
		"invalid response": {time.Second, 0, returning(fields{"status": 200})},
	}, func(s *simulation, test test) {
		s.openStreams()
		wantError(s.T, s.acquire().Release(background), nil)
		s.setNetwork(func(o *operation, apply func() fields) fields {
			if o.op == "renew" {
				return test.renewals(o, apply)
			}
			grant := apply()
			grant["expiresInMs"] = (simulatedTTL - test.idleFor).Milliseconds() // The acquire has overtaken the renewal.
			return grant
		})
		s.runTo(test.idleFor)
		lock := s.acquire()
		s.runTo(3 * time.Second)
		wantEqual(s.T, "start of the lease", s.now()+lock.Remaining()-simulatedLease, test.wantStart)
		acquire := s.sent("acquire")[1]
		wantEqual(s.T, "numbers", fmt.Sprint(acquire.Seq, acquire.SeqDone), "3 2")
	})
}

func TestPoolEndsEachIdleSessionWhenItsRenewalWouldBeDueAndThenStopsItsTimer(t *testing.T) {
	simulate(t, func(s *simulation) {
		s.openStreams()
		for i, ttl := range []time.Duration{simulatedTTL, maxIdleTTL} {
			s.cycle(WithTTL(ttl))
			s.runTo(6*time.Minute + time.Duration(i)*time.Minute) // The client does not count as repeating.
			s.cluster.driver.locked(func() {
				wantEqual(s.T, "timer", s.cluster.idle.sweeper, nil)
				wantEqual(s.T, "TTLs", len(s.cluster.idle.byTTL), 0)
			})
		}
		s.wantSent("end", "4s 6m20s")
	})
}

func TestIdleSessionIsEndedInsteadOfReusedAfterASuspendOrAFailover(t *testing.T) {
	simulateEach(t, map[string]func(*simulation){
		"suspend": func(s *simulation) { s.suspend(simulatedTTL / 3) },
		"failover": func(s *simulation) {
			s.freeze("a")
			s.acquire(WithTTL(time.Hour))
		},
	}, func(s *simulation, interrupt func(*simulation)) {
		s.openStreams()
		wantError(s.T, s.acquire().Release(background), nil)
		interrupt(s)
		idle := s.sent("release")[0].Session
		wantEqual(s.T, "reused", s.acquire().session.id == idle, false)
		wantEqual(s.T, "ended session", s.sent("end")[0].Session, idle)
	})
}

func TestEndOfAnIdleSessionIsAwaitedFor30SecondsAndSentToNoOtherNode(t *testing.T) {
	simulate(t, func(s *simulation) {
		s.openStreams()
		wantError(s.T, s.acquire().Release(background), nil)
		s.intercept("end", s.partitioned)
		s.runTo(simulatedTTL / 3)
		<-s.cluster.lifetime.idle
		wantEqual(s.T, "time", s.now(), simulatedTTL/3+30*time.Second)
		s.wantSent("end", "4s")
	})
}

func TestSessionWhoseStreamHasClosedIsNotReusedAndIsEndedOnlyByItsHolder(t *testing.T) {
	simulateEach(t, map[string]bool{"idle": true, "held": false}, func(s *simulation, isIdle bool) {
		s.openStreams()
		first := s.acquire()
		if isIdle {
			wantError(s.T, first.Release(background), nil)
		}
		s.cut()
		wantError(s.T, first.Release(background), nil)
		wantEqual(s.T, "reused", s.acquire().session.id == first.session.id, false)
		s.runTo(simulatedTTL)
		wantEqual(s.T, "ended", len(s.sent("end")) > 0, !isIdle)
	})
}

func TestShortGrantOfAReusedSessionIsReturnedOnlyAfterARenewal(t *testing.T) {
	type test struct {
		grant     fields
		isRenewed bool
	}
	simulateEach(t, map[string]test{
		"within the tolerance":          {fields{"expiresInMs": 11740}, false},
		"short":                         {fields{"expiresInMs": 11739}, true},
		"maximum hold":                  {fields{"expiresInMs": 5000, "holdEndsInMs": 5000}, false},
		"shorter than the maximum hold": {fields{"expiresInMs": 4999, "holdEndsInMs": 5000}, true},
	}, func(s *simulation, test test) {
		s.openStreams()
		wantError(s.T, s.acquire().Release(background), nil)
		s.runTo(200 * time.Millisecond)
		test.grant["status"], test.grant["token"] = 200, 7
		s.intercept("acquire", returning(test.grant))
		lock := must(s.Acquire(background, "x"))
		wantEqual(s.T, "renewed", lock.session.sinceRenewal() == 0, test.isRenewed)
	})
}

func TestShortGrantIsNotReturnedIfItsRenewalFails(t *testing.T) {
	type test struct {
		renewal fields
		want    error
	}
	simulateEach(t, map[string]test{
		"expired": {problem(404, "session-expired"), nil},
		"outage":  {problem(503, "no-leader"), ErrUnavailable},
	}, func(s *simulation, test test) {
		s.openStreams()
		first := s.acquire()
		wantError(s.T, first.Release(background), nil)
		responses := map[string]fields{"acquire": {"status": 200, "token": 7, "expiresInMs": 1000}, "renew": test.renewal}
		s.setNetwork(func(o *operation, apply func() fields) fields {
			if body := responses[o.op]; body != nil && o.Session == first.session.id {
				return body
			}
			return apply()
		})
		lock, err := s.TryAcquire(background, "x")
		wantError(s.T, err, test.want)
		wantEqual(s.T, "reused", lock != nil && lock.session.id == first.session.id, false)
		s.runTo(simulatedTTL)
		wantEqual(s.T, "ended sessions", s.endedSessions(), 1)
	})
}

func TestOpensBeyondTheConcurrencyLimitAreSentWhenEarlierOnesComplete(t *testing.T) {
	simulateEach(t, map[string]bool{"HTTP": false, "stream": true}, func(s *simulation, isStreamed bool) {
		limit := httpSockets
		if isStreamed {
			s.openStreams()
			limit = streamOpensMax
		}
		s.intercept("open", delaying(time.Millisecond))
		s.wantGranted(true, s.hold(limit+1)...)
		opens := s.sent("open")
		wantEqual(s.T, "times of the last opens", fmt.Sprint(opens[limit-1].sentAt, opens[limit].sentAt), "0s 1ms")
	})
}

func TestCanceledOpensAreUndoneUpToTheLimitOfLateAttempts(t *testing.T) {
	simulate(t, func(s *simulation) {
		s.intercept("open", delaying(time.Second))
		for range maxLateAttempts + 2 {
			ctx, cancel := context.WithTimeout(background, time.Millisecond)
			_, err := s.Acquire(ctx, "x")
			cancel()
			wantError(s.T, err, context.DeadlineExceeded)
		}
		s.runTo(2 * time.Second)
		wantEqual(s.T, "ended sessions", len(s.sent("end")), maxLateAttempts)
	})
}
