package memory

import (
	"fmt"
	"net/http"
	"time"
)

type session struct {
	id, label    string
	ttl          time.Duration
	expiresAt    time.Duration // On the lease clock.
	expiry       timer
	isKept       bool
	claims       map[string]*claim
	revoked      []*claim // The grants that renewals report until they are released.
	lastReleased grant
	seqDone      int64
	requests     map[int64]any // By sequence number: the *claim of an acquire, or the grant of a release.
}

// isStale reports whether the request's sequence number is done. Otherwise, it applies the request's seqDone.
func (s *session) isStale(req *request) bool {
	if req.Seq != 0 && (req.Seq <= s.seqDone || req.Seq <= req.SeqDone) {
		return true
	}
	for ; s.seqDone < req.SeqDone; s.seqDone++ {
		delete(s.requests, s.seqDone+1)
	}
	return false
}

func (s *session) remember(req *request, subject any) {
	if req.Seq != 0 {
		s.requests[req.Seq] = subject
	}
}

func (s *session) hasGrant() bool {
	for _, c := range s.claims {
		if c.token != 0 {
			return true
		}
	}
	return false
}

func (s *Server) now() time.Duration {
	if s.leaseClock == nil {
		return 0
	}
	return s.leaseClock()
}

func (s *Server) leaseLeft(of *session) int64 { return millisLeft(of.expiresAt - s.now()) }

func (s *Server) open(req *request) response {
	if s.sessions == nil {
		s.sessions, s.queues, s.completions = map[string]*session{}, map[string][]*claim{}, map[string][]completion{}
	}
	s.lastID++
	opened := &session{
		id: fmt.Sprint("session-", s.lastID), label: req.Label, ttl: fromMillis(req.TTLMs),
		claims: map[string]*claim{}, requests: map[int64]any{},
	}
	s.sessions[opened.id] = opened
	s.restartTTL(opened)
	return response{http.StatusCreated, fields{"session": opened.id, "expiresInMs": req.TTLMs}}
}

func (s *Server) renew(current *session, req *request) response {
	if current == nil || (current.isKept && !req.Leaves) {
		return problem("session-expired")
	}
	if !current.isKept {
		if req.TTLMs != 0 && !current.isStale(req) {
			current.ttl, current.isKept = fromMillis(req.TTLMs), req.Leaves
		}
		s.restartTTL(current)
	}
	if current.isKept && !current.hasGrant() {
		s.end(current, "session-ended")
		return problem("session-expired")
	}
	notices := make([]fields, len(current.revoked))
	for i, c := range current.revoked {
		notices[i] = fields{
			"lock": c.Name, "token": c.token, "endsInMs": c.holdLeft(), "by": c.notice.by, "reason": c.notice.reason,
		}
	}
	return success(fields{"expiresInMs": s.leaseLeft(current), "notices": notices})
}

func (s *Server) restartTTL(of *session) {
	if of.expiresAt = s.now() + of.ttl; of.isKept {
		s.schedule(&of.expiry, of.ttl, func() { s.end(of, "session-ended") })
	} else if s.leaseClock != nil {
		s.awaitExpiry(of)
	}
}

func (s *Server) awaitExpiry(of *session) {
	if left := of.expiresAt - s.now(); left > 0 {
		s.schedule(&of.expiry, left, func() { s.awaitExpiry(of) })
	} else {
		s.end(of, "session-expired")
	}
}

// expireSessions covers the case that the lease clock is ahead of the timers, as after a suspend.
func (s *Server) expireSessions() {
	now := s.now()
	for _, each := range s.sessions {
		if each.expiresAt <= now && !each.isKept {
			s.end(each, "session-expired")
		}
	}
}

func (s *Server) end(ending *session, reason string) {
	delete(s.sessions, ending.id)
	ending.expiry.stop()
	for _, c := range ending.claims {
		s.dequeue(c, reason, "session-expired")
	}
}
