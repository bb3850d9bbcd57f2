package holdfast

import (
	"context"
	"errors"
	"fmt"
	"time"
)

const (
	releaseTimeout = 5 * time.Second // How long a caller waits for a release, and a closed client retries one.
	minTTL         = time.Second
	// maxOutage is how long a release is retried after the lease. A new leader restarts every TTL, so a grant outlasts
	// an outage.
	maxOutage = time.Hour
)

// end releases the lock or leaves the queue, in the background. Unless the session had stopped or the lock is being
// revoked, the cluster keeps it for the duration keep.
func (s *session) end(keep time.Duration) {
	s.endOnce.Do(func() {
		s.stop(ReasonReleased)
		s.mu.Lock()
		if s.reason != ReasonReleased || s.notice != nil {
			keep = 0
		}
		wasLost := s.loss.Reason != ReasonReleased
		if wasLost || s.notice != nil {
			s.isSingleUse.Store(true)
		}
		now := s.now()
		keepUntil, deadline := now+keep, max(s.renewedAt+s.claim.ttl, now)+maxOutage
		wasGranted, hasExpired := s.token != 0, now >= s.renewedAt+s.claim.ttl
		s.mu.Unlock()
		close(s.ending)
		s.renewer.retain(s)
		// Not in the background, so that the caller's next acquire finds the session.
		if s.isRejected && s.reuseAfterRejection() {
			s.renewer.remove(s)
			close(s.ended)
			return
		}
		go func() {
			defer close(s.ended)
			defer s.renewer.remove(s)
			if hasExpired {
				s.warnOfOverlap() // Close may have returned early, because its context ended.
			}
			if wasGranted && s.releaseForReuse(deadline) {
				return
			}
			ctx, cancel := s.lifetime.withGrace(context.Background(), releaseTimeout)
			defer cancel()
			if s.endErr = s.sendEnd(ctx, keepUntil, deadline); errors.Is(s.endErr, context.Canceled) {
				s.endErr = s.unconfirmedEnd()
			} else if wasLost && errors.Is(s.endErr, errSessionExpired) {
				s.endErr = nil // The holder knows of the loss.
			}
			if s.endErr != nil && wasGranted && !s.isCompleted.Load() {
				s.logf("holdfast: lock %q is left to expire after its TTL: %v", s.claim.name, s.endErr)
			}
		}()
	})
}

// releaseForReuse releases the lock of a stopped session, and passes the session to the pool. If it reports false, the
// caller must end the session.
func (s *session) releaseForReuse(deadline time.Duration) bool {
	on := s.idle.reusableStream(s.claim.ttl)
	if on == nil || s.isSingleUse.Load() {
		return false
	} else if on != s.boundTo {
		s.driver.locked(func() { s.idle.replace(s.claim.ttl) })
		return false
	}
	body := s.releaseRequest()
	if !s.isCompleted.Load() {
		release := s.driver.newCall(context.Background(), opRelease, body, s.claim.ttl, deadline)
		release.abort = s.lifetime.closed
		if resp, err := release.do(); err != nil || !*resp.Released {
			return false
		}
	}
	return s.passToPool(body.Seq, s.token)
}

// reuseAfterRejection is like releaseForReuse, for a session that has no lock to release.
func (s *session) reuseAfterRejection() bool {
	on := s.idle.reusableStream(s.claim.ttl)
	return on != nil && on == s.boundTo && s.passToPool(s.seq, s.lastToken)
}

// passToPool makes a stopped session without a grant or a waiter idle. If it reports false, the caller must end it.
func (s *session) passToPool(seq, lastToken int64) bool {
	// Under the mutex, a notice either precedes this check or finds the session in the pool.
	s.driver.mu.Lock()
	defer s.driver.mu.Unlock()
	if s.isSingleUse.Load() {
		return false
	}
	idle := idleSession{id: s.id, seq: seq, lastToken: lastToken, renewedAt: s.renewedAt, stream: s.boundTo}
	s.idle.put(s.claim.ttl, idle)
	return true
}

func (s *session) releaseRequest() *lockRequest {
	return &lockRequest{Name: s.claim.name, Session: s.id, Token: s.token, Seq: s.seq + 1, SeqDone: s.seq}
}

func (s *session) sendEnd(ctx context.Context, keepUntil, deadline time.Duration) error {
	if s.now() < keepUntil {
		resp, err := s.sendLeave(ctx, keepUntil, minTTL, deadline)
		if errors.Is(err, ErrInvalidRequest) {
			// The cluster has a higher minimum TTL. It has accepted the session's own.
			resp, err = s.sendLeave(ctx, keepUntil, s.claim.ttl, deadline)
		}
		if err != nil || len(resp.Notices) == 0 {
			return err
		}
		// The lock is being revoked, so release it instead of keeping it.
	}
	_, err := s.driver.newCall(ctx, opEnd, fields{"session": s.id}, s.claim.ttl, deadline).do()
	return err
}

// sendLeave makes the cluster keep the lock without this client. Each attempt sends the time that is left.
func (s *session) sendLeave(ctx context.Context, keepUntil, shortestTTL, deadline time.Duration) (*response, error) {
	leave := s.driver.newCall(ctx, opRenew, nil, s.claim.ttl, deadline)
	leave.build = func(bool) request {
		ttl := max(keepUntil-s.now(), shortestTTL)
		return request{method: opRenew, body: fields{"session": s.id, "ttlMs": millis(ttl), "leaves": true}}
	}
	return leave.do()
}

func (s *session) unconfirmedEnd() error {
	return fmt.Errorf("%w to confirm the release of %q", ErrUnavailable, s.claim.name)
}

// awaitEnd waits for the cluster to confirm the end, for at most releaseTimeout.
func (s *session) awaitEnd(ctx context.Context) error {
	timer := time.NewTimer(releaseTimeout)
	defer timer.Stop()
	select {
	case <-s.ended:
		return s.endErr
	case <-timer.C:
		return s.unconfirmedEnd()
	case <-ctx.Done():
		return ctx.Err()
	}
}

// awaitWithdrawal delays a canceled acquire, because the program may exit next, and a waiter that is still queued could
// then get the lock. The argument is the value of driver.received when the acquire began.
func (s *session) awaitWithdrawal(received int64) {
	ctx, cancel := until(context.Background(), s.ended)
	defer cancel()
	if sleep(ctx, silentGrace); s.driver.received.Load() != received {
		sleep(ctx, cancelGrace-silentGrace)
	}
}
