// Holds a lock until it is lost.
package main

import (
	"context"
	"fmt"
	"log"
	"time"

	"holdfast"
)

func main() {
	client, err := holdfast.New(holdfast.Config{})
	if err != nil {
		log.Fatal(err)
	}
	lock, err := client.Acquire(context.Background(), "billing/go", holdfast.WithTTL(30*time.Second))
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("acquired", lock.Token())
	<-lock.Context().Done()
	log.Fatal(lock.Err())
}
