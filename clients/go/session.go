package holdfast

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"
)

const (
	clockCheckInterval = 250 * time.Millisecond // Timers stop while the machine is suspended.
	releaseTimeout     = 5 * time.Second
	minTTL             = time.Second
)

// usable returns the 90% of a lease during which the lock counts as held. The rest allows for clock drift, and for the
// work to stop.
func usable(lease time.Duration) time.Duration { return lease / 10 * 9 }

// A session is the lease under which one lock is requested and held.
//
// One session per lock makes every request idempotent: a repeated acquire keeps its place in the queue or gets the same
// grant, and a late duplicate finds that the session has ended.
type session struct {
	*cluster
	id      string
	claim   *claim
	ctx     context.Context // Canceled when the session stops.
	cancel  context.CancelFunc
	noticed chan struct{}

	mu        sync.Mutex
	renewedAt time.Duration // When the last successful renewal was sent.
	revokedAt time.Duration
	reason    LossReason // Empty until the session stops. It never changes afterward.
	notice    *Notice

	endOnce sync.Once
	ending  chan struct{} // Closed when the work has ended.
	ended   chan struct{} // Closed when the cluster has confirmed the end, or the client has given up.
	endErr  error
	onEnded func(*session)
}

// status returns the time left on the lease, or the reason why the session has stopped. It reads the clock, so a
// process that was paused sees a loss before any timer fires.
func (s *session) status() (left time.Duration, reason LossReason) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.statusLocked()
}

func (s *session) statusLocked() (time.Duration, LossReason) {
	if s.reason != "" {
		return 0, s.reason
	}
	deadline, reason := s.renewedAt+usable(s.claim.ttl), ReasonExpired
	if s.revokedAt <= deadline {
		deadline, reason = s.revokedAt, ReasonFreed
	}
	if left := deadline - s.now(); left > 0 {
		return left, ""
	}
	s.reason = reason
	s.cancel()
	return 0, reason
}

// stop marks the lock as no longer held, and stops renewing. The cluster keeps it until end is called or the TTL ends.
func (s *session) stop(reason LossReason) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, earlier := s.statusLocked(); earlier == "" {
		s.reason = reason
		s.cancel()
	}
}

func (s *session) sinceRenewal() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.now() - s.renewedAt
}

// watchLease stops the session when the lease runs out, even if the application never checks the lock.
func (s *session) watchLease() {
	for left, _ := s.status(); left > 0; left, _ = s.status() {
		s.pause(left)
	}
}

// keepAlive renews the lease every third of the TTL.
func (s *session) keepAlive() {
	for left, _ := s.status(); left > 0; left, _ = s.status() {
		if dueIn := s.claim.ttl/3 - s.sinceRenewal(); dueIn > 0 {
			s.pause(dueIn)
		} else if err := s.renew(s.ctx); err != nil && s.ctx.Err() == nil {
			// The session may still exist, so the lease stays valid and the renewal is retried.
			s.logf("holdfast: cannot renew lock %q: %v", s.claim.name, err)
			s.pause(forever)
		}
	}
}

// pause sleeps for d or clockCheckInterval, whichever is shorter, or until the session stops.
func (s *session) pause(d time.Duration) {
	timer := time.NewTimer(earliest(d, clockCheckInterval))
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-s.ctx.Done():
	}
}

func (s *session) renew(ctx context.Context) error {
	resp, err := s.sendRenewal(ctx, fields{}, forever)
	switch {
	case err == nil:
		s.extend(resp)
	case errors.Is(err, errSessionExpired) || errors.Is(err, ErrUnauthenticated):
		s.stop(ReasonSessionEnded)
	default:
		return err
	}
	return nil
}

func (s *session) extend(resp *response) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, reason := s.statusLocked(); reason != "" {
		return
	}
	s.renewedAt = latest(s.renewedAt, resp.sentAt)
	// The session has one lock, so a notice applies even if the response with the grant has not arrived yet.
	for _, n := range resp.Notices {
		s.revokedAt = earliest(s.revokedAt, resp.sentAt+usable(time.Duration(n.EndsInMs)*time.Millisecond))
		if s.notice == nil {
			s.notice = &Notice{By: n.By, Reason: n.Reason, Deadline: time.Now().Add(s.revokedAt - s.now())}
			close(s.noticed)
		}
	}
	s.statusLocked()
}

// waitForGrant waits for the lock and returns its fencing token. The wait is interrupted when the session stops.
func (s *session) waitForGrant(ctx context.Context, waitUntil, deadline time.Duration) (int64, error) {
	ctx, cancel := until(ctx, s.ctx.Done())
	defer cancel()
	if s.claim.atLeast > 0 {
		// Fail now, and not after the work, if the cluster would not keep the lock. The node validates this TTL but
		// does not apply it, because the sequence number is marked as done.
		probe := fields{"ttlMs": millis(latest(s.claim.atLeast, s.claim.ttl)), "seq": 1, "seqDone": 1}
		if _, err := s.sendRenewal(ctx, probe, deadline); err != nil {
			return 0, err
		}
	}
	next := func() request { return s.claim.request(s.id, waitUntil-s.now()) }
	for {
		poll := call{cluster: s.cluster, request: next, hedgeDelay: hedgeDelay(s.claim.ttl), deadline: deadline}
		resp, err := poll.do(ctx)
		if err != nil {
			return 0, err
		}
		if resp.status != http.StatusAccepted {
			return resp.Token, nil
		}
	}
}

// end releases the lock or leaves the queue, in the background. Unless the lock was lost or is being revoked, the
// cluster keeps it for the duration keep.
func (s *session) end(keep time.Duration) {
	s.endOnce.Do(func() {
		s.stop(ReasonReleased)
		s.mu.Lock()
		if s.reason != ReasonReleased || s.notice != nil {
			keep = 0
		}
		deadline := latest(s.renewedAt+s.claim.ttl, s.now()+releaseTimeout)
		s.mu.Unlock()
		close(s.ending)
		go func() {
			s.endErr = s.sendEnd(keep, deadline)
			s.onEnded(s)
			close(s.ended)
		}()
	})
}

func (s *session) sendEnd(keep, deadline time.Duration) error {
	ctx := context.Background()
	if keep > 0 {
		resp, err := s.sendRenewal(ctx, fields{"ttlMs": millis(latest(keep, minTTL)), "leaves": true}, deadline)
		if errors.Is(err, ErrInvalidRequest) {
			// The cluster has a higher minimum TTL. It has accepted the session's own.
			resp, err = s.sendRenewal(ctx, fields{"ttlMs": millis(latest(keep, s.claim.ttl)), "leaves": true}, deadline)
		}
		if err != nil || len(resp.Notices) == 0 {
			return err
		}
		// The lock is being revoked, so release it instead of keeping it.
	}
	req := request{path: "/v1/sessions/end", body: fields{"session": s.id}, succeeded: hasNoContent}
	_, err := s.send(ctx, req, hedgeDelay(s.claim.ttl), deadline)
	return err
}

// awaitEnd waits for the cluster to confirm the end, for at most releaseTimeout.
func (s *session) awaitEnd(ctx context.Context) error {
	timer := time.NewTimer(releaseTimeout)
	defer timer.Stop()
	select {
	case <-s.ended:
		return s.endErr
	case <-timer.C:
		return fmt.Errorf("%w to confirm the release of %q", ErrUnavailable, s.claim.name)
	case <-ctx.Done():
		return ctx.Err()
	}
}

// drain waits until the work has ended and the lock is released, or until the lease has expired.
func (s *session) drain(ctx context.Context) error {
	expiry := time.NewTimer(s.claim.ttl - s.sinceRenewal())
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
	return nil
}

func (s *session) sendRenewal(ctx context.Context, body fields, deadline time.Duration) (*response, error) {
	body["session"] = s.id
	req := request{path: "/v1/sessions/renew", body: body, succeeded: hasLease}
	return s.send(ctx, req, hedgeDelay(s.claim.ttl), deadline)
}
