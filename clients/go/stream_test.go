package holdfast

import (
	"encoding/pem"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

func TestWaitersShareOneConnectionAndResumeOnAStreamWithTheirSequenceNumbers(t *testing.T) {
	s := newScript(t).start("a", "b")
	s.cycle("first")
	var queue sync.Map
	s.on(func(r *received) bool {
		if r.Op != "acquire" {
			return false
		}
		if earlier, isQueued := queue.LoadOrStore(r.Session, r); isQueued {
			queue.Store(r.Session, r)
			earlier.(*received).reject(504, "outcome-unknown")
		}
		return true
	})
	const count = unreadWaitsMax + 50
	for range count {
		s.wait(background, "x")
	}
	waiters := func(requests []*received) map[string]int64 {
		seqs := map[string]int64{}
		for _, r := range requests {
			if r.Name == "x" && r.peer != nil {
				seqs[r.Session] = r.Seq
			}
		}
		return seqs
	}
	s.eventually("all wait", func() bool { return len(waiters(s.all("acquire"))) == count })
	s.eventually("only a spare is added", func() bool { return s.sockets.Load() <= 2 })
	before := s.all("acquire")
	for _, r := range before {
		r.peer.Close()
	}
	s.eventually("all resume", func() bool { return len(waiters(s.all("acquire")[len(before):])) == count })
	wantEqual(t, "numbers", fmt.Sprint(waiters(s.all("acquire"))), fmt.Sprint(waiters(before)))
}

func TestOversizedRequestUsesHTTPWithItsSequenceNumberAndKeepsTheStream(t *testing.T) {
	s := newScript(t).start("a")
	first, large := s.cycle("first"), s.cycle("large", WithValue(strings.Repeat("v", 1<<16)))
	wantEqual(t, "stream of the large request", large.peer, nil)
	wantEqual(t, "seq", large.Seq, 3)
	wantEqual(t, "stream of the next request", s.cycle("next").peer, first.peer)
}

func TestBatchIsRenewedOnTheStreamAndAnExpiredSessionEndsOnlyItsLock(t *testing.T) {
	s := newScript(t).start("a")
	kept, expired := s.acquire("x"), s.acquire("y")
	s.on(func(r *received) bool {
		return r.peer == nil || (inSessionOf(expired)(r) && r.reject(404, "session-expired"))
	})
	s.setClock(20 * time.Second)
	receive(t, expired.Context().Done())
	s.eventually("the other lock is renewed", func() bool { return kept.Remaining() == 54*time.Second })
}

func TestWaiterRepeatsItsSequenceNumberWhenSupersededAndTakesTheNextWhenDequeued(t *testing.T) {
	s := newScript(t).start("a")
	s.on(func(r *received) bool {
		count := len(s.all("acquire"))
		return r.Op == "acquire" &&
			((count == 1 && r.reject(504, "outcome-unknown")) || (r.Seq == 1 && r.reject(409, "lock-held")))
	})
	s.acquire("x")
	sent := s.all("acquire")
	wantEqual(t, "numbers", fmt.Sprint(sent[0].Seq, sent[1].Seq, sent[len(sent)-1].Seq), "1 1 2")
	_, err := s.TryAcquire(background, "x")
	wantError(t, err, ErrLockHeld)
}

func TestNestedWaitOnAStreamIsResentWithItsHeldLocks(t *testing.T) {
	s := newScript(t).start("a")
	outer := s.acquire("outer")
	s.on(func(r *received) bool {
		if r.Op == "acquire" {
			s.setClock(deadlockCheckAfter)
		}
		return r.Op == "acquire" && (r.Holding == nil || r.reject(409, "deadlock"))
	})
	wantError(t, receive(t, s.wait(background, "inner", WithHolding(outer))), ErrDeadlock)
	first := s.await("acquire", named("inner"))
	wantEqual(t, "first request", fmt.Sprint(first.Holding, first.WaitMs, first.PollMs), "[] 3600000 0")
}

func TestNoticeEventIsFetchedAlthoughARenewalIsInFlight(t *testing.T) {
	s := newScript(t).start("a")
	lock := s.acquire("x")
	lock.session.beginRenewal()
	s.once("renew", func(r *received) {
		r.respond(200, fields{"expiresInMs": 1, "notices": []fields{{"token": lock.Token(), "endsInMs": 1000}}})
	})
	s.await("acquire", named("x")).peer.push(fields{"event": "notice", "session": lock.session.id})
	receive(t, lock.Revoked())
}

func TestHeldLockIsRenewedOnANewStreamWhenItsStreamCloses(t *testing.T) {
	s := newScript(t).start("a")
	s.acquire("x")
	old := s.await("acquire", named("x")).peer
	old.Close()
	s.await("renew", func(r *received) bool { return r.peer != nil && r.peer != old })
}

func TestClientUsesHTTPAndLogsOnceIfItCannotStream(t *testing.T) {
	proxy := func(handle http.HandlerFunc) func(*script) {
		return func(s *script) {
			s.handshake = func(w http.ResponseWriter, r *http.Request, _ string) bool { handle(w, r); return true }
		}
	}
	for name, prepare := range map[string]func(*script){
		"custom transport": func(s *script) { s.config.Transport = &http.Transport{} },
		"rejected upgrade": proxy(http.NotFound),
		"dropped upgrade":  proxy(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }),
		"hanging upgrade":  proxy(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }),
	} {
		t.Run(name, func(t *testing.T) {
			s := newScript(t)
			prepare(s)
			first, second := s.start("a").cycle("x"), s.cycle("y")
			wantEqual(t, "stream", second.peer, nil)
			wantEqual(t, "reused", first.Session == second.Session, false)
			s.eventually("the fallback is logged once", func() bool { return s.logged("using HTTP") == 1 })
		})
	}
}

func TestRefusedAddressIsUsedForAStreamOnceItAcceptsUpgrades(t *testing.T) {
	s := newScript(t)
	var upgrades atomic.Bool
	s.handshake = func(http.ResponseWriter, *http.Request, string) bool { return !upgrades.Load() }
	s.start("a").cycle("x")
	upgrades.Store(true)
	s.eventually("the client streams", func() bool { return s.cycle(fmt.Sprint(s.lastID.Load())).peer != nil })
}

func TestSlowHandshakeThatSucceedsEndsTheFallback(t *testing.T) {
	s := newScript(t)
	proceed := make(chan struct{})
	s.handshake = func(http.ResponseWriter, *http.Request, string) bool { <-proceed; return false }
	s.start("a").acquire("x")
	close(proceed)
	s.eventually("the stream opens", func() bool { return s.cluster.driver.activeStream.Load() != nil })
	wantEqual(t, "sent on a stream", s.cycle("y").peer != nil, true)
}

func TestWaiterDoesNotUseHTTPAfterATransientHandshakeFailure(t *testing.T) {
	s := newScript(t)
	s.handshake = func(w http.ResponseWriter, _ *http.Request, _ string) bool {
		status, fails := map[int]int{1: 503, 2: 429}[len(s.all("dial"))]
		if fails {
			w.WriteHeader(status)
		}
		return fails
	}
	s.on(func(r *received) bool { return r.Op == "readyz" && r.reject(503, "no-leader") })
	wantEqual(t, "sent on a stream", s.start("a").cycle("x").peer != nil, true)
}

func TestDisabledStreamingNeitherDialsNorLogsAndWaitersHaveTheirOwnConnections(t *testing.T) {
	s := newScript(t)
	s.config.DisableStreaming = true
	s.start("a").cycle("x")
	wantEqual(t, "dials and messages", len(s.all("dial"))+s.logged("using HTTP"), 0)
	wantEqual(t, "separate connections", s.sockets.Load() > 1, true)
}

func TestEnvironmentDisablesStreamingAndAnInvalidValueIsLogged(t *testing.T) {
	for value, want := range map[string]bool{"": false, "1": false, "true": false, "0": true, "False": true, "no": false} {
		t.Setenv("HOLDFAST_STREAMING", value)
		hasWarned := false
		wantEqual(t, value, Config{Logf: func(string, ...any) { hasWarned = true }}.disablesStreaming(), want)
		wantEqual(t, "warning for "+value, hasWarned, value == "no")
	}
}

func TestConfigOrEnvironmentOrdersTheNodes(t *testing.T) {
	for value, isOn := range map[string]bool{"": false, "True": true, "1": true, "false": false, "yes": false} {
		t.Setenv("HOLDFAST_NODES_ORDERED", value)
		for _, isSet := range []bool{false, true} {
			wantEqual(t, value, Config{NodesOrdered: isSet, Logf: t.Logf}.ordersNodes(), isOn || isSet)
		}
	}
}

func TestConfigOrEnvironmentDisablesTheSpareAndAnInvalidValueIsLogged(t *testing.T) {
	for value, isOff := range map[string]bool{"": false, "true": false, "0": true, "False": true, "no": false} {
		t.Setenv("HOLDFAST_SPARE", value)
		for _, isDisabled := range []bool{false, true} {
			hasWarned := false
			config := Config{DisableSpare: isDisabled, Logf: func(string, ...any) { hasWarned = true }}
			wantEqual(t, value, config.disablesSpare(), isOff || isDisabled)
			wantEqual(t, "warning for "+value, hasWarned, value == "no")
		}
	}
}

func TestRetryBehindOneAddressReachesAnotherNodeDespiteAHangingDial(t *testing.T) {
	s := newScript(t)
	s.handshake = func(_ http.ResponseWriter, r *http.Request, node string) bool {
		if node == "h" {
			<-r.Context().Done()
		}
		return node == "h"
	}
	lock := s.start("aahbbbbb").acquire("x")
	s.on(at("a"))
	wantError(t, lock.Renew(background), nil)
}

func TestDeadConnectionToASoleNodeIsReplaced(t *testing.T) {
	s := newScript(t).start("a")
	dead := s.cycle("x").peer
	s.on(func(r *received) bool { return r.peer == dead || r.peer == nil })
	s.cycle("y")
}

func TestWaiterLeavesANodeThatFreezesOrIsNotReady(t *testing.T) {
	for name, fail := range map[string]func(*script, *peer){
		"frozen":    func(s *script, _ *peer) { s.on(at("a")) },
		"not ready": func(s *script, p *peer) { p.push(s.nodeEvent("a", false)) },
	} {
		t.Run(name, func(t *testing.T) {
			s := newScript(t).start("a", "b")
			s.on(func(r *received) bool { return r.Op == "acquire" && r.node == "a" })
			granted := s.wait(background, "x")
			fail(s, s.await("ping", at("a")).peer)
			wantError(t, receive(t, granted), nil)
		})
	}
}

// startWithToken starts one node with TLS. It returns the variable from which the client reads its identity token.
func (s *script) startWithToken() *atomic.Value {
	server, key := s.newServer("a"), &atomic.Value{}
	server.StartTLS()
	key.Store(token)
	s.urls, s.config.CAFile = []string{server.URL}, filepath.Join(s.t.TempDir(), "ca.pem")
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	wantError(s.t, os.WriteFile(s.config.CAFile, ca, 0o600), nil)
	s.config.KeyFunc = func() (string, error) { return key.Load().(string), nil }
	s.start()
	return key
}

func TestWaiterSendsANewTokenOnItsStreamAndRedialsForAnotherAccount(t *testing.T) {
	s := newScript(t)
	key := s.startWithToken()
	s.on(func(r *received) bool {
		return r.Op == "acquire" || (r.Key == "e30.other.account" && r.reject(403, "forbidden"))
	})
	s.wait(background, "x", WithTTL(time.Hour))
	s.await("acquire", named("x"))
	key.Store("e30.new.token")
	s.setClock(tokenMaxAge)
	s.await("authenticate", func(r *received) bool { return r.Key == "e30.new.token" && r.peer.key == token })
	key.Store("e30.other.account")
	s.setClock(2 * tokenMaxAge)
	s.await("acquire", func(r *received) bool { return r.peer.key == "e30.other.account" })
}

func TestKeyForAnotherClusterIsNotSentOnAnOpenStream(t *testing.T) {
	s := newScript(t)
	key := s.startWithToken()
	s.cycle("x")
	key.Store(otherKey)
	s.setClock(tokenMaxAge)
	s.wait(background, "y", WithTTL(time.Hour))
	s.await("renew", func(r *received) bool { return r.peer.key == otherKey })
	wantEqual(t, "authenticate requests", len(s.all("authenticate")), 0)
}

func TestStatus401OnAStreamIsFinalOnlyIfHTTPConfirmsIt(t *testing.T) {
	s := newScript(t)
	s.startWithToken()
	lock := s.acquire("x")
	s.on(func(r *received) bool { return r.peer != nil && r.reject(401, "unauthenticated") })
	wantError(t, lock.Renew(background), nil)
	s.on(func(r *received) bool { return r.Op == "acquire" && r.reject(401, "unauthenticated") })
	wantError(t, receive(t, s.wait(background, "y")), ErrUnauthenticated)
}
