//go:build !linux

package holdfast

import "time"

func leaseClock() time.Duration { return portableClock.now() }
