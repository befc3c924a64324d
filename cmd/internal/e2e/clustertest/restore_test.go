package clustertest

import (
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store/restore"
	"github.com/ringfence/ringfence/transport/client"
)

// filesOf returns the contents of all files below a directory.
func filesOf(t *testing.T, dir string) map[string]string {
	t.Helper()
	all := map[string]string{}
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		b, err := os.ReadFile(path)
		all[path] = string(b)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// TestRestoreAfterLostMajority destroys two of three directories under load. The third gives a
// cluster whose nodes have the flags of before, and which survives the death of its first node.
func TestRestoreAfterLostMajority(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	const shards = 8
	nodes := cmdtest.StartNodes(t, 3, "--shards", fmt.Sprint(shards), "--timing", "slow")
	var dirs []string
	for _, n := range nodes {
		dirs = append(dirs, n.Args[2])
	}
	h := newHistory(t, nodes)
	h.waitForMore(t, 3*killCounters, "before the loss")
	into := filepath.Join(t.TempDir(), "new")
	cmdtest.Run(t, "restore", "--data", into, "--survivors", dirs[2]).Want(t, 1, "in use")
	for _, n := range nodes {
		n.Kill(t)
	}
	h.cl.Close()
	h.end()

	restored := func(dir string, want restore.State, survivors ...string) {
		var r restore.Report
		cmdtest.Run(t, "restore", "--json", "--data", dir, "--survivors",
			strings.Join(survivors, ",")).Decode(t, &r)
		if n, _ := r.In(want); n != shards {
			t.Fatalf("from %d survivors, want all shards %q: %+v", len(survivors), want, r.Shards)
		}
	}
	counters := func(n *cmdtest.Node) map[string]int64 {
		cl, err := client.Dial(t.Context(), []string{n.Listen}, nil)
		if err != nil {
			t.Fatal(err)
		}
		defer cl.Close()
		all := map[string]int64{}
		for key := range h.ops {
			all[key], err = actor.Call[int64](t.Context(), cl.Object("Counter", key), "Get", nil)
			if err != nil {
				t.Fatal(err)
			}
		}
		return all
	}

	// Any two have all acknowledged writes. --join names nobody who runs.
	restored(into, restore.Complete, dirs[1:]...)
	nodes[0].Args[2] = into
	nodes[0].Start(t)
	nodes[0].WaitServing(t)
	whole := counters(nodes[0])
	for key, final := range whole {
		if err := checkIncrements(h.ops[key], final); err != nil {
			t.Errorf("%s, in shard %d, which is complete: %v", key,
				ring.ShardOf("Counter", key, shards), err)
		}
	}
	nodes[0].Kill(t)

	for _, dir := range dirs[:2] {
		if err := os.RemoveAll(dir); err != nil {
			t.Fatal(err)
		}
	}
	before := filesOf(t, dirs[2])
	nodes[0].Args[2], nodes[2].Args[2] = dirs[0], filepath.Join(t.TempDir(), "new")
	restored(nodes[2].Args[2], restore.MayLack, dirs[2])
	if !maps.Equal(before, filesOf(t, dirs[2])) {
		t.Error("the restore has changed the survivor")
	}
	for _, n := range nodes { // the empty ones first: they must wait
		n.Start(t)
	}
	nodes[2].WaitServing(t)
	got, lost := counters(nodes[2]), int64(0)
	for key, v := range got {
		lost += whole[key] - v
		if v > int64(len(h.ops[key])) {
			t.Errorf("%s is %d after %d increments", key, v, len(h.ops[key]))
		}
	}
	t.Logf("one copy lacks %d of %d increments", lost,
		h.acknowledged())
	if lost >= h.acknowledged() {
		t.Error("nothing was restored")
	}
	cmdtest.Eventually(t, "tolerates 1", func() bool {
		var s ops.Status
		cmdtest.Run(t, "status", "--json", "--server", nodes[2].Listen).Decode(t, &s)
		return s.Tolerates == 1
	})
	nodes[2].Kill(t)
	if after := counters(nodes[0]); !maps.Equal(after, got) {
		t.Error("the counters have changed with the death of the first node")
	}
	nodes[2].Start(t)
	nodes[2].WaitServing(t)
	h = newHistory(t, nodes)
	h.waitForMore(t, killCounters, "in the new cluster")
	h.end()
	dirs = nil
	for _, n := range nodes {
		n.Kill(t)
		dirs = append(dirs, n.Args[2])
	}
	verify(t, 0, "--data", strings.Join(dirs, ","))
}

// A restored node is a cluster of its own, also if --join names the old one, which still runs.
func TestRestoreBesideTheOldCluster(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	bucket, into := t.TempDir(), filepath.Join(t.TempDir(), "new")
	old := cmdtest.StartNodes(t, 1, "--shards", "4", "--timing", "slow", "--backup", bucket)[0]
	call := func(n *cmdtest.Node, result any, args ...string) {
		t.Helper()
		cmdtest.Run(t, slices.Concat([]string{"call", "--server", n.Listen}, args)...).Decode(t,
			result)
	}
	var count int
	var grant struct{ Token int64 }
	call(old, &count, "Counter/c", "Increment", "5")
	moment := cmdtest.Run(t, "backup", "now", "--server", old.Listen)
	moment.Want(t, 0)
	call(old, &count, "Counter/c", "Increment", "1")
	cmdtest.Run(t, "backup", "now", "--server", old.Listen).Want(t, 0)
	var r restore.Report
	cmdtest.Run(t, "restore", "--json", "--data", into, "--from", bucket, "--shards", "3", "--at",
		moment.Stdout, "--replace=false").Decode(t, &r)
	cmdtest.Run(t, "node", "--data", into, "--shards", "4", "--listen", "127.0.0.1:0", "--http",
		"off").Want(t, 1, "restored with 3 shards")

	addrs, err := local.FreeAddrs(1)
	if err != nil {
		t.Fatal(err)
	}
	n := &cmdtest.Node{Number: 2, Listen: addrs[0].Listen, Err: cmdtest.NewOutput(),
		Args: []string{"node",
			"--data", into, "--listen", addrs[0].Listen, "--gossip", addrs[0].Gossip, "--http",
			"off",
			"--join", old.Args[slices.Index(old.Args, "--gossip")+1]}}
	for range 2 {
		n.Start(t)
		n.WaitServing(t)
		call(n, &count, "Counter/c", "Get")
		if count != 5 {
			t.Errorf("the counter is %d, want 5", count)
		}
		call(n, &grant, "Lock/l", "Acquire",
			`{"holder": "a", "millis": 86400000}`)
		if grant.Token !=
			r.Restored.UnixMicro() {
			t.Errorf("token %d after a restore at %v", grant.Token, r.Restored)
		}
		n.Kill(t)
	}
	call(old, &count, "Counter/c", "Get")
	if count != 6 {
		t.Errorf("the old cluster's counter is %d, want 6", count)
	}
}
