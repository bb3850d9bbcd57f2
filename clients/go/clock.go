package holdfast

import (
	"math"
	"sync"
	"time"
)

// A clock returns the time since an arbitrary, fixed instant. All deadlines in this package are readings of one clock.
type clock func() time.Duration

// forever is later than any reading of a clock, and leaves room for additions.
const forever = time.Duration(math.MaxInt64 / 4)

var processStart = time.Now()

func monotonicClock() time.Duration { return time.Since(processStart) }

const (
	minClockJump        = 50 * time.Millisecond
	maxClockReadingTime = 10 * time.Millisecond
)

// A jumpClock is a monotonic clock that also counts a suspend, after which the wall clock has jumped ahead. It cannot
// tell a suspend from an adjustment of the wall clock, so every forward jump counts. That can only shorten a lease.
type jumpClock struct {
	monotonic, wall clock // Both start at 0.

	mu              sync.Mutex
	skew, suspended time.Duration
}

var portableClock = &jumpClock{
	monotonic: monotonicClock,
	wall:      func() time.Duration { return time.Since(processStart.Round(0)) },
}

func (c *jumpClock) now() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	for {
		before, wall, now := c.monotonic(), c.wall(), c.monotonic()
		if now-before > maxClockReadingTime {
			continue // A pause between the readings would look like a jump.
		}
		if jump := wall - now - c.skew; jump.Abs() >= minClockJump {
			c.skew, c.suspended = c.skew+jump, c.suspended+max(jump, 0)
		}
		return now + c.suspended
	}
}

// millis rounds up, so that a short duration does not become 0, which the API treats as absent.
func millis(d time.Duration) int64 { return (d + time.Millisecond - 1).Milliseconds() }

func stopTimer(timer *time.Timer) {
	if timer != nil {
		timer.Stop()
	}
}
