package holdfast

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Test for these errors with [errors.Is].
var (
	// ErrLockLost matches every [*LostError].
	ErrLockLost = errors.New("holdfast: lock lost")
	// ErrCompletionUnconfirmed matches every [*CompletionUnconfirmedError].
	ErrCompletionUnconfirmed = errors.New("holdfast: completion unconfirmed")
	// ErrClosed means that the client was closed.
	ErrClosed = errors.New("holdfast: client is closed")
	// ErrUnavailable means that no node gave a definite response in time, so the outcome is unknown. The caller does
	// not hold the lock. If the cluster granted it anyway, the client releases it or lets it expire.
	//
	// Every error that matches [ErrOverloaded] also matches ErrUnavailable. To distinguish them, test for that one first.
	ErrUnavailable = errors.New("holdfast: no node is available")
)

// These errors match a [*RejectedError] of the same type.
var (
	ErrLockHeld        error = problemType("lock-held")       // The lock is not available, and the call does not wait.
	ErrWaitTimeout     error = problemType("wait-timeout")    // The lock was not granted within [WithWait].
	ErrModeConflict    error = problemType("mode-conflict")   // The lock is in use with a different number of permits.
	ErrInvalidRequest  error = problemType("invalid-request") // The name or an option is outside the cluster's limits.
	ErrNodeTooOld      error = problemType("node-too-old")    // A node's release is too old for this client or an option.
	ErrUnauthenticated error = problemType("unauthenticated") // The key or identity token is missing, invalid or expired.
	ErrForbidden       error = problemType("forbidden")       // The account lacks a permission.
	ErrDeadlock        error = problemType("deadlock")        // The lock's holders wait for a lock that the caller holds.
	ErrOverloaded      error = problemType("overloaded")      // A limit of the account or the node was still reached after retries.

	errSessionExpired error = problemType("session-expired")
	errAlreadyDone    error = problemType("already-done")
)

type problemType string

func (t problemType) Error() string { return "holdfast: " + string(t) }

// A RejectedError means that the request was rejected and had no effect.
type RejectedError struct {
	Type    string   // The problem type, such as "lock-held".
	Detail  string   // An explanation for humans.
	Holders []Holder // For "lock-held", the current holders.

	// Limit is the limit that was reached if Type is "overloaded", such as "load" or "account". Later releases may add
	// values.
	Limit string `json:",omitempty"`
}

func (e *RejectedError) Error() string { return fmt.Sprintf("holdfast: %s: %s", e.Type, e.Detail) }

// Is reports whether target is the sentinel error for e's type. An overload also matches [ErrUnavailable].
func (e *RejectedError) Is(target error) bool {
	return target == problemType(e.Type) || (target == ErrUnavailable && problemType(e.Type) == ErrOverloaded)
}

func invalidRequest(detail string) error {
	return &RejectedError{Type: "invalid-request", Detail: detail}
}

// alsoMatching returns an error that reads like err, and also matches other unless that is nil.
func alsoMatching(err, other error) error {
	if other == nil {
		return err
	}
	return &doubleError{error: err, other: other}
}

type doubleError struct {
	error
	other error
}

func (e *doubleError) Is(target error) bool { return errors.Is(e.other, target) }
func (e *doubleError) Unwrap() error        { return e.error }

// A LossReason explains why a lock is no longer held.
type LossReason string

// The reasons for a loss.
const (
	ReasonExpired      LossReason = "expired"       // The lease could not be renewed in time.
	ReasonSessionEnded LossReason = "session-ended" // The cluster ended the session, or rejected the credentials.
	ReasonFreed        LossReason = "freed"         // An operator or another client revoked the lock.
	ReasonMaxHold      LossReason = "max-hold"      // The limit of [WithMaxHold] was reached.
	ReasonNoProgress   LossReason = "no-progress"   // The work did not call [Lock.Beat] in time.
	ReasonClosed       LossReason = "closed"        // The client was closed.
	ReasonReleased     LossReason = "released"      // The holder released the lock.
)

// A LostError means that a lock is no longer held.
type LostError struct {
	Name   string
	Token  int64
	Reason LossReason

	// WorkErr is the error that the work of [Client.Do] or [Client.DoAll] returned, if any. [errors.Is] does not match
	// it, so that a handler for the work's errors, such as [context.Canceled], cannot hide the loss.
	WorkErr error

	// Diagnosis explains the loss. It is nil for [ReasonReleased] and [ReasonClosed].
	Diagnosis *Diagnosis `json:",omitempty"`
}

func (e *LostError) Error() string {
	message := fmt.Sprintf("holdfast: lock %q (token %d) is no longer held: %s", e.Name, e.Token, e.Reason)
	if e.Diagnosis != nil {
		message = fmt.Sprintf("holdfast: lost %s (token %d): %s", quote(e.Name), e.Token, e.Diagnosis.Detail)
	}
	if e.hasWorkFailed() {
		message += fmt.Sprintf("; the work failed: %v", e.WorkErr)
	}
	return message
}

// hasWorkFailed reports whether the work returned an error other than its reaction to the loss.
func (e *LostError) hasWorkFailed() bool {
	return e.WorkErr != nil && !errors.Is(e.WorkErr, context.Canceled) && !errors.Is(e.WorkErr, ErrLockLost)
}

// Is reports whether target is [ErrLockLost].
func (e *LostError) Is(target error) bool { return target == ErrLockLost }

// An unavailableError matches ErrUnavailable, and also the context's error if that ended the call.
type unavailableError struct {
	failures string
	cause    error
}

// unavailable returns an error that lists the latest failure of each node.
func unavailable(failures map[string]string, cause error) error {
	var nodes []string
	for node, failure := range failures {
		nodes = append(nodes, fmt.Sprintf("%s (%s)", node, failure))
	}
	if len(nodes) == 0 {
		nodes = []string{"no response"}
	}
	slices.Sort(nodes)
	return &unavailableError{failures: strings.Join(nodes, ", "), cause: cause}
}

func (e *unavailableError) Error() string        { return fmt.Sprintf("%v: %s", ErrUnavailable, e.failures) }
func (e *unavailableError) Is(target error) bool { return target == ErrUnavailable }
func (e *unavailableError) Unwrap() error        { return e.cause }
