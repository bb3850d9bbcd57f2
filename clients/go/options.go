package holdfast

import (
	"time"
	"unicode/utf8"
)

const (
	// After waiting this long, an acquire reports the caller's locks for deadlock detection. Most waits are shorter.
	deadlockCheckAfter = time.Second
	maxHolding         = 64
)

// An Option changes how a lock is acquired.
type Option func(*claim)

// A claim is a request for a lock.
type claim struct {
	name, value                   string
	ttl, wait, lockDelay, atLeast time.Duration
	maxHold, progress             time.Duration
	holding                       lockSet
	hasHolding                    bool // Whether holding replaces the enclosing locks.
	shared                        bool
	permits, take                 int
}

// WithTTL sets how long the lock stays held after its holder crashes. The default is [Config.TTL].
func WithTTL(ttl time.Duration) Option { return func(c *claim) { c.ttl = ttl } }

// WithWait limits the wait, which then fails with [ErrWaitTimeout]. A limit of 0 fails with [ErrLockHeld] at once.
// By default, only the context limits the wait.
func WithWait(limit time.Duration) Option {
	return func(c *claim) { c.wait = earliest(limit, forever) }
}

// WithShared holds the lock together with other readers.
func WithShared() Option { return func(c *claim) { c.shared = true } }

// WithPermits makes the lock a semaphore of this size. All clients must use the same size.
func WithPermits(size int) Option { return func(c *claim) { c.permits = size } }

// WithTake sets how many of a semaphore's permits to take. The default is 1.
func WithTake(permits int) Option { return func(c *claim) { c.take = permits } }

// WithValue attaches a string that other clients can read, such as the address of a leader.
func WithValue(value string) Option { return func(c *claim) { c.value = value } }

// WithLockDelay sets how long the lock stays unavailable after its lease has expired.
func WithLockDelay(delay time.Duration) Option { return func(c *claim) { c.lockDelay = delay } }

// WithAtLeast keeps the lock taken for this long after the grant, even if the holder releases it and exits sooner.
// With it, a job that is scheduled on several hosts runs only once.
func WithAtLeast(d time.Duration) Option { return func(c *claim) { c.atLeast = earliest(d, forever) } }

// WithMaxHold limits how long the lock can be held, regardless of renewals. The lock is lost after 90% of the limit,
// with [ReasonMaxHold].
func WithMaxHold(limit time.Duration) Option {
	return func(c *claim) { c.maxHold = earliest(limit, forever) }
}

// WithProgress renews the lock only while the work calls [Lock.Beat] at least this often. If the work hangs, the lock
// is lost within this interval plus the TTL, with [ReasonNoProgress].
func WithProgress(interval time.Duration) Option {
	return func(c *claim) { c.progress = earliest(interval, forever) }
}

// WithHolding names the locks that the caller holds until this acquire returns, for deadlock detection. The default is
// the locks of the enclosing calls of [Client.Do], [Client.DoAll] and [Client.Lead]. Pass no locks in a goroutine that
// the enclosing work does not wait for.
func WithHolding(locks ...*Lock) Option {
	return func(c *claim) { c.holding, c.hasHolding = locks, true }
}

// lacksUnit reports whether a duration was probably written as a plain number of seconds or milliseconds.
func lacksUnit(d time.Duration) bool { return 0 < d && d < time.Millisecond }

// validate rejects invalid values that the cluster cannot detect, because encoding would change or omit them.
func (c *claim) validate() error {
	var detail string
	switch {
	case !utf8.ValidString(c.name) || !utf8.ValidString(c.value):
		detail = "the name and the value must be valid UTF-8"
	case c.ttl <= 0:
		detail = "the TTL must be positive"
	case lacksUnit(c.ttl) || lacksUnit(c.maxHold) || lacksUnit(c.progress):
		detail = "a duration is below 1 ms: write it with a unit, such as 15 * time.Second"
	case c.wait < 0 || c.atLeast < 0 || c.lockDelay < 0 || c.maxHold < 0 || c.progress < 0:
		detail = "a duration must not be negative"
	case c.permits < 1 || c.take < 1:
		detail = "the number of permits must be at least 1"
	default:
		return nil
	}
	return invalidRequest(detail)
}

// holdMargin is how long before the end of the maximum hold the lock counts as lost.
func (c *claim) holdMargin() time.Duration { return c.maxHold - usable(c.maxHold) }

// pollInterval is the length of one long poll. If a grant's response is lost, the lock is idle until the next poll.
// A crashed holder costs as much time.
func (c *claim) pollInterval() time.Duration {
	return earliest(latest(c.ttl, time.Second), 30*time.Second)
}

// request returns the next acquire request, given the time waited so far and the time left until the wait limit.
func (c *claim) request(session string, waited, left time.Duration, holding []fields) request {
	body := fields{
		"name": c.name, "session": session, "value": c.value,
		"permits": c.permits, "lockDelayMs": millis(c.lockDelay),
	}
	if c.shared {
		body["mode"] = "shared"
	}
	if c.take > 1 {
		body["take"] = c.take
	}
	if c.maxHold > 0 {
		body["maxHoldMs"] = millis(c.maxHold)
	}
	poll := c.pollInterval()
	if len(holding) > 0 && waited < deadlockCheckAfter {
		poll = deadlockCheckAfter // Nodes reject a shorter poll.
	} else if len(holding) > 0 {
		body["holding"] = holding
	}
	switch {
	case c.wait == 0:
		left = 0
	case left > poll:
		left = poll
		body["waitMs"], body["pollMs"] = millis(forever), millis(poll)
	default:
		left = latest(left, time.Millisecond)
		body["waitMs"] = millis(left)
	}
	return request{path: "/v1/locks/acquire", body: body, succeeded: hasLease, blocks: left}
}
