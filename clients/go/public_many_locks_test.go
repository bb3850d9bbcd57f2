package holdfast_test

import (
	"fmt"
	"runtime/debug"
	"testing"
	"time"

	. "holdfast"
	"holdfast/holdfasttest"
)

// goroutinesStarted returns the ID of a new goroutine, because the runtime assigns IDs roughly in sequence.
func goroutinesStarted(t *testing.T) (id int) {
	stack := make(chan []byte)
	go func() { stack <- debug.Stack() }()
	_, err := fmt.Sscanf(string(<-stack), "goroutine %d", &id)
	WantError(t, err, nil)
	return id
}

// The count covers the whole process, so this test does not use the parallel harness.
func TestDoAllStartsAConstantNumberOfGoroutinesPerLock(t *testing.T) {
	var cluster holdfasttest.Cluster
	client := cluster.Client("test")
	names := make([]string, 300)
	for i := range names {
		names[i] = fmt.Sprint("lock-", i)
	}
	before := goroutinesStarted(t)
	WantError(t, client.DoAll(background, names, doNothing, WithTTL(time.Hour)), nil)
	if perLock := (goroutinesStarted(t) - before) / len(names); perLock > 75 {
		t.Errorf("DoAll started %d goroutines per lock", perLock)
	}
	WantError(t, client.Close(background), nil)
}
