package clustertest

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// runBinary runs another program than this one, which must succeed, and returns its output.
func runBinary(t *testing.T, binary, stdin string, args ...string) string {
	t.Helper()
	c := exec.CommandContext(t.Context(), binary, args...)
	var stderr strings.Builder
	c.Stdin, c.Stderr = strings.NewReader(stdin), &stderr
	out, err := c.Output()
	if err != nil {
		t.Fatalf("%q: %v: %s", args, err, &stderr)
	}
	return string(out)
}

// TestUpgradeOfExports lets the commands of each release work against the nodes of the other.
func TestUpgradeOfExports(t *testing.T) {
	slowtest.Step(t, "upgrade")
	t.Parallel()
	older, newer := buildRevision(t, lastRelease), buildProgram(t, checkout(t))
	export := `{"object":"Map/large","next":"b","alarm":{"at":"2100-01-01T00:00:00Z"},` +
		`"storage":[{"key":"a","value":"` + strings.Repeat("x", 2<<20-8) + `"}]}` + "\n" +
		`{"object":"Map/large","part":true,"storage":[{"key":"b","value":1}]}` + "\n" +
		`{"object":"Map/small","alarm":{"at":"2100-01-01T00:00:00Z"},"storage":[]}` + "\n"
	want := ""
	for _, pair := range [][2]string{{older, older}, {older, newer}, {newer, older}} {
		server := cmdtest.StartNodesOf(t, pair[1], 1, "--shards", "1", "--timing", "slow")[0].Listen
		run := func(stdin string, args ...string) string {
			t.Helper()
			return runBinary(t, pair[0], stdin, append(args, "--server", server)...)
		}
		run(cmp.Or(want, export), "import", "-")
		got := run("", "export")
		if want = cmp.Or(want, got); got != want || strings.Count(got, `"alarm"`) != 2 {
			t.Errorf("command %s, node %s: the export has %d bytes, want %d", pair[0], pair[1],
				len(got), len(want))
		}
		run("", "delete", "Map/large", "--yes")
		if got := run("", "objects", "Map"); got != "Map/small\n" {
			t.Errorf("after delete: %q", got)
		}
	}
}

func TestUpgradeLastReleaseRefusesFacets(t *testing.T) {
	slowtest.Step(t, "upgrade")
	t.Parallel()
	older := buildRevision(t, lastRelease)
	server := cmdtest.StartNodesOf(t, older, 1, "--shards", "1", "--timing", "slow")[0].Listen
	c := exec.CommandContext(t.Context(), older, "import", "-", "--server", server)
	c.Stdin = strings.NewReader(`{"object":"Room/r","storage":[{"key":"a","value":1}],` +
		`"facets":[{"path":["f"],"storage":[{"key":"b","value":2}]}]}` + "\n")
	if out, err := c.CombinedOutput(); err == nil || !strings.Contains(string(out), `"facets"`) {
		t.Errorf("got %v: %s", err, out)
	}
	if got := runBinary(t, older, "", "objects", "Room", "--server", server); got != "" {
		t.Errorf("it has stored %q", got)
	}
}

// TestUpgradeDropsLateRequests halts the node that an older command is talking to. The command goes
// on with the next one, and ends. What the first node has received must not run when it wakes up.
func TestUpgradeDropsLateRequests(t *testing.T) {
	slowtest.Step(t, "upgrade")
	t.Parallel()
	older := buildRevision(t, lastRelease)
	nodes := cmdtest.StartNodes(t, 3, "--shards", "6", "--timing", "slow")
	stored := func() string {
		o := cmdtest.Run(t, "objects", "Gone", "--server", nodes[1].Listen)
		o.Want(t, 0)
		return o.Stdout
	}
	c := exec.CommandContext(t.Context(), older, "import", "-", "--timeout", "2m", "--server",
		nodes[0].Listen+","+nodes[1].Listen)
	in, err := c.StdinPipe()
	if err = cmp.Or(err, c.Start()); err != nil {
		t.Fatal(err)
	}
	const line = `{"object":"Gone/%d","storage":[{"key":"k","value":1}]}` + "\n"
	fmt.Fprintf(in, line, 0)
	cmdtest.Eventually(t, "the first object is stored", func() bool { return stored() != "" })
	_ = nodes[0].Cmd.Process.Signal(syscall.SIGSTOP)
	defer nodes[0].Cmd.Process.Signal(syscall.SIGCONT)
	for i := range 20 {
		fmt.Fprintf(in, line, i+1)
	}
	if err := cmp.Or(in.Close(), c.Wait()); err != nil {
		t.Fatal(err)
	}
	cmdtest.Run(t, "delete", "Gone", "--all", "--yes", "--server", nodes[1].Listen).Want(t, 0)
	_ = nodes[0].Cmd.Process.Signal(syscall.SIGCONT)
	cmdtest.Eventually(t, "the first node has caught up", func() bool {
		var s struct{ Tolerates int }
		o := cmdtest.Run(t, "status", "--json", "--server", nodes[0].Listen)
		return json.Unmarshal([]byte(o.Stdout), &s) == nil && s.Tolerates == 1
	})
	nodes[0].Terminate(t) // it ends its requests first
	if got := stored(); got != "" {
		t.Errorf("deleted objects have come back:\n%s", got)
	}
}
