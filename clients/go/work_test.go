package holdfast

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"testing"
	"time"
)

func doNothing(context.Context, []*Lock) error { return nil }

// advanceOnAcquire lets time pass during each poll, so that nested acquires report their locks.
func (h *harness) advanceOnAcquire() {
	h.inject("abc", on("/acquire", func(_ *http.Request, serve func() (*http.Response, error)) (*http.Response, error) {
		h.clock.Add(int64(deadlockCheckAfter))
		return serve()
	}))
}

func TestDoAllAcquiresInUTF16OrderAndPassesLocksInTheCallersOrder(t *testing.T) {
	h := newHarness(t)
	wantError(t, h.DoAll(background, []string{"\uff5e", "😀", "a", "😀"}, func(_ context.Context, locks []*Lock) error {
		var tokens []int64
		for _, lock := range locks {
			tokens = append(tokens, lock.Token())
		}
		if fmt.Sprint(tokens) != "[3 2 1 2]" {
			t.Errorf("tokens = %v", tokens)
		}
		return nil
	}), nil)
	if h.isHeld("a") || h.isHeld("😀") || h.isHeld("\uff5e") {
		t.Fatal("a lock was not released")
	}
	wantError(t, h.DoAll(background, nil, doNothing), ErrInvalidRequest)
}

func TestDoAllReleasesEarlierLocksWithoutTheirMinimumHoldIfOneIsTaken(t *testing.T) {
	h := newHarness(t)
	h.acquire("b")
	wantError(t, h.DoAll(background, []string{"a", "b"}, doNothing, WithWait(0), WithAtLeast(time.Hour)), ErrLockHeld)
	if h.isHeld("a") {
		t.Fatal("the first lock is still held")
	}
}

func TestDoAllEndsItsWaitWhenAnEarlierLockIsLost(t *testing.T) {
	h := newHarness(t)
	h.acquire("b")
	done := make(chan error)
	go func() { done <- h.DoAll(background, []string{"a", "b"}, doNothing) }()
	h.eventually("the waiter is queued", func() bool { return h.waiters("b") == 1 })
	h.server.Expire("a")
	wantError(t, h.Refresh(background), nil)
	wantLoss(t, receive(t, done), ReasonSessionEnded)
	h.eventually("the queue is empty", func() bool { return h.waiters("b") == 0 })
}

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

func TestDoAllCancelsItsWorkWhenAnyLockIsLost(t *testing.T) {
	h := newHarness(t)
	wantLoss(t, h.DoAll(background, []string{"a", "b"}, func(ctx context.Context, _ []*Lock) error {
		done := ctx.Done()
		h.server.Expire("b")
		wantError(t, h.Refresh(background), nil)
		receive(t, done)
		return nil
	}), ReasonSessionEnded)
}

func TestNestedAcquireOfTheSameLockIsADeadlock(t *testing.T) {
	h := newHarness(t)
	h.advanceOnAcquire()
	wantError(t, h.Do(background, "x", func(ctx context.Context, _ *Lock) error {
		_, err := h.Acquire(ctx, "x", WithTTL(time.Hour))
		if !errors.Is(err, ErrDeadlock) || errors.Is(err, ErrWaitTimeout) {
			t.Errorf("without a wait limit: got %v", err)
		}
		_, err = h.Acquire(ctx, "x", WithTTL(time.Hour), WithWait(time.Hour))
		if !errors.Is(err, ErrDeadlock) || !errors.Is(err, ErrWaitTimeout) {
			t.Errorf("with a wait limit: got %v", err)
		}
		return nil
	}, WithTTL(time.Hour)), nil)
}

func TestOppositeOrdersFailOneOfTwoNestedAcquires(t *testing.T) {
	h := newHarness(t)
	h.advanceOnAcquire()
	a, b := h.acquire("a", WithTTL(time.Hour)), h.acquire("b", WithTTL(time.Hour))
	results := make(chan error)
	for name, held := range map[string]*Lock{"b": a, "a": b} {
		go func(name string, held *Lock) {
			_, err := h.Acquire(background, name, WithTTL(time.Hour), WithHolding(held))
			_ = held.Release(background)
			results <- err
		}(name, held)
	}
	first, second := receive(t, results), receive(t, results)
	if (first == nil) == (second == nil) || errors.Is(first, ErrDeadlock) == errors.Is(second, ErrDeadlock) {
		t.Fatalf("got %v and %v, want one grant and one deadlock", first, second)
	}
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

func TestLossContainsTheErrorOfTheWorkWithoutMatchingIt(t *testing.T) {
	h := newHarness(t)
	failure := errors.New("disk full")
	err := h.Do(background, "x", func(context.Context, *Lock) error {
		h.setClock(ttl)
		return failure
	})
	if lost, ok := err.(*LostError); !ok || lost.WorkErr != failure || errors.Is(err, failure) {
		t.Fatalf("got %#v", err)
	}
}
