//go:build go1.25

// Runs every lease rule over both transports, with one lock and with many, with and without a wait, and with late,
// retried and partly failed responses. After each step, the cluster must still grant every lock that counts as held.

package holdfast

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"
)

// lateDelay exceeds the safety margin of a lease.
const lateDelay = 1550 * time.Millisecond

type variation struct {
	transport, responses string
	count                int
	wait                 time.Duration
}

// A holder is a client that has acquired its locks under the conditions of one variation.
type holder struct {
	*simulation
	variation
	locks, affected, others []*Lock // A test ends the affected locks, and the others must stay held.

	failedAt  map[string]time.Duration   // By operation and session.
	confirmed map[string][]time.Duration // By session: when each successful renewal was sent.
}

func forEachVariation(t *testing.T, rule func(h *holder), options ...Option) {
	variations := map[string]variation{}
	for _, transport := range []string{"HTTP", "stream"} {
		for _, responses := range []string{"prompt", "late", "retried", "partly failed"} {
			for _, count := range []int{1, 4} {
				for _, wait := range []time.Duration{0, 15 * time.Second} {
					v := variation{transport, responses, count, wait}
					variations[fmt.Sprintf("%s,%s,%d locks,wait %v", transport, responses, count, wait)] = v
				}
			}
		}
	}
	simulateEach(t, variations, func(s *simulation, v variation) {
		h := &holder{simulation: s, variation: v}
		h.failedAt, h.confirmed = map[string]time.Duration{}, map[string][]time.Duration{}
		if s.busyUntil, s.network = v.wait, h.respond; v.transport == "stream" {
			s.openStreams()
		}
		h.locks = s.hold(v.count, options...)
		h.affected, h.others = h.locks[v.count/2:], h.locks[:v.count/2]
		wantEqual(s.T, "the client has waited", s.now() >= v.wait, true)
		rule(h)
	})
}

func (h *holder) respond(o *operation, apply func() fields) fields {
	if o.op == "renew-many" {
		return apply()
	}
	hasEvenSession := o.Session != "" && o.Session[len(o.Session)-1]%2 == 0
	if h.responses == "partly failed" && hasEvenSession && h.isFirstAttempt(o) {
		return problem(503, "no-leader")
	}
	body := apply()
	if h.responses == "retried" && h.isFirstAttempt(o) {
		return problem(504, "outcome-unknown")
	}
	if h.responses == "late" {
		time.Sleep(lateDelay)
	}
	if o.op == "renew" {
		h.locked(func() { h.confirmed[o.Session] = append(h.confirmed[o.Session], o.sentAt) })
	}
	return body
}

func (h *holder) isFirstAttempt(o *operation) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if at, hasFailed := h.failedAt[o.op+o.Session]; hasFailed && h.now() < at+time.Second {
		return false
	}
	h.failedAt[o.op+o.Session] = h.now()
	return true
}

func (h *holder) run(d time.Duration) {
	h.Helper()
	for end := h.now() + d; h.now() < end; {
		h.runTo(min(end, h.now()+250*time.Millisecond))
		for _, lock := range h.locks {
			if lock.Err() == nil && !h.isGranted(lock) {
				h.Fatalf("at %v, the client relies on %s, whose grant has ended", h.now(), lock.Name())
			}
		}
	}
}

func (h *holder) release(locks []*Lock) {
	var releases sync.WaitGroup
	for _, lock := range locks {
		releases.Go(func() { must(lock, lock.Release(background)) })
	}
	releases.Wait()
}

func (s *simulation) wantHeld(locks ...*Lock) {
	s.Helper()
	for _, lock := range locks {
		wantError(s.T, lock.Err(), nil)
	}
}

func (s *simulation) wantLost(reason LossReason, locks ...*Lock) {
	s.Helper()
	for _, lock := range locks {
		wantLoss(s.T, lock.Err(), reason)
	}
}

func (s *simulation) wantGranted(want bool, locks ...*Lock) {
	s.Helper()
	for _, lock := range locks {
		wantEqual(s.T, "the cluster grants "+lock.Name(), s.isGranted(lock), want)
	}
}

func TestLeaseEndsAt90PercentOfTheTTLAfterASuccessfulRenewalWasSent(t *testing.T) {
	forEachVariation(t, func(h *holder) {
		h.run(simulatedTTL)
		h.wantHeld(h.locks...)
		for _, lock := range h.locks {
			start := h.now() + lock.Remaining() - simulatedLease
			h.locked(func() {
				if sent := h.confirmed[lock.session.id]; !slices.Contains(sent, start) {
					h.Errorf("the lease starts at %v, but its renewals were sent at %v", start, sent)
				}
			})
		}
	})
}

func TestPartitionAfterTheGrantEndsTheLockBeforeItsSessionExpires(t *testing.T) {
	for _, atLeast := range []time.Duration{0, time.Minute} {
		forEachVariation(t, func(h *holder) {
			h.setNetwork(h.partitioned)
			h.run(simulatedTTL)
			h.wantGranted(false, h.locks...)
			h.wantLost(ReasonExpired, h.locks...)
		}, WithAtLeast(atLeast))
	}
}

func TestRenewalThatSucceedsAfterTheLeaseHasEndedRevivesNoLock(t *testing.T) {
	forEachVariation(t, func(h *holder) {
		ctx, deliver := context.WithCancel(h.ctx)
		h.intercept("renew", func(_ *operation, apply func() fields) fields {
			defer sleep(ctx, time.Hour)
			return apply()
		})
		h.run(5 * time.Second)
		h.wantHeld(h.locks...)
		h.suspend(simulatedLease - 5*time.Second)
		deliver()
		h.run(time.Millisecond)
		h.wantLost(ReasonExpired, h.locks...)
	})
}

func TestEndedSessionLosesItsLockAtTheNextRenewalAndOtherLocksStayHeld(t *testing.T) {
	forEachVariation(t, func(h *holder) {
		for _, lock := range h.affected {
			h.expire(lock)
		}
		h.runTo(h.now() + simulatedTTL/3 + lateDelay)
		h.wantLost(ReasonSessionEnded, h.affected...)
		h.run(simulatedTTL)
		h.wantHeld(h.others...)
	})
}

func TestMaxHoldCountsFromTheGrantAndEndsTheLockBeforeTheClusterDoes(t *testing.T) {
	forEachVariation(t, func(h *holder) {
		h.run(8 * time.Second)
		h.wantHeld(h.locks...)
		h.run(6 * time.Second)
		h.wantGranted(false, h.locks...)
		h.wantLost(ReasonMaxHold, h.locks...)
	}, WithMaxHold(14*time.Second))
}

func TestRevokedLockGetsANoticeAndIsLostInTimeAndOtherLocksStayHeld(t *testing.T) {
	forEachVariation(t, func(h *holder) {
		for _, lock := range h.affected {
			h.revoke(lock, simulatedTTL)
		}
		h.run(simulatedTTL / 2)
		h.wantHeld(h.locks...)
		for _, lock := range h.locks {
			wantEqual(h.T, "notice", isClosed(lock.Revoked()), slices.Contains(h.affected, lock))
		}
		h.run(simulatedTTL / 2)
		h.wantLost(ReasonFreed, h.affected...)
		h.wantHeld(h.others...)
	})
}

func TestLockWithoutProgressIsLostAndExpiresAndLocksWithProgressStayHeld(t *testing.T) {
	forEachVariation(t, func(h *holder) {
		for range 20 {
			for _, lock := range h.others {
				lock.Beat()
			}
			h.run(time.Second)
		}
		h.wantGranted(false, h.affected...)
		h.wantLost(ReasonNoProgress, h.affected...)
		h.wantHeld(h.others...)
	}, WithProgress(6*time.Second))
}

func TestMinimumHoldKeepsAReleasedLockBeyondItsTTLAndThenEnds(t *testing.T) {
	forEachVariation(t, func(h *holder) {
		acquiredAt := h.now()
		h.run(time.Second)
		h.release(h.locks)
		h.runTo(h.wait + 20*time.Second - 1)
		h.wantGranted(true, h.locks...)
		h.runTo(acquiredAt + 20*time.Second + time.Millisecond)
		h.wantGranted(false, h.locks...)
	}, WithAtLeast(20*time.Second))
}

func TestReleasedLockBecomesFreeAndOtherLocksStayHeld(t *testing.T) {
	forEachVariation(t, func(h *holder) {
		h.release(h.affected)
		h.wantGranted(false, h.affected...)
		h.wantLost(ReasonReleased, h.affected...)
		h.run(simulatedTTL)
		h.wantHeld(h.others...)
	})
}
