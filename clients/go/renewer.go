package holdfast

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"time"
)

const (
	clockCheckInterval = 250 * time.Millisecond // Timers stop while the machine is suspended.
	maxBatchSize       = 500
	batchAPIVersion    = 4
	maxFallbackDelay   = 5 * time.Second
)

// A renewer renews the sessions of a client in batches, and stops each session whose lease has run out.
//
// One goroutine runs while there are sessions. It neither waits for the network nor calls the application, so nothing
// can delay the notification of a loss.
type renewer struct {
	*cluster
	wake chan struct{}

	mu        sync.Mutex
	sessions  map[*session]struct{}
	scanAt    time.Duration
	isRunning bool
	isClosed  bool
}

// add reports false if the client is closed.
func (r *renewer) add(s *session) bool {
	dueAt := s.dueAt
	r.mu.Lock()
	if r.isClosed {
		r.mu.Unlock()
		return false
	}
	r.sessions[s] = struct{}{}
	if !r.isRunning {
		r.isRunning = true
		go r.run()
	}
	r.mu.Unlock()
	r.scanBy(dueAt)
	return true
}

// retain makes Close wait for the release of a session, which a scan may already have removed as abandoned.
func (r *renewer) retain(s *session) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.sessions[s] = struct{}{}
}

func (r *renewer) remove(s *session) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.sessions, s)
}

func (r *renewer) all() []*session {
	r.mu.Lock()
	defer r.mu.Unlock()
	sessions := make([]*session, 0, len(r.sessions))
	for s := range r.sessions {
		sessions = append(sessions, s)
	}
	return sessions
}

func (r *renewer) size() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.sessions)
}

// renewHeld makes the renewals of all granted locks due. It schedules one scan, because each scan visits all sessions.
func (r *renewer) renewHeld() {
	for _, s := range r.all() {
		s.mu.Lock()
		if s.token != 0 {
			s.dueAt = s.renewedAt
		}
		s.mu.Unlock()
	}
	r.scanBy(-forever)
}

// renewNoticed fetches the revocation notices of these sessions. A renewal that is in flight may have missed them.
func (r *renewer) renewNoticed(ids map[string]bool) {
	for _, s := range r.all() {
		if ids[s.id] {
			s.isSingleUse.Store(true)
			go s.renew(s.ctx) // After an error, the next regular renewal fetches the notice.
		}
	}
	r.idle.sweepWith(ids)
}

// close rejects further sessions, and ends the goroutine. The caller must stop the existing sessions.
func (r *renewer) close() {
	r.mu.Lock()
	r.isClosed = true
	r.mu.Unlock()
	r.scanBy(-forever)
}

// scanBy schedules a scan for this time at the latest. The caller must not hold the mutex of a session.
func (r *renewer) scanBy(at time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if at < r.scanAt {
		r.scanAt = at
		select {
		case r.wake <- struct{}{}:
		default:
		}
	}
}

func (r *renewer) run() {
	for {
		r.mu.Lock()
		if len(r.sessions) == 0 || r.isClosed {
			r.isRunning = false
			r.mu.Unlock()
			return
		}
		if now := r.now(); now >= r.scanAt {
			r.scanLocked(now)
		}
		timer := time.NewTimer(earliest(r.scanAt-r.now(), clockCheckInterval))
		r.mu.Unlock()
		select {
		case <-timer.C:
		case <-r.wake:
			timer.Stop()
		}
	}
}

// scanLocked starts the renewals that are due. Sessions that are halfway to their renewal join the batch, so that the
// schedules of all sessions converge.
func (r *renewer) scanLocked(now time.Duration) {
	r.scanAt = forever
	var batch []*session
	isAnyDue := false
	for s := range r.sessions {
		dueAt, endsAt := s.schedule()
		if endsAt <= now && s.isAbandoned() {
			delete(r.sessions, s)
			continue
		}
		if endsAt > now {
			r.scanAt = earliest(r.scanAt, endsAt)
		}
		if dueAt > now {
			r.scanAt = earliest(r.scanAt, dueAt)
		}
		isAnyDue = isAnyDue || dueAt <= now
		if dueAt <= now || (dueAt-s.claim.ttl/6 <= now && r.supportsBatches()) {
			batch = append(batch, s)
		}
	}
	for isAnyDue && len(batch) > 0 {
		size := len(batch)
		if size > maxBatchSize {
			size = maxBatchSize
		}
		for _, s := range batch[:size] {
			s.beginRenewal()
		}
		go r.renew(batch[:size])
		batch = batch[size:]
	}
}

// supportsBatches reports false if the preferred node is known to run release 0.2.0 or earlier.
func (r *renewer) supportsBatches() bool {
	preferred, _ := r.nodes.preference()
	version := preferred.api.Load()
	return version == 0 || version >= batchAPIVersion
}

// renew retries until each session is renewed, is rejected, or has stopped.
func (r *renewer) renew(batch []*session) {
	if len(batch) == 1 {
		batch[0].endRenewal(batch[0].renew(batch[0].ctx))
		return
	}
	if !r.supportsBatches() {
		r.renewSingly(batch)
		return
	}
	switch resp, err := r.sendBatch(batch); {
	case resp != nil && resp.status == http.StatusRequestEntityTooLarge:
		go r.renew(batch[:len(batch)/2])
		r.renew(batch[len(batch)/2:])
	case errors.Is(err, ErrUnauthenticated) && resp.isProblem():
		for _, s := range batch {
			s.stop(ReasonSessionEnded)
		}
	case resp != nil && err != nil: // The node or a proxy does not have the route.
		r.renewSingly(batch)
	default:
		for _, s := range batch {
			s.endRenewal(nil)
		}
	}
}

func (r *renewer) renewSingly(batch []*session) {
	for i := range batch {
		go r.renew(batch[i : i+1])
	}
}

func (r *renewer) fallbackDelay(batch []*session, isBulk bool) time.Duration {
	shortest := forever
	for _, s := range batch {
		left, _ := s.status()
		shortest = earliest(shortest, left)
	}
	if isBulk && r.streams.preferred().isOpen() {
		return shortest / 2 // A stream has no route that a proxy could block, so the batch is more likely queued.
	}
	return earliest(shortest/4, maxFallbackDelay)
}

// fallBack renews singly while a batch is overdue, because a proxy that blocks the route can look like an outage. It
// returns when no session needs the batch any longer, or when ctx ends.
func (r *renewer) fallBack(ctx context.Context, batch []*session) {
	var renewals sync.WaitGroup
	defer renewals.Wait()
	renew := func(s *session) {
		defer renewals.Done()
		ctx, cancel := until(ctx, s.ctx.Done())
		defer cancel()
		if s.ctx.Err() != nil {
			return
		}
		if err := s.renew(ctx); ctx.Err() == nil {
			s.endRenewal(err)
		}
	}
	// One renewal at a time until one has a response, so that a real outage does not cause a request per session.
	isReachable := false
	for i := 0; i < len(batch) && ctx.Err() == nil; i++ {
		if renewals.Add(1); isReachable {
			go renew(batch[i])
		} else {
			renew(batch[i])
			isReachable = batch[i].ctx.Err() == nil
		}
	}
}

// sendBatch returns no response if the batch has become unnecessary.
func (r *renewer) sendBatch(batch []*session) (*response, error) {
	ctx, cancel := until(context.Background(), r.lifetime.closed)
	defer cancel()
	renewal := call{cluster: r.cluster, timeout: maxHedgeDelay, deadline: forever, expiresAt: forever, isUrgent: true}
	for _, s := range batch {
		_, endsAt := s.schedule()
		renewal.expiresAt = earliest(renewal.expiresAt, endsAt)
		renewal.timeout = earliest(renewal.timeout, attemptTimeout(s.claim.ttl))
	}
	renewal.isBulk = r.size() > maxBatchSize
	go func(delay time.Duration) {
		defer cancel()
		sleep(ctx, delay)
		r.fallBack(ctx, batch)
	}(r.fallbackDelay(batch, renewal.isBulk))
	renewal.request = func() request { return batchRequest(batch) }
	return renewal.do(ctx)
}

// batchRequest renews the sessions that are still in use. Each result is applied as it arrives, and the request is
// retried as long as any session has none.
func batchRequest(batch []*session) request {
	sessions, items := make([]*session, 0, len(batch)), make([]fields, 0, len(batch))
	for _, s := range batch {
		if _, reason := s.status(); reason == "" {
			sessions, items = append(sessions, s), append(items, fields{"session": s.id})
		}
	}
	apply := func(resp *response) (isComplete bool) {
		if len(resp.Results) != len(sessions) {
			return false
		}
		isComplete = true
		for i, s := range sessions {
			switch result := &resp.Results[i]; {
			case result.Type == "" && hasLease(result):
				result.sentAt = resp.sentAt
				s.extend(result)
			case result.isProblem() && errors.Is(result.rejection(), errSessionExpired):
				s.stop(ReasonSessionEnded)
			default:
				isComplete, resp.Detail, resp.hasFailedResult = false, result.Detail, true
			}
		}
		return isComplete
	}
	body := fields{"sessions": items}
	return request{path: "/v1/sessions/renew-many", op: "renew", body: body, batch: items, succeeded: apply}
}
