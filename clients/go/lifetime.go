package holdfast

import (
	"context"
	"sync"
	"time"
)

const (
	maxLateAttempts = 128

	// How long an open and a closed client wait for a late response, and then for the request that undoes it.
	surplusTimeout, surplusGrace = 30 * time.Second, time.Second
)

// A limiter is a semaphore.
type limiter chan struct{}

// A workGroup counts background work. Unlike a WaitGroup, it allows new work during a wait.
type workGroup struct {
	mu      sync.Mutex
	pending int
	idle    chan struct{} // Closed when pending returns to 0.
}

func (g *workGroup) spawn(work func()) {
	g.begin()
	go func() {
		defer g.done()
		work()
	}()
}

// begin makes drain wait until the matching call of done.
func (g *workGroup) begin() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.pending++; g.pending == 1 {
		g.idle = make(chan struct{})
	}
}

func (g *workGroup) done() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.pending--; g.pending == 0 {
		close(g.idle)
	}
}

// drain waits for the pending work. The wait has a limit, because Config.Transport may ignore a cancellation.
func (g *workGroup) drain(ctx context.Context) {
	g.mu.Lock()
	idle := g.idle
	g.mu.Unlock()
	if idle != nil {
		ctx, cancel := until(ctx, idle)
		defer cancel()
		sleep(ctx, 2*surplusGrace)
	}
}

// A lifetime ties background work to its client, so that Close can end and await that work.
type lifetime struct {
	workGroup
	closed       chan struct{}
	lateAttempts limiter
}

func newLifetime() *lifetime {
	return &lifetime{closed: make(chan struct{}), lateAttempts: make(limiter, maxLateAttempts)}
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

// awaitLate waits in the background for an attempt whose call has ended, at most until stop. Then it calls withdraw.
func (l *lifetime) awaitLate(withdraw func()) (stop func()) {
	ctx, cancel := l.withGrace(context.Background(), surplusGrace)
	l.spawn(func() {
		defer withdraw()
		defer cancel()
		select {
		case l.lateAttempts <- struct{}{}:
			sleep(ctx, surplusTimeout)
			<-l.lateAttempts
		default:
		}
	})
	return cancel
}
