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

	"holdfast/internal/manager"
)

// A socket is a WebSocket whose node has identified itself.
type socket struct {
	messageConn
	close       func()
	state       *nodeState
	credentials credentials
}

// A dialError has a cause that is evidence for or against plain HTTP.
type dialError struct {
	error
	failure manager.Failure
}

func (e dialError) Unwrap() error { return e.error }

func classify(err error) manager.Failure {
	classified := dialError{failure: manager.Failed}
	errors.As(err, &classified)
	return classified.failure
}

func handshakeError(raw *http.Response) error {
	switch resp, err := decode(raw); {
	case err != nil:
		return err
	case resp.status == http.StatusUnauthorized && resp.KeyKnown:
		return dialError{errKnownKey, manager.Unauthenticated}
	case resp.status == http.StatusUnauthorized && (resp.isProblem() || apiVersion(raw) > 0):
		return dialError{errStaleCredentials, manager.Unauthenticated}
	case isTransient(resp.status):
		return statusError{resp}
	}
	return dialError{fmt.Errorf("status %d", raw.StatusCode), manager.Refused}
}

// closeSocket skips the closing alert of TLS, which can block.
func closeSocket(conn net.Conn) {
	if encrypted, ok := conn.(*tls.Conn); ok {
		conn = encrypted.NetConn()
	}
	conn.Close()
}

// upgrade opens a WebSocket, and treats the credentials as send does.
func (t *transport) upgrade(ctx context.Context, n *node) (*socket, error) {
	used, err := t.credentialsFor(ctx, n)
	if err != nil {
		return nil, dialError{err, manager.Unreachable}
	}
	conn, err := t.handshake(ctx, n, used)
	switch {
	case err == nil || ctx.Err() != nil || !isEncrypted(n.url) || classify(err) == manager.Refused:
	case classify(err) != manager.Unauthenticated:
		t.credentials.connectionFailed()
	default:
		if current, _ := t.credentials.reload(ctx); current != used {
			return t.handshake(ctx, n, current)
		}
	}
	return conn, err
}

func (t *transport) handshake(ctx context.Context, n *node, c credentials) (*socket, error) {
	// The library does not interrupt a handshake when its context is canceled.
	finished := make(chan struct{})
	defer close(finished)
	dial := func(_ context.Context, network, address string) (conn net.Conn, err error) {
		if isEncrypted(n.url) {
			conn, err = n.dialTLS(ctx, network, address, c.trust)
		} else {
			conn, err = n.dial(ctx, network, address)
		}
		if err != nil {
			return nil, dialError{err, manager.Unreachable}
		}
		go interrupt(ctx, finished, func() { closeSocket(conn) })
		return conn, nil
	}
	header := http.Header{"Holdfast-Client": {t.identity}}
	if c.key != "" {
		header.Set("Authorization", "Bearer "+c.key)
	}
	dialer := websocket.Dialer{NetDialContext: dial, NetDialTLSContext: dial, WriteBufferSize: batchBytes}
	conn, resp, err := dialer.DialContext(ctx, "ws"+strings.TrimPrefix(n.url, "http")+"/v1/stream", header)
	switch {
	case err == nil:
	case resp == nil:
		return nil, err
	default:
		return nil, handshakeError(resp)
	}
	conn.SetReadLimit(maxResponseBytes)
	items, err := readItems(conn)
	opened := &socket{messageConn: conn, credentials: c, close: func() {
		normal := websocket.FormatCloseMessage(websocket.CloseNormalClosure, "")
		_ = conn.WriteControl(websocket.CloseMessage, normal, time.Now().Add(50*time.Millisecond))
		closeSocket(conn.NetConn())
	}}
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
