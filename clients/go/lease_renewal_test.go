// When the client renews its sessions, and in which requests.

package holdfast

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

type timesForTTL struct {
	ttl  time.Duration
	want string
}

func (s *simulation) wantBatches(want ...int) {
	s.Helper()
	var sizes []int
	for _, batch := range s.sent("renew-many") {
		sizes = append(sizes, len(batch.Sessions))
	}
	slices.Sort(sizes)
	wantEqual(s.T, "sizes of the batches", fmt.Sprint(sizes), fmt.Sprint(want))
}

func TestRenewalsAndTheLossDoNotWaitForTheClockCheck(t *testing.T) {
	simulate(t, func(s *simulation) {
		lost := s.acquire(WithTTL(600 * time.Millisecond)).Context().Done()
		s.runTo(500 * time.Millisecond)
		s.wantSent("renew", "200ms 400ms")
		s.wantBatches()
		s.setNetwork(s.partitioned)
		<-lost
		wantEqual(s.T, "time of the loss", s.now(), 940*time.Millisecond)
	})
}

func TestLossDuringASuspendIsSignaledAtTheNextClockCheck(t *testing.T) {
	simulate(t, func(s *simulation) {
		lost := s.acquire().Context().Done()
		s.suspend(time.Minute)
		<-lost
		wantEqual(s.T, "time of the loss", s.now(), time.Minute+250*time.Millisecond)
	})
}

func TestSessionJoinsARenewalOnlyInTheLastQuarterOfItsPeriod(t *testing.T) {
	type test struct {
		acquiredAt time.Duration
		want       string
	}
	simulateEach(t, map[string]test{
		"at its start": {time.Second, "4s 4s"},
		"before it":    {1001 * time.Millisecond, "4s 5.001s"},
	}, func(s *simulation, test test) {
		s.acquire()
		s.runTo(test.acquiredAt)
		s.acquire()
		s.runTo(7 * time.Second)
		s.wantSent("renew", test.want)
	})
}

func TestRejectedRenewalIsRetriedAtAFixedIntervalAndLoggedOnce(t *testing.T) {
	simulateEach(t, map[string]timesForTTL{
		"a sixth of the TTL": {600 * time.Millisecond, "200ms 300ms 400ms 500ms"},
		"at most 250 ms":     {1800 * time.Millisecond, "600ms 850ms 1.1s 1.35s 1.6s"},
	}, func(s *simulation, test timesForTTL) {
		lock := s.acquire(WithTTL(test.ttl))
		s.setNetwork(returning(problem(403, "forbidden")))
		s.runTo(test.ttl)
		s.wantSent("renew", test.want)
		s.wantLost(ReasonExpired, lock)
		wantEqual(s.T, "warnings", s.logged(`cannot renew lock "lock-0"`), 1)
	})
}

func TestInconclusiveResultInABatchNeitherRenewsNorEndsItsLease(t *testing.T) {
	simulateEach(t, map[string]fields{
		"empty":                {"status": 200},
		"unrelated rejection":  problem(403, "forbidden"),
		"problem with a lease": {"status": 503, "type": "/problems/no-leader", "expiresInMs": 1},
		"not from a node":      {"status": 404, "type": "session-expired"},
	}, func(s *simulation, result fields) {
		locks := s.hold(2)
		s.intercept("renew", func(o *operation, apply func() fields) fields {
			if o.Session == locks[0].session.id {
				return result
			}
			return apply()
		})
		<-locks[0].Context().Done()
		wantEqual(s.T, "time of the loss", s.now(), simulatedLease)
		s.runTo(2 * simulatedTTL)
		s.wantHeld(locks[1])
	})
}

func TestBatchThatIsTooLargeIsHalved(t *testing.T) {
	simulate(t, func(s *simulation) {
		s.hold(5)
		s.intercept("renew-many", func(o *operation, apply func() fields) fields {
			if len(o.Sessions) > 3 {
				return fields{"status": 413}
			}
			return apply()
		})
		s.runTo(5 * time.Second)
		s.wantBatches(2, 3, 5)
		s.wantSent("renew", "4s 4s 4s 4s 4s")
	})
}

func TestRejectedBatchIsRenewedSinglyAtOnce(t *testing.T) {
	simulateEach(t, map[string]fields{
		"older node": problem(404, "not-found"),
		"gateway":    {"status": 401, "type": "unauthenticated"},
	}, func(s *simulation, rejection fields) {
		s.hold(4)
		s.intercept("renew-many", returning(rejection))
		s.runTo(5 * time.Second)
		s.wantBatches(4)
		s.wantSent("renew", "4s 4s 4s 4s")
	})
}

func TestOverdueBatchIsRenewedSinglyAfterOneSessionHasAResponse(t *testing.T) {
	simulateEach(t, map[string]timesForTTL{
		"after a quarter of the lease": {simulatedTTL, "5.7s 5.71s 5.71s"},
		"after at most 5 seconds":      {time.Minute, "25s 25.01s 25.01s"},
	}, func(s *simulation, test timesForTTL) {
		s.hold(3, WithTTL(test.ttl))
		s.setNetwork(func(o *operation, apply func() fields) fields {
			if o.op == "renew-many" {
				return s.partitioned(o, apply)
			}
			return delaying(10*time.Millisecond)(o, apply)
		})
		s.runTo(test.ttl * 2 / 3)
		s.wantSent("renew", test.want)
	})
}

func TestLostLocksAreForgottenWhenTheirSessionsExpireAndDelayNoRenewal(t *testing.T) {
	simulate(t, func(s *simulation) {
		locks := s.hold(20)
		for _, lock := range locks[1:] {
			s.expire(lock)
		}
		s.runTo(simulatedTTL - 1)
		wantEqual(s.T, "sessions before the expiry", s.renewer.size(), 20)
		s.runTo(simulatedTTL)
		wantEqual(s.T, "sessions after the expiry", s.renewer.size(), 1)
		wantEqual(s.T, "lease", locks[0].Remaining(), simulatedLease)
	})
}

func TestManyLocksStayHeldWithoutDuplicatesIfTheirRenewalsTakeHalfOfTheClustersCapacity(t *testing.T) {
	simulate(t, func(s *simulation) {
		s.openStreams()
		locks, leader := s.hold(600, WithTTL(time.Minute)), make(limiter, 1)
		s.intercept("renew", func(_ *operation, apply func() fields) fields {
			leader <- struct{}{}
			sleep(s.ctx, 10*time.Second/600)
			<-leader
			return apply()
		})
		s.runTo(79 * time.Second)
		s.wantHeld(locks...)
		wantEqual(s.T, "renewals", len(s.sent("renew")), 3*len(locks))
	})
}

func TestLocksStayHeldIfEachBatchOccupiesTheClusterFor11Seconds(t *testing.T) {
	type test struct {
		isStreamed bool
		waiters    int
	}
	cases := map[string]test{"HTTP": {false, 0}, "stream": {true, 0}, "stream with a waiter": {true, 1}}
	simulateEach(t, cases, func(s *simulation, test test) {
		if test.isStreamed {
			s.openStreams()
		}
		locks, leader := s.hold(50, WithTTL(time.Minute)), make(limiter, 1)
		s.startWaiters(test.waiters, WithTTL(time.Minute))
		s.intercept("renew", func(_ *operation, apply func() fields) fields {
			leader <- struct{}{}
			sleep(s.ctx, 11*time.Second/50)
			<-leader
			return apply()
		})
		s.runTo(199 * time.Second)
		s.wantHeld(locks...)
	})
}

func TestBatchLeavesAFailedNodeWithoutARequestPerLock(t *testing.T) {
	simulateEach(t, map[string]bool{"frozen": true, "no leader": false}, func(s *simulation, isFrozen bool) {
		locks := s.hold(20)
		s.intercept("renew", func(o *operation, apply func() fields) fields {
			if o.node == "a" {
				return problem(503, "no-leader")
			}
			return apply()
		})
		if isFrozen {
			s.freeze("a")
		}
		s.runTo(simulatedTTL)
		s.wantHeld(locks...)
		singles := len(s.sent("renew"))
		for _, batch := range s.sent("renew-many") {
			if !isFrozen || batch.node != "a" {
				singles -= len(batch.Sessions)
			}
		}
		wantAtMost(s.T, "single renewals", singles, 2)
	})
}
