// The driver for Holdfast's Go package and for etcd's, as selected by its first argument. Interfaces.ts describes its
// input and output.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"
)

var ctx = context.Background()

// A worker has one lock in a case.
type worker struct {
	name, value string
	token       int64
	end         time.Time
	observe     func(token int64)
}

// tasks has the operations that a client offers.
type tasks map[string]func(worker)

// loop returns a task that repeats the operation until the case ends.
func loop(operation func(worker)) func(worker) {
	return func(w worker) {
		for operation(w); time.Now().Before(w.end); {
			operation(w)
		}
	}
}

// observeIf observes the token of a correct result, and 0 otherwise.
func (w worker) observeIf(isCorrect bool, token int64) {
	if !isCorrect {
		token = 0
	}
	w.observe(token)
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](result T, err error) T {
	check(err)
	return result
}

func number(text string) int64 { return must(strconv.ParseInt(text, 10, 64)) }

func run(clients []tasks, fields []string) (observations [][2]int64) {
	end := time.Now().Add(time.Duration(number(fields[1])) * time.Millisecond)
	var workers sync.WaitGroup
	var observing sync.Mutex
	for at, client := range clients {
		observe := func(token int64) {
			observing.Lock()
			defer observing.Unlock()
			observations = append(observations, [2]int64{int64(at), token})
		}
		if task, target := client[fields[0]], fields[2+3*at:]; task != nil {
			workers.Go(func() { task(worker{target[0], target[1], number(target[2]), end, observe}) })
		}
	}
	workers.Wait()
	return observations
}

func main() {
	connect := map[string]func(address string) tasks{"holdfast": connectHoldfast, "etcd": connectEtcd}[os.Args[1]]
	clients := make([]tasks, number(os.Args[3]))
	for at := range clients {
		clients[at] = connect(os.Args[2])
	}
	fmt.Println("ready")
	input := bufio.NewScanner(os.Stdin)
	for input.Buffer(nil, 1<<30); input.Scan(); {
		check(json.NewEncoder(os.Stdout).Encode(run(clients, strings.Split(input.Text(), "\t"))))
	}
}
