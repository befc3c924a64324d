package cmd

import (
	"context"
	"encoding/json"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/node"
)

// TestTail: a tail shows each event once, from all nodes, with what failed, and ends with Ctrl-C.
func TestTail(t *testing.T) {
	c := sharedCluster.get(t)
	runProgram(t, "tail", "--outcome", "bad", "--server", c.server()).want(t, 2, "--outcome bad",
		"panic")
	runProgram(t, "tail", "--trace", "12").want(t, 2, "32 hexadecimal digits")
	runProgram(t, "tail", "9").want(t, 2, "class")

	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	out, said := newLines(), newLines()
	p := program(ctx, "tail", "Counter", "--prefix", "tail-", "--json", "--server", c.server())
	p.Stdout, p.Stderr = out, said
	if err := p.Start(); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the tail to follow all nodes", func() bool {
		return strings.Count(said.String(), "following node") == 3
	})
	const calls = 30
	keys := map[string]int{}
	for i := range calls {
		key := "tail-" + string(rune('a'+i%15))
		keys[key]++
		runProgram(t, "call", "Counter/"+key, "Increment", "1", "--server", c.server()).want(t, 0)
	}
	eventually(t, "all records", func() bool { return strings.Count(out.String(), "\n") >= calls })
	if err := p.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	if err := p.Wait(); err != nil {
		t.Errorf("tail ended with %v; %s", err, said)
	}
	for line := range strings.Lines(out.String()) {
		var r struct {
			Key, Kind, Method, Outcome, Node string
			Writes                           int
			Run                              int64 `json:"run_us"`
		}
		if err := json.Unmarshal([]byte(line), &r); err != nil {
			t.Fatal(err)
		}
		if r.Kind != "call" || r.Method != "Increment" || r.Outcome != "ok" || r.Writes != 1 ||
			len(r.Node) != 16 {
			t.Errorf("%s", line)
		}
		keys[r.Key]--
	}
	for key, n := range keys {
		if n != 0 {
			t.Errorf("%s: %d records are missing", key, n)
		}
	}
}

func TestTailFiltersTracesForOldNodes(t *testing.T) {
	var out strings.Builder
	f := follower{a: &app{out: &out}}
	f.q.Filter.Trace = "ab"
	f.print([]*node.TailRecord{{}, {Trace: "ab"}})
	if s := out.String(); strings.Count(s, "\n") != 1 || !strings.Contains(s, "trace_id=ab") {
		t.Errorf("the tail shows %q", s)
	}
}

func TestTailShowsEachFrameOnALine(t *testing.T) {
	var r node.TailRecord
	const record = `{"logs":[{"level":"info","msg":"Error: no\n    at f (a.ts:1:2)"}]}`
	if err := json.Unmarshal([]byte(record), &r); err != nil {
		t.Fatal(err)
	}
	var b strings.Builder
	writeRecord(&b, &r)
	const want = "\n    info: Error: no\n        at f (a.ts:1:2)\n"
	if !strings.HasSuffix(b.String(), want) {
		t.Errorf("got %q, want the end %q", b.String(), want)
	}
}
