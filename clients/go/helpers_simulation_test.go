package holdfast

import (
	"errors"
	"fmt"
	"testing"
)

func onBothTransports(t *testing.T, test func(*simulation)) {
	simulateEach(t, map[string]bool{"HTTP": false, "stream": true}, func(s *simulation, isStreamed bool) {
		if isStreamed {
			s.openStreams()
		}
		test(s)
	})
}

func (s *simulation) wantHeld(locks ...*Lock) {
	s.Helper()
	for _, lock := range locks {
		wantError(s.T, lock.Err(), nil)
	}
}

func (s *simulation) wantLost(reason LossReason, locks ...*Lock) {
	s.Helper()
	for _, lock := range locks {
		wantLoss(s.T, lock.Err(), reason)
	}
}

func (s *simulation) wantGranted(want bool, locks ...*Lock) {
	s.Helper()
	for _, lock := range locks {
		wantEqual(s.T, "the cluster grants "+lock.Name(), s.isGranted(lock), want)
	}
}

func diagnosisOf(lock *Lock) string {
	var lost *LostError
	errors.As(lock.Err(), &lost)
	return fmt.Sprint(lost.Diagnosis.Cause, ": ", lost.Diagnosis.Detail)
}
