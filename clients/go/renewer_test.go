package holdfast

import (
	"net/http"
	"sync"
	"testing"
	"time"
)

func TestThousandLocksAreRenewedInAFewRequests(t *testing.T) {
	h := newHarness(t)
	locks := h.hold(2*maxBatchSize + 2)
	for round := time.Duration(1); round <= 2; round++ {
		h.setClock(round * 20 * time.Minute)
		h.awaitRenewals(locks)
	}
	if requests := h.count("/renew"); requests > len(locks)/10 {
		t.Fatalf("%d locks needed %d requests", len(locks), requests)
	}
}

func TestSessionThatIsAlmostDueJoinsTheBatch(t *testing.T) {
	h := newHarness(t)
	locks := h.hold(1)
	h.setClock(5 * time.Minute)
	locks = append(locks, h.acquire("later", WithTTL(time.Hour), WithWait(0)))
	h.setClock(20 * time.Minute)
	h.awaitRenewals(locks)
}

func TestBatchIsSplitIfAProxyRejectsItsRouteOrSize(t *testing.T) {
	for name, inject := range map[string]fault{
		"blocked":   responding(404, "<html>"),
		"too large": responding(413, "<html>"),
	} {
		t.Run(name, func(t *testing.T) {
			h := newHarness(t)
			locks := h.hold(2 * httpSockets)
			h.inject("abc", on("/renew-many", inject))
			h.setClock(20 * time.Minute)
			h.awaitRenewals(locks)
		})
	}
}

func TestBurstOfAcquiresIsLimitedAndDelaysNoRenewal(t *testing.T) {
	h := newHarness(t)
	locks := h.hold(1)
	unblock := make(chan struct{})
	h.inject("abc", on("/v1/sessions", func(_ *http.Request, serve func() (*http.Response, error)) (*http.Response, error) {
		<-unblock
		return serve()
	}))
	var waiters sync.WaitGroup
	for range 1000 {
		waiters.Go(func() {
			_, _ = h.Acquire(locks[0].Context(), "lock-0", WithTTL(time.Hour))
		})
	}
	h.eventually("the limit is reached", func() bool { return h.count("/v1/sessions") > httpSockets })
	h.setClock(20 * time.Minute)
	h.awaitRenewals(locks)
	locks[0].session.stop(ReasonClosed)
	waiters.Wait()
	close(unblock)
}

func TestClientForgetsReleasedAndAbandonedSessionsAndStopsItsGoroutine(t *testing.T) {
	h := newHarness(t)
	h.acquire("lost and never released")
	wantError(t, h.acquire("released").Release(background), nil)
	h.setClock(ttl)
	h.eventually("the renewer stops", func() bool {
		h.renewer.mu.Lock()
		defer h.renewer.mu.Unlock()
		return !h.renewer.isRunning
	})
}
