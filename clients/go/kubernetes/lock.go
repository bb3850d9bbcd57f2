// Package kubernetes runs client-go's leader election on a Holdfast lock. Unlike a Lease, which belongs to one API
// server, the lock elects one leader among controllers in any number of Kubernetes clusters, and has a fencing token.
//
// Leadership ends before another candidate can win. client-go keeps leading for up to RetryPeriod plus RenewDeadline
// after its last successful update, so an update succeeds only after a renewal of its own that leaves at least that
// much of the lease. A loss that the client detects sooner cancels the context from [Lock.Context].
package kubernetes

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/tools/leaderelection/resourcelock"

	"holdfast"
)

// Config configures a [Lock].
type Config struct {
	// Name is the name of the Holdfast lock, such as "elections/my-controller".
	Name string

	// Identity distinguishes this candidate from the others. It is the lock's value.
	Identity string

	// The durations must equal those of the elector or manager. The defaults are controller-runtime's: 15, 10 and
	// 2 seconds. LeaseDuration is the lock's TTL, and 90% of it must exceed RenewDeadline plus RetryPeriod. The
	// difference is how long a renewal may take.
	LeaseDuration, RenewDeadline, RetryPeriod time.Duration
}

// A Lock is one candidate's [resourcelock.Interface]. It serves one term: after that has ended, the candidate must
// exit or create another Lock.
type Lock struct {
	client *holdfast.Client
	config Config
	term   context.Context // Canceled when the term has ended.
	end    context.CancelCauseFunc

	mu        sync.Mutex
	held      *holdfast.Lock // Nil until this candidate is elected.
	updatedAt time.Time      // When the last successful update returned.
	reads     int

	// Why the cluster rejects each kind of request of this candidate, or nil. They need different permissions.
	readRejection, acquireRejection error
}

var _ resourcelock.Interface = (*Lock)(nil)

var (
	resource = schema.GroupResource{Group: "holdfast", Resource: "locks"}

	errRenewDeadline = fmt.Errorf("%w: no renewal succeeded within RenewDeadline", holdfast.ErrLockLost)
)

// New creates a candidate's lock. It fails if client-go could keep leading after the lease has ended.
func New(client *holdfast.Client, config Config) (*Lock, error) {
	if config.LeaseDuration == 0 {
		config.LeaseDuration = 15 * time.Second
	}
	if config.RenewDeadline == 0 {
		config.RenewDeadline = 10 * time.Second
	}
	if config.RetryPeriod == 0 {
		config.RetryPeriod = 2 * time.Second
	}
	switch {
	case config.Name == "" || config.Identity == "":
		return nil, errors.New("holdfast: Config.Name and Config.Identity are required")
	case min(config.RenewDeadline, config.RetryPeriod) < time.Millisecond:
		return nil, errors.New("holdfast: RenewDeadline and RetryPeriod must be at least 1 ms")
	case config.LeaseDuration/10*9 <= config.leadsFor():
		return nil, fmt.Errorf(
			"holdfast: 90%% of LeaseDuration (%v) must exceed RenewDeadline plus RetryPeriod (%v): use %d s or more",
			config.LeaseDuration, config.leadsFor(), config.leadsFor()*10/9/time.Second+1,
		)
	}
	l := &Lock{client: client, config: config}
	l.term, l.end = context.WithCancelCause(context.Background())
	return l, nil
}

// leadsFor returns how long client-go keeps leading after its last successful update.
func (c Config) leadsFor() time.Duration { return c.RetryPeriod + c.RenewDeadline }

// Context returns a copy of parent that is canceled when the term ends, with the reason as its cause. Run the manager
// or elector under it: client-go by itself continues until RenewDeadline after a loss. Also return it from a manager's
// BaseContext, because the manager otherwise stops its other runnables before it cancels the leader's work.
func (l *Lock) Context(parent context.Context) context.Context {
	ctx, cancel := context.WithCancelCause(parent)
	stop := context.AfterFunc(l.term, func() { cancel(context.Cause(l.term)) })
	context.AfterFunc(ctx, func() { stop() })
	return ctx
}

// Token returns the fencing token of the term. It fails unless this candidate is the leader at this moment.
func (l *Lock) Token() (int64, error) {
	held, err := l.current()
	switch {
	case err != nil:
		return 0, err
	case held == nil:
		return 0, fmt.Errorf("holdfast: %s has not been elected", l.config.Identity)
	}
	return held.Token(), nil
}

// Err returns the reason why leadership was lost, or why the candidate cannot be elected, such as a missing permission.
// It returns nil while the candidate waits or leads, and after a voluntary release. A manager whose context is canceled
// returns nil, so check Err afterward. Err also serves as a readiness check.
func (l *Lock) Err() error {
	var lost *holdfast.LostError
	switch _, err := l.current(); {
	case errors.As(err, &lost) && lost.Reason == holdfast.ReasonReleased:
		return nil
	case err != nil:
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return errors.Join(l.readRejection, l.acquireRejection)
}

// recordOutcome keeps a rejection for Err. The campaign continues, because an operator can still grant a permission.
func (l *Lock) recordOutcome(rejection *error, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	var rejected *holdfast.RejectedError
	switch {
	case err == nil || errors.Is(err, holdfast.ErrLockHeld):
		*rejection = nil
	case errors.As(err, &rejected) && !errors.Is(err, holdfast.ErrOverloaded):
		*rejection = err
	}
}

// current returns the lock of the term, nil before the term, or an error after it.
func (l *Lock) current() (*holdfast.Lock, error) {
	l.mu.Lock()
	held := l.held
	l.mu.Unlock()
	if held != nil && held.Err() != nil {
		l.end(held.Err())
	}
	return held, context.Cause(l.term)
}

// Get returns the current leader. The leader answers without a request, because client-go calls Get before it stops
// leading, and an unreachable cluster must not delay that.
func (l *Lock) Get(ctx context.Context) (*resourcelock.LeaderElectionRecord, []byte, error) {
	identity := l.config.Identity
	held, err := l.current()
	if err == nil && held == nil {
		identity, err = l.otherLeader(ctx)
	}
	if err != nil {
		return nil, nil, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	// client-go takes an unchanged record for an expired one. Only the cluster decides that, so every record differs.
	l.reads++
	record := &resourcelock.LeaderElectionRecord{HolderIdentity: identity, LeaseDurationSeconds: l.leaseSeconds()}
	return record, []byte(strconv.Itoa(l.reads)), nil
}

func (l *Lock) otherLeader(ctx context.Context) (identity string, err error) {
	leader, err := l.client.Leader(ctx, l.config.Name)
	l.recordOutcome(&l.readRejection, err)
	switch {
	case err != nil:
		return "", err
	case leader == nil || l.Err() != nil:
		// client-go then tries to acquire the lock, which also shows whether a rejection still applies.
		return "", apierrors.NewNotFound(resource, l.config.Name)
	case leader.Value == "" || leader.Value == l.config.Identity:
		// A restarted pod keeps its name, but must wait for the lock of its predecessor like any other candidate.
		return fmt.Sprintf("%s (token %d)", leader.Label, leader.Token), nil
	default:
		return leader.Value, nil
	}
}

func (l *Lock) leaseSeconds() int { return int(l.config.LeaseDuration / time.Second) }

// Create tries to acquire the lock.
func (l *Lock) Create(ctx context.Context, record resourcelock.LeaderElectionRecord) error {
	return l.Update(ctx, record)
}

// Update acquires or renews the lock, or releases it if the record has no holder.
func (l *Lock) Update(ctx context.Context, record resourcelock.LeaderElectionRecord) error {
	held, err := l.current()
	switch {
	case err != nil:
		return err
	case record.HolderIdentity == "":
		return l.release(ctx, held)
	case record.LeaseDurationSeconds != l.leaseSeconds():
		err = fmt.Errorf(
			"holdfast: the elector's LeaseDuration is %d s, but the lock's is %v",
			record.LeaseDurationSeconds, l.config.LeaseDuration,
		)
		l.end(err) // No retry can succeed.
		return err
	case held == nil:
		return l.acquire(ctx)
	}
	return l.renew(ctx, held)
}

func (l *Lock) acquire(ctx context.Context) error {
	// With a progress timeout, the lock expires after the elector has stopped, even if the process keeps running.
	held, err := l.client.TryAcquire(ctx, l.config.Name, holdfast.WithValue(l.config.Identity),
		holdfast.WithTTL(l.config.LeaseDuration), holdfast.WithProgress(l.config.RenewDeadline))
	l.recordOutcome(&l.acquireRejection, err)
	if errors.Is(err, holdfast.ErrLockHeld) {
		return apierrors.NewConflict(resource, l.config.Name, err)
	} else if err != nil {
		return err
	}
	if err := l.renew(ctx, held); err != nil {
		_ = held.Release(ctx) // The term has not begun. If the release fails, the lock expires.
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.held = held
	context.AfterFunc(held.Context(), func() { l.end(held.Err()) })
	return nil
}

func (l *Lock) renew(ctx context.Context, held *holdfast.Lock) error {
	held.Beat()
	if err := held.Renew(ctx); err != nil {
		return err
	}
	if left := held.Remaining(); left < l.config.leadsFor() {
		return fmt.Errorf("holdfast: the lease ends in %v, before RenewDeadline plus RetryPeriod", left)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.updatedAt = time.Now()
	return nil
}

// release implements ReleaseOnCancel. client-go also releases after it has missed RenewDeadline, and stops the leader's
// work only afterward. In that case the lock is left to expire, so that the work ends first.
func (l *Lock) release(ctx context.Context, held *holdfast.Lock) error {
	l.mu.Lock()
	hasMissedDeadline := time.Since(l.updatedAt) >= l.config.RenewDeadline
	l.mu.Unlock()
	switch {
	case held == nil:
		return nil
	case hasMissedDeadline:
		l.end(errRenewDeadline)
		return errRenewDeadline
	}
	return held.Release(ctx)
}

// RecordEvent does nothing, because there is no Kubernetes object for an event to refer to.
func (l *Lock) RecordEvent(string) {}

// Identity returns [Config.Identity].
func (l *Lock) Identity() string { return l.config.Identity }

// Describe returns the name of the lock, for client-go's log.
func (l *Lock) Describe() string { return "holdfast:" + l.config.Name }
