package holdfast

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"
)

// maxResponseBytes allows for a semaphore with 10,000 holders that all have a value.
const maxResponseBytes = 64 << 20

type fields map[string]any

type request struct {
	path      string
	body      fields               // Nil for a GET.
	succeeded func(*response) bool // Distinguishes a node's success from, say, a proxy's login page.
	blocks    time.Duration        // The length of the long poll: how long the node may wait before it responds.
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
	sentAt time.Duration // When the successful attempt was sent. A renewed lease starts at this time.
}

func hasLease(r *response) bool     { return r.ExpiresInMs != nil }
func hasHolders(r *response) bool   { return r.Holders != nil }
func hasNoContent(r *response) bool { return r.status == http.StatusNoContent }

// A transport sends one request to one node, with the current credentials.
type transport struct {
	credentials *credentialCache
	custom      http.RoundTripper // Config.Transport.

	mu        sync.Mutex
	pool      *http.Transport
	poolTrust trust // How the connections of the pool were verified.
}

func (t *transport) send(ctx context.Context, node string, req request) (*response, error) {
	if !isEncrypted(node) {
		return t.exchange(ctx, node, req, credentials{trust: t.credentials.cached().trust})
	}
	used := t.credentials.get(ctx)
	resp, err := t.exchange(ctx, node, req, used)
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

// roundTripper returns connections that were verified with this trust, so that a key never reaches another cluster.
func (t *transport) roundTripper(required trust) http.RoundTripper {
	if t.custom != nil {
		return t.custom
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.pool != nil && t.poolTrust == required {
		return t.pool
	}
	if t.pool != nil {
		go t.pool.CloseIdleConnections() // Closing a TLS connection can block.
	}
	t.poolTrust, t.pool = required, &http.Transport{
		DialContext:         (&net.Dialer{Timeout: dialTimeout}).DialContext,
		DialTLSContext:      required.dialTLS,
		MaxIdleConnsPerHost: 32,
		IdleConnTimeout:     time.Minute,
	}
	return t.pool
}

func (t *transport) closeIdleConnections() {
	t.mu.Lock()
	pool := t.pool
	t.mu.Unlock()
	if pool != nil {
		pool.CloseIdleConnections()
	}
}

func (t *transport) exchange(ctx context.Context, node string, req request, c credentials) (*response, error) {
	message, err := req.encode(ctx, node, c.key)
	if err != nil {
		return nil, err
	}
	raw, err := t.roundTripper(c.trust).RoundTrip(message)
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

func (req request) encode(ctx context.Context, node, key string) (*http.Request, error) {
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
	if key != "" {
		message.Header.Set("Authorization", "Bearer "+key)
	}
	return message, nil
}

func isEncrypted(node string) bool { return strings.HasPrefix(node, "https:") }
