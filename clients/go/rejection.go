package holdfast

import (
	"fmt"

	"holdfast/internal/manager"
)

var errKnownKey = fmt.Errorf("%w: the access key is revoked or expired", errStaleCredentials)

// recordRejection records that a new connection has rejected the credentials, and reports whether that is conclusive. A
// wiped node knows no access key, so the client first tries an unknown key at its other addresses.
func (c *connection) recordRejection(isKeyKnown bool) bool {
	if isKeyKnown {
		return true // Not recorded, because it is no evidence against the next key.
	}
	d := c.driver
	isRepeated := d.rejecting[c.node]
	if d.rejecting == nil {
		d.rejecting = map[*node]bool{}
	}
	if d.rejecting[c.node] = true; d.rejectingAddresses() > 1 || len(d.nodes.all()) == 1 {
		return true
	}
	// A wrong guess would end the sessions, so their client treats the failure of the other addresses as an outage.
	if !isRepeated || d.renewer.size() > 0 {
		return false
	}
	for _, other := range d.connections {
		if other != c && other.isManaged() && (other.hasOpened || !d.hasHangingDial(other.node)) {
			return false
		}
	}
	return true
}

// rejectingAddresses omits a host name that was dialed before its IP addresses replaced it.
func (d *driver) rejectingAddresses() (count int) {
	for _, n := range d.nodes.all() {
		if d.rejecting[n] {
			count++
		}
	}
	return count
}

func (d *driver) hasHangingDial(n *node) bool {
	for _, c := range d.connections {
		if c.node == n && !c.hasOpened && (d.uptime()-c.dialedAt).Milliseconds() >= d.manager.HangMillis() {
			return true
		}
	}
	return false
}

// rejectBacklog is called after a conclusive 401. It fails the queued opens and waits, which would send the same
// credentials one by one. This includes the backlog of a stream, which continues over HTTP after such a rejection.
func (h *httpSender) rejectBacklog(resp *response) {
	for _, q := range []*queue{&h.opens, &h.waits, &h.resentWaits} {
		for _, a := range append(q.retries, q.fresh...) {
			if a == a.call.queued {
				a.call.finish(resp, resp.rejection())
			}
		}
		q.retries, q.fresh = nil, nil
	}
}

// leaveAfterRejection is called when a request gets a 401. Unless that is conclusive, it ends the connection and
// reports true.
func (c *connection) leaveAfterRejection(resp *response) bool {
	if c.stream != nil || c.hasServed {
		return false
	}
	if c.isManaged() && !c.recordRejection(resp.KeyKnown) {
		c.fail(dialError{errStaleCredentials, manager.Unreachable})
	}
	return !c.isManaged()
}
