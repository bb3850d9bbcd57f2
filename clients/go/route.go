package holdfast

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// bypassMargin is enough time to close a silent stream and to renew on the next one.
const bypassMargin = 2 * closeAfterTicks * tick

// A limiter is a semaphore that limits concurrent calls, and with them the number of HTTP connections.
type limiter chan struct{}

// route selects the transport of the next attempt, and waits for a slot in its limiter. It returns the target, which for
// the first attempt is the node that is preferred after that wait.
func (c *call) route(ctx context.Context, target *node) (*node, error) {
	for {
		if c.attempts == 0 {
			c.origin, c.changed = c.nodes.preference()
			target = c.origin
		}
		limit := c.limiter
		if c.stream = c.streamTo(target); c.stream != nil {
			if c.tryBypass(c.stream) {
				c.stream = nil
				return target, nil
			}
			limit = c.streamLimiter
			c.stream.idleTicks.Store(0)
		}
		if c.tryEnter(limit) {
			return target, nil
		}
		if err := c.enter(ctx, limit); err != nil {
			return nil, err
		}
	}
}

func (c *call) streamTo(n *node) *stream {
	if c.needsHTTP {
		return nil
	}
	return c.streams.to(n)
}

// tryBypass reports whether to use HTTP because the stream may be broken. Each such call needs a connection, so only a
// few do that at a time, and a wait never does. Only a renewal whose lease ends soon bypasses a merely slow stream.
func (c *call) tryBypass(s *stream) bool {
	switch {
	case c.probe != nil:
		return false
	case !c.isUrgent:
		return s.hasFailed() && c.tryEnter(c.bypasses)
	case c.now() < c.expiresAt-bypassMargin:
		return s.hasFailed() && c.tryEnter(c.urgentBypasses)
	case s.isOpen():
		return len(c.failures) > 0 && s.silentTicks.Load() >= suspectAfterTicks && c.tryEnter(c.urgentBypasses)
	}
	return !s.isConnecting() && !s.isOpen() && c.tryEnter(c.urgentBypasses)
}

// reroutes reports whether an attempt has failed only because of its stream, and prepares the next attempt.
func (c *call) reroutes(err error) bool {
	switch {
	case errors.Is(err, errTooLarge):
		c.needsHTTP = true
	case errors.Is(err, errStaleCredentials):
		// HTTP reloads the credentials, and returns the final rejection. A waiter first tries a new stream.
		c.needsHTTP, c.wasUnauthorized = c.probe == nil || c.wasUnauthorized, true
	default:
		return errors.Is(err, errNoUpgrade)
	}
	return true
}

// tryEnter exchanges the call's slot for one in this limiter, unless the limiter is full.
func (c *call) tryEnter(limit limiter) bool {
	if limit == c.entered {
		return true
	}
	if limit != nil {
		select {
		case limit <- struct{}{}:
		default:
			return false
		}
	}
	c.leave()
	c.entered = limit
	return true
}

func (c *call) enter(ctx context.Context, limit limiter) error {
	c.leave()
	timer := time.NewTimer(c.deadline - c.now())
	defer timer.Stop()
	select {
	case limit <- struct{}{}:
		c.entered = limit
	case <-timer.C:
		return fmt.Errorf("%w: %d earlier requests are still unanswered", ErrUnavailable, cap(limit))
	case <-c.abort:
	case <-ctx.Done():
	}
	return c.interruption(ctx)
}

func (c *call) leave() {
	if c.entered != nil {
		<-c.entered
		c.entered = nil
	}
}
