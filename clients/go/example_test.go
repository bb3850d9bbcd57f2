package holdfast_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log"
	"time"

	"holdfast"
	"holdfast/holdfasttest"
)

// The examples use an in-memory cluster. A program calls holdfast.New instead.
func newClient() *holdfast.Client { return new(holdfasttest.Cluster).Client("web1") }

func ExampleClient_Acquire() {
	client := newClient()

	ctx, cancel := context.WithTimeout(context.Background(), time.Minute) // Limits only the wait.
	defer cancel()
	lock, err := client.Acquire(ctx, "invoices", holdfast.WithTTL(15*time.Second))
	if err != nil {
		log.Fatal(err)
	}
	defer lock.Release(context.Background())

	fmt.Println("token", lock.Token(), "canceled:", lock.Context().Err() != nil)
	// Output: token 1 canceled: false
}

func ExampleWithPermits() {
	client := newClient()

	for range 3 {
		lock, err := client.TryAcquire(context.Background(), "gpus", holdfast.WithPermits(2))
		if errors.Is(err, holdfast.ErrLockHeld) {
			fmt.Println("no permit is left")
			return
		} else if err != nil {
			log.Fatal(err)
		}
		defer lock.Release(context.Background())
		fmt.Println("got a permit")
	}
	// Output:
	// got a permit
	// got a permit
	// no permit is left
}

// A job that is scheduled on several hosts runs on only one of them.
func ExampleWithAtLeast() {
	client := newClient()
	report := func(context.Context, *holdfast.Lock) error {
		fmt.Println("writing the report")
		return nil
	}

	for range 2 {
		err := client.Do(context.Background(), "nightly", report, holdfast.WithAtLeast(time.Hour))
		var rejected *holdfast.RejectedError
		if errors.Is(err, holdfast.ErrLockHeld) && errors.As(err, &rejected) {
			fmt.Println("already done by", rejected.Holders[0].Label)
		}
	}
	// Output:
	// writing the report
	// already done by web1
}

// An aborted job keeps its lock until it has stopped, and then lets another host run it again.
func ExampleLock_ReleaseNow() {
	client := newClient()
	defer client.Close(context.Background())
	ctx, abort := context.WithCancel(context.Background()) // A program uses signal.NotifyContext.
	defer abort()
	report := func(ctx context.Context) error {
		abort()
		return ctx.Err()
	}

	err := client.Do(ctx, "nightly", func(ctx context.Context, lock *holdfast.Lock) error {
		err := report(ctx)
		if err != nil && ctx.Err() != nil {
			lock.ReleaseNow(context.Background())
		}
		return err
	}, holdfast.WithAtLeast(time.Hour))
	holders, _ := client.Holders(context.Background(), "nightly")
	fmt.Println(err, "- holders:", len(holders))
	// Output: context canceled - holders: 0
}

// A function that needs a lock works whether or not its caller holds it.
func ExampleWithReentrant() {
	client := newClient()
	addEntry := func(ctx context.Context) error {
		return client.Do(ctx, "ledger", func(_ context.Context, lock *holdfast.Lock) error {
			fmt.Println("adding an entry with token", lock.Token())
			return nil
		}, holdfast.WithReentrant())
	}

	err := client.Do(context.Background(), "ledger", func(ctx context.Context, lock *holdfast.Lock) error {
		fmt.Println("closing the month with token", lock.Token())
		return addEntry(ctx)
	})
	if err != nil {
		log.Fatal(err)
	}
	// Output:
	// closing the month with token 1
	// adding an entry with token 1
}

func ExampleClient_Lead() {
	client := newClient()

	err := client.Lead(context.Background(), "elections/scheduler", func(ctx context.Context, _ *holdfast.Lock) error {
		leader, err := client.Leader(ctx, "elections/scheduler")
		if err == nil {
			fmt.Println("the leader is at", leader.Value)
		}
		return err
	}, holdfast.WithValue("10.0.0.1:3000"))
	if err != nil {
		log.Fatal(err)
	}
	// Output: the leader is at 10.0.0.1:3000
}

func ExampleClient_DoAll() {
	client := newClient()

	err := client.DoAll(context.Background(), []string{"savings", "checking"}, func(_ context.Context, locks []*holdfast.Lock) error {
		fmt.Println("from", locks[0].Name(), "to", locks[1].Name())
		return nil
	})
	if err != nil {
		log.Fatal(err)
	}
	// Output: from savings to checking
}

func ExampleClient_Observe() {
	ctx, client := context.Background(), newClient()
	term, err := client.Acquire(ctx, "elections/scheduler", holdfast.WithValue("10.0.0.1:3000"))
	if err != nil {
		log.Fatal(err)
	}

	leaders, err := client.Observe(ctx, "elections/scheduler")
	if err != nil {
		log.Fatal(err)
	}
	defer leaders.Close()
	for {
		leader, err := leaders.Next()
		if err != nil || leader == nil {
			fmt.Println("no leader")
			return
		}
		fmt.Println("the leader is at", leader.Value)
		term.Release(ctx)
	}
	// Output:
	// the leader is at 10.0.0.1:3000
	// no leader
}

// The PostgreSQL fence rejects the transaction of a holder that has lost the lock to a later one.
// See docs/develop/fencing.md.
func ExampleLock_Token() {
	var db *sql.DB // From sql.Open, with pgx or lib/pq.

	err := newClient().Do(context.Background(), "account-1", func(ctx context.Context, lock *holdfast.Lock) error {
		tx, err := db.BeginTx(ctx, nil)
		if err != nil {
			return err
		}
		defer tx.Rollback()
		if _, err := tx.ExecContext(ctx, "SELECT holdfast_fence($1, $2)", lock.Name(), lock.Token()); err != nil {
			return err
		}
		if _, err := tx.ExecContext(ctx, "UPDATE account SET balance = balance + 10 WHERE id = 1"); err != nil {
			return err
		}
		return tx.Commit()
	})
	var rejected interface{ SQLState() string }
	if errors.As(err, &rejected) && rejected.SQLState() == "HF001" {
		fmt.Println("a later holder has already written")
	}
}

func ExampleClient_Once() {
	client := newClient()

	for range 2 {
		result, err := client.Once(context.Background(), "invoices", "2027-01-08", func(context.Context, *holdfast.Lock) error {
			fmt.Println("sending invoices")
			return nil
		})
		if err != nil {
			log.Fatal(err)
		} else if !result.Ran {
			fmt.Println("already done by", result.Label)
		}
	}
	// Output:
	// sending invoices
	// already done by web1
}
