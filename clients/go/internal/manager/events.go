package manager

// Options describe what a client's transport can do.
type Options struct {
	CanStream, CanFallBack, KeepsSpare, IsOrdered bool

	Seed int64 // From 1 to 2³¹ − 2.
}

// A Kind is a kind of dial.
type Kind string

const (
	Stream Kind = "stream"
	HTTP   Kind = "http"
	Probe  Kind = "probe" // A single HTTP request that tests whether an address works without a stream.
)

// A Failure is the reason why a dial has failed or a connection has ended.
type Failure string

const (
	Unreachable     Failure = "unreachable" // DNS, TCP or TLS.
	Refused         Failure = "refused"     // An HTTP status that a retry would not change.
	Unauthenticated Failure = "unauthenticated"
	Failed          Failure = "failed"
)

// A NodeState is what a node reports about itself.
type NodeState struct {
	Node, Leader string // Empty if unknown.
	IsReady      bool
	IdleMillis   int64 // The node closes a connection that is idle for this long.
}

// UnknownNode is the state of every connection other than a stream.
var UnknownNode = NodeState{IsReady: true, IdleMillis: Never}

// A Load is a summary of the client's work. The manager does not track single requests, so a request costs no step.
type Load struct {
	Sessions        int64 // The sessions that hold or await a lock.
	Waits           int64 // The pending acquires that wait for a lock.
	Requests        int64 // All other pending requests, without pings.
	Renewals        int64 // The renewals among Requests.
	Acquires        int64 // The acquires that a node has answered since the previous tick. A wait counts only if granted.
	HasProgress     bool  // Whether the active connection has completed a request or a wait since the previous tick.
	HasNewWait      bool  // Whether a wait was sent since the previous tick, and no request has completed after that.
	OldestMillis    int64 // The time since the oldest of Requests was first sent.
	TTLMillis       int64 // The shortest TTL of the sessions and requests.
	LeaseMillis     int64 // The least time that is left of a lease whose renewal is pending.
	DeadlineMillis  int64 // While no connection is active, the least time until a caller's deadline.
	AllowanceMillis int64 // The time by which the acquire window extends the timeouts.
	Undrained       []int // The connections that have not responded to a request other than a wait or a ping.
}

// An Event is an input of the manager. Its type determines which fields are set.
type Event struct {
	Type      EventType
	ID        int
	Addresses []string
	Failure   Failure
	NodeState
	Load
}

type EventType string

const (
	Addresses EventType = "addresses"
	Tick      EventType = "tick"
	Opened    EventType = "opened"
	Node      EventType = "node"
	Closed    EventType = "closed"
	Pong      EventType = "pong"
	Failing   EventType = "failing"
	Outdated  EventType = "outdated"
)

// An Action is an output of the manager. Its type determines which fields are set.
type Action struct {
	Type      ActionType
	ID        int
	Address   string
	Kind      Kind
	AgeMillis int64
}

type ActionType string

const (
	Dial     ActionType = "dial"
	Switch   ActionType = "switch" // Replaces a connection that has failed or does not exist.
	Move     ActionType = "move"   // Replaces a connection that works.
	Resend   ActionType = "resend"
	Renew    ActionType = "renew"
	Ping     ActionType = "ping"
	Drain    ActionType = "drain"
	Close    ActionType = "close"
	Fallback ActionType = "fallback"
)
