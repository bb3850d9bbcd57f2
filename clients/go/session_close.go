package holdfast

import (
	"context"
	"time"
)

// close signals the holder. The renewals continue only under a block, because nothing else is certain to release.
func (s *session) close() {
	s.update(func() {
		if s.hasBlock {
			s.loseLocked(ReasonClosed)
		} else {
			s.stopLocked(ReasonClosed)
		}
	})
}

// expiresAt returns the earliest time at which the cluster may end the session.
func (s *session) expiresAt() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.renewedAt + s.claim.ttl
}

// drain waits until the work has ended and the lock is released. It stops waiting for the work at the deadline.
func (s *session) drain(ctx context.Context, deadline time.Duration) error {
	expiry := time.NewTimer(deadline - s.now())
	defer expiry.Stop()
	select {
	case <-s.ending:
	case <-expiry.C:
	case <-ctx.Done():
		return ctx.Err()
	}
	if isClosed(s.ending) {
		_ = s.awaitEnd(ctx) // Release reports this error to the holder.
		return ctx.Err()
	}
	s.warnOfOverlap()
	return nil
}

// warnOfOverlap is called if a lease may have ended before the release. It warns once, if Close had stopped the
// renewals, which it does only for a lock from Acquire.
func (s *session) warnOfOverlap() {
	s.mu.Lock()
	isCausedByClose := s.reason == ReasonClosed && s.token != 0
	s.mu.Unlock()
	if isCausedByClose && !s.hasWarned.Swap(true) {
		s.logf("holdfast: the lease of lock %q ended before its work, because Close stops renewing a lock from Acquire; "+
			"another client can hold the lock during that work. Use Do, or call Release before Close",
			s.claim.name)
	}
}
