package holdfast_test

import (
	"context"
	"errors"
	"testing"
	"time"

	. "holdfast"
)

func TestCloseSignalsTheWorkAndReturnsAfterOneTTLWhileTheWorkKeepsItsLocksThroughAFailover(t *testing.T) {
	OnBothTransports(t, func(s *Simulation) {
		var held []*Lock
		err := s.DoAll(background, []string{"x", "y"}, func(ctx context.Context, locks []*Lock) error {
			held = locks
			done, lockDone := ctx.Done(), locks[1].Context().Done()
			WantError(s.T, s.Close(background), nil)
			WantEqual(s.T, "time", s.Now(), SimulatedTTL)
			WantEqual(s.T, "signaled", IsClosed(done) && IsClosed(lockDone), true)
			s.WantLost(ReasonClosed, locks...)
			s.Cut()
			s.RunTo(10 * SimulatedTTL)
			s.WantGranted(true, locks...)
			return nil
		})
		WantLoss(s.T, err, ReasonClosed)
		s.WantGranted(false, held...)
		WantEqual(s.T, "warnings", s.Logged("ended before its work"), 0)
	})
}

func TestCloseReturnsWhenTheWorkHasEndedAndItsLockIsReleased(t *testing.T) {
	OnBothTransports(t, func(s *Simulation) {
		block := startBlock(s.T, s.Client, background, "x")
		time.AfterFunc(5*time.Second, func() { _ = block.end() })
		WantError(s.T, s.Close(background), nil)
		WantEqual(s.T, "time", s.Now(), 5*time.Second)
		s.WantGranted(false, block.Lock)
	})
}

func TestWorkKeepsItsMinimumHoldAfterCloseOnlyIfItSucceeds(t *testing.T) {
	failure := errors.New("interrupted")
	type test struct{ outer, inner error }
	SimulateEach(t, map[string]test{
		"success": {}, "failure": {outer: failure}, "failure of an inner block": {inner: failure},
	}, func(s *Simulation, test test) {
		var held *Lock
		err := s.Do(background, "x", func(ctx context.Context, lock *Lock) error {
			held = lock
			WantLoss(s.T, s.Do(ctx, "x", func(context.Context, *Lock) error {
				_ = s.Close(lock.Context())
				return test.inner
			}, WithReentrant()), ReasonClosed)
			return test.outer
		}, WithAtLeast(5*time.Minute))
		WantLoss(s.T, err, ReasonClosed)
		s.RunTo(time.Minute)
		s.WantGranted(test.outer == nil, held)
	})
}

func TestHungWorkOfAClosedClientStillLosesItsLockWithoutProgress(t *testing.T) {
	OnBothTransports(t, func(s *Simulation) {
		block := startBlock(s.T, s.Client, background, "x", WithProgress(time.Minute))
		WantError(s.T, s.Close(background), nil)
		s.RunTo(time.Minute)
		s.WantGranted(true, block.Lock)
		s.RunTo(time.Minute + 2*SimulatedTTL)
		s.WantGranted(false, block.Lock)
		WantLoss(s.T, block.end(), ReasonClosed)
	})
}
