package holdfast

import (
	"context"
	"time"
)

// A Lock is a lock that was granted. It is renewed in the background until it is released or lost.
type Lock struct {
	session   *session
	ctx       context.Context
	token     int64
	keepUntil time.Duration // When the minimum hold (WithAtLeast) ends.
	block     blockState
	isInner   bool // Whether the block has reentered the lock.
}

// A Notice is a request to release a lock.
type Notice struct {
	By       string    // The operator or client that revokes the lock.
	Reason   string    // May be empty.
	Deadline time.Time // When the lock will be lost.
}

// A Holder is a current holder of a lock.
type Holder struct {
	Label string
	Token int64
	Value string
}

// Name returns the name of the lock.
func (l *Lock) Name() string { return l.session.claim.name }

// Token returns the fencing token. Later grants have greater tokens.
func (l *Lock) Token() int64 { return l.token }

// Context returns a context that is canceled when the lock is lost or released. It has the values of the context that
// was passed to Acquire, but not its deadline or cancellation. Its context.Cause is the [*LostError].
// For the lock of a [Work], calls under this context are nested in that work, as they are under the work's own context.
func (l *Lock) Context() context.Context { return l.ctx }

// Err returns nil while the lock is held, and a [*LostError] afterward. It only reads the clock, so it is cheap enough
// to call before every step.
func (l *Lock) Err() error {
	if _, loss := l.session.holderStatus(); loss != nil {
		return loss
	}
	return nil
}

// Remaining returns the time until the lock is lost, if no further renewal succeeds.
func (l *Lock) Remaining() time.Duration {
	left, _ := l.session.holderStatus()
	return left
}

// Beat reports that the work has made progress. See [WithProgress].
func (l *Lock) Beat() { l.session.beat() }

// Renew sends a renewal now and waits for it. It returns nil only if the cluster has confirmed this renewal and the lock
// is still held. The client renews in the background, so only a program that needs this confirmation has to call it.
func (l *Lock) Renew(ctx context.Context) error {
	err := l.Err()
	if err == nil {
		err = l.session.renew(ctx)
	}
	if lost := l.Err(); lost != nil {
		return lost
	}
	return err
}

// Revoked returns a channel that is closed when a revocation notice arrives. The lock is still held, but the holder
// should finish its current step and release it.
func (l *Lock) Revoked() <-chan struct{} { return l.session.noticed }

// Notice returns the revocation notice, if one has arrived.
func (l *Lock) Notice() (Notice, bool) {
	if !isClosed(l.session.noticed) {
		return Notice{}, false
	}
	return *l.session.notice, true
}

// Release declares that the work has ended, and releases the lock. With [WithAtLeast], the cluster keeps the lock for
// the rest of that time. Call Release even after a loss; calling it again is harmless.
//
// It waits for the cluster for up to 5 seconds or until ctx ends, and then keeps trying in the background. An error
// means only that the lock may stay taken until its TTL ends.
//
// If other blocks share the lock through [WithReentrant], Release returns at once, and takes effect after they end.
func (l *Lock) Release(ctx context.Context) error { return l.release(ctx, false) }

// ReleaseNow is like Release, but ignores [WithAtLeast], so that another host can retry a job that has failed or was
// aborted. A [Work] can call it as its last step.
func (l *Lock) ReleaseNow(ctx context.Context) error { return l.release(ctx, true) }

func (l *Lock) release(ctx context.Context, skipsMinimumHold bool) error {
	if !l.requestRelease(skipsMinimumHold) {
		return nil
	}
	return l.session.awaitEnd(ctx)
}
