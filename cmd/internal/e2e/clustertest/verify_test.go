package clustertest

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store"
	"github.com/ringfence/ringfence/store/shard"
)

// verify runs the command and decodes its result, good or bad.
func verify(t *testing.T, code int, args ...string) *ops.Verification {
	t.Helper()
	o := cmdtest.Run(t, append([]string{"verify", "--json"}, args...)...)
	if o.Code != code {
		t.Fatalf("%s: exit code %d, want %d\n%s%s", o.Line, o.Code, code, o.Stdout,
			o.Stderr)
	}
	v := new(ops.Verification)
	o.Code, o.Stderr = 0, ""
	o.Decode(t, v)
	if v.OK != (code == 0) || v.OK != (len(v.Violations) == 0) || len(v.Groups) == 0 {
		t.Fatalf("%s: %+v", o.Line, v)
	}
	return v
}

// damage changes a node's directory through the store's own API.
func damage(t *testing.T, dir string, f func(e *store.Engine, b *store.Batch)) {
	t.Helper()
	e, err := store.Open(dir, store.Options{})
	if err != nil {
		t.Fatal(err)
	}
	b := e.NewBatch()
	f(e, b)
	if err := b.Commit(true); err != nil {
		t.Fatal(err)
	}
	_ = b.Close()
	if err := e.Close(); err != nil {
		t.Fatal(err)
	}
}

func copyDir(t *testing.T, dir string) string {
	t.Helper()
	to := filepath.Join(t.TempDir(), filepath.Base(dir))
	if err := os.CopyFS(to, os.DirFS(dir)); err != nil {
		t.Fatal(err)
	}
	return to
}

// A cluster is killed while it works and then verified, both running and stopped. The command finds
// a copy with a changed value, and a running node whose record differs from the others'.
func TestVerify(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	nodes := cmdtest.StartNodes(t, 3)
	var dirs, servers []string
	for _, n := range nodes {
		dirs, servers = append(dirs, n.Args[2]), append(servers, n.Listen)
	}
	server := strings.Join(servers, ",")
	call := func(n int) {
		t.Helper()
		for i := range n {
			cmdtest.Run(t, "call", fmt.Sprintf("Counter/c%d", i%4), "Increment", "1", "--server",
				server).Want(t, 0)
		}
	}
	call(4)
	nodes[0].Kill(t)
	call(4)
	v := verify(t, 0, "--server", server)
	if len(v.Unchecked) == 0 || !strings.Contains(strings.Join(v.Unchecked, "\n"),
		nodes[0].Listen) {
		t.Errorf("a node is dead, and that is not said: %q", v.Unchecked)
	}
	nodes[0].Start(t)
	nodes[0].WaitServing(t)
	call(4)
	v = verify(t, 0, "--server", server)
	batches := uint64(0)
	for _, g := range v.Groups {
		batches += g.Batches
		if g.Copies != 3 || g.Expected != 3 {
			t.Errorf("%+v", g)
		}
	}
	if batches < 12 {
		t.Errorf("%d batches, and there were 12 calls", batches)
	}
	if o := cmdtest.Run(t, "verify", "--server", server); o.Code != 0 ||
		!strings.Contains(o.Stdout, "kept: in all that was checked") ||
		strings.Count(o.Stdout, "3/3") != len(v.Groups) {
		t.Errorf("%d\n%s%s", o.Code, o.Stdout, o.Stderr)
	}

	cmdtest.Run(t, "verify", "--data", dirs[0]).Want(t, 1, dirs[0], "in use", "--server")
	for _, n := range nodes {
		n.Kill(t)
	}
	data := strings.Join(dirs, ",")
	v = verify(t, 0, "--data", data)
	keys := uint64(0)
	for _, g := range v.Groups {
		keys += g.Keys
	}
	if keys == 0 || len(v.Groups) != ring.DefaultShards+1 || len(v.Nodes) != 3 {
		t.Errorf("%d keys in %d groups on %v", keys, len(v.Groups), v.Nodes)
	}
	if v = verify(t, 0, "--data", strings.Join(dirs[:2], ",")); !strings.Contains(
		strings.Join(v.Unchecked, "\n"), "was not given",
	) {
		t.Errorf("%q", v.Unchecked)
	}
	cmdtest.Run(t, "verify", "--data", dirs[0]+","+copyDir(t, dirs[0])).Want(t, 1, "one is a copy")

	// Change a value in a copy of a directory. A killed node replays its log at the next start,
	// which would restore the value. So the nodes stop cleanly here, when all copies have
	// everything.
	for _, n := range nodes {
		n.Start(t)
	}
	for _, n := range nodes {
		n.WaitServing(t)
	}
	for deadline := time.Now().Add(20 * time.Second); ; {
		v = verify(t, 0, "--server", server)
		if !strings.Contains(strings.Join(v.Unchecked, "\n"), "at one index") {
			break
		}
		if time.Now().After(deadline) {
			for _, n := range nodes {
				t.Logf("node %d:\n%s", n.Number, n.Err)
			}
			t.Fatalf("copies still differ in how far they are: %q", v.Unchecked)
		}
	}
	for _, n := range nodes {
		n.Terminate(t)
	}
	var bent string
	var damaged ring.ShardID
	bentDir := copyDir(t, dirs[1])
	damage(t, bentDir, func(e *store.Engine, b *store.Batch) {
		bent = e.Identity().Node.String()
		prefix := shard.ObjectPrefix("Counter", "c1")
		for s := range ring.ShardID(e.Identity().Shards) {
			err := e.StateReader(
				s.Group(),
			).Scan(
				prefix,
				shard.PrefixEnd(prefix),
				false,
				func(key, value []byte) bool {
					damaged = s
					b.ApplyWrites(
						s.Group(),
						[]shard.Write{
							{Key: append([]byte(nil), key...),
								Value: append(append([]byte(nil), value...), 1)},
						},
					)
					return true
				},
			)
			if err != nil {
				t.Fatal(err)
			}
		}
	})
	v = verify(t, 1, "--data", strings.Join([]string{dirs[0], bentDir, dirs[2]}, ","))
	if text := strings.Join(v.Violations, "\n"); len(v.Violations) != 1 ||
		!strings.Contains(text, bent) ||
		!strings.Contains(text, "Counter/c1") ||
		!strings.HasPrefix(text, fmt.Sprintf("shard-%d: ", damaged)) {
		t.Errorf("%q", v.Violations)
	}
	if o := cmdtest.Run(t, "verify", "--data", strings.Join([]string{dirs[0], bentDir, dirs[2]},
		",")); o.Code != 1 ||
		!strings.Contains(o.Stdout, "1 VIOLATIONS") ||
		!strings.Contains(o.Stderr, "the guarantee was not kept") {
		t.Errorf("%d\n%s%s", o.Code, o.Stdout, o.Stderr)
	}

	// The record of a running node says that something else took effect than the others' records
	// do.
	g := damaged.Group()
	damage(t, dirs[2], func(e *store.Engine, b *store.Batch) {
		head, ok, err := e.HistoryHead(g)
		if err != nil || !ok {
			t.Fatal(ok, err)
		}
		head.Now.Hash++
		head.Tenure.At.Hash++
		b.SetHistory(g, &shard.HistoryChange{Head: head})
	})
	for _, n := range nodes {
		n.Start(t)
	}
	for _, n := range nodes {
		n.WaitServing(t)
	}
	call(4)
	v = verify(t, 1, "--server", server)
	if text := strings.Join(v.Violations, "\n"); !strings.Contains(text, g.String()+": ") ||
		!strings.Contains(text, "differ in what took effect") {
		t.Errorf("%q", v.Violations)
	}
}
