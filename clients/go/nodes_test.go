package holdfast

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
)

type connectionKey struct{}

// serveHolders starts a node that responds unless isSilent, given the number of the connection, returns true.
func serveHolders(t *testing.T, isSilent func(connection int32) bool) *httptest.Server {
	server := newServer(t, func(connection int32, _ http.ResponseWriter, r *http.Request) {
		if isSilent(connection) {
			<-r.Context().Done()
		}
	})
	server.Start()
	return server
}

// newServer returns an unstarted node that calls before, with the number of the connection, and then responds.
func newServer(t *testing.T, before func(connection int32, w http.ResponseWriter, r *http.Request)) *httptest.Server {
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		before(r.Context().Value(connectionKey{}).(int32), w, r)
		fmt.Fprint(w, `{"holders": []}`)
	}))
	var connections atomic.Int32
	server.Config.ConnContext = func(ctx context.Context, _ net.Conn) context.Context {
		return context.WithValue(ctx, connectionKey{}, connections.Add(1))
	}
	t.Cleanup(server.Close)
	return server
}

func TestRequestAfterSilenceUsesANewConnection(t *testing.T) {
	clearEnvironment(t)
	const idle = 16
	var arrived atomic.Int32
	allArrived := make(chan struct{})
	var isDead atomic.Bool
	var wasted atomic.Int32
	server := serveHolders(t, func(connection int32) bool {
		if !isDead.Load() {
			if arrived.Add(1) == idle {
				close(allArrived)
			}
			<-allArrived
			return false
		}
		return connection <= idle && wasted.Add(1) > 0
	})
	client := must(New(Config{Nodes: []string{server.URL}, DisableStreaming: true, Logf: func(string, ...any) {}}))
	read := func() { must(client.Holders(background, "x")) }
	var readers sync.WaitGroup
	for range idle {
		readers.Go(func() { ; read() })
	}
	readers.Wait()
	isDead.Store(true)
	read()
	if got := wasted.Load(); got > 1 {
		t.Fatalf("the client tried %d dead connections", got)
	}
}

func TestConnectionIsNotReusedAfterStatus503Or504(t *testing.T) {
	clearEnvironment(t)
	var failures atomic.Int32
	server := newServer(t, func(connection int32, w http.ResponseWriter, _ *http.Request) {
		if connection <= 2 {
			failures.Add(1)
			w.WriteHeader(502 + int(connection))
		}
	})
	server.Start()
	_, err := must(New(Config{Nodes: []string{server.URL}, DisableStreaming: true})).Holders(background, "x")
	if err != nil || failures.Load() > 2 {
		t.Fatalf("got %v after %d failures", err, failures.Load())
	}
}

func TestSilentHTTP2ConnectionOfAWrappedTransportIsReplaced(t *testing.T) {
	clearEnvironment(t)
	var last, deadThrough atomic.Int32
	server := newServer(t, func(connection int32, _ http.ResponseWriter, r *http.Request) {
		if last.Store(connection); connection <= deadThrough.Load() {
			<-r.Context().Done()
		}
	})
	server.EnableHTTP2 = true
	server.StartTLS()
	wrapped := struct{ http.RoundTripper }{server.Client().Transport}
	client := must(New(Config{Nodes: []string{server.URL}, Transport: wrapped}))
	must(client.Holders(background, "x"))
	deadThrough.Store(last.Load())
	_, err := client.Holders(background, "x")
	wantError(t, err, nil)
}

func TestAddressOfAHostNameIsDialedAsItsOwnNode(t *testing.T) {
	clearEnvironment(t)
	_, port, _ := net.SplitHostPort(serveHolders(t, func(int32) bool { return false }).Listener.Addr().String())
	client := must(New(Config{Nodes: []string{"http://locks.invalid:" + port}}))
	client.cluster.nodes.lookup = func(context.Context, string) ([]string, error) {
		return []string{"127.0.0.1", "127.0.0.1"}, nil
	}
	client.cluster.nodes.resolve(client.cluster.nodes.groups[0])
	_, err := client.Holders(background, "x")
	wantError(t, err, nil)
}

func TestNodesFollowDNSAndSurviveAFailedLookup(t *testing.T) {
	list := newNodeList([]string{"http://locks"}, leaseClock)
	list.onChange = func() {}
	resolve := func(want string, addresses ...string) {
		t.Helper()
		list.lookup = func(context.Context, string) ([]string, error) {
			if addresses == nil {
				return nil, errors.New("no such host")
			}
			return addresses, nil
		}
		list.resolve(list.groups[0])
		var got []string
		for _, n := range list.all() {
			got = append(got, n.address)
		}
		if fmt.Sprint(got) != want {
			t.Fatalf("the addresses are %v, want %s", got, want)
		}
	}
	resolve("[]", "::1", "127.0.0.1")
	resolve("[a b]", "a", "b")
	resolve("[c b a]", "c", "b", "a")
	resolve("[c b a]")
	resolve("[b c]", "b", "c")
}
