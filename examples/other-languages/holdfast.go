// A minimal Holdfast lock that needs only Go's standard library (1.18 or later).
//
// For production, use the package in clients/go. It adds bounded waits, semaphores, leader election and more.
package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
)

// Lock is held until its context ends. Pass the context to all work under the lock.
type Lock struct {
	context.Context
	Token   int64
	Release func()
}

// A secure cluster requires an access key, and http must trust its nodes' certificate.
type cluster struct {
	nodes []string
	ttl   time.Duration
	key   string
	http  *http.Client
}

// preferred is the index of the node to try first. All requests share it, so only one has to wait for a failed node.
var preferred int32

type answer struct {
	Session, Detail string
	Token           int64
}

// acquire waits for the lock until ctx ends, and renews it until Release is called or ctx ends.
func (c cluster) acquire(ctx context.Context, name, label string) (*Lock, error) {
	for {
		sent := time.Now()
		asked := map[string]any{"ttlMs": c.ttl.Milliseconds(), "label": label}
		status, opened, err := c.ask(ctx, "/v1/sessions", asked, 2*time.Second)
		if err != nil {
			return nil, err
		}
		if status != 201 {
			return nil, errors.New(opened.Detail)
		}
		held, lose := context.WithCancel(ctx)
		go c.renew(held, lose, opened.Session, sent)
		// Ends the session, which releases the lock. If no node responds, the lock expires after its TTL.
		release := func() {
			lose()
			ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
			defer cancel()
			c.ask(ctx, "/v1/sessions/end", map[string]any{"session": opened.Session}, time.Second)
		}
		wanted := map[string]any{"name": name, "session": opened.Session, "waitMs": int64(1e12), "pollMs": 10000}
		got := answer{}
		for status = 202; status == 202 && err == nil; { // still waiting: the same request keeps its place
			status, got, err = c.ask(held, "/v1/locks/acquire", wanted, 15*time.Second)
		}
		if err == nil && status == 200 {
			return &Lock{held, got.Token, release}, nil
		}
		release()
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		if err == nil && status != 404 { // 404: the session expired during the wait
			return nil, errors.New(got.Detail)
		}
	}
}

// renew calls lose before the cluster can grant the lock to anyone else.
func (c cluster) renew(held context.Context, lose func(), session string, sent time.Time) {
	defer lose()
	alarm := time.AfterFunc(time.Until(sent.Add(c.ttl*9/10)), lose)
	for {
		select {
		case <-held.Done():
			return
		case <-time.After(c.ttl / 3):
		}
		sent = time.Now()
		status, _, err := c.ask(held, "/v1/sessions/renew", map[string]any{"session": session}, c.ttl/6)
		if err != nil || status != 200 || !alarm.Stop() { // a lost lock stays lost
			return
		}
		alarm.Reset(time.Until(sent.Add(c.ttl * 9 / 10)))
	}
}

// ask tries the nodes in turn until one gives a definite response. The timeout grows with each round.
func (c cluster) ask(ctx context.Context, path string, body any, timeout time.Duration) (int, answer, error) {
	data, _ := json.Marshal(body)
	first, rounds := int(atomic.LoadInt32(&preferred)), time.Duration(0)
	for try := 0; ctx.Err() == nil; try++ {
		if try%len(c.nodes) == 0 && rounds < 3 {
			rounds++
		}
		node := (first + try) % len(c.nodes)
		status, text := c.send(ctx, c.nodes[node]+path, data, timeout*rounds)
		if status != 0 && status != 429 && status < 500 {
			atomic.StoreInt32(&preferred, int32(node))
			var got answer
			json.Unmarshal(text, &got)
			return status, got, nil
		}
		time.Sleep(200 * time.Millisecond)
	}
	return 0, answer{}, ctx.Err()
}

// send returns status 0 if there was no response.
func (c cluster) send(ctx context.Context, url string, data []byte, timeout time.Duration) (int, []byte) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, "POST", url, bytes.NewReader(data))
	if err != nil {
		return 0, nil
	}
	request.Header.Set("Content-Type", "application/json")
	if c.key != "" && request.URL.Scheme == "https" {
		request.Header.Set("Authorization", "Bearer "+c.key)
	}
	response, err := c.http.Do(request)
	if err != nil {
		log.Print(err)
		return 0, nil
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		return 0, nil
	}
	return response.StatusCode, text
}

// trusting trusts only the certificate in this file, whose name is holdfast. Without a file, it trusts the system's CAs.
func trusting(file string) *http.Client {
	if file == "" {
		return http.DefaultClient
	}
	text, err := os.ReadFile(file)
	if err != nil {
		panic(err)
	}
	trusted := x509.NewCertPool()
	trusted.AppendCertsFromPEM(text)
	settings := &tls.Config{RootCAs: trusted, ServerName: "holdfast"}
	return &http.Client{Transport: &http.Transport{TLSClientConfig: settings}}
}

func main() {
	if len(os.Args) != 4 {
		fmt.Fprintf(os.Stderr, "usage: %s LOCK TTL STEPS, such as: %[1]s report 15 50\n", os.Args[0])
		os.Exit(1)
	}
	nodes := os.Getenv("HOLDFAST_HTTP")
	if nodes == "" {
		nodes = "http://127.0.0.1:8081,http://127.0.0.1:8082,http://127.0.0.1:8083"
	}
	ttl, _ := time.ParseDuration(os.Args[2] + "s")
	steps, _ := strconv.Atoi(os.Args[3])
	client := trusting(os.Getenv("HOLDFAST_CERTIFICATE"))
	asked := cluster{strings.Split(nodes, ","), ttl, os.Getenv("HOLDFAST_KEY"), client}
	lock, err := asked.acquire(context.Background(), os.Args[1], "go")
	if err != nil {
		panic(err)
	}
	defer lock.Release()
	fmt.Println("has the lock, with token", lock.Token)
	for step := 0; step < steps; step++ {
		if lock.Err() != nil {
			fmt.Fprintln(os.Stderr, "has lost the lock, and stops")
			os.Exit(1)
		}
		time.Sleep(100 * time.Millisecond) // your work
	}
	fmt.Println("is done")
}
