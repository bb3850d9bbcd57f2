package holdfast

import (
	"context"
	"time"
)

// until returns a copy of ctx that is also canceled when done is closed.
func until(ctx context.Context, done <-chan struct{}) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		select {
		case <-done:
			cancel()
		case <-ctx.Done():
		}
	}()
	return ctx, cancel
}

// interrupt calls stop if ctx ends before finished is closed.
func interrupt(ctx context.Context, finished <-chan struct{}, stop func()) {
	select {
	case <-finished:
	case <-ctx.Done():
		if !isClosed(finished) {
			stop()
		}
	}
}

// sleep waits for the duration, or until ctx ends.
func sleep(ctx context.Context, duration time.Duration) {
	timer := time.NewTimer(duration)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
}

func isClosed(done <-chan struct{}) bool {
	select {
	case <-done:
		return true
	default:
		return false
	}
}

// A leaseContext checks the leases on every use, so that it needs no timer after the process was paused.
type leaseContext struct {
	context.Context
	cancel func(cause error)
	locks  lockSet
}

func (c *leaseContext) Done() <-chan struct{} { c.check(); return c.Context.Done() }
func (c *leaseContext) Err() error            { c.check(); return c.Context.Err() }

func (c *leaseContext) check() {
	if err := c.locks.err(); err != nil {
		c.cancel(err)
	}
}
