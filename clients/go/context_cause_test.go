//go:build go1.20

package holdfast

import (
	"context"
	"testing"
)

func TestContextCauseIsTheLoss(t *testing.T) {
	h := newHarness(t)
	_ = h.Do(background, "x", func(ctx context.Context, lock *Lock) error {
		h.setClock(ttl)
		receive(t, ctx.Done())
		wantLoss(t, context.Cause(ctx), ReasonExpired)
		wantLoss(t, context.Cause(lock.Context()), ReasonExpired)
		return nil
	})
}
