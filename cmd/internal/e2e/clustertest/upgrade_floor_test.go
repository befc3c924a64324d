package clustertest

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

const floorRemedy = "stop all nodes, then start the new binary everywhere"

func startRefusedRelease(t *testing.T) []*cmdtest.Node {
	t.Helper()
	nodes := cmdtest.StartNodesOf(t, buildRevision(t, refusedRelease), 3, "--shards", "6",
		"--timing", "slow")
	showLogs(t, nodes)
	return nodes
}

// startUpgraded starts stopped nodes with this program.
func startUpgraded(t *testing.T, nodes ...*cmdtest.Node) {
	t.Helper()
	for _, n := range nodes {
		n.Binary = ""
		n.Start(t)
	}
	for _, n := range nodes {
		n.WaitServing(t)
	}
}

func TestUpgradeOfAStoppedClusterBelowTheFloor(t *testing.T) {
	slowtest.Step(t, "upgrade")
	t.Parallel()
	nodes := startRefusedRelease(t)
	count := countOn(t, nodes[0], 0)

	nodes[0].Terminate(t)
	nodes[1].Kill(t)
	nodes[2].Kill(t)
	startUpgraded(t, nodes...)

	countOn(t, nodes[2], count)
	awaitFormat(t, nodes, 3)
}

func TestUpgradedNodeDoesNotStartAmongMembersBelowTheFloor(t *testing.T) {
	slowtest.Step(t, "upgrade")
	t.Parallel()
	nodes := startRefusedRelease(t)
	n, older := nodes[0], nodes[0].Binary
	count := countOn(t, n, 0)

	n.Terminate(t)
	n.Binary = ""
	wantExit(t, n, floorRemedy)
	wantExit(t, newNodeBeside(t, nodes[1], ""), floorRemedy)
	count = countOn(t, nodes[1], count)

	// The directory is unharmed: the majority needs it now.
	n.Binary = older
	n.Start(t)
	n.WaitServing(t)
	nodes[2].Terminate(t)
	countOn(t, n, count)
}

func TestUpgradeTellsANodeBelowTheFloorWhyItIsRefused(t *testing.T) {
	slowtest.Step(t, "upgrade")
	t.Parallel()
	nodes := startRefusedRelease(t)
	forgotten := nodes[2]
	count := countOn(t, nodes[0], 0)
	for _, n := range nodes {
		n.Kill(t)
	}
	startUpgraded(t, nodes[:2]...)

	wantExit(t, newNodeBeside(t, nodes[0], forgotten.Binary), floorRemedy)

	forgotten.Start(t)
	for _, n := range nodes {
		if !n.Err.Wait(time.After(time.Minute), n.Ended, floorRemedy) {
			t.Fatalf("node %d has not logged the remedy", n.Number)
		}
	}

	// The forgotten node keeps no other from restarting, and never serves.
	nodes[0].Terminate(t)
	startUpgraded(t, nodes[0])
	count = countOn(t, nodes[0], count)
	if out := forgotten.Out.String(); strings.Contains(out, "serving at") {
		t.Errorf("the refused node prints %q", out)
	}
	wantFormat(t, nodes[0], 2)

	forgotten.Kill(t)
	startUpgraded(t, forgotten)
	awaitFormat(t, nodes, 3)
	countOn(t, forgotten, count)
}

// A data directory of another format is refused by name and left unchanged: the program that wrote
// it opens it again.
func TestOtherFormat(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	nodes := cmdtest.StartNodes(t, 1)
	n := nodes[0]
	awaitFormat(t, nodes, 3)
	n.Terminate(t)

	mine := readFormat(t, n)
	write := func(text string) {
		err := os.WriteFile(filepath.Join(dataOf(n), "FORMAT"), []byte(text), 0o644)
		if err != nil {
			t.Fatal(err)
		}
	}
	write(strings.Replace(mine, " 3 ", " 7 ", 1))
	wantExit(t, n, dataOf(n)+" has format 7, and this version reads formats 2 and 3: "+
		"run the version that wrote it")

	write(mine)
	n.Start(t)
	n.WaitServing(t)
}

func flagOf(n *cmdtest.Node, name string) string { return n.Args[slices.Index(n.Args, name)+1] }

func dataOf(n *cmdtest.Node) string { return flagOf(n, "--data") }

func readFormat(t *testing.T, n *cmdtest.Node) string {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(dataOf(n), "FORMAT"))
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func hasFormat(t *testing.T, n *cmdtest.Node, format int) bool {
	return strings.HasPrefix(readFormat(t, n), fmt.Sprintf("ringfence-data %d ", format))
}

func wantFormat(t *testing.T, n *cmdtest.Node, format int) {
	t.Helper()
	if !hasFormat(t, n, format) {
		t.Fatalf("node %d has %q, want format %d", n.Number, readFormat(t, n), format)
	}
}

func awaitFormat(t *testing.T, nodes []*cmdtest.Node, format int) {
	t.Helper()
	for _, n := range nodes {
		cmdtest.Eventually(t, fmt.Sprintf("node %d has format %d", n.Number, format),
			func() bool { return hasFormat(t, n, format) })
	}
}

// newNodeBeside returns an empty node that joins through seed.
func newNodeBeside(t *testing.T, seed *cmdtest.Node, binary string) *cmdtest.Node {
	t.Helper()
	addrs, err := local.FreeAddrs(1)
	if err != nil {
		t.Fatal(err)
	}

	a := addrs[0]
	return &cmdtest.Node{Binary: binary, Listen: a.Listen, Err: cmdtest.NewOutput(),
		Args: []string{"node", "--data", t.TempDir(), "--listen", a.Listen, "--gossip", a.Gossip,
			"--http", a.HTTP, "--join", flagOf(seed, "--gossip")}}
}

// wantExit starts a node, which must fail with the text in its last line.
func wantExit(t *testing.T, n *cmdtest.Node, text string) {
	t.Helper()
	n.Start(t)
	select {
	case <-n.Ended:
	case <-time.After(time.Minute):
		t.Fatalf("the node does not exit with %q; stderr:\n%s", text, n.Err)
	}

	log := strings.TrimSpace(n.Err.String())
	last := log[strings.LastIndexByte(log, '\n')+1:]
	if code := n.Cmd.ProcessState.ExitCode(); code != shell.ExitError ||
		!strings.Contains(last, text) {
		t.Fatalf("exit code %d, want an error with %q; stderr:\n%s", code, text, log)
	}
	t.Log(last)
}

// showLogs prints the logs after a failure or a panic.
func showLogs(t *testing.T, nodes []*cmdtest.Node) {
	t.Cleanup(func() {
		for _, n := range nodes {
			if t.Failed() || strings.Contains(n.Err.String(), "panic") {
				t.Errorf("%s %d, stderr:\n%s", n.Args[0], n.Number, n.Err)
			}
		}
	})
}
