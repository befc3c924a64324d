package cmd

import (
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
)

func TestFindCommand(t *testing.T) {
	for text, want := range map[string]any{"": nil, "-42": int64(-42), `"42"`: "42", `""`: "",
		"ann": "ann", "2030-01-01T00:00:00Z": time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)} {
		if got := parseBound(text); got != want {
			t.Errorf("the bound %s is %#v, want %#v", text, got, want)
		}
	}
	var out, notes strings.Builder
	value, _ := actor.Marshal(map[string]int{"cents": 5})
	err := (&app{out: &out, err: &notes}).writeFound(&actor.Query{Class: "Lot", Limit: 1},
		[]actor.Found{{Key: "a", Cursor: "fX", Value: actor.NewValue(value)}}, false)
	if err != nil || out.String() != "Lot/a\t{\"cents\":5}\n" ||
		!strings.Contains(notes.String(), "--cursor fX") {
		t.Errorf("got %q and %q, %v", &out, &notes, err)
	}
	c := sharedCluster.get(t)
	run := func(args ...string) outcome {
		return runProgram(t, append(args, "--server", c.server())...)
	}
	run("find", "Map", "all", "--json").want(t, 0)
	run("find", "Mapp", "all").want(t, 1, "no node has the class")
	run("find", "Map", "all", "--limit", "0").want(t, 2, "--limit 0")
	run("find", "Map", "all", "--cursor", "x").want(t, 2, "--cursor")
}
