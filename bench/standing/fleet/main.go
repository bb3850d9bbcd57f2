// Command fleet runs many separate clients, each of which holds or awaits one lock until the process ends. Fleet.ts
// describes its argument and its output.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"sync/atomic"
	"time"

	etcd "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.uber.org/zap"
	"holdfast"
)

type plan struct {
	URLs                                 []string
	Certificate, Prefix                  string
	Clients, ClientsPerLock, Concurrency int
	PerSecond                            float64
	TTLSeconds, CallSeconds              int
}

func (p plan) ttl() time.Duration { return time.Duration(p.TTLSeconds) * time.Second }

// A holder is a client that has been granted its lock.
type holder struct {
	lost <-chan struct{}
	// cycle acquires and releases another lock. The context limits the acquire.
	cycle func(ctx context.Context, name string) error
}

// An acquireFunc creates a client and waits for a lock.
type acquireFunc func(p plan, trust *tls.Config, name string) (*holder, error)

var libraries = map[string]acquireFunc{"minimal": acquireMinimal, "holdfast": acquireHoldfast, "etcd": acquireEtcd}

// The access key in the environment identifies the cluster's certificate.
func acquireHoldfast(p plan, _ *tls.Config, name string) (*holder, error) {
	client, err := holdfast.New(holdfast.Config{Nodes: p.URLs})
	if err != nil {
		return nil, err
	}
	lock, err := client.Acquire(context.Background(), name, holdfast.WithTTL(p.ttl()))
	if err != nil {
		return nil, err
	}
	held := lock.Context()
	context.AfterFunc(held, func() { log.Print(context.Cause(held)) })
	return &holder{held.Done(), func(ctx context.Context, name string) error {
		other, err := client.Acquire(ctx, name, holdfast.WithTTL(p.ttl()))
		if err != nil {
			return err
		}
		return other.Release(context.Background())
	}}, nil
}

func acquireEtcd(p plan, trust *tls.Config, name string) (*holder, error) {
	client, err := etcd.New(etcd.Config{Endpoints: p.URLs, TLS: trust, Logger: zap.NewNop()})
	if err != nil {
		return nil, err
	}
	session, err := concurrency.NewSession(client, concurrency.WithTTL(p.TTLSeconds))
	if err != nil {
		return nil, err
	}
	cycle := func(ctx context.Context, name string) error {
		other := concurrency.NewMutex(session, name)
		if err := other.Lock(ctx); err != nil {
			return err
		}
		return other.Unlock(context.Background())
	}
	return &holder{session.Done(), cycle}, concurrency.NewMutex(session, name).Lock(context.Background())
}

var granted, lost, calls, failed atomic.Int64

func (h *holder) callEvery(interval time.Duration, name string) {
	for range time.Tick(interval) {
		ctx, cancel := context.WithTimeout(context.Background(), interval)
		if err := h.cycle(ctx, name); err != nil {
			log.Print(err)
			failed.Add(1)
		} else {
			calls.Add(1)
		}
		cancel()
	}
}

func startClients(p plan, acquire acquireFunc) {
	trust := &tls.Config{RootCAs: x509.NewCertPool()}
	if !trust.RootCAs.AppendCertsFromPEM([]byte(p.Certificate)) {
		log.Fatal("the certificate is invalid")
	}
	starting := make(chan struct{}, p.Concurrency)
	began := time.Now()
	for i := range p.Clients {
		if p.PerSecond > 0 {
			time.Sleep(time.Until(began.Add(time.Duration(float64(i) / p.PerSecond * float64(time.Second)))))
		}
		starting <- struct{}{}
		go func() {
			held, err := acquire(p, trust, fmt.Sprintf("%s/%d", p.Prefix, i/p.ClientsPerLock))
			<-starting
			if err != nil {
				log.Print(err)
				failed.Add(1)
				return
			}
			granted.Add(1)
			if p.CallSeconds > 0 {
				go held.callEvery(time.Duration(p.CallSeconds)*time.Second, fmt.Sprintf("%s-calls/%d", p.Prefix, i))
			}
			<-held.lost
			lost.Add(1)
		}()
	}
}

func main() {
	if len(os.Args) != 3 || libraries[os.Args[1]] == nil {
		log.Fatal("usage: fleet minimal|holdfast|etcd PLAN")
	}
	var p plan
	if err := json.Unmarshal([]byte(os.Args[2]), &p); err != nil {
		log.Fatal(err)
	}
	go startClients(p, libraries[os.Args[1]])
	for range time.Tick(100 * time.Millisecond) {
		fmt.Printf(`{"granted":%d,"lost":%d,"calls":%d,"failed":%d}`+"\n",
			granted.Load(), lost.Load(), calls.Load(), failed.Load())
	}
}
