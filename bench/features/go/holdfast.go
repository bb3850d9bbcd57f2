package main

import (
	"context"
	"crypto/rand"
	"sync/atomic"

	"holdfast"
)

const (
	partitionCount = 8
	completedKey   = "completed"
)

func connectHoldfast(url string) tasks {
	client := must(holdfast.New(holdfast.Config{Nodes: []string{url}}))
	hold := func(w worker, options ...holdfast.Option) int64 {
		lock := must(client.Acquire(ctx, w.name, append(options, holdfast.WithValue(w.value))...))
		w.observe(lock.Token())
		check(lock.Release(ctx))
		return lock.Token()
	}
	once := func(w worker, key string) holdfast.OnceResult {
		work := func(context.Context, *holdfast.Lock) error { return nil }
		return must(client.Once(ctx, w.name, key, work, holdfast.WithValue(w.value)))
	}
	return tasks{
		"lock":    loop(func(w worker) { hold(w) }),
		"shared":  loop(func(w worker) { hold(w, holdfast.WithShared()) }),
		"permits": loop(func(w worker) { hold(w, holdfast.WithPermits(3)) }),
		"several": loop(func(w worker) {
			names := []string{w.name + "/0", w.name + "/1", w.name + "/2", w.name + "/3"}
			check(client.DoAll(ctx, names, func(_ context.Context, locks []*holdfast.Lock) error {
				w.observe(locks[0].Token())
				return nil
			}, holdfast.WithValue(w.value)))
		}),
		"election": loop(func(w worker) {
			check(client.Lead(ctx, w.name, func(ctx context.Context, _ *holdfast.Lock) error {
				leader := must(client.Leader(ctx, w.name))
				w.observeIf(leader.Value == w.value, leader.Token)
				return nil
			}, holdfast.WithValue(w.value)))
		}),
		"once": loop(func(w worker) {
			result := once(w, rand.Text())
			w.observeIf(result.Ran, result.Token)
		}),
		"skip": loop(func(w worker) { w.observe(once(w, completedKey).Token) }),
		"partitions": loop(func(w worker) {
			serving, stop := context.WithCancel(ctx)
			defer stop()
			var served atomic.Int32
			serve := func(ctx context.Context, partition int, lock *holdfast.Lock) error {
				if partition == 0 {
					w.observe(lock.Token())
				}
				if served.Add(1) == partitionCount {
					stop()
				}
				<-ctx.Done()
				return nil
			}
			check(client.Partitions(serving, w.name, partitionCount, serve))
		}),
		"watch": func(w worker) {
			events := must(client.Watch(ctx, w.name))
			defer events.Close()
			loop(func(w worker) {
				token := hold(w)
				for event := must(events.Next()); event.Type != "released" || event.Token != token; {
					event = must(events.Next())
				}
			})(w)
		},
		"get":   loop(func(w worker) { w.observe(must(client.Holders(ctx, w.name))[0].Token) }),
		"check": loop(func(w worker) { w.observeIf(must(client.Check(ctx, w.name, w.token)), w.token) }),
	}
}
