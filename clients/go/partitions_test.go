// Workers that divide partitions, in virtual time. The shared vectors cover the details of the planner.

package holdfast

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// A partitionFleet fails the test if a partition has two workers.
type partitionFleet struct {
	*simulation
	client    *Client
	rejection atomic.Pointer[fields] // If set, the response to every request.
	mu        sync.Mutex
	running   map[int]*fleetWorker
	starts    int
}

type fleetWorker struct {
	stop context.CancelFunc
	done chan struct{}
	err  error
}

func simulateFleet(t *testing.T, test func(*partitionFleet)) {
	simulate(t, func(s *simulation) {
		f := &partitionFleet{simulation: s, running: map[int]*fleetWorker{}}
		f.client = must(New(Config{Nodes: []string{"http://a"}, Transport: f, Logf: s.config.Logf}))
		f.client.cluster.now = s.cluster.now
		defer f.client.Close(background)
		test(f)
	})
}

// RoundTrip replaces the simulation's transport, which serves no reads or watches.
func (f *partitionFleet) RoundTrip(r *http.Request) (*http.Response, error) {
	if body := f.rejection.Load(); body != nil {
		return responding((*body)["status"].(int), string(must(json.Marshal(body))))(r, nil)
	}
	return f.server.RoundTrip(r)
}

func untilCanceled(ctx context.Context, _ int, _ *Lock) error {
	<-ctx.Done()
	return ctx.Err()
}

func (f *partitionFleet) launch(count int, work PartitionWork) *fleetWorker {
	ctx, stop := context.WithCancel(f.ctx)
	w := &fleetWorker{stop: stop, done: make(chan struct{})}
	record := func(partition int, owner *fleetWorker) {
		f.mu.Lock()
		defer f.mu.Unlock()
		if owner != nil {
			if f.starts++; f.running[partition] != nil {
				f.Errorf("partition %d has two workers", partition)
			}
		}
		f.running[partition] = owner
	}
	go func() {
		defer close(w.done)
		w.err = f.client.Partitions(ctx, "orders", count, func(ctx context.Context, partition int, lock *Lock) error {
			record(partition, w)
			defer record(partition, nil)
			return work(ctx, partition, lock)
		}, WithTTL(10*time.Second))
	}()
	f.pass(0)
	return w
}

func (f *partitionFleet) pass(d time.Duration) { f.runTo(f.now() + d) }

func (f *partitionFleet) wantShares(workers []*fleetWorker, want ...int) {
	f.Helper()
	f.mu.Lock()
	defer f.mu.Unlock()
	shares := make([]int, len(workers))
	for _, owner := range f.running {
		if index := slices.Index(workers, owner); index >= 0 {
			shares[index]++
		}
	}
	if !slices.Equal(shares, want) {
		f.Fatalf("shares at %v = %v, want %v", f.now(), shares, want)
	}
}

func TestSecondWorkerJoinsAfterOneTTLAndTakesOverAtOnceAfterAStop(t *testing.T) {
	simulateFleet(t, func(f *partitionFleet) {
		workers := []*fleetWorker{f.launch(8, untilCanceled), f.launch(8, untilCanceled)}
		f.pass(9_999 * time.Millisecond)
		f.wantShares(workers, 8, 0)
		f.pass(time.Minute)
		f.wantShares(workers, 4, 4)
		wantEqual(f.T, "starts", f.starts, 12)
		workers[0].stop()
		f.pass(0)
		f.wantShares(workers, 0, 8)
		<-workers[0].done
		wantError(f.T, workers[0].err, nil)
		wantEqual(f.T, "warnings", f.logged("orders"), 0)
	})
}

func TestHungWorkKeepsOnlyItsPartitionAndDelaysTheReturn(t *testing.T) {
	simulateFleet(t, func(f *partitionFleet) {
		hung := f.launch(4, func(ctx context.Context, partition int, lock *Lock) error {
			if partition == 0 {
				time.Sleep(time.Minute)
			}
			return untilCanceled(ctx, partition, lock)
		})
		workers := []*fleetWorker{hung, f.launch(4, untilCanceled)}
		hung.stop()
		f.pass(59 * time.Second)
		f.wantShares(workers, 1, 3)
		wantEqual(f.T, "returned", isClosed(hung.done), false)
		f.pass(time.Second)
		f.wantShares(workers, 0, 4)
		wantEqual(f.T, "returned", isClosed(hung.done), true)
	})
}

func TestPartitionRestartsAfterALossOnlyWhenItsEarlierWorkHasReturned(t *testing.T) {
	simulateFleet(t, func(f *partitionFleet) {
		f.launch(1, func(context.Context, int, *Lock) error { time.Sleep(30 * time.Second); return nil })
		f.server.Expire("orders/partitions/0")
		f.server.Expire("orders/members")
		f.pass(29 * time.Second)
		wantEqual(f.T, "starts", f.starts, 1)
		f.pass(3 * time.Second)
		wantEqual(f.T, "starts", f.starts, 2)
	})
}

func TestWorkerWhoseWorkAlwaysFailsGivesUpItsShareAndTriesAgain(t *testing.T) {
	simulateFleet(t, func(f *partitionFleet) {
		workers := []*fleetWorker{f.launch(8, untilCanceled)}
		workers = append(workers, f.launch(8, func(ctx context.Context, partition int, lock *Lock) error {
			if f.now() < 20*time.Second {
				return errors.New("injected failure")
			}
			return untilCanceled(ctx, partition, lock)
		}))
		f.runTo(12 * time.Second)
		f.wantShares(workers, 4, 0)
		f.runTo(14 * time.Second)
		f.wantShares(workers, 8, 0)
		wantEqual(f.T, "logged the failure", f.logged("injected failure") > 0, true)
		wantEqual(f.T, "suspensions", f.logged("gives them up for 10 s"), 1)
		f.runTo(24 * time.Second)
		f.wantShares(workers, 4, 4)
	})
}

func TestOutageStopsTheWorkAndEndsNoWorker(t *testing.T) {
	simulateFleet(t, func(f *partitionFleet) {
		workers := []*fleetWorker{f.launch(8, untilCanceled)}
		f.rejection.Store(new(problem(503, "no-leader")))
		workers = append(workers, f.launch(8, untilCanceled))
		f.pass(time.Minute)
		f.wantShares(workers, 0, 0)
		f.rejection.Store(nil)
		f.pass(30 * time.Second)
		f.wantShares(workers, 4, 4)
	})
}

func TestMissingPermissionEndsTheWorker(t *testing.T) {
	simulateFleet(t, func(f *partitionFleet) {
		f.rejection.Store(new(problem(403, "forbidden")))
		w := f.launch(8, untilCanceled)
		<-w.done
		wantError(f.T, w.err, ErrForbidden)
	})
}

func TestCloseEndsAMemberAndAWorkerThatWaitsToJoin(t *testing.T) {
	simulateFleet(t, func(f *partitionFleet) {
		workers := []*fleetWorker{f.launch(8, untilCanceled), f.launch(8, untilCanceled)}
		wantError(f.T, f.client.Close(background), nil)
		f.pass(time.Second)
		for _, w := range workers {
			wantEqual(f.T, "returned", isClosed(w.done), true)
			wantError(f.T, w.err, nil)
		}
	})
}
