package memory

import (
	"strings"
	"testing"
)

func TestWatcherGetsAGapOnlyIfItIsBehindTheKeptEvents(t *testing.T) {
	var server Server
	for range eventsKept + 1 {
		server.record("granted", &claim{request: &request{}, session: &session{}}, "")
	}
	for after, want := range []string{"id: 1\nevent: gap", "id: 2\nevent: granted"} {
		messages, last, _ := server.eventsAfter(after, "")
		count := strings.Count(messages, "event: granted")
		if !strings.HasPrefix(messages, want) || count != eventsKept || last != eventsKept+1 {
			t.Errorf("after %d: got %d events up to %d, starting with %.30q", after, count, last, messages)
		}
	}
}
