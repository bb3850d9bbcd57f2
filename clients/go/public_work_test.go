package holdfast_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"testing"
	"time"

	. "holdfast"
)

func doNothing(context.Context, []*Lock) error { return nil }

// advanceOnAcquire lets time pass during each poll, so that nested acquires report their locks.
func advanceOnAcquire(h *Harness) {
	h.Inject("abc", On("/acquire", func(_ *http.Request, serve func() (*http.Response, error)) (*http.Response, error) {
		h.Advance(time.Second)
		return serve()
	}))
}

func TestDoAllAcquiresInUTF16OrderAndPassesLocksInTheCallersOrder(t *testing.T) {
	h := NewHarness(t)
	WantError(t, h.DoAll(background, []string{"\uff5e", "😀", "a", "😀"}, func(_ context.Context, locks []*Lock) error {
		var tokens []int64
		for _, lock := range locks {
			tokens = append(tokens, lock.Token())
		}
		if fmt.Sprint(tokens) != "[3 2 1 2]" {
			t.Errorf("tokens = %v", tokens)
		}
		return nil
	}), nil)
	if h.IsHeld("a") || h.IsHeld("😀") || h.IsHeld("\uff5e") {
		t.Fatal("a lock was not released")
	}
	WantError(t, h.DoAll(background, nil, doNothing), ErrInvalidRequest)
}

func TestDoAllReleasesEarlierLocksWithoutTheirMinimumHoldIfOneIsTaken(t *testing.T) {
	h := NewHarness(t)
	h.MustAcquire("b")
	WantError(t, h.DoAll(background, []string{"a", "b"}, doNothing, WithWait(0), WithAtLeast(time.Hour)), ErrLockHeld)
	if h.IsHeld("a") {
		t.Fatal("the first lock is still held")
	}
}

func TestDoAllEndsItsWaitWhenAnEarlierLockIsLost(t *testing.T) {
	h := NewHarness(t)
	h.MustAcquire("b")
	done := make(chan error)
	go func() { done <- h.DoAll(background, []string{"a", "b"}, doNothing) }()
	h.Eventually("the waiter is queued", func() bool { return h.Waiters("b") == 1 })
	h.Server().Expire("a")
	WantError(t, h.Refresh(background), nil)
	WantLoss(t, Receive(t, done), ReasonSessionEnded)
	h.Eventually("the queue is empty", func() bool { return h.Waiters("b") == 0 })
}

func TestDoAllCancelsItsWorkWhenAnyLockIsLost(t *testing.T) {
	h := NewHarness(t)
	WantLoss(t, h.DoAll(background, []string{"a", "b"}, func(ctx context.Context, _ []*Lock) error {
		done := ctx.Done()
		h.Server().Expire("b")
		WantError(t, h.Refresh(background), nil)
		Receive(t, done)
		return nil
	}), ReasonSessionEnded)
}

func TestNestedAcquireOfTheSameLockIsADeadlock(t *testing.T) {
	h := NewHarness(t)
	advanceOnAcquire(h)
	WantError(t, h.Do(background, "x", func(ctx context.Context, _ *Lock) error {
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
	h := NewHarness(t)
	advanceOnAcquire(h)
	a, b := h.MustAcquire("a", WithTTL(time.Hour)), h.MustAcquire("b", WithTTL(time.Hour))
	results := make(chan error)
	for name, held := range map[string]*Lock{"b": a, "a": b} {
		go func(name string, held *Lock) {
			_, err := h.Acquire(background, name, WithTTL(time.Hour), WithHolding(held))
			_ = held.Release(background)
			results <- err
		}(name, held)
	}
	first, second := Receive(t, results), Receive(t, results)
	if (first == nil) == (second == nil) || errors.Is(first, ErrDeadlock) == errors.Is(second, ErrDeadlock) {
		t.Fatalf("got %v and %v, want one grant and one deadlock", first, second)
	}
}

func TestLossContainsTheErrorOfTheWorkWithoutMatchingIt(t *testing.T) {
	h := NewHarness(t)
	failure := errors.New("disk full")
	err := h.Do(background, "x", func(context.Context, *Lock) error {
		h.SetClock(TTL)
		return failure
	})
	if lost, ok := err.(*LostError); !ok || lost.WorkErr != failure || errors.Is(err, failure) {
		t.Fatalf("got %#v", err)
	}
}
