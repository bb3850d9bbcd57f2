package holdfast

import (
	"context"
	"fmt"
	"testing"
	"time"
)

func TestReleasedSessionIsReusedForTheSameTTLAndAcknowledgesEachRequest(t *testing.T) {
	s := newScript(t).start("a")
	first, second, release := s.cycle("x"), s.cycle("y"), s.await("release", named("x"))
	wantEqual(t, "session", second.Session, first.Session)
	wantEqual(t, "numbers", fmt.Sprint(first.Seq, release.Seq, release.SeqDone, second.Seq), "1 2 1 3")
	wantEqual(t, "reuse for another TTL", s.cycle("z", WithTTL(time.Minute/2)).Session == first.Session, false)
	wantEqual(t, "two locks in one session", s.acquire("v").session.id == s.acquire("w").session.id, false)
}

func TestSessionIsEndedUnlessItsReleaseWasOrdinary(t *testing.T) {
	for name, acquire := range map[string]func(*script) *Lock{
		"session limit": func(s *script) *Lock { s.limits["sessions"] = 9; return s.start("a").acquire("x") },
		"long TTL":      func(s *script) *Lock { return s.start("a").acquire("x", WithTTL(time.Minute+1)) },
		"minimum hold":  func(s *script) *Lock { return s.start("a").acquire("x", WithAtLeast(time.Hour)) },
		"loss":          func(s *script) *Lock { defer s.setClock(time.Minute); return s.start("a").acquire("x") },
		"rejected release": func(s *script) *Lock {
			s.once("release", func(r *received) { r.reject(409, "not-holder") })
			return s.start("a").acquire("x")
		},
		"notice during the release": func(s *script) *Lock {
			s.once("release", func(r *received) { r.peer.push(fields{"event": "notice", "session": r.Session}); s.accept(r) })
			return s.start("a").acquire("x")
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScript(t)
			lock := acquire(s)
			wantError(t, lock.ReleaseNow(background), nil)
			wantEqual(t, "ended before Release returned", len(s.all("end")) > 0, true)
			wantEqual(t, "reused", s.cycle("y").Session == lock.session.id, false)
		})
	}
}

func TestCanceledWaitEndsItsReusedSession(t *testing.T) {
	s := newScript(t).start("a")
	first := s.cycle("x")
	ctx, cancel := context.WithCancel(background)
	s.once("acquire", func(*received) { cancel() })
	wantError(t, receive(t, s.wait(ctx, "y")), context.Canceled)
	s.await("end", func(r *received) bool { return r.Session == first.Session })
}

func TestAcquireAfterTheMinimumHoldCheckUsesALaterSequenceNumber(t *testing.T) {
	s := newScript(t).start("a")
	s.cycle("x")
	acquire := s.cycle("y", WithAtLeast(time.Hour))
	check := s.await("renew", func(r *received) bool { return r.Seq > 0 })
	wantEqual(t, "numbers", fmt.Sprint(check.Seq, check.SeqDone, acquire.Seq), "3 3 4")
}

func TestLeaseOfAReusedSessionMovesOnlyWithTheResponseToItsRenewal(t *testing.T) {
	s := newScript(t).start("a")
	first := s.acquire("x")
	wantError(t, first.Release(background), nil)
	s.on(func(r *received) bool { return r.Op == "renew" })
	s.setClock(10 * time.Second)
	lock := s.acquire("y")
	wantEqual(t, "lease before the response", lock.Remaining(), 44*time.Second)
	acquire := s.await("acquire", named("y"))
	renewal := s.await("renew", func(r *received) bool { return r.message == acquire.message })
	s.setClock(11 * time.Second)
	renewal.respond(200, fields{"expiresInMs": 1, "notices": []fields{{"token": first.Token()}}})
	s.eventually("the lease is extended despite the old notice", func() bool { return lock.Remaining() == 53*time.Second })
}

func TestIdleSessionIsEndedWhenItsRenewalWouldBeDue(t *testing.T) {
	s := newScript(t).start("a")
	lock := s.acquire("x")
	wantError(t, lock.Release(background), nil)
	s.setClock(20*time.Second - 1)
	s.cluster.idle.sweep()
	wantEqual(t, "idle sessions", s.cluster.idle.size, 1)
	s.setClock(20 * time.Second)
	s.await("end", inSessionOf(lock))
}

func TestSessionBeyondThePoolLimitIsEnded(t *testing.T) {
	s := newScript(t).start("a")
	s.cycle("x")
	d := s.cluster.driver
	for i := 1; i <= maxIdleSessions; i++ {
		d.locked(func() { d.idle.put(time.Minute, idleSession{id: fmt.Sprint("idle-", i), stream: d.active.stream}) })
	}
	s.await("end", func(r *received) bool { return r.Session == fmt.Sprint("idle-", maxIdleSessions) })
}

func TestAcquireStartsOverIfItsSessionOrReplayedGrantHasEnded(t *testing.T) {
	s := newScript(t).start("a")
	for name, respond := range map[string]func(*received){
		"session": func(r *received) { r.reject(404, "session-expired") },
		"grant":   func(r *received) { r.respond(200, fields{"token": 1, "expiresInMs": 0}) },
	} {
		first := s.cycle("before " + name)
		s.once("acquire", respond)
		wantEqual(t, "reused after the end of the "+name, s.acquire(name, WithWait(0)).session.id == first.Session, false)
	}
}

func TestCloseEndsIdleSessionsAndConnectionsAndLaterWorkStillReleases(t *testing.T) {
	s := newScript(t).start("a")
	held, idle := s.acquire("x"), s.acquire("y")
	wantError(t, idle.Release(background), nil)
	ctx, cancel := context.WithCancel(background)
	s.once("end", func(*received) { cancel() })
	wantError(t, s.Close(ctx), context.Canceled)
	s.await("end", inSessionOf(idle))
	wantError(t, held.Release(background), nil)
	s.await("end", inSessionOf(held))
	s.eventually("all connections are closed", func() bool { return s.sockets.Load() == 0 })
}

func TestNoticeForAnIdleSessionEndsIt(t *testing.T) {
	s := newScript(t).start("a")
	first := s.cycle("x")
	first.peer.push(fields{"event": "notice", "session": first.Session})
	s.await("end", func(r *received) bool { return r.Session == first.Session })
	wantEqual(t, "reused", s.cycle("y").Session == first.Session, false)
}

// rejectAcquires makes the node reject each acquire of the lock "busy", after it has called before.
func (s *script) rejectAcquires(problem string, before func(*received) (isHandled bool)) {
	s.on(func(r *received) bool {
		return r.Op == "acquire" && r.Name == "busy" && ((before != nil && before(r)) || r.reject(409, problem))
	})
}

func (s *script) failToAcquire(options ...Option) {
	s.t.Helper()
	_, err := s.TryAcquire(background, "busy", options...)
	wantError(s.t, err, ErrLockHeld)
}

func TestSessionIsReusedAfterASkipOrAFailedTryAcquireAndEndedByClose(t *testing.T) {
	for problem, try := range map[string]func(*script){
		"lock-held":    func(s *script) { s.failToAcquire() },
		"already-done": func(s *script) { wantEqual(s.t, "ran", must(s.Once(background, "busy", "key", nil)).Ran, false) },
	} {
		t.Run(problem, func(t *testing.T) {
			s := newScript(t).start("a")
			s.rejectAcquires(problem, nil)
			try(s)
			try(s)
			first, second := s.all("acquire")[0], s.all("acquire")[1]
			wantEqual(t, "session", second.Session, first.Session)
			wantEqual(t, "numbers", fmt.Sprint(first.Seq, second.Seq, second.SeqDone), "1 2 1")
			wantEqual(t, "ends before Close", len(s.all("end")), 0)
			wantError(t, s.Close(background), nil)
			wantEqual(t, "ends after Close", len(s.all("end")), 1)
		})
	}
}

func TestSessionIsReusedAfterAFailedTryWithAMinimumHold(t *testing.T) {
	s := newScript(t).start("a")
	s.rejectAcquires("lock-held", nil)
	s.failToAcquire(WithAtLeast(time.Hour))
	wantEqual(t, "session", s.cycle("y").Session, s.all("acquire")[0].Session)
}

func TestSessionOfARejectedAcquireIsEndedUnlessTheRejectionWasOrdinary(t *testing.T) {
	for name, try := range map[string]func(*script){
		"session limit": func(s *script) { s.limits["sessions"] = 9; s.start("a").failToAcquire() },
		"resent acquire": func(s *script) {
			s.rejectAcquires("lock-held", func(r *received) bool {
				return len(s.all("acquire")) == 1 && r.reject(503, "no-leader")
			})
			s.start("a").failToAcquire()
		},
		"notice": func(s *script) {
			s.rejectAcquires("lock-held", func(r *received) bool {
				r.peer.push(fields{"event": "notice", "session": r.Session})
				return false
			})
			s.start("a").failToAcquire()
		},
		"another rejection": func(s *script) {
			s.rejectAcquires("mode-conflict", nil)
			wantError(s.t, receive(s.t, s.start("a").wait(background, "busy")), ErrModeConflict)
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScript(t)
			s.rejectAcquires("lock-held", nil)
			try(s)
			rejected := s.await("acquire", named("busy")).Session
			wantEqual(t, "reused", s.cycle("y").Session == rejected, false)
			s.await("end", func(r *received) bool { return r.Session == rejected })
		})
	}
}

func TestRejectedAcquirePassesOnItsRenewalAndThePreviousToken(t *testing.T) {
	s := newScript(t).start("a")
	first := s.acquire("x")
	wantError(t, first.Release(background), nil)
	s.rejectAcquires("lock-held", nil)
	s.setClock(10 * time.Second)
	s.failToAcquire()
	next := s.acquire("y").session
	wantEqual(t, "session", next.id, first.session.id)
	wantEqual(t, "previous token", next.lastToken, first.Token())
	wantEqual(t, "time since the renewal", next.sinceRenewal(), 0)
	wantEqual(t, "renewals", len(s.all("renew")), 1)
}
