package manager

// A connection is the manager's record of one connection, from the start of its dial.
type connection struct {
	id      int
	address *address
	kind    Kind
	state   NodeState

	dialedAt, openedAt, respondedAt, pingedAt, failedAt int64

	awaitsPong bool
	isStable   bool // Whether the stream has been open for a while, and has responded to a request.
	isOutdated bool
	isDrained  bool
	isHung     bool // Whether the dial has hung for long enough to select HTTP.
}

func (c *connection) reaches(node string) bool {
	return node != "" && (node == c.state.Node || node == c.address.name)
}
