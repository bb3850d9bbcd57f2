package holdfast

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"holdfast/internal/manager"
	"holdfast/internal/memory"
)

const (
	// With this TTL, the client tries the next node after 100 ms. No lease expires unless a test advances the clock.
	ttl     = 600 * time.Millisecond
	timeout = time.Minute
)

var background = context.Background()

// A fault decides what happens to a request. It can call serve to pass the request on to the server.
type fault func(r *http.Request, serve func() (*http.Response, error)) (*http.Response, error)

// A harness is a client of the nodes a, b and c, with a manual clock and a faulty network.
type harness struct {
	*Client
	t      *testing.T
	server memory.Server
	clock  atomic.Int64

	mu     sync.Mutex
	faults map[string]fault
	sent   []string // Host and path of each request.
}

func newHarness(t *testing.T) *harness {
	t.Parallel()
	h := &harness{t: t, faults: map[string]fault{}}
	client, err := New(Config{
		Nodes: []string{"http://a", "http://b", "http://c"}, TTL: ttl, Transport: h, Logf: func(string, ...any) {},
	})
	if err != nil {
		t.Fatal(err)
	}
	client.cluster.now = func() time.Duration { return time.Duration(h.clock.Load()) }
	h.Client = client
	return h
}

func (h *harness) RoundTrip(r *http.Request) (*http.Response, error) {
	h.mu.Lock()
	h.sent = append(h.sent, r.URL.Host+r.URL.Path)
	inject := h.faults[r.URL.Host]
	h.mu.Unlock()
	if inject == nil {
		return h.server.RoundTrip(r)
	}
	return inject(r, func() (*http.Response, error) { return h.server.RoundTrip(r) })
}

func (h *harness) setClock(now time.Duration) { h.clock.Store(int64(now)) }

// prefer makes the node with this index active, by failing any other active connection.
func (h *harness) prefer(index int) {
	d := h.cluster.driver
	wanted, isActive := d.nodes.all()[index], false
	h.eventually("the client switches", func() bool {
		d.locked(func() {
			if isActive = d.active != nil && d.active.node == wanted; isActive {
				d.reportAddresses()
				return
			}
			d.step(manager.Event{Type: manager.Addresses, Addresses: []string{wanted.String()}})
			if d.active != nil {
				d.active.fail(errNoResponse)
			}
			load := d.load()
			load.Sessions++ // An idle client would not dial.
			d.step(manager.Event{Type: manager.Tick, Load: load})
		})
		return isActive
	})
}

// streamInOrder restarts the manager with a seed for which it dials the first three addresses in their given order.
func (c *Client) streamInOrder() { c.cluster.driver.locked(func() { c.cluster.driver.reset(true, 4) }) }

// inject sets the fault of each node in the string. A nil fault restores normal service.
func (h *harness) inject(nodes string, f fault) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, node := range nodes {
		h.faults[string(node)] = f
	}
}

// count returns the number of requests whose host and path contain part.
func (h *harness) count(part string) int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return strings.Count(strings.Join(h.sent, "\n"), part)
}

func (h *harness) acquire(name string, options ...Option) *Lock {
	h.t.Helper()
	ctx, cancel := context.WithTimeout(background, timeout)
	defer cancel()
	lock, err := h.Acquire(ctx, name, options...)
	if err != nil {
		h.t.Fatal(err)
	}
	return lock
}

// enqueue starts to wait for a lock, and returns when the request is in the queue.
func (h *harness) enqueue(ctx context.Context, name string, options ...Option) <-chan error {
	h.t.Helper()
	done := make(chan error, 1)
	go func() {
		lock, err := h.Acquire(ctx, name, options...)
		if err == nil {
			err = lock.Err()
		}
		done <- err
	}()
	h.eventually("the waiter is queued", func() bool { return h.waiters(name) == 1 })
	return done
}

func (h *harness) isHeld(name string) bool {
	holders, _ := h.server.Inspect(name)
	return len(holders) > 0
}

func (h *harness) waiters(name string) int {
	_, waiters := h.server.Inspect(name)
	return waiters
}

func (h *harness) eventually(what string, condition func() bool) {
	h.t.Helper()
	for start := time.Now(); !condition(); time.Sleep(time.Millisecond) {
		if time.Since(start) > timeout {
			h.t.Fatalf("timed out: %s", what)
		}
	}
}

func frozen(r *http.Request, _ func() (*http.Response, error)) (*http.Response, error) {
	<-r.Context().Done()
	return nil, r.Context().Err()
}

func down(*http.Request, func() (*http.Response, error)) (*http.Response, error) {
	return nil, errors.New("connection refused")
}

func responding(status int, body string) fault {
	return func(*http.Request, func() (*http.Response, error)) (*http.Response, error) {
		return &http.Response{StatusCode: status, Body: io.NopCloser(strings.NewReader(body))}, nil
	}
}

// on applies a fault only to the requests whose path ends with suffix.
func on(suffix string, f fault) fault {
	return func(r *http.Request, serve func() (*http.Response, error)) (*http.Response, error) {
		if strings.HasSuffix(r.URL.Path, suffix) {
			return f(r, serve)
		}
		return serve()
	}
}

// withHeader sets a header in the responses of a fault.
func withHeader(name, value string, f fault) fault {
	return func(r *http.Request, serve func() (*http.Response, error)) (*http.Response, error) {
		resp, err := f(r, serve)
		if err == nil {
			resp.Header = http.Header{name: {value}}
		}
		return resp, err
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func receive[T any](t *testing.T, from <-chan T) T {
	t.Helper()
	select {
	case value := <-from:
		return value
	case <-time.After(timeout):
		t.Fatal("timed out")
		panic("unreachable")
	}
}

func wantError(t *testing.T, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Fatalf("got error %v, want %v", got, want)
	}
}

func wantLoss(t *testing.T, err error, want LossReason) {
	t.Helper()
	var lost *LostError
	if !errors.As(err, &lost) || !errors.Is(err, ErrLockLost) || lost.Reason != want {
		t.Fatalf("got %v, want a loss with reason %q", err, want)
	}
}
