package holdfast

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"testing"
	"time"

	"holdfast/internal/memory"
)

func TestContextOfAcquireLimitsOnlyTheWait(t *testing.T) {
	h := newHarness(t)
	type key struct{}
	ctx, cancel := context.WithTimeout(context.WithValue(background, key{}, "value"), timeout)
	lock, err := h.Acquire(ctx, "x")
	wantError(t, err, nil)
	waiter := h.enqueue(ctx, "x")
	cancel()
	wantError(t, receive(t, waiter), context.Canceled)
	h.eventually("the queue is empty", func() bool { return h.waiters("x") == 0 })
	wantError(t, lock.Context().Err(), nil)
	if _, hasDeadline := lock.Context().Deadline(); hasDeadline || lock.Context().Value(key{}) != "value" {
		t.Fatal("the lock's context must have the caller's values, and no deadline")
	}
}

func TestGoroutinesThatShareAClientExcludeEachOther(t *testing.T) {
	h := newHarness(t)
	var tokens []int64 // Only the lock protects this, which the race detector verifies.
	var wg sync.WaitGroup
	for i := 0; i < 40; i++ {
		wg.Add(1)
		go func() {
			defer wg.Done()
			if err := h.Do(background, "x", func(_ context.Context, lock *Lock) error {
				tokens = append(tokens, lock.Token())
				return nil
			}); err != nil {
				t.Error(err)
			}
		}()
	}
	wg.Wait()
	for i, token := range tokens {
		if len(tokens) != 40 || token != int64(i+1) {
			t.Fatalf("tokens = %v", tokens)
		}
	}
}

func TestRejectionsMatchTheirSentinelErrors(t *testing.T) {
	h := newHarness(t)
	h.acquire("pool", WithPermits(3), WithTake(3))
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
		wantError(t, err, test.want)
	}
}

func TestNameThatIsNotUTF8IsRejected(t *testing.T) {
	// JSON would replace the invalid byte, so different names would refer to one lock.
	_, err := newHarness(t).TryAcquire(background, "file-\xff")
	wantError(t, err, ErrInvalidRequest)
}

func TestWaiterOpensANewSessionWhenItsSessionExpires(t *testing.T) {
	h := newHarness(t)
	holder := h.acquire("x", WithTTL(time.Hour))
	waiter := h.enqueue(background, "x")
	h.setClock(ttl)
	wantError(t, holder.Release(background), nil)
	wantError(t, receive(t, waiter), nil)
}

func TestDoReportsALossThatTheWorkIgnored(t *testing.T) {
	h := newHarness(t)
	wantLoss(t, h.Do(background, "x", func(context.Context, *Lock) error {
		h.setClock(ttl)
		return nil
	}), ReasonExpired)
}

func TestDoReleasesTheLockAfterAPanic(t *testing.T) {
	h := newHarness(t)
	defer func() {
		if recover() == nil || h.isHeld("x") {
			t.Fatal("the panic must propagate, and the lock must be released")
		}
	}()
	_ = h.Do(background, "x", func(context.Context, *Lock) error { panic("bug") })
}

func TestLeadCampaignsAgainOnlyAfterLosingTheElectionLock(t *testing.T) {
	h := newHarness(t)
	other := &LostError{Name: "other"}
	terms := 0
	err := h.Lead(background, "x", func(ctx context.Context, _ *Lock) error {
		if terms++; terms == 1 {
			h.setClock(ttl)
			wantError(t, ctx.Err(), context.Canceled)
		}
		return other
	})
	if err != other || terms != 2 {
		t.Fatalf("got %v after %d terms", err, terms)
	}
}

func TestCloseEndsWaitsAndReleasesALockOnlyAfterItsWork(t *testing.T) {
	h := newHarness(t)
	lock := h.acquire("x", WithTTL(time.Hour))
	waiter := h.enqueue(background, "x")
	closed := make(chan error, 1)
	go func() { closed <- h.Close(background) }()
	receive(t, lock.Context().Done())
	wantLoss(t, lock.Err(), ReasonClosed)
	wantError(t, receive(t, waiter), ErrClosed)
	h.eventually("the queue is empty", func() bool { return h.waiters("x") == 0 })
	if !h.isHeld("x") || len(closed) > 0 {
		t.Fatal("Close did not wait for the work")
	}
	wantError(t, lock.Release(background), nil)
	wantError(t, receive(t, closed), nil)
}

func TestCloseInsideTheWorkDoesNotDeadlock(t *testing.T) {
	for name, closeFrom := range map[string]func(*harness, context.Context){
		"with the lock's context": func(h *harness, ctx context.Context) { _ = h.Close(ctx) },
		"with another context":    func(h *harness, _ context.Context) { _ = h.Close(background) },
	} {
		closeFrom := closeFrom
		t.Run(name, func(t *testing.T) {
			h := newHarness(t)
			wantLoss(t, h.Do(background, "x", func(ctx context.Context, _ *Lock) error {
				closeFrom(h, ctx)
				if !h.isHeld("x") {
					t.Error("the lock was released while the work was running")
				}
				return nil
			}), ReasonClosed)
			if h.isHeld("x") {
				t.Error("the lock was not released after the work")
			}
		})
	}
}

func TestCheckAcceptsOnlyTheTokenOfACurrentHolder(t *testing.T) {
	h := newHarness(t)
	old := h.acquire("x")
	wantError(t, old.Release(background), nil)
	current := h.acquire("x")
	if must(h.Check(background, "x", old.Token())) || !must(h.Check(background, "x", current.Token())) {
		t.Fatal("only the current token is valid")
	}
	h.inject("abc", func(r *http.Request, serve func() (*http.Response, error)) (*http.Response, error) {
		h.clock.Add(int64(requestTimeout))
		return responding(200, "{}")(r, serve)
	})
	_, err := h.Check(background, "x", current.Token())
	wantError(t, err, ErrUnavailable)
}

func TestBlockedLogFunctionDoesNotBlockTheClient(t *testing.T) {
	unblock, returned := make(chan struct{}), make(chan struct{})
	defer close(unblock)
	client := must(New(Config{
		Nodes: []string{"http://a"}, Transport: &memory.Server{}, Logf: func(string, ...any) { <-unblock },
	}))
	go func() {
		defer close(returned)
		for i := 0; i < 2*maxBlockedLogCalls; i++ {
			must(client.Acquire(background, fmt.Sprint(i), WithAtLeast(3600))) // Warns about the missing unit.
		}
	}()
	receive(t, returned)
}

func TestHostNamesAreResolvedUnlessACustomTransportSelectsTheAddresses(t *testing.T) {
	for _, transport := range []http.RoundTripper{nil, &memory.Server{}} {
		client := must(New(Config{Nodes: []string{"http://a"}, Transport: transport}))
		wantEqual(t, "resolves", client.cluster.nodes.lookup != nil, transport == nil)
	}
}
