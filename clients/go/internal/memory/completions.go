package memory

import (
	"maps"
	"net/http"
	"slices"
	"time"
)

const keysKept = 256

// A completion records the run that has completed a key.
type completion struct {
	key, label string
	token      int64
	at         time.Time
}

// alreadyDone returns the response to an acquire whose key is complete.
func (s *Server) alreadyDone(req *request) (resp response, isDone bool) {
	for _, c := range s.completions[req.Name] {
		if c.key == req.RunKey {
			resp = problem("already-done")
			maps.Copy(resp.body, fields{"runKey": c.key, "token": c.token, "label": c.label, "completedAtMs": c.at.UnixMilli()})
			return resp, true
		}
	}
	return resp, false
}

// complete is a release whose outcome comes from the records, so that a retry gets the same one.
func (s *Server) complete(current *session, req *request) response {
	resp := s.release(current, req)
	isComplete := slices.ContainsFunc(s.completions[req.Name], func(c completion) bool { return c.token == req.Token })
	if isComplete || resp.status == http.StatusOK {
		return success(fields{"released": true, "completed": isComplete})
	}
	return resp
}

// recordCompletion completes the holder's key, and responds to the waiters with that key.
func (s *Server) recordCompletion(holder *claim) {
	all := append(s.completions[holder.Name], completion{holder.RunKey, holder.session.label, holder.token, time.Now()})
	s.completions[holder.Name] = all[max(len(all)-keysKept, 0):]
	for _, waiter := range filter(s.waiters(holder.Name), func(c *claim) bool { return c.RunKey == holder.RunKey }) {
		s.dequeue(waiter, "already-done", "already-done")
	}
}
