package holdfast

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"net/http"
	"net/url"
	"sync"
	"time"
	"unicode/utf16"
)

const libraryVersion = "0.10.0"

const (
	maxIdentityLength = 1024
	maxQueuedLosses   = 1000
	maxReportSize     = 16
	maxDetailLength   = 500                   // In UTF-16 code units, as nodes count.
	reportWriteTime   = 50 * time.Millisecond // How long Close keeps a connection open for a report.
)

// newIdentity returns the value of the Holdfast-Client header, by which an operator can list this client.
func newIdentity(label string) string {
	var id [8]byte
	_, _ = rand.Read(id[:]) // Without randomness, clients are only listed as one.
	identity := "id=" + hex.EncodeToString(id[:]) + "&library=holdfast-go&version=" + url.QueryEscape(libraryVersion)
	if labeled := identity + "&label=" + url.QueryEscape(label); len(labeled) <= maxIdentityLength {
		return labeled
	}
	return identity
}

// A lossQueue holds the losses that no node has confirmed yet.
type lossQueue struct {
	mu      sync.Mutex
	losses  []queuedLoss
	removed int
}

type queuedLoss struct {
	Name   string    `json:"name"`
	Token  int64     `json:"token"`
	Cause  LossCause `json:"cause"`
	Detail string    `json:"detail"`
	AgoMs  int64     `json:"agoMs"`
	at     time.Duration
}

func (q *lossQueue) add(lost *LostError, now time.Duration) {
	detail := string(utf16.Decode(firstOf(utf16.Encode([]rune(lost.Diagnosis.Detail)), maxDetailLength)))
	loss := queuedLoss{Name: lost.Name, Token: lost.Token, Cause: lost.Diagnosis.Cause, Detail: detail, at: now}
	q.mu.Lock()
	defer q.mu.Unlock()
	q.losses = firstOf(append(q.losses, loss), maxQueuedLosses)
}

// oldest returns up to limit losses, and the position after them. They stay queued, because the connection may close.
func (q *lossQueue) oldest(limit int, now clock) (batch []queuedLoss, end int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, loss := range firstOf(q.losses, limit) {
		loss.AgoMs = (now() - loss.at).Milliseconds()
		batch = append(batch, loss)
	}
	return batch, q.removed + len(batch)
}

func (q *lossQueue) removeUpTo(end int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if end > q.removed {
		q.losses, q.removed = q.losses[end-q.removed:], end
	}
}

// showsService reports whether the response shows that the node is serving this client.
func (r *response) showsService() bool {
	return r != nil && (r.status/100 == 2 || r.isRejection()) && r.status != http.StatusUnauthorized
}

func (c *connection) reportAfter(resp *response) {
	if resp.showsService() {
		c.sendReport(true)
	}
}

// reportLosses sends a report at once if there is a connection, because a program often exits or idles after a loss.
func (d *driver) reportLosses() {
	if d.active != nil {
		d.active.sendReport(false)
	}
}

// sendReport sends one batch. The manager does not see it, so it causes no dial, no switch and no resend.
//
// Unless the node has just served this client, the fault that caused the loss may still last, and so only a definite
// response removes the batch from the queue.
func (c *connection) sendReport(wasServed bool) {
	d := c.driver
	if c != d.active || c.reported != nil || (c.stream == nil && d.transport.custom != nil) {
		return
	}
	batch, end := d.losses.oldest(maxReportSize, d.now)
	if batch == nil {
		return
	}
	c.reported = make(chan struct{})
	body, onEnd := fields{"losses": batch}, func(resp *response) {
		close(c.reported)
		if c.reported = nil; resp.showsService() || (wasServed && resp != nil) {
			d.losses.removeUpTo(end)
			c.reportAfter(resp)
		}
	}
	if c.stream != nil {
		c.stream.post(opReport, body, onEnd)
		return
	}
	d.running.spawn(func() {
		resp, _ := d.transport.send(c.ctx, c.node, request{method: opReport, body: body})
		d.locked(func() { onEnd(resp) })
	})
}

// reportBeforeClose gives the reports the time to be written.
func (d *driver) reportBeforeClose(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, reportWriteTime)
	defer cancel()
	d.locked(d.reportLosses)
	for reported := d.pendingReport(); reported != nil; reported = d.pendingReport() {
		select {
		case <-reported:
		case <-ctx.Done():
			return
		}
	}
}

func (d *driver) pendingReport() (reported chan struct{}) {
	d.locked(func() {
		if d.active != nil {
			reported = d.active.reported
		}
	})
	return reported
}
