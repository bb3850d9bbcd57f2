package holdfast_test

import (
	"context"
	"testing"

	. "holdfast"
	"holdfast/holdfasttest"
)

func TestPartitionsRunsOnTheTestClusterAndRejectsInvalidArguments(t *testing.T) {
	client := new(holdfasttest.Cluster).Client("test")
	defer client.Close(background)
	ctx, stop := context.WithCancel(background)
	defer stop()
	work := func(context.Context, int, *Lock) error { stop(); return nil }
	WantError(t, client.Partitions(ctx, "", 1, work), ErrInvalidRequest)
	WantError(t, client.Partitions(ctx, "orders", 0, work), ErrInvalidRequest)
	WantError(t, client.Partitions(ctx, "orders", 16_385, work), ErrInvalidRequest)
	WantError(t, client.Partitions(ctx, "orders", 1, work, WithShared()), ErrInvalidRequest)
	WantError(t, client.Partitions(ctx, "orders", 1, work, WithTTL(15)), ErrInvalidRequest)
	WantError(t, client.Partitions(ctx, "orders", 1, work), nil)
	WantError(t, ctx.Err(), context.Canceled)
}
