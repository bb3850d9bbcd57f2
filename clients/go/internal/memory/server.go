// Package memory is an in-memory model of the part of the HTTP API that the client uses.
package memory

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"sync"
	"time"
)

// A Server is an [http.RoundTripper]. It has no lock delay. The zero value is ready to use, but its sessions expire
// only after a call of UseLeaseClock.
type Server struct {
	mu          sync.Mutex
	sessions    map[string]*session
	queues      map[string][]*claim     // By lock name: the holders, followed by the waiters.
	completions map[string][]completion // By lock name, oldest first.
	leaseClock  func() time.Duration
	lastID      int
	lastToken   int64
	events      []event
	forgotten   int           // The number of events that were dropped from events.
	appended    chan struct{} // Closed when an event is added.
}

// A Holder is a current holder of a lock.
type Holder struct {
	Label string `json:"label"`
	Token int64  `json:"token"`
	Value string `json:"value"`
}

type fields map[string]any

type request struct {
	Session, Label, Name, Mode, Value, RunKey string
	Permits, Take                             int
	TTLMs, WaitMs, PollMs, MaxHoldMs, Token   int64
	Seq, SeqDone                              int64
	Sessions                                  []struct{ Session string }
	Holding                                   []grant
	Leaves, Complete                          bool
}

type grant struct {
	Name  string
	Token int64
}

type response struct {
	status int
	body   fields
}

// UseLeaseClock sets the clock by which sessions expire. A client passes the clock by which it renews them, because
// that clock does not follow the timers in a test with virtual time.
func (s *Server) UseLeaseClock(now func() time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.leaseClock = now
}

// InProcess marks the transport as one that needs no TLS.
func (s *Server) InProcess() {}

// RoundTrip serves one request.
func (s *Server) RoundTrip(r *http.Request) (*http.Response, error) {
	defer r.Body.Close()
	if r.URL.Path == "/v1/events" {
		return s.watch(r), nil
	}
	req := request{Name: r.URL.Query().Get("name"), Take: 1}
	if r.Method == http.MethodPost {
		if err := json.NewDecoder(r.Body).Decode(&req); err != nil {
			return nil, err
		}
	}
	resp := s.serve(r.Context(), r.URL.Path, &req)
	recorder := httptest.NewRecorder()
	recorder.Header().Set("Holdfast-Api", "7")
	recorder.WriteHeader(resp.status)
	if resp.body != nil {
		if err := json.NewEncoder(recorder).Encode(resp.body); err != nil {
			return nil, err
		}
	}
	return recorder.Result(), nil
}

// Inspect returns the holders of a lock, and the length of its queue.
func (s *Server) Inspect(name string) (holders []Holder, waiters int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.expireSessions()
	return s.describeHolders(name), len(s.waiters(name))
}

// Expire ends the sessions of a lock's holders.
func (s *Server) Expire(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, holder := range s.holders(name) {
		s.end(holder.session, "session-expired")
	}
}

// Revoke gives the holders of a lock a notice, and takes the lock from them after the given time.
func (s *Server) Revoke(name string, within time.Duration, by, reason string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, holder := range s.holders(name) {
		s.revoke(holder, within, notice{by, reason})
	}
}

func (s *Server) serve(ctx context.Context, path string, req *request) response {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.expireSessions()
	switch current := s.sessions[req.Session]; path {
	case "/v1/lock":
		return success(fields{"holders": s.describeHolders(req.Name)})
	case "/v1/locks/check":
		return success(fields{"valid": s.holder(grant{req.Name, req.Token}) != nil})
	case "/v1/sessions/renew-many":
		results := make([]fields, len(req.Sessions))
		for i, item := range req.Sessions {
			results[i] = s.renew(s.sessions[item.Session], req).body
		}
		return success(fields{"results": results})
	case "/v1/sessions/renew":
		return s.renew(current, req)
	case "/v1/sessions":
		return s.open(req)
	case "/v1/sessions/end":
		if current != nil {
			s.end(current, "session-ended")
		}
		return response{status: http.StatusNoContent}
	case "/v1/locks/release":
		if req.Complete {
			return s.complete(current, req)
		}
		return s.release(current, req)
	default:
		return s.acquire(ctx, current, req)
	}
}

// A timer has at most one pending change. The server's mutex guards it.
type timer struct{ pending *time.Timer }

func (t *timer) stop() {
	if t.pending != nil {
		t.pending.Stop()
		t.pending = nil
	}
}

func (s *Server) schedule(t *timer, delay time.Duration, change func()) {
	t.stop()
	var started *time.Timer
	started = time.AfterFunc(delay, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		if t.pending == started {
			change()
		}
	})
	t.pending = started
}

func fromMillis(count int64) time.Duration { return time.Duration(count) * time.Millisecond }

// millisLeft rounds up, because 0 means that a grant has ended.
func millisLeft(left time.Duration) int64 {
	if left <= 0 {
		return 0
	}
	return (left - 1).Milliseconds() + 1
}

func success(body fields) response { return response{http.StatusOK, body} }

func problem(kind string) response {
	status := http.StatusConflict
	switch kind {
	case "session-expired":
		status = http.StatusNotFound
	case "outcome-unknown":
		status = http.StatusGatewayTimeout
	}
	body := fields{"type": "/problems/" + kind, "status": status, "detail": "rejected by the in-memory cluster"}
	return response{status, body}
}
