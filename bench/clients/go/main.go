// The Go worker of the client benchmark. bench/clients/main.ts defines its commands.
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"

	"holdfast"
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	client, err := holdfast.New(holdfast.Config{})
	check(err)
	ctx := context.Background()
	var held []*holdfast.Lock
	for input := bufio.NewScanner(os.Stdin); input.Scan(); fmt.Println("ok") {
		command, argument, _ := strings.Cut(input.Text(), " ")
		count, _ := strconv.Atoi(argument)
		switch command {
		case "cycles":
			for i := 0; i < count; i++ {
				lock, err := client.Acquire(ctx, "cycle")
				check(err)
				check(lock.Release(ctx))
			}
		case "hold":
			for i := 0; i < count; i++ {
				lock, err := client.Acquire(ctx, fmt.Sprint("held-", i))
				check(err)
				held = append(held, lock)
			}
		case "check":
			for _, lock := range held {
				check(lock.Err())
			}
		default:
			log.Fatalf("unknown command %q", command)
		}
	}
}
