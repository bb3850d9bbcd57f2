package main

import (
	"context"

	etcd "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

const listLength = 100

// connectEtcd uses etcd's recipes. A mutex has no value.
func connectEtcd(endpoint string) tasks {
	client := must(etcd.New(etcd.Config{Endpoints: []string{endpoint}}))
	session := must(concurrency.NewSession(client))
	hold := func(w worker) {
		mutex := concurrency.NewMutex(session, w.name)
		check(mutex.Lock(ctx))
		w.observe(mutex.Header().Revision)
		check(mutex.Unlock(ctx))
	}
	return tasks{
		"lock": loop(hold),
		"election": loop(func(w worker) {
			election := concurrency.NewElection(session, w.name)
			check(election.Campaign(ctx, w.value))
			leader := must(election.Leader(ctx)).Kvs[0]
			w.observeIf(string(leader.Value) == w.value, leader.CreateRevision)
			check(election.Resign(ctx))
		}),
		"watch": func(w worker) {
			watching, cancel := context.WithCancel(ctx)
			defer cancel()
			deletions := client.Watch(watching, w.name+"/", etcd.WithPrefix(), etcd.WithFilterPut())
			loop(func(w worker) {
				hold(w)
				if response := <-deletions; len(response.Events) != 1 {
					panic(response)
				}
			})(w)
		},
		"get": loop(func(w worker) { w.observe(must(client.Get(ctx, w.name)).Kvs[0].CreateRevision) }),
		"check": loop(func(w worker) {
			isHolder := etcd.Compare(etcd.CreateRevision(w.name), "=", w.token)
			w.observeIf(must(client.Txn(ctx).If(isHolder).Commit()).Succeeded, w.token)
		}),
		"list": loop(func(w worker) {
			keys := must(client.Get(ctx, w.name+"/", etcd.WithPrefix())).Kvs
			w.observeIf(len(keys) == listLength, keys[0].CreateRevision)
		}),
	}
}
