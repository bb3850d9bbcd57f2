// Saves a report in PostgreSQL, which rejects a stale holder. After a loss or SIGTERM, the transaction rolls back.
package main

import (
	"context"
	"database/sql"
	"fmt"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	_ "github.com/lib/pq"

	"holdfast"
)

func saveReport(ctx context.Context, database *sql.DB, lock *holdfast.Lock) error {
	body := os.Args[1] // Build the report here.
	tx, err := database.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer tx.Rollback()
	if _, err := tx.ExecContext(ctx, "SELECT holdfast_fence($1, $2)", lock.Name(), lock.Token()); err != nil {
		return err
	}
	if _, err := tx.ExecContext(ctx, "UPDATE report SET body = $1", body); err != nil {
		return err
	}
	if err := tx.Commit(); err != nil { // Fails if ctx is canceled.
		return err
	}
	fmt.Println("saved with token", lock.Token())
	return nil
}

func run() error {
	database, err := sql.Open("postgres", os.Getenv("DATABASE_URL"))
	if err != nil {
		return err
	}
	defer database.Close()
	client, err := holdfast.New(holdfast.Config{
		Nodes: []string{"http://127.0.0.1:8081", "http://127.0.0.1:8082", "http://127.0.0.1:8083"},
	})
	if err != nil {
		return err
	}
	defer client.Close(context.Background())
	stopping, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()

	return client.Do(stopping, "report", func(ctx context.Context, lock *holdfast.Lock) error {
		return saveReport(ctx, database, lock)
	}, holdfast.WithWait(time.Minute))
}

func main() {
	if err := run(); err != nil {
		log.Fatal(err)
	}
}
