package clustertest

import (
	"slices"
	"testing"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/local"
	"github.com/ringfence/ringfence/node/ops"
)

// nameFlag is the last argument of a named node.
const nameFlag = "--cluster-name=shop"

func TestUpgradeAddsANameByRestarts(t *testing.T) {
	t.Parallel()
	runUpgrades(t, sinceRelease(release050), func(t *testing.T, rev string) {
		older := buildRevision(t, rev)
		nodes := cmdtest.StartNodesOf(t, older, 3, "--timing", "slow", "--shards", "8")
		h := newHistory(t, nodes)

		for i, n := range nodes {
			n.Terminate(t)
			n.Binary, n.Args = "", append(n.Args, nameFlag)
			n.Start(t)
			h.awaitNamed(t, n, 3, i+1)
		}

		h.rollBackNamed(t, nodes, rev)
		h.finish(t)
	})
}

func TestUpgradeAddsANameByNewMachines(t *testing.T) {
	t.Parallel()
	runUpgrades(t, sinceRelease(release050), func(t *testing.T, rev string) {
		older := buildRevision(t, rev)
		nodes := cmdtest.StartNodesOf(t, older, 3, "--timing", "slow", "--shards", "8")
		h := newHistory(t, nodes)

		for i, old := range nodes {
			n := newNamedNode(t, old.Args[slices.Index(old.Args, "--gossip")+1])
			n.Start(t)
			s := h.awaitNamed(t, n, 4, i+1)

			at := slices.IndexFunc(s.Nodes, func(m ops.NodeStatus) bool { return m.Addr == old.Listen })
			cmdtest.Eventually(t, "the old node may leave", func() bool {
				return ops.At(h.cl, n.Listen).Leave(t.Context(), s.Nodes[at].ID) == nil
			})
			h.awaitNamed(t, n, 3, i+1)
			nodes[i] = n
		}

		h.rollBackNamed(t, nodes, rev)
		h.finish(t)
	})
}

// The founders have stored a proposal with the name, which the older version must read.
func TestUpgradeIsUndoneInAClusterFormedWithAName(t *testing.T) {
	t.Parallel()
	runUpgrades(t, sinceRelease(release050), func(t *testing.T, rev string) {
		nodes := cmdtest.StartNodes(t, 3, "--timing", "slow", "--shards", "8", nameFlag)
		h := newHistory(t, nodes)

		h.rollBackNamed(t, nodes, rev)
		h.finish(t)
	})
}

func TestUpgradedNodeIgnoresAnOlderClusterThatDialsIt(t *testing.T) {
	t.Parallel()
	runUpgrades(t, sinceRelease(release050), func(t *testing.T, rev string) {
		old := cmdtest.StartNodesOf(t, buildRevision(t, rev), 3, "--timing", "slow", "--shards", "8")
		n := old[2]
		n.Terminate(t)

		address := n.Args[slices.Index(n.Args, "--gossip")+1]
		n.Binary = ""
		n.Args = []string{"node", "--data", t.TempDir(), "--listen", n.Listen, "--gossip", address,
			"--http=off", "--join", address, "--bootstrap-expect=3", "--timing=slow", "--shards=8",
			"--log-level=debug", nameFlag}
		n.Start(t)
		if !n.Err.Wait(time.After(2*time.Minute), n.Ended, "has another --cluster-name") {
			t.Fatalf("the node has refused nobody:\n%s", n.Err)
		}

		nodes := []*cmdtest.Node{n, newNamedNode(t, address), newNamedNode(t, address)}
		nodes[1].Start(t)
		nodes[2].Start(t)
		n.WaitServing(t)
		h := newHistory(t, nodes)
		h.awaitNamed(t, n, 3, 3)
		h.finish(t)
	})
}

// newNamedNode returns a node of this version, with the flags of a deployment file.
func newNamedNode(t *testing.T, seed string) *cmdtest.Node {
	t.Helper()
	addrs, err := local.FreeAddrs(1)
	if err != nil {
		t.Fatal(err)
	}

	a := addrs[0]
	return &cmdtest.Node{Listen: a.Listen, Err: cmdtest.NewOutput(), Args: []string{"node",
		"--data", t.TempDir(), "--listen", a.Listen, "--gossip", a.Gossip, "--http", a.HTTP,
		"--join", seed, "--bootstrap-expect=3", "--timing=slow", "--shards=8", nameFlag}}
}

// awaitNamed waits until n reports a stable cluster with so many members, and so many named ones.
func (h *history) awaitNamed(t *testing.T, n *cmdtest.Node, members, named int) (last *ops.Status) {
	t.Helper()
	n.WaitServing(t)
	awaitStatus(t, ops.At(h.cl, n.Listen), func(s *ops.Status) bool {
		last = s
		count := 0
		for _, m := range s.Nodes {
			if m.State != "up" {
				return false
			}
			if m.ClusterName == "shop" {
				count++
			}
		}
		return len(s.Nodes) == members && s.Tolerates == 1 && len(s.Moves) == 0 &&
			count == named && (s.ClusterName == "shop") == (named > 0)
	})
	h.waitForMore(t, killCounters, "after a node has changed")
	return last
}

// rollBackNamed restarts the nodes on a revision, without the flag if that has no names.
func (h *history) rollBackNamed(t *testing.T, nodes []*cmdtest.Node, rev string) {
	t.Helper()
	for _, n := range nodes {
		n.Terminate(t)
		n.Binary = buildRevision(t, rev)
		named := len(nodes)
		if beforeRelease(release060)(t, rev) {
			n.Args = n.Args[:len(n.Args)-1]
			named = 0
		}

		n.Start(t)
		h.awaitNamed(t, n, len(nodes), named)
	}
}
