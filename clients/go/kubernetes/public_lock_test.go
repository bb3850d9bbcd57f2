package kubernetes_test

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/tools/leaderelection"
	"k8s.io/client-go/tools/leaderelection/resourcelock"

	"holdfast"
	"holdfast/holdfasttest"
	. "holdfast/kubernetes"
)

const name = "elections/test"

// No lease expires by itself during a test.
var patient = Config{Name: name, LeaseDuration: time.Hour, RenewDeadline: 30 * time.Minute, RetryPeriod: 5 * time.Millisecond}

func candidate(t *testing.T, client *holdfast.Client, identity string) *Lock {
	config := patient
	config.Identity = identity
	lock, err := New(client, config)
	if err != nil {
		t.Fatal(err)
	}
	return lock
}

func update(ctx context.Context, l *Lock) error {
	return l.Update(ctx, resourcelock.LeaderElectionRecord{HolderIdentity: l.Identity(), LeaseDurationSeconds: 3600})
}

// elect runs client-go's elector. The channels are closed when it starts and stops leading.
func elect(ctx context.Context, l *Lock) (started, stopped chan struct{}) {
	started, stopped = make(chan struct{}), make(chan struct{})
	go leaderelection.RunOrDie(l.Context(ctx), leaderelection.LeaderElectionConfig{
		Lock: l, ReleaseOnCancel: true,
		LeaseDuration: patient.LeaseDuration, RenewDeadline: patient.RenewDeadline, RetryPeriod: patient.RetryPeriod,
		Callbacks: leaderelection.LeaderCallbacks{
			OnStartedLeading: func(context.Context) { close(started) },
			OnStoppedLeading: func() { close(stopped) },
		},
	})
	return started, stopped
}

func await(t *testing.T, done <-chan struct{}) {
	t.Helper()
	select {
	case <-done:
	case <-time.After(time.Minute):
		t.Fatal("timed out")
	}
}

func wantError(t *testing.T, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Fatalf("got error %v, want %v", got, want)
	}
}

// A network connects a client to an in-memory cluster until it is partitioned.
type network struct {
	Server
	isPartitioned, isForbidden atomic.Bool
}

func (n *network) RoundTrip(r *http.Request) (*http.Response, error) {
	if n.isPartitioned.Load() {
		return nil, errors.New("partitioned")
	}
	if n.isForbidden.Load() && r.URL.Path == "/v1/locks/acquire" {
		body := io.NopCloser(strings.NewReader(`{"type": "/problems/forbidden"}`))
		return &http.Response{StatusCode: http.StatusForbidden, Body: body}, nil
	}
	return n.Server.RoundTrip(r)
}

func (n *network) leader(t *testing.T) *Lock {
	client, err := holdfast.New(holdfast.Config{Nodes: []string{"http://memory"}, Transport: n, Logf: func(string, ...any) {}})
	wantError(t, err, nil)
	l := candidate(t, client, "a")
	wantError(t, update(t.Context(), l), nil)
	return l
}

func TestNewRejectsALeaseThatEndsBeforeClientGoStopsLeading(t *testing.T) {
	for deadline, isValid := range map[time.Duration]bool{0: true, 11499 * time.Millisecond: true, 11500 * time.Millisecond: false} {
		if _, err := New(nil, Config{Name: name, Identity: "a", RenewDeadline: deadline}); (err == nil) != isValid {
			t.Errorf("RenewDeadline %v: got %v", deadline, err)
		}
	}
}

func TestShutdownHandsLeadershipToTheNextCandidateWithAGreaterToken(t *testing.T) {
	var cluster holdfasttest.Cluster
	a, b := candidate(t, cluster.Client("a"), "a"), candidate(t, cluster.Client("b"), "b")
	ctx, shutDown := context.WithCancel(t.Context())
	aStarted, aStopped := elect(ctx, a)
	await(t, aStarted)
	first, err := a.Token()
	wantError(t, err, nil)
	if err := update(t.Context(), b); !apierrors.IsConflict(err) {
		t.Fatalf("the second candidate got %v", err)
	}
	bStarted, _ := elect(t.Context(), b)
	shutDown()
	await(t, aStopped)
	await(t, bStarted)
	wantError(t, a.Err(), nil)
	if second, err := b.Token(); err != nil || second <= first {
		t.Fatalf("token %d (%v) follows %d", second, err, first)
	}
}

func TestLossStopsTheElectorBeforeRenewDeadlineAndEndsTheTermForGood(t *testing.T) {
	var cluster holdfasttest.Cluster
	l := candidate(t, cluster.Client("a"), "a")
	started, stopped := elect(t.Context(), l)
	await(t, started)
	cluster.Expire(name)
	await(t, stopped)
	wantError(t, l.Err(), holdfast.ErrLockLost)
	wantError(t, update(t.Context(), l), holdfast.ErrLockLost)
	_, err := l.Token()
	wantError(t, err, holdfast.ErrLockLost)
}

func TestLossCancelsTheContextWithoutAnUpdate(t *testing.T) {
	var cluster holdfasttest.Cluster
	l := candidate(t, cluster.Client("a"), "a")
	ctx := l.Context(t.Context())
	wantError(t, update(t.Context(), l), nil)
	cluster.Expire(name)
	await(t, ctx.Done())
	wantError(t, context.Cause(ctx), holdfast.ErrLockLost)
}

func TestUpdateFailsWithoutARenewalOfItsOwnAlthoughTheLockIsHeld(t *testing.T) {
	var n network
	l := n.leader(t)
	n.isPartitioned.Store(true)
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
	defer cancel()
	wantError(t, update(ctx, l), context.DeadlineExceeded)
	_, _, err := l.Get(ctx)
	wantError(t, err, nil)
	n.isPartitioned.Store(false)
	wantError(t, update(t.Context(), l), nil)
}

func TestUpdateFailsIfTheLeaseEndsBeforeClientGoWouldStopLeading(t *testing.T) {
	var n network
	l := n.leader(t)
	n.Revoke(name, patient.RenewDeadline, "operator", "")
	if err := update(t.Context(), l); err == nil || l.Err() != nil {
		t.Fatalf("got %v, and the loss %v", err, l.Err())
	}
}

func TestReleaseAfterAMissedRenewDeadlineEndsTheTermButKeepsTheLock(t *testing.T) {
	var n network
	l := n.leader(t)
	l.SetLastUpdate(time.Now().Add(-patient.RenewDeadline))
	wantError(t, l.Update(t.Context(), resourcelock.LeaderElectionRecord{}), holdfast.ErrLockLost)
	await(t, l.Context(t.Context()).Done())
	if holders, _ := n.Inspect(name); len(holders) != 1 {
		t.Fatal("the lock was released while client-go was still leading")
	}
}

func TestCandidateWithTheLeadersIdentityIsNotTheLeader(t *testing.T) {
	var cluster holdfasttest.Cluster
	wantError(t, update(t.Context(), candidate(t, cluster.Client("old"), "pod-0")), nil)
	restarted := candidate(t, cluster.Client("new"), "pod-0")
	record, _, err := restarted.Get(t.Context())
	if err != nil || record.HolderIdentity == "pod-0" || !apierrors.IsConflict(update(t.Context(), restarted)) {
		t.Fatalf("got %+v and %v", record, err)
	}
}

func TestUpdateRejectsAnElectorWithAnotherLeaseDuration(t *testing.T) {
	l := candidate(t, new(holdfasttest.Cluster).Client("a"), "a")
	err := l.Create(t.Context(), resourcelock.LeaderElectionRecord{HolderIdentity: "a", LeaseDurationSeconds: 15})
	if err == nil || !strings.Contains(err.Error(), "LeaseDuration") {
		t.Fatalf("got %v", err)
	}
	wantError(t, l.Err(), err)
	await(t, l.Context(t.Context()).Done())
}

func TestNewNamesTheShortestValidLease(t *testing.T) {
	_, err := New(nil, Config{Name: name, Identity: "a", RenewDeadline: 107 * time.Second, RetryPeriod: 26 * time.Second})
	if err == nil || !strings.Contains(err.Error(), "use 148 s") {
		t.Fatalf("got %v", err)
	}
}

func TestErrReportsAMissingPermissionUntilItIsGranted(t *testing.T) {
	var n network
	client, err := holdfast.New(holdfast.Config{Nodes: []string{"http://memory"}, Transport: &n})
	wantError(t, err, nil)
	l := candidate(t, client, "a")
	n.leader(t)
	n.isForbidden.Store(true)
	wantError(t, update(t.Context(), l), holdfast.ErrForbidden)
	if _, _, err := l.Get(t.Context()); !apierrors.IsNotFound(err) {
		t.Fatalf("got %v", err)
	}
	wantError(t, l.Err(), holdfast.ErrForbidden)
	n.isForbidden.Store(false)
	if err := update(t.Context(), l); !apierrors.IsConflict(err) {
		t.Fatalf("got %v", err)
	}
	wantError(t, l.Err(), nil)
}
