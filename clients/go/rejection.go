package holdfast

import "holdfast/internal/manager"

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
	for _, other := range d.connections {
		if other != c && other.isManaged() {
			return false
		}
	}
	return isRepeated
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
