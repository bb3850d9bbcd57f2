package holdfast_test

import (
	"context"
	"testing"

	. "holdfast"
)

func TestContextCauseIsTheLoss(t *testing.T) {
	h := NewHarness(t)
	_ = h.Do(background, "x", func(ctx context.Context, lock *Lock) error {
		h.SetClock(TTL)
		Receive(t, ctx.Done())
		WantLoss(t, context.Cause(ctx), ReasonExpired)
		WantLoss(t, context.Cause(lock.Context()), ReasonExpired)
		return nil
	})
}
