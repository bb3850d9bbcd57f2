package holdfast

import (
	"fmt"
	"net/http"
	"strings"
	"time"
)

type fields map[string]any

// A method is a type of operation, with its encoding on each kind of connection.
type method struct {
	op        string // Empty if the streaming API lacks the operation.
	path      string
	isGet     bool                 // Whether HTTP sends the body as a query.
	succeeded func(*response) bool // Distinguishes a node's success from, say, a proxy's login page.
}

var (
	opOpen         = method{op: "open", path: "/v1/sessions", succeeded: hasLease}
	opRenew        = method{op: "renew", path: "/v1/sessions/renew", succeeded: hasLease}
	opEnd          = method{op: "end", path: "/v1/sessions/end", succeeded: hasNoContent}
	opAcquire      = method{op: "acquire", path: "/v1/locks/acquire", succeeded: hasLease}
	opRelease      = method{op: "release", path: "/v1/locks/release", succeeded: hasReleased}
	opCheck        = method{op: "check", path: "/v1/locks/check", succeeded: hasValidity}
	opReport       = method{op: "report", path: "/v1/losses"}
	opGet          = method{op: "get", path: "/v1/lock", isGet: true, succeeded: hasHolders}
	opWatch        = method{path: "/v1/events", isGet: true, succeeded: hasEvents}
	opRenewMany    = method{path: "/v1/sessions/renew-many"}
	opReady        = method{path: "/readyz"}
	opPing         = method{op: "ping"}
	opAuthenticate = method{op: "authenticate"}
)

func (m method) is(other method) bool { return m.op == other.op && m.path == other.path }

func (m method) isSuccess(resp *response) bool {
	return resp != nil && resp.status/100 == 2 && m.succeeded(resp)
}

type request struct {
	method
	body    any
	blocks  time.Duration // How long the node may wait before it responds.
	resumes bool          // Whether the wait continues after blocks without a response, and must then be sent again.
}

// A response has the fields of all responses that this package reads.
type response struct {
	Session      string
	Token        int64  `json:"token"`
	ExpiresInMs  *int64 `json:"expiresInMs"`
	Released     *bool  `json:"released"`
	HoldEndsInMs *int64
	Valid        *bool
	Queued       uint
	Results      []response
	Circle       []struct{ Name, Label *string }
	Holders      []Holder
	Notices      []struct {
		By, Reason      string
		Token, EndsInMs int64
	}
	ForceRelease  *forceRelease
	Type, Detail  string
	Limit         string // Of an "overloaded" problem.
	KeyKnown      bool
	Field         string // Of an "invalid-request" problem.
	Completed     bool
	Label         string // Of an "already-done" problem, like CompletedAtMs.
	CompletedAtMs int64

	status     int
	api        int32 // The node's API version. It is 0 if the node or a proxy has omitted it.
	retryAfter time.Duration
	events     *eventStream
	sentAt     time.Duration // When the successful attempt was sent. A renewed lease starts at this time.
}

func hasLease(r *response) bool     { return r.ExpiresInMs != nil }
func hasHolders(r *response) bool   { return r.Holders != nil }
func hasValidity(r *response) bool  { return r.Valid != nil }
func hasReleased(r *response) bool  { return r.Released != nil }
func hasEvents(r *response) bool    { return r.events != nil }
func hasNoContent(r *response) bool { return r.status == http.StatusNoContent }

func (r *response) isProblem() bool { return strings.HasPrefix(r.Type, "/problems/") }

const loadLimit, runKeysLimit = "load", "run-keys"

// isLoadRejection reports whether an "overloaded" problem is due to the node's load, and not to another limit.
func (r *response) isLoadRejection() bool { return r.Limit == loadLimit }

func (r *response) rejection() *RejectedError {
	var detail strings.Builder
	detail.WriteString(r.Detail)
	for _, link := range r.Circle {
		if link.Name != nil && link.Label != nil {
			detail.WriteString(fmt.Sprintf(" Lock %q is taken by %q.", *link.Name, *link.Label))
		}
	}
	kind := strings.TrimPrefix(r.Type, "/problems/")
	return &RejectedError{Type: kind, Detail: detail.String(), Holders: r.Holders, Limit: r.Limit}
}

// isRejection reports whether a node has rejected the request. A page from a proxy does not count.
func (r *response) isRejection() bool {
	if r == nil || !r.isProblem() || r.status/100 != 4 {
		return false
	}
	return r.status != http.StatusTooManyRequests || r.Limit == runKeysLimit // Only an operator can make room for keys.
}

func isTransient(status int) bool {
	return status >= 500 || status == http.StatusTooManyRequests || status == http.StatusRequestTimeout
}
