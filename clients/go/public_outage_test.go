// A block is renewed for as long as the cluster has its grant, even after its work was notified of a loss.

package holdfast_test

import (
	"context"
	"errors"
	"testing"
	"time"

	. "holdfast"
)

// outage makes all nodes fail for longer than the TTL. Like a new leader, the cluster then restarts the TTL of the locks.
func outage(s *Simulation, locks ...*Lock) {
	s.SetNetwork(Returning(Problem(503, "no-leader")))
	for range 5 {
		s.RunTo(s.Now() + SimulatedTTL/4)
		for _, lock := range locks {
			s.RestartTTL(lock)
		}
	}
	s.SetNetwork(nil)
}

func TestBlockIsRenewedAfterAnOutageUntilItEndsButALockFromAcquireIsNot(t *testing.T) {
	OnBothTransports(t, func(s *Simulation) {
		block, plain := startBlock(s.T, s.Client, background, "x"), s.MustAcquire()
		done := block.workCtx.Done()
		outage(s, block.Lock, plain)
		WantEqual(s.T, "signaled", IsClosed(done), true)
		s.RunTo(10 * SimulatedTTL)
		s.WantLost(ReasonExpired, block.Lock, plain)
		s.WantGranted(true, block.Lock)
		s.WantGranted(false, plain)
		WantLoss(s.T, block.end(), ReasonExpired)
		s.WantGranted(false, block.Lock)
		WantEqual(s.T, "time", s.Now(), 10*SimulatedTTL)
	})
}

func TestWorkThatStopsOnTheLossReleasesItsLockWhenTheOutageEnds(t *testing.T) {
	OnBothTransports(t, func(s *Simulation) {
		started := make(chan *Lock)
		go s.Do(background, "x", func(ctx context.Context, lock *Lock) error {
			started <- lock
			<-ctx.Done()
			return ctx.Err()
		}, WithAtLeast(time.Hour))
		lock := <-started
		outage(s, lock)
		s.RunTo(s.Now() + 2*time.Second)
		s.WantGranted(false, lock)
	})
}

func TestWorkKeepsItsMinimumHoldAfterAnOutageOnlyIfItSucceeds(t *testing.T) {
	SimulateEach(t, map[string]error{"success": nil, "failure": errors.New("failed")}, func(s *Simulation, result error) {
		var held *Lock
		WantLoss(s.T, s.Do(background, "x", func(_ context.Context, lock *Lock) error {
			held = lock
			outage(s, lock)
			return result
		}, WithAtLeast(5*time.Minute)), ReasonExpired)
		s.RunTo(4 * time.Minute)
		s.WantGranted(result == nil, held)
	})
}

func TestRenewalsResumeIfWorkThatStalledAfterTheLossMakesProgress(t *testing.T) {
	OnBothTransports(t, func(s *Simulation) {
		block := startBlock(s.T, s.Client, background, "x", WithProgress(SimulatedTTL))
		outage(s, block.Lock)
		for range 10 {
			block.Beat()
			s.RunTo(s.Now() + SimulatedTTL/2)
		}
		s.WantGranted(true, block.Lock)
		WantLoss(s.T, block.end(), ReasonExpired)
	})
}

func TestRenewalsAfterAnOutageEndWithTheLease(t *testing.T) {
	type test struct {
		options []Option
		end     func(*Simulation, *Lock)
	}
	SimulateEach(t, map[string]test{
		"no progress":   {options: []Option{WithProgress(time.Minute)}},
		"maximum hold":  {options: []Option{WithMaxHold(time.Minute)}},
		"force-release": {end: func(s *Simulation, lock *Lock) { s.Revoke(lock, SimulatedTTL) }},
		"ended session": {end: (*Simulation).Expire},
		"revoked key": {end: func(s *Simulation, _ *Lock) {
			s.SetNetwork(Returning(Problem(401, "unauthenticated")))
		}},
	}, func(s *Simulation, test test) {
		block := startBlock(s.T, s.Client, background, "x", test.options...)
		outage(s, block.Lock)
		s.RunTo(45 * time.Second)
		if s.WantGranted(true, block.Lock); test.end != nil {
			test.end(s, block.Lock)
		}
		s.RunTo(80 * time.Second)
		s.WantGranted(false, block.Lock)
		renewals := len(s.Sent("renew"))
		s.RunTo(3 * time.Minute)
		WantEqual(s.T, "renewals", len(s.Sent("renew")), renewals)
		WantLoss(s.T, block.end(), ReasonExpired)
	})
}
