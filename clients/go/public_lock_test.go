package holdfast_test

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	. "holdfast"
)

func TestLockIsLostAt90PercentOfTheTTL(t *testing.T) {
	h := NewHarness(t)
	lock := h.MustAcquire("x")
	h.Inject("abc", Frozen)
	h.SetClock(TTL*9/10 - 1)
	WantError(t, lock.Context().Err(), nil)
	h.SetClock(TTL * 9 / 10)
	WantError(t, lock.Context().Err(), context.Canceled)
	WantLoss(t, lock.Err(), ReasonExpired)
}

func TestLossCancelsDerivedContextsWithoutACheck(t *testing.T) {
	h := NewHarness(t)
	ctx, cancel := context.WithCancel(h.MustAcquire("x").Context())
	defer cancel()
	h.Inject("abc", Frozen)
	h.SetClock(TTL / 2)
	h.Eventually("a renewal hangs", func() bool { return h.Count("/renew") > 0 })
	h.SetClock(TTL)
	Receive(t, ctx.Done())
}

func TestInconclusiveResponseNeitherRenewsNorEndsTheLease(t *testing.T) {
	for name, inject := range map[string]Fault{
		"login page":          Responding(200, "<html>"),
		"proxy error":         Responding(404, "{}"),
		"unrelated rejection": Responding(403, `{"type": "/problems/forbidden"}`),
	} {
		t.Run(name, func(t *testing.T) {
			h := NewHarness(t)
			lock := h.MustAcquire("x", WithTTL(time.Hour), WithWait(0))
			h.Inject("abc", inject)
			h.SetClock(30 * time.Minute)
			h.Eventually("the renewal is retried", func() bool {
				h.Advance(10 * time.Millisecond)
				return h.Count("/renew") > 1
			})
			if got, want := lock.Remaining(), 54*time.Minute-h.Now(); got != want {
				t.Fatalf("Remaining() = %v, want %v", got, want)
			}
		})
	}
}

func TestLaterRenewalsDoNotPostponeARevocation(t *testing.T) {
	h := NewHarness(t)
	lock := h.MustAcquire("x", WithTTL(24*time.Hour))
	h.Server().Revoke("x", 10*time.Hour, "ann", "deploy")
	WantError(t, h.Refresh(background), nil)
	if notice, ok := lock.Notice(); !ok || notice.By != "ann" || notice.Reason != "deploy" {
		t.Fatalf("Notice() = %v, %v", notice, ok)
	}
	h.SetClock(9*time.Hour - 1)
	WantError(t, h.Refresh(background), nil)
	WantError(t, lock.Err(), nil)
	h.SetClock(9 * time.Hour)
	WantLoss(t, lock.Err(), ReasonFreed)
}

func TestReleaseContinuesInTheBackgroundAfterItsContextEnds(t *testing.T) {
	h := NewHarness(t)
	lock := h.MustAcquire("x")
	h.Inject("abc", Down)
	ctx, cancel := context.WithTimeout(background, time.Millisecond)
	defer cancel()
	WantError(t, lock.Release(ctx), context.DeadlineExceeded)
	h.Inject("abc", nil)
	h.Eventually("the lock is released", func() bool { return !h.IsHeld("x") })
}

func TestAtLeastAppliesToReleaseButNotToReleaseNowOrALostLock(t *testing.T) {
	h := NewHarness(t)
	WantError(t, h.MustAcquire("kept", WithAtLeast(time.Hour)).Release(background), nil)
	WantError(t, h.MustAcquire("now", WithAtLeast(time.Hour)).ReleaseNow(background), nil)
	lost := h.MustAcquire("lost", WithAtLeast(time.Hour))
	h.SetClock(TTL)
	WantError(t, lost.Release(background), nil)
	if !h.IsHeld("kept") || h.IsHeld("now") || h.IsHeld("lost") {
		t.Fatalf("held: kept %v, now %v, lost %v", h.IsHeld("kept"), h.IsHeld("now"), h.IsHeld("lost"))
	}
}

func TestMaxHoldEndsTheLockAt90PercentDespiteRenewals(t *testing.T) {
	h := NewHarness(t)
	h.Inject("abc", On("/acquire", Responding(200, `{"token": 1, "expiresInMs": 1, "holdEndsInMs": 3600000}`)))
	lock := h.MustAcquire("x", WithTTL(time.Hour), WithMaxHold(time.Hour))
	h.SetClock(54*time.Minute - 1)
	WantError(t, lock.Renew(background), nil)
	h.SetClock(54 * time.Minute)
	WantLoss(t, lock.Err(), ReasonMaxHold)
}

func TestMaxHoldDoesNotIncludeTheWait(t *testing.T) {
	h := NewHarness(t)
	h.Inject("abc", On("/acquire", func(_ *http.Request, serve func() (*http.Response, error)) (*http.Response, error) {
		h.SetClock(10 * time.Hour)
		return serve()
	}))
	if left := h.MustAcquire("x", WithTTL(24*time.Hour), WithMaxHold(time.Hour)).Remaining(); left < 50*time.Minute {
		t.Fatalf("Remaining() = %v", left)
	}
}

func TestRenewFailsUnlessTheClusterConfirmsIt(t *testing.T) {
	h := NewHarness(t)
	lock := h.MustAcquire("x")
	h.Inject("abc", Frozen)
	ctx, cancel := context.WithTimeout(background, time.Millisecond)
	defer cancel()
	WantError(t, lock.Renew(ctx), context.DeadlineExceeded)
	h.Inject("abc", nil)
	h.Server().Expire("x")
	WantLoss(t, lock.Renew(background), ReasonSessionEnded)
}

func TestExpiredSessionInABatchEndsOnlyItsOwnLock(t *testing.T) {
	h := NewHarness(t)
	locks := h.Hold(3)
	h.Server().Expire("lock-0")
	h.Server().Revoke("lock-1", 24*time.Hour, "ann", "")
	h.SetClock(20 * time.Minute)
	Receive(t, locks[0].Context().Done())
	WantLoss(t, locks[0].Err(), ReasonSessionEnded)
	Receive(t, locks[1].Revoked())
	h.AwaitRenewals(locks[1:])
}

func TestLocksAreRenewedSinglyIfAGatewayAnswersTheBatch(t *testing.T) {
	faults := map[string]Fault{"silence": Frozen}
	for _, status := range []int{200, 302, 401, 403, 503} {
		faults[fmt.Sprint(status)] = Responding(status, `{"type": "unauthenticated"}`)
	}
	for name, inject := range faults {
		t.Run(name, func(t *testing.T) {
			h := NewHarness(t)
			locks := h.Hold(3)
			h.Inject("abc", On("/renew-many", inject))
			h.SetClock(54*time.Minute - TTL)
			h.AwaitRenewals(locks)
		})
	}
}

func TestNodeOfAnUnsupportedReleaseFailsTheCallButAMissingVersionDoesNot(t *testing.T) {
	h := NewHarness(t)
	serve := func(_ *http.Request, serve func() (*http.Response, error)) (*http.Response, error) { return serve() }
	h.Inject("abc", WithHeader("Holdfast-Api", "5", serve))
	_, err := h.Acquire(background, "x")
	WantError(t, err, ErrNodeTooOld)
	WantEqual(t, "names the release", strings.Contains(err.Error(), "runs a release before 0."), true)
	h.Inject("abc", WithHeader("Holdfast-Api", "", serve))
	h.MustAcquire("x")
}

func TestRejectedKeyEndsEveryLockOfABatch(t *testing.T) {
	h := NewHarness(t)
	locks := h.Hold(2)
	h.Inject("abc", Responding(401, `{"type": "/problems/unauthenticated"}`))
	h.SetClock(20 * time.Minute)
	for _, lock := range locks {
		Receive(t, lock.Context().Done())
		WantLoss(t, lock.Err(), ReasonSessionEnded)
	}
}
