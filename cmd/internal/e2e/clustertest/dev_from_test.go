package clustertest

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store"
	"github.com/ringfence/ringfence/store/shard"
	"github.com/ringfence/ringfence/transport/client"
)

// diary is an object that does all that objects can do to their storage.
type diary struct{ s *actor.State }

func newDiary(_ context.Context, s *actor.State) (*diary, error) { return &diary{s}, nil }

// Write adds a line and returns all.
func (d *diary) Write(ctx context.Context, line string) ([]string, error) {
	lines, err := d.Read(ctx)
	lines = append(lines, line)
	if err != nil {
		return nil, err
	}
	return lines, d.s.Storage().Put(ctx, "lines", lines)
}

func (d *diary) Read(ctx context.Context) ([]string, error) {
	lines, _, err := actor.Get[[]string](ctx, d.s.Storage(), "lines")
	return lines, err
}

func (d *diary) Burn(ctx context.Context) error { return d.s.Storage().DeleteAll(ctx) }

// Remind writes a line after so many milliseconds.
func (d *diary) Remind(ctx context.Context, ms int) error {
	return d.s.Storage().SetAlarm(ctx, time.Now().Add(time.Duration(ms)*time.Millisecond))
}

func (d *diary) Alarm(ctx context.Context, _ actor.AlarmInfo) error {
	_, err := d.Write(ctx, "alarm")
	return err
}

// Count increments a counter.
func (d *diary) Count(ctx context.Context, key string) (n int64, err error) {
	err = d.s.Object("Counter", key).Call(ctx, "Increment", 1, &n)
	return n, err
}

// Crash ends the process.
func (d *diary) Crash(context.Context) error {
	os.Exit(7)
	return nil
}

// copies stops the nodes when all their copies have everything, and returns what each copy has
// stored. Objects of the class Counter are left out: other load runs on them.
func copies(t *testing.T, nodes []*cmdtest.Node) []map[string]string {
	t.Helper()
	var servers []string
	for _, n := range nodes {
		servers = append(servers, n.Listen)
	}
	cmdtest.Eventually(t, "the copies have everything", func() bool {
		v := verify(t, 0, "--server", strings.Join(servers, ","))
		return !strings.Contains(strings.Join(v.Unchecked, "\n"), "at one index")
	})
	for _, n := range nodes {
		n.Terminate(t)
	}
	var all []map[string]string
	for i, n := range nodes {
		e, err := store.OpenReadOnly(n.Args[2], store.Options{})
		if err != nil {
			t.Fatal(err)
		}
		found := map[string]string{}
		for s := range ring.ShardID(e.Identity().Shards) {
			err := e.StateReader(s.Group()).Scan(nil, nil, false, func(k, v []byte) bool {
				// The load changes counters, and each shard notes the restart of all nodes.
				class, _, _, _ := shard.ParseObject(k)
				if string(class) != "Counter" && !strings.Contains(string(k), "/inquiry\x00") {
					found[fmt.Sprint(s, " ", shard.DescribeKey(k), " ", string(k))] = string(v)
				}
				return true
			})
			if err != nil {
				t.Fatal(err)
			}
		}
		if err := e.Close(); err != nil {
			t.Fatal(err)
		}
		if all := fmt.Sprint(found); !strings.Contains(all, "Diary/a") {
			t.Fatalf("node %d lacks what the test has stored: %s", i+1, all)
		}
		all = append(all, found)
	}
	return all
}

// TestDevFromChangesNothing: after a session that did all that objects can do, and crashed, every
// copy in the cluster is what it was, byte for byte. Other objects were in use meanwhile.
func TestDevFromChangesNothing(t *testing.T) {
	t.Parallel()
	nodes := cmdtest.StartNodes(t, 3, "--timing", "slow")
	server := nodes[0].Listen + "," + nodes[1].Listen
	inCluster := func(args ...string) cmdtest.Outcome {
		return cmdtest.Run(t, append([]string{"call", "--server", server}, args...)...)
	}
	for _, key := range []string{"a", "b", "c"} {
		inCluster("Diary/"+key, "Write", `"real"`, "--idempotency-key", "first").Want(t, 0)
		inCluster("Diary/"+key, "Remind", "3600000").Want(t, 0)
	}
	before := copies(t, nodes)
	for _, n := range nodes {
		n.Start(t)
	}
	for _, n := range nodes {
		n.WaitServing(t)
	}
	stopLoad := load(t, nodes[0].Listen)

	dir := t.TempDir()
	d := startDev(t, dir, "--from", server)
	lines := func(want string, args ...string) {
		t.Helper()
		if o := d.call(args...); o.Code != 0 || strings.TrimSpace(o.Stdout) != want {
			t.Errorf("%q: got %s%s, want %s", args, o.Stdout, o.Stderr, want)
		}
	}
	lines(`["real"]`, "Diary/a", "Write", `"real"`, "--idempotency-key", "first")
	lines(`["real","draft"]`, "Diary/a", "Write", `"draft"`)
	d.call("Diary/a", "Remind", "1").Want(t, 0)
	d.wait("(alarm)")
	lines(`["real","draft","alarm"]`, "Diary/a", "Read")
	d.call("Diary/b", "Burn").Want(t, 0)
	lines(`["new"]`, "Diary/b", "Write", `"new"`)
	lines(`["new"]`, "Diary/nobody", "Write", `"new"`)
	d.call("Diary/c", "Crash", "--timeout", "20s").Want(t, 3)
	if t.Failed() {
		return // the session may not end
	}
	<-d.Ended
	if _, err := os.Stat(filepath.Join(dir, ".ringfence",
		"ringfence-session")); !os.IsNotExist(err) {
		t.Errorf("the session's data is still there: %v", err)
	}

	if n := stopLoad(); n == 0 {
		t.Error("no other load ran")
	}
	for i, after := range copies(t, nodes) {
		for k, v := range before[i] {
			if got, ok := after[k]; !ok || got != v {
				t.Errorf("node %d: %q was %q, and is %q", i+1, k, v, got)
			}
		}
		for k := range after {
			if _, ok := before[i][k]; !ok {
				t.Errorf("node %d: %q is new", i+1, k)
			}
		}
	}
}

// load increments counters until the function that it returns is called, which tells how many.
func load(t *testing.T, server string) (stop func() int) {
	t.Helper()
	cl, err := client.Dial(t.Context(), []string{server}, nil)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	done, n := make(chan struct{}), 0
	go func() {
		defer close(done)
		pause := time.NewTicker(5 * time.Millisecond)
		defer pause.Stop()
		for ; ctx.Err() == nil; <-pause.C {
			if cl.Object("Counter", fmt.Sprint("load-", n%10)).Call(ctx, "Increment", 1,
				nil) == nil {
				n++
			}
		}
	}()
	return sync.OnceValue(func() int {
		cancel()
		<-done
		cl.Close()
		return n
	})
}

// TestDevLive: calls of a live class take effect in the cluster, whoever makes them, and nothing
// else does.
func TestDevLive(t *testing.T) {
	slowtest.Only(t)
	c := sharedCluster.get(t)
	counter, own := c.unused("Counter"), c.unused("Diary")
	_, key, _ := strings.Cut(counter, "/")
	d := startDev(t, t.TempDir(), "--from", c.server(), "--live", "Counter", "--yes")
	if !strings.Contains(d.Out.String(), "Warning: calls of Counter go to cluster ") {
		t.Errorf("no warning:\n%s", d.Out)
	}
	var n int64
	d.call(counter, "Increment", "5").Decode(t, &n)
	if n != 5 {
		t.Errorf("from outside: %d, want 5", n)
	}
	d.call(own, "Count", string(must(json.Marshal(key)))).Decode(t, &n)
	if n != 6 {
		t.Errorf("from an object: %d, want 6", n)
	}
	d.call(own, "Write", `"draft"`).Want(t, 0)
	cmdtest.Run(t, "call", counter, "Get", "--server", c.server()).Decode(t, &n)
	if n != 6 {
		t.Errorf("the cluster's counter is %d, want 6", n)
	}
	if o := cmdtest.Run(t, "call", own, "Read", "--server",
		c.server()); strings.Contains(o.Stdout, "draft") {
		t.Errorf("the cluster has what was written in the session: %s", o.Stdout)
	}
	d.call("Nowhere/x", "Get").Want(t, 1, `no class "Nowhere"`, "--live Nowhere")
	d.stop()
}

func must(b []byte, err error) []byte {
	if err != nil {
		panic(err)
	}
	return b
}

func TestDevFromErrors(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	c := sharedCluster.get(t)
	closed, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	closed.Close()
	dev := func(args ...string) cmdtest.Outcome {
		return cmdtest.Run(t, append([]string{"dev", "--data", t.TempDir(), "--base-port", "0"},
			args...)...)
	}
	dev("--live", "Counter").Want(t, 2, "need --from")
	dev("--from", "nowhere").Want(t, 2, "--from", "HOST:PORT")
	dev("--from", closed.Addr().String()).Want(t, 1, "--from", closed.Addr().String(), "refused")
	dev("--from", c.server(), "--live", "Nowhere", "--yes").Want(t, 1, "--live Nowhere",
		"no node of cluster")
	o := dev("--from", c.server(), "--live", "Counter")
	if o.Code != 2 || !strings.Contains(o.Stderr, "calls of Counter go to cluster") ||
		!strings.Contains(o.Stderr, "pass --yes") {
		t.Errorf("without a terminal: code %d, %s", o.Code, o.Stderr)
	}
}

// TestDevFromEncrypted: the certificates are for the cluster, and not for the session.
func TestDevFromEncrypted(t *testing.T) {
	slowtest.Only(t)
	c, err := startUp("--tls")
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := c.stop(); err != nil {
			t.Error(err)
		}
	}()
	_, tls, _ := strings.Cut(c.calls[0], "--tls ")
	cmdtest.Run(t, "call", "Diary/a", "Write", `"real"`, "--server", c.server(), "--tls",
		tls).Want(t, 0)
	t.Setenv(shell.TLSEnv, tls)
	d := startDev(t, t.TempDir(), "--from", c.server())
	cmdtest.Unsetenv(t, shell.TLSEnv)
	if o := d.call("Diary/a", "Read"); strings.TrimSpace(o.Stdout) != `["real"]` {
		t.Errorf("got %s%s", o.Stdout, o.Stderr)
	}
	d.stop()
}
