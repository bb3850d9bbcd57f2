package holdfast

import (
	"sync"
	"time"
)

const (
	resendInterval = 5 * time.Millisecond
	resendBurst    = 16
)

// A pacer limits the rate at which a client resends long polls. Each needs a connection, so resending all of them at
// once would overload the next node and cause another failover.
type pacer struct {
	mu       sync.Mutex
	lastTurn time.Time
}

// reserve returns how long the caller must wait for its turn, but no more than limit.
func (p *pacer) reserve(now time.Time, limit time.Duration) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	delay := latest(p.lastTurn.Sub(now), -resendBurst*resendInterval) + resendInterval
	if delay > limit {
		return limit
	}
	p.lastTurn = now.Add(delay)
	return delay
}
