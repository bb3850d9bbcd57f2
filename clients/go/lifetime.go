package holdfast

import (
	"context"
	"sync"
	"time"
)

const (
	maxLateAttempts = 128
	maxSurplusEnds  = 2 // Duplicates arise when the nodes are slow, so undoing them must add little load.

	// How long an open and a closed client wait for a late response, and then for the request that undoes it.
	surplusTimeout, surplusGrace = 30 * time.Second, time.Second
)

// A lifetime ties background work to its client, so that Close can end and await that work.
type lifetime struct {
	closed       chan struct{}
	lateAttempts limiter

	mu      sync.Mutex
	pending int
	idle    chan struct{} // Closed when pending returns to 0. A WaitGroup forbids new work during a wait.
}

func newLifetime() *lifetime {
	return &lifetime{closed: make(chan struct{}), lateAttempts: make(limiter, maxLateAttempts)}
}

// begin makes drain wait until the matching call of done.
func (l *lifetime) begin() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.pending++; l.pending == 1 {
		l.idle = make(chan struct{})
	}
}

func (l *lifetime) done() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.pending--; l.pending == 0 {
		close(l.idle)
	}
}

// drain waits for the pending work. The wait has a limit, because Config.Transport may ignore a cancellation.
func (l *lifetime) drain(ctx context.Context) {
	l.mu.Lock()
	idle := l.idle
	l.mu.Unlock()
	if idle != nil {
		ctx, cancel := until(ctx, idle)
		defer cancel()
		sleep(ctx, 2*surplusGrace)
	}
}

// withGrace returns a copy of ctx that is canceled when it has existed for the duration grace in a closed client.
func (l *lifetime) withGrace(ctx context.Context, grace time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		defer cancel()
		select {
		case <-l.closed:
			sleep(ctx, grace)
		case <-ctx.Done():
		}
	}()
	return ctx, cancel
}

// outlast returns the context of an attempt that stays open after its call has ended, because only the response
// identifies what to undo.
func (l *lifetime) outlast(call context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := l.withGrace(detached{call}, surplusGrace)
	go func() {
		defer cancel()
		select {
		case <-call.Done():
		case <-ctx.Done():
			return
		}
		select {
		case l.lateAttempts <- struct{}{}:
			sleep(ctx, surplusTimeout)
			<-l.lateAttempts
		default:
		}
	}()
	return ctx, cancel
}
