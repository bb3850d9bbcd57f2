// The load generator for etcd, which uses concurrency.Mutex. See Load.ts for the load and the protocol.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.uber.org/zap"
)

var load struct {
	Addresses        []string
	HolderTTLSeconds []int
	Clients          int
	IntervalMillis   int
	WarmUpMillis     int
	HealthyMillis    int
}

type holder struct {
	ttlSeconds int
	session    *concurrency.Session
	key        string
}

type acquire struct {
	client               int
	startedAt, grantedAt time.Time
}

var (
	acquires     []*acquire
	acquiresLock sync.Mutex
)

func must(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func millis(count int) time.Duration { return time.Duration(count) * time.Millisecond }

// newSession opens a client that balances its requests over all nodes. Keep-alive pings let it leave a silent node;
// the interval is the shortest that gRPC allows.
func newSession(options ...concurrency.SessionOption) *concurrency.Session {
	quiet := zap.NewProductionConfig()
	quiet.Level.SetLevel(zap.FatalLevel)
	client, err := clientv3.New(clientv3.Config{
		Endpoints:            load.Addresses,
		DialKeepAliveTime:    10 * time.Second,
		DialKeepAliveTimeout: 3 * time.Second,
		LogConfig:            &quiet,
	})
	must(err)
	session, err := concurrency.NewSession(client, options...)
	must(err)
	return session
}

func hold(number, ttlSeconds int) holder {
	time.Sleep(millis(number * load.HealthyMillis / len(load.HolderTTLSeconds)))
	session := newSession(concurrency.WithTTL(ttlSeconds))
	mutex := concurrency.NewMutex(session, fmt.Sprint("held/", number))
	must(mutex.Lock(context.Background()))
	return holder{ttlSeconds, session, mutex.Key()}
}

// isLost also reads the key, because a client learns of a revoked lease only at its next renewal.
func (h holder) isLost() bool {
	select {
	case <-h.session.Done():
		return true
	default:
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		response, err := h.session.Client().Get(ctx, h.key)
		return err == nil && response.Count == 0
	}
}

func cycle(session *concurrency.Session, client int) {
	record := &acquire{client: client, startedAt: time.Now()}
	acquiresLock.Lock()
	acquires = append(acquires, record)
	mutex := concurrency.NewMutex(session, fmt.Sprint("work/", len(acquires)))
	acquiresLock.Unlock()
	if mutex.Lock(context.Background()) != nil {
		return
	}
	acquiresLock.Lock()
	record.grantedAt = time.Now()
	acquiresLock.Unlock()
	_ = mutex.Unlock(context.Background())
}

func work(client int, from time.Time) {
	session := newSession()
	for time.Now().Before(from) {
		mutex := concurrency.NewMutex(session, fmt.Sprint("warm-up/", client))
		must(mutex.Lock(context.Background()))
		must(mutex.Unlock(context.Background()))
	}
	time.Sleep(millis(client * load.IntervalMillis / load.Clients))
	for range time.Tick(millis(load.IntervalMillis)) {
		go cycle(session, client)
	}
}

func each(count int, run func(at int)) {
	var group sync.WaitGroup
	for at := range count {
		group.Add(1)
		go func(at int) {
			defer group.Done()
			run(at)
		}(at)
	}
	group.Wait()
}

func report(holders []holder, zero time.Time) map[string]any {
	isLost := make([]bool, len(holders))
	each(len(holders), func(at int) { isLost[at] = holders[at].isLost() })
	lost := []int{}
	for at, h := range holders {
		if isLost[at] {
			lost = append(lost, h.ttlSeconds)
		}
	}
	since := func(at time.Time) any {
		if at.IsZero() {
			return nil
		}
		return at.Sub(zero).Seconds() * 1000
	}
	acquiresLock.Lock()
	defer acquiresLock.Unlock()
	records := make([]map[string]any, len(acquires))
	for at, a := range acquires {
		records[at] = map[string]any{"client": a.client, "startedAt": since(a.startedAt), "grantedAt": since(a.grantedAt)}
	}
	return map[string]any{"lostTtlSeconds": lost, "acquires": records}
}

func main() {
	must(json.Unmarshal([]byte(os.Args[1]), &load))
	start := time.Now()
	for client := 0; client < load.Clients; client++ {
		go work(client, start.Add(millis(load.WarmUpMillis)))
	}
	holders := make([]holder, len(load.HolderTTLSeconds))
	each(len(holders), func(at int) { holders[at] = hold(at, load.HolderTTLSeconds[at]) })
	time.Sleep(time.Until(start.Add(millis(load.HealthyMillis))))
	fmt.Println("ready")
	var faultAt time.Time
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		if lines.Text() == "report" {
			must(json.NewEncoder(os.Stdout).Encode(report(holders, faultAt)))
		} else {
			faultAt = time.Now()
			fmt.Println("ok")
		}
	}
}
