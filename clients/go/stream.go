package holdfast

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"runtime"
	"sync/atomic"
	"time"

	"holdfast/internal/manager"
)

const (
	unreadWaitsMax = 512 // How many acquires can be ahead of a renewal in the network's buffers.
	streamOpensMax = 128 // A switch repeats each open that is in flight, which leaves a surplus session.
)

var (
	errStreamClosed     = errors.New("the connection was closed")
	errStaleCredentials = errors.New("the connection's credentials were rejected")
)

// A stream sends the attempts of a connection over the streaming API.
type stream struct {
	*connection
	socket *socket
	state  atomic.Pointer[nodeState]
	wake   chan struct{}

	receivedAt time.Duration // The driver.uptime of the latest message.

	renewals, requests, opens, acquires queue
	unreadAcquires, acquiresSincePing   int

	offered   credentials   // In the latest authenticate request.
	offeredAt time.Duration // Forever while that request is in flight.
}

// runStream dials, and returns when the connection is closed.
func (c *connection) runStream() {
	d := c.driver
	fail := func(err error) { d.locked(func() { c.fail(err) }) }
	socket, err := d.upgrade(c.ctx, c.node)
	if err != nil {
		fail(err)
		return
	}
	defer socket.close()
	s := &stream{connection: c, socket: socket, wake: make(chan struct{}, 1)}
	d.locked(func() {
		c.stream = s
		c.recordMessage()
		s.setState(manager.Opened, socket.state)
	})
	d.running.spawn(func() { fail(s.write()) })
	d.running.spawn(func() { fail(s.read()) })
	<-c.ctx.Done()
}

func (s *stream) setState(event manager.EventType, state *nodeState) {
	previous := s.state.Swap(state)
	if s.ctx.Err() == nil {
		s.driver.observer.setState(s.connection, state)
		s.driver.clusters.record(s.node, state.cluster())
	}
	s.report(manager.Event{Type: event,
		Node: state.NodeID, Leader: state.LeaderID, IsReady: state.Ready, IdleMillis: state.Limits.IdleMs})
	hasNewLeader := previous != nil && state.LeaderID != "" && state.LeaderID != previous.LeaderID
	if d := s.driver; hasNewLeader && d.active == s.connection {
		resend(d.requests, (*call).isBackingOff)
		resend(d.waits, (*call).isBackingOff)
	}
}

func (s *stream) enqueue(a *attempt) {
	switch {
	case a.is(opAcquire):
		s.acquires.push(a)
	case a.is(opOpen):
		a.flush = s.flush
		s.opens.push(a)
	case a.is(opRenew) || a.call == nil:
		s.renewals.push(a)
	default:
		s.requests.push(a)
	}
	s.flush()
}

// post sends a request that belongs to this stream. If the stream closes before it is written, onEnd is not called.
func (s *stream) post(m method, body any, onEnd func(*response)) {
	s.enqueue(&attempt{method: m, body: body, conn: s.connection, onEnd: onEnd})
}

func (s *stream) flush() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// write sends the queued requests until the connection fails.
func (s *stream) write() error {
	var batch []*attempt
	message := newMessageWriter(s.socket)
	for message.err == nil {
		select {
		case <-s.wake:
		case <-s.ctx.Done():
			return errStreamClosed
		}
		runtime.Gosched() // Runnable goroutines add their requests, which then share a log entry.
		s.driver.locked(func() { batch = s.dequeue(batch[:0]) })
		for i, a := range batch {
			if err := message.add(a, s.state.Load()); err != nil {
				s.driver.locked(func() { a.end(nil, err) })
			}
			batch[i] = nil
		}
		message.flush()
	}
	return message.err
}

// dequeue appends the attempts that may be written now. A wait has no prompt response, so a ping after each half of
// the window confirms that the node has read the acquires.
func (s *stream) dequeue(batch []*attempt) []*attempt {
	batch = s.renewals.take(batch, math.MaxInt)
	batch = s.requests.take(batch, math.MaxInt)
	batch = append(batch, s.opens.takeSlots(streamOpensMax)...)
	others := len(batch)
	batch = s.acquires.take(batch, unreadWaitsMax-s.unreadAcquires)
	s.unreadAcquires += len(batch) - others
	if s.acquiresSincePing += len(batch) - others; s.acquiresSincePing >= unreadWaitsMax/2 {
		count := s.acquiresSincePing
		s.acquiresSincePing = 0
		s.post(opPing, nil, func(*response) {
			s.unreadAcquires -= count
			s.flush()
		})
	}
	return batch
}

// read delivers responses and events until the connection fails.
func (s *stream) read() error {
	for {
		items, err := readItems(s.socket)
		if err != nil {
			return err
		}
		if noticed := s.deliver(items); noticed != nil {
			s.driver.renewer.renewNoticed(noticed)
		}
	}
}

// deliver returns the sessions that have a notice.
func (s *stream) deliver(items []*item) (noticed map[string]bool) {
	s.driver.mu.Lock()
	defer s.driver.mu.Unlock()
	s.recordMessage()
	s.receivedAt = s.driver.uptime()
	for _, item := range items {
		switch {
		case item == nil:
		case item.Event == "":
			s.respond(item)
		case item.Event == "node":
			s.setState(manager.Node, &item.nodeState)
		case item.Event == "notice":
			if noticed == nil {
				noticed = map[string]bool{}
			}
			noticed[item.Session] = true
		case item.Event == "closing" && item.Status == http.StatusUnauthorized:
			s.fail(fmt.Errorf("%w: %s", errStaleCredentials, item.Detail))
		case item.Event == "closing":
			s.fail(fmt.Errorf("%w: %s", errStreamClosed, item.Detail))
		}
	}
	return noticed
}

func (s *stream) respond(item *item) {
	item.status, item.api = item.Status, s.state.Load().API
	if item.status == http.StatusTooManyRequests {
		item.retryAfter = time.Second
	}
	switch a := s.inFlight[item.ID]; {
	case a == nil:
	case item.status == http.StatusUnauthorized && !a.is(opAuthenticate) && !a.is(opReport):
		s.fail(errStaleCredentials) // The next handshake reloads the credentials.
	default:
		a.end(&item.response, nil)
	}
}

// refreshCredentials sends changed credentials, so that the stream's waiters keep their places.
func (s *stream) refreshCredentials() {
	d := s.driver
	ended, cancel := context.WithCancel(context.Background())
	cancel() // A reload must not block the driver. The next tick uses its result.
	switch loaded, err := d.transport.credentialsFor(ended, s.node); {
	case err == errRequiresTLS: // The key applies to new connections.
	case err != nil:
		s.fail(err)
	case loaded == s.socket.credentials || s.offeredAt == forever:
	case loaded.trust != s.socket.credentials.trust:
		s.report(manager.Event{Type: manager.Outdated})
	case loaded != s.offered || d.uptime()-s.offeredAt >= tokenMaxAge:
		s.offered, s.offeredAt = loaded, forever
		s.post(opAuthenticate, fields{"key": loaded.key}, s.authenticated)
	}
}

func (s *stream) authenticated(resp *response) {
	switch s.offeredAt = s.driver.uptime(); {
	case resp == nil:
	case hasNoContent(resp):
		s.socket.credentials = s.offered
	case resp.status == http.StatusForbidden: // Another account needs its own connection.
		s.report(manager.Event{Type: manager.Outdated})
	}
}
