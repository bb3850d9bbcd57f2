// Runs every lease rule over both transports, with one lock and with many, with and without a wait, and with late,
// retried and partly failed responses. After each step, the cluster must still grant every lock that counts as held.

package holdfast_test

import (
	"context"
	"fmt"
	"math"
	"slices"
	"sync"
	"testing"
	"time"

	. "holdfast"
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
	*Simulation
	variation
	locks, affected, others []*Lock // A test ends the affected locks, and the others must stay held.

	mu        sync.Mutex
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
	SimulateEach(t, variations, func(s *Simulation, v variation) {
		h := &holder{Simulation: s, variation: v}
		h.failedAt, h.confirmed = map[string]time.Duration{}, map[string][]time.Duration{}
		s.SetBusyUntil(v.wait)
		s.SetNetwork(h.respond)
		if v.transport == "stream" {
			s.OpenStreams()
		}
		h.locks = s.Hold(v.count, append(options, WithWait(math.MaxInt64))...)
		h.affected, h.others = h.locks[v.count/2:], h.locks[:v.count/2]
		WantEqual(s.T, "the client has waited", s.Now() >= v.wait, true)
		rule(h)
	})
}

func (h *holder) respond(o *Operation, apply func() Fields) Fields {
	if o.Kind() == "renew-many" {
		return apply()
	}
	hasEvenSession := o.Session != "" && o.Session[len(o.Session)-1]%2 == 0
	if h.responses == "partly failed" && hasEvenSession && h.isFirstAttempt(o) {
		return Problem(503, "no-leader")
	}
	body := apply()
	if h.responses == "retried" && h.isFirstAttempt(o) {
		return Problem(504, "outcome-unknown")
	}
	if h.responses == "late" {
		time.Sleep(lateDelay)
	}
	if o.Kind() == "renew" {
		h.locked(func() { h.confirmed[o.Session] = append(h.confirmed[o.Session], o.SentAt()) })
	}
	return body
}

func (h *holder) locked(access func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	access()
}

func (h *holder) isFirstAttempt(o *Operation) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if at, hasFailed := h.failedAt[o.Kind()+o.Session]; hasFailed && h.Now() < at+time.Second {
		return false
	}
	h.failedAt[o.Kind()+o.Session] = h.Now()
	return true
}

func (h *holder) run(d time.Duration) {
	h.Helper()
	for end := h.Now() + d; h.Now() < end; {
		h.RunTo(min(end, h.Now()+250*time.Millisecond))
		for _, lock := range h.locks {
			if lock.Err() == nil && !h.IsGranted(lock) {
				h.Fatalf("at %v, the client relies on %s, whose grant has ended", h.Now(), lock.Name())
			}
		}
	}
}

func (h *holder) release(locks []*Lock) {
	var releases sync.WaitGroup
	for _, lock := range locks {
		releases.Go(func() { Must(lock, lock.Release(background)) })
	}
	releases.Wait()
}

func TestLeaseEndsAt90PercentOfTheTTLAfterASuccessfulRenewalWasSent(t *testing.T) {
	forEachVariation(t, func(h *holder) {
		h.run(SimulatedTTL)
		h.WantHeld(h.locks...)
		for _, lock := range h.locks {
			start := h.Now() + lock.Remaining() - SimulatedLease
			h.locked(func() {
				if sent := h.confirmed[SessionOf(lock)]; !slices.Contains(sent, start) {
					h.Errorf("the lease starts at %v, but its renewals were sent at %v", start, sent)
				}
			})
		}
	})
}

func TestPartitionAfterTheGrantEndsTheLockBeforeItsSessionExpires(t *testing.T) {
	for _, atLeast := range []time.Duration{0, time.Minute} {
		forEachVariation(t, func(h *holder) {
			h.SetNetwork(h.Partitioned)
			h.run(SimulatedTTL)
			h.WantGranted(false, h.locks...)
			h.WantLost(ReasonExpired, h.locks...)
		}, WithAtLeast(atLeast))
	}
}

func TestRenewalThatSucceedsAfterTheLeaseHasEndedRevivesNoLock(t *testing.T) {
	forEachVariation(t, func(h *holder) {
		ctx, deliver := context.WithCancel(h.Context())
		h.Intercept("renew", func(_ *Operation, apply func() Fields) Fields {
			defer func() { <-ctx.Done() }()
			return apply()
		})
		h.run(5 * time.Second)
		h.WantHeld(h.locks...)
		h.Suspend(SimulatedLease - 5*time.Second)
		deliver()
		h.run(time.Millisecond)
		h.WantLost(ReasonExpired, h.locks...)
	})
}

func TestEndedSessionLosesItsLockAtTheNextRenewalAndOtherLocksStayHeld(t *testing.T) {
	forEachVariation(t, func(h *holder) {
		for _, lock := range h.affected {
			h.Expire(lock)
		}
		h.RunTo(h.Now() + SimulatedTTL/3 + lateDelay)
		h.WantLost(ReasonSessionEnded, h.affected...)
		h.run(SimulatedTTL)
		h.WantHeld(h.others...)
	})
}

func TestMaxHoldCountsFromTheGrantAndEndsTheLockBeforeTheClusterDoes(t *testing.T) {
	forEachVariation(t, func(h *holder) {
		h.run(8 * time.Second)
		h.WantHeld(h.locks...)
		h.run(6 * time.Second)
		h.WantGranted(false, h.locks...)
		h.WantLost(ReasonMaxHold, h.locks...)
	}, WithMaxHold(14*time.Second))
}

func TestRevokedLockGetsANoticeAndIsLostInTimeAndOtherLocksStayHeld(t *testing.T) {
	forEachVariation(t, func(h *holder) {
		for _, lock := range h.affected {
			h.Revoke(lock, SimulatedTTL)
		}
		h.run(SimulatedTTL / 2)
		h.WantHeld(h.locks...)
		for _, lock := range h.locks {
			WantEqual(h.T, "notice", IsClosed(lock.Revoked()), slices.Contains(h.affected, lock))
		}
		h.run(SimulatedTTL / 2)
		h.WantLost(ReasonFreed, h.affected...)
		h.WantHeld(h.others...)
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
		h.WantGranted(false, h.affected...)
		h.WantLost(ReasonNoProgress, h.affected...)
		h.WantHeld(h.others...)
	}, WithProgress(6*time.Second))
}

func TestMinimumHoldKeepsAReleasedLockBeyondItsTTLAndThenEnds(t *testing.T) {
	forEachVariation(t, func(h *holder) {
		acquiredAt := h.Now()
		h.run(time.Second)
		h.release(h.locks)
		h.RunTo(h.wait + 20*time.Second - 1)
		h.WantGranted(true, h.locks...)
		h.RunTo(acquiredAt + 20*time.Second + time.Millisecond)
		h.WantGranted(false, h.locks...)
	}, WithAtLeast(20*time.Second))
}

func TestReleasedLockBecomesFreeAndOtherLocksStayHeld(t *testing.T) {
	forEachVariation(t, func(h *holder) {
		h.release(h.affected)
		h.WantGranted(false, h.affected...)
		h.WantLost(ReasonReleased, h.affected...)
		h.run(SimulatedTTL)
		h.WantHeld(h.others...)
	})
}
