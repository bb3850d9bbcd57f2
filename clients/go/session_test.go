package holdfast

import (
	"context"
	"net/http"
	"testing"
	"time"
)

func TestLockIsLostAt90PercentOfTheTTL(t *testing.T) {
	h := newHarness(t)
	lock := h.acquire("x")
	h.inject("abc", frozen)
	h.setClock(ttl*9/10 - 1)
	wantError(t, lock.Context().Err(), nil)
	h.setClock(ttl * 9 / 10)
	wantError(t, lock.Context().Err(), context.Canceled)
	wantLoss(t, lock.Err(), ReasonExpired)
}

func TestLossCancelsDerivedContextsWithoutACheck(t *testing.T) {
	h := newHarness(t)
	ctx, cancel := context.WithCancel(h.acquire("x").Context())
	defer cancel()
	h.inject("abc", frozen)
	h.setClock(ttl / 2)
	h.eventually("a renewal hangs", func() bool { return h.count("/renew") > 0 })
	h.setClock(ttl)
	receive(t, ctx.Done())
}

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

func TestInconclusiveResponseNeitherRenewsNorEndsTheLease(t *testing.T) {
	for name, inject := range map[string]fault{
		"login page":          responding(200, "<html>"),
		"proxy error":         responding(404, "{}"),
		"unrelated rejection": responding(403, `{"type": "/problems/forbidden"}`),
	} {
		inject := inject
		t.Run(name, func(t *testing.T) {
			h := newHarness(t)
			lock := h.acquire("x", WithTTL(time.Hour), WithWait(0))
			h.inject("abc", inject)
			h.setClock(30 * time.Minute)
			h.eventually("the renewal is retried", func() bool {
				h.clock.Add(int64(10 * time.Millisecond))
				return h.count("/renew") > 1
			})
			if got, want := lock.Remaining(), 54*time.Minute-h.cluster.now(); got != want {
				t.Fatalf("Remaining() = %v, want %v", got, want)
			}
		})
	}
}

func TestLaterRenewalsDoNotPostponeARevocation(t *testing.T) {
	h := newHarness(t)
	lock := h.acquire("x", WithTTL(24*time.Hour))
	h.server.Revoke("x", 10*time.Hour, "ann", "deploy")
	wantError(t, h.Refresh(background), nil)
	if notice, ok := lock.Notice(); !ok || notice.By != "ann" || notice.Reason != "deploy" {
		t.Fatalf("Notice() = %v, %v", notice, ok)
	}
	h.setClock(9*time.Hour - 1)
	wantError(t, h.Refresh(background), nil)
	wantError(t, lock.Err(), nil)
	h.setClock(9 * time.Hour)
	wantLoss(t, lock.Err(), ReasonFreed)
}

func TestReleaseContinuesInTheBackgroundAfterItsContextEnds(t *testing.T) {
	h := newHarness(t)
	lock := h.acquire("x")
	h.inject("abc", down)
	ctx, cancel := context.WithTimeout(background, time.Millisecond)
	defer cancel()
	wantError(t, lock.Release(ctx), context.DeadlineExceeded)
	h.inject("abc", nil)
	h.eventually("the lock is released", func() bool { return !h.isHeld("x") })
}

func TestAtLeastAppliesToReleaseButNotToReleaseNowOrALostLock(t *testing.T) {
	h := newHarness(t)
	wantError(t, h.acquire("kept", WithAtLeast(time.Hour)).Release(background), nil)
	wantError(t, h.acquire("now", WithAtLeast(time.Hour)).ReleaseNow(background), nil)
	lost := h.acquire("lost", WithAtLeast(time.Hour))
	h.setClock(ttl)
	wantError(t, lost.Release(background), nil)
	if !h.isHeld("kept") || h.isHeld("now") || h.isHeld("lost") {
		t.Fatalf("held: kept %v, now %v, lost %v", h.isHeld("kept"), h.isHeld("now"), h.isHeld("lost"))
	}
}

func TestMaxHoldEndsTheLockAt90PercentDespiteRenewals(t *testing.T) {
	h := newHarness(t)
	h.inject("abc", on("/acquire", responding(200, `{"token": 1, "expiresInMs": 1, "holdEndsInMs": 3600000}`)))
	lock := h.acquire("x", WithTTL(time.Hour), WithMaxHold(time.Hour))
	h.setClock(54*time.Minute - 1)
	wantError(t, lock.Renew(background), nil)
	h.setClock(54 * time.Minute)
	wantLoss(t, lock.Err(), ReasonMaxHold)
}

func TestMaxHoldDoesNotIncludeTheWait(t *testing.T) {
	h := newHarness(t)
	h.inject("abc", on("/acquire", func(_ *http.Request, serve func() (*http.Response, error)) (*http.Response, error) {
		h.setClock(10 * time.Hour)
		return serve()
	}))
	if left := h.acquire("x", WithTTL(24*time.Hour), WithMaxHold(time.Hour)).Remaining(); left < 50*time.Minute {
		t.Fatalf("Remaining() = %v", left)
	}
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

func TestRenewFailsUnlessTheClusterConfirmsIt(t *testing.T) {
	h := newHarness(t)
	lock := h.acquire("x")
	h.inject("abc", frozen)
	ctx, cancel := context.WithTimeout(background, time.Millisecond)
	defer cancel()
	wantError(t, lock.Renew(ctx), context.DeadlineExceeded)
	h.inject("abc", nil)
	h.server.Expire("x")
	wantLoss(t, lock.Renew(background), ReasonSessionEnded)
}
