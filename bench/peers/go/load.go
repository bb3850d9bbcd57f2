// The load generator for Holdfast's Go package. Package.ts describes its input and output.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"holdfast"
	"holdfast/bench/peers/openloop"
)

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// cycle acquires and releases a lock, and returns the latency of the acquire.
func cycle(client *holdfast.Client, name string) time.Duration {
	start := time.Now()
	lock, err := client.Acquire(context.Background(), name)
	must(err)
	latency := time.Since(start)
	must(lock.Release(context.Background()))
	return latency
}

func concurrently(count int, work func(index int)) {
	var group sync.WaitGroup
	for index := range count {
		group.Go(func() { work(index) })
	}
	group.Wait()
}

func closedLoop(clients []*holdfast.Client, workers int, isHot bool, from, until time.Time) []time.Duration {
	latencies := make([][]time.Duration, workers)
	concurrently(workers, func(worker int) {
		name := fmt.Sprint("bench/", worker)
		if isHot {
			name = "bench/hot"
		}
		for time.Now().Before(until) {
			latency := cycle(clients[worker%len(clients)], name)
			if end := time.Now(); end.After(from) && end.Before(until) {
				latencies[worker] = append(latencies[worker], latency)
			}
		}
	})
	return slices.Concat(latencies...)
}

func run(nodes []string, workers, connections int, seconds float64, load string) map[string]float64 {
	clients := make([]*holdfast.Client, connections)
	for index := range clients {
		client, err := holdfast.New(holdfast.Config{Nodes: nodes})
		must(err)
		cycle(client, fmt.Sprint("bench/", index)) // Connects before the measurement.
		clients[index] = client
	}
	defer concurrently(connections, func(index int) { must(clients[index].Close(context.Background())) })
	from := time.Now().Add(time.Second + time.Duration(connections)*20*time.Millisecond) // See warmUpMillis.
	until := from.Add(time.Duration(seconds * float64(time.Second)))
	var sorted []time.Duration
	if rate, err := strconv.ParseFloat(load, 64); err == nil {
		sorted = openloop.Run(rate, connections, from, until, func(client int, name string) func() {
			lock, err := clients[client].Acquire(context.Background(), name)
			must(err)
			return func() { must(lock.Release(context.Background())) }
		})
	} else {
		sorted = closedLoop(clients, workers, load == "hot", from, until)
	}
	slices.Sort(sorted)
	millis := func(quantile float64) float64 {
		if len(sorted) == 0 {
			return 0
		}
		return sorted[int(quantile*float64(len(sorted)-1))].Seconds() * 1000
	}
	return map[string]float64{
		"perSecond": float64(len(sorted)) / seconds, "p50Ms": millis(0.5), "p99Ms": millis(0.99), "p999Ms": millis(0.999),
	}
}

func main() {
	nodes := strings.Split(os.Args[1], ",")
	fmt.Println("ready")
	for {
		var workers, connections int
		var seconds float64
		var load string
		if _, err := fmt.Scanln(&workers, &connections, &seconds, &load); err != nil {
			return
		}
		must(json.NewEncoder(os.Stdout).Encode(run(nodes, workers, connections, seconds, load)))
	}
}
