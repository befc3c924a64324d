package binding

import (
	"slices"
	"strings"
	"testing"
)

func TestParseDuration(t *testing.T) {
	for text, want := range map[string]int64{"250": 250, "0": 0, "1 second": 1000, "2 ms": 2,
		" 1.5  hours ": 5_400_000, "2 minute": 120_000, "3 days": 3 * day, "1 week": 7 * day,
		"1 month": 30 * day, "4 years": 1461 * day, "0.2 milliseconds": 1, "1e3": 1000,
		"-1 day": 0, "1000 years": LongestDuration, "Infinity": LongestDuration} {
		if got, ok := ParseDuration(text); !ok || got != want {
			t.Errorf("%q: got %d, %v; want %d", text, got, ok, want)
		}
	}
	for _, text := range []string{"", "soon", "NaN", "second", "5 mins", "5 m", "5 s", "5days",
		"1 day ago", "1 Day"} {
		if got, ok := ParseDuration(text); ok {
			t.Errorf("%q: got %d", text, got)
		}
	}
}

// Stored runs have these classes, so they never change.
func TestNameWorkflowClass(t *testing.T) {
	x := strings.Repeat("x", 55)
	for name, want := range map[string]string{"my-job": "Workflow_my_job", "1": "Workflow_1",
		x: "Workflow_" + x, x + "a": "Workflow_" + x[:46] + "_cdd4e68b",
		x + "b": "Workflow_" + x[:46] + "_be349c5c"} {
		got := NameWorkflowClass(name)
		if got != want || len(got) > maxClassBytes || !IsWorkflowClass(got) || !IsWorkflowName(name) {
			t.Errorf("%s: got %s, want %s", name, got, want)
		}
	}
	for _, name := range []string{"", "-a", "a b", "a/b", "ä", "a\n", strings.Repeat("x", 65)} {
		if IsWorkflowName(name) {
			t.Errorf("%q is valid", name)
		}
	}
}

func TestOnlyAScriptNameMakesAWorkflowNameAWorker(t *testing.T) {
	got := ListWorkers([]Binding{{Kind: Workflow, Target: "a", Export: "A", Props: `{"steps":5}`},
		{Kind: Workflow, Target: "b", Props: `{"script_name":"back"}`},
		{Kind: Service, Target: "pay", Props: `{"script_name":"no"}`}})
	if !slices.Equal(got, []string{"back", "pay"}) {
		t.Errorf("got %q", got)
	}
}
