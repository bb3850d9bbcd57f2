// The conformance adapter for the Go client. test/conformance/Adapter.ts defines the protocol.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"log"
	"os"
	"sync/atomic"
	"time"

	"holdfast"
)

type command struct {
	Op, Name, Value     string
	ID, Client, Permits int
	Nodes               []string
	TTLMs, AtLeastMs    time.Duration
	WaitMs              *time.Duration
	Shared, Lead        bool
}

type run struct {
	cancel context.CancelFunc
	finish chan struct{}
	lock   atomic.Pointer[holdfast.Lock]
}

func (c command) emit(event, field string, value any) {
	line, _ := json.Marshal(map[string]any{"id": c.ID, "event": event, field: value})
	os.Stdout.Write(append(line, '\n'))
}

func (c command) options() []holdfast.Option {
	options := []holdfast.Option{
		holdfast.WithTTL(c.TTLMs * time.Millisecond),
		holdfast.WithAtLeast(c.AtLeastMs * time.Millisecond),
		holdfast.WithValue(c.Value),
	}
	if c.WaitMs != nil {
		options = append(options, holdfast.WithWait(*c.WaitMs*time.Millisecond))
	}
	if c.Shared {
		options = append(options, holdfast.WithShared())
	}
	if c.Permits > 0 {
		options = append(options, holdfast.WithPermits(c.Permits))
	}
	return options
}

func (r *run) execute(ctx context.Context, client *holdfast.Client, c command) {
	defer r.cancel()
	work := func(ctx context.Context, lock *holdfast.Lock) error {
		r.lock.Store(lock)
		c.emit("granted", "token", lock.Token())
		for revoked, done := lock.Revoked(), ctx.Done(); done != nil || !c.Lead; {
			select {
			case <-revoked:
				notice, _ := lock.Notice()
				c.emit("notice", "by", notice.By)
				revoked = nil
			case <-done:
				c.emit("lost", "reason", lock.Err().(*holdfast.LostError).Reason)
				done = nil
			case <-r.finish:
				return nil
			}
		}
		return nil
	}
	call := client.Do
	if c.Lead {
		call = client.Lead
	}
	c.emit("done", "error", errorName(call(ctx, c.Name, work, c.options()...)))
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

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	clients, runs := map[int]*holdfast.Client{}, map[int]*run{}
	for input := json.NewDecoder(os.Stdin); input.More(); {
		var c command
		must(0, input.Decode(&c))
		client := clients[c.ID]
		switch c.Op {
		case "open":
			clients[c.ID] = must(holdfast.New(holdfast.Config{Nodes: c.Nodes, Logf: func(string, ...any) {}}))
			c.emit("opened", "error", nil)
		case "close":
			go func() { c.emit("closed", "error", errorName(client.Close(context.Background()))) }()
		case "leader":
			go func() {
				switch leader, err := client.Leader(context.Background(), c.Name); {
				case err != nil:
					c.emit("failed", "error", errorName(err))
				case leader == nil:
					c.emit("leader", "value", nil)
				default:
					c.emit("leader", "value", leader.Value)
				}
			}()
		case "run":
			ctx, cancel := context.WithCancel(context.Background())
			runs[c.ID] = &run{cancel: cancel, finish: make(chan struct{})}
			go runs[c.ID].execute(ctx, clients[c.Client], c)
		case "check":
			c.emit("checked", "held", runs[c.ID].lock.Load().Context().Err() == nil)
		case "finish":
			close(runs[c.ID].finish)
		case "cancel":
			runs[c.ID].cancel()
		}
	}
}
