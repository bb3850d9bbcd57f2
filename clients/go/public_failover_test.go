package holdfast_test

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	. "holdfast"
)

func TestFailedNodeIsSkippedAndNotTriedAgain(t *testing.T) {
	for name, inject := range map[string]Fault{
		"frozen":          Frozen,
		"down":            Down,
		"overloaded":      Responding(429, `{"type": "/problems/overloaded"}`),
		"no leader":       Responding(503, `{"type": "/problems/no-leader"}`),
		"outcome unknown": Responding(504, `{"type": "/problems/outcome-unknown"}`),
	} {
		t.Run(name, func(t *testing.T) {
			h := NewHarness(t)
			h.Inject("a", inject)
			h.MustAcquire("first")
			before := h.Count("a/")
			for _, name := range []string{"x", "y", "z"} {
				h.MustAcquire(name, WithTTL(time.Hour))
			}
			if again := h.Count("a/") - before; again >= 3 {
				t.Fatalf("three later locks sent %d requests to the failed node", again)
			}
		})
	}
}

func TestLostResponseIsRetriedAndYieldsTheSameGrant(t *testing.T) {
	h := NewHarness(t)
	h.Inject("a", func(r *http.Request, serve func() (*http.Response, error)) (*http.Response, error) {
		resp, err := serve()
		if strings.HasSuffix(r.URL.Path, "/acquire") {
			return nil, errors.New("connection reset")
		}
		return resp, err
	})
	if token := h.MustAcquire("x", WithWait(0)).Token(); token != 1 {
		t.Fatalf("Token() = %d, want the first grant", token)
	}
}

func TestOutageReturnsErrUnavailableWithTheErrorOfEachNode(t *testing.T) {
	h := NewHarness(t)
	h.Inject("ab", Down)
	h.Inject("c", Frozen)
	ctx, cancel := context.WithCancel(background)
	done := make(chan error)
	go func() {
		_, err := h.Acquire(ctx, "x", WithTTL(6*time.Second))
		done <- err
	}()
	h.Eventually("all nodes were tried", func() bool { return h.Count("c/") > 1 })
	cancel()
	err := Receive(t, done)
	WantError(t, err, ErrUnavailable)
	WantError(t, err, context.Canceled)
	want := "http://a (connection refused), http://b (connection refused), http://c (no response)"
	if !strings.HasSuffix(err.Error(), want) {
		t.Fatalf("got %q, want %q", err, want)
	}
}

func TestGrantWithUnknownOutcomeIsReleased(t *testing.T) {
	h := NewHarness(t)
	h.Inject("abc", func(r *http.Request, serve func() (*http.Response, error)) (*http.Response, error) {
		resp, err := serve()
		if strings.HasSuffix(r.URL.Path, "/acquire") {
			h.SetClock(retryPeriod)
			return Down(r, serve)
		}
		return resp, err
	})
	_, err := h.TryAcquire(background, "x", WithTTL(time.Hour))
	WantError(t, err, ErrUnavailable)
	h.Eventually("the grant is released", func() bool { return !h.IsHeld("x") })
}

func TestCanceledWaitAfterAFailoverIsNotAnOutage(t *testing.T) {
	h := NewHarness(t)
	h.MustAcquire("x", WithTTL(time.Hour))
	h.Prefer(0)
	h.Inject("a", On("/acquire", Down))
	h.Inject("bc", On("/v1/sessions", Down))
	ctx, cancel := context.WithCancel(background)
	waiter := h.Enqueue(ctx, "x", WithTTL(time.Hour))
	Must(h.Holders(background, "x"))
	cancel()
	if err := Receive(t, waiter); err != context.Canceled {
		t.Fatalf("got %v, want only the context's error", err)
	}
}
