// Uses the locks and elections of etcd's Go client and prints what happens. The output must not depend on the server.
package main

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	recipe "go.etcd.io/etcd/client/v3/experimental/recipes"
)

var background = context.Background()

func must(err error) {
	if err != nil {
		fmt.Println("failed:", err)
		os.Exit(1)
	}
}

func session(client *clientv3.Client, options ...concurrency.SessionOption) *concurrency.Session {
	session, err := concurrency.NewSession(client, options...)
	must(err)
	return session
}

func owns(client *clientv3.Client, mutex *concurrency.Mutex) bool {
	answer, err := client.Txn(background).If(mutex.IsOwner()).Then(clientv3.OpGet(mutex.Key())).Commit()
	must(err)
	return answer.Succeeded
}

func mutexes(client *clientv3.Client) {
	one, other := session(client), session(client)
	first, second := concurrency.NewMutex(one, "jobs/report"), concurrency.NewMutex(other, "jobs/report")
	must(first.Lock(background))
	must(first.Lock(background))
	fmt.Println("a session takes its own lock again; it owns it:", owns(client, first))
	short, cancel := context.WithTimeout(background, 300*time.Millisecond)
	fmt.Println("another gives up:", second.Lock(short))
	cancel()
	fmt.Println("another tries:", second.TryLock(background))
	done := make(chan error)
	go func() { done <- second.Lock(background) }()
	select {
	case <-done:
		fmt.Println("TWO HOLDERS")
	case <-time.After(300 * time.Millisecond):
		fmt.Println("another waits")
	}
	must(first.Unlock(background))
	must(<-done)
	fmt.Println("and gets it when the first unlocks:", owns(client, second))
	must(other.Close())
	fmt.Println("after its session is closed:", owns(client, second), first.TryLock(background))
	must(one.Close())
}

func lostLease(client *clientv3.Client) {
	one, other := session(client, concurrency.WithTTL(2)), session(client)
	first, second := concurrency.NewMutex(one, "lost"), concurrency.NewMutex(other, "lost")
	must(first.Lock(background))
	one.Orphan()
	start := time.Now()
	must(second.Lock(background))
	took := time.Since(start)
	fmt.Println("a lock whose program is gone is free after its TTL:", took > time.Second, took < 8*time.Second)
	fmt.Println("the old holder owns it:", owns(client, first))
	_, err := client.KeepAliveOnce(background, one.Lease())
	fmt.Println("and its lease:", err)
	must(other.Close())
}

func elections(client *clientv3.Client) {
	one, other := session(client), session(client)
	first, second := concurrency.NewElection(one, "chief"), concurrency.NewElection(other, "chief")
	_, err := first.Leader(background)
	fmt.Println("before the election:", err)
	watching, stop := context.WithCancel(background)
	heard := first.Observe(watching)
	hear := func() {
		select {
		case answer := <-heard:
			fmt.Println("observed:", string(answer.Kvs[0].Value))
		case <-time.After(5 * time.Second):
			fmt.Println("nothing observed")
		}
	}
	must(first.Campaign(background, "ann"))
	hear()
	must(first.Proclaim(background, "ann, again"))
	hear()
	elected := make(chan error)
	go func() { elected <- second.Campaign(background, "bob") }()
	time.Sleep(300 * time.Millisecond)
	leader, err := second.Leader(background)
	must(err)
	fmt.Println("the leader is", string(leader.Kvs[0].Value))
	must(first.Resign(background))
	must(<-elected)
	hear()
	fmt.Println("the former leader proclaims:", first.Proclaim(background, "still ann"))
	must(second.Resign(background))
	_, err = first.Leader(background)
	fmt.Println("after the election:", err)
	stop()
	must(one.Close())
	must(other.Close())
}

// A hand-written lock, with one lease for all locks of the program.
func byHand(client *clientv3.Client) {
	lease, err := client.Grant(background, 30)
	must(err)
	take := func(value string) bool {
		answer, err := client.Txn(background).
			If(clientv3.Compare(clientv3.CreateRevision("cron"), "=", 0)).
			Then(clientv3.OpPut("cron", value, clientv3.WithLease(lease.ID))).
			Commit()
		must(err)
		return answer.Succeeded
	}
	give := func(value string) bool {
		answer, err := client.Txn(background).
			If(clientv3.Compare(clientv3.Value("cron"), "=", value)).
			Then(clientv3.OpDelete("cron")).
			Commit()
		must(err)
		return answer.Succeeded
	}
	fmt.Println("two tasks with one lease take a key:", take("a"), take("b"))
	fmt.Println("the other task releases it:", give("b"), "the holder does:", give("a"), give("a"))
	fmt.Println("then it is free:", take("c"))
	_, err = client.Revoke(background, lease.ID)
	must(err)
	left, err := client.Get(background, "cron")
	must(err)
	fmt.Println("and goes with the lease:", left.Count)
}

// Reports whether the channel delivers within a short time.
func soon(done chan error) bool {
	select {
	case err := <-done:
		must(err)
		return true
	case <-time.After(500 * time.Millisecond):
		return false
	}
}

// Recipes that depend on ordered revisions and on ranges over several locks.
func recipes(client *clientv3.Client) {
	one, other := session(client), session(client)
	first, second := recipe.NewRWMutex(one, "stock"), recipe.NewRWMutex(other, "stock")
	must(first.Lock())
	done := make(chan error)
	go func() { done <- second.RLock() }()
	fmt.Println("a reader enters while a writer holds the RWMutex:", soon(done))
	must(first.Unlock())
	must(<-done)
	fmt.Println("two readers share it:", first.RLock())

	part, whole := concurrency.NewMutex(one, "whole/part"), concurrency.NewMutex(other, "whole")
	must(part.Lock(background))
	go func() { done <- whole.Lock(background) }()
	fmt.Println("a mutex is granted while one below it is held:", soon(done))
	must(part.Unlock(background))
	must(<-done)

	leader := concurrency.NewElection(session(client), "ordered")
	must(leader.Campaign(background, "first"))
	for range 3 {
		next, before := concurrency.NewElection(session(client), "ordered"), leader.Rev()
		go func() { done <- next.Campaign(background, "next") }()
		fmt.Println("a candidate is elected beside the leader:", soon(done))
		must(leader.Resign(background))
		must(<-done)
		seen := (<-next.Observe(background)).Kvs[0]
		fmt.Println("Rev() rises:", next.Rev() > before, "and is observed:", seen.CreateRevision == next.Rev(),
			"with the leader's key:", string(seen.Key) == next.Key())
		leader = next
	}
	fmt.Println("Sync:", client.Sync(background))
}

// Holds a mutex until a line arrives on stdin, and then checks that it still does.
func failover(client *clientv3.Client) {
	holder := session(client, concurrency.WithTTL(120))
	mutex := concurrency.NewMutex(holder, "go failover")
	must(mutex.Lock(background))
	fmt.Println("ready")
	_, err := bufio.NewReader(os.Stdin).ReadString('\n')
	must(err)
	_, err = client.KeepAliveOnce(background, holder.Lease())
	must(err)
	own, err := client.Get(background, mutex.Key())
	must(err)
	fmt.Println("keys:", own.Count)
}

func main() {
	client, err := clientv3.New(clientv3.Config{
		Endpoints:   strings.Split(os.Args[1], ","),
		DialTimeout: 5 * time.Second,
	})
	must(err)
	parts := map[string]func(*clientv3.Client){
		"mutexes": mutexes, "lost lease": lostLease, "elections": elections, "by hand": byHand, "recipes": recipes,
		"failover": failover,
	}
	for _, name := range os.Args[2:] {
		parts[name](client)
	}
	must(client.Close())
}
