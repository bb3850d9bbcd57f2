package holdfast

import (
	"math"
	"time"
)

// A clock returns the time since an arbitrary, fixed instant. All deadlines in this package are readings of one clock.
type clock func() time.Duration

// forever is later than any reading of a clock, and leaves room for additions.
const forever = time.Duration(math.MaxInt64 / 4)

var processStart = time.Now()

func monotonicClock() time.Duration { return time.Since(processStart) }

func earliest(a, b time.Duration) time.Duration {
	if a < b {
		return a
	}
	return b
}

func latest(a, b time.Duration) time.Duration {
	if a > b {
		return a
	}
	return b
}

// millis rounds up, so that a short duration does not become 0, which the API treats as absent.
func millis(d time.Duration) int64 { return (d + time.Millisecond - 1).Milliseconds() }

func stopTimer(timer *time.Timer) {
	if timer != nil {
		timer.Stop()
	}
}
