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
	TTLSeconds                           int
}

func (p plan) ttl() time.Duration { return time.Duration(p.TTLSeconds) * time.Second }

// An acquireFunc creates a client and waits for a lock. The channel is closed when the lock is lost.
type acquireFunc func(p plan, trust *tls.Config, name string) (<-chan struct{}, error)

var libraries = map[string]acquireFunc{"minimal": acquireMinimal, "holdfast": acquireHoldfast, "etcd": acquireEtcd}

// The access key in the environment identifies the cluster's certificate.
func acquireHoldfast(p plan, _ *tls.Config, name string) (<-chan struct{}, error) {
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
	return held.Done(), nil
}

func acquireEtcd(p plan, trust *tls.Config, name string) (<-chan struct{}, error) {
	client, err := etcd.New(etcd.Config{Endpoints: p.URLs, TLS: trust, Logger: zap.NewNop()})
	if err != nil {
		return nil, err
	}
	session, err := concurrency.NewSession(client, concurrency.WithTTL(p.TTLSeconds))
	if err != nil {
		return nil, err
	}
	return session.Done(), concurrency.NewMutex(session, name).Lock(context.Background())
}

var granted, lost, failed atomic.Int64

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
			ended, err := acquire(p, trust, fmt.Sprintf("%s/%d", p.Prefix, i/p.ClientsPerLock))
			<-starting
			if err != nil {
				log.Print(err)
				failed.Add(1)
				return
			}
			granted.Add(1)
			<-ended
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
		fmt.Printf(`{"granted":%d,"lost":%d,"failed":%d}`+"\n", granted.Load(), lost.Load(), failed.Load())
	}
}
