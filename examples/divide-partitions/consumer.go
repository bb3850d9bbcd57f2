// Works on this worker's share of the partitions. After SIGTERM, it finishes its steps and then releases them.
package main

import (
	"context"
	"crypto/sha256"
	"fmt"
	"log"
	"os/signal"
	"sort"
	"sync"
	"syscall"
	"time"

	"holdfast"
)

const partitions = 256

func consume(ctx context.Context, partition int, lock *holdfast.Lock) error {
	fmt.Println("started partition", partition, "with token", lock.Token())
	defer fmt.Println("stopped partition", partition)
	for ctx.Err() == nil {
		time.Sleep(100 * time.Millisecond) // Your work goes here, one step at a time.
	}
	return nil
}

// assign is rendezvous hashing with equal shares. Every worker must compute the same assignment.
func assign(workers []holdfast.Holder) (owners [partitions]int64) {
	type pair struct {
		score           string
		rank, partition int
	}
	var pairs []pair
	quotas := make([]int, len(workers))
	sort.Slice(workers, func(a, b int) bool { return workers[a].Token < workers[b].Token })
	for rank, worker := range workers {
		quotas[rank] = (partitions + rank) / len(workers)
		for partition := range owners {
			score := sha256.Sum256(fmt.Appendf(nil, "%d/%d", worker.Token, partition))
			pairs = append(pairs, pair{string(score[:]), rank, partition})
		}
	}
	sort.Slice(pairs, func(a, b int) bool { return pairs[a].score < pairs[b].score })
	for _, p := range pairs {
		if owners[p.partition] == 0 && quotas[p.rank] > 0 {
			owners[p.partition] = workers[p.rank].Token
			quotas[p.rank]--
		}
	}
	return owners
}

type worker struct {
	client *holdfast.Client
	tasks  sync.WaitGroup
}

// keepRunning runs the work under the lock, and again after a loss or a failure. Its result or ctx stops it.
func (w *worker) keepRunning(ctx context.Context, name string, work holdfast.Work, options ...holdfast.Option) func() {
	ctx, stop := context.WithCancel(ctx)
	options = append(options, holdfast.WithTTL(10*time.Second))
	w.tasks.Add(1)
	go func() {
		defer w.tasks.Done()
		for ctx.Err() == nil {
			if err := w.client.Do(ctx, name, work, options...); err != nil && ctx.Err() == nil {
				log.Printf("%s has failed: %v", name, err)
			}
			select {
			case <-ctx.Done():
			case <-time.After(time.Second):
			}
		}
	}()
	return stop
}

func (w *worker) followWorkers(ctx context.Context, membership *holdfast.Lock) error {
	ctx, stopAll := context.WithCancel(ctx)
	defer stopAll()
	events, err := w.client.Watch(ctx, "orders/workers")
	if err != nil {
		return err
	}
	var running [partitions]func()
	for {
		workers, err := w.client.Holders(ctx, "orders/workers")
		if err != nil {
			return err
		}
		for partition, owner := range assign(workers) {
			if stop := running[partition]; owner != membership.Token() && stop != nil {
				stop()
				running[partition] = nil
			} else if owner == membership.Token() && stop == nil {
				partition := partition
				work := func(ctx context.Context, lock *holdfast.Lock) error { return consume(ctx, partition, lock) }
				running[partition] = w.keepRunning(ctx, fmt.Sprint("orders/partitions/", partition), work)
			}
		}
		if _, err := events.Next(); err != nil {
			return err
		}
	}
}

func main() {
	client, err := holdfast.New(holdfast.Config{
		Nodes: []string{"http://127.0.0.1:8081", "http://127.0.0.1:8082", "http://127.0.0.1:8083"},
	})
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close(context.Background())
	stopping, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()

	w := &worker{client: client}
	w.keepRunning(stopping, "orders/workers", w.followWorkers, holdfast.WithShared())
	w.tasks.Wait()
}
