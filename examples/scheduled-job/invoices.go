// Runs a scheduled job once for its key. If the job fails or is stopped, a waiting host takes over.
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

func sendInvoices(ctx context.Context, customers []string) error {
	for _, customer := range customers {
		if err := ctx.Err(); err != nil {
			return err
		}
		fmt.Println("invoicing", customer)
		time.Sleep(time.Second) // Your work goes here. Pass ctx to each call that can be canceled.
	}
	return nil
}

func run(date string, customers []string) error {
	client, err := holdfast.New(holdfast.Config{
		Nodes: []string{"http://127.0.0.1:8081", "http://127.0.0.1:8082", "http://127.0.0.1:8083"},
	})
	if err != nil {
		return err
	}
	defer client.Close(context.Background())
	stopping, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()

	result, err := client.Once(stopping, "invoices", date, func(ctx context.Context, _ *holdfast.Lock) error {
		return sendInvoices(ctx, customers)
	})
	if err == nil && !result.Ran {
		fmt.Println("already done by", result.Label)
	}
	return err
}

func main() {
	if err := run(os.Args[1], os.Args[2:]); err != nil {
		log.Fatal(err)
	}
}
