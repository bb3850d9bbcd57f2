package memory

import (
	"context"
	"net/http"
	"time"
)

// A claim is a holder or a waiter.
type claim struct {
	*request
	session   *session
	token     int64
	rejection string // The type of the problem with which the wait has ended.
	notice    *notice
	endsAt    time.Time     // When the grant ends regardless of renewals, unless it is zero.
	deadline  timer         // Ends the wait or the grant.
	responses chan response // For the request that is waiting, if any.
}

type notice struct{ by, reason string }

func (c *claim) holdLeft() int64 { return millisLeft(time.Until(c.endsAt)) }

func (c *claim) respond(resp response) {
	if c.responses != nil {
		c.responses <- resp
		c.responses = nil
	}
}

// fits reports whether the claim can be granted in addition to these holders.
func (c *claim) fits(holders []*claim) bool {
	taken, allShared := c.Take, c.Mode == "shared"
	for _, holder := range holders {
		taken, allShared = taken+holder.Take, allShared && holder.Mode == "shared"
	}
	return allShared || taken <= c.Permits
}

func (s *Server) acquire(ctx context.Context, current *session, req *request) response {
	done, isDone := s.alreadyDone(req)
	if current == nil || current.isKept {
		if isDone {
			return done
		}
		return problem("session-expired")
	}
	earlier := current.requests[req.Seq]
	c, isRetry := earlier.(*claim)
	if current.isStale(req) || (earlier != nil && (!isRetry || c.Name != req.Name)) {
		return problem("request-stale")
	}
	if !isRetry {
		switch c = current.claims[req.Name]; {
		case isDone:
			c = &claim{request: req, rejection: "already-done"}
		case c == nil:
			c = s.enqueue(current, req)
		case c.RunKey != req.RunKey:
			c = &claim{request: req, rejection: "mode-conflict"}
		}
		current.remember(req, c)
	}
	if c.token != 0 || c.rejection != "" {
		return s.outcome(c)
	}
	c.respond(problem("outcome-unknown"))
	if req.Holding != nil {
		c.Holding = req.Holding
	}
	switch {
	case req.WaitMs == 0:
		s.dequeue(c, "withdrawn", "lock-held")
	case req.Holding != nil && s.isDeadlocked(c):
		s.dequeue(c, "withdrawn", "deadlock")
	default:
		return s.wait(ctx, c, req)
	}
	return s.outcome(c)
}

func (s *Server) enqueue(current *session, req *request) *claim {
	c, queue := &claim{request: req, session: current}, s.queues[req.Name]
	if len(queue) > 0 && queue[0].Permits != req.Permits {
		c.rejection = "mode-conflict"
		return c
	}
	s.queues[c.Name], current.claims[c.Name] = append(queue, c), c
	if s.grant(c.Name); c.token == 0 && req.WaitMs > 0 {
		s.record("queued", c, "")
	}
	return c
}

// wait unlocks the server for the duration of one request.
func (s *Server) wait(ctx context.Context, c *claim, req *request) response {
	queued := func() response { return response{http.StatusAccepted, fields{"expiresInMs": s.leaseLeft(c.session)}} }
	if req.PollMs > 0 {
		s.schedule(&c.deadline, fromMillis(req.PollMs), func() { c.respond(queued()) })
	} else {
		s.schedule(&c.deadline, fromMillis(req.WaitMs), func() { s.dequeue(c, "timeout", "wait-timeout") })
	}
	resp, responses := queued(), make(chan response, 1)
	c.responses = responses
	s.mu.Unlock()
	defer s.mu.Lock()
	select {
	case resp = <-responses:
	case <-ctx.Done():
	}
	return resp
}

func (s *Server) outcome(c *claim) response {
	if c.token == 0 {
		if resp, isDone := s.alreadyDone(c.request); isDone && c.rejection == "already-done" {
			return resp
		}
		resp := problem(c.rejection)
		if c.rejection == "lock-held" {
			resp.body["holders"] = s.describeHolders(c.Name)
		}
		return resp
	}
	body := fields{"token": c.token, "expiresInMs": s.leaseLeft(c.session)}
	if c.session.claims[c.Name] != c {
		body["expiresInMs"] = 0
	} else if left := c.holdLeft(); !c.endsAt.IsZero() {
		if body["holdEndsInMs"] = left; left < s.leaseLeft(c.session) {
			body["expiresInMs"] = left
		}
	}
	return success(body)
}

func (s *Server) release(current *session, req *request) response {
	if current == nil {
		return problem("not-holder")
	}
	released := grant{req.Name, req.Token}
	if earlier := current.requests[req.Seq]; current.isStale(req) || (earlier != nil && earlier != released) {
		return problem("request-stale")
	}
	current.remember(req, released)
	current.revoked = filter(current.revoked, func(c *claim) bool { return c.token != req.Token })
	if holder := s.holder(released); holder != nil && holder.session == current {
		current.lastReleased = released
		if req.Complete && holder.RunKey != "" {
			s.recordCompletion(holder)
		}
		s.dequeue(holder, "released", "")
	}
	if current.lastReleased != released {
		return problem("not-holder")
	}
	return success(fields{"released": true})
}

func (s *Server) revoke(holder *claim, within time.Duration, n notice) {
	isImmediate := within == 0 || holder.session.isKept
	if !isImmediate && !holder.endsAt.IsZero() && time.Until(holder.endsAt) <= within {
		return
	}
	if holder.notice == nil {
		holder.session.revoked = append(holder.session.revoked, holder)
	}
	if holder.notice = &n; isImmediate {
		s.dequeue(holder, "freed", "")
	} else {
		s.record("notice", holder, n.reason)
		s.endAfter(holder, within, "freed")
	}
}

// grant grants the lock to the longest prefix of its queue whose claims are compatible.
func (s *Server) grant(name string) {
	for _, next := range s.waiters(name) {
		if !next.fits(s.holders(name)) {
			return
		}
		s.lastToken++
		next.token = s.lastToken
		if next.deadline.stop(); next.MaxHoldMs > 0 {
			s.endAfter(next, fromMillis(next.MaxHoldMs), "max-hold")
		}
		next.respond(s.outcome(next))
		s.record("granted", next, "")
	}
}

func (s *Server) endAfter(holder *claim, delay time.Duration, reason string) {
	holder.endsAt = time.Now().Add(delay)
	s.schedule(&holder.deadline, delay, func() { s.dequeue(holder, reason, "") })
}

// isDeadlocked reports whether a waiter would still wait after every holder that can finish has released its lock.
func (s *Server) isDeadlocked(waiter *claim) bool {
	var stuck []*claim
	for name := range s.queues {
		stuck = append(stuck, s.waiters(name)...)
	}
	for count := 0; count != len(stuck); {
		isKept, isBlocked := map[*claim]bool{}, map[string]bool{}
		for _, c := range stuck {
			for _, held := range c.Holding {
				isKept[s.holder(held)] = true
			}
		}
		count, stuck = len(stuck), filter(stuck, func(c *claim) bool {
			kept := filter(s.holders(c.Name), func(holder *claim) bool { return isKept[holder] && holder.notice == nil })
			isBlocked[c.Name] = isBlocked[c.Name] || !c.fits(kept)
			return isBlocked[c.Name]
		})
	}
	return len(filter(stuck, func(c *claim) bool { return c == waiter })) > 0
}

// dequeue removes a holder or a waiter. The reason is that of the event, and the rejection applies only to a waiter.
func (s *Server) dequeue(c *claim, reason, rejection string) {
	s.queues[c.Name] = filter(s.queues[c.Name], func(other *claim) bool { return other != c })
	if len(s.queues[c.Name]) == 0 {
		delete(s.queues, c.Name)
	}
	delete(c.session.claims, c.Name)
	c.deadline.stop()
	switch c.endsAt = time.Now(); {
	case c.token == 0:
		c.rejection = rejection
		if c.respond(s.outcome(c)); c.WaitMs > 0 {
			s.record("left", c, reason)
		}
	case reason == "released" || reason == "session-ended":
		s.record("released", c, reason)
	default:
		s.record("expired", c, reason)
	}
	s.grant(c.Name)
	if c.session.isKept && len(c.session.claims) == 0 {
		s.end(c.session, reason)
	}
}

func (s *Server) holders(name string) []*claim {
	return filter(s.queues[name], func(c *claim) bool { return c.token != 0 })
}

func (s *Server) waiters(name string) []*claim { return s.queues[name][len(s.holders(name)):] }

func (s *Server) holder(held grant) *claim {
	for _, holder := range s.holders(held.Name) {
		if holder.token == held.Token {
			return holder
		}
	}
	return nil
}

func (s *Server) describeHolders(name string) []Holder {
	holders := []Holder{}
	for _, c := range s.holders(name) {
		holders = append(holders, Holder{c.session.label, c.token, c.Value})
	}
	return holders
}

func filter(claims []*claim, keeps func(*claim) bool) (kept []*claim) {
	for _, c := range claims {
		if keeps(c) {
			kept = append(kept, c)
		}
	}
	return kept
}
