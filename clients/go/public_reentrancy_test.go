package holdfast_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	. "holdfast"
	"holdfast/holdfasttest"
)

// A runningBlock is a call of Do in its own goroutine.
type runningBlock struct {
	*Lock
	ctx context.Context // Has the values of the work's context, but is never canceled.

	workCtx context.Context
	end     func() error
}

type uncanceled struct{ context.Context }

func (uncanceled) Done() <-chan struct{} { return nil }
func (uncanceled) Err() error            { return nil }

func startBlock(t *testing.T, client *Client, ctx context.Context, name string, options ...Option) *runningBlock {
	t.Helper()
	started, finish, done := make(chan *runningBlock), make(chan struct{}), make(chan error, 1)
	end := func() error { close(finish); return Receive(t, done) }
	go func() {
		done <- client.Do(ctx, name, func(ctx context.Context, lock *Lock) error {
			started <- &runningBlock{Lock: lock, ctx: uncanceled{ctx}, workCtx: ctx, end: end}
			<-finish
			return nil
		}, options...)
	}()
	return Receive(t, started)
}

// startNested returns two blocks that share the lock "x".
func startNested(t *testing.T, h *Harness, outerOptions ...Option) (outer, inner *runningBlock) {
	t.Helper()
	outer = startBlock(t, h.Client, background, "x", outerOptions...)
	return outer, startBlock(t, h.Client, outer.ctx, "x", WithReentrant())
}

// tryReentrant returns the token with which a reentrant block on "x" has run, or 0.
func tryReentrant(client *Client, ctx context.Context, options ...Option) (token int64, err error) {
	err = client.Do(ctx, "x", func(_ context.Context, lock *Lock) error {
		token = lock.Token()
		return nil
	}, append(options, WithReentrant(), WithWait(0))...)
	return token, err
}

func TestReentrantBlockEntersWithoutARequestOnlyIfTheEnclosingModeSuffices(t *testing.T) {
	shared := []Option{WithShared()}
	for name, test := range map[string]struct {
		outer, inner []Option
		enters       bool
	}{
		"exclusive in exclusive": {nil, nil, true},
		"shared in exclusive":    {nil, shared, true},
		"shared in shared":       {shared, shared, true},
		"exclusive in shared":    {shared, nil, false},
		"exclusive in a permit":  {[]Option{WithPermits(2)}, nil, false},
	} {
		t.Run(name, func(t *testing.T) {
			h := NewHarness(t)
			outer := startBlock(t, h.Client, background, "x", test.outer...)
			before := h.Count("/acquire")
			token, err := tryReentrant(h.Client, outer.ctx, test.inner...)
			WantEqual(t, "entered", err == nil && token == outer.Token(), test.enters)
			WantEqual(t, "sent an acquire", h.Count("/acquire") > before, !test.enters)
			WantError(t, outer.Err(), nil)
			WantError(t, outer.end(), nil)
			WantEqual(t, "held", h.IsHeld("x"), false)
		})
	}
}

func TestReentrantBlockEntersALockOfDoAllOrLeadThroughOtherBlocks(t *testing.T) {
	h := NewHarness(t)
	enter := func(ctx context.Context, outer *Lock) error {
		return h.Do(ctx, "other", func(ctx context.Context, _ *Lock) error {
			WantEqual(t, "token", Must(tryReentrant(h.Client, ctx)), outer.Token())
			return nil
		})
	}
	WantError(t, h.Lead(background, "x", enter), nil)
	WantError(t, h.DoAll(background, []string{"a", "x"}, func(ctx context.Context, locks []*Lock) error {
		return enter(ctx, locks[1])
	}), nil)
}

func TestReentrantBlockAcquiresAsUsualWithoutARunningBlockOfItsClientInItsContext(t *testing.T) {
	var cluster holdfasttest.Cluster
	client := cluster.Client("first")
	outer := startBlock(t, client, background, "x")
	inner := startBlock(t, client, outer.ctx, "x", WithReentrant())
	_, err := tryReentrant(client, background)
	WantError(t, err, ErrLockHeld)
	_, err = tryReentrant(cluster.Client("second"), outer.ctx)
	WantError(t, err, ErrLockHeld)

	WantError(t, outer.end(), nil)
	_, err = tryReentrant(client, outer.ctx)
	WantError(t, err, ErrLockHeld)
	WantEqual(t, "token in the running block", Must(tryReentrant(client, inner.ctx)), outer.Token())
	WantError(t, inner.end(), nil)
	WantEqual(t, "token after all blocks", Must(tryReentrant(client, inner.ctx)), outer.Token()+1)
}

func TestReleaseOfAReenteredLockTakesEffectWhenEveryOtherBlockHasEnded(t *testing.T) {
	// The lock is held until the last step.
	for _, steps := range []string{
		"inner.end outer.end", "outer.end inner.end",
		"outer.release inner.end", "inner.release outer.end", "outer.end inner.release",
		"inner.release inner.end outer.end", "inner.end inner.release outer.release",
		"outer.release inner.release inner.end", "outer.end outer.release inner.end",
	} {
		t.Run(steps, func(t *testing.T) {
			h := NewHarness(t)
			outer, inner := startNested(t, h)
			actions := map[string]func() error{
				"outer.end": outer.end, "outer.release": func() error { return outer.Release(background) },
				"inner.end": inner.end, "inner.release": func() error { return inner.Release(background) },
			}
			for step := range strings.FieldsSeq(steps) {
				WantEqual(t, "held before "+step, h.IsHeld("x") && outer.Err() == nil && inner.Err() == nil, true)
				WantError(t, actions[step](), nil)
			}
			WantEqual(t, "held", h.IsHeld("x"), false)
			WantLoss(t, inner.Err(), ReasonReleased)
		})
	}
}

func TestMinimumHoldOfAReenteredLockAppliesAfterItsLastBlockUnlessOneCalledReleaseNow(t *testing.T) {
	h := NewHarness(t)
	for _, isKept := range []bool{false, true} {
		outer, inner := startNested(t, h, WithAtLeast(time.Hour))
		if !isKept {
			WantError(t, outer.ReleaseNow(background), nil)
		}
		WantError(t, outer.end(), nil)
		WantError(t, inner.end(), nil)
		WantEqual(t, "kept", h.IsHeld("x"), isKept)
	}
}

func TestLossCancelsEveryBlockAndReleasesTheLockAfterTheLast(t *testing.T) {
	h := NewHarness(t)
	outer, inner := startNested(t, h)
	outerDone, innerDone := outer.workCtx.Done(), inner.workCtx.Done()
	h.SetClock(TTL)
	Receive(t, outerDone)
	Receive(t, innerDone)
	WantLoss(t, outer.end(), ReasonExpired)
	WantEqual(t, "ended the session under the inner work", h.Count("/end") > 0, false)
	WantLoss(t, inner.end(), ReasonExpired)
	WantEqual(t, "ended the session", h.Count("/end") > 0, true)
}

func TestReentrantBlockFailsInARunningBlockWhoseLockIsLostOrReleased(t *testing.T) {
	h := NewHarness(t)
	for reason, stop := range map[LossReason]func(*Lock) error{
		ReasonReleased:     func(lock *Lock) error { return lock.Release(background) },
		ReasonSessionEnded: func(*Lock) error { h.Server().Expire("x"); return h.Refresh(background) },
	} {
		outer := startBlock(t, h.Client, background, "x")
		WantError(t, stop(outer.Lock), nil)
		between := startBlock(t, h.Client, outer.ctx, "other")
		for _, ctx := range []context.Context{outer.workCtx, outer.ctx, between.ctx} {
			token, err := tryReentrant(h.Client, ctx)
			WantLoss(t, err, reason)
			WantEqual(t, "token of the work", token, 0)
		}
		WantError(t, between.end(), nil)
		_ = outer.end()
	}
}

func TestBlockWhoseReleaseIsPendingCannotReenterButAnotherBlockCan(t *testing.T) {
	h := NewHarness(t)
	outer, inner := startNested(t, h)
	WantError(t, outer.Release(background), nil)
	_, err := tryReentrant(h.Client, outer.ctx)
	WantLoss(t, err, ReasonReleased)
	WantEqual(t, "token", Must(tryReentrant(h.Client, inner.ctx)), outer.Token())
}

func TestReentrantBlockThatIsCanceledOrPanicsLeavesTheLockToTheEnclosingBlock(t *testing.T) {
	h := NewHarness(t)
	outer := startBlock(t, h.Client, background, "x")
	ctx, cancel := context.WithCancel(outer.ctx)
	cancel()
	_, err := tryReentrant(h.Client, ctx)
	WantError(t, err, context.Canceled)
	func() {
		defer func() { WantEqual(t, "panic", fmt.Sprint(recover()), "bug") }()
		_ = h.Do(outer.ctx, "x", func(context.Context, *Lock) error { panic("bug") }, WithReentrant())
	}()
	WantError(t, outer.workCtx.Err(), nil)
	WantError(t, outer.end(), nil)
	WantEqual(t, "held", h.IsHeld("x"), false)
}

func TestReentrantIsRejectedOutsideDoAndWithOptionsThatNeedTheirOwnGrant(t *testing.T) {
	h := NewHarness(t)
	outer := startBlock(t, h.Client, background, "x")
	for _, option := range []Option{
		WithPermits(2), WithAtLeast(time.Minute), WithProgress(time.Minute), WithMaxHold(time.Minute),
		WithLockDelay(time.Second),
	} {
		for _, ctx := range []context.Context{background, outer.ctx} {
			_, err := tryReentrant(h.Client, ctx, option)
			WantError(t, err, ErrInvalidRequest)
		}
	}
	_, err := h.TryAcquire(background, "y", WithReentrant())
	WantError(t, err, ErrInvalidRequest)
	WantError(t, h.DoAll(background, []string{"y"}, doNothing, WithReentrant()), ErrInvalidRequest)
	resign := func(context.Context, *Lock) error { return nil }
	WantError(t, h.Lead(background, "y", resign, WithReentrant()), ErrInvalidRequest)
}

func TestDeadlockNamesTheReentrantOptionOnlyIfItWouldEnterTheLock(t *testing.T) {
	h := NewHarness(t)
	advanceOnAcquire(h)
	long := WithTTL(time.Hour)
	for name, options := range map[string][]Option{"exclusive": {long}, "shared": {long, WithShared()}} {
		outer := startBlock(t, h.Client, background, name, options...)
		for _, wait := range []Option{long, WithWait(time.Hour)} {
			_, err := h.Acquire(outer.ctx, name, long, wait)
			WantEqual(t, "deadlock", errors.Is(err, ErrDeadlock), true)
			WantEqual(t, "names the option", strings.Contains(err.Error(), "WithReentrant"), name == "exclusive")
		}
	}
}

func TestContextOfALockEnclosesCallsOnlyWhileItsOwnBlockRuns(t *testing.T) {
	h := NewHarness(t)
	outer, inner := startNested(t, h)
	WantEqual(t, "token", Must(tryReentrant(h.Client, outer.Context())), outer.Token())
	WantError(t, outer.end(), nil)
	_, err := tryReentrant(h.Client, outer.Context())
	WantError(t, err, ErrLockHeld)
	WantEqual(t, "token", Must(tryReentrant(h.Client, inner.Context())), outer.Token())
	WantError(t, inner.end(), nil)
	_, err = tryReentrant(h.Client, h.MustAcquire("x").Context())
	WantError(t, err, ErrLockHeld)
}
