// Command go is the load generator for the clients that are written in Go. Generator.ts describes its argument, its
// input and its output.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"os"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"
)

type plan struct {
	Addresses []string
	Clients   int
	Prefix    string
	TTLMs     int64
}

type batch struct {
	Count, Locks                         int
	SentAt, DeadlineMs, HoldMs, RepeatMs int64
	Keeps, Pairs                         bool
}

type report struct {
	Grants    [][2]int64 `json:"grants"`
	Repeated  int        `json:"repeated"`
	Succeeded int        `json:"succeeded"`
	Failures  []string   `json:"failures"`
	Losses    []string   `json:"losses"`
}

func emptyReport() report {
	return report{Grants: [][2]int64{}, Failures: []string{}, Losses: []string{}}
}

type lock interface {
	// Context is canceled when the lock is lost.
	Context() context.Context
	Release(context.Context) error
}

// A client waits for the named lock.
type client func(ctx context.Context, name string) (lock, error)

// secondLock is the context key for the name of another lock that the call holds too.
type secondLock struct{}

var libraries = map[string]func(p plan, index int) (client, error){
	"holdfast": connectHoldfast,
	"etcd":     connectEtcd,
	"http":     connectHTTP,
	"redis":    connectRedis,
}

func millis(count int64) time.Duration { return time.Duration(count) * time.Millisecond }

type generator struct {
	prefix     string
	clients    []func() (client, error)
	calls      atomic.Int64
	inputEnded chan struct{}

	mu     sync.Mutex
	report report
}

func (g *generator) record(update func(*report)) {
	g.mu.Lock()
	defer g.mu.Unlock()
	update(&g.report)
}

func (g *generator) acquire(b batch) (lock, error) {
	index := int(g.calls.Add(1))
	name := fmt.Sprintf("%s/%d", g.prefix, index)
	if b.Locks > 0 {
		name = fmt.Sprintf("%s/contended/%d", g.prefix, rand.IntN(b.Locks))
	}
	acquire, err := g.clients[index%len(g.clients)]()
	if err != nil {
		return nil, err
	}
	ctx := context.Background()
	if b.Pairs {
		ctx = context.WithValue(ctx, secondLock{}, fmt.Sprintf("%s/second/%d", g.prefix, index))
	}
	if b.DeadlineMs == 0 {
		return acquire(ctx, name)
	}
	ctx, cancel := context.WithTimeout(ctx, millis(b.DeadlineMs))
	defer cancel()
	return acquire(ctx, name)
}

func (g *generator) call(b batch, sentAt int64) error {
	held, err := g.acquire(b)
	if err != nil {
		return err
	}
	g.record(func(r *report) { r.Grants = append(r.Grants, [2]int64{sentAt, time.Now().UnixMilli() - sentAt}) })
	if b.Keeps {
		select {
		case <-g.inputEnded:
		case <-held.Context().Done():
			g.record(func(r *report) { r.Losses = append(r.Losses, context.Cause(held.Context()).Error()) })
			return nil
		}
	} else {
		time.Sleep(millis(b.HoldMs))
	}
	if err := held.Release(context.Background()); err != nil {
		return fmt.Errorf("release: %w", err)
	}
	g.record(func(r *report) { r.Succeeded++ })
	return nil
}

func (g *generator) work(b batch) {
	for sentAt := b.SentAt; ; {
		if err := g.call(b, sentAt); err != nil {
			g.record(func(r *report) { r.Failures = append(r.Failures, err.Error()) })
		}
		if sentAt = time.Now().UnixMilli(); sentAt >= b.SentAt+b.RepeatMs {
			return
		}
		g.record(func(r *report) { r.Repeated++ })
	}
}

func (g *generator) readBatches() {
	defer close(g.inputEnded)
	for input := json.NewDecoder(os.Stdin); ; {
		var b batch
		if err := input.Decode(&b); err == io.EOF {
			return
		} else if err != nil {
			log.Fatal(err)
		}
		for range b.Count {
			go g.work(b)
		}
	}
}

func main() {
	// An overload keeps 100,000 goroutines waiting, and frequent scans of their stacks would saturate the clients' core.
	debug.SetGCPercent(400)
	if len(os.Args) != 3 || libraries[os.Args[1]] == nil {
		log.Fatal("arguments: holdfast|etcd|http|redis PLAN")
	}
	var p plan
	if err := json.Unmarshal([]byte(os.Args[2]), &p); err != nil {
		log.Fatal(err)
	}
	g := &generator{prefix: p.Prefix, inputEnded: make(chan struct{}), report: emptyReport()}
	for index := range p.Clients {
		g.clients = append(g.clients, sync.OnceValues(func() (client, error) { return libraries[os.Args[1]](p, index) }))
	}
	go g.readBatches()
	output := json.NewEncoder(os.Stdout)
	for range time.Tick(100 * time.Millisecond) {
		var latest report
		g.record(func(r *report) { latest, *r = *r, emptyReport() })
		if err := output.Encode(latest); err != nil {
			log.Fatal(err)
		}
	}
}
