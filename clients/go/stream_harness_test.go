package holdfast

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gorilla/websocket"
)

// A script is a cluster that speaks both transports. It accepts every request, unless a test intercepts it. Its client
// has a manual lease clock and a TTL of a minute.
type script struct {
	*harness
	urls    []string
	sockets atomic.Int32 // The open connections of both transports.
	lastID  atomic.Int64

	// Tests set these fields before they call start.
	leader    string
	limits    fields
	config    Config
	handshake func(w http.ResponseWriter, r *http.Request, node string) (isHandled bool)

	intercept atomic.Pointer[func(r *received) (isHandled bool)]

	mu       sync.Mutex
	requests []*received
	logs     []string
}

type received struct {
	lockRequest
	ID      int64
	Op, Key string

	node    string
	peer    *peer // Nil for HTTP.
	message int64
	respond func(status int, body fields)
}

func (r *received) reject(status int, problem string) bool {
	r.respond(status, fields{"type": "/problems/" + problem})
	return true
}

// A peer is the node's end of a stream.
type peer struct {
	*websocket.Conn
	key string
	mu  sync.Mutex
}

func (p *peer) push(item fields) {
	p.mu.Lock()
	defer p.mu.Unlock()
	_ = p.WriteJSON([]fields{item})
}

func newScript(t *testing.T) *script {
	t.Parallel()
	limits := fields{"messageBytes": 1 << 16, "messageRequests": 100, "idleMs": 30000}
	return &script{harness: &harness{t: t}, limits: limits}
}

// start takes one string per address. Its letters are the nodes that the handshakes at that address reach in turn.
func (s *script) start(addresses ...string) *script {
	for _, nodes := range addresses {
		server := s.newServer(nodes)
		server.Start()
		s.urls = append(s.urls, server.URL)
	}
	s.config.TTL = time.Minute
	for _, url := range s.urls {
		s.config.Nodes = append(s.config.Nodes, url+"/prefix")
	}
	s.config.Logf = func(format string, args ...any) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.logs = append(s.logs, fmt.Sprintf(format, args...))
	}
	s.Client = must(New(s.config))
	s.cluster.now = func() time.Duration { return time.Duration(s.clock.Load()) }
	s.cluster.transport.credentials.now = s.cluster.now
	if !s.config.DisableStreaming && s.config.Transport == nil {
		s.streamInOrder()
	}
	s.t.Cleanup(func() {
		ctx, cancel := context.WithCancel(background)
		cancel()
		_ = s.Close(ctx)
	})
	return s
}

func (s *script) newServer(nodes string) *httptest.Server {
	var dials atomic.Int32
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/prefix/v1/stream" {
			s.serveHTTP(w, r, nodes[:1])
			return
		}
		node := string(nodes[int(dials.Add(1)-1)%len(nodes)])
		s.record(&received{Op: "dial", node: node})
		if s.handshake == nil || !s.handshake(w, r, node) {
			s.serveStream(w, r, node)
		}
	}))
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		s.sockets.Add(map[http.ConnState]int32{http.StateNew: 1, http.StateClosed: -1}[state])
	}
	s.t.Cleanup(func() { server.CloseClientConnections(); server.Close() })
	return server
}

func (s *script) serveHTTP(w http.ResponseWriter, r *http.Request, node string) {
	req, responses := &received{node: node}, make(chan fields, 1)
	_ = json.NewDecoder(r.Body).Decode(req)
	req.Op = strings.Replace(path.Base(r.URL.Path), "sessions", "open", 1)
	req.respond = func(status int, body fields) { body["status"] = status; responses <- body }
	s.serve(req)
	select {
	case body := <-responses:
		w.Header().Set("Holdfast-Api", "6")
		w.WriteHeader(body["status"].(int))
		_ = json.NewEncoder(w).Encode(body)
	case <-r.Context().Done():
	}
}

func (s *script) nodeEvent(node string, isReady bool) fields {
	return fields{"event": "node", "nodeId": node, "leaderId": s.leader, "ready": isReady, "limits": s.limits}
}

func (s *script) serveStream(w http.ResponseWriter, r *http.Request, node string) {
	conn, err := (&websocket.Upgrader{}).Upgrade(w, r, nil)
	defer s.sockets.Add(-1)
	if err != nil {
		return
	}
	defer conn.Close()
	p := &peer{Conn: conn, key: strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")}
	p.push(s.nodeEvent(node, true))
	p.push(fields{"event": "unknown", "token": "of another type"})
	for {
		_, data, err := conn.ReadMessage()
		if err != nil {
			return
		}
		var requests []*received
		err = json.Unmarshal(data, &requests)
		if err != nil || len(data) > s.limits["messageBytes"].(int) || len(requests) > s.limits["messageRequests"].(int) {
			s.t.Errorf("invalid message with %d bytes and %d requests: %v", len(data), len(requests), err)
		}
		message := s.lastID.Add(1)
		for _, req := range requests {
			id := req.ID
			req.node, req.peer, req.message = node, p, message
			req.respond = func(status int, body fields) { body["id"], body["status"] = id, status; p.push(body) }
			s.serve(req)
		}
	}
}

func (s *script) record(r *received) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.requests = append(s.requests, r)
}

func (s *script) serve(r *received) {
	intercept := s.intercept.Load()
	if s.record(r); intercept == nil || !(*intercept)(r) {
		s.accept(r)
	}
}

func (s *script) accept(r *received) {
	if r.Op == "end" || r.Op == "ping" || r.Op == "authenticate" {
		r.respond(204, fields{})
		return
	}
	id := s.lastID.Add(1)
	r.respond(200, fields{"session": fmt.Sprint(id), "token": id, "expiresInMs": 60000, "released": true})
}

func (s *script) on(intercept func(r *received) (isHandled bool)) { s.intercept.Store(&intercept) }

// once intercepts the next request with this operation.
func (s *script) once(op string, handle func(r *received)) {
	var isDone atomic.Bool
	s.on(func(r *received) bool {
		if r.Op != op || isDone.Swap(true) {
			return false
		}
		handle(r)
		return true
	})
}

func (s *script) all(op string) (requests []*received) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range s.requests {
		if r.Op == op {
			requests = append(requests, r)
		}
	}
	return requests
}

// await returns the first request with this operation that satisfies the condition.
func (s *script) await(op string, condition func(*received) bool) (found *received) {
	s.t.Helper()
	s.eventually("the node receives "+op, func() bool {
		for _, found = range s.all(op) {
			if condition(found) {
				return true
			}
		}
		return false
	})
	return found
}

func named(name string) func(*received) bool { return func(r *received) bool { return r.Name == name } }
func at(node string) func(*received) bool    { return func(r *received) bool { return r.node == node } }
func inSessionOf(lock *Lock) func(*received) bool {
	return func(r *received) bool { return r.Session == lock.session.id }
}

// cycle acquires and releases a lock, and returns its acquire.
func (s *script) cycle(name string, options ...Option) *received {
	s.t.Helper()
	wantError(s.t, s.acquire(name, options...).Release(background), nil)
	return s.await("acquire", named(name))
}

func (s *script) wait(ctx context.Context, name string, options ...Option) <-chan error {
	done := make(chan error, 1)
	go func() { _, err := s.Acquire(ctx, name, options...); done <- err }()
	return done
}

func (s *script) logged(part string) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return strings.Count(strings.Join(s.logs, "\n"), part)
}

func wantEqual[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Fatalf("%s: got %v, want %v", what, got, want)
	}
}
