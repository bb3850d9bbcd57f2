package holdfast

import (
	"net/http"
	"testing"
	"time"
)

func TestSurplusSessionOfAHedgedOpenIsEnded(t *testing.T) {
	h := newHarness(t)
	respond := make(chan struct{})
	h.inject("a", on("/v1/sessions", func(r *http.Request, serve func() (*http.Response, error)) (*http.Response, error) {
		select {
		case <-respond:
			return serve()
		case <-r.Context().Done():
			return nil, r.Context().Err()
		}
	}))
	lock := h.acquire("x")
	close(respond)
	h.eventually("the surplus session is ended", func() bool { return h.count("/end") > 0 })
	wantError(t, lock.Renew(background), nil)
}

func TestReleaseIsRetriedThroughAnOutageThatOutlastsTheLease(t *testing.T) {
	h := newHarness(t)
	lock := h.acquire("x")
	h.inject("abc", down)
	lock.session.end(0)
	h.setClock(10 * time.Minute)
	before := h.count("/end")
	h.eventually("the release is retried", func() bool { return h.count("/end") > before+3 })
	h.inject("abc", nil)
	h.eventually("the lock is released", func() bool { return !h.isHeld("x") })
}

func TestCloseDuringAnOutageEndsEveryRequest(t *testing.T) {
	h := newHarness(t)
	lock := h.acquire("x", WithTTL(time.Hour))
	h.inject("abc", frozen)
	calls := make(chan error)
	go func() { _, err := h.Holders(background, "x"); calls <- err }()
	go func() { _, err := h.Acquire(background, "y"); calls <- err }()
	lock.session.end(0)
	h.eventually("the requests hang", func() bool { return h.count("/end") > 1 })
	wantError(t, h.Close(background), nil)
	wantError(t, receive(t, calls), ErrClosed)
	wantError(t, receive(t, calls), ErrClosed)
	receive(t, lock.session.ended)
	wantError(t, lock.Release(background), ErrUnavailable)
	receive(t, h.cluster.lifetime.idle)
}
