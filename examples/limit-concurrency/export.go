// Exports tables on at most two hosts at a time. After SIGTERM, it keeps its permit until its work has stopped.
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

func export(ctx context.Context, _ *holdfast.Lock) error {
	for _, table := range os.Args[1:] {
		fmt.Println("exporting", table)
		time.Sleep(time.Second) // Your work goes here. Pass ctx to each call that can be canceled.
		if err := ctx.Err(); err != nil {
			return err
		}
	}
	return nil
}

func run() error {
	client, err := holdfast.New(holdfast.Config{
		Nodes: []string{"http://127.0.0.1:8081", "http://127.0.0.1:8082", "http://127.0.0.1:8083"},
	})
	if err != nil {
		return err
	}
	defer client.Close(context.Background())
	stopping, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()

	return client.Do(stopping, "exports", export,
		holdfast.WithPermits(2), holdfast.WithTTL(30*time.Second), holdfast.WithWait(10*time.Minute))
}

func main() {
	if err := run(); err != nil {
		log.Fatal(err)
	}
}
