// Package holdfasttest provides an in-memory cluster, for testing code that takes locks and for testing what it does
// when it loses one.
package holdfasttest

import (
	"context"
	"fmt"
	"sync"
	"time"

	"holdfast"
	"holdfast/internal/memory"
)

// A Cluster serves real clients without a network. It has queues, tokens, TTLs, shared locks, semaphores, minimum and
// maximum holds, run keys, deadlock detection and events. It does not validate requests, and it ignores
// [holdfast.WithLockDelay].
//
// The zero value is ready to use.
type Cluster struct {
	server  memory.Server
	mu      sync.Mutex
	clients []*holdfast.Client
}

// Client returns a new client of the cluster.
func (c *Cluster) Client(label string) *holdfast.Client {
	client, err := holdfast.New(holdfast.Config{Nodes: []string{"http://memory"}, Label: label, Transport: &c.server})
	if err != nil {
		panic(err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.clients = append(c.clients, client)
	return client
}

// Waiters returns the length of a lock's queue.
func (c *Cluster) Waiters(name string) int {
	_, waiters := c.server.Inspect(name)
	return waiters
}

// Expire ends the sessions of a lock's holders. When it returns, their contexts are canceled.
// It panics if the lock is not held.
func (c *Cluster) Expire(name string) {
	c.change(name, func() { c.server.Expire(name) })
}

// Revoke does what "holdfast free" does. When it returns, the holders have the notice; if within is 0, they have lost
// the lock. Unlike a real cluster, it does not extend a short grace period to the rest of the TTL.
// It panics if the lock is not held.
func (c *Cluster) Revoke(name string, within time.Duration, reason string) {
	c.change(name, func() { c.server.Revoke(name, within, "operator", reason) })
}

func (c *Cluster) change(name string, apply func()) {
	if holders, _ := c.server.Inspect(name); len(holders) == 0 {
		panic(fmt.Sprintf("holdfasttest: lock %q is not held", name))
	}
	apply()
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, client := range c.clients {
		if err := client.Refresh(context.Background()); err != nil {
			panic(err)
		}
	}
}
