// What the client does when it exceeds an internal size or limit.

package holdfast

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gorilla/websocket"
)

func TestCallBeyondTheLimitOfAttemptsKeepsItsOldestAttemptOpen(t *testing.T) {
	simulate(t, func(s *simulation) {
		lock := s.acquire(WithTTL(time.Hour))
		s.intercept("renew", delaying(30*time.Second))
		time.AfterFunc(29*time.Second, func() {
			s.cluster.driver.running.mu.Lock()
			defer s.cluster.driver.running.mu.Unlock()
			if open := s.cluster.driver.running.pending; open != attemptsMax {
				s.Errorf("%d attempts are open", open)
			}
		})
		wantError(s.T, lock.Renew(background), nil)
		wantEqual(s.T, "time", s.now(), 30*time.Second)
	})
}

func TestLogMessagesAreDroppedOnlyWhileTooManyCallsAreBlocked(t *testing.T) {
	simulate(t, func(s *simulation) {
		var calls atomic.Int32
		unblock := make(chan struct{})
		logf := nonBlocking(func(string, ...any) { calls.Add(1); <-unblock })
		for range maxBlockedLogCalls + 2 {
			logf("blocked")
		}
		close(unblock)
		synctest.Wait()
		logf("later")
		wantEqual(s.T, "calls", calls.Load(), maxBlockedLogCalls+1)
	})
}

func TestOversizedHTTPResponseIsReadOnlyUpToTheLimit(t *testing.T) {
	body := strings.NewReader(strings.Repeat("x", maxResponseBytes+1))
	_, err := decode(&http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(body)})
	wantError(t, err, nil)
	wantEqual(t, "unread bytes", body.Len(), 1)
}

func TestOversizedStreamMessageFailsTheConnection(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		conn := must((&websocket.Upgrader{}).Upgrade(w, r, nil))
		defer conn.Close()
		_ = conn.WriteMessage(websocket.TextMessage, make([]byte, maxResponseBytes+1))
	}))
	defer server.Close()
	_, err := new(transport).handshake(background, newNodeList([]string{server.URL}, monotonicClock).all()[0], credentials{})
	wantError(t, err, websocket.ErrReadLimit)
}

func TestLongDefaultLabelIsTruncatedAtACharacterBoundaryAndKeepsThePID(t *testing.T) {
	want := fmt.Sprint(strings.Repeat("€", 33), " pid ", os.Getpid())
	wantEqual(t, "label", labelWithPID(strings.Repeat("€", 50)), want)
}
