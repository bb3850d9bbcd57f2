package window

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"reflect"
	"testing"
)

type event struct {
	Type                                string
	ID, Queued, LocksHeld               int
	LimitMillis                         int64
	IsOverloaded, IsStream, IsAvailable bool
}

type outcome struct {
	actions         []Action[int]
	dueAt           int64
	size            int
	allowanceMillis int64
}

func TestWindowReproducesEveryTranscript(t *testing.T) {
	files, _ := filepath.Glob("../../../window-transcripts/*.jsonl")
	if len(files) == 0 {
		t.Fatal("no transcripts")
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) { replay(t, file) })
	}
}

func replay(t *testing.T, file string) {
	data, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.DisallowUnknownFields()
	decode := func(into any) {
		if err := decoder.Decode(into); err != nil {
			t.Fatal(err)
		}
	}
	var options struct{ SizeMax int }
	decode(&options)
	w, tickets := New[int](options.SizeMax), map[int]*Ticket[int]{}
	for line := 2; decoder.More(); line++ {
		now, e, want := int64(0), event{}, outcome{}
		decode(&[]any{&now, &e, &want.actions, &want.dueAt, &want.size, &want.allowanceMillis})
		if e.Type == "enter" {
			tickets[e.ID] = &Ticket[int]{Acquire: e.ID}
		}
		actions := append([]Action[int]{}, apply(w, now, e, tickets[e.ID])...)
		if got := (outcome{actions, w.DueAt(), w.size, w.AllowanceMillis()}); !reflect.DeepEqual(got, want) {
			t.Fatalf("line %d: got %+v, want %+v", line, got, want)
		}
	}
}

func apply(w *Window[int], now int64, e event, t *Ticket[int]) []Action[int] {
	switch e.Type {
	case "enter":
		return w.Enter(now, t, e.LimitMillis, e.LocksHeld)
	case "sent":
		return w.Sent(t)
	case "leave":
		return w.Leave(t, e.IsOverloaded)
	case "pong":
		return w.Pong(now, e.Queued)
	case "rejected":
		return w.Rejected(now)
	case "connected":
		return w.Connected(e.IsStream)
	case "abort":
		return w.Abort()
	case "tick":
		return w.Tick(now, e.IsAvailable)
	}
	panic("unknown event " + e.Type)
}
