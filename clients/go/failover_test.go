package holdfast

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

func TestFailedNodeIsSkippedAndNotTriedAgain(t *testing.T) {
	for name, inject := range map[string]fault{
		"frozen":          frozen,
		"down":            down,
		"overloaded":      responding(429, `{"type": "/problems/overloaded"}`),
		"no leader":       responding(503, `{"type": "/problems/no-leader"}`),
		"outcome unknown": responding(504, `{"type": "/problems/outcome-unknown"}`),
	} {
		inject := inject
		t.Run(name, func(t *testing.T) {
			h := newHarness(t)
			h.inject("a", inject)
			h.acquire("first")
			before := h.count("a/")
			for _, name := range []string{"x", "y", "z"} {
				h.acquire(name, WithTTL(time.Hour))
			}
			if again := h.count("a/") - before; again >= 3 {
				t.Fatalf("three later locks sent %d requests to the failed node", again)
			}
		})
	}
}

func TestLostResponseIsRetriedAndYieldsTheSameGrant(t *testing.T) {
	h := newHarness(t)
	h.inject("a", func(r *http.Request, serve func() (*http.Response, error)) (*http.Response, error) {
		resp, err := serve()
		if strings.HasSuffix(r.URL.Path, "/acquire") {
			return nil, errors.New("connection reset")
		}
		return resp, err
	})
	if token := h.acquire("x", WithWait(0)).Token(); token != 1 {
		t.Fatalf("Token() = %d, want the first grant", token)
	}
}

func TestFailedAttemptsDoNotDisplaceASlowAttempt(t *testing.T) {
	h := newHarness(t)
	h.inject("bc", down)
	var isSlowAttemptSent atomic.Bool
	h.inject("a", func(r *http.Request, serve func() (*http.Response, error)) (*http.Response, error) {
		if isSlowAttemptSent.Swap(true) {
			return down(r, serve)
		}
		for h.count("/v1/lock") < 2*maxAttemptsInFlight {
			time.Sleep(time.Millisecond)
		}
		return serve()
	})
	ctx, cancel := context.WithTimeout(background, timeout)
	defer cancel()
	_, err := h.Holders(ctx, "x")
	wantError(t, err, nil)
}

func TestOutageReturnsErrUnavailableWithTheErrorOfEachNode(t *testing.T) {
	h := newHarness(t)
	h.inject("ab", down)
	h.inject("c", frozen)
	ctx, cancel := context.WithCancel(background)
	done := make(chan error)
	go func() {
		_, err := h.Acquire(ctx, "x", WithTTL(6*time.Second))
		done <- err
	}()
	h.eventually("all nodes were tried", func() bool { return h.count("c/") > 1 })
	cancel()
	err := receive(t, done)
	wantError(t, err, ErrUnavailable)
	wantError(t, err, context.Canceled)
	want := "http://a (connection refused), http://b (connection refused), http://c (no response)"
	if !strings.HasSuffix(err.Error(), want) {
		t.Fatalf("got %q, want %q", err, want)
	}
}

func TestGrantWithUnknownOutcomeIsReleased(t *testing.T) {
	h := newHarness(t)
	h.inject("abc", func(r *http.Request, serve func() (*http.Response, error)) (*http.Response, error) {
		resp, err := serve()
		if strings.HasSuffix(r.URL.Path, "/acquire") {
			h.setClock(requestTimeout)
			return down(r, serve)
		}
		return resp, err
	})
	_, err := h.TryAcquire(background, "x", WithTTL(time.Hour))
	wantError(t, err, ErrUnavailable)
	h.eventually("the grant is released", func() bool { return !h.isHeld("x") })
}

func TestWaiterFollowsAFailoverAndKeepsItsOldRequestOpen(t *testing.T) {
	h := newHarness(t)
	holder := h.acquire("x", WithTTL(time.Hour))
	h.prefer(0)
	var oldRequest atomic.Pointer[http.Request]
	h.inject("a", func(r *http.Request, serve func() (*http.Response, error)) (*http.Response, error) {
		if !strings.HasSuffix(r.URL.Path, "/acquire") {
			return serve()
		}
		oldRequest.Store(r)
		go serve()
		return frozen(r, serve)
	})
	waiter := h.enqueue(background, "x", WithTTL(time.Hour))
	before := h.count("c/v1/locks/acquire")
	h.prefer(2)
	h.eventually("the waiter moves", func() bool { return h.count("c/v1/locks/acquire") > before })
	if old := oldRequest.Load(); old != nil {
		wantError(t, old.Context().Err(), nil)
	}
	wantError(t, holder.Release(background), nil)
	wantError(t, receive(t, waiter), nil)
}

func TestStatus202ForAnOlderAttemptIsIgnored(t *testing.T) {
	h := newHarness(t)
	c := &call{cluster: h.cluster, attempts: 2, timeout: timeout, deadline: forever, results: make(chan result, 2)}
	c.results <- result{attempt: 1, isDefinite: true, resp: &response{status: http.StatusAccepted}}
	c.results <- result{attempt: 2, isDefinite: true, resp: &response{status: http.StatusOK}}
	if won, _ := c.wait(background, nil, timeout); won.attempt != 2 {
		t.Fatal("the older attempt ended the call, which would cancel the attempt that holds the place in the queue")
	}
}

func TestPacerAdmitsABurstAndThenAFixedRateWithinTheCallersLimit(t *testing.T) {
	var p pacer
	now := time.Now()
	for i := 1; i <= 200+resendBurst; i++ {
		if delay := p.reserve(now, forever); (delay > 0) != (i > resendBurst) {
			t.Fatalf("poll %d waits %v", i, delay)
		}
	}
	if urgent, next := p.reserve(now, 0), p.reserve(now, forever); urgent != 0 || next != time.Second+resendInterval {
		t.Fatalf("got delays %v and %v", urgent, next)
	}
}

func TestWaiterAwaitsItsTurnAfterAFailoverAndStillReceivesItsGrant(t *testing.T) {
	h := newHarness(t)
	holder := h.acquire("x", WithTTL(time.Hour), WithWait(0))
	h.inject("c", down)
	h.prefer(0)
	pacer, backlog := &h.cluster.pacer, time.Now().Add(time.Hour)
	pacer.lastTurn = backlog
	waiter := h.enqueue(background, "x", WithTTL(time.Hour))
	before := h.count("c/v1/locks/acquire")
	h.prefer(2)
	h.eventually("the waiter reserves a turn", func() bool {
		pacer.mu.Lock()
		defer pacer.mu.Unlock()
		return pacer.lastTurn.After(backlog)
	})
	wantError(t, holder.Release(background), nil)
	wantError(t, receive(t, waiter), nil)
	if h.count("c/v1/locks/acquire") > before {
		t.Fatal("the waiter moved before its turn")
	}
}

func TestHedgeDelayDoublesWithEachHedgeAndHalvesWithoutOne(t *testing.T) {
	var h hedger
	start := time.Now()
	for _, step := range []struct{ sentAt, now, want time.Duration }{
		{0, 99, 1}, {0, 100, 0}, {0, 100, 100}, {0, 200, 0}, {1000, 1000, 400}, {5200, 5200, 200}, {99000, 99000, 100},
	} {
		got := h.admit(start.Add(step.sentAt*time.Millisecond), start.Add(step.now*time.Millisecond))
		if got != step.want*time.Millisecond {
			t.Fatalf("at %d ms: got %v, want %d ms", step.now, got, step.want)
		}
	}
}

func TestOverdueRequestIsHedgedBeforeItsAttemptTimesOut(t *testing.T) {
	h := newHarness(t)
	h.inject("a", frozen)
	ctx, cancel := context.WithTimeout(background, timeout)
	defer cancel()
	_, err := h.cluster.newCall(request{path: "/v1/lock", succeeded: hasHolders}, time.Hour, forever).do(ctx)
	wantError(t, err, nil)
	if preferred, _ := h.cluster.nodes.preference(); preferred.url == "http://a" {
		t.Fatal("the client stayed with the slow node")
	}
}

func TestWaiterLeavesASlowNodeBeforeItsRenewalIsDue(t *testing.T) {
	h := newHarness(t)
	h.inject("a", func(r *http.Request, serve func() (*http.Response, error)) (*http.Response, error) {
		if r.URL.Path == "/v1/sessions" {
			return serve()
		}
		return frozen(r, serve)
	})
	h.inject("bc", on("/v1/sessions", down))
	h.acquire("x", WithTTL(time.Hour))
	if h.count("a/v1/sessions/renew") == 0 {
		t.Fatal("the waiter stayed with the slow node for a whole poll")
	}
}

func TestLateGrantFromTheOldNodeDoesNotUndoAFailover(t *testing.T) {
	h := newHarness(t)
	moved := make(chan struct{})
	h.inject("a", on("/acquire", func(_ *http.Request, serve func() (*http.Response, error)) (*http.Response, error) {
		h.prefer(2)
		<-moved
		return serve()
	}))
	h.inject("b", down)
	var once sync.Once
	h.inject("c", func(r *http.Request, serve func() (*http.Response, error)) (*http.Response, error) {
		if strings.HasSuffix(r.URL.Path, "/acquire") {
			once.Do(func() { close(moved) })
		}
		return frozen(r, serve)
	})
	poll := h.cluster.newCall(request{
		path: "/v1/locks/acquire", body: fields{"session": "unknown"}, succeeded: hasLease, blocks: time.Hour,
	}, time.Hour, forever)
	_, err := poll.do(background)
	wantError(t, err, errSessionExpired)
	if preferred, _ := h.cluster.nodes.preference(); preferred.url != "http://c" {
		t.Fatalf("the client prefers %v", preferred)
	}
}

func TestCanceledWaitAfterAFailoverIsNotAnOutage(t *testing.T) {
	h := newHarness(t)
	h.acquire("x", WithTTL(time.Hour))
	h.prefer(0)
	h.inject("a", on("/acquire", down))
	h.inject("bc", on("/v1/sessions", down))
	ctx, cancel := context.WithCancel(background)
	waiter := h.enqueue(ctx, "x", WithTTL(time.Hour))
	must(h.Holders(background, "x"))
	cancel()
	if err := receive(t, waiter); err != context.Canceled {
		t.Fatalf("got %v, want only the context's error", err)
	}
}

func TestAccountLimitIsErrOverloadedAndIsNotRetriedBeforeRetryAfter(t *testing.T) {
	h := newHarness(t)
	limit := responding(429, `{"type": "/problems/overloaded", "detail": "limit of locks"}`)
	h.inject("abc", withHeader("Retry-After", "3600", limit))
	req := request{path: "/v1/lock", succeeded: hasHolders, blocks: time.Hour} // A long poll is never hedged.
	_, err := h.cluster.newCall(req, time.Hour, time.Hour+requestTimeout).do(background)
	wantError(t, err, ErrOverloaded)
	if !errors.Is(err, ErrUnavailable) || h.count("/v1/lock") != 1 {
		t.Fatalf("got %v after %d requests", err, h.count("/v1/lock"))
	}
}

func TestCallThatWaitsForRetryAfterDoesNotCountTowardTheLimit(t *testing.T) {
	h := newHarness(t)
	h.inject("abc", withHeader("Retry-After", "3600", responding(429, `{"type": "/problems/overloaded"}`)))
	ctx, cancel := context.WithCancel(background)
	defer cancel()
	go h.Acquire(ctx, "x")
	h.eventually("the call leaves", func() bool { return h.count("/v1/sessions") > 0 && len(h.cluster.opens) == 0 })
}

func TestContextThatEndsDuringAnAccountLimitMatchesBothErrors(t *testing.T) {
	c := &call{failures: map[string]string{"a": ""}, overloaded: &response{Type: "/problems/overloaded"}}
	var rejected *RejectedError
	err := c.failure(context.DeadlineExceeded)
	if !errors.Is(err, context.DeadlineExceeded) || !errors.As(err, &rejected) || rejected.Type != "overloaded" {
		t.Fatalf("got %v", err)
	}
}

func TestBackoffBetweenRoundsIsSpreadOverItsWholeRange(t *testing.T) {
	c := &call{attempts: 30, timeout: time.Second}
	quarters := map[time.Duration]bool{}
	for i := 0; i < 1000; i++ {
		quarters[c.backoff(3, nil)/(time.Second/4+1)] = true
	}
	if len(quarters) != 4 {
		t.Fatalf("delays fell into these quarters of a second: %v", quarters)
	}
}
