package holdfast_test

import (
	"testing"
	"time"

	. "holdfast"
)

func TestDiagnosisNamesWhatTheClientObserved(t *testing.T) {
	type test struct {
		stage   func(*Simulation, *Lock)
		options []Option
		want    string
	}
	renewalsGet := func(body Fields) func(*Simulation, *Lock) {
		return func(s *Simulation, _ *Lock) { s.SetNetwork(Returning(body)) }
	}
	forced, nothing := Problem(404, "session-expired"), func(*Simulation, *Lock) {}
	forced["forceRelease"] = Fields{"by": "ops"}
	SimulateEach(t, map[string]test{
		"notice": {
			func(s *Simulation, lock *Lock) { s.Server().Revoke(lock.Name(), 5*time.Second, "ops", "<a>\n") }, nil,
			`force-released: force-released by "ops": "<a>\n"`,
		},
		"force-released session": {renewalsGet(forced), nil, `force-released: force-released by "ops"`},
		"maximum hold": {
			nothing, []Option{WithMaxHold(4 * time.Second)}, "max-hold: it reached its maximum hold of 4 s",
		},
		"pause": {
			func(s *Simulation, lock *Lock) { s.Suspend(16300 * time.Millisecond); _ = lock.Err() }, nil,
			"paused: this process was paused or blocked for 16.2 s, and the TTL is 12 s",
		},
		"pause before a tick": {
			func(s *Simulation, _ *Lock) { s.Suspend(16 * time.Second) }, nil,
			"paused: this process was paused or blocked for 16 s, and the TTL is 12 s",
		},
		"no progress": {
			nothing, []Option{WithProgress(time.Second / 2)}, "no-progress: its work reported no progress within 0.5 s",
		},
		"credentials": {
			renewalsGet(Problem(401, "unauthenticated")), nil,
			"credentials: the client's credentials were rejected (a: unauthenticated)",
		},
		"ended session": {(*Simulation).Expire, nil, "unknown: the cluster ended its session, and the cause is unknown"},
		"no leader": {
			renewalsGet(Problem(503, "no-leader")), nil,
			"no-leader: no renewal succeeded for 10.8 s, and a node reported that it had no leader (a, b, c: no-leader)",
		},
		"gateway": {
			renewalsGet(Fields{"status": 502}), nil,
			"unreachable: no renewal succeeded for 10.8 s, and no node was reachable (a, b, c: status 502)",
		},
		"silence after an earlier pause and failure": {
			func(s *Simulation, _ *Lock) {
				s.Cut()
				s.Suspend(7 * time.Second)
				s.RunTo(8 * time.Second)
				s.SetNetwork(s.Partitioned)
			}, nil,
			"unreachable: no renewal succeeded for 10.8 s, and no node was reachable (a, b, c: no response)",
		},
	}, func(s *Simulation, test test) {
		lock := s.MustAcquire(test.options...)
		done := lock.Context().Done()
		test.stage(s, lock)
		<-done
		WantEqual(s.T, "diagnosis", DiagnosisOf(lock), test.want)
	})
}
