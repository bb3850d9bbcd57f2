// The part of the harness that the public tests, in package holdfast_test, use. It controls the clock, the network and
// the cluster. The public tests of each release run with this file, so keep every name.

package holdfast

import (
	"context"
	"testing"
	"time"

	"holdfast/internal/memory"
)

type (
	Harness = harness
	Fault   = fault
	Server  = memory.Server
)

const (
	TTL           = ttl
	Timeout       = timeout
	IdentityToken = token
)

var (
	AccessKey        = otherKey
	NewHarness       = newHarness
	ClearEnvironment = clearEnvironment
	WantError        = wantError
	WantLoss         = wantLoss

	Frozen     = frozen
	Down       = down
	Responding = responding
	On         = on
	WithHeader = withHeader
)

func Must[T any](value T, err error) T { return must(value, err) }

func Receive[T any](t *testing.T, from <-chan T) T {
	t.Helper()
	return receive(t, from)
}

func WantEqual[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	wantEqual(t, what, got, want)
}

func (h *harness) Now() time.Duration         { return time.Duration(h.clock.Load()) }
func (h *harness) SetClock(now time.Duration) { h.setClock(now) }
func (h *harness) Advance(d time.Duration)    { h.clock.Add(int64(d)) }

func (h *harness) Inject(nodes string, f Fault) { h.inject(nodes, f) }
func (h *harness) Prefer(index int)             { h.prefer(index) }
func (h *harness) Count(part string) int        { return h.count(part) }

func (h *harness) Server() *Server         { return &h.server }
func (h *harness) IsHeld(name string) bool { return h.isHeld(name) }
func (h *harness) Waiters(name string) int { return h.waiters(name) }

func (h *harness) Hold(count int) []*Lock      { return h.hold(count) }
func (h *harness) AwaitRenewals(locks []*Lock) { h.t.Helper(); h.awaitRenewals(locks) }

func (h *harness) MustAcquire(name string, options ...Option) *Lock {
	h.t.Helper()
	return h.acquire(name, options...)
}

func (h *harness) Enqueue(ctx context.Context, name string, options ...Option) <-chan error {
	h.t.Helper()
	return h.enqueue(ctx, name, options...)
}

func (h *harness) Eventually(what string, condition func() bool) {
	h.t.Helper()
	h.eventually(what, condition)
}
