package holdfast

import (
	"context"
	"fmt"
	"testing"
	"time"
)

func TestDoAllStartsTheProgressTimeoutWhenAllLocksAreAcquired(t *testing.T) {
	h := newHarness(t)
	blocker := h.acquire("b", WithTTL(time.Hour))
	done := make(chan error)
	go func() {
		done <- h.DoAll(background, []string{"a", "b"}, func(_ context.Context, locks []*Lock) error {
			for _, lock := range locks {
				lock.session.mu.Lock()
				if got := lock.session.stallsAt; got != 3*time.Minute {
					t.Errorf("renewals of %q stop at %v, want one minute after the last grant", lock.Name(), got)
				}
				lock.session.mu.Unlock()
			}
			return nil
		}, WithTTL(time.Hour), WithProgress(time.Minute))
	}()
	h.eventually("the waiter is queued", func() bool { return h.waiters("b") == 1 })
	h.setClock(2 * time.Minute)
	wantError(t, blocker.Release(background), nil)
	wantError(t, receive(t, done), nil)
}

func TestWithHoldingReplacesTheEnclosingLocks(t *testing.T) {
	h := newHarness(t)
	wantError(t, h.Do(background, "x", func(ctx context.Context, _ *Lock) error {
		inner := must(h.Acquire(ctx, "y")).session.holding()
		independent := must(h.Acquire(ctx, "z", WithHolding())).session.holding()
		if len(inner) != 1 || len(independent) != 0 {
			t.Errorf("the acquires report %v and %v", inner, independent)
		}
		return nil
	}), nil)
}

func TestAcquireReportsAReenteredLockOnceAndOnlyFromARunningBlock(t *testing.T) {
	h := newHarness(t)
	wantError(t, h.Do(background, "x", func(ctx context.Context, _ *Lock) error {
		var inner *Lock
		wantError(t, h.Do(ctx, "x", func(ctx context.Context, lock *Lock) error {
			wantEqual(t, "locks in both blocks", len(must(h.Acquire(ctx, "y")).session.holding()), 1)
			inner = lock
			return nil
		}, WithReentrant()), nil)
		wantEqual(t, "locks of an ended block", len(h.acquire("z", WithHolding(inner)).session.holding()), 0)
		return nil
	}), nil)
}

func TestNestedAcquireThatIsRetriedEarlyPollsForTheMinimumThatNodesAccept(t *testing.T) {
	c, holding := &claim{ttl: time.Minute, wait: forever}, []fields{{"name": "outer", "token": 1}}
	for _, waited := range []time.Duration{0, 2 * time.Millisecond, 999 * time.Millisecond} {
		body := &lockRequest{Holding: holding}
		if c.request(body, waited, forever, false); body.PollMs != 1000 {
			t.Errorf("after %v: got pollMs %v, want 1000", waited, body.PollMs)
		}
	}
}

func TestAcquireReportsNoMoreHeldLocksThanNodesAccept(t *testing.T) {
	h := newHarness(t)
	held := make([]*Lock, 65)
	for i := range held {
		held[i] = h.acquire(fmt.Sprint("held-", i))
	}
	if got := len(h.acquire("x", WithHolding(held...)).session.holding()); got != 64 {
		t.Fatalf("the acquire reports %d locks, want 64", got)
	}
}
