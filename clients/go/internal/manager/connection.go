package manager

// A connection is the manager's record of one connection, from the start of its dial.
type connection struct {
	id      int
	address *address
	kind    Kind
	state   NodeState

	dialedAt, openedAt, respondedAt, measuredAt, pingedAt, failedAt int64

	responseMillis int64 // A moving average of the response time while the connection was active.

	awaitsPong bool
	pongMillis int64 // How long the latest pong took.
	isStable   bool  // Whether the stream has been open for a while, and has responded to a request.
	isOutdated bool
	isDrained  bool
	isHung     bool // Whether the dial has hung for long enough to select HTTP.
	isExtra    bool // An extra dial delays no other dial.
}

func (c *connection) recordResponse(now, millis int64) {
	// A single stall must not dominate the average.
	c.responseMillis = (3*c.usualMillis(now) + min(millis, busyTimeoutMillis)) / 4
	c.respondedAt, c.measuredAt = now, now
}

func (c *connection) usualMillis(now int64) int64 {
	// An old average expires, so that a client on a slow node tries its spare again.
	return choose(now-c.measuredAt < backoffMillisMax, c.responseMillis, 0)
}

func (c *connection) reaches(node string) bool {
	return node != "" && (node == c.state.Node || node == c.address.name)
}
