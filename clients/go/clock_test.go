package holdfast

import (
	"testing"
	"time"
)

func TestJumpClockCountsOnlyForwardJumpsOfTheWallClock(t *testing.T) {
	var monotonic, wall, want time.Duration
	c := &jumpClock{monotonic: func() time.Duration { return monotonic }, wall: func() time.Duration { return wall }}
	for _, step := range []struct {
		name                    string
		monotonic, wall, counts time.Duration
	}{
		{"ordinary second", time.Second, time.Second, time.Second},
		{"suspend", 0, time.Minute, time.Minute},
		{"wall clock set back", time.Second, -time.Hour, time.Second},
		{"suspend after that", 0, time.Minute, time.Minute},
		{"jitter", 0, minClockJump - 1, 0},
		{"accumulated jitter", 0, 1, minClockJump},
	} {
		monotonic, wall, want = monotonic+step.monotonic, wall+step.wall, want+step.counts
		wantEqual(t, step.name, c.now(), want)
	}
}

func TestJumpClockDoesNotCountAPauseBetweenItsReadingsTwice(t *testing.T) {
	now, pause := time.Duration(0), time.Second
	c := &jumpClock{monotonic: func() time.Duration { return now }, wall: func() time.Duration {
		defer func() { now, pause = now+pause, 0 }()
		return now
	}}
	wantEqual(t, "first reading", c.now(), time.Second)
	wantEqual(t, "second reading", c.now(), time.Second)
}
