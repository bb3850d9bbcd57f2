package holdfasttest_test

import (
	"context"
	"testing"
	"time"

	"holdfast"
	"holdfast/holdfasttest"
)

func TestLockWithoutProgressExpiresAfterItsHolderHasLostIt(t *testing.T) {
	var cluster holdfasttest.Cluster
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	hung, err := cluster.Client("hung").Acquire(ctx, "x", holdfast.WithTTL(time.Second), holdfast.WithProgress(time.Second))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := cluster.Client("next").Acquire(ctx, "x"); err != nil {
		t.Fatal(err)
	}
	if hung.Err() == nil {
		t.Fatal("the lock has two holders")
	}
}
