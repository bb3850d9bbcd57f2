package main

import (
	"context"
	"errors"
	"time"
)

// A plainLock is the lock of a client that uses no library.
type plainLock struct {
	held    context.Context
	release func(context.Context) error
}

func (l plainLock) Context() context.Context          { return l.held }
func (l plainLock) Release(ctx context.Context) error { return l.release(ctx) }

// keepAlive renews a lease after each third of its TTL. The context is canceled if a renewal fails, or when 90% of the
// TTL has passed since the last successful one was sent.
func keepAlive(start time.Time, ttl time.Duration, renew func(context.Context) error) (_ context.Context, stop func()) {
	held, cancel := context.WithCancelCause(context.Background())
	remaining := func() time.Duration { return ttl*9/10 - time.Since(start) }
	expiry := time.AfterFunc(remaining(), func() { cancel(errors.New("the lease ended before its renewal")) })
	go func() {
		defer expiry.Stop()
		for {
			select {
			case <-held.Done():
				return
			case <-time.After(ttl/3 - time.Since(start)):
			}
			start = time.Now()
			if err := renew(held); err != nil {
				cancel(err)
			}
			expiry.Reset(remaining())
		}
	}()
	return held, func() { cancel(nil) }
}
