package holdfast

import (
	"time"

	"holdfast/internal/manager"
)

// timeoutMillis equals the manager's private constant. A dial that takes longer is hanging.
const timeoutMillis = 500

// recordRejection records that a new connection has rejected the credentials, and reports whether that is conclusive. A
// wiped node knows no access key, so the client first tries its other addresses.
func (c *connection) recordRejection() bool {
	d := c.driver
	isRepeated := d.rejecting[c.node]
	if d.rejecting == nil {
		d.rejecting = map[*node]bool{}
	}
	if d.rejecting[c.node] = true; len(d.rejecting) > 1 || len(d.nodes.all()) == 1 {
		return true
	}
	// An address with a hanging dial counts only for a client with sessions, which a wrong guess would end.
	for _, other := range d.connections {
		if other != c && other.isManaged() && (d.renewer.size() > 0 || other.hasOpened || !d.hasHangingDial(other.node)) {
			return false
		}
	}
	return isRepeated
}

func (d *driver) hasHangingDial(n *node) bool {
	for _, c := range d.connections {
		if c.node == n && !c.hasOpened && d.uptime()-c.dialedAt >= timeoutMillis*time.Millisecond {
			return true
		}
	}
	return false
}

// leaveAfterRejection is called when a request gets a 401. Unless that is conclusive, it ends the connection and
// reports true.
func (c *connection) leaveAfterRejection() bool {
	if c.stream != nil || c.hasServed {
		return false
	}
	if c.isManaged() && !c.recordRejection() {
		c.fail(dialError{errStaleCredentials, manager.Unreachable})
	}
	return !c.isManaged()
}
