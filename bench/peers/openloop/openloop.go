// Package openloop generates the load of a service far below saturation. Locks with new names arrive at random times,
// however long the earlier ones take, and each is held briefly.
package openloop

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"time"
)

const holdTime = 20 * time.Millisecond

// An Acquire takes a free lock with one of the clients, and returns the function that releases it.
type Acquire func(client int, name string) (release func())

// arrivalTimes returns a Poisson process with exactly the expected number of arrivals, so that every system gets the
// same amount of work.
func arrivalTimes(perSecond float64, until time.Time) []time.Time {
	now := time.Now()
	times := make([]time.Time, int(math.Round(perSecond*until.Sub(now).Seconds())))
	for index := range times {
		times[index] = now.Add(rand.N(until.Sub(now)))
	}
	slices.SortFunc(times, time.Time.Compare)
	return times
}

// Run returns the latencies of the acquires that began between from and until.
func Run(perSecond float64, clients int, from, until time.Time, acquire Acquire) []time.Duration {
	var (
		group     sync.WaitGroup
		mu        sync.Mutex
		latencies []time.Duration
	)
	for _, at := range arrivalTimes(perSecond, until) {
		time.Sleep(time.Until(at))
		group.Go(func() {
			start := time.Now()
			release := acquire(rand.IntN(clients), fmt.Sprint("bench/", rand.Uint64()))
			if latency := time.Since(start); start.After(from) {
				mu.Lock()
				latencies = append(latencies, latency)
				mu.Unlock()
			}
			time.Sleep(holdTime)
			release()
		})
	}
	group.Wait()
	time.Sleep(time.Until(until))
	return latencies
}
