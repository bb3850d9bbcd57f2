package main

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"sync/atomic"
	"time"
)

// Each acquire in progress needs a connection. Renewals and releases do not count against this limit.
const acquiresPerClient = 64

type httpClient struct {
	http.Client
	addresses []string
	node      atomic.Int64
}

type fields = map[string]any

type reply struct {
	Session, Type, Detail string
	Token                 int64
	status, retryAfter    int
}

// connectHTTP returns a client of the plain HTTP API, with one session for all locks.
func connectHTTP(p plan, index int) (client, error) {
	c := &httpClient{addresses: p.Addresses}
	c.Transport = &http.Transport{MaxIdleConnsPerHost: 2 * acquiresPerClient}
	c.node.Store(int64(index))
	start := time.Now()
	opened, err := c.post(context.Background(), "sessions", fields{"ttlMs": p.TTLMs})
	if err != nil {
		return nil, err
	}
	session := opened.Session
	held, _ := keepAlive(start, millis(p.TTLMs), func(ctx context.Context) error {
		_, err := c.post(ctx, "sessions/renew", fields{"session": session})
		return err
	})
	slots := make(chan struct{}, acquiresPerClient)
	return func(ctx context.Context, name string) (lock, error) {
		select {
		case slots <- struct{}{}:
			defer func() { <-slots }()
		case <-ctx.Done():
			return nil, ctx.Err()
		}
		wait := time.Hour
		if deadline, ok := ctx.Deadline(); ok {
			wait = max(0, time.Until(deadline))
		}
		acquire := fields{"name": name, "session": session, "owner": rand.Text(), "waitMs": wait.Milliseconds()}
		grant, err := c.post(ctx, "locks/acquire", acquire)
		return plainLock{held, func(ctx context.Context) error {
			_, err := c.post(ctx, "locks/release", fields{"name": name, "session": session, "token": grant.Token})
			return err
		}}, err
	}, nil
}

// post retries as the manual prescribes. The context ends only the retries, because a canceled acquire could leak.
func (c *httpClient) post(ctx context.Context, path string, body fields) (reply, error) {
	for isRetry := false; ; isRetry = true {
		node := c.node.Load()
		r, err := c.attempt(c.addresses[int(node)%len(c.addresses)]+"/v1/"+path, body)
		switch {
		case err != nil:
			c.node.CompareAndSwap(node, node+1)
		case r.status < http.StatusMultipleChoices, isRetry && r.Type == "/problems/not-holder":
			return r, nil
		case r.status != http.StatusTooManyRequests && r.status < http.StatusServiceUnavailable:
			return r, fmt.Errorf("%s: %s", r.Type, r.Detail)
		}
		select {
		case <-time.After(max(100*time.Millisecond, time.Duration(r.retryAfter)*time.Second)):
		case <-ctx.Done():
			return r, ctx.Err()
		}
	}
}

func (c *httpClient) attempt(url string, body fields) (r reply, _ error) {
	encoded, err := json.Marshal(body)
	if err != nil {
		return r, err
	}
	response, err := c.Post(url, "application/json", bytes.NewReader(encoded))
	if err != nil {
		return r, err
	}
	defer response.Body.Close()
	r.status = response.StatusCode
	r.retryAfter, _ = strconv.Atoi(response.Header.Get("Retry-After"))
	if r.status != http.StatusNoContent {
		err = json.NewDecoder(response.Body).Decode(&r)
	}
	return r, err
}
