// A host of Once.test.ts.
package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"time"

	"holdfast"
)

func work(key string, token int64) error {
	fmt.Println("started", key, token)
	time.Sleep(50 * time.Millisecond)
	if token%7 == 0 {
		return errors.New("injected failure")
	}
	fmt.Println("finished", key, token)
	return nil
}

func main() {
	client, err := holdfast.New(holdfast.Config{})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("ready")
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		key := lines.Text()
		_, err := client.Once(context.Background(), "job", key, func(_ context.Context, lock *holdfast.Lock) error {
			return work(key, lock.Token())
		}, holdfast.WithTTL(3*time.Second))
		if err == nil {
			fmt.Println("succeeded", key)
		} else {
			fmt.Println("failed", key)
		}
	}
}
