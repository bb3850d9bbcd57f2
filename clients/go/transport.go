package holdfast

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// maxResponseBytes allows for a semaphore with 10,000 holders that all have a value.
const maxResponseBytes = 64 << 20

type fields map[string]any

type request struct {
	path      string
	body      fields               // Nil for a GET.
	succeeded func(*response) bool // Distinguishes a node's success from, say, a proxy's login page.
	blocks    time.Duration        // How long the node may hold the request before it responds.
}

// A response has the fields of all responses that this package reads.
type response struct {
	Session     string
	Token       int64
	ExpiresInMs *int64
	Holders     []Holder
	Notices     []struct {
		By, Reason string
		EndsInMs   int64
	}
	Type, Detail string

	status int
	sentAt time.Duration // When the attempt that got this response was sent. A lease counts from here.
}

func hasLease(r *response) bool     { return r.ExpiresInMs != nil }
func hasHolders(r *response) bool   { return r.Holders != nil }
func hasNoContent(r *response) bool { return r.status == http.StatusNoContent }

// A transport sends one request to one node, and reloads the credentials when they stop working.
type transport struct {
	config   Config
	reloadMu sync.Mutex
	current  atomic.Pointer[connections]
}

// connections are bound to credentials, so that a key is never sent over a connection that another pin has verified.
type connections struct {
	credentials
	http.RoundTripper
}

func (t *transport) use(c credentials) {
	next := &connections{c, t.config.Transport}
	if next.RoundTripper == nil {
		next.RoundTripper = &http.Transport{
			DialContext:         (&net.Dialer{Timeout: dialTimeout}).DialContext,
			DialTLSContext:      c.dialTLS,
			MaxIdleConnsPerHost: 32,
			IdleConnTimeout:     time.Minute,
		}
	}
	t.closeIdleConnections()
	t.current.Store(next)
}

func (t *transport) closeIdleConnections() {
	if current := t.current.Load(); current != nil && t.config.Transport == nil {
		current.RoundTripper.(*http.Transport).CloseIdleConnections()
	}
}

func (t *transport) send(ctx context.Context, node string, req request) (*response, error) {
	used := t.current.Load()
	resp, err := used.exchange(ctx, node, req)
	// A failed connection can also mean a rotation: a new cluster key comes with a new pin.
	if isEncrypted(node) && ctx.Err() == nil && (err != nil || resp.status == http.StatusUnauthorized) {
		if current := t.reload(); current != used {
			return current.exchange(ctx, node, req)
		}
	}
	return resp, err
}

func (t *transport) reload() *connections {
	t.reloadMu.Lock()
	defer t.reloadMu.Unlock()
	loaded, err := t.config.loadCredentials()
	if err != nil {
		t.config.Logf("%v; keeping the previous credentials", err)
	} else if loaded != t.current.Load().credentials {
		t.use(loaded)
	}
	return t.current.Load()
}

func (c *connections) exchange(ctx context.Context, node string, req request) (*response, error) {
	message, err := c.encode(ctx, node, req)
	if err != nil {
		return nil, err
	}
	raw, err := c.RoundTrip(message)
	if err != nil {
		return nil, err
	}
	defer raw.Body.Close()
	content, err := io.ReadAll(io.LimitReader(raw.Body, maxResponseBytes))
	if err != nil {
		return nil, err
	}
	resp := &response{status: raw.StatusCode}
	if json.Unmarshal(content, resp) != nil {
		return &response{status: raw.StatusCode}, nil
	}
	return resp, nil
}

func (c *connections) encode(ctx context.Context, node string, req request) (*http.Request, error) {
	method, body := http.MethodGet, io.Reader(http.NoBody)
	if req.body != nil {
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
	if c.key != "" && isEncrypted(node) {
		message.Header.Set("Authorization", "Bearer "+c.key)
	}
	return message, nil
}

func isEncrypted(node string) bool { return strings.HasPrefix(node, "https:") }
