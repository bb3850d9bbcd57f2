// Runs a scheduled job on one host, while the others wait to take over. A marker lock records a complete run.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	"holdfast"
)

const markerHold = 2 * time.Hour

func noWork(context.Context, *holdfast.Lock) error { return nil }

func sendStatements(ctx context.Context, customers []string) error {
	for _, customer := range customers {
		if err := ctx.Err(); err != nil {
			return err
		}
		fmt.Println("mailing", customer)
		time.Sleep(time.Second) // Your work goes here. Pass ctx to each call that can be canceled.
	}
	return ctx.Err()
}

func run(marker string, customers []string) error {
	client, err := holdfast.New(holdfast.Config{
		Nodes: []string{"http://127.0.0.1:8081", "http://127.0.0.1:8082", "http://127.0.0.1:8083"},
	})
	if err != nil {
		return err
	}
	defer client.Close(context.Background())
	stopping, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()

	return client.Do(stopping, "statements", func(ctx context.Context, _ *holdfast.Lock) error {
		holders, err := client.Holders(ctx, marker)
		if err != nil {
			return err
		}
		if len(holders) > 0 {
			fmt.Println("the run is complete")
			return nil
		}
		// Fails before the work if the cluster would reject the marker's hold, whose limit is that of a TTL.
		err = client.Do(ctx, "statements/probe", noWork,
			holdfast.WithShared(), holdfast.WithWait(0), holdfast.WithTTL(markerHold))
		if err != nil {
			return err
		}
		if err := sendStatements(ctx, customers); err != nil {
			return err
		}
		return client.Do(ctx, marker, noWork, holdfast.WithAtLeast(markerHold))
	}, holdfast.WithWait(30*time.Minute))
}

func main() {
	if err := run("statements/"+os.Args[1]+"/done", os.Args[2:]); err != nil {
		log.Fatal(err)
	}
}
