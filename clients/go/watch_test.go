package holdfast

import (
	"context"
	"io"
	"net/http"
	"strings"
	"testing"
)

func wantEvents(t *testing.T, stream *Stream[Event], want ...string) {
	t.Helper()
	for _, expected := range want {
		if event := must(stream.Next()); event.Type+" "+event.Name != expected {
			t.Fatalf("got %+v, want %q", event, expected)
		}
	}
}

func limitedContext(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(background, timeout)
	t.Cleanup(cancel)
	return ctx
}

func eventResponse(body io.Reader) (*http.Response, error) {
	header := http.Header{"Content-Type": {"text/event-stream"}}
	return &http.Response{StatusCode: 200, Header: header, Body: io.NopCloser(body)}, nil
}

func TestWatchDeliversLaterEventsOfItsPrefix(t *testing.T) {
	h := newHarness(t)
	h.acquire("jobs/earlier")
	stream := must(h.Watch(limitedContext(t), "jobs/"))
	h.acquire("other")
	wantError(t, h.acquire("jobs/a").Release(background), nil)
	wantEvents(t, stream, "granted jobs/a", "released jobs/a")
	wantError(t, h.Close(limitedContext(t)), nil)
	_, err := stream.Next()
	wantError(t, err, ErrClosed)
}

func TestWatchResumesAfterItsLastEventWhenTheStreamBreaks(t *testing.T) {
	h := newHarness(t)
	h.acquire("first")
	h.acquire("second")
	h.inject("abc", func(r *http.Request, serve func() (*http.Response, error)) (*http.Response, error) {
		if r.URL.Query().Has("lastEventId") {
			return serve()
		}
		body := ": comment\r\nid: 0\r\nevent: at\r\ndata: {}\r\n\r\nid: 1\nevent: granted\ndata: {\"name\": \"first\"}\n\nid: 2\n"
		return eventResponse(strings.NewReader(body))
	})
	wantEvents(t, must(h.Watch(limitedContext(t), "")), "granted first", "granted second")
}

func TestIdleWatchResumesAtTheLatestPositionThatItsNodeReported(t *testing.T) {
	h := newHarness(t)
	h.inject("abc", on("/events", func(r *http.Request, _ func() (*http.Response, error)) (*http.Response, error) {
		if id := r.URL.Query().Get("lastEventId"); id != "" {
			return eventResponse(strings.NewReader("id: 9\nevent: granted\ndata: {\"name\": \"after " + id + "\"}\n\n"))
		}
		return eventResponse(strings.NewReader("id: 1\nevent: at\ndata: {}\n\nid: 7\nevent: at\ndata: {}\n\n"))
	}))
	wantEvents(t, must(h.Watch(limitedContext(t), "")), "granted after 7")
}

func TestWatchFollowsAFailover(t *testing.T) {
	h := newHarness(t)
	h.inject("bc", down)
	stream := must(h.Watch(limitedContext(t), ""))
	h.inject("bc", nil)
	h.prefer(2)
	before := h.count("c/v1/events")
	for h.count("c/v1/events") == before {
		h.prefer(2)
		wantError(t, h.acquire("x").Release(background), nil)
		wantEvents(t, stream, "granted x", "released x")
	}
}

func TestIdleWatchLeavesANodeThatIsNotReady(t *testing.T) {
	h := newHarness(t)
	h.acquire("x")
	h.prefer(0)
	h.inject("a", func(r *http.Request, serve func() (*http.Response, error)) (*http.Response, error) {
		if r.URL.Path == "/readyz" {
			return responding(503, "")(r, serve)
		}
		body, writer := io.Pipe()
		go io.WriteString(writer, strings.Repeat("id: 0\nevent: at\ndata: {}\n\n", 2))
		return &http.Response{StatusCode: 200, Header: http.Header{"Content-Type": {"text/event-stream"}}, Body: body}, nil
	})
	h.inject("bc", down)
	stream := must(h.Watch(limitedContext(t), ""))
	h.inject("bc", nil)
	wantEvents(t, stream, "granted x")
	h.eventually("the node was checked", func() bool { return h.count("a/readyz") > 0 })
}

func TestWatchFailsIfItIsForbidden(t *testing.T) {
	h := newHarness(t)
	h.inject("abc", responding(403, `{"type": "/problems/forbidden"}`))
	_, err := h.Watch(background, "")
	wantError(t, err, ErrForbidden)
}

func TestObserveDeliversTheCurrentLeaderAndEachChange(t *testing.T) {
	h := newHarness(t)
	first := h.acquire("x", WithValue("first"))
	stream := must(h.Observe(limitedContext(t), "x"))
	if leader := must(stream.Next()); leader.Value != "first" {
		t.Fatalf("got %+v", leader)
	}
	h.acquire("xy")
	wantError(t, first.Release(background), nil)
	if leader := must(stream.Next()); leader != nil {
		t.Fatalf("got %+v, want no leader", leader)
	}
	h.acquire("x", WithValue("second"))
	if leader := must(stream.Next()); leader.Value != "second" {
		t.Fatalf("got %+v", leader)
	}
	stream.Close()
	_, err := stream.Next()
	wantError(t, err, context.Canceled)
}

func TestObserveReadsTheLeaderAgainAfterAGap(t *testing.T) {
	h := newHarness(t)
	h.inject("abc", on("/events", func(r *http.Request, _ func() (*http.Response, error)) (*http.Response, error) {
		if r.URL.Query().Get("lastEventId") == "7" {
			return responding(403, `{"type": "/problems/forbidden"}`)(r, nil)
		}
		return eventResponse(strings.NewReader("id: 0\nevent: at\ndata: {}\n\nid: 7\nevent: gap\ndata: {}\n\n"))
	}))
	stream := must(h.Observe(limitedContext(t), "x"))
	if leader := must(stream.Next()); leader != nil {
		t.Fatalf("got %+v, want no leader", leader)
	}
	h.acquire("x", WithValue("elected in the gap"))
	if leader, err := stream.Next(); err != nil || leader.Value != "elected in the gap" {
		t.Fatalf("got %+v and %v", leader, err)
	}
}
