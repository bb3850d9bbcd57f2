package holdfast

import (
	"sync"
	"sync/atomic"
	"time"
)

const (
	minHedgeDelay = 100 * time.Millisecond
	maxHedgeDelay = time.Second
	hedgeHalfLife = 5 * time.Second
)

// attemptTimeout is how long a request waits for a node at most, before it also tries the next. A renewal can try three
// nodes in time.
func attemptTimeout(ttl time.Duration) time.Duration {
	return latest(earliest(ttl/6, maxHedgeDelay), minHedgeDelay)
}

// A throttle admits one event per interval.
type throttle struct{ nextAt atomic.Int64 }

func (t *throttle) admits(interval time.Duration) bool {
	nextAt, now := t.nextAt.Load(), monotonicClock()
	return int64(now) >= nextAt && t.nextAt.CompareAndSwap(nextAt, int64(now+interval))
}

// A hedger decides when a request is overdue, and is also sent to the next node. Each hedge doubles the delay for all
// requests of the client, which limits the extra load and the changes of node when all nodes are slow.
type hedger struct {
	mu       sync.Mutex
	delay    time.Duration // As of hedgedAt.
	hedgedAt time.Time
}

// admit returns 0 if a request that was sent at this time may be hedged now, and otherwise how much longer it must wait.
func (h *hedger) admit(sentAt, now time.Time) time.Duration {
	h.mu.Lock()
	defer h.mu.Unlock()
	delay := latest(h.delay>>latest(now.Sub(h.hedgedAt)/hedgeHalfLife, 0), minHedgeDelay)
	if left := delay - now.Sub(sentAt); left > 0 {
		return left
	}
	h.delay, h.hedgedAt = earliest(2*delay, 2*maxHedgeDelay), now
	return 0
}
