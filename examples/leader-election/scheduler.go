// Works only while this instance is the leader. After SIGTERM, it finishes its step and then resigns.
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

func schedule(ctx context.Context, lock *holdfast.Lock) error {
	fmt.Println("elected with token", lock.Token())
	for ctx.Err() == nil {
		time.Sleep(100 * time.Millisecond) // Your work goes here, one step at a time.
	}
	fmt.Println("no longer the leader")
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

	err = client.Lead(stopping, "elections/scheduler", schedule,
		holdfast.WithTTL(10*time.Second), holdfast.WithValue(os.Args[1]))
	if stopping.Err() != nil {
		return nil
	}
	return err
}

func main() {
	if err := run(); err != nil {
		log.Fatal(err)
	}
}
