package holdfast

import (
	"context"
	"errors"
	"net/http"
	"strings"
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
