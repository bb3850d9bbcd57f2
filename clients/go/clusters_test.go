package holdfast

import (
	"strings"
	"testing"
	"time"
)

// holdIn takes a lock at node a, in cluster "one". The other nodes are in the given cluster.
func (s *simulation) holdIn(others string) *Lock {
	s.leader, s.clusterIDs = "node-a", map[string]string{"a": "one", "b": others, "c": others}
	s.openStreams()
	return s.acquire()
}

func (s *simulation) wantRefusal() {
	s.Helper()
	sent := len(s.sent("acquire"))
	_, err := s.Acquire(s.ctx, "new")
	wantError(s.T, err, ErrUnavailable)
	wantEqual(s.T, "names an address", strings.Contains(err.Error(), "http://a is in cluster one, and"), true)
	wantEqual(s.T, "acquires", len(s.sent("acquire")), sent)
}

// failOverToAnotherCluster leaves the client with one stream, to a node other than a.
func (s *simulation) failOverToAnotherCluster() {
	s.cluster.driver.wantsSpare = false
	s.holdIn("two")
	s.freeze("a")
	s.runTo(30 * time.Second)
}

func TestSpareInAnotherClusterFailsNewAcquiresAndWarnsOnce(t *testing.T) {
	simulate(t, func(s *simulation) {
		lock := s.holdIn("two")
		for _, at := range []time.Duration{time.Minute, 2 * time.Minute} {
			s.runTo(at)
			s.wantRefusal()
		}
		s.wantHeld(lock)
		wantEqual(s.T, "warnings", s.logged("different clusters"), 1)
	})
}

func TestSpareInTheSameClusterOrWithoutAnIDOrALeaderHasNoEffect(t *testing.T) {
	type test struct{ cluster, leader string }
	simulateEach(t, map[string]test{
		"same cluster": {"one", "node-a"}, "no ID": {"", "node-a"}, "no leader": {"two", ""},
	}, func(s *simulation, test test) {
		s.holdIn(test.cluster)
		s.leader = test.leader
		s.runTo(time.Minute)
		s.acquire()
		s.wantCounts(map[string]int{"dial": 2})
		wantEqual(s.T, "warnings", s.logged("different clusters"), 0)
	})
}

func TestMoveToALeaderWithTheSameNameInAnotherClusterFailsNewAcquires(t *testing.T) {
	simulate(t, func(s *simulation) {
		s.leader, s.clusterIDs = "node-b", map[string]string{"a": "one", "b": "two", "c": "one"}
		s.openStreams()
		for range 20 {
			if lock, err := s.Acquire(s.ctx, "x"); err == nil {
				wantEqual(s.T, "node", s.last("acquire").node, "a")
				wantError(s.T, lock.Release(background), nil)
			}
			s.runTo(s.now() + time.Second)
		}
		_, err := s.Acquire(s.ctx, "x")
		wantError(s.T, err, ErrUnavailable)
	})
}

func TestWaitThatIsGrantedAfterASecondClusterWasFoundFailsAndReleases(t *testing.T) {
	simulate(t, func(s *simulation) {
		lock := s.holdIn("two")
		time.AfterFunc(time.Minute, func() { _ = lock.Release(background) })
		_, err := s.Acquire(s.ctx, lock.Name())
		wantError(s.T, err, ErrUnavailable)
		wantEqual(s.T, "time", s.now(), time.Minute)
		s.runTo(s.now() + time.Second)
		holders, _ := s.server.Inspect(lock.Name())
		wantEqual(s.T, "holders", len(holders), 0)
	})
}

func TestAddressWithoutAStreamIsConfirmedAtMostOnceASecond(t *testing.T) {
	simulate(t, func(s *simulation) {
		s.failOverToAnotherCluster()
		dials := len(s.sent("dial"))
		for i, pause := range []time.Duration{0, 900 * time.Millisecond, 200 * time.Millisecond} {
			s.runTo(s.now() + pause)
			s.wantRefusal()
			s.wantCounts(map[string]int{"dial": dials + 1 + i/2})
		}
		s.locked(func() { s.clusterIDs["a"] = "two" })
		s.runTo(s.now() + time.Second)
		s.acquire()
	})
}

func TestAddressThatDoesNotRespondIsForgottenAfterTwoSeconds(t *testing.T) {
	simulate(t, func(s *simulation) {
		s.failOverToAnotherCluster()
		s.locked(func() { s.dials = s.network })
		s.acquire()
		s.acquire()
		wantEqual(s.T, "time", s.now(), 32*time.Second)
	})
}

func TestRestoreThatChangesTheClusterIDHasNoEffect(t *testing.T) {
	simulate(t, func(s *simulation) {
		s.holdIn("restored")
		s.locked(func() { s.clusterIDs["a"] = "restored" })
		s.cut()
		s.acquire()
		s.runTo(time.Minute)
		s.acquire()
		wantEqual(s.T, "warnings", s.logged("different clusters"), 0)
	})
}
