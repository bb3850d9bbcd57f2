// Command go is the load generator of the ordinary benchmark. Ordinary.ts describes its input and its output.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"strings"
	"sync"
	"time"

	etcd "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"holdfast"
	"holdfast/bench/peers/openloop"
)

const (
	clientCount    = 50
	locksPerSecond = 20
	// More workers would form batches, which run less of a node's code per cycle than the measured load does.
	warmUpWorkers = 3
)

type client struct {
	acquire func(name string) (release func())
	close   func()
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func connectHoldfast(addresses []string, _ int) client {
	c, err := holdfast.New(holdfast.Config{Nodes: addresses})
	must(err)
	acquire := func(name string) func() {
		lock, err := c.Acquire(context.Background(), name)
		must(err)
		return func() { must(lock.Release(context.Background())) }
	}
	return client{acquire, func() { must(c.Close(context.Background())) }}
}

// A client with several endpoints would connect to all of them, so each client gets one.
func connectEtcd(addresses []string, index int) client {
	c, err := etcd.New(etcd.Config{Endpoints: []string{addresses[index%len(addresses)]}})
	must(err)
	session, err := concurrency.NewSession(c)
	must(err)
	acquire := func(name string) func() {
		mutex := concurrency.NewMutex(session, name)
		must(mutex.Lock(context.Background()))
		return func() { must(mutex.Unlock(context.Background())) }
	}
	return client{acquire, func() { must(session.Close()); must(c.Close()) }}
}

var libraries = map[string]func(addresses []string, index int) client{"holdfast": connectHoldfast, "etcd": connectEtcd}

func arrivals(clients []client, seconds float64) []time.Duration {
	from := time.Now()
	until := from.Add(time.Duration(seconds * float64(time.Second)))
	return openloop.Run(locksPerSecond, len(clients), from, until, func(index int, name string) func() {
		return clients[index].acquire(name)
	})
}

// warmUp has its own clients, so that the measured ones never count as busy.
func warmUp(connect func(index int) client, cycles int) {
	var group sync.WaitGroup
	for worker := range warmUpWorkers {
		group.Go(func() {
			c := connect(worker)
			defer c.close()
			for cycle := range cycles / warmUpWorkers {
				c.acquire(fmt.Sprintf("bench/warm-up/%d/%d", worker, cycle))()
			}
		})
	}
	group.Wait()
}

func main() {
	if len(os.Args) != 3 || libraries[os.Args[1]] == nil {
		log.Fatal("arguments: holdfast|etcd ADDRESS,...")
	}
	connect := func(index int) client { return libraries[os.Args[1]](strings.Split(os.Args[2], ","), index) }
	clients := make([]client, clientCount)
	for index := range clients {
		clients[index] = connect(index)
		clients[index].acquire(fmt.Sprint("bench/first/", index))()
	}
	fmt.Println("ready")
	for {
		var command string
		var amount float64
		if _, err := fmt.Scanln(&command, &amount); err != nil {
			return
		}
		millis := []float64{}
		switch command {
		case "arrivals":
			for _, latency := range arrivals(clients, amount) {
				millis = append(millis, latency.Seconds()*1000)
			}
		case "warm-up":
			warmUp(connect, int(amount))
		case "close":
			for _, c := range clients {
				c.close()
			}
		default:
			log.Fatal("unknown command: ", command)
		}
		must(json.NewEncoder(os.Stdout).Encode(millis))
	}
}
