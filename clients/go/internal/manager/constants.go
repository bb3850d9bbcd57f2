package manager

// Never stands for an unlimited duration. All quantities are integers, so that every language computes the same results.
const Never int64 = 1_000_000_000_000

// The specification explains each constant.
const (
	busyTickMillis          = 50
	tickMillis              = 100
	quietTickMillis         = 500
	activityMillis          = 500
	busyMillis              = 4_000
	activityMillisMax       = 10_000
	busyTimeoutMillis       = 100
	timeoutMillis           = 500
	timeoutMillisMax        = 4_000
	renewalMillisMax        = 15_000
	bulkRenewals            = 16
	timeoutHalfLifeMillis   = 10_000
	httpWaitMillis          = 5
	failingMillis           = 1_000
	confirmWaitMillis       = 500
	pingMillis              = 1_000
	waitPingMillisMax       = 4_500
	pingSpacing             = 16
	silentMillisMax         = 10_000
	spareIdleMillis         = 20_000
	idleMillis              = 60_000
	dialMillisMax           = 20_000
	dialsMax                = 8
	secondDialMillis        = 250
	thirdDialMillis         = 4_000
	laterDialMillis         = 10_000
	quickDialsMax           = 5
	waiterDials             = 9
	connectMillis           = 100
	sessionConnectMillisMax = 1_000
	connectMillisMax        = 2_000
	replaceMillis           = 500
	extraDials              = 5
	httpReplaceMillis       = 3_000
	repeatMillis            = 300_000
	followMillis            = 5_000
	leaderMillis            = 10_000
	busyLeaderMillis        = 100
	searchMillis            = 1_000
	searchSpreadMillisMax   = 10_000
	backoffMillisMax        = 60_000
	backoffResetMillis      = 15_000
	stableMillis            = 1_000
	fallbackMillis          = 2_000
	httpMillisMax           = 120_000
)

func clamp(value, low, high int64) int64 { return max(low, min(value, high)) }

func choose(condition bool, then, otherwise int64) int64 {
	if condition {
		return then
	}
	return otherwise
}

func filter[T any](items []T, keep func(T) bool) (kept []T) {
	for _, item := range items {
		if keep(item) {
			kept = append(kept, item)
		}
	}
	return kept
}
