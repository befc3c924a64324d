package clustertest

import (
	"context"
	"encoding/json"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
)

// TestTail: a tail shows each event once, from all nodes, with what failed, and ends with Ctrl-C.
func TestTail(t *testing.T) {
	c := sharedCluster.get(t)
	cmdtest.Run(t, "tail", "--outcome", "bad", "--server", c.server()).Want(t, 2, "--outcome bad",
		"panic")
	cmdtest.Run(t, "tail", "--trace", "12").Want(t, 2, "32 hexadecimal digits")
	cmdtest.Run(t, "tail", "9").Want(t, 2, "class")

	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	out, said := cmdtest.NewOutput(), cmdtest.NewOutput()
	p := cmdtest.Command(ctx, "tail", "Counter", "--prefix", "tail-", "--json", "--server",
		c.server())
	p.Stdout, p.Stderr = out, said
	if err := p.Start(); err != nil {
		t.Fatal(err)
	}
	cmdtest.Eventually(t, "the tail to follow all nodes", func() bool {
		return strings.Count(said.String(), "following node") == 3
	})
	const calls = 30
	keys := map[string]int{}
	for i := range calls {
		key := "tail-" + string(rune('a'+i%15))
		keys[key]++
		cmdtest.Run(t, "call", "Counter/"+key, "Increment", "1", "--server", c.server()).Want(t, 0)
	}
	cmdtest.Eventually(t, "all records", func() bool {
		return strings.Count(out.String(),
			"\n") >= calls
	})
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
