package holdfast

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/gorilla/websocket"
)

const (
	dialsForOtherNode = 4 // After this many dials, any node is accepted, because the cluster may have only one.
	dialsUntilRefusal = 3 // This many unsuccessful dials count as a refusal, if HTTP worked before them.
	quickDials        = 6 // These dials are a tick apart, and later ones a second.
	minClusterSize    = 3 // Fewer addresses suggest a load balancer.
)

// A connection is a WebSocket whose node has identified itself.
type connection struct {
	*websocket.Conn
	state       *nodeState
	credentials credentials
}

func (c *connection) close() {
	if c != nil {
		normal := websocket.FormatCloseMessage(websocket.CloseNormalClosure, "")
		_ = c.WriteControl(websocket.CloseMessage, normal, time.Now().Add(50*time.Millisecond))
		closeSocket(c.NetConn())
	}
}

// closeSocket skips the closing alert of TLS, which can block.
func closeSocket(conn net.Conn) {
	if encrypted, ok := conn.(*tls.Conn); ok {
		conn = encrypted.NetConn()
	}
	conn.Close()
}

type dialResult struct {
	conn *connection
	err  error
}

// connect dials until it reaches a node that no other stream reaches. A dial that hangs does not block the next.
func (p *streamPool) connect(s *stream) (*connection, error) {
	ctx, cancel := context.WithTimeout(s.ctx, dialTimeout)
	defer cancel()
	ticker := time.NewTicker(tick)
	defer ticker.Stop()
	results := make(chan dialResult)
	var fallback *connection
	var servesHTTP <-chan struct{}
	dials, running, strikes, failure := 0, 0, 0, errNoResponse
	dial := func() {
		if dials, running = dials+1, running+1; dials == quickDials {
			ticker.Reset(time.Second)
		}
		go p.dial(ctx, s.node, results)
	}
	for dial(); ; {
		select {
		case r := <-results:
			switch running--; {
			case r.err == nil:
				fallback.close()
				if fallback = r.conn; dials >= dialsForOtherNode || !p.isRedundant(s.node, r.conn.state) {
					return r.conn, nil
				}
				dial()
			case fallback != nil:
			case errors.Is(r.err, errNoUpgrade) || errors.Is(r.err, errStaleCredentials):
				return nil, r.err
			default:
				failure = r.err
				s.setError(r.err) // The queued requests try another node in the meantime.
			}
		case <-ticker.C:
			isNeeded := !s.node.usesHTTP.Load() && (s.hasPending() || p.preferred() == s)
			switch {
			case fallback != nil && (dials >= dialsForOtherNode || !isNeeded):
				return fallback, nil
			case isNeeded && strikes >= dialsUntilRefusal && !p.hasHealthyStream(s.node):
				// The running dials continue, because they may only be slow.
				p.refuse(s.node, fmt.Errorf("%w (%v)", errNoUpgrade, failure))
				s.setError(errNoUpgrade)
			case isNeeded:
				if servesHTTP == nil {
					servesHTTP = p.checkHTTP(ctx, s.node)
				} else if isClosed(servesHTTP) {
					strikes++
				}
				// If HTTP is slow too, more handshakes only add load. Calls can try the other addresses instead.
				isSlow := running > 0 && strikes == 0 && fallback == nil && dials < quickDials
				if !isSlow || len(p.nodes.all()) < minClusterSize || time.Since(s.dialedAt) >= time.Second<<(dials-1) {
					dial()
				}
			case running == 0:
				return nil, failure
			}
		case <-ctx.Done():
			fallback.close()
			return nil, failure
		}
	}
}

// checkHTTP returns a channel that is closed if the address serves HTTP on a new connection. That distinguishes a proxy
// that drops upgrades from an outage.
func (p *streamPool) checkHTTP(ctx context.Context, n *node) <-chan struct{} {
	n.discardConnections(time.Now())
	served := make(chan struct{})
	go func() {
		if resp, err := p.transport.send(ctx, n, request{path: "/readyz"}); err == nil && !isTransient(resp.status) {
			close(served)
		}
	}()
	return served
}

func isTransient(status int) bool {
	return status >= 500 || status == http.StatusTooManyRequests || status == http.StatusRequestTimeout
}

func (p *streamPool) dial(ctx context.Context, n *node, results chan<- dialResult) {
	conn, err := p.transport.upgrade(ctx, n)
	select {
	case results <- dialResult{conn, err}:
	case <-ctx.Done():
		conn.close()
	}
}

// upgrade opens a WebSocket, and treats the credentials as send does.
func (t *transport) upgrade(ctx context.Context, n *node) (*connection, error) {
	used, err := t.credentialsFor(ctx, n)
	if err != nil {
		return nil, err
	}
	conn, err := handshake(ctx, n, used)
	switch {
	case err == nil || ctx.Err() != nil || !isEncrypted(n.url) || errors.Is(err, errNoUpgrade):
	case !errors.Is(err, errStaleCredentials):
		t.credentials.connectionFailed()
	default:
		if current, _ := t.credentials.reload(ctx); current != used {
			return handshake(ctx, n, current)
		}
	}
	return conn, err
}

func handshake(ctx context.Context, n *node, c credentials) (*connection, error) {
	// The library does not interrupt a handshake when its context is canceled.
	finished := make(chan struct{})
	defer close(finished)
	dial := func(_ context.Context, network, address string) (conn net.Conn, err error) {
		if isEncrypted(n.url) {
			conn, err = n.dialTLS(ctx, network, address, c.trust)
		} else {
			conn, err = n.dial(ctx, network, address)
		}
		if err == nil {
			go interrupt(ctx, finished, func() { closeSocket(conn) })
		}
		return conn, err
	}
	header := http.Header{}
	if c.key != "" {
		header.Set("Authorization", "Bearer "+c.key)
	}
	dialer := websocket.Dialer{NetDialContext: dial, NetDialTLSContext: dial, WriteBufferSize: 32 << 10}
	conn, resp, err := dialer.DialContext(ctx, "ws"+strings.TrimPrefix(n.url, "http")+"/v1/stream", header)
	switch {
	case err == nil:
	case resp == nil:
		return nil, err
	case resp.StatusCode == http.StatusUnauthorized:
		return nil, errStaleCredentials
	case isTransient(resp.StatusCode):
		return nil, fmt.Errorf("status %d", resp.StatusCode)
	default:
		return nil, fmt.Errorf("%w (status %d)", errNoUpgrade, resp.StatusCode)
	}
	conn.SetReadLimit(maxResponseBytes)
	items, err := readItems(conn)
	opened := &connection{Conn: conn, credentials: c}
	for _, item := range items {
		if item != nil && item.Event == "node" {
			opened.state = &item.nodeState
		}
	}
	if opened.state != nil {
		return opened, nil
	}
	if opened.close(); err == nil {
		err = errors.New("the first message does not identify a node")
	}
	return nil, err
}
