package clustertest

import (
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

var upgradeFlags = []string{"--shards", "6", "--timing", "slow", "--workers"}

// TestUpgrade upgrades three nodes of the last release one by one, under load. It goes back before
// the last node, and then finishes. No call may fail, and nothing acknowledged may be lost. Every
// mix of nodes serves the gateways and commands of both releases.
func TestUpgrade(t *testing.T) {
	slowtest.Step(t, "upgrade")
	source := filepath.Join(checkout(t), "cmd/internal/e2e/clustertest/testdata/upgrade")
	main := filepath.Join(source, "main.go")
	older := buildMain(t, unpackRevision(t, lastRelease), main)
	newer := buildMain(t, checkout(t), main)

	backup := t.TempDir()
	nodes := cmdtest.StartNodesOf(t, older, 3, append(upgradeFlags, "--backup", backup)...)
	u := &upgrade{shop: openShop(t, nodes), binaries: []string{older, newer},
		worker: filepath.Join(source, "worker")}
	u.run(older, "", "deploy", u.worker)
	u.startGateway(older)
	u.startGateway(newer)
	u.history = newHistory(t, nodes)
	keyed := newOnce(t, nodes)
	u.openSockets()

	u.round("before the upgrade", func() {})
	before := u.createRestorePoint(older)

	u.replace(nodes[0], newer)
	u.replace(nodes[1], newer)
	cmdtest.Run(t, "rewind", "--class", "Ledger", "--at", before.name, "--yes", "--server",
		nodes[0].Listen).Want(t, 1, "cannot rewind class Ledger", "version")
	u.round("with the last old node down", func() {
		nodes[2].Terminate(t)
		awaitStatus(t, ops.At(u.cl, nodes[0].Listen), func(s *ops.Status) bool {
			return s.Tolerates == 0
		})
		u.restart(nodes[2], older)
	})
	mixed := u.createRestorePoint(older)
	u.replace(nodes[0], older)
	u.replace(nodes[1], older)

	for _, n := range nodes {
		wantFormat(t, n, 2)
		u.replace(n, newer)
	}
	awaitFormat(t, nodes, 3)

	u.round("while the last release is refused", func() {
		wantExit(t, newNodeBeside(t, nodes[0], older), "cluster has finished its upgrade")
		nodes[0].Terminate(t)
		nodes[0].Binary = older
		wantExit(t, nodes[0], "has format 3, and this version reads format 2")
		u.restart(nodes[0], newer)
	})
	after := u.createRestorePoint(newer)

	keyed.finish(t)
	u.history.finish(t)
	if n := u.history.failed.Load(); n > 0 {
		t.Errorf("%d calls failed, the last one: %v", n, *u.history.lastErr.Load())
	}
	t.Logf("%d rounds: %d rows and messages of Go objects, %d messages of sockets", u.done.rounds,
		u.done.turns*shopObjects, u.done.turns*len(u.sockets))
	for _, n := range nodes {
		n.Kill(t)
	}

	runBinary(t, newer, "", "backup", "verify", backup)
	checkRestore(t, older, before.done, "--from", backup, "--at", before.name)
	checkRestore(t, older, mixed.done, "--from", backup, "--at", mixed.name)
	checkRestore(t, newer, after.done, "--from", backup, "--at", after.name)
	checkRestore(t, newer, u.done, "--survivors", dataOf(nodes[1])+","+dataOf(nodes[2]))
}

// upgrade is a shop whose nodes change their binary.
type upgrade struct {
	*shop
	history  *history
	binaries []string
	worker   string
}

func (u *upgrade) replace(n *cmdtest.Node, binary string) {
	release := []string{"the last release", "this one"}[slices.Index(u.binaries, binary)]
	u.round(fmt.Sprintf("node %d goes to %s", n.Number, release), func() {
		n.Terminate(u.t)
		u.restart(n, binary)
	})
}

// restart starts a stopped node once the others have worked without it, and waits until the next
// may stop.
func (u *upgrade) restart(n *cmdtest.Node, binary string) {
	u.history.waitForMore(u.t, killCounters/2, "with one node of three stopped")
	n.Binary = binary
	n.Start(u.t)
	n.WaitServing(u.t)
	awaitShop(u.t, "the node is ready", func() bool {
		resp, err := http.Get("http://" + flagOf(n, "--http") + "/readyz")
		return err == nil && resp.Body.Close() == nil && resp.StatusCode == http.StatusOK
	})
	awaitStatus(u.t, ops.At(u.cl, n.Listen), func(s *ops.Status) bool { return s.Tolerates == 1 })
}

// round makes a change under load, with flows that wait across it. Then it runs the commands of
// both releases.
func (u *upgrade) round(what string, change func()) {
	u.t.Logf("round %d: %s", u.done.rounds, what)
	u.beginRound()
	u.runUnderLoad(change)
	u.endRound()

	for i, binary := range u.binaries {
		word := fmt.Sprint("word-", u.done.rounds, "-", i)
		u.run(binary, word, "secret", "put", "WORD", "--name", "shop")
		u.run(binary, "", "deploy", u.worker)
		for _, gateway := range u.gateways {
			u.awaitPage(gateway+"/", word)
		}

		u.run(binary, "", "status")
		u.run(binary, "", "backup", "now")
		got := u.run(binary, "", "call", "Ledger/0", "Count")
		if strings.TrimSpace(got) != fmt.Sprint(u.done.turns) {
			u.t.Errorf("call prints %q, want %d", got, u.done.turns)
		}
		if got := u.run(binary, "", "export", "Ledger/0"); !strings.Contains(got, `"Ledger/0"`) {
			u.t.Errorf("export prints %q", got)
		}
	}
	u.check()
}

type restorePoint struct {
	name string
	done progress
}

func (u *upgrade) createRestorePoint(binary string) restorePoint {
	return restorePoint{strings.TrimSpace(u.run(binary, "", "backup", "now")), u.done}
}

// checkRestore restores a single node, which must have all that was done.
func checkRestore(t *testing.T, binary string, done progress, source ...string) {
	t.Helper()
	data := filepath.Join(t.TempDir(), "restored")
	runBinary(t, binary, "", append([]string{"restore", "--data", data, "--yes"}, source...)...)

	nodes := cmdtest.StartNodesOf(t, binary, 1, append(upgradeFlags, "--data", data)...)
	s := openShop(t, nodes)
	s.done = done
	s.startGateway(binary)
	s.check()
	nodes[0].Terminate(t)
}
