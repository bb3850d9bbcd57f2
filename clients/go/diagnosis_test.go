package holdfast

import (
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"
)

func TestPauseThatStartsDuringATickIsDiagnosed(t *testing.T) {
	readings := map[string]int64{}
	for reading := range int64(8) {
		readings[fmt.Sprint("at reading ", reading+1)] = reading + 1
	}
	simulateEach(t, readings, func(s *simulation, reading int64) {
		lock := s.acquire()
		s.runTo(time.Millisecond)
		s.readings.Store(-reading)
		<-lock.Context().Done()
		cause, _, _ := strings.Cut(diagnosisOf(lock), ":")
		wantEqual(s.T, "cause", cause, "paused")
	})
}

func TestDiagnosisOnAStreamNamesANodeOnlyForItsOwnResponse(t *testing.T) {
	type test struct {
		stage func(*simulation)
		want  string
	}
	const unreachable = "unreachable: no renewal succeeded for 10.8 s, and no node was reachable "
	simulateEach(t, map[string]test{
		"all packets are dropped": {
			func(s *simulation) { s.locked(func() { s.network, s.dials = s.partitioned, s.partitioned }) },
			unreachable + "(a, b, c: no response)",
		},
		"only renewals are unanswered": {
			func(s *simulation) { s.intercept("renew", s.partitioned) },
			"slow: no renewal succeeded for 10.8 s, because responses were late or missing",
		},
		"dials fail": {
			func(s *simulation) {
				s.locked(func() { s.dials = returning(fields{"status": 502}) })
				s.cut()
				s.cut()
			},
			unreachable + "(a, b, c: the connection was closed)",
		},
		"a node rejects the renewals": {
			func(s *simulation) { s.intercept("renew", returning(problem(403, "forbidden"))) },
			"credentials: the client's credentials were rejected (node-a: forbidden)",
		},
	}, func(s *simulation, test test) {
		s.leader = "node-a"
		s.openStreams()
		lock := s.acquire()
		s.runTo(15 * time.Second)
		test.stage(s)
		<-lock.Context().Done()
		wantEqual(s.T, "diagnosis", diagnosisOf(lock), test.want)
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

func TestLossesAreReportedAtOnceInBatchesAndAgainOnlyIfTheConnectionCloses(t *testing.T) {
	simulate(t, func(s *simulation) {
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
		s.wantSent("report", "900ms 10s 10s")
		last := s.sent("report")[2].Losses
		wantEqual(s.T, "last batch", fmt.Sprint(len(last), " ", last[0].Cause, " ", last[0].AgoMs), "1 max-hold 9100")
	})
}

func TestReportThatMeetsAFaultIsRepeatedOnceAfterTheNextResponse(t *testing.T) {
	faults := map[string]fields{"gateway": {"status": 502}, "credentials": problem(401, "unauthenticated")}
	simulateEach(t, faults, func(s *simulation, fault fields) {
		s.openStreams()
		s.acquire(WithMaxHold(time.Second))
		s.intercept("report", returning(fault))
		s.runTo(2 * time.Second)
		wantError(s.T, s.acquire().Release(background), nil)
		s.runTo(time.Minute)
		s.wantSent("report", "900ms 2s")
	})
}

func TestCloseNeedsNoResponseToAReport(t *testing.T) {
	simulate(t, func(s *simulation) {
		s.openStreams()
		s.acquire(WithMaxHold(time.Second))
		s.intercept("report", s.partitioned)
		s.runTo(simulatedTTL)
		wantError(s.T, s.Close(background), nil)
		s.wantSent("report", "900ms")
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
