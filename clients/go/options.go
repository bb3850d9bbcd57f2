package holdfast

import (
	"fmt"
	"time"
	"unicode/utf8"
)

const (
	// After waiting this long, an acquire reports the caller's locks for deadlock detection. Most waits are shorter.
	deadlockCheckAfter = time.Second
	maxHolding         = 64

	// Every node accepts a wait of maxStreamWait. A longer wait is sent again early enough to outlast an outage.
	maxStreamWait, waitResendMillis = time.Hour, 1_800_000
	longPollMillis                  = 30_000
)

// An Option changes how a lock is acquired.
type Option func(*claim)

// A claim is a request for a lock.
type claim struct {
	name, value, runKey           string
	ttl, wait, lockDelay, atLeast time.Duration
	maxHold, progress             time.Duration
	holding                       lockSet
	hasHolding, hasWait           bool // Whether an option replaces the default.
	shared, reentrant             bool
	permits, take                 int
	ticket                        ticket
}

// WithTTL sets how long the lock stays held after its holder crashes. The default is [Config.TTL].
func WithTTL(ttl time.Duration) Option { return func(c *claim) { c.ttl = ttl } }

// WithWait limits the wait, which then fails with [ErrWaitTimeout]. A limit of 0 fails with [ErrLockHeld] at once.
// By default, only the context limits the wait, as it does with a limit of math.MaxInt64. See also [WithAtLeast].
func WithWait(limit time.Duration) Option {
	return func(c *claim) { c.wait, c.hasWait = min(limit, forever), true }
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
// It limits how often a job starts; to run a job once, use [Client.Once].
// A hold above [WithMaxHold] or the cluster's longest TTL fails with [ErrInvalidRequest], before the lock is requested.
//
// The default wait is then 0, because a host that waited would repeat the job. [Client.Lead] and semaphores still wait.
func WithAtLeast(d time.Duration) Option { return func(c *claim) { c.atLeast = min(d, forever) } }

// WithMaxHold limits how long the lock can be held, regardless of renewals. The lock is lost after 90% of the limit,
// with [ReasonMaxHold].
func WithMaxHold(limit time.Duration) Option {
	return func(c *claim) { c.maxHold = min(limit, forever) }
}

// WithProgress renews the lock only while the work calls [Lock.Beat] at least this often. If the work hangs, the lock
// is lost within this interval plus the TTL, with [ReasonNoProgress].
func WithProgress(interval time.Duration) Option {
	return func(c *claim) { c.progress = min(interval, forever) }
}

// WithHolding names the locks that the caller holds until this acquire returns, for deadlock detection. The default is
// the locks of the enclosing calls of [Client.Do], [Client.DoAll] and [Client.Lead]. Pass no locks in a goroutine that
// the enclosing work does not wait for.
func WithHolding(locks ...*Lock) Option {
	return func(c *claim) { c.holding, c.hasHolding = locks, true }
}

// WithReentrant lets [Client.Do] enter a lock that an enclosing block already holds. A block is a call of Do,
// [Client.DoAll] or [Client.Lead] on the same client. It encloses the calls that use the context of its work, or of its
// lock, until that work returns.
//
// If such a block holds the lock exclusively, or both are shared, the work runs at once, with the same token and no
// request. Otherwise, Do acquires the lock as usual. The lock is released when all its blocks have ended, and a loss
// cancels the contexts of all. If the enclosing block has lost or released the lock, Do fails with a [*LostError].
//
// Goroutines that share the context all enter, so the lock does not exclude them from each other.
//
// Only Do accepts this option, and not together with [WithPermits], [WithAtLeast], [WithProgress], [WithMaxHold] or
// [WithLockDelay]. The permit of a semaphore is never reentered.
func WithReentrant() Option { return func(c *claim) { c.reentrant = true } }

// covers reports whether a grant for c also satisfies another claim to the same lock.
func (c *claim) covers(inner *claim) bool {
	return c.permits == 1 && inner.permits == 1 && (inner.shared || !c.shared)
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
	case 0 < c.maxHold && c.maxHold < c.atLeast:
		detail = fmt.Sprintf("the minimum hold (%v) exceeds the maximum hold (%v)", c.atLeast, c.maxHold)
	case c.permits < 1 || c.take < 1:
		detail = "the number of permits must be at least 1"
	case c.reentrant && (c.permits > 1 || c.take > 1 || c.atLeast > 0 ||
		c.progress > 0 || c.maxHold > 0 || c.lockDelay > 0):
		detail = "WithReentrant cannot be combined with WithPermits, WithTake, WithAtLeast, WithProgress, WithMaxHold " +
			"or WithLockDelay"
	default:
		return nil
	}
	return invalidRequest(detail)
}

func misplacedReentrant() error { return invalidRequest("WithReentrant applies only to Do") }

// holdMargin is how long before the end of the maximum hold the lock counts as lost.
func (c *claim) holdMargin() time.Duration { return c.maxHold - usable(c.maxHold) }

// pollInterval is the length of one long poll. If a grant's response is lost, the lock is idle until the next poll.
// A crashed holder costs as much time.
func (c *claim) pollInterval() time.Duration {
	return min(max(c.ttl, time.Second), longPollMillis*time.Millisecond)
}

// A lockRequest is the body of an acquire or a release.
type lockRequest struct {
	Name        string   `json:"name"`
	Session     string   `json:"session"`
	Seq         int64    `json:"seq,omitempty"`
	SeqDone     int64    `json:"seqDone,omitempty"`
	Token       int64    `json:"token,omitempty"`
	RunKey      string   `json:"runKey,omitempty"`
	Complete    bool     `json:"complete,omitempty"`
	Value       string   `json:"value,omitempty"`
	Mode        string   `json:"mode,omitempty"`
	Permits     int      `json:"permits,omitempty"`
	Take        int      `json:"take,omitempty"`
	LockDelayMs int64    `json:"lockDelayMs,omitempty"`
	MaxHoldMs   int64    `json:"maxHoldMs,omitempty"`
	WaitMs      int64    `json:"waitMs,omitempty"`
	PollMs      int64    `json:"pollMs,omitempty"`
	Holding     []fields `json:"holding,omitempty"`
}

// request completes the next acquire request, given the time waited so far and the time left until the wait limit.
func (c *claim) request(body *lockRequest, waited, left time.Duration, isStreamed bool) request {
	body.Value, body.Permits, body.RunKey = c.value, c.permits, c.runKey
	body.LockDelayMs, body.MaxHoldMs = millis(c.lockDelay), millis(c.maxHold)
	if c.shared {
		body.Mode = "shared"
	}
	if c.take > 1 {
		body.Take = c.take
	}
	poll := c.pollInterval()
	if len(body.Holding) > 0 && waited < deadlockCheckAfter {
		body.Holding, poll = nil, deadlockCheckAfter // Nodes reject a shorter poll.
	} else if isStreamed {
		poll = waitResendMillis * time.Millisecond
	}
	req := request{method: opAcquire, body: body}
	switch {
	case c.wait == 0:
	case left <= poll:
		req.blocks = max(left, time.Millisecond)
		body.WaitMs = millis(req.blocks)
	case isStreamed:
		req.blocks, req.resumes, body.WaitMs = poll, true, millis(min(left, maxStreamWait))
	default:
		req.blocks, body.WaitMs, body.PollMs = poll, millis(forever), millis(poll)
	}
	return req
}
