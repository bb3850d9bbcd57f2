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
	s.reschedule()
	return true
}

func (r *renewer) remove(s *session) {
	r.mu.Lock()
	delete(r.sessions, s)
	isClosed := r.isClosed
	r.mu.Unlock()
	if isClosed {
		r.scanBy(-forever) // Ends the goroutine if this was the last session.
		r.closeIdleConnections()
	}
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

// close rejects further sessions.
func (r *renewer) close() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.isClosed = true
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
		if len(r.sessions) == 0 {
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
	case resp != nil && resp.lacksBatches():
		r.renewSingly(batch)
	case resp != nil && resp.status == http.StatusRequestEntityTooLarge:
		go r.renew(batch[:len(batch)/2])
		r.renew(batch[len(batch)/2:])
	default:
		for _, s := range batch {
			if errors.Is(err, ErrUnauthenticated) {
				s.stop(ReasonSessionEnded)
			}
			s.endRenewal(err)
		}
	}
}

func (r *renewer) renewSingly(batch []*session) {
	for i := range batch {
		go r.renew(batch[i : i+1])
	}
}

func (r *renewer) sendBatch(batch []*session) (*response, error) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	go func() {
		defer cancel()
		for _, s := range batch {
			select {
			case <-s.ctx.Done():
			case <-ctx.Done():
				return
			}
		}
	}()
	renewal := call{cluster: r.cluster, timeout: maxHedgeDelay, deadline: forever, isUrgent: true}
	for _, s := range batch {
		renewal.timeout = earliest(renewal.timeout, attemptTimeout(s.claim.ttl))
	}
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
			case errors.Is(result.rejection(), errSessionExpired):
				s.stop(ReasonSessionEnded)
			default:
				isComplete, resp.Detail = false, result.Detail
			}
		}
		return isComplete
	}
	return request{path: "/v1/sessions/renew-many", body: fields{"sessions": items}, succeeded: apply, isBatch: true}
}

// lacksBatches reports whether a node that predates batch renewals has rejected one.
func (r *response) lacksBatches() bool {
	return r.api < batchAPIVersion && (r.status == http.StatusNotFound || r.status == http.StatusMethodNotAllowed)
}
