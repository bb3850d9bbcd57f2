package holdfast

import (
	"context"
	"errors"
	"sync"
	"time"
)

const (
	// A waiter keeps its place in the queue only if it sends the new identity token before the old one expires.
	tokenMaxAge        = 5 * time.Second
	minAgeAfterFailure = time.Second
	// maxReloadDelay is how long after its start a reload may delay requests. Later ones use the previous credentials.
	maxReloadDelay = 200 * time.Millisecond
)

// A credentialCache decides when to reload the credentials, so that keys and identity tokens can be rotated while
// locks are held.
//
// A reload reads a file or calls Config.KeyFunc, and either can block. So it runs in its own goroutine, only one runs
// at a time, and requests do not wait long for it.
type credentialCache struct {
	load     func() (credentials, error)
	now      clock
	logf     func(format string, args ...any)
	maxDelay time.Duration

	mu        sync.Mutex
	current   credentials
	startedAt time.Duration // When the latest reload began.
	pending   *reload       // Nil unless a reload is running.
	hasWarned bool
}

type reload struct {
	done chan struct{}
	err  error
}

// get returns the credentials for the next request.
func (c *credentialCache) get(ctx context.Context) credentials {
	c.mu.Lock()
	if (c.current.isToken || c.current.awaitsKey) && c.now()-c.startedAt >= tokenMaxAge {
		c.startLocked()
	}
	pending, delay := c.pending, c.startedAt+c.maxDelay-c.now()
	c.mu.Unlock()
	if pending != nil && delay > 0 {
		ctx, cancel := context.WithTimeout(ctx, delay)
		defer cancel()
		_ = pending.wait(ctx) // The previous credentials may still be valid.
	}
	return c.cached()
}

// connectionFailed reloads in the background, because the cluster may have a new certificate.
func (c *credentialCache) connectionFailed() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.now()-c.startedAt >= minAgeAfterFailure {
		c.startLocked()
	}
}

// reload returns credentials that were loaded after this call began.
func (c *credentialCache) reload(ctx context.Context) (credentials, error) {
	c.awaitPending(ctx)
	c.mu.Lock()
	pending := c.startLocked()
	c.mu.Unlock()
	err := pending.wait(ctx)
	return c.cached(), err
}

func (c *credentialCache) awaitPending(ctx context.Context) {
	c.mu.Lock()
	pending := c.pending
	c.mu.Unlock()
	if pending != nil {
		_ = pending.wait(ctx)
	}
}

func (c *credentialCache) cached() credentials {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.current
}

func (c *credentialCache) startLocked() *reload {
	if c.pending == nil {
		c.pending, c.startedAt = &reload{done: make(chan struct{})}, c.now()
		go c.run(c.pending)
	}
	return c.pending
}

func (c *credentialCache) run(r *reload) {
	defer close(r.done)
	loaded, err := c.load()
	c.mu.Lock()
	if err == nil && loaded.key == "" && c.current.key != "" { // Without its key, the client would have no pin.
		err = errors.New("holdfast: the key is empty")
	}
	if err == nil {
		c.current = loaded
	}
	shouldWarn := err != nil && !c.hasWarned
	r.err, c.pending, c.hasWarned = err, nil, err != nil
	c.mu.Unlock()
	if shouldWarn {
		c.logf("%v; keeping the previous credentials", err)
	}
}

func (r *reload) wait(ctx context.Context) error {
	select {
	case <-r.done:
		return r.err
	case <-ctx.Done():
		return ctx.Err()
	}
}
