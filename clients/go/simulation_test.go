package holdfast

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/manager"
	"holdfast/internal/memory"
)

// With this TTL, a renewal is due after 4 seconds.
const simulatedTTL, simulatedLease = 12 * time.Second, 10800 * time.Millisecond

// A simulation is a client of the nodes a, b and c in virtual time.
type simulation struct {
	*Client
	*testing.T
	ctx       context.Context // Canceled when the test ends.
	startedAt time.Time
	suspended atomic.Int64
	readings  atomic.Int64 // Of the clock. Reaching zero from below suspends the process for a minute.
	server    memory.Server
	lockCount atomic.Int64

	api        int32 // The version that the nodes state, unless it is 0.
	leader     string
	clusterIDs map[string]string // By node.

	mu         sync.Mutex
	network    network
	dials      network       // Replaces network for handshakes.
	busyUntil  time.Duration // Until this time, acquires wait as if other clients held all locks.
	operations []*operation
	logs       []string
}

// An operation is a request, or one renewal of a batch.
type operation struct {
	lockRequest
	ID        int64
	Op, Label string
	TTLMs     int64
	Leaves    bool
	Losses    []queuedLoss
	Sessions  []*operation

	HeldBack, Failed *int

	op, node string
	sentAt   time.Duration
}

// A network returns the response to an operation. It can call apply to pass the operation on to the cluster.
type network func(o *operation, apply func() fields) fields

// simulate runs a test in virtual time. The test also fails if a goroutine outlives the closed client.
func simulate(t *testing.T, test func(s *simulation)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(background)
		s := &simulation{T: t, ctx: ctx, startedAt: time.Now()}
		s.server.UseLeaseClock(s.now)
		s.Client = must(New(Config{
			Nodes: []string{"http://a", "http://b", "http://c"}, TTL: simulatedTTL, Label: "test", Transport: s,
			Logf: func(format string, args ...any) {
				s.locked(func() { s.logs = append(s.logs, fmt.Sprintf(format, args...)) })
			},
		}))
		s.cluster.now = func() time.Duration { return 1000*time.Hour + s.now() }
		defer func() {
			cancel()
			_ = s.Close(ctx)
			time.Sleep(time.Minute)
		}()
		time.AfterFunc(10*time.Minute, func() { panic(t.Name() + " does not end") })
		test(s)
	})
}

// simulateEach runs one simulation per named case.
func simulateEach[T any](t *testing.T, cases map[string]T, test func(*simulation, T)) {
	for name, each := range cases {
		t.Run(name, func(t *testing.T) { simulate(t, func(s *simulation) { test(s, each) }) })
	}
}

func (s *simulation) now() time.Duration {
	if s.readings.Add(1) == 0 {
		s.suspended.Add(int64(time.Minute))
	}
	return time.Since(s.startedAt) + time.Duration(s.suspended.Load())
}

// runTo returns at this time, when all other goroutines are blocked.
func (s *simulation) runTo(at time.Duration) {
	time.Sleep(at - s.now())
	synctest.Wait()
}

// suspend advances the clocks without running any timer.
func (s *simulation) suspend(d time.Duration) {
	synctest.Wait()
	s.suspended.Add(int64(d))
}

func (s *simulation) locked(access func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	access()
}

func (s *simulation) setNetwork(n network) { s.locked(func() { s.network = n }) }

// intercept applies a network to the operations of one kind, and restores normal service for all others.
func (s *simulation) intercept(op string, n network) {
	s.setNetwork(func(o *operation, apply func() fields) fields {
		if o.op == op {
			return n(o, apply)
		}
		return apply()
	})
}

func (s *simulation) partitioned(*operation, func() fields) fields {
	<-s.ctx.Done()
	return problem(503, "no-leader")
}

// freeze makes one node leave all requests unanswered.
func (s *simulation) freeze(node string) {
	s.setNetwork(func(o *operation, apply func() fields) fields {
		if o.node == node {
			return s.partitioned(o, apply)
		}
		return apply()
	})
}

// cut fails the active connection.
func (s *simulation) cut() {
	d := s.cluster.driver
	d.locked(func() { d.active.fail(errStreamClosed) })
	synctest.Wait()
}

func delaying(d time.Duration) network {
	return func(_ *operation, apply func() fields) fields {
		defer time.Sleep(d)
		return apply()
	}
}

func returning(body fields) network { return func(*operation, func() fields) fields { return body } }

func problem(status int, kind string) fields {
	return fields{"status": status, "type": "/problems/" + kind, "detail": "simulated"}
}

func (s *simulation) acquire(options ...Option) *Lock { return s.hold(1, options...)[0] }

// hold acquires new locks concurrently.
func (s *simulation) hold(count int, options ...Option) []*Lock {
	locks := make([]*Lock, count)
	var acquires sync.WaitGroup
	for i := range locks {
		name := fmt.Sprint("lock-", s.lockCount.Add(1)-1)
		acquires.Go(func() { locks[i] = must(s.Acquire(s.ctx, name, options...)) })
	}
	acquires.Wait()
	synctest.Wait()
	return locks
}

func (s *simulation) sent(op string) (operations []*operation) {
	s.locked(func() {
		for _, o := range s.operations {
			if o.op == op {
				operations = append(operations, o)
			}
		}
	})
	return operations
}

// endedSessions counts each session once, because a switch resends a pending request.
func (s *simulation) endedSessions() int {
	sessions := map[string]bool{}
	for _, o := range s.sent("end") {
		sessions[o.Session] = true
	}
	return len(sessions)
}

// wantSent checks when the operations of one kind were sent, such as "4s 8s".
func (s *simulation) wantSent(op, want string) {
	s.Helper()
	var times []string
	for _, o := range s.sent(op) {
		times = append(times, o.sentAt.String())
	}
	wantEqual(s.T, "times of "+op, strings.Join(times, " "), want)
}

func (s *simulation) logged(part string) (count int) {
	s.locked(func() { count = strings.Count(strings.Join(s.logs, "\n"), part) })
	return count
}

// isGranted reports whether the cluster still excludes other holders.
func (s *simulation) isGranted(lock *Lock) bool {
	holders, _ := s.server.Inspect(lock.Name())
	return slices.ContainsFunc(holders, func(h memory.Holder) bool { return h.Token == lock.token })
}

func (s *simulation) expire(lock *Lock) { s.server.Expire(lock.Name()) }

func (s *simulation) revoke(lock *Lock, within time.Duration) {
	s.server.Revoke(lock.Name(), within, "", "")
}

func (s *simulation) RoundTrip(r *http.Request) (*http.Response, error) {
	o := &operation{op: strings.Replace(path.Base(r.URL.Path), "sessions", "open", 1), node: r.URL.Host}
	_ = json.NewDecoder(r.Body).Decode(o)
	served := make(chan fields, 1)
	go func() { served <- s.serve(o) }()
	select {
	case body := <-served:
		respond := responding(body["status"].(int), string(must(json.Marshal(body))))
		return withHeader("Holdfast-Api", fmt.Sprint(s.api), respond)(r, nil)
	case <-r.Context().Done():
		return nil, r.Context().Err()
	}
}

// openStreams makes the client dial streams. They have no socket, because a socket would stop virtual time.
func (s *simulation) openStreams() {
	s.streamInOrder()
	s.cluster.driver.upgrade = func(ctx context.Context, n *node) (*socket, error) {
		pipe := &simulatedSocket{simulation: s, node: path.Base(n.url), closed: ctx.Done(), messages: make(chan []byte)}
		go pipe.serveRequest(&operation{Op: "dial"})
		switch items, err := readItems(pipe); {
		case err == nil && items[0].KeyKnown:
			return nil, dialError{errKnownKey, manager.Unauthenticated}
		case err == nil && items[0].Status == http.StatusUnauthorized:
			return nil, dialError{errStaleCredentials, manager.Unauthenticated}
		case err != nil || items[0].Status != http.StatusNoContent:
			return nil, dialError{errStreamClosed, manager.Unreachable}
		}
		state := &nodeState{NodeID: "node-" + pipe.node, LeaderID: s.leader, Ready: true, API: s.api}
		s.locked(func() { state.ClusterID = s.clusterIDs[pipe.node] })
		state.Limits.MessageBytes, state.Limits.MessageRequests, state.Limits.IdleMs = 1<<20, 1024, 30000
		return &socket{messageConn: pipe, state: state, close: func() {}}, nil
	}
}

type simulatedSocket struct {
	*simulation
	node     string
	closed   <-chan struct{}
	messages chan []byte
}

func (s *simulatedSocket) ReadMessage() (int, []byte, error) {
	select {
	case data := <-s.messages:
		return 0, data, nil
	case <-s.closed:
		return 0, nil, errStreamClosed
	}
}

func (s *simulatedSocket) WriteMessage(_ int, data []byte) error {
	var requests []*operation
	if err := json.Unmarshal(data, &requests); err != nil || len(data) >= 32<<10 {
		s.Errorf("invalid message with %d bytes: %v", len(data), err)
	}
	for _, o := range requests {
		go s.serveRequest(o)
	}
	return nil
}

func (s *simulatedSocket) serveRequest(o *operation) {
	o.op, o.node = o.Op, s.node
	body := maps.Clone(s.serve(o))
	body["id"] = o.ID
	select {
	case s.messages <- must(json.Marshal([]fields{body})):
	case <-s.closed:
	}
}

func (s *simulation) serve(o *operation) fields {
	var through network
	s.locked(func() {
		if o.sentAt, s.operations, through = s.now(), append(s.operations, o), s.network; o.op == "dial" {
			through = s.dials
		}
	})
	apply := func() fields {
		if o.op == "renew-many" {
			return s.serveBatch(o)
		}
		return s.apply(o)
	}
	if through == nil {
		return apply()
	}
	return through(o, apply)
}

func (s *simulation) serveBatch(batch *operation) fields {
	results := make([]fields, len(batch.Sessions))
	var renewals sync.WaitGroup
	for i, o := range batch.Sessions {
		o.op, o.node = "renew", batch.node
		renewals.Go(func() { results[i] = s.serve(o) })
	}
	renewals.Wait()
	return fields{"status": 200, "results": results}
}

var pathsByOp = map[string]string{
	"open": "/v1/sessions", "renew": "/v1/sessions/renew", "end": "/v1/sessions/end",
	"acquire": "/v1/locks/acquire", "release": "/v1/locks/release",
}

func (s *simulation) apply(o *operation) fields {
	if o.op == "dial" || o.op == "ping" || o.op == "readyz" {
		return fields{"status": 204}
	}
	var busyFor time.Duration
	if s.locked(func() { busyFor = s.busyUntil - s.now() }); o.op == "acquire" && busyFor > 0 {
		limit, response := fromMillis(o.WaitMs), problem(409, "wait-timeout")
		if o.PollMs > 0 {
			limit, response = fromMillis(o.PollMs), fields{"status": 202, "expiresInMs": 1}
		}
		if sleep(s.ctx, min(busyFor, limit)); limit < busyFor {
			return response
		}
	}
	req := must(http.NewRequestWithContext(s.ctx, http.MethodPost, pathsByOp[o.op], bytes.NewReader(must(json.Marshal(o)))))
	resp, body := must(s.server.RoundTrip(req)), fields{}
	_ = json.NewDecoder(resp.Body).Decode(&body) // A 204 has no body.
	body["status"] = resp.StatusCode
	return body
}

func fromMillis(count int64) time.Duration { return time.Duration(count) * time.Millisecond }
