package holdfast

import (
	"errors"
	"fmt"
	"sort"
	"strings"
)

// Test for these errors with [errors.Is].
var (
	// ErrLockLost matches every [*LostError].
	ErrLockLost = errors.New("holdfast: lock lost")
	// ErrClosed means that the client was closed.
	ErrClosed = errors.New("holdfast: client is closed")
	// ErrUnavailable means that no node gave a definite response in time, so the outcome is unknown. The caller does
	// not hold the lock. If the cluster granted it anyway, the client releases it or lets it expire.
	ErrUnavailable = errors.New("holdfast: no node is available")
)

// These errors match a [*RejectedError] of the same type.
var (
	ErrLockHeld        error = problemType("lock-held")       // The lock is not available, and the call does not wait.
	ErrWaitTimeout     error = problemType("wait-timeout")    // The lock was not granted within [WithWait].
	ErrModeConflict    error = problemType("mode-conflict")   // The lock is in use with a different number of permits.
	ErrInvalidRequest  error = problemType("invalid-request") // The name or an option is outside the cluster's limits.
	ErrNodeTooOld      error = problemType("node-too-old")    // A node runs a release that does not support an option.
	ErrUnauthenticated error = problemType("unauthenticated") // The key or identity token is missing, invalid or expired.
	ErrForbidden       error = problemType("forbidden")       // The account lacks a permission.

	errSessionExpired error = problemType("session-expired")
)

type problemType string

func (t problemType) Error() string { return "holdfast: " + string(t) }

// A RejectedError means that the request was rejected and had no effect.
type RejectedError struct {
	Type    string   // The problem type, such as "lock-held".
	Detail  string   // An explanation for humans.
	Holders []Holder // For "lock-held", the current holders.
}

func (e *RejectedError) Error() string { return fmt.Sprintf("holdfast: %s: %s", e.Type, e.Detail) }

// Is reports whether target is the sentinel error for e's type.
func (e *RejectedError) Is(target error) bool { return target == problemType(e.Type) }

// A LossReason explains why a lock is no longer held.
type LossReason string

// The reasons for a loss.
const (
	ReasonExpired      LossReason = "expired"       // The lease could not be renewed in time.
	ReasonSessionEnded LossReason = "session-ended" // The cluster ended the session, or rejected the credentials.
	ReasonFreed        LossReason = "freed"         // An operator or another client revoked the lock.
	ReasonClosed       LossReason = "closed"        // The client was closed.
	ReasonReleased     LossReason = "released"      // The holder released the lock.
)

// A LostError means that a lock is no longer held.
type LostError struct {
	Name   string
	Token  int64
	Reason LossReason
}

func (e *LostError) Error() string {
	return fmt.Sprintf("holdfast: lock %q (token %d) is no longer held: %s", e.Name, e.Token, e.Reason)
}

// Is reports whether target is [ErrLockLost].
func (e *LostError) Is(target error) bool { return target == ErrLockLost }

// An unavailableError matches ErrUnavailable, and also the context's error if that ended the call.
type unavailableError struct {
	failures map[string]string // The latest failure of each node.
	cause    error
}

func (e *unavailableError) Error() string {
	var nodes []string
	for url, failure := range e.failures {
		nodes = append(nodes, fmt.Sprintf("%s (%s)", url, failure))
	}
	sort.Strings(nodes)
	return fmt.Sprintf("%v: %s", ErrUnavailable, strings.Join(nodes, ", "))
}

func (e *unavailableError) Is(target error) bool { return target == ErrUnavailable }
func (e *unavailableError) Unwrap() error        { return e.cause }
