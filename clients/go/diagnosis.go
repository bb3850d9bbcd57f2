package holdfast

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"
)

const maxListedFailures = 5

// A LossCause classifies what the client observed before a loss. Later releases may add causes.
type LossCause string

// The causes of a loss. The manual's page "Why was my lock lost?" has the remedy for each.
const (
	CauseForceReleased LossCause = "force-released" // An operator or another client revoked the lock.
	CauseMaxHold       LossCause = "max-hold"       // The limit of [WithMaxHold] was reached.
	CauseNoProgress    LossCause = "no-progress"    // The work did not call [Lock.Beat] in time.
	CauseCredentials   LossCause = "credentials"    // A node rejected the key or the identity token.
	CausePaused        LossCause = "paused"         // This process was paused or blocked for at least half of the TTL.
	CauseNoLeader      LossCause = "no-leader"      // A node reported that it had no leader.
	CauseUnreachable   LossCause = "unreachable"    // The connections to the nodes failed, or nothing arrived on them.
	CauseSlow          LossCause = "slow"           // Responses were late or missing.
	CauseUnknown       LossCause = "unknown"
)

// A Diagnosis states what the client observed between the last successful renewal of a lock and its loss.
type Diagnosis struct {
	Cause        LossCause
	Detail       string            // An explanation for humans.
	SinceRenewal time.Duration     // The time since the last successful renewal was sent.
	Pause        time.Duration     // The part of that time in which this process was paused or blocked.
	Failures     map[string]string // The latest failure at each address, by node ID if a node returned it.
	By, Reason   string            // Of a force-release, if known.
}

type forceRelease struct{ By, Reason string }

// lossFacts are the input of diagnose.
type lossFacts struct {
	reason                LossReason
	claim                 *claim
	forced                *forceRelease // Nil unless a force-release has ended the lock.
	sinceRenewal, pause   time.Duration
	silence               time.Duration // The time since the latest message arrived.
	unanswered            []string      // The addresses without a failure that were tried during the silence.
	failures              map[string]nodeFailure
	hasStream, isRenewing bool
}

func diagnose(f lossFacts) *Diagnosis {
	d := &Diagnosis{SinceRenewal: f.sinceRenewal, Pause: f.pause, Failures: map[string]string{}}
	saw := map[LossCause]bool{}
	for name, failure := range f.failures {
		d.Failures[name], saw[failure.cause] = failure.text, true
	}
	unrenewed, list := "no renewal succeeded for "+inSeconds(f.sinceRenewal), listFailures(d.Failures)
	isSilent := f.silence >= f.claim.ttl/2
	switch {
	case f.forced != nil:
		d.Cause, d.Detail, d.By, d.Reason = CauseForceReleased, "force-released", f.forced.By, f.forced.Reason
		if d.By != "" {
			d.Detail += " by " + quote(d.By)
		}
		if d.Reason != "" {
			d.Detail += ": " + quote(d.Reason)
		}
	case f.reason == ReasonMaxHold:
		d.Cause, d.Detail = CauseMaxHold, "it reached its maximum hold of "+inSeconds(f.claim.maxHold)
	case f.pause >= f.claim.ttl/2:
		d.Cause = CausePaused
		d.Detail = "this process was paused or blocked for " + inSeconds(f.pause) +
			", and the TTL is " + inSeconds(f.claim.ttl)
	case f.reason == ReasonNoProgress:
		d.Cause, d.Detail = CauseNoProgress, "its work reported no progress within "+inSeconds(f.claim.progress)
	case saw[CauseCredentials]:
		d.Cause, d.Detail = CauseCredentials, "the client's credentials were rejected"+list
	case f.reason == ReasonSessionEnded:
		d.Cause, d.Detail = CauseUnknown, "the cluster ended its session, and the cause is unknown"
	case saw[CauseNoLeader]:
		d.Cause, d.Detail = CauseNoLeader, unrenewed+", and a node reported that it had no leader"+list
	case isSilent && !saw[CauseSlow] && len(saw)+len(f.unanswered) > 0:
		for _, address := range f.unanswered {
			d.Failures[address] = errNoResponse.Error()
		}
		list = listFailures(d.Failures)
		fallthrough
	case saw[CauseUnreachable] && !saw[CauseSlow] && !f.hasStream:
		d.Cause, d.Detail = CauseUnreachable, unrenewed+", and no node was reachable"+list
	case f.isRenewing || len(saw) > 0:
		d.Cause, d.Detail = CauseSlow, unrenewed+", because responses were late or missing"+list
	default:
		d.Cause, d.Detail = CauseUnknown, unrenewed+", and the cause is unknown"
	}
	return d
}

// listFailures returns a text such as " (node1: no-leader; node2, node3: connection refused)".
func listFailures(failures map[string]string) string {
	if len(failures) == 0 {
		return ""
	}
	var names, groups []string
	for name := range failures {
		names = append(names, name)
	}
	slices.Sort(names)
	namesByText := map[string][]string{}
	for _, name := range firstOf(names, maxListedFailures) {
		text := failures[name]
		if namesByText[text] == nil {
			groups = append(groups, text)
		}
		namesByText[text] = append(namesByText[text], name)
	}
	for i, text := range groups {
		groups[i] = strings.Join(namesByText[text], ", ") + ": " + text
	}
	return " (" + strings.Join(groups, "; ") + ")"
}

func firstOf[T any](items []T, limit int) []T {
	if len(items) > limit {
		return items[:limit]
	}
	return items
}

func inSeconds(d time.Duration) string {
	return strings.TrimSuffix(fmt.Sprintf("%.1f", d.Seconds()), ".0") + " s"
}

// quote returns a JSON string, as the clients in other languages do.
func quote(text string) string {
	var quoted strings.Builder
	encoder := json.NewEncoder(&quoted)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(text) // Encoding a string cannot fail.
	return strings.TrimSuffix(quoted.String(), "\n")
}
