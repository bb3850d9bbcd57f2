package holdfast_test

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"testing"
	"time"

	. "holdfast"
)

// retryPeriod is how long the client retries a request that does not wait for a lock.
const retryPeriod = 10 * time.Second

var background = context.Background()

func TestContextOfAcquireLimitsOnlyTheWait(t *testing.T) {
	h := NewHarness(t)
	type key struct{}
	ctx, cancel := context.WithTimeout(context.WithValue(background, key{}, "value"), Timeout)
	lock, err := h.Acquire(ctx, "x")
	WantError(t, err, nil)
	waiter := h.Enqueue(ctx, "x")
	cancel()
	WantError(t, Receive(t, waiter), context.Canceled)
	h.Eventually("the queue is empty", func() bool { return h.Waiters("x") == 0 })
	WantError(t, lock.Context().Err(), nil)
	if _, hasDeadline := lock.Context().Deadline(); hasDeadline || lock.Context().Value(key{}) != "value" {
		t.Fatal("the lock's context must have the caller's values, and no deadline")
	}
}

func TestGoroutinesThatShareAClientExcludeEachOther(t *testing.T) {
	h := NewHarness(t)
	var tokens []int64 // Only the lock protects this, which the race detector verifies.
	var wg sync.WaitGroup
	for range 40 {
		wg.Go(func() {
			if err := h.Do(background, "x", func(_ context.Context, lock *Lock) error {
				tokens = append(tokens, lock.Token())
				return nil
			}); err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()
	for i, token := range tokens {
		if len(tokens) != 40 || token != int64(i+1) {
			t.Fatalf("tokens = %v", tokens)
		}
	}
}

func TestRejectionsMatchTheirSentinelErrors(t *testing.T) {
	h := NewHarness(t)
	h.MustAcquire("pool", WithPermits(3), WithTake(3))
	for _, test := range []struct {
		option Option
		want   error
	}{
		{WithWait(0), ErrLockHeld},
		{WithWait(time.Millisecond), ErrWaitTimeout},
		{WithPermits(2), ErrModeConflict},
		{WithPermits(0), ErrInvalidRequest},
		{WithTTL(0), ErrInvalidRequest},
		{WithTTL(15000), ErrInvalidRequest},
		{WithMaxHold(60), ErrInvalidRequest},
		{WithProgress(60), ErrInvalidRequest},
		{WithWait(-1), ErrInvalidRequest},
	} {
		_, err := h.Acquire(background, "pool", WithPermits(3), test.option)
		WantError(t, err, test.want)
	}
}

func TestNameThatIsNotUTF8IsRejected(t *testing.T) {
	// JSON would replace the invalid byte, so different names would refer to one lock.
	_, err := NewHarness(t).TryAcquire(background, "file-\xff")
	WantError(t, err, ErrInvalidRequest)
}

func TestWaiterOpensANewSessionWhenItsSessionExpires(t *testing.T) {
	h := NewHarness(t)
	holder := h.MustAcquire("x", WithTTL(time.Hour))
	waiter := h.Enqueue(background, "x")
	h.SetClock(TTL)
	WantError(t, holder.Release(background), nil)
	WantError(t, Receive(t, waiter), nil)
}

func TestDoReportsALossThatTheWorkIgnored(t *testing.T) {
	h := NewHarness(t)
	WantLoss(t, h.Do(background, "x", func(context.Context, *Lock) error {
		h.SetClock(TTL)
		return nil
	}), ReasonExpired)
}

func TestDoReleasesTheLockAfterAPanic(t *testing.T) {
	h := NewHarness(t)
	defer func() {
		if recover() == nil || h.IsHeld("x") {
			t.Fatal("the panic must propagate, and the lock must be released")
		}
	}()
	_ = h.Do(background, "x", func(context.Context, *Lock) error { panic("bug") })
}

func TestLeadCampaignsAgainOnlyAfterLosingTheElectionLock(t *testing.T) {
	h := NewHarness(t)
	other := &LostError{Name: "other"}
	terms := 0
	err := h.Lead(background, "x", func(ctx context.Context, _ *Lock) error {
		if terms++; terms == 1 {
			h.SetClock(TTL)
			WantError(t, ctx.Err(), context.Canceled)
		}
		return other
	})
	if err != other || terms != 2 {
		t.Fatalf("got %v after %d terms", err, terms)
	}
}

func TestCloseEndsWaitsAndReleasesALockOnlyAfterItsWork(t *testing.T) {
	h := NewHarness(t)
	lock := h.MustAcquire("x", WithTTL(time.Hour))
	waiter := h.Enqueue(background, "x")
	closed := make(chan error, 1)
	go func() { closed <- h.Close(background) }()
	Receive(t, lock.Context().Done())
	WantLoss(t, lock.Err(), ReasonClosed)
	WantError(t, Receive(t, waiter), ErrClosed)
	h.Eventually("the queue is empty", func() bool { return h.Waiters("x") == 0 })
	if !h.IsHeld("x") || len(closed) > 0 {
		t.Fatal("Close did not wait for the work")
	}
	WantError(t, lock.Release(background), nil)
	WantError(t, Receive(t, closed), nil)
}

func TestCloseInsideTheWorkDoesNotDeadlock(t *testing.T) {
	for name, closeFrom := range map[string]func(*Harness, context.Context){
		"with the lock's context": func(h *Harness, ctx context.Context) { _ = h.Close(ctx) },
		"with another context":    func(h *Harness, _ context.Context) { _ = h.Close(background) },
	} {
		t.Run(name, func(t *testing.T) {
			h := NewHarness(t)
			WantLoss(t, h.Do(background, "x", func(ctx context.Context, _ *Lock) error {
				closeFrom(h, ctx)
				if !h.IsHeld("x") {
					t.Error("the lock was released while the work was running")
				}
				return nil
			}), ReasonClosed)
			if h.IsHeld("x") {
				t.Error("the lock was not released after the work")
			}
		})
	}
}

func TestCheckAcceptsOnlyTheTokenOfACurrentHolder(t *testing.T) {
	h := NewHarness(t)
	old := h.MustAcquire("x")
	WantError(t, old.Release(background), nil)
	current := h.MustAcquire("x")
	if Must(h.Check(background, "x", old.Token())) || !Must(h.Check(background, "x", current.Token())) {
		t.Fatal("only the current token is valid")
	}
	h.Inject("abc", func(r *http.Request, serve func() (*http.Response, error)) (*http.Response, error) {
		h.Advance(retryPeriod)
		return Responding(200, "{}")(r, serve)
	})
	_, err := h.Check(background, "x", current.Token())
	WantError(t, err, ErrUnavailable)
}

func TestBlockedLogFunctionDoesNotBlockTheClient(t *testing.T) {
	unblock, returned := make(chan struct{}), make(chan struct{})
	defer close(unblock)
	client := Must(New(Config{
		Nodes: []string{"http://a"}, Transport: &Server{}, Logf: func(string, ...any) { <-unblock },
	}))
	go func() {
		defer close(returned)
		for i := range 100 {
			Must(client.Acquire(background, fmt.Sprint(i), WithAtLeast(3600))) // Warns about the missing unit.
		}
	}()
	Receive(t, returned)
}
