package holdfast

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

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
