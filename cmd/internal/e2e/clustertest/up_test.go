package clustertest

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	"github.com/ringfence/ringfence/node"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/freeport"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store"
)

func alive(pid int) bool { return !errors.Is(syscall.Kill(pid, 0), syscall.ESRCH) }

// The commands that `up` prints work as printed, and so does a call through every node.
func TestUpPrintsWhatWorks(t *testing.T) {
	c := sharedCluster.get(t)
	if len(c.pids) != 3 || len(c.calls) != 4 {
		t.Fatalf("want three nodes and four lines to try:\n%s", c.Out)
	}
	_, console, found := strings.Cut(c.Out.String(), "Console: ")
	if !found || !strings.Contains(get(t, strings.Fields(console)[0]), "<title>") {
		t.Errorf("no address leads to the console:\n%s", c.Out)
	}
	for _, line := range c.calls {
		f := strings.Fields(line)
		if f[0] == "curl" {
			if status, body := post(t, "http://"+f[3], f[2]); status != 200 || body == "" {
				t.Errorf("%s: %d %s", line, status, body)
			}
			continue
		}
		if i := slices.IndexFunc(f, func(s string) bool {
			return s == "call" || s == "status"
		}); i < 1 {
			t.Errorf("%q: no command in it", line)
		} else {
			cmdtest.Run(t, f[i:]...).Want(t, 0)
		}
	}
	var got int64
	object := c.unused("Counter")
	for i, s := range c.servers {
		cmdtest.Run(t, "call", object, "Increment", "1", "--server", s).Decode(t, &got)
		if got != int64(i+1) {
			t.Errorf("through node %d: %d, want %d", i+1, got, i+1)
		}
	}
}

func TestFlagsAnywhereAndNegativeNumbers(t *testing.T) {
	c := sharedCluster.get(t)
	var got int64
	object := c.unused("Counter")
	for i, args := range [][]string{
		{"call", "--server", c.server(), object, "Increment", "-5"},
		{"call", object, "--server", c.server(), "Increment", "-5"},
		{"--log-level", "error", "call", object, "Increment", "-5", "--timeout=20s",
			"--server=" + c.server()},
	} {
		cmdtest.Run(t, args...).Decode(t, &got)
		if want := int64(-5 * (i + 1)); got != want {
			t.Errorf("%q: %d, want %d", args, got, want)
		}
	}
}

func TestCallErrors(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	c := sharedCluster.get(t)
	call := func(args ...string) cmdtest.Outcome {
		return cmdtest.Run(t, append([]string{"call", "--server", c.server()}, args...)...)
	}
	call("Nothing/a", "Get").Want(t, 1, "Nothing")
	call("Counter/a", "Explode").Want(t, 1, "Explode")
	call("Counter/a", "Increment", `"one"`).Want(t, 1, "Counter/a")
	call("Counter/a", "Increment", `{"by":1}`).Want(t, 1, "Counter/a")
	call("Counter/a", "Get", "1").Want(t, 1, "Counter/a")
	call("Stuck/a", "Wait", "--timeout", "3s").Want(t, 3, "Stuck/a")
}

// Invalid calls are refused with a reason: by the command if it needs no node for that (2),
// otherwise by the owner (1). The object does not change.
func TestCallBadInput(t *testing.T) {
	slowtest.Only(t)
	c := sharedCluster.get(t)
	object := c.unused("Counter")
	call := func(args ...string) cmdtest.Outcome {
		return cmdtest.Run(t, append([]string{"call", "--server", c.server()}, args...)...)
	}
	call(object, "Increment", "7").Want(t, 0)
	for _, r := range []struct {
		code int
		text string
		args []string
	}{
		{2, "the key is empty: want 1 to 1024 bytes", []string{"Counter/", "Get"}},
		{2, "want a letter", []string{"/x", "Get"}},
		{2, "want a letter", []string{"Coun ter/x", "Get"}},
		{2, "want CLASS/KEY", []string{"Counter", "Get"}},
		{2, "the key has 100000 bytes: want at most 1024",
			[]string{"Counter/" + strings.Repeat("k", 100_000), "Get"}},
		{2, "the key is not UTF-8", []string{"Counter/\xff\xfe", "Get"}},
		{2, "is not JSON", []string{object, "Increment", "{bad"}},
		{2, "is empty", []string{object, "Increment", ""}},
		{1, "want a name of 1 to 128 bytes", []string{object, ""}},
		{1, "want a name of 1 to 128 bytes", []string{object, strings.Repeat("m", 100_000)}},
		{1, "is not UTF-8", []string{object, "\xff"}},
		{1, "none was sent", []string{object, "Increment"}},
		{1, "takes no argument", []string{object, "Get", "1"}},
		{1, "cannot read its argument of type int64", []string{object, "Increment", "1.5"}},
		{1, "cannot read its argument of type int64",
			[]string{object, "Increment", "9223372036854775808"}},
		{1, "cannot read its argument of type int64", []string{object, "Increment", "[1]"}},
		{1, "is more than the counter can hold",
			[]string{object, "Increment", "9223372036854775807"}},
	} {
		o := call(r.args...)
		o.Line = fmt.Sprintf("%.100s", o.Line)
		o.Want(t, r.code, r.text)
		if len(o.Stderr) > 1000 {
			t.Errorf("%s: %d bytes on stderr", o.Line, len(o.Stderr))
		}
	}
	var n int64
	call(object, "Get").Decode(t, &n)
	if n != 7 {
		t.Errorf("the counter is %d", n)
	}
}

func TestStatusAndWhere(t *testing.T) {
	c := sharedCluster.get(t)
	var s ops.Status
	cmdtest.Eventually(t, "the nodes own 24 shards and tolerate a failure", func() bool {
		cmdtest.Run(t, "status", "--json", "--server", c.servers[1]).Decode(t, &s)
		owned := 0
		for _, n := range s.Nodes {
			owned += n.Owned
		}
		return owned == 24 && s.Tolerates == 1
	})
	if len(s.Nodes) != 3 || s.Shards != 24 || s.Epoch == 0 || len(s.Cluster) != 32 {
		t.Errorf("status %+v", s)
	}
	for _, n := range s.Nodes {
		if n.State != "up" || !slices.Contains(c.servers, n.Addr) || n.Version != node.Version {
			t.Errorf("node %+v", n)
		}
	}
	var w ops.Where
	cmdtest.Run(t, "where", "Counter/hello", "--json", "--server", c.servers[2]).Decode(t, &w)
	if w.Object != "Counter/hello" || w.Shard >= 24 || w.Token == 0 || w.Epoch == 0 ||
		len(w.Replicas) != 3 {
		t.Errorf("where %+v", w)
	}
	if !slices.Contains(w.Replicas, w.Owner) {
		t.Errorf("the owner %v is none of the replicas %v", w.Owner, w.Replicas)
	}
	table := cmdtest.Run(t, "status", "--server", c.server())
	for _, text := range append([]string{s.Cluster, "ADDR", "OWNED"}, c.servers...) {
		if !strings.Contains(table.Stdout, text) {
			t.Errorf("the table lacks %q:\n%s", text, table.Stdout)
		}
	}
	if o := cmdtest.Run(t, "where", "Counter/hello", "--server",
		c.server()); !strings.Contains(o.Stdout, "owner") ||
		!strings.Contains(o.Stdout, w.Owner.Addr) {
		t.Errorf("where prints\n%s", o.Stdout)
	}
}

// Random bytes on every port: the nodes go on running, and log no worse than a warning.
func TestGarbageOnEveryPort(t *testing.T) {
	c := sharedCluster.get(t)
	junk := make([]byte, 64<<10)
	rand.Read(junk)
	frames := [][]byte{
		junk,
		[]byte("GET / HTTP/1.1\r\nHost: x\r\n\r\n"),
		bytes.Repeat([]byte{0xff}, 4096),
		bytes.Repeat([]byte{0}, 4096),
		{0xdd, 0x7f, 0xff, 0xff, 0xff},
	}
	for _, addr := range slices.Concat(c.servers, c.gossip) {
		for _, f := range frames {
			send(t, "tcp", addr, f)
			send(t, "udp", addr, f[:min(len(f), 1400)])
		}
	}
	for i, s := range c.servers {
		cmdtest.Run(t, "call", "Counter/after-garbage", "Increment", "1", "--server", s).Want(t, 0)
		if !alive(c.pids[i]) {
			t.Errorf("node %d is gone; stderr:\n%s", i+1, c.err)
		}
	}
	if strings.Contains(c.err.String(), "panic") {
		t.Errorf("stderr:\n%s", c.err)
	}
}

func send(t *testing.T, network, addr string, b []byte) {
	t.Helper()
	conn, err := net.DialTimeout(network, addr, 5*time.Second)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(time.Second))
	_, _ = conn.Write(b) // the node may close the connection at any time
}

// `up` reports a node that was killed, and the others go on. Ctrl-C then ends all of them and
// removes the temporary directory.
func TestUpOutlivesANode(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	c, err := startUp()
	if err != nil {
		t.Fatal(err)
	}
	cmdtest.Run(t, "call", "Counter/x", "Increment", "1", "--server", c.server()).Want(t, 0)
	if err := syscall.Kill(c.pids[1], syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	deadline := time.After(30 * time.Second)
	if !c.err.Wait(deadline, c.Ended, fmt.Sprintf("node 2 (pid %d) ended", c.pids[1])) {
		t.Errorf("up did not say that node 2 ended:\n%s", c.err)
	}
	for i := range 10 {
		var n int64
		cmdtest.Run(t, "call", "Counter/x", "Increment", "1", "--server", c.server()).Decode(t, &n)
		if n != int64(i+2) {
			t.Errorf("after the loss of a node: %d, want %d", n, i+2)
		}
	}
	if err := c.stop(); err != nil {
		t.Error(err)
	}
	for _, pid := range c.pids {
		if alive(pid) {
			t.Errorf("process %d is still there", pid)
		}
	}
	if _, err := os.Stat(c.dir); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("directory %s is still there: %v", c.dir, err)
	}
}

// With --data the cluster keeps its data, even if all its processes are killed at once.
func TestUpKeepsData(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	dir, port := t.TempDir(), strconv.Itoa(freeBase(t, 3))
	var n int64
	for want := int64(1); want <= 3; want++ {
		c, err := startUp("--data", dir, "--base-port", port)
		if err != nil {
			t.Fatal(err)
		}
		cmdtest.Run(t, "call", "Counter/kept", "Increment", "1", "--server", c.server()).Decode(t,
			&n)
		if n != want {
			t.Errorf("start %d: %d, want %d", want, n, want)
		}
		if want == 3 {
			if err := c.stop(); err != nil {
				t.Error(err)
			}
			break
		}
		if err := c.Cmd.Process.Kill(); err != nil {
			t.Fatal(err)
		}
		<-c.Ended
		cmdtest.Eventually(
			t, "the nodes end with the process that started them",
			func() bool { return !slices.ContainsFunc(c.pids, alive) },
		)
	}
	cmdtest.Run(
		t, "up", "--base-port", "0", "--data", dir, "--nodes", "2",
	).Want(t, 1, "holds a cluster of 3 nodes", "--nodes 3")
}

// freeBase returns a --base-port from which the ports of n nodes are free.
func freeBase(t *testing.T, n int) int {
	t.Helper()
	base, err := freeport.Run(n * local.PortStep)
	if err != nil {
		t.Fatal(err)
	}
	return base
}

// TestUpTiming: the nodes get the timing that `up` was given.
func TestUpTiming(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	cmdtest.Run(t, "up", "--timing", "never").Want(t, 2, "--timing never", "lan or slow")
	dir := t.TempDir()
	c, err := startUp("--nodes", "1", "--data", dir, "--timing", "slow")
	if err != nil {
		t.Fatal(err)
	}
	if err := c.stop(); err != nil {
		t.Fatal(err)
	}
	e, err := store.Open(c.dir, store.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer e.Close()
	if got := e.Identity().Timing; got != "slow" {
		t.Errorf("the cluster has formed with the timing %q", got)
	}
}

func TestUpPortInUse(t *testing.T) {
	addrs, err := local.FreeAddrs(1)
	if err != nil {
		t.Fatal(err)
	}
	_, port, _ := net.SplitHostPort(addrs[0].Listen)
	l, err := net.Listen("tcp", addrs[0].Listen)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	cmdtest.Run(
		t, "up", "--nodes", "1", "--base-port", port,
	).Want(t, 1, addrs[0].Listen, "node 1", "--base-port", "in use")
}

func TestNodeErrors(t *testing.T) {
	c := sharedCluster.get(t)
	free, err := local.FreeAddrs(1)
	if err != nil {
		t.Fatal(err)
	}
	node := func(args ...string) cmdtest.Outcome {
		return cmdtest.Run(
			t,
			append([]string{"node", "--listen", free[0].Listen, "--gossip", free[0].Gossip},
				args...)...)
	}
	empty := t.TempDir()
	node("--data", empty, "--shards", "0").Want(t, 1, "--shards 0", "want 1 to")
	node("--data", empty, "--replicas", "99").Want(t, 1, "--replicas 99")
	node("--data", empty, "--lease", "hope").Want(t, 1, "--lease hope")
	node("--data", empty, "--timing", "never").Want(t, 1, "--timing never")
	node("--data", empty, "--join", "nowhere").Want(t, 1, "--join", "HOST:PORT")
	node("--data", c.dir).Want(t, 1, c.dir)
	cmdtest.Run(
		t, "node", "--data", empty, "--listen", c.servers[0], "--gossip", free[0].Gossip,
	).Want(t, 1, c.servers[0], "--listen", "in use")
	file := filepath.Join(empty, "file")
	if err := os.WriteFile(file, []byte("x"), 0o600); err != nil {
		t.Fatal(err)
	}
	node("--data", file).Want(t, 1, file)
}

// TestUpCleansUp: when its terminal closes, up ends as with Ctrl-C, and nothing of a temporary
// cluster stays.
func TestUpCleansUp(t *testing.T) {
	slowtest.Only(t)
	if signal.Ignored(syscall.SIGHUP) {
		// Under nohup, up would inherit that. A child does not inherit a handler.
		signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP)
		defer signal.Ignore(syscall.SIGHUP)
	}
	dir := t.TempDir()
	t.Setenv("TMPDIR", dir)
	c, err := startUp("--nodes", "1")
	if err != nil {
		t.Fatal(err)
	}
	defer c.cancel()
	if !strings.HasPrefix(c.dir, dir) {
		t.Fatalf("the cluster's directory is %s", c.dir)
	}
	if err := c.Cmd.Process.Signal(syscall.SIGHUP); err != nil {
		t.Fatal(err)
	}
	<-c.Ended
	left, err := os.ReadDir(dir)
	if err != nil || len(left) > 0 || !c.Cmd.ProcessState.Success() {
		t.Errorf("%v stay in %s; %v, exit %v\n%s", left, dir, err, c.Cmd.ProcessState, c.err)
	}
}
