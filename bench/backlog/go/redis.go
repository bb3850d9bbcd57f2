package main

import (
	"bufio"
	"context"
	"crypto/rand"
	"fmt"
	"net"
	"sync"
	"time"
)

const (
	ifOwner       = "if redis.call('get',KEYS[1])==ARGV[1] then return "
	renewScript   = ifOwner + "redis.call('pexpire',KEYS[1],ARGV[2]) else return 0 end"
	releaseScript = ifOwner + "redis.call('del',KEYS[1]) else return 0 end"
	pipelineMax   = 1 << 14
)

// A redisConnection pipelines commands whose replies have one line.
type redisConnection struct {
	socket  net.Conn
	writing sync.Mutex
	pending chan chan<- string
}

// connectRedis returns a client with one connection. It polls a held lock, and does not retry after an error.
func connectRedis(p plan, index int) (client, error) {
	socket, err := net.Dial("tcp", p.Addresses[index%len(p.Addresses)])
	if err != nil {
		return nil, err
	}
	c := &redisConnection{socket: socket, pending: make(chan chan<- string, pipelineMax)}
	go c.readReplies()
	return func(ctx context.Context, name string) (lock, error) {
		for ; ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
			if held, err := c.tryAcquire(name, p.TTLMs); held != nil || err != nil {
				return held, err
			}
		}
		return nil, ctx.Err()
	}, nil
}

func (c *redisConnection) tryAcquire(name string, ttlMs int64) (lock, error) {
	value, ttl, start := rand.Text(), fmt.Sprint(ttlMs), time.Now()
	if reply := c.send("SET", name, value, "NX", "PX", ttl); reply == "$-1" {
		return nil, nil
	} else if reply != "+OK" {
		return nil, fmt.Errorf("SET returned %s", reply)
	}
	eval := func(script string) error {
		if reply := c.send("EVAL", script, "1", name, value, ttl); reply != ":1" {
			return fmt.Errorf("EVAL returned %s", reply)
		}
		return nil
	}
	held, stop := keepAlive(start, millis(ttlMs), func(context.Context) error { return eval(renewScript) })
	return plainLock{held, func(context.Context) error {
		stop()
		return eval(releaseScript)
	}}, nil
}

func (c *redisConnection) send(args ...string) string {
	command := fmt.Appendf(nil, "*%d\r\n", len(args))
	for _, arg := range args {
		command = fmt.Appendf(command, "$%d\r\n%s\r\n", len(arg), arg)
	}
	reply := make(chan string, 1)
	c.writing.Lock()
	c.pending <- reply
	if _, err := c.socket.Write(command); err != nil {
		c.socket.Close()
	}
	c.writing.Unlock()
	return <-reply
}

func (c *redisConnection) readReplies() {
	lines := bufio.NewScanner(c.socket)
	for reply := range c.pending {
		if lines.Scan() {
			reply <- lines.Text()
		} else {
			reply <- "no reply: the connection is closed"
		}
	}
}
