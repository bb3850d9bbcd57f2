package holdfast

import (
	"context"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	addressesMaxAge = 30 * time.Second
	lookupTimeout   = 10 * time.Second
)

// A node is one address of one URL, with its own HTTP sockets.
type node struct {
	url        string
	address    string      // The IP address to dial. Empty unless the URL's host name has several.
	isHoldfast atomic.Bool // Whether a response has had the Holdfast-Api header.
	isHTTP2    atomic.Bool // Whether the latest response used HTTP/2, which only Config.Transport can select.
	wasUsed    atomic.Bool // Whether an HTTP request was sent.
	failure    failure     // The mutex of the driver guards it.
	observed   observation // The mutex of the observer guards it.

	mu          sync.Mutex
	pool        *httpPool
	poolTrust   trust // How the connections of the pool were verified.
	discardedAt time.Time
}

func (n *node) String() string {
	if n.address == "" {
		return n.url
	}
	return n.url + " at " + n.address
}

// An httpPool has separate connections for long polls and watches, which therefore never take those of renewals and
// releases.
type httpPool struct{ short, long *http.Transport }

func (p *httpPool) closeIdle() {
	p.short.CloseIdleConnections()
	p.long.CloseIdleConnections()
}

// connections returns a pool that was verified with this trust, so that a key never reaches another cluster.
func (n *node) connections(required trust) *httpPool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.pool != nil && n.poolTrust == required {
		return n.pool
	}
	if n.pool != nil {
		go n.pool.closeIdle() // Closing a TLS connection can block.
	}
	short := &http.Transport{
		DialContext: n.dial,
		DialTLSContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			return n.dialTLS(ctx, network, address, required)
		},
		MaxIdleConnsPerHost: httpSockets,
		IdleConnTimeout:     time.Minute,
	}
	n.poolTrust, n.pool = required, &httpPool{short: short, long: short.Clone()}
	return n.pool
}

func (n *node) dialTLS(ctx context.Context, network, address string, required trust) (net.Conn, error) {
	host, _, _ := net.SplitHostPort(address)
	return required.dialTLS(ctx, network, n.target(address), host)
}

func (n *node) dial(ctx context.Context, network, address string) (net.Conn, error) {
	return (&net.Dialer{Timeout: dialTimeout}).DialContext(ctx, network, n.target(address))
}

func (n *node) target(address string) string {
	if n.address == "" {
		return address
	}
	_, port, _ := net.SplitHostPort(address)
	return net.JoinHostPort(n.address, port)
}

// discardConnections makes later requests open new connections, because a firewall or load balancer that has dropped
// one connection has probably dropped the idle ones too. Connections that were opened after an earlier call, and after
// the failed request was sent, are not suspect. The result reports whether any connection was.
func (n *node) discardConnections(sentAt time.Time) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if sentAt.Before(n.discardedAt) {
		return false
	}
	if n.pool != nil {
		go n.pool.closeIdle()
	}
	n.pool, n.discardedAt = nil, time.Now()
	return true
}

func (n *node) uses(pool *httpPool) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.pool == pool
}

func (n *node) closeIdleConnections() {
	n.mu.Lock()
	pool := n.pool
	n.mu.Unlock()
	if pool != nil {
		pool.closeIdle()
	}
}

// A nodeList holds the nodes of the cluster.
//
// Host names are resolved in the background, so that no request waits for DNS on behalf of another node.
type nodeList struct {
	lookup   func(ctx context.Context, host string) ([]string, error) // Nil if Config.Transport selects the addresses.
	now      clock
	onChange func() // Called after each lookup.

	mu     sync.Mutex
	groups []*nodeGroup
}

// A nodeGroup is the nodes of one URL.
type nodeGroup struct {
	url, host   string
	nodes       []*node
	resolvedAt  time.Duration
	isResolving bool
}

func newNodeList(urls []string, now clock) *nodeList {
	list := &nodeList{now: now}
	for _, base := range urls {
		parsed, _ := url.Parse(base) // Config.normalize has validated it.
		group := &nodeGroup{url: base, host: parsed.Hostname(), nodes: []*node{{url: base}}, resolvedAt: -forever}
		list.groups = append(list.groups, group)
	}
	return list
}

func (l *nodeList) all() (nodes []*node) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, group := range l.groups {
		nodes = append(nodes, group.nodes...)
	}
	return nodes
}

// names returns the addresses for the manager. A sole URL has none until it is resolved: a dial would wait for DNS too,
// and would not spread clients over the addresses.
func (l *nodeList) names() (names []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.lookup != nil && len(l.groups) == 1 && l.groups[0].resolvedAt == -forever {
		return nil
	}
	for _, group := range l.groups {
		for _, n := range group.nodes {
			names = append(names, n.String())
		}
	}
	return names
}

func (l *nodeList) find(name string) *node {
	for _, n := range l.all() {
		if n.String() == name {
			return n
		}
	}
	return nil
}

func (l *nodeList) named(name string) *node {
	if n := l.find(name); n != nil {
		return n
	}
	base, address, _ := strings.Cut(name, " at ") // DNS has just removed the address.
	return &node{url: base, address: address}
}

// refresh starts to resolve the host names whose addresses are older than maxAge.
func (l *nodeList) refresh(maxAge time.Duration) {
	if l.lookup == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	now := l.now()
	for _, group := range l.groups {
		if !group.isResolving && now-group.resolvedAt >= maxAge {
			group.isResolving = true
			go l.resolve(group)
		}
	}
}

func (l *nodeList) resolve(group *nodeGroup) {
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()
	addresses, err := l.lookup(ctx, group.host)
	defer l.onChange()
	l.mu.Lock()
	defer l.mu.Unlock()
	group.resolvedAt, group.isResolving = l.now(), false
	if err != nil || len(addresses) == 0 {
		return // The known addresses may still work.
	}
	if isOneHost(addresses) && group.find("") != nil {
		return
	}
	previous := *group
	group.nodes = nil
	for _, address := range addresses {
		n := previous.find(address)
		if n == nil {
			n = &node{url: group.url, address: address}
		}
		if group.find(address) == nil {
			group.nodes = append(group.nodes, n)
		}
	}
}

// isOneHost reports whether there is at most one address per IP version, as for localhost. Dialing the name tries both.
func isOneHost(addresses []string) bool {
	return len(addresses) == 1 ||
		(len(addresses) == 2 && strings.Contains(addresses[0], ":") != strings.Contains(addresses[1], ":"))
}

func (g *nodeGroup) find(address string) *node {
	for _, n := range g.nodes {
		if n.address == address {
			return n
		}
	}
	return nil
}
