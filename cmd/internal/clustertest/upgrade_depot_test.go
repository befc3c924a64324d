package clustertest

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/cmd/internal/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/local"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/transport/client"
)

// TestUpgradeKeepsWorkRunning upgrades a cluster with a Worker, messages, flows and a backup node
// by node, and rolls it back. Each restart meets waiting flows and messages in flight. Each mix of
// versions takes a deployment and creates a restore point. Both versions restore the backup.
func TestUpgradeKeepsWorkRunning(t *testing.T) {
	t.Parallel()
	runUpgrades(t, sinceRelease(release020), testUpgradeKeepsWorkRunning)
}

func testUpgradeKeepsWorkRunning(t *testing.T, rev string) {
	source := filepath.Join(checkout(t), ".ci", "compat", "depot")
	main, worker := filepath.Join(source, "main.go"), filepath.Join(source, "worker")
	older, newer := buildMain(t, unpackRevision(t, rev), main), buildMain(t, checkout(t), main)
	backup := t.TempDir()
	nodes := cmdtest.StartNodesOf(t, older, 3, "--shards", "6", "--timing", "slow", "--workers",
		"--backup", backup)
	d := dialDepot(t, nodes)
	d.runCommand(older, "", "deploy", worker)
	d.call("Box", "kept", "fill", "kept", nil)
	gateways := []string{d.startGateway(older), d.startGateway(newer)}
	for _, gateway := range gateways {
		awaitPageText(t, gateway+"/env", "a text module")
	}

	var points []string
	for round, binary := range []string{newer, newer, newer, older, older, older} {
		d.startFlows(round)
		n := nodes[round%len(nodes)]
		d.runUnderLoad(round, func() {
			n.Terminate(t)
			n.Binary = binary
			n.Start(t)
			n.WaitServing(t)
			awaitStatus(t, ops.At(d.cl, n.Listen),
				func(s *ops.Status) bool { return s.Tolerates == 1 })
		})
		command, secret := []string{newer, older}[round%2], fmt.Sprint("secret-", round)
		d.runCommand(command, secret, "secret", "put", "WORD", "--name", "depot")
		d.runCommand(command, "", "deploy", worker)
		for _, gateway := range gateways {
			awaitPageText(t, gateway+"/env", secret)
		}
		other := []string{older, newer}[round%2] // the version that will restore it
		points = append(points, strings.TrimSpace(d.runCommand(other, "", "backup", "now")))
		d.finishFlows(round)
		d.checkBox()
	}
	for _, n := range nodes {
		n.Kill(t)
	}

	// Two versions wrote the restore point of round 1, and only the newer one that of round 2.
	for round, binary := range map[int]string{1: newer, 2: older} {
		runBinary(t, binary, "", "backup", "verify", backup)
		d := restoreDepot(t, binary, backup, points[round])
		d.finishFlows(round)
		d.checkBox()
	}
}

// depot is a client of a cluster that runs a program of .ci/compat, usually depot.
type depot struct {
	t       *testing.T
	cl      *client.Client
	servers string
	trace   string // the traceparent of all calls; may be empty
}

// depotObjects is how many objects of each kind a round uses: enough for each node to own some.
const depotObjects = 12

func dialDepot(t *testing.T, nodes []*cmdtest.Node) *depot {
	t.Helper()
	var servers []string
	for _, n := range nodes {
		servers = append(servers, n.Listen)
	}
	cl, err := client.Dial(t.Context(), servers, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		cl.Close()
		for _, n := range nodes {
			if t.Failed() || strings.Contains(n.Err.String(), "panic") {
				t.Errorf("node %d, stderr:\n%s", n.Number, n.Err)
			}
		}
	})
	return &depot{t: t, cl: cl, servers: strings.Join(servers, ",")}
}

// restoreDepot starts a single node from a restore point.
func restoreDepot(t *testing.T, binary, backup, point string) *depot {
	t.Helper()
	data := filepath.Join(t.TempDir(), "restored")
	runBinary(t, binary, "", "restore", "--data", data, "--from", backup, "--at", point)
	return dialDepot(t, cmdtest.StartNodesOf(t, binary, 1, "--data", data, "--shards", "6",
		"--timing",
		"slow", "--workers"))
}

func (d *depot) runCommand(binary, stdin string, args ...string) string {
	d.t.Helper()
	return runBinary(d.t, binary, stdin, append(args, "--server", d.servers)...)
}

// call makes a call that must succeed.
func (d *depot) call(class, key, method string, arg, result any) {
	d.t.Helper()
	ctx, cancel := context.WithTimeout(d.t.Context(), time.Minute)
	defer cancel()
	ctx = actor.WithTraceparent(ctx, d.trace)
	if err := d.cl.Object(class, key).Call(ctx, method, arg, result); err != nil {
		d.t.Errorf("%s %s: %v", actor.ID{Class: class, Key: key}, method, err)
	}
}

// startGateway returns the URL of a new gateway for Workers.
func (d *depot) startGateway(binary string) string {
	d.t.Helper()
	at, err := local.FreeAddrs(1)
	if err != nil {
		d.t.Fatal(err)
	}
	gateway := &cmdtest.Node{Binary: binary, Err: cmdtest.NewOutput(),
		Args: []string{"gateway", "--server", d.servers, "--workers", "--web", at[0].Listen}}
	gateway.Start(d.t)
	return "http://" + at[0].Listen
}

func awaitPageText(t *testing.T, url, want string) {
	t.Helper()
	awaitDepot(t, url+" shows "+want, func() bool {
		r, err := (&http.Client{Timeout: 20 * time.Second}).Get(url)
		if err != nil {
			return false
		}
		defer r.Body.Close()
		body, err := io.ReadAll(r.Body)
		return err == nil && strings.Contains(string(body), want)
	})
}

// runUnderLoad sends messages and calls JavaScript while change runs. Each call must take effect
// once, and each message and reply must arrive once and in order.
func (d *depot) runUnderLoad(round int, change func()) {
	key := func(i int) string { return fmt.Sprint(round, "-", i) }
	posts := 0
	ctx, stop := context.WithCancel(d.t.Context())
	var load sync.WaitGroup
	defer load.Wait()
	defer stop()
	load.Go(func() {
		for ; (posts == 0 || ctx.Err() == nil) && !d.t.Failed(); posts++ {
			for i := range depotObjects {
				d.call("Shelf", "from-"+key(i), "Post", "to-"+key(i), nil)
				var count int
				d.call("depot_Counter", key(i), "add", 1, &count)
				if count != posts+1 {
					d.t.Errorf("counter %s is %d after %d calls", key(i), count, posts+1)
				}
			}
		}
	})
	change()
	stop()
	load.Wait()
	for i := range depotObjects {
		d.awaitLog("to-"+key(i), posts, "early", "größe", "last", "no reply")
		d.awaitLog("from-"+key(i), posts, "t0 early", "t1 größe", "t2 refused", "t3 last")
	}
	d.t.Logf("round %d: %d calls of Post, and as many of JavaScript", round, posts*depotObjects)
}

// awaitLog waits until the log of a shelf consists of the lines, repeated so many times.
func (d *depot) awaitLog(shelf string, times int, lines ...string) {
	d.t.Helper()
	var got []string
	want := slices.Repeat(lines, times)
	awaitDepot(d.t, fmt.Sprintf("Shelf/%s has %d lines", shelf, len(want)), func() bool {
		d.call("Shelf", shelf, "Log", nil, &got)
		return len(got) >= len(want) || d.t.Failed()
	})
	if !slices.Equal(got, want) {
		d.t.Fatalf("Shelf/%s has %q, want %d times %q", shelf, got, times, lines)
	}
}

// startFlows starts flows that store some steps, and then wait for signals.
func (d *depot) startFlows(round int) {
	for i := range depotObjects {
		d.call("Shipment", fmt.Sprint(round, "-", i), "Start", "wait", nil)
	}
	d.awaitLog("wait", depotObjects, "began []")
	d.call("Shelf", "wait", "Clear", nil, nil)
}

// finishFlows signals those flows. Each must end once, without repeating a stored step.
func (d *depot) finishFlows(round int) {
	for i := range depotObjects {
		for _, name := range []string{"first", "second"} {
			d.call("Shipment", fmt.Sprint(round, "-", i), "Signal",
				map[string]string{"Name": name, "Value": name}, nil)
		}
	}
	d.awaitLog("wait", depotObjects, "ended [new false true 3 firstsecond]")
	d.call("Shelf", "wait", "Clear", nil, nil)
}

// checkBox reads the values, rows and alarm that JavaScript stored before the upgrade.
func (d *depot) checkBox() {
	d.t.Helper()
	var box map[string]any
	d.call("Box", "kept", "read", nil, &box)
	const want = "map[alarm:true differ:[] keys:18 label:kept " +
		"rows:[[1 kept 0.25 [0 255]] [4294967296 <nil> <nil> <nil>]]]"
	if got := fmt.Sprint(box); got != want {
		d.t.Errorf("Box/kept has %s, want %s", got, want)
	}
}

// awaitDepot waits for work that may first have to change its owner. After a restart, the ring may
// keep a shard from its node for 30 s, and by then the pause between two attempts is as long.
func awaitDepot(t *testing.T, what string, cond func() bool) {
	t.Helper()
	cmdtest.EventuallyWithin(t, 3*time.Minute, what, cond)
}
