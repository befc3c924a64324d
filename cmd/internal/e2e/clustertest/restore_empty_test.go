package clustertest

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store"
)

// wantAnswer runs a command line, and checks its exit code and output.
func wantAnswer(t *testing.T, line string, code int, text string) {
	t.Helper()
	o := cmdtest.Run(t, strings.Fields(line)...)
	if all := o.Stdout + o.Stderr; o.Code != code || !strings.Contains(all, text) {
		t.Fatalf("%s: exit code %d, want %d and %q in\n%s", line, o.Code, code, text, all)
	}
}

func TestRestoreIfEmptySkipsOnlyWhenSure(t *testing.T) {
	t.Chdir(t.TempDir())
	half, err := store.BeginRestore("half", store.Options{})
	if err == nil {
		err = errors.Join(half.Close(), os.MkdirAll("new/lost+found", 0o700),
			os.MkdirAll("unused/lost+found", 0o700), os.MkdirAll("used/db", 0o700))
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		args string
		code int
		text string
	}{
		{"--data used --from gone --backup-key-file gone", 0, "not empty"},
		{"--data new --from unused --json", 0, `"no-backup"`},
		{"--data new --from gone", 1, "mount the directory"},
		{"--data new --from used", 1, "needs an empty place"},
		{"--data new --from unused --at 1h", 1, "no backup"},
		{"--data new --from unused --cluster ab", 1, "no backup"},
		{"--data half --from unused", 1, "interrupted restore"},
		{"--data new --from unused --pod a-0", shell.ExitUsage, "--peers"},
		{"--data new --from unused --pod $(POD) --bootstrap-expect 3", shell.ExitUsage,
			"its number"},
	} {
		wantAnswer(t, "restore --if-empty "+c.args, c.code, c.text)
	}
}

// Three pods lose all their disks twice. Then the first loses its disk alone.
func TestPodsRestoreOneCluster(t *testing.T) {
	slowtest.Only(t)
	from := t.TempDir()
	nodes := cmdtest.StartNodes(t, 3, "--shards", "6", "--timing", "slow", "--backup", from)
	peers := nodes[0].Listen + "," + nodes[1].Listen + "," + nodes[2].Listen
	initLine := func(i int) string {
		return fmt.Sprintf("restore --if-empty --data %s --from %s --pod shop-%d --peers %s "+
			"--bootstrap-expect 3", nodes[i].Args[2], from, i, peers)
	}
	loseDisk := func(n *cmdtest.Node) {
		n.Kill(t)
		n.Args[2] = filepath.Join(t.TempDir(), "node")
	}
	for round := 1; round <= 2; round++ {
		wantAnswer(t, "call Counter/a Increment 111 --server "+peers, 0, fmt.Sprint(111*round))
		wantAnswer(t, "backup now --server "+peers, 0, "-")
		for _, n := range nodes {
			loseDisk(n)
		}
		alone := cmdtest.Start(t, cmdtest.Command(t.Context(), strings.Fields(initLine(0))...), nil)
		alone.AwaitLine(t, "waiting for a cluster, or for 2 nodes")
		if err := alone.End(os.Interrupt); err == nil {
			t.Errorf("a restore that still waits has succeeded; %s", alone)
		}
		for i := 1; i < 3; i++ {
			wantAnswer(t, initLine(i), 0, "from the other nodes")
			nodes[i].Start(t)
		}
		wantAnswer(t, initLine(0), 0, "\nrestored ")
		wantAnswer(t, initLine(0), 0, "not empty")
		nodes[0].Start(t)
		for _, n := range nodes {
			n.WaitServing(t)
		}
	}
	wantAnswer(t, "call Counter/a Get --server "+nodes[2].Listen, 0, "222")
	wantAnswer(t, initLine(0), 0, "not empty")
	loseDisk(nodes[0])
	wantAnswer(t, initLine(0), 0, "from the other nodes")
}
