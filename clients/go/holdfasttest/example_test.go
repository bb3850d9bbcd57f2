package holdfasttest_test

import (
	"context"
	"fmt"
	"log"
	"time"

	"holdfast"
	"holdfast/holdfasttest"
)

func ExampleCluster_Expire() {
	var cluster holdfasttest.Cluster

	err := cluster.Client("test").Do(context.Background(), "invoices", func(ctx context.Context, _ *holdfast.Lock) error {
		cluster.Expire("invoices")
		fmt.Println(ctx.Err())
		return nil
	})
	fmt.Println(err)
	// Output:
	// context canceled
	// holdfast: lost "invoices" (token 1): the cluster ended its session, and the cause is unknown
}

func ExampleCluster_Revoke() {
	var cluster holdfasttest.Cluster
	lock, err := cluster.Client("test").Acquire(context.Background(), "deploy")
	if err != nil {
		log.Fatal(err)
	}
	defer lock.Release(context.Background())

	cluster.Revoke("deploy", time.Hour, "new version")
	<-lock.Revoked()
	notice, _ := lock.Notice()
	fmt.Println(notice.Reason, "- still held:", lock.Err() == nil)
	// Output: new version - still held: true
}
