//go:build replay

package memory

import (
	"bytes"
	"context"
	"encoding/json"
	"flag"
	"net/http"
	"net/http/httptest"
	"os"
	"testing"
	"testing/synctest"
	"time"
)

type replayedRequest struct {
	Path string
	Body fields
}

// TestReplay sends the request sequences of test/scenarios/fakes, which checks the responses. Its arguments are the two files.
// It is a test because only tests have virtual time.
func TestReplay(t *testing.T) {
	var script struct {
		StepMs    int64
		Sequences []struct{ Requests []replayedRequest }
	}
	if err := json.Unmarshal(must(os.ReadFile(flag.Arg(0))), &script); err != nil {
		t.Fatal(err)
	}
	var results [][]fields
	for _, sequence := range script.Sequences {
		synctest.Test(t, func(t *testing.T) {
			results = append(results, replay(t.Context(), sequence.Requests, fromMillis(script.StepMs)))
		})
	}
	if err := os.WriteFile(flag.Arg(1), must(json.Marshal(results)), 0o600); err != nil {
		t.Fatal(err)
	}
}

func replay(ctx context.Context, requests []replayedRequest, step time.Duration) []fields {
	server, startedAt, responses := &Server{}, time.Now(), make([]fields, len(requests))
	server.UseLeaseClock(func() time.Duration { return time.Since(startedAt) })
	for i, req := range requests {
		go func() {
			if body := send(ctx, server, req); ctx.Err() == nil {
				body["step"], responses[i] = time.Since(startedAt)/step, body
			}
		}()
		time.Sleep(step)
	}
	return responses
}

func send(ctx context.Context, server *Server, req replayedRequest) fields {
	if req.Path == "revoke" {
		server.Revoke(req.Body["name"].(string), fromMillis(int64(req.Body["withinMs"].(float64))), "operator", "")
		return fields{"status": http.StatusNoContent}
	}
	data := bytes.NewReader(must(json.Marshal(req.Body)))
	resp := must(server.RoundTrip(httptest.NewRequestWithContext(ctx, http.MethodPost, req.Path, data)))
	body := fields{"status": resp.StatusCode}
	_ = json.NewDecoder(resp.Body).Decode(&body) // A 204 has no body.
	return body
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
