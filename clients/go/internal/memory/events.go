package memory

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
)

const eventsKept = 10000

// An event's ID is its position among all events, from 1.
type event struct {
	kind, name string
	data       []byte
}

func (s *Server) record(kind string, of *claim, reason string) {
	name := of.Name
	waiters := len(s.waiters(name))
	data, _ := json.Marshal(fields{
		"name": name, "label": of.session.label, "token": of.token, "reason": reason, "queueLength": waiters,
	})
	if s.events = append(s.events, event{kind: kind, name: name, data: data}); len(s.events) > eventsKept {
		s.events, s.forgotten = s.events[1:], s.forgotten+1
	}
	if s.appended != nil {
		close(s.appended)
		s.appended = nil
	}
}

// watch streams events until the request's context ends.
func (s *Server) watch(r *http.Request) *http.Response {
	after, err := strconv.Atoi(r.URL.Query().Get("lastEventId"))
	if err != nil {
		s.mu.Lock()
		after = s.forgotten + len(s.events)
		s.mu.Unlock()
	}
	reader, writer := io.Pipe()
	go func() {
		defer writer.Close()
		messages := fmt.Sprintf("id: %d\nevent: at\ndata: {}\n\n", after)
		for {
			more, last, appended := s.eventsAfter(after, r.URL.Query().Get("prefix"))
			if _, err := io.WriteString(writer, messages+more); err != nil {
				return
			}
			select {
			case <-appended:
				messages, after = "", last
			case <-r.Context().Done():
				return
			}
		}
	}()
	return &http.Response{StatusCode: http.StatusOK, Header: http.Header{"Content-Type": {"text/event-stream"}}, Body: reader}
}

func (s *Server) eventsAfter(after int, prefix string) (messages string, last int, appended <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var out strings.Builder
	if after < s.forgotten {
		after = s.forgotten
		fmt.Fprintf(&out, "id: %d\nevent: gap\ndata: {\"reason\": \"forgotten\"}\n\n", after)
	}
	for _, e := range s.events[after-s.forgotten:] {
		if after++; strings.HasPrefix(e.name, prefix) {
			fmt.Fprintf(&out, "id: %d\nevent: %s\ndata: %s\n\n", after, e.kind, e.data)
		}
	}
	if s.appended == nil {
		s.appended = make(chan struct{})
	}
	return out.String(), after, s.appended
}
