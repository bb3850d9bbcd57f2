package holdfast_test

import (
	"context"
	"io"
	"net/http"
	"strings"
	"testing"

	. "holdfast"
)

func wantEvents(t *testing.T, stream *Stream[Event], want ...string) {
	t.Helper()
	for _, expected := range want {
		if event := Must(stream.Next()); event.Type+" "+event.Name != expected {
			t.Fatalf("got %+v, want %q", event, expected)
		}
	}
}

func limitedContext(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(background, Timeout)
	t.Cleanup(cancel)
	return ctx
}

func eventResponse(body io.Reader) (*http.Response, error) {
	header := http.Header{"Content-Type": {"text/event-stream"}}
	return &http.Response{StatusCode: 200, Header: header, Body: io.NopCloser(body)}, nil
}

func TestWatchDeliversLaterEventsOfItsPrefix(t *testing.T) {
	h := NewHarness(t)
	h.MustAcquire("jobs/earlier")
	stream := Must(h.Watch(limitedContext(t), "jobs/"))
	h.MustAcquire("other")
	WantError(t, h.MustAcquire("jobs/a").Release(background), nil)
	wantEvents(t, stream, "granted jobs/a", "released jobs/a")
	WantError(t, h.Close(limitedContext(t)), nil)
	_, err := stream.Next()
	WantError(t, err, ErrClosed)
}

func TestWatchResumesAfterItsLastEventWhenTheStreamBreaks(t *testing.T) {
	h := NewHarness(t)
	h.MustAcquire("first")
	h.MustAcquire("second")
	h.Inject("abc", func(r *http.Request, serve func() (*http.Response, error)) (*http.Response, error) {
		if r.URL.Query().Has("lastEventId") {
			return serve()
		}
		body := ": comment\r\nid: 0\r\nevent: at\r\ndata: {}\r\n\r\nid: 1\nevent: granted\ndata: {\"name\": \"first\"}\n\nid: 2\n"
		return eventResponse(strings.NewReader(body))
	})
	wantEvents(t, Must(h.Watch(limitedContext(t), "")), "granted first", "granted second")
}

func TestIdleWatchResumesAtTheLatestPositionThatItsNodeReported(t *testing.T) {
	h := NewHarness(t)
	h.Inject("abc", On("/events", func(r *http.Request, _ func() (*http.Response, error)) (*http.Response, error) {
		if id := r.URL.Query().Get("lastEventId"); id != "" {
			return eventResponse(strings.NewReader("id: 9\nevent: granted\ndata: {\"name\": \"after " + id + "\"}\n\n"))
		}
		return eventResponse(strings.NewReader("id: 1\nevent: at\ndata: {}\n\nid: 7\nevent: at\ndata: {}\n\n"))
	}))
	wantEvents(t, Must(h.Watch(limitedContext(t), "")), "granted after 7")
}

func TestWatchFollowsAFailover(t *testing.T) {
	h := NewHarness(t)
	h.Inject("bc", Down)
	stream := Must(h.Watch(limitedContext(t), ""))
	h.Inject("bc", nil)
	h.Prefer(2)
	before := h.Count("c/v1/events")
	for h.Count("c/v1/events") == before {
		h.Prefer(2)
		WantError(t, h.MustAcquire("x").Release(background), nil)
		wantEvents(t, stream, "granted x", "released x")
	}
}

func TestIdleWatchLeavesANodeThatIsNotReady(t *testing.T) {
	h := NewHarness(t)
	h.MustAcquire("x")
	h.Prefer(0)
	h.Inject("a", func(r *http.Request, serve func() (*http.Response, error)) (*http.Response, error) {
		if r.URL.Path == "/readyz" {
			return Responding(503, "")(r, serve)
		}
		body, writer := io.Pipe()
		go io.WriteString(writer, strings.Repeat("id: 0\nevent: at\ndata: {}\n\n", 2))
		return &http.Response{StatusCode: 200, Header: http.Header{"Content-Type": {"text/event-stream"}}, Body: body}, nil
	})
	h.Inject("bc", Down)
	stream := Must(h.Watch(limitedContext(t), ""))
	h.Inject("bc", nil)
	wantEvents(t, stream, "granted x")
	h.Eventually("the node was checked", func() bool { return h.Count("a/readyz") > 0 })
}

func TestWatchFailsIfItIsForbidden(t *testing.T) {
	h := NewHarness(t)
	h.Inject("abc", Responding(403, `{"type": "/problems/forbidden"}`))
	_, err := h.Watch(background, "")
	WantError(t, err, ErrForbidden)
}

func TestObserveDeliversTheCurrentLeaderAndEachChange(t *testing.T) {
	h := NewHarness(t)
	first := h.MustAcquire("x", WithValue("first"))
	stream := Must(h.Observe(limitedContext(t), "x"))
	if leader := Must(stream.Next()); leader.Value != "first" {
		t.Fatalf("got %+v", leader)
	}
	h.MustAcquire("xy")
	WantError(t, first.Release(background), nil)
	if leader := Must(stream.Next()); leader != nil {
		t.Fatalf("got %+v, want no leader", leader)
	}
	h.MustAcquire("x", WithValue("second"))
	if leader := Must(stream.Next()); leader.Value != "second" {
		t.Fatalf("got %+v", leader)
	}
	stream.Close()
	_, err := stream.Next()
	WantError(t, err, context.Canceled)
}

func TestObserveReadsTheLeaderAgainAfterAGap(t *testing.T) {
	h := NewHarness(t)
	h.Inject("abc", On("/events", func(r *http.Request, _ func() (*http.Response, error)) (*http.Response, error) {
		if r.URL.Query().Get("lastEventId") == "7" {
			return Responding(403, `{"type": "/problems/forbidden"}`)(r, nil)
		}
		return eventResponse(strings.NewReader("id: 0\nevent: at\ndata: {}\n\nid: 7\nevent: gap\ndata: {}\n\n"))
	}))
	stream := Must(h.Observe(limitedContext(t), "x"))
	if leader := Must(stream.Next()); leader != nil {
		t.Fatalf("got %+v, want no leader", leader)
	}
	h.MustAcquire("x", WithValue("elected in the gap"))
	if leader, err := stream.Next(); err != nil || leader.Value != "elected in the gap" {
		t.Fatalf("got %+v and %v", leader, err)
	}
}
