// The conformance adapter for the Go client. test/support/adapters/Adapter.ts defines the protocol.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"holdfast"
)

type command struct {
	Op, Name, Value, Prefix                 string
	ID, Client, Permits, Take               int
	Inside                                  *int
	Token                                   int64
	Nodes, Also                             []string
	TTLMs, AtLeastMs, MaxHoldMs, ProgressMs float64
	WaitMs                                  *float64
	Shared, Lead, Reentrant                 bool
}

// A run is a command that lasts: a lock, or a stream.
type run struct {
	cancel context.CancelFunc
	finish chan struct{}
	steps  chan func(context.Context) // The work calls each with its context.
	nest   func(ctx context.Context, name string)
	lock   atomic.Pointer[holdfast.Lock]
}

var runs sync.Map

// emit reports an event. The fields alternate between names and values.
func (c command) emit(event string, fields ...any) {
	message := map[string]any{"id": c.ID, "event": event}
	for i := 0; i < len(fields); i += 2 {
		message[fields[i].(string)] = fields[i+1]
	}
	must(os.Stdout.Write(append(must(json.Marshal(message)), '\n')))
}

// reply reports an event, or else the failure.
func (c command) reply(err error, event string, fields ...any) {
	if err != nil {
		event, fields = "failed", []any{"error", errorName(err)}
	}
	c.emit(event, fields...)
}

func duration(millis float64) time.Duration { return time.Duration(millis * float64(time.Millisecond)) }

func (c command) options() []holdfast.Option {
	options := []holdfast.Option{
		holdfast.WithTTL(duration(c.TTLMs)),
		holdfast.WithAtLeast(duration(c.AtLeastMs)),
		holdfast.WithMaxHold(duration(c.MaxHoldMs)),
		holdfast.WithProgress(duration(c.ProgressMs)),
		holdfast.WithValue(c.Value),
	}
	if c.WaitMs != nil {
		options = append(options, holdfast.WithWait(duration(*c.WaitMs)))
	}
	if c.Shared {
		options = append(options, holdfast.WithShared())
	}
	if c.Reentrant {
		options = append(options, holdfast.WithReentrant())
	}
	if c.Take > 0 {
		options = append(options, holdfast.WithTake(c.Take))
	}
	if c.Permits > 0 {
		options = append(options, holdfast.WithPermits(c.Permits))
	}
	return options
}

// start runs a command in the background or in the work of another run, and reports its end.
func (c command) start(execute func(*run, context.Context, *holdfast.Client, command) error, client *holdfast.Client) {
	ctx, cancel := context.WithCancel(context.Background())
	r := &run{cancel: cancel, finish: make(chan struct{}), steps: make(chan func(context.Context), 1)}
	runs.Store(c.ID, r)
	step := func(ctx context.Context) {
		defer cancel()
		err := execute(r, ctx, client, c)
		runs.Delete(c.ID)
		c.emit("done", "error", errorName(err))
	}
	if c.Inside == nil {
		go step(ctx)
	} else if outer, ok := runs.Load(*c.Inside); ok {
		outer.(*run).steps <- step
	} else {
		log.Fatalf("run %d is not in progress", *c.Inside)
	}
}

func (r *run) hold(ctx context.Context, client *holdfast.Client, c command) error {
	r.nest = func(ctx context.Context, name string) {
		nothing := func(context.Context, *holdfast.Lock) error { return nil }
		c.emit("nested", "error", errorName(client.Do(ctx, name, nothing, holdfast.WithTTL(duration(c.TTLMs)))))
	}
	work := func(ctx context.Context, locks []*holdfast.Lock) error {
		lock := locks[0]
		r.lock.Store(lock)
		c.emit("granted", "token", lock.Token())
		for revoked, done := lock.Revoked(), ctx.Done(); done != nil || !c.Lead; {
			select {
			case <-revoked:
				notice, _ := lock.Notice()
				c.emit("notice", "by", notice.By)
				revoked = nil
			case <-done:
				c.reportLoss(locks)
				done = nil
			case step := <-r.steps:
				step(ctx)
			case <-r.finish:
				return nil
			}
		}
		return nil
	}
	withOne := func(ctx context.Context, lock *holdfast.Lock) error { return work(ctx, []*holdfast.Lock{lock}) }
	switch {
	case c.Lead:
		return client.Lead(ctx, c.Name, withOne, c.options()...)
	case c.Also != nil:
		return client.DoAll(ctx, append([]string{c.Name}, c.Also...), work, c.options()...)
	}
	return client.Do(ctx, c.Name, withOne, c.options()...)
}

func (c command) reportLoss(locks []*holdfast.Lock) {
	for _, lock := range locks {
		if lost, ok := errors.AsType[*holdfast.LostError](lock.Err()); ok {
			var cause any
			if lost.Diagnosis != nil {
				cause = lost.Diagnosis.Cause
			}
			c.emit("lost", "reason", lost.Reason, "cause", cause, "message", lost.Error())
			return
		}
	}
}

func (*run) observe(ctx context.Context, client *holdfast.Client, c command) error {
	leaders, err := client.Observe(ctx, c.Name)
	for err == nil {
		var leader *holdfast.Holder
		if leader, err = leaders.Next(); err == nil {
			c.emit("leader", "value", valueOf(leader))
		}
	}
	return err
}

func (*run) watch(ctx context.Context, client *holdfast.Client, c command) error {
	events, err := client.Watch(ctx, c.Prefix)
	for err == nil {
		var event holdfast.Event
		if event, err = events.Next(); err == nil && event.Name != "" {
			c.emit("change", "type", event.Type, "name", event.Name)
		}
	}
	return err
}

func (r *run) control(c command) {
	switch c.Op {
	case "check":
		c.emit("checked", "held", r.lock.Load().Context().Err() == nil)
	case "beat":
		r.lock.Load().Beat()
	case "nest":
		r.steps <- func(ctx context.Context) { r.nest(ctx, c.Name) }
	case "release":
		go func() { c.reply(r.lock.Load().Release(context.Background()), "released") }()
	case "finish":
		close(r.finish)
	case "cancel":
		r.cancel()
	}
}

func valueOf(leader *holdfast.Holder) any {
	if leader == nil {
		return nil
	}
	return leader.Value
}

func errorName(err error) any {
	var rejected *holdfast.RejectedError
	switch {
	case err == nil:
		return nil
	case errors.As(err, &rejected):
		return rejected.Type
	case errors.Is(err, holdfast.ErrLockLost):
		return "lock-lost"
	case errors.Is(err, holdfast.ErrClosed):
		return "closed"
	case errors.Is(err, context.Canceled):
		return "cancelled"
	case errors.Is(err, holdfast.ErrUnavailable):
		return "unavailable"
	}
	return err.Error()
}

func warn(format string, args ...any) {
	command{}.emit("warning", "message", fmt.Sprintf(format, args...))
	if os.Getenv("ADAPTER_BLOCK_LOGS") != "" {
		select {}
	}
}

func leases() []map[string]any {
	all := []map[string]any{}
	runs.Range(func(_, r any) bool {
		if lock := r.(*run).lock.Load(); lock != nil {
			left := lock.Remaining().Milliseconds()
			all = append(all, map[string]any{"token": lock.Token(), "remainingMs": left, "held": lock.Err() == nil})
		}
		return true
	})
	return all
}

func liveBytes() uint64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return stats.HeapAlloc + stats.StackInuse
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	ctx, clients := context.Background(), map[int]*holdfast.Client{}
	for input := json.NewDecoder(os.Stdin); input.More(); {
		var c command
		must(0, input.Decode(&c))
		client := clients[c.ID]
		switch c.Op {
		case "open":
			var err error
			clients[c.ID], err = holdfast.New(holdfast.Config{Nodes: c.Nodes, Logf: warn})
			c.reply(err, "opened")
		case "close":
			go func() { c.emit("closed", "error", errorName(client.Close(ctx))) }()
		case "leader":
			go func() {
				leader, err := client.Leader(ctx, c.Name)
				c.reply(err, "leader", "value", valueOf(leader))
			}()
		case "verify":
			go func() {
				isValid, err := client.Check(ctx, c.Name, c.Token)
				c.reply(err, "verified", "valid", isValid)
			}()
		case "memory":
			c.emit("memory", "bytes", liveBytes())
		case "leases":
			c.emit("leases", "leases", leases())
		case "run":
			c.start((*run).hold, clients[c.Client])
		case "observe":
			c.start((*run).observe, clients[c.Client])
		case "watch":
			c.start((*run).watch, clients[c.Client])
		default:
			if r, ok := runs.Load(c.ID); ok {
				r.(*run).control(c)
			}
		}
	}
}
