package holdfast_test

import (
	"context"
	"errors"
	"math"
	"testing"
	"time"

	. "holdfast"
)

func TestUnansweredAcquireFailsTwoSecondsAfterItsWaitOrAfterTenWithoutAWait(t *testing.T) {
	steps := map[string]string{"open": "open", "minimum hold check": "renew", "acquire": "acquire"}
	SimulateEach(t, steps, func(s *Simulation, op string) {
		s.Intercept(op, s.Partitioned)
		for wait, want := range map[time.Duration]time.Duration{0: 10 * time.Second, time.Second: 3 * time.Second} {
			startedAt := s.Now()
			_, err := s.Acquire(background, "x", WithWait(wait), WithAtLeast(time.Minute))
			WantError(s.T, err, ErrUnavailable)
			WantEqual(s.T, "duration", s.Now()-startedAt, want)
		}
	})
}

func TestCanceledWaitReturnsWhenItHasLeftTheQueueOrAfterHalfASecond(t *testing.T) {
	type test struct {
		latency, wantDelay time.Duration
		want               error
	}
	SimulateEach(t, map[string]test{
		"confirmed":     {400 * time.Millisecond, 400 * time.Millisecond, context.Canceled},
		"unconfirmed":   {3 * time.Second, 500 * time.Millisecond, context.Canceled},
		"closed client": {400 * time.Millisecond, 400 * time.Millisecond, ErrClosed},
	}, func(s *Simulation, test test) {
		s.OpenStreams()
		s.SetBusyUntil(time.Hour)
		s.Intercept("end", Delaying(test.latency))
		ctx, cancel := context.WithCancel(background)
		defer cancel()
		if test.want == ErrClosed {
			time.AfterFunc(time.Second, func() { _ = s.Close(background) })
		} else {
			time.AfterFunc(time.Second, cancel)
		}
		_, err := s.Acquire(ctx, "x")
		WantError(s.T, err, test.want)
		WantEqual(s.T, "delay", s.Now()-time.Second, test.wantDelay)
	})
}

func TestDeadlockIsAlsoATimeoutOnlyForAWaitWithALimit(t *testing.T) {
	Simulate(t, func(s *Simulation) {
		s.Intercept("acquire", Returning(Problem(409, "deadlock")))
		for wait, want := range map[time.Duration]bool{time.Hour: true, math.MaxInt64 / 8: false, math.MaxInt64 / 4: false} {
			_, err := s.Acquire(background, "x", WithWait(wait))
			WantError(s.T, err, ErrDeadlock)
			WantEqual(s.T, "timeout", errors.Is(err, ErrWaitTimeout), want)
		}
	})
}

func TestDurationBelowAMillisecondIsRoundedUpWithAWarning(t *testing.T) {
	Simulate(t, func(s *Simulation) {
		s.MustAcquire(WithLockDelay(30))
		WantEqual(s.T, "lock delay", s.Sent("acquire")[0].LockDelayMs, 1)
		WantEqual(s.T, "warnings", s.Logged("is a unit missing?"), 1)
	})
}

func TestMinimumHoldAboveTheMaximumHoldIsInvalid(t *testing.T) {
	maxHolds := map[string]time.Duration{"none": 0, "equal": time.Hour, "shorter": time.Minute}
	SimulateEach(t, maxHolds, func(s *Simulation, maxHold time.Duration) {
		_, err := s.Acquire(background, "x", WithAtLeast(time.Hour), WithMaxHold(maxHold))
		if maxHold == time.Minute {
			WantError(s.T, err, ErrInvalidRequest)
			s.WantSent("open", "")
		} else {
			WantError(s.T, err, nil)
		}
	})
}

func TestTryAcquireWithAWaitWarnsOnce(t *testing.T) {
	Simulate(t, func(s *Simulation) {
		Must(s.TryAcquire(background, "a"))
		Must(s.TryAcquire(background, "b", WithWait(0)))
		WantEqual(s.T, "warnings without a wait", s.Logged("ignores WithWait"), 0)
		Must(s.TryAcquire(background, "c", WithWait(time.Second)))
		Must(s.TryAcquire(background, "d", WithWait(time.Second)))
		WantEqual(s.T, "warnings", s.Logged("ignores WithWait"), 1)
	})
}

func TestMinimumHoldThatTheClusterRejectsFailsBeforeTheAcquire(t *testing.T) {
	Simulate(t, func(s *Simulation) {
		s.Intercept("renew", Returning(Problem(400, "invalid-request")))
		_, err := s.Acquire(background, "x", WithAtLeast(time.Hour))
		WantError(s.T, err, ErrInvalidRequest)
		s.WantSent("acquire", "")
	})
}

func TestMinimumHoldWaitsByDefaultOnlyInAnElectionOrASemaphore(t *testing.T) {
	hold, idle := WithAtLeast(time.Second), func(context.Context, *Lock) error { return nil }
	type test struct {
		call func(*Simulation) error
		want error
	}
	SimulateEach(t, map[string]test{
		"Do":      {func(s *Simulation) error { return s.Do(background, "x", idle, hold) }, ErrLockHeld},
		"DoAll":   {func(s *Simulation) error { return s.DoAll(background, []string{"x"}, nil, hold) }, ErrLockHeld},
		"Acquire": {func(s *Simulation) error { _, err := s.Acquire(background, "x", hold); return err }, ErrLockHeld},

		"explicit wait": {func(s *Simulation) error { return s.Do(background, "x", idle, WithWait(time.Hour), hold) }, nil},
		"no hold":       {func(s *Simulation) error { return s.Do(background, "x", idle, WithAtLeast(0)) }, nil},
		"semaphore":     {func(s *Simulation) error { return s.Do(background, "pool", idle, hold, WithPermits(2)) }, nil},
		"election":      {func(s *Simulation) error { return s.Lead(background, "x", idle, hold) }, nil},
	}, func(s *Simulation, test test) {
		held := []*Lock{Must(s.Acquire(background, "x")), Must(s.Acquire(background, "pool", WithPermits(2), WithTake(2)))}
		time.AfterFunc(time.Second, func() { _, _ = held[0].Release(background), held[1].Release(background) })
		WantError(s.T, test.call(s), test.want)
	})
}

func TestTokenOfARestoredClusterIsExact(t *testing.T) {
	const token = 1_800_000_000_000_001
	OnBothTransports(t, func(s *Simulation) {
		s.Intercept("acquire", Returning(Fields{"status": 200, "token": token, "expiresInMs": 12000}))
		WantEqual(s.T, "token", s.MustAcquire().Token(), token)
		s.Intercept("check", Returning(Fields{"status": 200, "valid": true}))
		Must(s.Check(background, "x", token))
		WantEqual(s.T, "checked token", s.Sent("check")[0].Token, token)
	})
}

func TestResigningLeaderIsRenewedWhileItsWorkReportsProgress(t *testing.T) {
	Simulate(t, func(s *Simulation) {
		ctx, resign := context.WithCancel(background)
		WantError(s.T, s.Lead(ctx, "x", func(_ context.Context, lock *Lock) error {
			for resign(); s.Now() < 3*SimulatedTTL; lock.Beat() {
				time.Sleep(time.Second)
			}
			s.WantGranted(true, lock)
			return nil
		}, WithProgress(2*time.Second)), nil)
		s.WantSent("end", "36s")
	})
}

func TestCloseWaitsForUnfinishedWorkUntilItsSessionExpires(t *testing.T) {
	Simulate(t, func(s *Simulation) {
		lock := s.MustAcquire()
		s.RunTo(5 * time.Second)
		WantError(s.T, s.Close(background), nil)
		WantEqual(s.T, "time", s.Now(), 4*time.Second+SimulatedTTL)
		s.WantLost(ReasonClosed, lock)
		s.WantSent("renew", "4s")
		s.WantSent("end", "")
	})
}

func TestCloseWarnsOnceIfALeaseEndsBeforeItsWork(t *testing.T) {
	const warning = "ended before its work"
	SimulateEach(t, map[string]bool{"Close waits": true, "Close returns at once": false}, func(s *Simulation, waits bool) {
		prompt, late := s.MustAcquire(), s.MustAcquire()
		time.AfterFunc(SimulatedTTL-time.Millisecond, func() { _ = prompt.Release(background) })
		if waits {
			WantError(s.T, s.Close(background), nil)
			WantEqual(s.T, "warnings when Close returns", s.Logged(warning), 1)
		} else {
			WantError(s.T, s.Close(late.Context()), context.Canceled)
		}
		s.RunTo(SimulatedTTL)
		WantError(s.T, late.Release(background), nil)
		WantEqual(s.T, "warnings", s.Logged(warning), 1)
		WantEqual(s.T, "warnings for the late work", s.Logged(late.Name()), 1)
	})
}

func TestAbortedWorkKeepsItsLockBeyondTheTTLAndCanThenSkipItsMinimumHold(t *testing.T) {
	Simulate(t, func(s *Simulation) {
		ctx, abort := context.WithCancel(background)
		WantError(s.T, s.Do(ctx, "x", func(ctx context.Context, lock *Lock) error {
			abort()
			s.RunTo(3 * SimulatedTTL)
			s.WantGranted(true, lock)
			WantError(s.T, lock.ReleaseNow(background), nil)
			s.WantGranted(false, lock)
			return ctx.Err()
		}, WithAtLeast(time.Hour)), context.Canceled)
	})
}

func TestReadsAreRetriedForTenSeconds(t *testing.T) {
	Simulate(t, func(s *Simulation) {
		s.SetNetwork(s.Partitioned)
		_, err := s.Holders(background, "x")
		WantError(s.T, err, ErrUnavailable)
		_, err = s.Check(background, "x", 1)
		WantError(s.T, err, ErrUnavailable)
		WantEqual(s.T, "time", s.Now(), 20*time.Second)
	})
}

func TestSuccessfulAndInterruptedRenewalsAreNotLogged(t *testing.T) {
	Simulate(t, func(s *Simulation) {
		lock := s.MustAcquire()
		s.RunTo(4 * time.Second)
		s.Intercept("renew", s.Partitioned)
		s.RunTo(8 * time.Second)
		WantError(s.T, lock.Release(background), nil)
		s.RunTo(time.Minute)
		WantEqual(s.T, "warnings", s.Logged("holdfast"), 0)
	})
}

func TestRenewalAtTheProgressTimeoutDoesNotExtendTheLease(t *testing.T) {
	Simulate(t, func(s *Simulation) {
		lock := s.MustAcquire(WithProgress(4 * time.Second))
		s.RunTo(4 * time.Second)
		s.WantSent("renew", "")
		WantError(s.T, lock.Renew(background), nil)
		WantEqual(s.T, "end of the lease", s.Now()+lock.Remaining(), SimulatedLease)
	})
}

func TestLimitThatEndsTogetherWithTheLeaseIsTheReasonForTheLoss(t *testing.T) {
	Simulate(t, func(s *Simulation) {
		limited, stalled := s.MustAcquire(WithMaxHold(SimulatedTTL)), s.MustAcquire(WithProgress(SimulatedLease))
		s.Revoke(limited, SimulatedTTL)
		WantError(s.T, limited.Renew(background), nil)
		s.Suspend(SimulatedLease)
		s.WantLost(ReasonMaxHold, limited)
		s.WantLost(ReasonNoProgress, stalled)
	})
}

func TestNoticeForTheCurrentGrantSetsTheDeadlineAndOneForThePreviousGrantIsSkipped(t *testing.T) {
	SimulateEach(t, map[string]int{"with a token": 2, "without a token": 0}, func(s *Simulation, token int) {
		s.OpenStreams()
		WantError(s.T, s.MustAcquire().Release(background), nil)
		lock := s.MustAcquire()
		notices := []Fields{{"token": 1, "endsInMs": 0}, {"token": token, "endsInMs": 10000}}
		s.Intercept("renew", Returning(Fields{"status": 200, "expiresInMs": 1, "notices": notices}))
		WantError(s.T, lock.Renew(background), nil)
		notice, _ := lock.Notice()
		WantEqual(s.T, "deadline", time.Until(notice.Deadline), 9*time.Second)
		WantEqual(s.T, "lease", lock.Remaining(), 9*time.Second)
	})
}

func TestRefreshRenewsEveryLockAndReportsOnlyTheErrorOfAHeldLock(t *testing.T) {
	Simulate(t, func(s *Simulation) {
		s.Hold(2)
		WantError(s.T, s.Refresh(background), nil)
		s.WantSent("renew", "0s 0s")
		s.SetNetwork(Returning(Problem(403, "forbidden")))
		WantError(s.T, s.Refresh(background), ErrForbidden)
		s.SetNetwork(s.Partitioned)
		WantError(s.T, s.Refresh(background), nil)
	})
}

func TestRefreshOfManyLocksTakesOneResponseTime(t *testing.T) {
	Simulate(t, func(s *Simulation) {
		s.Hold(20)
		s.SetNetwork(Delaying(100 * time.Millisecond))
		WantError(s.T, s.Refresh(background), nil)
		WantEqual(s.T, "duration", s.Now(), 100*time.Millisecond)
	})
}
