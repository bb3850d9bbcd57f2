package holdfast

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"runtime"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gorilla/websocket"
)

// maxUnreadAcquires is how many opens and acquires can be ahead of a renewal in the network's buffers.
const maxUnreadAcquires = 512

// minRetainedWaits is the number of unanswered requests from which a healthy stream keeps its waits after a failover.
const minRetainedWaits = 2 * maxUnreadAcquires

var (
	errStreamClosed = errors.New("the connection was closed")
	errNoResponse   = errors.New("no response")

	// These errors concern only the transport, so the call repeats its attempt at the same node.
	errNoUpgrade        = errors.New("the address does not accept a WebSocket")
	errTooLarge         = errors.New("the request exceeds the message limit")
	errStaleCredentials = errors.New("the connection's credentials were rejected")
)

// A stream is one connection of the streaming API. It queues requests while it is being dialed, and never reconnects.
type stream struct {
	node     *node
	dialedAt time.Time
	ctx      context.Context // Canceled when the stream is closed.
	cancel   context.CancelFunc
	wake     chan struct{}

	state       atomic.Pointer[nodeState] // Nil until the stream is open.
	silentTicks atomic.Int32              // The ticks with unanswered requests since the last message.
	idleTicks   atomic.Int32              // The ticks since the last request of a call.

	mu               sync.Mutex
	err              error // Why requests fail. A successful dial clears the error of an earlier dial.
	lastID           int64
	pending          map[int64]*exchange
	urgent, acquires []*exchange   // Not yet sent.
	retention        chan struct{} // See retainWaits.
}

// A nodeState is the content of a node event.
type nodeState struct {
	NodeID, LeaderID string
	Ready            bool
	Limits           struct {
		MessageBytes, MessageRequests int
		IdleMs                        int64
		Sessions                      *int
	}
}

// An item is a response or an event.
type item struct {
	ID     int64 `json:"id"`
	Status int   `json:"status"`
	Event  string
	response
	nodeState
}

// An exchange is one request on a stream. Either resp or err is set when done is closed.
type exchange struct {
	id   int64
	op   string
	body any
	done chan struct{}
	resp *response
	err  error
}

func newStream(parent context.Context, n *node) *stream {
	s := &stream{node: n, dialedAt: time.Now(), wake: make(chan struct{}, 1), pending: map[int64]*exchange{}}
	s.ctx, s.cancel = context.WithCancel(parent)
	return s
}

func (s *stream) isLive() bool { return s != nil && !isClosed(s.ctx.Done()) }
func (s *stream) isOpen() bool { return s.isLive() && s.state.Load() != nil }

func (s *stream) isHealthy() bool {
	return s.isOpen() && s.state.Load().Ready && s.silentTicks.Load() < leaveAfterTicks
}

// isConnecting reports whether the stream is not open yet, and its dial has neither failed nor become overdue.
func (s *stream) isConnecting() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.state.Load() == nil && s.err == nil && time.Since(s.dialedAt) < 2*tick
}

func (s *stream) hasFailed() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.err != nil
}

func (s *stream) hasPending() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.pending) > 0
}

// retainWaits returns nil unless the stream is healthy and has too many waits to move. The first call that returns nil
// closes the channel that earlier calls have returned.
func (s *stream) retainWaits() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch retains := s.isHealthy() && len(s.pending) >= minRetainedWaits; {
	case retains && s.retention == nil:
		s.retention = make(chan struct{})
	case !retains && s.retention != nil:
		close(s.retention)
		s.retention = nil
	}
	return s.retention
}

// isOpeningSession reports whether closing the stream could leave a session whose ID the client never learns.
func (s *stream) isOpeningSession() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range s.pending {
		if e.op == "open" {
			return true
		}
	}
	return false
}

// enqueue adds a request to the next message. The body must not change afterward.
func (s *stream) enqueue(op string, body any) *exchange {
	e := &exchange{op: op, body: body, done: make(chan struct{})}
	s.mu.Lock()
	defer s.mu.Unlock()
	if e.err = s.err; e.err != nil {
		close(e.done)
		return e
	}
	s.lastID++
	e.id, s.pending[s.lastID] = s.lastID, e
	if op == "open" || op == "acquire" {
		s.acquires = append(s.acquires, e)
	} else {
		s.urgent = append(s.urgent, e)
	}
	return e
}

func (s *stream) flush() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

func (s *stream) send(op string, body any) *exchange {
	defer s.flush()
	return s.enqueue(op, body)
}

// complete ends an exchange, unless it has ended. A request that is still queued is then not sent.
func (s *stream) complete(id int64, resp *response, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if e := s.pending[id]; e != nil {
		delete(s.pending, id)
		e.resp, e.err = resp, err
		close(e.done)
	}
}

// setError fails all current and later requests. With nil, the stream accepts requests again, unless it is closed.
func (s *stream) setError(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.setErrorLocked(err)
}

func (s *stream) setErrorLocked(err error) {
	if s.err != nil && !s.isLive() {
		return
	}
	if s.err = err; err != nil {
		for _, e := range s.pending {
			e.err = err
			close(e.done)
		}
		s.pending, s.urgent, s.acquires = map[int64]*exchange{}, nil, nil
	}
}

func (s *stream) close(cause error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.setErrorLocked(cause)
	s.cancel()
}

func (s *stream) await(ctx context.Context, e *exchange) (*response, error) {
	select {
	case <-e.done:
	case <-ctx.Done():
		s.complete(e.id, nil, ctx.Err())
	}
	if e.err == nil && e.resp.status == http.StatusUnauthorized {
		s.close(errStreamClosed) // The next handshake reloads the credentials.
		return nil, errStaleCredentials
	}
	return e.resp, e.err
}

// roundTrip returns the response that HTTP would return.
func (s *stream) roundTrip(ctx context.Context, req request) (resp *response, err error) {
	if req.batch == nil {
		return s.await(ctx, s.send(req.op, req.body))
	}
	exchanges := make([]*exchange, len(req.batch))
	for i, body := range req.batch {
		exchanges[i] = s.enqueue(req.op, body)
	}
	s.flush()
	results := make([]response, len(exchanges))
	for i, e := range exchanges {
		if result, failure := s.await(ctx, e); failure == nil {
			results[i] = *result
		} else if err == nil {
			err = failure
		}
	}
	if err != nil {
		return nil, err
	}
	return &response{status: http.StatusOK, Results: results}, nil
}

// write sends the queued requests until the stream is closed. A waiting acquire has no prompt response, so a ping after
// every maxUnreadAcquires of them confirms that the node has read them.
func (s *stream) write(conn *websocket.Conn) error {
	var batch []*exchange
	var confirmed <-chan struct{}
	message := newMessageWriter(conn)
	for window := maxUnreadAcquires; ; {
		select {
		case <-s.wake:
		case <-confirmed:
			confirmed, window = nil, maxUnreadAcquires
		case <-s.ctx.Done():
			return errStreamClosed
		}
		runtime.Gosched() // Runnable goroutines add their requests, which then share a log entry.
		batch, window = s.dequeue(batch[:0], window)
		if window == 0 && confirmed == nil {
			confirmed = s.send("ping", nil).done
		}
		for _, e := range batch {
			if err := message.add(e, s.state.Load()); err != nil {
				s.complete(e.id, nil, err)
			}
		}
		if message.flush(); message.err != nil {
			return message.err
		}
	}
}

// dequeue appends the urgent requests, and the acquires that fit into the window. It returns the rest of the window.
func (s *stream) dequeue(batch []*exchange, window int) ([]*exchange, int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range s.urgent {
		if e.err == nil {
			batch = append(batch, e)
		}
	}
	for s.urgent = s.urgent[:0]; window > 0 && len(s.acquires) > 0; s.acquires = s.acquires[1:] {
		if e := s.acquires[0]; e.err == nil {
			batch, window = append(batch, e), window-1
		}
	}
	return batch, window
}

// A messageWriter packs requests into as few messages as the node's limits allow.
type messageWriter struct {
	conn    *websocket.Conn
	encoder *json.Encoder // Writes to body.
	body    bytes.Buffer
	data    []byte // The requests, each preceded by a comma.
	count   int
	err     error
}

func newMessageWriter(conn *websocket.Conn) *messageWriter {
	w := &messageWriter{conn: conn}
	w.encoder = json.NewEncoder(&w.body)
	return w
}

func (w *messageWriter) add(e *exchange, node *nodeState) error {
	const maxEnvelopeBytes = 64 // The ID, the operation and the punctuation.
	w.body.Reset()
	if err := w.encoder.Encode(e.body); err != nil {
		return err
	}
	size := w.body.Len() + maxEnvelopeBytes
	if size > node.Limits.MessageBytes {
		return errTooLarge
	}
	if len(w.data)+size > node.Limits.MessageBytes || w.count >= node.Limits.MessageRequests {
		w.flush()
	}
	w.data = strconv.AppendInt(append(w.data, `,{"id":`...), e.id, 10)
	w.data = append(append(append(w.data, `,"op":"`...), e.op...), '"')
	if e.body != nil {
		w.data = append(append(w.data, ','), w.body.Bytes()[len("{"):w.body.Len()-len("}\n")]...)
	}
	w.data = append(w.data, '}')
	w.count++
	return nil
}

func (w *messageWriter) flush() {
	if w.count > 0 && w.err == nil {
		w.data[0] = '['
		w.err = w.conn.WriteMessage(websocket.TextMessage, append(w.data, ']'))
	}
	w.data, w.count = w.data[:0], 0
}

// read delivers responses and events until the connection fails.
func (s *stream) read(conn *websocket.Conn, onState func(), onNotices func(sessions map[string]bool)) error {
	for {
		items, err := readItems(conn)
		if err != nil {
			return err
		}
		s.silentTicks.Store(0)
		var noticed map[string]bool
		for _, item := range items {
			switch {
			case item == nil:
			case item.Event == "":
				if item.status = item.Status; item.status == http.StatusTooManyRequests {
					item.retryAfter = time.Second
				}
				s.complete(item.ID, &item.response, nil)
			case item.Event == "node":
				s.state.Store(&item.nodeState)
				onState()
			case item.Event == "notice":
				if noticed == nil {
					noticed = map[string]bool{}
				}
				noticed[item.Session] = true
			case item.Event == "closing":
				return fmt.Errorf("%w: %s", errStreamClosed, item.Detail)
			}
		}
		if noticed != nil {
			onNotices(noticed)
		}
	}
}

func readItems(conn *websocket.Conn) (items []*item, err error) {
	_, data, err := conn.ReadMessage()
	if err != nil {
		return nil, err
	}
	// An unknown event may use a known field name with another type. Unmarshal then skips only that field.
	if err := json.Unmarshal(data, &items); err != nil && len(items) == 0 {
		return nil, fmt.Errorf("malformed message: %w", err)
	}
	return items, nil
}
