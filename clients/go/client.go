package holdfast

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"sync"
	"time"
)

const (
	requestTimeout = 10 * time.Second // How long to retry a request that does not wait for a lock.
	waitGrace      = 2 * time.Second  // How long to wait for the response after the wait limit has passed.
)

// A Client is a client of one cluster. Create one per process, and share it.
type Client struct {
	config  Config
	cluster *cluster

	mu       sync.Mutex
	closed   chan struct{}
	sessions map[*session]struct{}
}

// Work is a function that runs while a lock is held. Its context is canceled when the lock is lost, or when the
// caller's context ends.
type Work func(ctx context.Context, lock *Lock) error

// New creates a client. It connects when it is first used.
func New(config Config) (*Client, error) {
	config, err := config.normalize()
	if err != nil {
		return nil, err
	}
	var initial credentials
	if config.usesTLS() {
		if initial, err = config.loadCredentials(); err != nil {
			return nil, err
		}
	}
	transport := &transport{custom: config.Transport, credentials: &credentialCache{
		load: config.loadCredentials, now: leaseClock, logf: config.Logf, maxDelay: maxReloadDelay,
		current: initial, startedAt: -forever,
	}}
	return &Client{
		config: config,
		cluster: &cluster{
			urls: config.Nodes, transport: transport, now: leaseClock, logf: config.Logf, changed: make(chan struct{}),
		},
		closed:   make(chan struct{}),
		sessions: map[*session]struct{}{},
	}, nil
}

// Acquire waits for the lock in FIFO order. The caller must release it.
//
// The context limits only the wait: once Acquire has returned, canceling it has no effect on the lock. If it ends
// first, the request leaves the queue and the error matches the context's error.
func (c *Client) Acquire(ctx context.Context, name string, options ...Option) (*Lock, error) {
	claim := &claim{name: name, ttl: c.config.TTL, wait: forever, permits: 1, take: 1}
	for _, option := range options {
		option(claim)
	}
	if err := claim.validate(); err != nil {
		return nil, err
	}
	waitUntil := c.cluster.now() + claim.wait
	deadline := waitUntil + waitGrace
	if claim.wait == 0 {
		deadline = waitUntil + requestTimeout
	}
	ctx, cancel := until(ctx, c.closed)
	defer cancel()
	for !isClosed(c.closed) {
		lock, err := c.acquireInNewSession(ctx, claim, waitUntil, deadline)
		switch {
		case err == nil:
			return lock, nil
		case isClosed(c.closed):
		case !errors.Is(err, errSessionExpired):
			return nil, err
		case c.cluster.now() >= deadline:
			return nil, fmt.Errorf("%w: the session expired while waiting for %q", ErrUnavailable, name)
		}
	}
	return nil, ErrClosed
}

// TryAcquire acquires the lock if it is available now, and fails with [ErrLockHeld] otherwise.
func (c *Client) TryAcquire(ctx context.Context, name string, options ...Option) (*Lock, error) {
	return c.Acquire(ctx, name, append(options[:len(options):len(options)], WithWait(0))...)
}

// Do acquires the lock, calls work, and releases the lock. If the lock was lost in the meantime, it returns a
// [*LostError], and otherwise the error of work.
func (c *Client) Do(ctx context.Context, name string, work Work, options ...Option) error {
	lock, err := c.Acquire(ctx, name, options...)
	if err != nil {
		return err
	}
	_, err = lock.run(ctx, work)
	return err
}

// Lead campaigns for leadership, and calls work when elected. After a loss, it waits for work to return and campaigns
// again. It returns the result of the first term that ends without a loss.
func (c *Client) Lead(ctx context.Context, name string, work Work, options ...Option) error {
	for {
		lock, err := c.Acquire(ctx, name, options...)
		if err != nil {
			return err
		}
		if lost, err := lock.run(ctx, work); !lost {
			return err
		}
	}
}

// Leader returns the current leader of an election, or nil if there is none.
func (c *Client) Leader(ctx context.Context, name string) (*Holder, error) {
	holders, err := c.Holders(ctx, name)
	if len(holders) == 0 {
		return nil, err
	}
	return &holders[0], nil
}

// Holders returns the current holders of a lock.
func (c *Client) Holders(ctx context.Context, name string) ([]Holder, error) {
	if isClosed(c.closed) {
		return nil, ErrClosed
	}
	req := request{path: "/v1/lock?name=" + url.QueryEscape(name), succeeded: hasHolders}
	resp, err := c.cluster.send(ctx, req, maxHedgeDelay, c.cluster.now()+requestTimeout)
	if err != nil {
		return nil, err
	}
	return resp.Holders, nil
}

// Refresh renews all leases now, so that revocations take effect without waiting for the next renewal.
// Programs do not have to call it.
func (c *Client) Refresh(ctx context.Context) error {
	for _, s := range c.openSessions() {
		ctx, cancel := until(ctx, s.ctx.Done())
		err := s.renew(ctx)
		cancel()
		if err != nil && s.ctx.Err() == nil {
			return err
		}
	}
	return nil
}

// Close shuts down gracefully: it ends all waits, cancels the contexts of all locks, and stops renewing them.
//
// A lock is released only when its work ends, by Release or by returning from a [Work], and is otherwise left to
// expire. Close waits for either, or until ctx ends. Inside the work, pass the lock's context: Close then returns at
// once, instead of waiting for the caller's own lease to expire.
func (c *Client) Close(ctx context.Context) error {
	c.mu.Lock()
	if !isClosed(c.closed) {
		close(c.closed)
	}
	c.mu.Unlock()
	defer c.cluster.transport.closeIdleConnections()
	sessions := c.openSessions()
	for _, s := range sessions {
		s.stop(ReasonClosed)
	}
	for _, s := range sessions {
		if err := s.drain(ctx); err != nil {
			return err
		}
	}
	return nil
}

// acquireInNewSession opens a session and waits for the lock. It fails with errSessionExpired if the session is lost
// before the lock is usable. After any failure it ends the session, which frees any grant or queue entry.
func (c *Client) acquireInNewSession(
	ctx context.Context, claim *claim, waitUntil, deadline time.Duration,
) (*Lock, error) {
	s, err := c.openSession(ctx, claim, deadline)
	if err != nil {
		return nil, err
	}
	token, err := s.waitForGrant(ctx, waitUntil, deadline)
	if _, reason := s.status(); reason != "" && ctx.Err() == nil {
		err = errSessionExpired
	} else if err == nil {
		err = ctx.Err()
	}
	if err != nil {
		s.end(0)
		return nil, err
	}
	lockCtx := &leaseContext{s.ctx, s.cancel, s}
	return &Lock{session: s, ctx: lockCtx, token: token, keepUntil: s.now() + claim.atLeast}, nil
}

func (c *Client) openSession(ctx context.Context, claim *claim, deadline time.Duration) (*session, error) {
	body := fields{"ttlMs": millis(claim.ttl), "label": c.config.Label, "notices": true}
	req := request{path: "/v1/sessions", body: body, succeeded: hasLease}
	resp, err := c.cluster.send(ctx, req, hedgeDelay(claim.ttl), deadline)
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if isClosed(c.closed) {
		return nil, ErrClosed // The session holds nothing, and expires by itself.
	}
	s := &session{
		cluster: c.cluster, id: resp.Session, claim: claim, renewedAt: resp.sentAt, revokedAt: forever,
		noticed: make(chan struct{}), ending: make(chan struct{}), ended: make(chan struct{}), onEnded: c.forget,
	}
	s.ctx, s.cancel = context.WithCancel(detached{ctx})
	c.sessions[s] = struct{}{}
	go s.watchLease()
	go s.keepAlive()
	return s, nil
}

func (c *Client) forget(s *session) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.sessions, s)
	if isClosed(c.closed) {
		c.cluster.transport.closeIdleConnections()
	}
}

func (c *Client) openSessions() []*session {
	c.mu.Lock()
	defer c.mu.Unlock()
	sessions := make([]*session, 0, len(c.sessions))
	for s := range c.sessions {
		sessions = append(sessions, s)
	}
	return sessions
}
