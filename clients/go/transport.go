package holdfast

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
)

// maxResponseBytes allows for a semaphore with 10,000 holders that all have a value.
const maxResponseBytes = 64 << 20

// maxDiscardDelay is how long a retry waits for Config.Transport to discard its connections.
const maxDiscardDelay = 250 * time.Millisecond

type fields map[string]any

type request struct {
	path      string
	op        string               // The operation of the streaming API, if there is one.
	body      any                  // Nil for a GET that has no operation.
	isGet     bool                 // Whether the path has the parameters, so that only a stream sends the body.
	succeeded func(*response) bool // Distinguishes a node's success from, say, a proxy's login page.
	blocks    time.Duration        // The length of the long poll: how long the node may wait before it responds.
	resumes   bool                 // Whether the wait continues after blocks without a response, and must then be sent again.
	batch     []fields             // The items of a batch renewal, which the caller splits if it is unsupported or too large.
	isWatch   bool                 // Whether a successful response has server-sent events.
}

// isDefinite reports whether a node accepted or rejected the request. A page from a proxy counts as neither.
func (req request) isDefinite(resp *response) bool {
	if resp.status/100 == 2 {
		return req.succeeded(resp)
	}
	// An older node, or a proxy with a list of allowed paths, rejects the batch route in its own way.
	return (resp.isProblem() || req.batch != nil) && resp.status/100 == 4 && resp.status != http.StatusTooManyRequests
}

// A response has the fields of all responses that this package reads.
type response struct {
	Session      string
	Token        int64  `json:"token"`
	ExpiresInMs  *int64 `json:"expiresInMs"`
	Released     *bool  `json:"released"`
	HoldEndsInMs *int64
	Valid        *bool
	Results      []response
	Circle       []struct{ Name, Label *string }
	Holders      []Holder
	Notices      []struct {
		By, Reason      string
		Token, EndsInMs int64
	}
	Type, Detail string

	status          int
	hasFailedResult bool // Whether a renewal in a batch must be retried.
	retryAfter      time.Duration
	events          *eventStream
	sentAt          time.Duration // When the successful attempt was sent. A renewed lease starts at this time.
}

func hasLease(r *response) bool     { return r.ExpiresInMs != nil }
func hasHolders(r *response) bool   { return r.Holders != nil }
func hasValidity(r *response) bool  { return r.Valid != nil }
func hasReleased(r *response) bool  { return r.Released != nil }
func hasEvents(r *response) bool    { return r.events != nil }
func hasNoContent(r *response) bool { return r.status == http.StatusNoContent }

func (r *response) isProblem() bool { return strings.HasPrefix(r.Type, "/problems/") }

func (r *response) rejection() *RejectedError {
	detail := r.Detail
	for _, link := range r.Circle {
		if link.Name != nil && link.Label != nil {
			detail += fmt.Sprintf(" Lock %q is taken by %q.", *link.Name, *link.Label)
		}
	}
	return &RejectedError{Type: strings.TrimPrefix(r.Type, "/problems/"), Detail: detail, Holders: r.Holders}
}

// A transport sends one request to one node, with the current credentials.
type transport struct {
	credentials *credentialCache
	custom      http.RoundTripper // Config.Transport.
	expectsTLS  bool              // Whether a CA file is configured.
	closed      <-chan struct{}   // Closed when the client is.
	hasWarned   atomic.Bool
}

func newTransport(config Config) (*transport, error) {
	cache := &credentialCache{
		load: config.loadCredentials, now: leaseClock, logf: config.Logf, maxDelay: maxReloadDelay, startedAt: -forever,
	}
	_, isInProcess := config.Transport.(interface{ InProcess() }) // Package holdfasttest has no network to secure.
	if server, ok := config.Transport.(interface{ UseLeaseClock(func() time.Duration) }); ok {
		server.UseLeaseClock(leaseClock)
	}
	t := &transport{credentials: cache, custom: config.Transport, expectsTLS: config.caPath() != "" && !isInProcess}
	var err error
	if config.usesTLS() {
		cache.current, err = cache.load()
	} else if t.expectsTLS {
		cache.load, cache.alwaysReloads = config.loadForPlaintext, true
		if cache.current, _ = cache.load(); cache.current.isToken {
			err = fmt.Errorf("holdfast: %w: node URLs must start with https://", errUnverified)
		}
	}
	return t, err
}

// credentialsFor returns no credentials for a node without TLS.
func (t *transport) credentialsFor(ctx context.Context, node *node) (credentials, error) {
	if !isEncrypted(node.url) {
		return credentials{}, t.admitPlaintext(ctx, node)
	}
	return t.credentials.get(ctx), nil
}

func (t *transport) send(ctx context.Context, node *node, req request) (*response, error) {
	used, err := t.credentialsFor(ctx, node)
	if err != nil {
		return nil, err
	}
	resp, err := t.exchange(ctx, node, req, used)
	if !isEncrypted(node.url) {
		return resp, err
	}
	if err != nil && ctx.Err() == nil {
		t.credentials.connectionFailed()
	}
	if err != nil || resp.status != http.StatusUnauthorized {
		return resp, err
	}
	current, err := t.credentials.reload(ctx)
	if err != nil {
		// The file may be half written. A rejection would end the lease, so report a failure that is retried.
		return nil, fmt.Errorf("the credentials were rejected, and cannot be reloaded: %w", err)
	}
	if current == used {
		return resp, nil
	}
	// Resend only once, because KeyFunc may return a new identity token on every call.
	return t.exchange(ctx, node, req, current)
}

// admitPlaintext decides whether to use a node that cannot be verified. With an identity token, the CA file identifies
// the cluster, and a lock from any other would exclude nobody. Without a token, the file may be meant for a proxy.
func (t *transport) admitPlaintext(ctx context.Context, node *node) error {
	switch {
	case !t.expectsTLS:
	case t.credentials.get(ctx).isToken:
		return errUnverified
	case !t.hasWarned.Swap(true):
		t.credentials.logf("holdfast: %s is not verified: the CA file applies only to https:// URLs", node.url)
	}
	return nil
}

// needsNewConnection reports whether a retry must avoid the existing connections. If one has failed, the idle ones have
// probably failed too. Through a load balancer, only a new connection can reach another node.
func needsNewConnection(resp *response, err error) bool {
	if err == nil {
		return resp.status >= 500 || resp.hasFailedResult
	}
	var failed *net.OpError
	return !errors.As(err, &failed) || failed.Op != "dial"
}

// discardConnections is called when a request that was sent at this time has failed or has had no response.
func (t *transport) discardConnections(ctx context.Context, node *node, sentAt time.Time) {
	if !node.discardConnections(sentAt) || t.custom == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, maxDiscardDelay)
	go func() {
		defer cancel()
		if node.isHTTP2.Load() {
			t.retireHTTP2Connection(ctx, node)
		}
		if pool, ok := t.custom.(interface{ CloseIdleConnections() }); ok {
			pool.CloseIdleConnections()
		}
	}()
	<-ctx.Done()
}

// retireHTTP2Connection handles a connection that is never idle, because earlier attempts stay open. After a request with
// Close, net/http starts no further stream on that connection. This works through wrappers of the transport, and the
// open streams continue, so waiters keep their places.
func (t *transport) retireHTTP2Connection(ctx context.Context, node *node) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{WroteHeaders: cancel})
	message, err := request{path: "/readyz"}.encode(ctx, node.url, "")
	if err != nil {
		return
	}
	message.Close = true
	if raw, err := t.custom.RoundTrip(message); err == nil {
		raw.Body.Close()
	}
}

func (t *transport) exchange(ctx context.Context, node *node, req request, c credentials) (*response, error) {
	if req.isWatch {
		return t.openEvents(ctx, node, req, c)
	}
	raw, err := t.roundTrip(ctx, node, req, c)
	if err != nil {
		return nil, err
	}
	return decode(raw)
}

// openEvents returns a response whose events outlive ctx.
func (t *transport) openEvents(ctx context.Context, node *node, req request, c credentials) (resp *response, err error) {
	streamCtx, cancel := context.WithCancel(detached{ctx})
	opened := make(chan struct{})
	go interrupt(ctx, opened, cancel)
	defer func() {
		if close(opened); err != nil || resp.events == nil {
			cancel()
		}
	}()
	raw, err := t.roundTrip(streamCtx, node, req, c)
	if err != nil {
		return nil, err
	}
	if raw.StatusCode != http.StatusOK || !strings.HasPrefix(raw.Header.Get("Content-Type"), "text/event-stream") {
		return decode(raw)
	}
	events, err := openEventStream(streamCtx, cancel, raw.Body)
	if err != nil {
		return nil, err
	}
	events.node = node
	return &response{status: raw.StatusCode, events: events}, nil
}

func (t *transport) roundTrip(ctx context.Context, node *node, req request, c credentials) (*http.Response, error) {
	message, err := req.encode(ctx, node.url, c.key)
	if err != nil {
		return nil, err
	}
	pool := t.custom
	if pool == nil {
		own := node.connections(c.trust)
		defer func() {
			if isClosed(t.closed) || !node.uses(own) {
				// This also cancels a handshake that has outlived its request, and closes connections that become idle.
				own.closeIdle()
			}
		}()
		if pool = own.short; req.blocks > 0 || req.isWatch {
			pool = own.long
		}
	}
	raw, err := pool.RoundTrip(message)
	if err != nil {
		return nil, err
	}
	node.isHTTP2.Store(raw.ProtoMajor == 2)
	// A proxy's error page has no version, and says nothing about the node.
	if apiVersion(raw) > 0 {
		node.api.Store(apiVersion(raw))
	}
	return raw, nil
}

func apiVersion(raw *http.Response) int32 {
	version, _ := strconv.ParseInt(raw.Header.Get("Holdfast-Api"), 10, 32)
	return int32(version)
}

func decode(raw *http.Response) (*response, error) {
	defer raw.Body.Close()
	content, err := io.ReadAll(io.LimitReader(raw.Body, maxResponseBytes))
	if err != nil {
		return nil, err
	}
	resp := &response{}
	if json.Unmarshal(content, resp) != nil {
		resp = &response{}
	}
	seconds, _ := strconv.ParseUint(raw.Header.Get("Retry-After"), 10, 16)
	resp.retryAfter = earliest(time.Duration(seconds)*time.Second, maxRetryAfter)
	resp.status = raw.StatusCode
	return resp, nil
}

func (req request) encode(ctx context.Context, node, key string) (*http.Request, error) {
	method, body := http.MethodGet, io.Reader(http.NoBody)
	if req.body != nil && !req.isGet {
		data, err := json.Marshal(req.body)
		if err != nil {
			return nil, err
		}
		method, body = http.MethodPost, bytes.NewReader(data)
	}
	message, err := http.NewRequestWithContext(ctx, method, node+req.path, body)
	if err != nil {
		return nil, err
	}
	message.Header.Set("Content-Type", "application/json")
	message.Header.Set("Cache-Control", "no-cache, no-store")
	if key != "" {
		message.Header.Set("Authorization", "Bearer "+key)
	}
	return message, nil
}

func isEncrypted(node string) bool { return strings.HasPrefix(node, "https:") }
