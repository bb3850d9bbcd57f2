package holdfast

import (
	"net/http"
	"testing"
	"time"
)

func TestLeaseIsRenewedAfterAThirdOfTheTTLAndCountsFromTheRequest(t *testing.T) {
	h := newHarness(t)
	lock := h.acquire("x")
	h.inject("a", func(_ *http.Request, serve func() (*http.Response, error)) (*http.Response, error) {
		h.setClock(ttl / 2)
		return serve()
	})
	h.inject("bc", frozen)
	h.setClock(ttl / 3)
	h.eventually("the lease is renewed", func() bool { return lock.session.sinceRenewal() < ttl/3 })
	// After a stall, a second attempt may win. It was sent when the clock showed ttl/2.
	if got, want := lock.Remaining(), ttl/3+ttl*9/10-ttl/2; got != want && h.count("a/v1/sessions/renew") == 1 {
		t.Fatalf("Remaining() = %v, want %v", got, want)
	}
}

func TestLateRenewalDoesNotReviveALostLock(t *testing.T) {
	h := newHarness(t)
	lock := h.acquire("x")
	h.setClock(ttl)
	lock.session.extend(&response{sentAt: ttl / 2})
	wantLoss(t, lock.Err(), ReasonExpired)
}

func TestProgressSuspendsRenewalsUntilTheNextBeat(t *testing.T) {
	h := newHarness(t)
	lock := h.acquire("x", WithTTL(time.Hour), WithProgress(time.Minute))
	h.setClock(time.Minute - 1)
	if dueAt, _ := lock.session.schedule(); dueAt == forever {
		t.Fatal("renewals stopped before the progress timeout")
	}
	h.setClock(time.Minute)
	if dueAt, _ := lock.session.schedule(); dueAt != forever {
		t.Fatal("renewals continued after the progress timeout")
	}
	h.setClock(30 * time.Minute)
	lock.Beat()
	h.eventually("the beat resumes the renewals", func() bool { return lock.Remaining() == 54*time.Minute })
	h.setClock(84*time.Minute - 1)
	wantError(t, lock.Renew(background), nil)
	h.setClock(84 * time.Minute)
	wantLoss(t, lock.Err(), ReasonNoProgress)
}
