package holdfast_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	. "holdfast"
)

func succeed(context.Context, *Lock) error { return nil }

func isComplete(s *Simulation, key string) bool {
	other := Must(New(Config{Nodes: []string{"http://a"}, Transport: s.Server()}))
	defer other.Close(background)
	return !Must(other.Once(background, "x", key, succeed)).Ran
}

func TestOnceRunsTheWorkOnceForEachKeyAndASkipDescribesTheRun(t *testing.T) {
	OnBothTransports(t, func(s *Simulation) {
		WantEqual(s.T, "run", Must(s.Once(background, "x", "monday", succeed)), OnceResult{Ran: true, Token: 1})
		skipped := OnceResult{Token: 1, Label: "test", CompletedAt: time.UnixMilli(time.Now().UnixMilli())}
		s.RunTo(time.Minute)
		WantEqual(s.T, "skip", Must(s.Once(background, "x", "monday", nil)), skipped)
		WantEqual(s.T, "another key", Must(s.Once(background, "x", "tuesday", succeed)).Ran, true)
		WantEqual(s.T, "another lock", Must(s.Once(background, "y", "monday", succeed)).Ran, true)
	})
}

func TestOnceSendsOneReleaseAndReusesItsSessionOnAStream(t *testing.T) {
	Simulate(t, func(s *Simulation) {
		s.OpenStreams()
		for key := range 257 {
			Must(s.Once(background, "x", fmt.Sprint(key), succeed))
		}
		WantEqual(s.T, "opens, releases and ends", fmt.Sprint(len(s.Sent("open")), len(s.Sent("release")), len(s.Sent("end"))), "1 257 0")
		WantEqual(s.T, "the last 256 keys are remembered", isComplete(s, "1") && !isComplete(s, "0"), true)
	})
}

func TestWaitersOfOnceSkipAfterASuccessAndOneOfThemRunsAfterAFailure(t *testing.T) {
	SimulateEach(t, map[string]error{"success": nil, "failure": errors.New("failed")}, func(s *Simulation, outcome error) {
		ran := make(chan bool, 2)
		_, err := s.Once(background, "x", "key", func(context.Context, *Lock) error {
			for range cap(ran) {
				go func() { ran <- Must(s.Once(background, "x", "key", succeed)).Ran }()
			}
			s.RunTo(time.Minute)
			_, err := s.Once(background, "x", "key", nil, WithWait(0))
			WantError(s.T, err, ErrLockHeld)
			return outcome
		})
		WantEqual(s.T, "error", err, outcome)
		first, second := <-ran, <-ran
		WantEqual(s.T, "both waiters ran", first && second, false)
		WantEqual(s.T, "one waiter ran", first || second, outcome != nil)
	})
}

func TestWorkOfOnceThatReturnsAfterAStopCompletesNothing(t *testing.T) {
	type stop func(s *Simulation, lock *Lock, cancel func())
	SimulateEach(t, map[string]stop{
		"is no longer held: closed":   func(s *Simulation, lock *Lock, _ func()) { _ = s.Close(lock.Context()) },
		"is no longer held: released": func(s *Simulation, lock *Lock, _ func()) { _ = lock.Release(background) },
		"lost":                        func(s *Simulation, lock *Lock, _ func()) { outage(s, lock) },
		"context canceled":            func(_ *Simulation, _ *Lock, cancel func()) { cancel() },
		"requested the release": func(s *Simulation, lock *Lock, _ func()) {
			s.Revoke(lock, time.Minute)
			s.RunTo(SimulatedTTL)
		},
		"still running": func(s *Simulation, lock *Lock, _ func()) {
			inner := startBlock(s.T, s.Client, lock.Context(), "x", WithReentrant())
			time.AfterFunc(time.Second, func() { _ = inner.end() })
		},
	}, func(s *Simulation, stop stop) {
		ctx, cancel := context.WithCancel(background)
		defer cancel()
		result, err := s.Once(ctx, "x", "key", func(_ context.Context, lock *Lock) error {
			stop(s, lock, cancel)
			return nil
		})
		WantError(s.T, err, ErrCompletionUnconfirmed)
		_, cause, _ := strings.Cut(s.Name(), "/")
		WantEqual(s.T, err.Error(), strings.Contains(err.Error(), strings.ReplaceAll(cause, "_", " ")), true)
		WantEqual(s.T, "ran", result.Ran, true)
		WantEqual(s.T, "complete", isComplete(s, "key"), false)
	})
}

func TestCompletionIsRetriedForAMinuteAndTheLockIsRenewedBeyondItsLease(t *testing.T) {
	for recovery, want := range map[time.Duration]error{58 * time.Second: nil, 61 * time.Second: ErrCompletionUnconfirmed} {
		OnBothTransports(t, func(s *Simulation) {
			ctx, cancel := context.WithCancel(background)
			defer cancel()
			_, err := s.Once(ctx, "x", "key", func(_ context.Context, lock *Lock) error {
				s.SetNetwork(func(o *Operation, apply func() Fields) Fields {
					if s.Now() < 15*time.Second {
						s.RestartTTL(lock)
					} else if o.Kind() != "release" || s.Now() >= recovery {
						return apply()
					}
					return Problem(503, "no-leader")
				})
				time.AfterFunc(time.Second, func() { cancel(); _ = s.Close(ctx) })
				time.AfterFunc(57*time.Second, func() { WantEqual(s.T, "granted", s.IsGranted(lock), true) })
				return nil
			}, WithProgress(time.Second))
			WantError(s.T, err, want)
			WantEqual(s.T, "seconds", s.Now() >= min(recovery, time.Minute) && s.Now() < 61*time.Second, true)
			WantEqual(s.T, "complete", isComplete(s, "key"), want == nil)
		})
	}
}

func TestOnlyARecordConfirmsACompletion(t *testing.T) {
	type test struct {
		first func(s *Simulation, lock *Lock, apply func() Fields) Fields
		want  error
	}
	SimulateEach(t, map[string]test{
		"lost response": {func(s *Simulation, _ *Lock, apply func() Fields) Fields {
			apply()
			time.Sleep(time.Millisecond)
			return Problem(504, "outcome-unknown")
		}, nil},
		"ended grant": {func(s *Simulation, lock *Lock, apply func() Fields) Fields {
			s.Expire(lock)
			return apply()
		}, ErrCompletionUnconfirmed},
		"plain release": {func(*Simulation, *Lock, func() Fields) Fields {
			return Fields{"status": 200, "released": true}
		}, ErrCompletionUnconfirmed},
	}, func(s *Simulation, test test) {
		_, err := s.Once(background, "x", "key", func(_ context.Context, lock *Lock) error {
			s.Intercept("release", func(_ *Operation, apply func() Fields) Fields {
				s.SetNetwork(nil)
				return test.first(s, lock, apply)
			})
			return nil
		})
		WantError(s.T, err, test.want)
	})
}

func TestOnceFailsWithoutARetryOnAnOldNodeOrWithoutRoomForKeys(t *testing.T) {
	unknownField, noRoom := Problem(400, "invalid-request"), Problem(429, "overloaded")
	unknownField["field"], noRoom["limit"] = "runKey", "run-keys"
	for _, test := range []struct {
		api       int32
		rejection Fields
		want      error
	}{{6, unknownField, ErrNodeTooOld}, {7, unknownField, ErrInvalidRequest}, {7, noRoom, ErrOverloaded}} {
		OnBothTransports(t, func(s *Simulation) {
			s.SetAPI(test.api)
			s.Intercept("acquire", Returning(test.rejection))
			_, err := s.Once(background, "x", "key", nil)
			WantError(s.T, err, test.want)
			s.WantSent("acquire", "0s")
		})
	}
}

func TestOnceRejectsAnInvalidKeyOrOption(t *testing.T) {
	Simulate(t, func(s *Simulation) {
		longest := strings.Repeat("é", 64)
		for _, key := range []string{"", longest + "a", "\xff"} {
			_, err := s.Once(background, "x", key, nil)
			WantError(s.T, err, ErrInvalidRequest)
		}
		for _, option := range []Option{WithShared(), WithPermits(2), WithTake(2), WithReentrant(), WithAtLeast(time.Hour)} {
			_, err := s.Once(background, "x", "key", nil, option)
			WantError(s.T, err, ErrInvalidRequest)
		}
		s.WantSent("open", "")
		Must(s.Once(background, "x", longest, succeed))
	})
}
