package holdfast

import (
	"context"
	"sync"
	"time"
)

const (
	maxIdleSessions = 1024
	maxIdleTTL      = time.Minute // A process that exits without Close leaves its idle sessions until they expire.
)

// An idleSession is all that carries over from one lock to the next. Each lock has its own session value, so no renewal
// or retry of an earlier lock can change the state of a later one.
//
// It belongs to one stream, and is left to expire when that stream closes. The client may have missed a revocation of
// the session, may now use another account, or may run in a cloned machine whose original holds a lock in the session.
type idleSession struct {
	id             string
	seq, lastToken int64
	renewedAt      time.Duration
	stream         *stream
}

// A sessionPool keeps the sessions of released locks, which saves one commit of three. It does not renew them, and ends
// each when its renewal would be due.
type sessionPool struct {
	*cluster

	mu      sync.Mutex
	byTTL   map[time.Duration][]idleSession
	size    int
	sweeper *time.Timer // Nil unless a sweep is scheduled.
}

// reusableStream returns the active stream, or nil if sessions with this TTL must not be kept idle.
func (p *sessionPool) reusableStream(ttl time.Duration) *stream {
	s := p.driver.activeStream.Load()
	if ttl > maxIdleTTL || s == nil || s.state.Load().Limits.Sessions != nil || isClosed(p.lifetime.closed) {
		return nil
	}
	return s
}

func (s idleSession) isUsable(on *stream, ttl, now time.Duration) bool {
	return s.stream == on && now < s.renewedAt+ttl/3
}

// take returns the most recently used session, so that surplus sessions end.
func (p *sessionPool) take(ttl, now time.Duration) (s idleSession, ok bool) {
	on := p.reusableStream(ttl)
	p.mu.Lock()
	defer p.mu.Unlock()
	for idle := p.byTTL[ttl]; len(idle) > 0; {
		s, idle = idle[len(idle)-1], idle[:len(idle)-1]
		p.byTTL[ttl], p.size = idle, p.size-1
		if s.isUsable(on, ttl, now) {
			return s, true
		}
		p.discard(s)
	}
	return idleSession{}, false
}

func (p *sessionPool) put(ttl time.Duration, s idleSession) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.size == maxIdleSessions || isClosed(p.lifetime.closed) {
		p.discard(s)
		return
	}
	p.byTTL[ttl], p.size = append(p.byTTL[ttl], s), p.size+1
	if p.sweeper == nil {
		p.sweeper = time.AfterFunc(clockCheckInterval, p.sweep)
	}
}

// sweep ends the sessions that cannot be reused. In a closed client, those are all of them.
func (p *sessionPool) sweep() { p.sweepWith(nil) }

// sweepWith is like sweep, and also ends the sessions with these IDs.
func (p *sessionPool) sweepWith(ids map[string]bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for ttl, idle := range p.byTTL {
		kept, on, now := idle[:0], p.reusableStream(ttl), p.now()
		for _, s := range idle {
			if s.isUsable(on, ttl, now) && !ids[s.id] {
				kept = append(kept, s)
			} else {
				p.size--
				p.discard(s)
			}
		}
		if p.byTTL[ttl] = kept; len(kept) == 0 {
			delete(p.byTTL, ttl)
		}
	}
	if p.size > 0 {
		p.sweeper.Reset(clockCheckInterval)
	} else if p.sweeper != nil {
		p.sweeper.Stop()
		p.sweeper = nil
	}
}

// discard ends a session in the background. After a failure, the session expires by itself.
func (p *sessionPool) discard(s idleSession) {
	p.lifetime.spawn(func() {
		body, parent := fields{"session": s.id}, context.Background()
		if s.stream != nil {
			parent = s.stream.ctx
		}
		ctx, cancel := p.lifetime.withGrace(parent, surplusGrace)
		defer cancel()
		if s.stream == nil { // The session has just been opened, so any connection may end it.
			_, _ = p.driver.newCall(ctx, opEnd, body, forever, p.now()+surplusTimeout).do()
			return
		}
		p.driver.locked(func() { s.stream.post(opEnd, body, func(*response) { cancel() }) })
		sleep(ctx, surplusTimeout)
	})
}
