// The part of the simulation that the public tests use. As in export_test.go, keep every name.

package holdfast

import (
	"context"
	"testing"
	"time"
)

type (
	Simulation = simulation
	Operation  = operation
	Fields     = fields
)

const SimulatedTTL, SimulatedLease = simulatedTTL, simulatedLease

var (
	Simulate         = simulate
	OnBothTransports = onBothTransports
	DiagnosisOf      = diagnosisOf
	IsClosed         = isClosed

	Delaying  = delaying
	Returning = returning
	Problem   = problem
)

func SimulateEach[T any](t *testing.T, cases map[string]T, test func(*Simulation, T)) {
	simulateEach(t, cases, test)
}

// SessionOf returns the session that the operations of a lock name.
func SessionOf(lock *Lock) string { return lock.session.id }

func (o *operation) Kind() string          { return o.op }
func (o *operation) Node() string          { return o.node }
func (o *operation) SentAt() time.Duration { return o.sentAt }

func (s *simulation) Context() context.Context { return s.ctx }
func (s *simulation) Now() time.Duration       { return s.now() }
func (s *simulation) RunTo(at time.Duration)   { s.runTo(at) }
func (s *simulation) Suspend(d time.Duration)  { s.suspend(d) }

func (s *simulation) OpenStreams()                   { s.openStreams() }
func (s *simulation) SetAPI(version int32)           { s.api = version }
func (s *simulation) Cut()                           { s.cut() }
func (s *simulation) SetNetwork(n network)           { s.setNetwork(n) }
func (s *simulation) SetNetworkAndDials(n network)   { s.locked(func() { s.network, s.dials = n, n }) }
func (s *simulation) Intercept(op string, n network) { s.intercept(op, n) }

func (s *simulation) Partitioned(o *Operation, apply func() Fields) Fields {
	return s.partitioned(o, apply)
}

func (s *simulation) Server() *Server                         { return &s.server }
func (s *simulation) SetBusyUntil(at time.Duration)           { s.locked(func() { s.busyUntil = at }) }
func (s *simulation) IsGranted(lock *Lock) bool               { return s.isGranted(lock) }
func (s *simulation) Expire(lock *Lock)                       { s.expire(lock) }
func (s *simulation) Revoke(lock *Lock, within time.Duration) { s.revoke(lock, within) }

func (s *simulation) MustAcquire(options ...Option) *Lock       { return s.acquire(options...) }
func (s *simulation) Hold(count int, options ...Option) []*Lock { return s.hold(count, options...) }

func (s *simulation) FirstNode() string           { return s.operations[0].node }
func (s *simulation) Sent(op string) []*Operation { return s.sent(op) }
func (s *simulation) Logged(part string) int      { return s.logged(part) }

func (s *simulation) WantSent(op, want string) { s.Helper(); s.wantSent(op, want) }
func (s *simulation) WantHeld(locks ...*Lock)  { s.Helper(); s.wantHeld(locks...) }

func (s *simulation) WantLost(reason LossReason, locks ...*Lock) {
	s.Helper()
	s.wantLost(reason, locks...)
}

func (s *simulation) WantGranted(want bool, locks ...*Lock) {
	s.Helper()
	s.wantGranted(want, locks...)
}

// RestartTTL does what a new leader does to the session of a lock.
func (s *simulation) RestartTTL(lock *Lock) {
	s.apply(&operation{op: "renew", lockRequest: lockRequest{Session: lock.session.id}})
}
