package main

import (
	"context"

	"holdfast"
)

func connectHoldfast(url string) tasks {
	client := must(holdfast.New(holdfast.Config{Nodes: []string{url}}))
	hold := func(w worker, options ...holdfast.Option) int64 {
		lock := must(client.Acquire(ctx, w.name, append(options, holdfast.WithValue(w.value))...))
		w.observe(lock.Token())
		check(lock.Release(ctx))
		return lock.Token()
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
