// Package memory is an in-memory model of the part of the HTTP API that the client uses.
package memory

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync"
	"time"
)

// A Server is an [http.RoundTripper]. Its sessions never expire by themselves, so there is no lock delay.
// The zero value is ready to use.
type Server struct {
	mu        sync.Mutex
	sessions  map[string]*session
	queue     []*session // The holders and waiters of all locks, in order of arrival.
	lastID    int
	lastToken int64
	events    []event
	forgotten int           // The number of events that were dropped from events.
	appended  chan struct{} // Closed when an event is added.
}

// A Holder is a current holder of a lock.
type Holder struct {
	Label string
	Token int64
	Value string
}

type fields map[string]any

type request struct {
	Session, Label, Name, Mode, Value       string
	Permits, Take                           int
	TTLMs, WaitMs, PollMs, MaxHoldMs, Token int64
	Sessions                                []struct{ Session string }
	Holding                                 []grant
	Leaves                                  bool
}

type grant struct {
	Name  string
	Token int64
}

type session struct {
	id, label string
	claim     *request
	token     int64
	grantedAt time.Time
	holding   []grant
	notices   []fields
	isKept    bool
	decided   chan struct{} // Closed when the session is granted its lock, or ends without it.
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
	status, body := s.serve(r.Context(), r.URL.Path, &req)
	recorder := httptest.NewRecorder()
	recorder.Header().Set("Holdfast-Api", "4")
	recorder.WriteHeader(status)
	if body != nil {
		if err := json.NewEncoder(recorder).Encode(body); err != nil {
			return nil, err
		}
	}
	return recorder.Result(), nil
}

// Inspect returns the holders of a lock, and the length of its queue.
func (s *Server) Inspect(name string) (holders []Holder, waiters int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	holders = s.holders(name)
	return holders, len(s.claimants(name)) - len(holders)
}

// Expire ends the sessions of a lock's holders.
func (s *Server) Expire(name string) {
	s.eachHolder(name, func(holder *session) {
		s.dequeue(holder, "expired", "session-expired")
		s.end(holder)
	})
}

// Revoke gives the holders of a lock a notice, and takes the lock from them after the given time.
func (s *Server) Revoke(name string, within time.Duration, by, reason string) {
	s.eachHolder(name, func(holder *session) {
		holder.notices = []fields{{"by": by, "reason": reason, "endsInMs": within.Milliseconds()}}
		if within == 0 || holder.isKept {
			s.dequeue(holder, "expired", "freed")
		} else {
			s.record("notice", holder, reason)
			s.after(within, func() { s.dequeue(holder, "expired", "freed") })
		}
	})
}

func (s *Server) serve(ctx context.Context, path string, req *request) (int, fields) {
	s.mu.Lock()
	defer s.mu.Unlock()
	current := s.sessions[req.Session]
	switch {
	case path == "/v1/lock":
		return http.StatusOK, fields{"holders": s.holders(req.Name)}
	case path == "/v1/locks/check":
		return http.StatusOK, fields{"valid": s.holder(grant{req.Name, req.Token}) != nil}
	case path == "/v1/sessions/renew-many":
		results := make([]fields, len(req.Sessions))
		for i, item := range req.Sessions {
			_, results[i] = s.renew(s.sessions[item.Session], req)
		}
		return http.StatusOK, fields{"results": results}
	case path == "/v1/sessions/renew":
		return s.renew(current, req)
	case path == "/v1/sessions":
		return http.StatusCreated, fields{"expiresInMs": req.TTLMs, "session": s.open(req.Label)}
	case path == "/v1/sessions/end":
		if current != nil {
			s.end(current)
		}
		return http.StatusNoContent, nil
	case current == nil || current.isKept:
		return problem(http.StatusNotFound, "session-expired")
	}
	return s.acquire(ctx, current, req)
}

func (s *Server) renew(current *session, req *request) (int, fields) {
	if current == nil || (current.isKept && !req.Leaves) {
		return problem(http.StatusNotFound, "session-expired")
	}
	if req.Leaves {
		current.isKept = current.notices == nil
		s.after(time.Duration(req.TTLMs)*time.Millisecond, func() { s.end(current) })
	}
	return http.StatusOK, fields{"expiresInMs": 0, "notices": current.notices}
}

func (s *Server) open(label string) string {
	if s.sessions == nil {
		s.sessions = map[string]*session{}
	}
	s.lastID++
	id := fmt.Sprint("session-", s.lastID)
	s.sessions[id] = &session{id: id, label: label, decided: make(chan struct{})}
	return id
}

func (s *Server) acquire(ctx context.Context, current *session, req *request) (int, fields) {
	if others := s.claimants(req.Name); len(others) > 0 && others[0].claim.Permits != req.Permits {
		return problem(http.StatusConflict, "mode-conflict")
	}
	if current.claim == nil {
		current.claim = req
		s.queue = append(s.queue, current)
		if s.grant(req.Name); current.token == 0 && req.WaitMs > 0 {
			s.record("queued", current, "")
		}
	}
	if current.holding = req.Holding; current.token == 0 && req.WaitMs > 0 && s.isDeadlocked(current) {
		s.dequeue(current, "left", "withdrawn")
		return problem(http.StatusConflict, "deadlock")
	}
	s.wait(ctx, current, req)
	switch {
	case current.token != 0 && req.MaxHoldMs > 0:
		left := req.MaxHoldMs - time.Since(current.grantedAt).Milliseconds()
		return http.StatusOK, fields{"expiresInMs": 0, "token": current.token, "holdEndsInMs": left}
	case current.token != 0:
		return http.StatusOK, fields{"expiresInMs": 0, "token": current.token}
	case s.sessions[current.id] == nil:
		return problem(http.StatusNotFound, "session-expired")
	case req.PollMs > 0 || ctx.Err() != nil:
		return http.StatusAccepted, fields{"expiresInMs": 0}
	}
	s.dequeue(current, "left", "timeout")
	if req.WaitMs > 0 {
		return problem(http.StatusConflict, "wait-timeout")
	}
	status, body := problem(http.StatusConflict, "lock-held")
	body["holders"] = s.holders(req.Name)
	return status, body
}

// wait unlocks the server for the duration of one poll.
func (s *Server) wait(ctx context.Context, current *session, req *request) {
	millis := req.WaitMs
	if req.PollMs > 0 {
		millis = req.PollMs
	}
	ctx, cancel := context.WithTimeout(ctx, time.Duration(millis)*time.Millisecond)
	defer cancel()
	s.mu.Unlock()
	defer s.mu.Lock()
	select {
	case <-current.decided:
	case <-ctx.Done():
	}
}

// grant grants the lock to the longest prefix of its queue whose claims are compatible.
func (s *Server) grant(name string) {
	taken, allShared := 0, true
	for _, next := range s.claimants(name) {
		taken += next.claim.Take
		allShared = allShared && next.claim.Mode == "shared"
		if !allShared && taken > next.claim.Permits {
			return
		}
		if next.token == 0 {
			s.lastToken++
			next.token, next.grantedAt = s.lastToken, time.Now()
			close(next.decided)
			s.record("granted", next, "")
			if holder, limit := next, time.Duration(next.claim.MaxHoldMs)*time.Millisecond; limit > 0 {
				s.after(limit, func() { s.dequeue(holder, "expired", "max-hold") })
			}
		}
	}
}

// isDeadlocked reports whether a waiter would still wait after every holder that can finish has released its lock.
func (s *Server) isDeadlocked(waiter *session) bool {
	finished := map[*session]bool{}
	for progressed := true; progressed; {
		progressed = false
		for _, other := range s.queue {
			if !finished[other] && s.canFinish(other, finished) {
				finished[other], progressed = true, true
			}
		}
	}
	return len(waiter.holding) > 0 && !finished[waiter]
}

// canFinish reports whether a holder has no unfinished nested acquire, or whether a waiter can be granted its lock.
func (s *Server) canFinish(current *session, finished map[*session]bool) bool {
	taken, allShared := 0, true
	for _, other := range s.queue {
		if finished[other] {
			continue
		}
		for _, held := range other.holding {
			if other.token == 0 && s.holder(held) == current {
				return false
			}
		}
		if current.token == 0 && other.claim.Name == current.claim.Name {
			taken += other.claim.Take
			allShared = allShared && other.claim.Mode == "shared"
			if other == current {
				return allShared || taken <= current.claim.Permits
			}
		}
	}
	return true
}

func (s *Server) holder(held grant) *session {
	for _, other := range s.claimants(held.Name) {
		if other.token != 0 && other.token == held.Token {
			return other
		}
	}
	return nil
}

// dequeue removes a holder or waiter, and records an event of this kind.
func (s *Server) dequeue(leaving *session, kind, reason string) {
	for i, other := range s.queue {
		if other == leaving {
			s.queue = append(s.queue[:i], s.queue[i+1:]...)
			if leaving.token != 0 || leaving.claim.WaitMs > 0 {
				s.record(kind, leaving, reason)
			}
			s.grant(leaving.claim.Name)
			return
		}
	}
}

func (s *Server) end(ending *session) {
	if s.sessions[ending.id] != nil && ending.token == 0 {
		close(ending.decided)
	}
	delete(s.sessions, ending.id)
	if ending.token == 0 {
		s.dequeue(ending, "left", "session-ended")
	} else {
		s.dequeue(ending, "released", "session-ended")
	}
}

func (s *Server) claimants(name string) (sessions []*session) {
	for _, other := range s.queue {
		if other.claim.Name == name {
			sessions = append(sessions, other)
		}
	}
	return sessions
}

func (s *Server) holders(name string) []Holder {
	holders := []Holder{}
	for _, other := range s.claimants(name) {
		if other.token != 0 {
			holders = append(holders, Holder{other.label, other.token, other.claim.Value})
		}
	}
	return holders
}

func (s *Server) eachHolder(name string, change func(*session)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	// Select first, because a change can grant the lock to a waiter.
	for _, holder := range s.claimants(name)[:len(s.holders(name))] {
		change(holder)
	}
}

func (s *Server) after(d time.Duration, change func()) {
	time.AfterFunc(d, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		change()
	})
}

func problem(status int, kind string) (int, fields) {
	return status, fields{"type": "/problems/" + kind, "detail": "rejected by the in-memory cluster"}
}
