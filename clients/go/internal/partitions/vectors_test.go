package partitions

import (
	"bytes"
	"encoding/json"
	"os"
	"reflect"
	"slices"
	"testing"
)

func vectors[T any](t *testing.T, name string) (all []T) {
	content, err := os.ReadFile("../../../partition-vectors/" + name + ".jsonl")
	if err != nil || len(content) == 0 {
		t.Fatal("no vectors:", err)
	}
	for line := range bytes.Lines(content) {
		all = append(all, decode[T](t, line))
	}
	return all
}

func decode[T any](t *testing.T, text []byte) (value T) {
	if err := json.Unmarshal(text, &value); err != nil {
		t.Fatal(err)
	}
	return value
}

func TestAssignmentsEqualTheVectors(t *testing.T) {
	type vector struct {
		Count              int
		Workers, Suspended []int64
		Owners             []int
	}
	for line, v := range vectors[vector](t, "assignments") {
		owners := assign(v.Count, v.Workers, func(worker int64) bool { return slices.Contains(v.Suspended, worker) })
		if !slices.EqualFunc(owners, v.Owners, func(owner int64, index int) bool { return owner == v.Workers[index] }) {
			t.Errorf("line %d: owners = %v", line+1, owners)
		}
	}
}

func TestPlannerReproducesTheVectors(t *testing.T) {
	type step struct {
		Call, Name, Event     string
		Count, Partition      int
		TTLMillis, Now, Token int64
		Holders               []Member
		Outcome               Outcome
		Result                json.RawMessage
		Warnings              []string
	}
	var planner *Planner
	for line, s := range vectors[step](t, "planner") {
		var warnings []string
		var got, want any
		if s.Call == "new" {
			planner = NewPlanner(s.Name, s.Count, s.TTLMillis, nil)
		}
		planner.warn = func(message string) { warnings = append(warnings, message) }
		switch s.Call {
		case "needsRead":
			got, want = planner.NeedsRead(s.Event, s.Token), decode[bool](t, s.Result)
		case "observe":
			planner.Observe(s.Holders, s.Now)
		case "setToken":
			planner.SetToken(s.Token)
		case "started":
			planner.Started(s.Partition, s.Now)
		case "ended":
			got, want = planner.Ended(s.Partition, s.Outcome, s.Now), decode[int64](t, s.Result)
		case "plan":
			got, want = planner.Plan(s.Now), decode[Plan](t, s.Result)
		}
		if !reflect.DeepEqual(got, want) || !slices.Equal(warnings, s.Warnings) {
			t.Fatalf("line %d: got %+v and %q, want %+v and %q", line+1, got, warnings, want, s.Warnings)
		}
	}
}
