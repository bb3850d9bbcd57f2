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
	ttl := holdfast.WithTTL(millis(p.TTLMs))
	return func(ctx context.Context, name string) (lock, error) {
		if second, ok := ctx.Value(secondLock{}).(string); ok {
			return acquirePair(ctx, c, []string{name, second}, ttl)
		}
		return c.Acquire(ctx, name, ttl)
	}, err
}

// A pair is a running call of DoAll, whose work lasts until Release.
type pair struct {
	ctx      context.Context
	released chan struct{}
	result   chan error
}

func acquirePair(ctx context.Context, c *holdfast.Client, names []string, ttl holdfast.Option) (lock, error) {
	p, granted := pair{released: make(chan struct{}), result: make(chan error, 1)}, make(chan context.Context)
	go func() {
		p.result <- c.DoAll(ctx, names, func(held context.Context, _ []*holdfast.Lock) error {
			granted <- held
			<-p.released
			return nil
		}, ttl)
	}()
	select {
	case p.ctx = <-granted:
		return p, nil
	case err := <-p.result:
		return nil, err
	}
}

func (p pair) Context() context.Context { return p.ctx }

func (p pair) Release(context.Context) error {
	close(p.released)
	return <-p.result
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
