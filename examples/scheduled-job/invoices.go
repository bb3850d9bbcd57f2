// Runs a scheduled job on one host. After SIGTERM, the job has 20 seconds to finish, and is then aborted.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	"holdfast"
)

func sendInvoices(ctx context.Context) error {
	for _, customer := range os.Args[1:] {
		fmt.Println("invoicing", customer)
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
	stopping, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	job, abort := context.WithCancel(context.Background())
	defer abort()
	go func() {
		<-stopping.Done()
		time.AfterFunc(20*time.Second, abort)
	}()

	err = client.Do(job, "invoices", func(ctx context.Context, lock *holdfast.Lock) error {
		err := sendInvoices(ctx)
		if err != nil && job.Err() != nil {
			lock.ReleaseNow(context.Background()) // Drops the minimum hold, so that a late host runs the job.
		}
		return err
	}, holdfast.WithTTL(time.Minute), holdfast.WithAtLeast(10*time.Minute))
	if errors.Is(err, holdfast.ErrLockHeld) {
		fmt.Println("another host runs the job")
		return nil
	}
	return err
}

func main() {
	if err := run(); err != nil {
		log.Fatal(err)
	}
}
