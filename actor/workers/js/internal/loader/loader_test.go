package loader

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor/workers/compat"
)

func TestCheck(t *testing.T) {
	now := time.Date(2030, 1, 1, 12, 0, 0, 0, time.UTC)
	for _, c := range []struct {
		change func(*Code)
		want   string
	}{
		{func(*Code) {}, ""},
		{func(c *Code) { c.Compat.Date = "2030-01-02" }, ""},
		{func(c *Code) { c.Compat.Date = "2030-01-03" }, "in the future"},
		{func(c *Code) { c.Compat.Date = "2026-02-30" }, "Invalid compatibility date"},
		{func(c *Code) { c.Modules = nil }, "at least one module"},
		{func(c *Code) { c.Modules[0] = Module{Name: "a.txt", Kind: "text"} }, ""},
		{func(c *Code) { c.Modules[0].Name = "a.txt" }, "Got: a.txt"},
		{func(c *Code) { c.Modules[0].Name = "a.tsx" }, "bundle it first"},
		{func(c *Code) { c.Modules[0].Kind = "py" }, "Python module"},
		{func(c *Code) { c.Modules[0].Source = make([]byte, MaxCode-len("a.js")) }, ""},
		{func(c *Code) { c.Modules[0].Source = make([]byte, MaxCode) }, "code size"},
		{func(c *Code) { c.Modules = slices.Repeat(c.Modules, MaxModules+1) }, "10000 modules"},
		{func(c *Code) { c.Env = make([]byte, MaxEnv+1) }, "env size"},
		{func(c *Code) { c.Tails = make([]string, MaxTails+1) }, "16 tails"},
		{func(c *Code) { c.Compat.Flags = make([]string, MaxFlags+1) }, "256 compatibility flags"},
	} {
		code := Code{Compat: compat.Settings{Date: "2026-06-01"}, Modules: []Module{{Name: "a.js"}}}
		c.change(&code)
		r := code.Check(now)
		if (r == nil) != (c.want == "") || r != nil && !strings.Contains(r.Message, c.want) {
			t.Errorf("got %v, want %q", r, c.want)
		}
	}
}

func TestKnownDatesNeedNoRightClock(t *testing.T) {
	code := Code{Compat: compat.Settings{Date: compat.LatestDate},
		Modules: []Module{{Name: "a.js"}}}
	if r := code.Check(time.Time{}); r != nil {
		t.Error(r)
	}
}

func TestTheLowerLimitApplies(t *testing.T) {
	for _, c := range [][3]Limits{
		{{}, {5, 6}, {5, 6}},
		{{7, 2}, {5, 6}, {5, 2}},
		{{7, -1}, {}, {7, -1}},
		{{0, -1}, {0, 6}, {0, -1}},
	} {
		if got := c[0].Within(c[1]); got != c[2] {
			t.Errorf("%v within %v is %v, want %v", c[0], c[1], got, c[2])
		}
	}
}

func TestTheCacheShrinksItsLargestOwner(t *testing.T) {
	var c Cache[string, string]
	for i, key := range []string{"quiet", "a", "b", "c"} {
		owner := "busy"
		if key == "quiet" {
			owner = key
		}
		c.Put(key, key, owner, 1, time.Duration(i))
	}
	c.Get("a", 9)
	if key, ok := c.Excess(4 * MinEntry); ok {
		t.Errorf("%s must leave a cache that has room", key)
	}

	c.Put("c", "c", "busy", 2*MinEntry, 10)
	var removed []string
	for key, ok := c.Excess(3 * MinEntry); ok; key, ok = c.Excess(3 * MinEntry) {
		removed = append(removed, key)
		c.Remove(key)
	}
	if !slices.Equal(removed, []string{"b", "a"}) {
		t.Errorf("removed %v", removed)
	}
}

func TestNoWorkerTakesAllPlaces(t *testing.T) {
	var children []Child
	var got []int
	for _, owner := range []string{"a", "b", "c", "d"} {
		before := len(children)
		for _, ok := Admit(children, owner, 16); ok; _, ok = Admit(children, owner, 16) {
			children = append(children, Child{Owner: owner})
		}
		got = append(got, len(children)-before)
	}
	if !slices.Equal(got, []int{8, 4, 2, 1}) {
		t.Errorf("the Workers got %v places", got)
	}
}

func TestIdleChildrenLeaveFirst(t *testing.T) {
	children := []Child{{"b", true, 0}, {"a", false, 1}, {"a", true, 3}, {"a", true, 2}}
	if closing, ok := Admit(children, "a", 7); !ok || !slices.Equal(closing, []int{3}) {
		t.Errorf("got %v, %v", closing, ok)
	}
	if closing, ok := Admit(children, "b", 7); !ok || closing != nil {
		t.Errorf("with room: got %v, %v", closing, ok)
	}

	children[2].Idle, children[3].Idle = false, false
	if closing, ok := Admit(children, "a", 6); ok || closing != nil {
		t.Errorf("if closing does not help: got %v, %v", closing, ok)
	}
}

func TestLinesAreBounded(t *testing.T) {
	const line = 1024 - lineOverhead
	var throttle Throttle
	count := func(lines int, logged *int, now time.Duration) (verdicts [3]int) {
		for range lines {
			verdicts[throttle.Admit(line, logged, now)]++
		}
		return verdicts
	}

	for _, c := range []struct {
		what      string
		got, want [3]int
	}{
		{"one call", count(300, new(int), 0), [3]int{Keep: 256, Warn: 1, Drop: 43}},
		{"many calls", count(5000, nil, time.Hour), [3]int{Keep: 4096, Warn: 1, Drop: 903}},
		{"a second later", count(300, nil, time.Hour+time.Second), [3]int{Keep: 256, Drop: 44}},
	} {
		if c.got != c.want {
			t.Errorf("%s: got %v, want %v", c.what, c.got, c.want)
		}
	}
}

func TestATraceIsBoundedJSON(t *testing.T) {
	var trace Trace
	trace.AddLog(1, "log", "1", `[1]`)
	trace.AddLog(1, "log", "broken", `[1], "outcome": [2]`)
	trace.AddLog(1, "log", strings.Repeat("x", CallLines), "")

	var events []Trace
	if err := json.Unmarshal([]byte(trace.Encode()), &events); err != nil {
		t.Fatal(err)
	}
	e := events[0]
	if len(e.Logs) != 2 || string(e.Logs[0].Message) != `[1]` ||
		string(e.Logs[1].Message) != `["broken"]` || !e.Truncated || e.Exceptions == nil {
		t.Errorf("got %s", trace.Encode())
	}
}
