// The connection and the idle session of a client that takes locks repeatedly.

package holdfast

import (
	"fmt"
	"testing"
	"time"
)

// cycle acquires and releases a lock, and returns its session.
func (s *simulation) cycle(options ...Option) string {
	s.Helper()
	lock := s.acquire(options...)
	wantError(s.T, lock.Release(background), nil)
	return lock.session.id
}

// keepSession takes two locks at the leader, and returns the session that the client then keeps.
func (s *simulation) keepSession(options ...Option) string {
	s.Helper()
	s.leader = "node-a"
	s.openStreams()
	s.cycle(options...)
	return s.cycle(options...)
}

// wantCounts checks how many operations of some kinds were sent.
func (s *simulation) wantCounts(want map[string]int) {
	s.Helper()
	for op, count := range want {
		wantEqual(s.T, "number of "+op, len(s.sent(op)), count)
	}
}

func (s *simulation) idleSessions() (count int) {
	s.cluster.driver.locked(func() { count = s.cluster.idle.size })
	return count
}

func (s *simulation) last(op string) *operation {
	operations := s.sent(op)
	return operations[len(operations)-1]
}

func TestRepeatingClientNeedsNoDialAndNoOpenAfterAPause(t *testing.T) {
	cases := map[string]time.Duration{"short TTL": 5 * time.Second, "usual TTL": simulatedTTL, "long TTL": maxIdleTTL}
	simulateEach(t, cases, func(s *simulation, ttl time.Duration) {
		kept := s.keepSession(WithTTL(ttl))
		for _, pause := range []time.Duration{2 * time.Second, 20 * time.Second, 100 * time.Second} {
			s.runTo(s.now() + pause)
			wantEqual(s.T, "session", s.cycle(WithTTL(ttl)), kept)
		}
		s.wantCounts(map[string]int{"dial": 1, "open": 1, "end": 0})
	})
}

func TestIdleSessionIsEndedInsteadOfRenewedAfterTheAccountGetsASessionLimit(t *testing.T) {
	simulate(t, func(s *simulation) {
		s.keepSession()
		s.runTo(5 * time.Second)
		d := s.cluster.driver
		d.locked(func() {
			limited := *d.active.stream.state.Load()
			limited.Limits.Sessions = new(int)
			d.active.stream.state.Store(&limited)
		})
		s.runTo(time.Minute)
		s.wantSent("renew", "4s")
		s.wantCounts(map[string]int{"end": 1})
	})
}

func TestClientWithOneLockRenewsNoIdleSession(t *testing.T) {
	simulateEach(t, map[string]func(*simulation){
		"ordinary": func(s *simulation) { s.cycle() },
		"grant that is requested again": func(s *simulation) {
			s.busyUntil = 300 * time.Millisecond
			s.cycle(WithMaxHold(2 * time.Second))
			s.wantCounts(map[string]int{"acquire": 2})
		},
	}, func(s *simulation, takeLock func(*simulation)) {
		s.openStreams()
		takeLock(s)
		s.runTo(time.Minute)
		s.wantCounts(map[string]int{"renew": 0, "end": 1})
	})
}

func TestKeptSessionEndsAfter60RenewalsOrFiveMinutesAndLeavesNoTimerOrConnection(t *testing.T) {
	type test struct {
		ttl, endsAt time.Duration
		renewals    int
	}
	simulateEach(t, map[string]test{
		"shortest TTL": {1200 * time.Millisecond, 61 * 400 * time.Millisecond, 60},
		"renewals":     {simulatedTTL, 61 * 4 * time.Second, 60},
		"minutes":      {48 * time.Second, 5 * time.Minute, 18},
	}, func(s *simulation, test test) {
		s.keepSession(WithTTL(test.ttl))
		s.runTo(test.endsAt - 1)
		wantEqual(s.T, "idle sessions", s.idleSessions(), 1)
		s.runTo(test.endsAt + time.Second)
		wantEqual(s.T, "idle sessions", s.idleSessions(), 0)
		s.runTo(5*time.Minute + 5*time.Second)
		s.wantCounts(map[string]int{"renew": test.renewals, "dial": 1})
		d := s.cluster.driver
		d.locked(func() {
			wantEqual(s.T, "is at rest", len(d.connections) == 0 && d.tickAt == forever && d.idle.sweeper == nil, true)
		})
	})
}

func TestEachLockRestartsTheLimitsOfTheKeptSession(t *testing.T) {
	simulate(t, func(s *simulation) {
		kept := s.keepSession()
		for range 2 {
			s.runTo(s.now() + 4*time.Minute)
			wantEqual(s.T, "session", s.cycle(), kept)
		}
	})
}

func TestOnlyTheMostRecentlyReleasedSessionIsKept(t *testing.T) {
	simulate(t, func(s *simulation) {
		s.openStreams()
		locks := append(s.hold(2, WithTTL(simulatedTTL/2)), s.hold(2)...)
		for _, at := range []int{3, 0, 2, 1} {
			wantError(s.T, locks[at].Release(background), nil)
		}
		s.runTo(time.Minute)
		wantEqual(s.T, "ended sessions", s.endedSessions(), 3)
		wantEqual(s.T, "session", s.cycle(WithTTL(simulatedTTL/2)), locks[1].session.id)
	})
}

func TestKeptSessionIsDroppedSilentlyUnlessItsRenewalSucceeds(t *testing.T) {
	simulateEach(t, map[string]network{
		"expired":     returning(problem(404, "session-expired")),
		"revoked key": returning(problem(401, "unauthenticated")),
		"no leader":   returning(problem(503, "no-leader")),
		"notice":      returning(fields{"status": 200, "expiresInMs": 12000, "notices": []fields{{"endsInMs": 1}}}),
		"no response": delaying(30 * time.Second),
	}, func(s *simulation, renewals network) {
		kept := s.keepSession()
		s.intercept("renew", renewals)
		s.runTo(simulatedTTL / 2)
		wantEqual(s.T, "idle sessions", s.idleSessions(), 0)
		s.runTo(time.Minute)
		s.wantCounts(map[string]int{"renew": 1, "dial": 1, "open": 1, "report": 0})
		wantEqual(s.T, "warnings", s.logged("holdfast"), 0)
		wantEqual(s.T, "reused", s.cycle() == kept, false)
	})
}

func TestKeptSessionIsNeitherMovedNorReplacedAfterItsNodeFails(t *testing.T) {
	simulateEach(t, map[string]func(*simulation){
		"killed": (*simulation).cut,
		"frozen": func(s *simulation) { s.freeze("a") },
	}, func(s *simulation, fail func(*simulation)) {
		kept := s.keepSession()
		s.runTo(time.Second)
		fail(s)
		s.runTo(2 * time.Minute)
		s.wantCounts(map[string]int{"dial": 1, "open": 1})
		wantEqual(s.T, "warnings", s.logged("holdfast"), 0)
		wantEqual(s.T, "reused", s.cycle() == kept, false)
	})
}

func TestSwitchOpensNoReplacementForTheKeptSession(t *testing.T) {
	simulate(t, func(s *simulation) {
		s.keepSession()
		held := s.acquire(WithTTL(simulatedTTL / 2))
		s.runTo(15 * time.Second)
		s.cut()
		wantError(s.T, held.Release(background), nil)
		s.runTo(time.Minute)
		s.wantCounts(map[string]int{"open": 2})
	})
}

func TestLeaseInAKeptSessionStartsWhenItsLastAnsweredRenewalWasSent(t *testing.T) {
	type test struct{ acquireAt, wantStart time.Duration }
	simulateEach(t, map[string]test{
		"answered":  {5500 * time.Millisecond, 4 * time.Second},
		"in flight": {4500 * time.Millisecond, 0},
	}, func(s *simulation, test test) {
		kept := s.keepSession()
		s.intercept("renew", delaying(time.Second))
		s.runTo(test.acquireAt)
		s.intercept("renew", s.partitioned)
		lock := s.acquire()
		wantEqual(s.T, "session", lock.session.id, kept)
		s.runTo(6 * time.Second)
		wantEqual(s.T, "start of the lease", s.now()+lock.Remaining()-simulatedLease, test.wantStart)
	})
}

func TestFailureOfAnIdleRenewalDoesNotAffectASessionThatWasTakenMeanwhile(t *testing.T) {
	simulate(t, func(s *simulation) {
		kept := s.keepSession()
		s.intercept("renew", func(*operation, func() fields) fields {
			time.Sleep(time.Second)
			return problem(503, "no-leader")
		})
		s.runTo(4500 * time.Millisecond)
		s.setNetwork(nil)
		s.cycle()
		s.runTo(time.Minute)
		wantEqual(s.T, "session", s.cycle(), kept)
	})
}

func TestKeptSessionIsReusedAfterASuspendOnlyWithinHalfOfItsTTL(t *testing.T) {
	cases := map[string]time.Duration{"short": 5 * time.Second, "half": simulatedTTL / 2, "long": time.Hour}
	for _, delay := range []time.Duration{0, 2 * clockCheckInterval} { // With and without a sweep before the acquire.
		simulateEach(t, cases, func(s *simulation, pause time.Duration) {
			kept := s.keepSession()
			s.runTo(8 * time.Second)
			s.suspend(pause)
			time.Sleep(delay)
			lock := s.acquire()
			wantEqual(s.T, "reused", lock.session.id == kept, pause < simulatedTTL/2)
			s.wantGranted(true, lock)
		})
	}
}

func TestCloseEndsTheKeptSessionWithoutAwaitingItsRenewal(t *testing.T) {
	simulate(t, func(s *simulation) {
		kept := s.keepSession()
		s.intercept("renew", s.partitioned)
		s.runTo(5 * time.Second)
		wantError(s.T, s.Close(background), nil)
		wantEqual(s.T, "time", s.now(), 5*time.Second)
		wantEqual(s.T, "ended session", s.last("end").Session, kept)
		s.runTo(time.Minute)
		s.wantCounts(map[string]int{"renew": 1})
	})
}

func TestClientMovesToTheLeaderAfterItsSecondAcquireAndOpensASessionThere(t *testing.T) {
	simulateEach(t, map[string]func(*simulation){
		"released before the move": func(s *simulation) { s.cycle() },
		"released after the move": func(s *simulation) {
			lock := s.acquire()
			s.runTo(s.now() + 2*time.Second)
			wantError(s.T, lock.Release(background), nil)
		},
	}, func(s *simulation, second func(*simulation)) {
		s.leader = "node-b"
		s.openStreams()
		s.cycle()
		s.runTo(20 * time.Second)
		s.wantCounts(map[string]int{"dial": 1})
		second(s)
		s.runTo(2 * time.Minute)
		opens, dials := len(s.sent("open")), len(s.sent("dial"))
		wantEqual(s.T, "sessions left", opens-s.endedSessions(), 1)
		s.cycle()
		wantEqual(s.T, "node", s.last("acquire").node, "b")
		s.wantCounts(map[string]int{"open": opens, "dial": dials})
	})
}

func TestAttemptsToTakeAHeldLockMoveTheClientToTheLeaderUnlessTheyWait(t *testing.T) {
	simulateEach(t, map[string]bool{"wait": true, "no wait": false}, func(s *simulation, waits bool) {
		s.leader = "node-b"
		s.openStreams()
		wait, rejection, want := time.Duration(0), "lock-held", "b"
		if waits {
			wait, rejection, want = time.Second, "wait-timeout", "a"
		}
		s.intercept("acquire", returning(problem(409, rejection)))
		for range 3 {
			_, err := s.Acquire(background, "x", WithWait(wait))
			wantError(s.T, err, problemType(rejection))
			s.runTo(s.now() + 10*time.Second)
		}
		wantEqual(s.T, "node", s.last("acquire").node, want)
	})
}

func TestShortGrantInAReplacementSessionIsReturnedOnlyAfterARenewal(t *testing.T) {
	simulate(t, func(s *simulation) {
		s.leader = "node-b"
		s.openStreams()
		s.cycle()
		s.cycle()
		s.runTo(200 * time.Millisecond)
		s.wantSent("open", "0s 100ms")
		s.intercept("acquire", returning(fields{"status": 200, "token": 7, "expiresInMs": 1000}))
		s.acquire()
		s.wantSent("renew", "200ms")
	})
}

func TestCloseAwaitsNeitherTheDialToTheLeaderNorTheReplacementSession(t *testing.T) {
	simulateEach(t, map[string]string{"dial": "dial", "open": "open"}, func(s *simulation, op string) {
		s.leader = "node-b"
		s.openStreams()
		s.cycle()
		s.cycle()
		if s.intercept(op, s.partitioned); op == "dial" {
			s.locked(func() { s.dials = s.partitioned })
		}
		s.runTo(200 * time.Millisecond)
		wantEqual(s.T, "pending request", fmt.Sprint(s.last(op).node, s.last(op).sentAt), "b100ms")
		wantError(s.T, s.Close(background), nil)
		wantEqual(s.T, "time", s.now(), 200*time.Millisecond)
	})
}
