// Takes one lock with Holdfast's Go package and exits. Its argument lists the nodes' URLs, separated by commas.
package main

import (
	"context"
	"log"
	"os"
	"strings"

	"holdfast"
)

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	ctx := context.Background()
	client, err := holdfast.New(holdfast.Config{Nodes: strings.Split(os.Args[1], ",")})
	must(err)
	lock, err := client.Acquire(ctx, "bench/once")
	must(err)
	must(lock.Release(ctx))
	must(client.Close(ctx))
}
