package manager

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
)

func TestManagerReproducesEveryTranscript(t *testing.T) {
	files, _ := filepath.Glob("../../../transcripts/*.jsonl")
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
	decoder := json.NewDecoder(strings.NewReader(string(data)))
	decoder.DisallowUnknownFields()
	decode := func(into any) {
		if err := decoder.Decode(into); err != nil {
			t.Fatal(err)
		}
	}
	var options Options
	decode(&options)
	m := New(options)
	for line := 2; decoder.More(); line++ {
		var time, wantTick int64
		event, got, want := Event{TTLMillis: Never, LeaseMillis: Never, DeadlineMillis: Never}, []string{}, []string{}
		decode(&[]any{&time, &event, &want, &wantTick})
		for _, action := range m.Step(time, event) {
			got = append(got, describe(action))
		}
		if !reflect.DeepEqual(got, want) || m.TickMillis != wantTick {
			t.Fatalf("line %d: got %q and interval %d, want %q and %d", line, got, m.TickMillis, want, wantTick)
		}
	}
}

func describe(a Action) string {
	text := string(a.Type)
	for _, field := range []any{a.ID, a.Address, a.Kind, a.AgeMillis} {
		if !reflect.ValueOf(field).IsZero() {
			text += fmt.Sprint(" ", field)
		}
	}
	return text
}
