package holdfast

import "time"

const (
	maxLogDelay        = 50 * time.Millisecond
	maxBlockedLogCalls = 16
)

// nonBlocking isolates the client from Config.Logf, which may write to a full pipe or an unreachable server. The result
// waits for it only briefly, and drops messages while too many calls are blocked.
func nonBlocking(logf func(string, ...any)) func(string, ...any) {
	calls := make(limiter, maxBlockedLogCalls)
	return func(format string, args ...any) {
		select {
		case calls <- struct{}{}:
		default:
			return
		}
		done := make(chan struct{})
		go func() {
			defer func() { <-calls; close(done) }()
			logf(format, args...)
		}()
		timer := time.NewTimer(maxLogDelay)
		defer timer.Stop()
		select {
		case <-done:
		case <-timer.C:
		}
	}
}
