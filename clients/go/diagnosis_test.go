//go:build go1.25

package holdfast

import (
	"errors"
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"
)

func TestDiagnosisNamesWhatTheClientObserved(t *testing.T) {
	type test struct {
		stage   func(*simulation, *Lock)
		options []Option
		want    string
	}
	renewalsGet := func(body fields) func(*simulation, *Lock) {
		return func(s *simulation, _ *Lock) { s.setNetwork(returning(body)) }
	}
	forced, nothing := problem(404, "session-expired"), func(*simulation, *Lock) {}
	forced["forceRelease"] = fields{"by": "ops"}
	simulateEach(t, map[string]test{
		"notice": {
			func(s *simulation, lock *Lock) { s.server.Revoke(lock.Name(), 5*time.Second, "ops", "<a>\n") }, nil,
			`force-released: force-released by "ops": "<a>\n"`,
		},
		"force-released session": {renewalsGet(forced), nil, `force-released: force-released by "ops"`},
		"maximum hold": {
			nothing, []Option{WithMaxHold(4 * time.Second)}, "max-hold: it reached its maximum hold of 4 s",
		},
		"pause": {
			func(s *simulation, lock *Lock) { s.suspend(16300 * time.Millisecond); _ = lock.Err() }, nil,
			"paused: this process did not run for 16.2 s, and the TTL is 12 s",
		},
		"pause before a tick": {
			func(s *simulation, _ *Lock) { s.suspend(16 * time.Second) }, nil,
			"paused: this process did not run for 16 s, and the TTL is 12 s",
		},
		"no progress": {
			nothing, []Option{WithProgress(time.Second / 2)}, "no-progress: its work reported no progress within 0.5 s",
		},
		"credentials": {
			renewalsGet(problem(401, "unauthenticated")), nil,
			"credentials: the client's credentials were rejected (a: unauthenticated)",
		},
		"ended session": {(*simulation).expire, nil, "unknown: the cluster ended its session, and the cause is unknown"},
		"no leader": {
			renewalsGet(problem(503, "no-leader")), nil,
			"no-leader: no renewal succeeded for 10.8 s, and a node reported that it had no leader (a, b, c: no-leader)",
		},
		"gateway": {
			renewalsGet(fields{"status": 502}), nil,
			"unreachable: no renewal succeeded for 10.8 s, and no node was reachable (a, b, c: status 502)",
		},
		"silence after an earlier pause and failure": {
			func(s *simulation, _ *Lock) {
				s.cut()
				s.suspend(7 * time.Second)
				s.runTo(8 * time.Second)
				s.setNetwork(s.partitioned)
			}, nil,
			"slow: no renewal succeeded for 10.8 s, because responses were late or missing",
		},
	}, func(s *simulation, test test) {
		lock := s.acquire(test.options...)
		done := lock.Context().Done()
		test.stage(s, lock)
		<-done
		var lost *LostError
		errors.As(lock.Err(), &lost)
		wantEqual(s.T, "diagnosis", fmt.Sprint(lost.Diagnosis.Cause, ": ", lost.Diagnosis.Detail), test.want)
	})
}

func TestLossWithoutObservationsHasAnUnknownCause(t *testing.T) {
	got := diagnose(lossFacts{reason: ReasonExpired, claim: &claim{ttl: time.Second}, sinceRenewal: time.Second})
	wantEqual(t, "detail", got.Detail, "no renewal succeeded for 1 s, and the cause is unknown")
}

func TestFirstFiveFailuresAreListedByNameAndGroupedByText(t *testing.T) {
	list := listFailures(map[string]string{"a": "y", "b": "x", "c": "y", "d": "x", "e": "z", "f": "z"})
	wantEqual(t, "list", list, " (a, c: y; b, d: x; e: z)")
}

func TestLossesAreReportedInBatchesAndAgainOnlyIfTheConnectionCloses(t *testing.T) {
	simulate(t, func(s *simulation) {
		s.acceptsReports = true
		s.openStreams()
		s.acquire(WithTTL(time.Hour))
		s.hold(maxReportSize+1, WithMaxHold(time.Second))
		s.intercept("report", s.partitioned)
		s.runTo(2 * time.Second)
		wantError(s.T, s.acquire().Release(background), nil)
		s.runTo(10 * time.Second)
		s.intercept("report", returning(problem(400, "invalid-request")))
		s.cut()
		s.runTo(time.Minute)
		s.wantSent("report", "2s 10s 10s")
		last := s.sent("report")[2].Losses
		wantEqual(s.T, "last batch", fmt.Sprint(len(last), " ", last[0].Cause, " ", last[0].AgoMs), "1 max-hold 9100")
	})
}

func TestCloseReportsALossOnlyToANodeThatAcceptsItAndNeedsNoResponse(t *testing.T) {
	simulateEach(t, map[string]string{"current": "12s", "older": ""}, func(s *simulation, want string) {
		s.acceptsReports = want != ""
		s.openStreams()
		s.acquire(WithMaxHold(time.Second))
		s.intercept("report", s.partitioned)
		s.runTo(simulatedTTL)
		wantError(s.T, s.Close(background), nil)
		s.wantSent("report", want)
		wantEqual(s.T, "prompt", s.now() <= simulatedTTL+reportWriteTime, true)
	})
}

func TestLossQueueAndIdentityStayWithinTheirLimits(t *testing.T) {
	var q lossQueue
	for range maxQueuedLosses + 1 {
		q.add(&LostError{Diagnosis: &Diagnosis{Detail: strings.Repeat("🔒", 251)}}, 0)
	}
	wantEqual(t, "losses", len(q.losses), maxQueuedLosses)
	wantEqual(t, "detail", q.losses[0].Detail, strings.Repeat("🔒", 250))
	for label, want := range map[string]string{"a&b\né": "a&b\né", strings.Repeat("é", 200): ""} {
		wantEqual(t, "label", must(url.ParseQuery(newIdentity(label))).Get("label"), want)
	}
}
