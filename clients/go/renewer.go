package holdfast

import (
	"sync"
	"time"
)

const clockCheckInterval = 250 * time.Millisecond // Timers stop while the machine is suspended.

// A renewer renews the sessions of a client in batches, and stops each session whose lease has run out.
//
// One goroutine runs while there are sessions. It neither waits for the network nor calls the application, so nothing
// can delay the notification of a loss.
type renewer struct {
	*cluster
	wake chan struct{}

	mu          sync.Mutex
	sessions    map[*session]struct{}
	scanAt      time.Duration
	shortestTTL time.Duration // Until the next scan, it may be that of a session that has ended.
	isRunning   bool
	isClosed    bool
}

// add reports false if the client is closed.
func (r *renewer) add(s *session) bool {
	dueAt := s.dueAt
	r.mu.Lock()
	if r.isClosed {
		r.mu.Unlock()
		return false
	}
	if len(r.sessions) == 0 || s.claim.ttl < r.shortestTTL {
		r.shortestTTL = s.claim.ttl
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
	size, _ := r.summary()
	return size
}

func (r *renewer) summary() (size int, shortestTTL time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.sessions) == 0 {
		return 0, forever
	}
	return len(r.sessions), r.shortestTTL
}

// beginAll returns the sessions that can be renewed now, for start.
func (r *renewer) beginAll() (batch []*session) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for s := range r.sessions {
		if dueAt, _ := s.schedule(); dueAt != forever {
			s.beginRenewal()
			batch = append(batch, s)
		}
	}
	return batch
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

// close rejects further sessions, and closes and returns the existing ones. The goroutine ends with the last block.
func (r *renewer) close() []*session {
	r.mu.Lock()
	r.isClosed = true
	r.mu.Unlock()
	sessions := r.all()
	for _, s := range sessions {
		s.close()
	}
	r.scanBy(-forever)
	return sessions
}

// hasLease reports whether any session is still being renewed.
func (r *renewer) hasLease() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.hasLeaseLocked()
}

func (r *renewer) hasLeaseLocked() bool {
	for s := range r.sessions {
		if s.ctx.Err() == nil {
			return true
		}
	}
	return false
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
		if len(r.sessions) == 0 || (r.isClosed && !r.hasLeaseLocked()) {
			r.isRunning = false
			r.mu.Unlock()
			return
		}
		now := r.now()
		if now >= r.scanAt {
			r.scanLocked(now)
			now = r.now()
		}
		timer := time.NewTimer(min(r.scanAt-now, clockCheckInterval))
		r.mu.Unlock()
		select {
		case <-timer.C:
		case <-r.wake:
			timer.Stop()
		}
	}
}

// scanLocked starts the renewals that are due. Sessions in the last quarter of their period join the batch, so a
// period has few batches. Each new session starts a batch, so a longer interval would renew the other sessions more
// often.
func (r *renewer) scanLocked(now time.Duration) {
	r.scanAt, r.shortestTTL = forever, forever
	var batch []*session
	isAnyDue := false
	for s := range r.sessions {
		dueAt, endsAt := s.schedule()
		if endsAt <= now && s.isAbandoned() {
			delete(r.sessions, s)
			continue
		}
		r.shortestTTL = min(r.shortestTTL, s.claim.ttl)
		if endsAt > now {
			r.scanAt = min(r.scanAt, endsAt)
		}
		if dueAt > now {
			r.scanAt = min(r.scanAt, dueAt)
		}
		isAnyDue = isAnyDue || dueAt <= now
		if dueAt-s.claim.ttl/12 <= now {
			batch = append(batch, s)
		}
	}
	if isAnyDue {
		for _, s := range batch {
			s.beginRenewal()
		}
		go r.driver.locked(func() { r.start(batch) })
	}
}

// start sends renewals together, and applies their results in the background. It requires the mutex of the driver.
func (r *renewer) start(batch []*session) {
	for _, s := range batch {
		renewal := s.newRenewal(s.ctx, fields{}, forever)
		renewal.isScheduled, renewal.mayBatch = true, true
		renewal.start()
		go func(s *session) { s.endRenewal(s.applyRenewal(renewal.await())) }(s)
	}
}
