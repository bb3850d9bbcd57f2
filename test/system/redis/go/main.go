// Runs the Redis lock libraries for Go. `story PORT` prints their results as JSON, and `failover PORT...` behaves like
// failover.js.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"math"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bsm/redislock"
	"github.com/go-redsync/redsync/v4"
	"github.com/go-redsync/redsync/v4/redis/goredis/v9"
	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/logging"
)

var background = context.Background()

type story []string

func (s *story) note(values ...any) {
	*s = append(*s, fmt.Sprintln(values...))
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// Rounds a TTL to half a minute, so that the result does not depend on the server's speed.
func rounded(ttl time.Duration, err error) float64 {
	return 30 * math.Round(must(ttl, err).Seconds()/30)
}

// The default is a twentieth of the TTL, which a busy machine can exceed.
var patient = redsync.WithTimeoutFactor(0.5)

func redsyncStory(client *redis.Client) (s story) {
	locks := redsync.New(goredis.NewPool(client))
	first := locks.NewMutex("redsync", redsync.WithExpiry(time.Minute), patient)
	second := locks.NewMutex("redsync", redsync.WithExpiry(time.Minute), patient, redsync.WithSetNXOnExtend())
	s.note("acquired", first.Lock(), rounded(client.PTTL(background, "redsync").Result()))
	s.note("another client", second.TryLock())
	s.note(first.Extend())
	s.note(second.Unlock())
	s.note(first.Unlock())
	s.note(first.Unlock())
	s.note(first.Extend())
	s.note("acquired again", second.TryLock())
	s.note("deleted", must(client.Del(background, "redsync").Result()))
	s.note(second.Extend())
	s.note(second.Unlock())

	var inside, overlaps, turns atomic.Int32
	var workers sync.WaitGroup
	for range 8 {
		workers.Go(func() {
			mutex := locks.NewMutex("turns", redsync.WithExpiry(time.Minute), patient, redsync.WithTries(1000))
			if mutex.Lock() != nil {
				return
			}
			overlaps.Add(inside.Add(1) - 1)
			time.Sleep(5 * time.Millisecond)
			inside.Add(-1)
			if released, _ := mutex.Unlock(); released {
				turns.Add(1)
			}
		})
	}
	workers.Wait()
	s.note("turns and overlaps", turns.Load(), overlaps.Load())
	return s
}

func redislockStory(client *redis.Client) (s story) {
	locks := redislock.New(client)
	lock := must(locks.Obtain(background, "redislock", time.Minute, &redislock.Options{Metadata: "job"}))
	s.note("acquired", lock.Metadata(), rounded(lock.TTL(background)))
	_, err := locks.Obtain(background, "redislock", time.Minute, nil)
	s.note("another client", err)
	s.note("extended", lock.Refresh(background, 2*time.Minute, nil), rounded(lock.TTL(background)))
	again := must(locks.Obtain(background, "redislock", time.Minute, &redislock.Options{Token: lock.Token()}))
	s.note("acquired with the same token", rounded(again.TTL(background)))
	_, err = locks.ObtainMulti(background, []string{"part", "redislock"}, time.Minute, nil)
	s.note("two locks, of which one is held", err, must(client.Exists(background, "part").Result()))
	s.note("released", again.Release(background), again.Release(background))
	s.note("too late", lock.Refresh(background, time.Minute, nil), rounded(lock.TTL(background)))
	both := must(locks.ObtainMulti(background, []string{"part", "redislock"}, time.Minute, nil))
	s.note("two locks", both.Refresh(background, 2*time.Minute, nil), rounded(both.TTL(background)), both.Release(background))
	return s
}

func failover(addresses []string) bool {
	clients := map[string]redis.UniversalClient{
		"sentinel mode": redis.NewFailoverClient(&redis.FailoverOptions{MasterName: "mymaster", SentinelAddrs: addresses[:1]}),
		"cluster mode":  redis.NewClusterClient(&redis.ClusterOptions{Addrs: addresses[:1]}),
	}
	locks := map[string]*redislock.Lock{}
	for mode, client := range clients {
		locks[mode] = must(redislock.Obtain(background, client, fmt.Sprint(os.Getpid(), mode), 10*time.Minute, nil))
	}
	fmt.Println("ready")
	must(bufio.NewReader(os.Stdin).ReadString('\n'))
	began := time.Now()
	var failed atomic.Bool
	var workers sync.WaitGroup
	for mode, lock := range locks {
		workers.Go(func() {
			err := lock.Refresh(background, 10*time.Minute, nil)
			for ; err != nil && time.Since(began) < 90*time.Second; time.Sleep(200 * time.Millisecond) {
				err = lock.Refresh(background, 10*time.Minute, nil)
			}
			if err != nil {
				failed.Store(true)
				fmt.Printf("FAIL  go-redis, %s: %v\n", mode, err)
				return
			}
			fmt.Printf("ok    go-redis, %s: %.1f s\n", mode, time.Since(began).Seconds())
		})
	}
	workers.Wait()
	return !failed.Load()
}

func main() {
	logging.Disable()
	var addresses []string
	for _, port := range os.Args[2:] {
		addresses = append(addresses, "127.0.0.1:"+port)
	}
	if os.Args[1] == "failover" {
		if !failover(addresses) {
			os.Exit(1)
		}
		return
	}
	client := redis.NewClient(&redis.Options{Addr: addresses[0], ReadTimeout: time.Minute})
	fmt.Println(string(must(json.Marshal(map[string]story{
		"redsync":       redsyncStory(client),
		"bsm/redislock": redislockStory(client),
	}))))
}
