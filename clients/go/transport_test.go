package holdfast

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// A stubTransport is a transport with a manual clock. Its node records the keys that it receives.
type stubTransport struct {
	*transport
	t        *testing.T
	clock    atomic.Int64
	source   func() (string, error)
	loads    atomic.Int32
	warnings atomic.Int32
	status   func(key string) int // 0 means that the node is down.
	received []string
}

func newStubTransport(t *testing.T, key string) *stubTransport {
	clearEnvironment(t)
	s := &stubTransport{t: t, source: constant(key), status: func(string) int { return http.StatusOK }}
	client, err := New(Config{
		Nodes: []string{"https://node"}, Transport: s,
		KeyFunc: func() (string, error) { s.loads.Add(1); return s.source() },
	})
	wantError(t, err, nil)
	s.loads.Store(0)
	s.transport = client.cluster.transport
	s.credentials.now = func() time.Duration { return time.Duration(s.clock.Load()) }
	s.credentials.maxDelay = timeout
	s.credentials.logf = func(string, ...any) { s.warnings.Add(1) }
	return s
}

func constant(key string) func() (string, error) { return func() (string, error) { return key, nil } }

func (s *stubTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	key := strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")
	s.received = append(s.received, key)
	if s.status(key) == 0 {
		return down(r, nil)
	}
	return responding(s.status(key), "{}")(r, nil)
}

func (s *stubTransport) sendAt(now time.Duration) (status int, err error) {
	s.clock.Store(int64(now))
	ctx, cancel := context.WithTimeout(background, timeout)
	defer cancel()
	resp, err := s.send(ctx, &node{url: "https://node"}, request{})
	if err != nil {
		return 0, err
	}
	return resp.status, ctx.Err()
}

func (s *stubTransport) wantStatusAt(now time.Duration, want int) {
	s.t.Helper()
	if got, err := s.sendAt(now); got != want || err != nil {
		s.t.Fatalf("got status %d and error %v, want %d", got, err, want)
	}
}

func (s *stubTransport) wantReceived(want ...string) {
	s.t.Helper()
	if got := fmt.Sprintf("%q", s.received); got != fmt.Sprintf("%q", want) {
		s.t.Fatalf("the node received %s, want %q", got, want)
	}
}

func TestIdentityTokenIsReloadedAfter5SecondsAndAnAccessKeyIsNot(t *testing.T) {
	for old, want := range map[string]string{token: "e30.new.token", otherKey: otherKey} {
		s := newStubTransport(t, old)
		s.wantStatusAt(0, http.StatusOK)
		s.source = constant("e30.new.token")
		s.wantStatusAt(5*time.Second-1, http.StatusOK)
		s.wantStatusAt(5*time.Second, http.StatusOK)
		s.wantReceived(old, old, want)
	}
}

func TestRejectedRequestIsResentOnlyIfTheKeyHasChanged(t *testing.T) {
	s := newStubTransport(t, otherKey)
	s.status = func(key string) int { return map[string]int{otherKey: 401, token: 200}[key] }
	s.wantStatusAt(0, http.StatusUnauthorized)
	s.source = constant(token)
	s.wantStatusAt(0, http.StatusOK)
	s.wantReceived(otherKey, otherKey, token)
}

func TestRejectedRequestIsResentOnceIfEveryReloadReturnsAnotherToken(t *testing.T) {
	s := newStubTransport(t, token)
	s.source = func() (string, error) { return fmt.Sprint("e30.token.", s.loads.Load()), nil }
	s.status = func(string) int { return http.StatusUnauthorized }
	s.wantStatusAt(0, http.StatusUnauthorized)
	s.wantReceived("e30.token.1", "e30.token.2")
}

func TestRejectionIsRetryableWhileTheKeyCannotBeReloaded(t *testing.T) {
	s := newStubTransport(t, otherKey)
	missing := errors.New("the file is missing")
	s.source = func() (string, error) { return "", missing }
	s.status = func(string) int { return http.StatusUnauthorized }
	for range 2 {
		_, err := s.sendAt(0)
		wantError(t, err, missing)
	}
	if got := s.warnings.Load(); got != 1 {
		t.Fatalf("got %d warnings, want 1", got)
	}
}

func TestBlockedKeyFuncIsCalledOnceAndDoesNotBlockRequests(t *testing.T) {
	s := newStubTransport(t, token)
	s.credentials.maxDelay = time.Millisecond
	unblock := make(chan struct{})
	s.source = func() (string, error) { <-unblock; return token, nil }
	s.wantStatusAt(0, http.StatusOK)
	s.wantStatusAt(time.Minute, http.StatusOK)

	s.status = func(string) int { return http.StatusUnauthorized }
	ctx, cancel := context.WithTimeout(background, time.Millisecond)
	defer cancel()
	_, err := s.send(ctx, &node{url: "https://node"}, request{})
	wantError(t, err, context.DeadlineExceeded)

	close(unblock)
	s.credentials.awaitPending(background)
	if loads := s.loads.Load(); loads != 1 {
		t.Fatalf("KeyFunc was called %d times", loads)
	}
}

func TestConnectionFailuresReloadTheCredentialsAtMostOncePerSecond(t *testing.T) {
	s := newStubTransport(t, otherKey)
	s.status = func(string) int { return 0 }
	for _, now := range []time.Duration{0, time.Second / 2, time.Second - 1, time.Second} {
		_, _ = s.sendAt(now)
		s.credentials.awaitPending(background)
	}
	if loads := s.loads.Load(); loads != 2 {
		t.Fatalf("KeyFunc was called %d times, want 2", loads)
	}
}

func TestIdentityTokenIsNotSentOverPlainHTTP(t *testing.T) {
	s := newStubTransport(t, token)
	_, err := s.send(background, &node{url: "http://node"}, request{})
	wantError(t, err, errRequiresTLS)
	s.wantReceived()
}

func TestConnectionsAreReplacedForANewPinButNotForANewToken(t *testing.T) {
	n := &node{}
	first := n.connections(trust{isToken: true})
	if n.connections(trust{isToken: true}) != first || n.connections(trust{keyPin: "ab"}) == first {
		t.Fatal("connections must be shared exactly when they are verified in the same way")
	}
}

func TestPlaintextNodeIsUsedWithAWarningUntilTheKeyFileHasAKey(t *testing.T) {
	clearEnvironment(t)
	file := filepath.Join(t.TempDir(), "key")
	t.Setenv("HOLDFAST_KEY_FILE", file)
	wantError(t, os.WriteFile(file, nil, 0o600), nil)
	transport := must(newTransport(Config{Nodes: []string{"http://a"}, CAFile: systemCA}))
	var now time.Duration
	var warnings []string
	transport.credentials.now, transport.credentials.maxDelay = func() time.Duration { return now }, timeout
	transport.credentials.logf = func(format string, args ...any) { warnings = append(warnings, fmt.Sprintf(format, args...)) }
	for _, step := range []struct {
		key  string
		want error
	}{{"", nil}, {token, errRequiresTLS}, {otherKey, errRequiresTLS}} {
		wantError(t, os.WriteFile(file, []byte(step.key), 0o600), nil)
		now += tokenMaxAge
		wantError(t, transport.admitPlaintext(background, &node{url: "http://a"}), step.want)
	}
	if len(warnings) != 1 || !strings.Contains(warnings[0], "http://a is not verified") {
		t.Fatalf("got warnings %q", warnings)
	}
}
