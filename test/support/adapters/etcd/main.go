// The chaos adapter for the Mutex and Election of etcd's own Go client. Its argument selects "mutex" or "election".
// test/support/adapters/Adapter.ts defines the protocol; this adapter implements open, run, check and finish.
//
// It is built in GOPATH mode, against the sources of Debian's golang-etcd-server-dev.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/concurrency"
	"go.etcd.io/etcd/pkg/logutil"
	"google.golang.org/grpc/grpclog"
)

const (
	requestTimeout = 2 * time.Second
	// This client cannot try a lock without waiting, so every wait also gets time for its requests.
	minWait = time.Second
)

type command struct {
	Op, Name, Value           string
	ID, Client, TTLMs, WaitMs int
	Nodes                     []string
}

func (c command) wait() time.Duration { return minWait + time.Duration(c.WaitMs)*time.Millisecond }

func (c command) emit(event, field string, value interface{}) {
	line, _ := json.Marshal(map[string]interface{}{"id": c.ID, "event": event, field: value})
	os.Stdout.Write(append(line, '\n'))
}

type grant struct {
	token   int64
	isOwner clientv3.Cmp
	release func(context.Context) error
}

func lock(ctx context.Context, session *concurrency.Session, c command) (*grant, error) {
	mutex := concurrency.NewMutex(session, c.Name)
	if err := mutex.Lock(ctx); err != nil {
		return nil, err
	}
	return &grant{mutex.Header().Revision, mutex.IsOwner(), mutex.Unlock}, nil
}

func campaign(ctx context.Context, session *concurrency.Session, c command) (*grant, error) {
	election := concurrency.NewElection(session, c.Name)
	if err := election.Campaign(ctx, c.Value); err != nil {
		return nil, err
	}
	// Rev is the revision at which the candidate joined the queue. Reading its key gives the grant's revision.
	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()
	resp, err := session.Client().Get(ctx, election.Key())
	if err != nil {
		return nil, err
	}
	isOwner := clientv3.Compare(clientv3.CreateRevision(election.Key()), "=", election.Rev())
	return &grant{resp.Header.Revision, isOwner, election.Resign}, nil
}

// isHeld is true only if the cluster confirms it.
func (g *grant) isHeld(client *clientv3.Client) bool {
	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()
	resp, err := client.Txn(ctx).If(g.isOwner).Commit()
	return err == nil && resp.Succeeded
}

// run acquires the lock, answers checks until the channel is closed, and releases the lock.
func run(client *clientv3.Client, c command, checks <-chan struct{}) error {
	// The timeout also limits the grant of the lease. If it ends a long run, the next check fails.
	sessionCtx, cancelSession := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancelSession()
	session, err := concurrency.NewSession(client, concurrency.WithTTL(c.TTLMs/1000), concurrency.WithContext(sessionCtx))
	if session == nil {
		return fmt.Errorf("no session: %v", err)
	}
	defer session.Close()
	c.emit("session", "session", fmt.Sprint(int64(session.Lease())))

	acquire := lock
	if os.Args[1] == "election" {
		acquire = campaign
	}
	ctx, cancel := context.WithTimeout(sessionCtx, c.wait())
	defer cancel()
	// After a timeout, this client deletes its key without a deadline. Do not wait for that.
	acquired := make(chan *grant, 1)
	go func() {
		held, _ := acquire(ctx, session, c)
		acquired <- held
	}()
	var held *grant
	select {
	case held = <-acquired:
	case <-time.After(c.wait() + requestTimeout):
	}
	// It also reports success to a waiter whose lease has expired, as it does with etcd itself.
	if held == nil || !held.isHeld(client) {
		return errors.New("not granted")
	}
	c.emit("granted", "token", held.token)
	for range checks {
		c.emit("checked", "held", held.isHeld(client))
	}
	ctx, cancel = context.WithTimeout(sessionCtx, requestTimeout)
	defer cancel()
	return held.release(ctx)
}

func main() {
	clientv3.SetLogger(grpclog.NewLoggerV2(io.Discard, io.Discard, io.Discard))
	logs := logutil.DefaultZapLoggerConfig
	logs.OutputPaths = nil
	clients, checks := map[int]*clientv3.Client{}, map[int]chan struct{}{}
	for input := json.NewDecoder(os.Stdin); input.More(); {
		var c command
		if err := input.Decode(&c); err != nil {
			log.Fatal(err)
		}
		switch c.Op {
		case "open":
			client, err := clientv3.New(clientv3.Config{Endpoints: c.Nodes, LogConfig: &logs})
			if err != nil {
				log.Fatal(err)
			}
			clients[c.ID] = client
			c.emit("opened", "error", nil)
		case "run":
			checks[c.ID] = make(chan struct{}, 1)
			go func(client *clientv3.Client, checks <-chan struct{}) {
				// Under faults, no error of this client proves that the request had no effect.
				if run(client, c, checks) != nil {
					c.emit("done", "error", "unavailable")
				} else {
					c.emit("done", "error", nil)
				}
			}(clients[c.Client], checks[c.ID])
		case "check":
			checks[c.ID] <- struct{}{}
		case "finish":
			close(checks[c.ID])
			delete(checks, c.ID)
		}
	}
}
