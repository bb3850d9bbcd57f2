// A load generator that locks and unlocks etcd's concurrency.Mutex, equivalent to the Holdfast workload.
// With -txn, a lock is one leased key that a transaction creates if absent and another deletes if owned, which is the
// cheapest possible lock. Prints the results as JSON.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"sort"
	"strings"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"

	"holdfast/bench/peers/openloop"
)

type figures struct {
	PerSecond float64 `json:"perSecond"`
	P50       float64 `json:"p50Ms"`
	P99       float64 `json:"p99Ms"`
	P999      float64 `json:"p999Ms"`
}

func must(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func ofMutex(session *concurrency.Session, name string) (lock, unlock func() error) {
	mutex := concurrency.NewMutex(session, name)
	return func() error { return mutex.Lock(context.Background()) },
		func() error { return mutex.Unlock(context.Background()) }
}

func ofTransaction(client *clientv3.Client, session *concurrency.Session, name string) (lock, unlock func() error) {
	owner := fmt.Sprint(session.Lease())
	commit := func(if_ clientv3.Cmp, then clientv3.Op) error {
		response, err := client.Txn(context.Background()).If(if_).Then(then).Commit()
		if err == nil && !response.Succeeded {
			err = fmt.Errorf("an uncontended lock was already held")
		}
		return err
	}
	return func() error {
			free := clientv3.Compare(clientv3.CreateRevision(name), "=", 0)
			return commit(free, clientv3.OpPut(name, owner, clientv3.WithLease(session.Lease())))
		}, func() error {
			return commit(clientv3.Compare(clientv3.Value(name), "=", owner), clientv3.OpDelete(name))
		}
}

// openLoop gives each client one session, which it keeps alive.
func openLoop(clients []*clientv3.Client, rate float64, from, until time.Time) (millis []float64) {
	sessions := make([]*concurrency.Session, len(clients))
	for at, client := range clients {
		session, err := concurrency.NewSession(client)
		must(err)
		defer session.Close()
		sessions[at] = session
	}
	latencies := openloop.Run(rate, len(clients), from, until, func(client int, name string) func() {
		lock, unlock := ofMutex(sessions[client], name)
		must(lock())
		return func() { must(unlock()) }
	})
	for _, latency := range latencies {
		millis = append(millis, latency.Seconds()*1000)
	}
	return millis
}

func main() {
	endpoints := flag.String("endpoints", "", "comma-separated host:port addresses")
	workers := flag.Int("workers", 32, "number of concurrent workers")
	connections := flag.Int("connections", 1, "number of clients, each with one connection")
	seconds := flag.Float64("seconds", 5, "measured duration, after the warm-up")
	hot := flag.Bool("hot", false, "all workers contend for one lock")
	txn := flag.Bool("txn", false, "use plain transactions instead of the mutex")
	rate := flag.Float64("rate", 0, "arrivals per second in an open loop, instead of the workers")
	flag.Parse()
	// A client with several endpoints would connect to all of them, so each client gets one.
	addresses := strings.Split(*endpoints, ",")
	clients := make([]*clientv3.Client, *connections)
	for at := range clients {
		client, err := clientv3.New(clientv3.Config{
			Endpoints:   []string{addresses[at%len(addresses)]},
			DialTimeout: 5 * time.Second,
		})
		must(err)
		clients[at] = client
	}
	from := time.Now().Add(time.Second + time.Duration(*connections)*20*time.Millisecond) // See warmUpMillis.
	until := from.Add(time.Duration(*seconds * float64(time.Second)))
	all := make([][]float64, *workers)
	var group sync.WaitGroup
	for worker := 0; worker < *workers; worker++ {
		group.Add(1)
		go func(worker int) {
			defer group.Done()
			client := clients[worker%len(clients)]
			// A session is a lease: workers that compete need one each.
			session, err := concurrency.NewSession(client)
			must(err)
			defer session.Close()
			name := fmt.Sprintf("bench/%d", worker)
			if *hot {
				name = "bench/hot"
			}
			for time.Now().Before(until) {
				lock, unlock := ofMutex(session, name)
				if *txn {
					lock, unlock = ofTransaction(client, session, name)
				}
				start := time.Now()
				must(lock())
				took := time.Since(start)
				must(unlock())
				if end := time.Now(); end.After(from) && end.Before(until) {
					all[worker] = append(all[worker], took.Seconds()*1000)
				}
			}
		}(worker)
	}
	group.Wait()
	var millis []float64
	if *rate > 0 {
		millis = openLoop(clients, *rate, from, until)
	}
	for _, some := range all {
		millis = append(millis, some...)
	}
	sort.Float64s(millis)
	rank := func(share float64) float64 {
		if len(millis) == 0 {
			return 0
		}
		return millis[int(share*float64(len(millis)-1))]
	}
	must(json.NewEncoder(os.Stdout).Encode(figures{
		float64(len(millis)) / *seconds, rank(0.5), rank(0.99), rank(0.999),
	}))
}
