package holdfast_test

import (
	"strings"
	"testing"
	"time"

	. "holdfast"
)

// rejectKeyAt makes the nodes in the string respond with 401, as a wiped node does.
func rejectKeyAt(s *Simulation, nodes string) {
	rejecting := func(o *Operation, apply func() Fields) Fields {
		if strings.Contains(nodes, o.Node()) {
			return Problem(401, "unauthenticated")
		}
		return apply()
	}
	s.SetNetworkAndDials(rejecting)
}

func TestNewClientSkipsANodeThatDoesNotKnowItsKey(t *testing.T) {
	OnBothTransports(t, func(s *Simulation) {
		rejectKeyAt(s, "a")
		for _, lock := range s.Hold(3) {
			WantEqual(s.T, "granted", s.IsGranted(lock), true)
		}
		WantEqual(s.T, "first node", s.FirstNode(), "a")
		WantEqual(s.T, "prompt", s.Now() < time.Second/2, true)
	})
}

func TestNewClientGetsItsLockIfOnlyANodeThatDoesNotKnowItsKeyHasAQuickHandshake(t *testing.T) {
	Simulate(t, func(s *Simulation) {
		s.OpenStreams()
		s.SetNetworkAndDials(func(o *Operation, apply func() Fields) Fields {
			switch {
			case o.Node() == "a":
				return Problem(401, "unauthenticated")
			case o.Node() == "b" && o.Kind() == "dial":
				time.Sleep(3*time.Second - s.Now())
			case s.Now() < 3*time.Second:
				return Fields{"status": 502}
			}
			return apply()
		})
		_, err := s.Acquire(s.Context(), "x")
		WantError(s.T, err, nil)
	})
}

func TestHolderKeepsItsLockIfItFailsOverToANodeThatDoesNotKnowItsKey(t *testing.T) {
	OnBothTransports(t, func(s *Simulation) {
		lock := s.MustAcquire()
		rejectKeyAt(s, "b")
		for i := 1; i <= 3; i++ {
			s.Cut()
			s.RunTo(time.Duration(i) * time.Minute)
		}
		WantError(s.T, lock.Err(), nil)
	})
}

func TestRejectedKeyIsFinalIfNoOtherAddressAcceptsIt(t *testing.T) {
	OnBothTransports(t, func(s *Simulation) {
		rejectKeyAt(s, "abc")
		_, err := s.Acquire(s.Context(), "x")
		WantError(s.T, err, ErrUnauthenticated)
		WantEqual(s.T, "prompt", s.Now() < time.Second/2, true)
	})
	OnBothTransports(t, func(s *Simulation) {
		failing := func(o *Operation, _ func() Fields) Fields {
			if o.Node() == "a" {
				return Problem(401, "unauthenticated")
			}
			return Fields{"status": 502}
		}
		s.SetNetworkAndDials(failing)
		_, err := s.TryAcquire(s.Context(), "x")
		WantError(s.T, err, ErrUnauthenticated)
	})
}

func TestRejectedKeyIsFinalIfTheOtherAddressesDoNotRespond(t *testing.T) {
	OnBothTransports(t, func(s *Simulation) {
		dropping := func(o *Operation, apply func() Fields) Fields {
			if o.Node() == "a" {
				return Problem(401, "unauthenticated")
			}
			return s.Partitioned(o, apply)
		}
		s.SetNetworkAndDials(dropping)
		_, err := s.TryAcquire(s.Context(), "x")
		WantError(s.T, err, ErrUnauthenticated)
	})
}

func TestHolderKeepsItsLockWhileOnlyANodeThatDoesNotKnowItsKeyResponds(t *testing.T) {
	const outageEnd = 50 * time.Second
	SimulateEach(t, map[string]bool{"others are down": true, "others are slow": false}, func(s *Simulation, isDown bool) {
		lock := s.MustAcquire(WithTTL(time.Minute))
		s.SetNetworkAndDials(func(o *Operation, apply func() Fields) Fields {
			switch {
			case o.Node() == "b":
				return Problem(401, "unauthenticated")
			case isDown && s.Now() < outageEnd:
				return Fields{"status": 502}
			}
			time.Sleep(outageEnd - s.Now())
			return apply()
		})
		s.RunTo(2 * time.Minute)
		WantError(s.T, lock.Err(), nil)
	})
}
