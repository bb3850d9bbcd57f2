package holdfast

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"
)

// streamIdleTimeout is how long a stream may be silent. A node sends a message at least every 15 seconds.
const streamIdleTimeout = 20 * time.Second

// An Event is a change of a lock. Later releases may add types and reasons.
type Event struct {
	// ID is the position of the event in the cluster's log.
	ID string
	// Type is "granted", "released", "expired", "notice", "queued" or "left". The type "leader" reports a new leader
	// node, and "gap" reports that events were missed. Those two have no Name.
	Type        string
	Name        string
	Label       string // The label of the holder or waiter.
	Token       int64
	Reason      string // Why a grant or a wait has ended, for example "session-expired".
	QueueLength int    // The number of waiters after the event.
}

// A Stream delivers values in order. If its node fails, it resumes on another one. Only one goroutine may call Next.
type Stream[T any] struct {
	next   func() (T, error)
	cancel context.CancelFunc
}

// Next waits for the next value. It fails when the stream's context ends, when the stream or the client is closed, or
// when a node rejects the request. An outage only delays it.
func (s *Stream[T]) Next() (T, error) { return s.next() }

// Close ends the stream and closes its connection. Any goroutine may call it.
func (s *Stream[T]) Close() { s.cancel() }

// Watch streams the events of all locks whose names start with prefix. Every event after the call has returned is
// delivered, or reported by a "gap". The caller must close the stream or cancel ctx.
func (c *Client) Watch(ctx context.Context, prefix string) (*Stream[Event], error) {
	w, err := c.watch(ctx, prefix)
	if err != nil {
		return nil, err
	}
	return &Stream[Event]{next: w.next, cancel: w.cancel}, nil
}

// Observe streams the current leader of an election, and then each change. The value is nil while there is no leader. A
// term that ends before the client has read its leader is skipped. The caller must close the stream or cancel ctx.
func (c *Client) Observe(ctx context.Context, name string) (*Stream[*Holder], error) {
	w, err := c.watch(ctx, name)
	if err != nil {
		return nil, err
	}
	mayHaveChanged, lastToken := true, int64(-1)
	next := func() (*Holder, error) {
		for {
			if mayHaveChanged {
				holders, err := c.holders(w.ctx, name, forever)
				if err != nil {
					return nil, w.explain(err)
				}
				mayHaveChanged = false
				if leader, token := leaderOf(holders); token != lastToken {
					lastToken = token
					return leader, nil
				}
			}
			event, err := w.next()
			if err != nil {
				return nil, err
			}
			changesHolder := event.Type == "granted" || event.Type == "released" || event.Type == "expired"
			mayHaveChanged = event.Type == "gap" || (changesHolder && event.Name == name)
		}
	}
	return &Stream[*Holder]{next: next, cancel: w.cancel}, nil
}

func leaderOf(holders []Holder) (leader *Holder, token int64) {
	if len(holders) == 0 {
		return nil, 0
	}
	return &holders[0], holders[0].Token
}

// A watcher reads events from one node at a time.
type watcher struct {
	client *Client
	ctx    context.Context
	cancel context.CancelFunc
	prefix string
	lastID string
	stream *eventStream // Nil while disconnected.
}

func (c *Client) watch(ctx context.Context, prefix string) (*watcher, error) {
	if isClosed(c.closed) {
		return nil, ErrClosed
	}
	w := &watcher{client: c, prefix: prefix}
	w.ctx, w.cancel = until(ctx, c.closed)
	if err := w.connect(c.cluster.now() + requestTimeout); err != nil {
		w.cancel()
		return nil, err
	}
	return w, nil
}

func (w *watcher) connect(deadline time.Duration) error {
	d, query := w.client.cluster.driver, fields{"words": 2, "prefix": w.prefix}
	if w.lastID != "" {
		query["lastEventId"] = w.lastID
	}
	resp, err := d.newCall(w.ctx, opWatch, query, forever, deadline).do()
	if err != nil {
		return w.explain(err)
	}
	w.stream = resp.events
	if w.lastID == "" {
		w.lastID = w.stream.first.ID
	}
	// Another call detects a frozen node much sooner than the idle timeout does.
	var switched <-chan struct{}
	d.locked(func() { switched = d.switched })
	go func() {
		defer resp.events.close()
		select {
		case <-switched:
		case <-w.ctx.Done():
		case <-resp.events.done:
		}
	}()
	return nil
}

func (w *watcher) next() (Event, error) {
	for w.ctx.Err() == nil {
		if w.stream == nil {
			if err := w.connect(forever); err != nil {
				return Event{}, err
			}
		}
		isFirst := w.stream.first != nil
		switch event, err := w.stream.next(); {
		case err != nil || event.Type == "cut-off":
			w.stream.close()
			w.stream = nil
			time.Sleep(jitter(2 * retryMillis * time.Millisecond))
		case event.Type == "at":
			if w.lastID = event.ID; !isFirst {
				go w.leaveIfNotReady(w.stream)
			}
		default:
			w.lastID = event.ID
			return event, nil
		}
	}
	return Event{}, w.explain(w.ctx.Err())
}

// leaveIfNotReady checks the node of an idle stream. A node that is partitioned from the others keeps its streams open,
// but has no new events.
func (w *watcher) leaveIfNotReady(stream *eventStream) {
	ctx, cancel := context.WithTimeout(w.ctx, requestTimeout)
	defer cancel()
	cluster := w.client.cluster
	sentAt := time.Now()
	resp, err := cluster.transport.send(ctx, stream.node, request{method: opReady})
	if err == nil && resp.status == http.StatusServiceUnavailable {
		cluster.transport.discardConnections(ctx, stream.node, sentAt)
		cluster.driver.locked(func() { cluster.driver.leave(stream.node) })
		stream.close()
	}
}

func (w *watcher) explain(err error) error {
	if isClosed(w.client.closed) {
		return ErrClosed
	}
	return err
}

// An eventStream parses a response with server-sent events.
type eventStream struct {
	node  *node
	lines *bufio.Reader
	first *Event // The first message, until next has returned it.
	done  <-chan struct{}
	close context.CancelFunc
}

// closeEvents disposes of a response that no caller receives.
func (r *response) closeEvents() {
	if r != nil && r.events != nil {
		r.events.close()
	}
}

// openEventStream reads the first message, which shows that the node is serving the stream. Canceling ctx closes it.
func openEventStream(ctx context.Context, cancel context.CancelFunc, body io.ReadCloser) (*eventStream, error) {
	go func() {
		<-ctx.Done()
		body.Close()
	}()
	stream := &eventStream{lines: bufio.NewReader(body), done: ctx.Done(), close: cancel}
	first, err := stream.next()
	stream.first = &first
	return stream, err
}

func (s *eventStream) next() (Event, error) {
	if first := s.first; first != nil {
		s.first = nil
		return *first, nil
	}
	idle := time.AfterFunc(streamIdleTimeout, s.close)
	defer idle.Stop()
	var id, kind, data string
	for {
		line, err := s.lines.ReadString('\n')
		if err != nil {
			return Event{}, fmt.Errorf("reading events: %w", err)
		}
		line = strings.TrimRight(line, "\r\n")
		switch field, value, _ := strings.Cut(line, ":"); {
		case field == "id":
			id = strings.TrimPrefix(value, " ")
		case field == "event":
			kind = strings.TrimPrefix(value, " ")
		case field == "data":
			data += value
		case line == "" && kind != "":
			var event Event
			_ = json.Unmarshal([]byte(data), &event) // The data of an unknown type may have another shape.
			event.ID, event.Type = id, kind
			return event, nil
		}
	}
}
