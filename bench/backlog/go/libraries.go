package main

import (
	"context"
	"errors"
	"strings"

	etcd "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.uber.org/zap"
	"holdfast"
)

func connectHoldfast(p plan, _ int) (client, error) {
	c, err := holdfast.New(holdfast.Config{Nodes: p.Addresses})
	return func(ctx context.Context, name string) (lock, error) {
		return c.Acquire(ctx, name, holdfast.WithTTL(millis(p.TTLMs)))
	}, err
}

type etcdLock struct {
	mutex       *concurrency.Mutex
	session     *concurrency.Session
	ownsSession bool
}

func (l etcdLock) Context() context.Context { return l.session.Ctx() }

func (l etcdLock) Release(ctx context.Context) error {
	if l.ownsSession {
		return l.session.Close()
	}
	return l.mutex.Unlock(ctx)
}

func connectEtcd(p plan, _ int) (client, error) {
	c, err := etcd.New(etcd.Config{Endpoints: p.Addresses, Logger: zap.NewNop()})
	if err != nil {
		return nil, err
	}
	ttl := concurrency.WithTTL(int(p.TTLMs / 1000))
	shared, err := concurrency.NewSession(c, ttl)
	return func(ctx context.Context, name string) (_ lock, err error) {
		// The mutexes of one session do not exclude each other.
		l := etcdLock{session: shared, ownsSession: strings.Contains(name, "/contended/")}
		if l.ownsSession {
			if l.session, err = concurrency.NewSession(c, ttl); err != nil {
				return nil, err
			}
		}
		l.mutex = concurrency.NewMutex(l.session, name)
		if err = l.mutex.Lock(ctx); err != nil && l.ownsSession {
			err = errors.Join(err, l.session.Close())
		}
		return l, err
	}, err
}
