package main

import (
	"crypto/tls"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/gorilla/websocket"
)

const (
	dialTimeout  = 20 * time.Second
	pingInterval = 25 * time.Second
	tickInterval = 500 * time.Millisecond
)

// A minimalClient holds or awaits one lock with the least work that survives a fault, so that the benchmark measures
// the nodes alone. It has an active connection and a spare one to another node, and never hedges or releases.
type minimalClient struct {
	plan
	dialer        websocket.Dialer
	name, session string
	// Other goroutines submit their results as functions, so only run accesses the fields.
	inbox chan func()

	active, spare         *connection
	nextURL, dials, fails int
	dialAt                time.Time

	lastID int
	// overdueAt is zero unless a request for the lease is in flight on the active connection.
	leaseStart, renewAt, overdueAt, acquireAt time.Time
	waitsOn                                   *connection
	holds, ended                              bool
	granted                                   chan error
}

type connection struct {
	socket   *websocket.Conn
	nodeID   string
	ready    bool
	lastSent time.Time
	pending  map[int]func(item)
}

// An item is a response or an event of the streaming API.
type item struct {
	ID, Status                     int
	Event, NodeID, Session, Detail string
	Ready                          bool
}

type request = map[string]any

func acquireMinimal(p plan, trust *tls.Config, name string) (*holder, error) {
	c := &minimalClient{
		plan:    p,
		dialer:  websocket.Dialer{TLSClientConfig: trust, HandshakeTimeout: dialTimeout},
		name:    name,
		inbox:   make(chan func(), 8),
		nextURL: rand.IntN(len(p.URLs)),
		granted: make(chan error, 1),
	}
	ended := make(chan struct{})
	go func() {
		c.run()
		close(ended)
	}()
	return &holder{lost: ended}, <-c.granted
}

func (c *minimalClient) responseTimeout() time.Duration { return c.ttl() / 6 }

func afterAbout(d time.Duration) time.Time { return time.Now().Add(d/2 + rand.N(d)) }

// run returns when the lock is lost or the acquire has failed.
func (c *minimalClient) run() {
	for tick := time.Tick(tickInterval); !c.ended; {
		c.maintainConnections(time.Now())
		c.sendDueRequests(time.Now())
		select {
		case <-tick:
		case handle := <-c.inbox:
			handle()
		}
		c.ended = c.ended || c.holds && time.Since(c.leaseStart) > c.ttl()*9/10
	}
}

func (c *minimalClient) maintainConnections(now time.Time) {
	overdue := !c.overdueAt.IsZero() && now.After(c.overdueAt)
	if c.spare != nil && (c.active == nil || c.spare.ready && (overdue || !c.active.ready)) {
		// The previous connection stays open, so that its responses still count.
		c.active, c.spare, c.overdueAt = c.spare, c.active, time.Time{}
	}
	// Without a connection, a second attempt may start, because the first may have reached a frozen node.
	if !c.hasReadySpare() && (c.dials == 0 || c.dials == 1 && c.active == nil) && now.After(c.dialAt) {
		c.nextURL++
		c.dials++
		c.dialAt = afterAbout(c.responseTimeout() << min(c.fails, 3))
		go c.connect(c.URLs[c.nextURL%len(c.URLs)])
	}
}

func (c *minimalClient) hasReadySpare() bool { return c.spare != nil && c.spare.ready }

// connect opens a connection and reads from it until it closes.
func (c *minimalClient) connect(url string) {
	// Like a package, this client lets the nodes pace its renewals slowly.
	header := http.Header{
		"Authorization":   {"Bearer " + os.Getenv("HOLDFAST_KEY")},
		"Holdfast-Client": {"library=holdfast-bench"},
	}
	socket, _, err := c.dialer.Dial(strings.Replace(url, "http", "ws", 1)+"/v1/stream", header)
	if err != nil {
		c.inbox <- func() { c.dials-- }
		return
	}
	defer socket.Close()
	conn := &connection{socket: socket, lastSent: time.Now(), pending: map[int]func(item){}}
	for {
		var items []item
		if socket.ReadJSON(&items) != nil {
			c.inbox <- func() { c.remove(conn) }
			return
		}
		for _, received := range items {
			c.inbox <- func() { c.receive(conn, received) }
		}
	}
}

func (c *minimalClient) receive(conn *connection, received item) {
	if handle := conn.pending[received.ID]; handle != nil {
		delete(conn.pending, received.ID)
		handle(received)
	}
	if received.Event == "node" {
		isNew := conn.nodeID == ""
		conn.nodeID, conn.ready = received.NodeID, received.Ready
		if isNew {
			c.add(conn)
		} else if !conn.ready {
			c.dialAt = afterAbout(c.ttl() / 3)
		}
	}
}

// add completes a dial when its node event has arrived.
func (c *minimalClient) add(conn *connection) {
	c.dials--
	if c.hasReadySpare() || c.active != nil && c.active.nodeID == conn.nodeID {
		c.fails++
		conn.socket.Close()
		return
	}
	if c.spare != nil {
		c.spare.socket.Close()
	}
	c.spare, c.fails, c.dialAt = conn, 0, afterAbout(c.responseTimeout())
}

func (c *minimalClient) remove(conn *connection) {
	if conn.nodeID == "" {
		c.dials--
	}
	switch conn {
	case c.active:
		c.active, c.spare, c.overdueAt = c.spare, nil, time.Time{}
	case c.spare:
		c.spare = nil
	default:
		return
	}
	// A missing spare is not urgent.
	c.dialAt = afterAbout(c.ttl())
	if c.active == nil {
		c.fails, c.dialAt = 0, afterAbout(tickInterval)
	}
}

func (c *minimalClient) sendDueRequests(now time.Time) {
	if c.active == nil {
		return
	}
	if c.spare != nil && now.Sub(c.spare.lastSent) > pingInterval {
		c.send(c.spare, request{"op": "ping"}, func(item) {})
	}
	if now.After(c.renewAt) && now.After(c.overdueAt) {
		c.requestLease(now)
	}
	if c.session != "" && !c.holds && c.waitsOn != c.active && now.After(c.acquireAt) {
		c.requestLock()
	}
}

// requestLease opens or renews the session. After a retriable error, the request is resent when it becomes overdue.
func (c *minimalClient) requestLease(now time.Time) {
	session := c.session
	lease := request{"op": "renew", "session": session}
	if session == "" {
		lease = request{"op": "open", "ttlMs": c.ttl().Milliseconds()}
	}
	c.overdueAt = now.Add(c.responseTimeout())
	c.send(c.active, lease, func(response item) {
		if session != c.session || !c.succeeded(response) || now.Before(c.leaseStart) {
			return
		}
		if session == "" {
			c.session = response.Session
		}
		c.leaseStart, c.renewAt, c.overdueAt = now, now.Add(c.ttl()/3), time.Time{}
	})
}

func (c *minimalClient) requestLock() {
	conn, session := c.active, c.session
	c.waitsOn = conn
	acquire := request{"op": "acquire", "session": session, "name": c.name, "seq": 1, "waitMs": time.Hour.Milliseconds()}
	c.send(conn, acquire, func(response item) {
		switch {
		case c.holds || session != c.session:
		case c.succeeded(response):
			c.holds = true
			c.granted <- nil
		case c.waitsOn == conn:
			c.waitsOn, c.acquireAt = nil, afterAbout(time.Second)
		}
	})
}

// succeeded handles an expired session, which a waiter replaces, and the errors that no retry can fix.
func (c *minimalClient) succeeded(response item) bool {
	switch response.Status {
	case http.StatusNotFound:
		c.ended, c.session, c.waitsOn = c.holds, "", nil
	case http.StatusBadRequest, http.StatusUnauthorized, http.StatusForbidden:
		c.ended = true
		c.granted <- fmt.Errorf("status %d: %s", response.Status, response.Detail)
	}
	return response.Status < http.StatusMultipleChoices
}

func (c *minimalClient) send(conn *connection, fields request, onResponse func(item)) {
	c.lastID++
	fields["id"], conn.pending[c.lastID], conn.lastSent = c.lastID, onResponse, time.Now()
	if conn.socket.WriteJSON([]request{fields}) != nil {
		conn.socket.Close()
	}
}
