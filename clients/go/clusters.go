package holdfast

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const confirmInterval, confirmTimeout = time.Second, 2 * time.Second

// A clusterCheck detects addresses that reach different clusters, which would grant the same lock independently.
//
// Only a node with a leader counts, because no other can grant. A restore changes the ID of a cluster, so a remembered
// ID only causes a new handshake, and the result of that handshake decides. The mutex of the driver guards the check.
type clusterCheck struct {
	driver    *driver
	mayDiffer atomic.Bool

	remembered   map[*node]string
	confirmation chan struct{} // Nil unless handshakes are in flight. Closed at their end.
	staleAt      time.Duration // The driver.uptime from which the remembered IDs need a confirmation.
	hasWarned    bool
}

// cluster returns the cluster ID if the node has a leader.
func (s *nodeState) cluster() string {
	if s.LeaderID == "" {
		return ""
	}
	return s.ClusterID
}

// record sets the cluster at an address. The ID is empty after a failure.
func (c *clusterCheck) record(n *node, id string) {
	if id == "" {
		delete(c.remembered, n)
	} else if c.remembered[n] != id {
		c.remembered[n], c.staleAt = id, 0
	}
	c.mayDiffer.Store(len(c.seen()) > 1)
	c.report(c.onStreams())
}

// verify fails if the addresses reach more than one cluster. It locks the mutex itself.
func (c *clusterCheck) verify(ctx context.Context) (err error) {
	if !c.mayDiffer.Load() {
		return nil
	}
	var confirmation chan struct{}
	c.driver.locked(func() { confirmation = c.confirm() })
	if confirmation != nil {
		select {
		case <-confirmation:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	c.driver.locked(func() {
		err = c.report(c.seen())
		c.mayDiffer.Store(err != nil)
	})
	return err
}

// onStreams returns an address for each cluster that an open stream reaches.
func (c *clusterCheck) onStreams() map[string]*node {
	clusters := map[string]*node{}
	for _, conn := range c.driver.connections {
		if conn.stream != nil && conn.isManaged() {
			clusters[conn.stream.state.Load().cluster()] = conn.node
		}
	}
	delete(clusters, "")
	return clusters
}

// seen is like onStreams, and includes the remembered addresses.
func (c *clusterCheck) seen() map[string]*node {
	clusters := c.onStreams()
	for n, id := range c.remembered {
		if c.driver.nodes.find(n.String()) == nil {
			delete(c.remembered, n)
		} else {
			clusters[id] = n
		}
	}
	return clusters
}

// report returns the error for a conflict, and logs the first one.
func (c *clusterCheck) report(clusters map[string]*node) error {
	if len(clusters) < 2 {
		return nil
	}
	var listed []string
	for id, n := range clusters {
		listed = append(listed, fmt.Sprintf("%v is in cluster %s", n, id))
	}
	slices.Sort(listed)
	err := fmt.Errorf("holdfast: the addresses reach different clusters, which grant the same lock independently: %s",
		strings.Join(listed, ", and "))
	if !c.hasWarned {
		c.hasWarned = true
		go c.driver.logf("%v", err)
	}
	return alsoMatching(err, ErrUnavailable)
}

// confirm dials the remembered addresses that have no open stream. It returns nil if their IDs are recent.
func (c *clusterCheck) confirm() chan struct{} {
	d := c.driver
	if c.confirmation != nil || d.uptime() < c.staleAt {
		return c.confirmation
	}
	c.confirmation = make(chan struct{})
	var dials sync.WaitGroup
	for n := range c.remembered {
		if !d.hasStreamTo(n) {
			dials.Add(1)
			go func(n *node) {
				defer dials.Done()
				id := d.identify(n)
				d.locked(func() { c.record(n, id) })
			}(n)
		}
	}
	d.running.spawn(func() {
		dials.Wait()
		d.locked(func() {
			close(c.confirmation)
			c.confirmation, c.staleAt = nil, d.uptime()+confirmInterval
		})
	})
	return c.confirmation
}

func (d *driver) hasStreamTo(n *node) bool {
	for _, conn := range d.connections {
		if conn.node == n && conn.stream != nil && conn.isManaged() {
			return true
		}
	}
	return false
}

// identify returns the cluster that a new stream reaches, or an empty ID. The manager does not see that stream.
func (d *driver) identify(n *node) string {
	ctx, cancel := context.WithTimeout(context.Background(), confirmTimeout)
	defer cancel()
	socket, err := d.upgrade(ctx, n)
	if err != nil {
		return ""
	}
	socket.close()
	return socket.state.cluster()
}
