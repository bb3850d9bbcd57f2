package manager

const doublingsMax = 10

// A backoff is the exponential backoff of one reason to dial.
type backoff struct {
	attempts int64
	since    int64 // When the delay began.
	jitter   int64 // From 0 to 999.
	neededAt int64
}

// update resets the backoff once its reason has been absent for a while, so that a recurring reason keeps backing off.
func (b *backoff) update(now int64, isNeeded bool, resetMillis int64) {
	if isNeeded {
		b.neededAt = now
	} else if now-b.neededAt >= resetMillis {
		b.attempts = 0
	}
}

// updateDeferred is like update, for a reason that is not urgent: the delay begins when the reason arises.
func (b *backoff) updateDeferred(now int64, isNeeded bool) {
	b.update(now, isNeeded, backoffResetMillis)
	b.since = choose(isNeeded, min(b.since, now), Never)
}

func (b *backoff) record(now, jitter int64) {
	b.attempts, b.since, b.jitter = b.attempts+1, now, jitter
}

// delay is 0 for the free attempts. Then it doubles, and jitter removes up to a third.
func (b *backoff) delay(free, firstMillis, millisMax int64) int64 {
	if b.attempts < free {
		return 0
	}
	millis := min(millisMax, firstMillis<<min(b.attempts-free, doublingsMax))
	return millis - millis*b.jitter/3_000
}
