//go:build go1.25

package holdfast

import (
	"strings"
	"testing"
	"time"
)

// rejectKeyAt makes the nodes in the string respond with 401, as a wiped node does.
func (s *simulation) rejectKeyAt(nodes string) {
	rejecting := func(o *operation, apply func() fields) fields {
		if strings.Contains(nodes, o.node) {
			return problem(401, "unauthenticated")
		}
		return apply()
	}
	s.locked(func() { s.network, s.dials = rejecting, rejecting })
}

func TestNewClientSkipsANodeThatDoesNotKnowItsKey(t *testing.T) {
	onBothTransports(t, func(s *simulation) {
		s.rejectKeyAt("a")
		for _, lock := range s.hold(3) {
			wantEqual(s.T, "granted", s.isGranted(lock), true)
		}
		wantEqual(s.T, "first node", s.operations[0].node, "a")
		wantEqual(s.T, "prompt", s.now() < time.Second/2, true)
	})
}

func TestHolderKeepsItsLockIfItFailsOverToANodeThatDoesNotKnowItsKey(t *testing.T) {
	onBothTransports(t, func(s *simulation) {
		lock := s.acquire()
		s.rejectKeyAt("b")
		for i := 1; i <= 3; i++ {
			s.cut()
			s.runTo(time.Duration(i) * time.Minute)
		}
		wantError(s.T, lock.Err(), nil)
	})
}

func TestRejectedKeyIsFinalIfNoOtherAddressAcceptsIt(t *testing.T) {
	onBothTransports(t, func(s *simulation) {
		s.rejectKeyAt("abc")
		_, err := s.Acquire(s.ctx, "x")
		wantError(s.T, err, ErrUnauthenticated)
		wantEqual(s.T, "prompt", s.now() < time.Second/2, true)
	})
	onBothTransports(t, func(s *simulation) {
		down := func(o *operation, _ func() fields) fields {
			if o.node == "a" {
				return problem(401, "unauthenticated")
			}
			return fields{"status": 502}
		}
		s.locked(func() { s.network, s.dials = down, down })
		_, err := s.TryAcquire(s.ctx, "x")
		wantError(s.T, err, ErrUnauthenticated)
	})
}

func TestRejectedKeyIsFinalIfTheOtherAddressesDoNotRespond(t *testing.T) {
	onBothTransports(t, func(s *simulation) {
		dropping := func(o *operation, apply func() fields) fields {
			if o.node == "a" {
				return problem(401, "unauthenticated")
			}
			return s.partitioned(o, apply)
		}
		s.locked(func() { s.network, s.dials = dropping, dropping })
		_, err := s.TryAcquire(s.ctx, "x")
		wantError(s.T, err, ErrUnauthenticated)
	})
}
