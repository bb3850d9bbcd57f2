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

// A node is one address of one URL, with its own connections. A sole address can have two nodes; see addSpare.
type node struct {
	link
	url     string
	address string       // The IP address to dial. Empty unless the URL's host name has several.
	api     atomic.Int32 // The API version in the latest response, or 0 before the first.
	isHTTP2 atomic.Bool  // Whether the latest response used HTTP/2, which only Config.Transport can select.
	leftAt  time.Time    // When the client last failed over from this node. The mutex of the nodeList guards it.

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

func (n *node) hasAddressOf(other *node) bool {
	return n.url == other.url && n.address == other.address
}

func (n *node) predatesStreams() bool {
	version := n.api.Load()
	return version != 0 && version < streamAPIVersion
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
		MaxIdleConnsPerHost: maxConcurrentCalls,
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

// A nodeList holds the nodes of the cluster, and the one that receives each request first.
//
// Host names are resolved in the background, so that no request waits for DNS on behalf of another node.
type nodeList struct {
	lookup func(ctx context.Context, host string) ([]string, error) // Nil if Config.Transport selects the addresses.
	now    clock

	mu        sync.Mutex
	groups    []*nodeGroup
	preferred *node
	changed   chan struct{} // Closed when preferred changes.
}

// A nodeGroup is the nodes of one URL.
type nodeGroup struct {
	url, host   string
	nodes       []*node
	resolvedAt  time.Duration
	isResolving bool
}

func newNodeList(urls []string, now clock) *nodeList {
	list := &nodeList{now: now, changed: make(chan struct{})}
	for _, base := range urls {
		parsed, _ := url.Parse(base) // Config.normalize has validated it.
		group := &nodeGroup{url: base, host: parsed.Hostname(), nodes: []*node{{url: base}}, resolvedAt: -forever}
		list.groups = append(list.groups, group)
	}
	list.preferred = list.groups[0].nodes[0]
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

// after returns the node to try after n, and the number of nodes.
func (l *nodeList) after(n *node) (next *node, count int) {
	nodes := l.all()
	for i := range nodes {
		if nodes[i] == n {
			return nodes[(i+1)%len(nodes)], len(nodes)
		}
	}
	return nodes[0], len(nodes)
}

func (l *nodeList) preference() (preferred *node, changed <-chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.preferred, l.changed
}

// failOver prefers the node that has responded, unless another call has already left the failed node.
func (l *nodeList) failOver(from, to *node) { l.move(from, to, true) }

func (l *nodeList) move(from, to *node, hasFailed bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, group := range l.groups {
		if l.preferred == from && from != to && group.contains(to) {
			l.preferLocked(to)
			if hasFailed {
				from.leftAt = time.Now()
			}
		}
	}
}

func (l *nodeList) isAvoided(n *node) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return time.Since(n.leftAt) < avoidFor
}

// addSpare lists a sole address twice, because it may be a load balancer. The two streams reach different node IDs if
// possible, so calls hedge and fail over between them as between two addresses.
func (l *nodeList) addSpare() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if group := l.groups[0]; len(l.groups) == 1 && len(group.nodes) == 1 {
		group.nodes = append(group.nodes, &node{url: group.url, address: group.nodes[0].address})
	}
}

func (l *nodeList) preferLocked(n *node) {
	close(l.changed)
	l.preferred, l.changed = n, make(chan struct{})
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
	l.mu.Lock()
	defer l.mu.Unlock()
	group.resolvedAt, group.isResolving = l.now(), false
	if err != nil || len(addresses) == 0 {
		return // The known addresses may still work.
	}
	if (isOneHost(addresses) && group.find("") != nil) || group.isOnly(addresses) {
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
	for _, n := range previous.nodes {
		if !group.contains(n) {
			n.discardConnections(time.Now())
			if n == l.preferred {
				l.preferLocked(group.nodes[0])
			}
		}
	}
}

// isOneHost reports whether there is at most one address per IP version, as for localhost. Dialing the name tries both.
func isOneHost(addresses []string) bool {
	return len(addresses) == 1 ||
		(len(addresses) == 2 && strings.Contains(addresses[0], ":") != strings.Contains(addresses[1], ":"))
}

// isOnly reports whether there is one address, and all nodes of the group have it.
func (g *nodeGroup) isOnly(addresses []string) bool {
	return len(addresses) == 1 && g.nodes[0].address == addresses[0] && g.nodes[len(g.nodes)-1].address == addresses[0]
}

func (g *nodeGroup) contains(wanted *node) bool {
	for _, n := range g.nodes {
		if n == wanted {
			return true
		}
	}
	return false
}

func (g *nodeGroup) find(address string) *node {
	for _, n := range g.nodes {
		if n.address == address {
			return n
		}
	}
	return nil
}
