package clustertest

import (
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/bench"
	"github.com/ringfence/ringfence/bench/suite"
	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	"github.com/ringfence/ringfence/ring/util/freeport"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// measure runs `bench` until each result has an operation. A short run has none if one fsync or
// election takes all its time.
func measure(t *testing.T, args ...string) (results []*bench.Result) {
	t.Helper()
	cmdtest.Eventually(t, fmt.Sprint(args, " completes an operation"), func() bool {
		o := cmdtest.Run(t, args...)
		if strings.Contains(o.Stderr, "nothing was written") {
			return false
		}
		results = nil
		o.Decode(t, &results)
		return !slices.ContainsFunc(results, func(r *bench.Result) bool { return r.Ops == 0 })
	})
	return results
}

func TestBenchCounter(t *testing.T) {
	slowtest.Only(t)
	c := sharedCluster.get(t)
	args := []string{
		"bench", "counter", "--callers", "16", "--objects", "50", "--duration", "500ms", "--warmup",
		"100ms", "--json",
	}
	for _, mode := range []string{"increment", "get", "echo"} {
		results := measure(t, append(args, "--server", c.server(), "--mode", mode)...)
		if r := results[0]; r.Nodes != 0 || mode == "increment" &&
			(r.Check == nil || !r.Check.OK) {
			t.Errorf("mode %s: %+v", mode, r)
		}
	}
	results := measure(t, append(args, "--start", "1", "--runs", "2")...)
	if len(results) != 2 || results[1].Nodes != 1 {
		t.Errorf("its own cluster: %+v", results)
	}
}

// Workloads run on a running cluster, except those that need their own.
func TestBenchWorkloads(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	c := sharedCluster.get(t)
	for _, args := range []string{"twin --rate 500", "storm", "alarms --objects 200",
		"read --objects 10", "messages --objects 10", "steps"} {
		args := append([]string{"bench"}, strings.Fields(args)...)
		args = append(args, "--callers", "8", "--duration", "300ms", "--json", "--server",
			c.server())
		if args[1] != "alarms" {
			args = append(args, "--warmup", "100ms")
		}
		results := measure(t, args...)
		r := results[0]
		if r.Nodes != 0 || r.Check == nil || !r.Check.OK || r.Shards == 0 ||
			r.CPUPerOp <= 0 ||
			r.Workload != args[1] ||
			!strings.Contains(r.Command, args[1]) {
			t.Errorf("%q: %+v, check %v", args, r, r.Check)
		}
	}
}

// The workloads that use the web port reach their classes, which it hides by default.
func TestBenchAtTheWebPort(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	for _, w := range suite.Workloads() {
		if !w.Web || w.Name == "js" { // cmd/workers tests that one
			continue
		}
		r := measure(t, "bench", w.Name, "--start", "1", "--objects", "10", "--duration", "300ms",
			"--json")[0]
		if r.Check != nil && !r.Check.OK { // measure has seen operations succeed
			t.Errorf("%s: %v", w.Name, r.Check)
		}
	}
}

// A workload kills a node of its own cluster. The table and the plot show it.
func TestBenchKill(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	var results []*bench.Result
	picture := filepath.Join(t.TempDir(), "kill.svg")
	cmdtest.Run(
		t, "bench", "kill", "--callers", "32", "--objects", "16", "--rate", "400", "--warmup", "0s",
		"--duration", "900ms", "--json", "--plot", picture,
	).Decode(t, &results)
	r := results[0]
	if r.Nodes != 3 || r.Check == nil || !r.Check.OK || len(r.Phases) != 5 ||
		len(r.Series.Events) != 2 || runtime.GOOS == "linux" && r.CPUPerOp <= 0 {
		t.Errorf("%+v, check %v", r, r.Check)
	}
	i := slices.IndexFunc(r.Figures, func(f bench.Figure) bool {
		return f.Name == "outage, longest"
	})
	if i < 0 || r.Figures[i].Value < 50 {
		t.Errorf("nothing was away: %v", r.Figures)
	}
	file, err := os.Open(picture)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	for d := xml.NewDecoder(file); ; {
		if _, err := d.Token(); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			t.Fatalf("the picture is no XML: %v", err)
		}
	}
}

// A node reports the address of its metrics. Another program listens two ports after --listen.
func TestBenchFindsMetrics(t *testing.T) {
	slowtest.Only(t)
	port, err := freeport.Run(4)
	if err != nil {
		t.Fatal(err)
	}
	other := http.Server{Addr: local.Addr(port + local.HTTPOffset), Handler: http.NotFoundHandler()}
	ln, err := net.Listen("tcp", other.Addr)
	if err != nil {
		t.Fatal(err)
	}
	go other.Serve(ln)
	defer other.Close()
	p := &cmdtest.Node{
		Number: 1,
		Listen: local.Addr(port),
		Err:    cmdtest.NewOutput(),
		Args: []string{"node", "--data", t.TempDir(), "--listen", local.Addr(port),
			"--http", ":" + strconv.Itoa(port+3), "--bootstrap-expect", "1"},
	}
	p.Start(t)
	p.WaitServing(t)
	results := measure(t, "bench", "read", "--objects", "10", "--callers", "2", "--warmup", "0s",
		"--duration", "300ms", "--json", "--server", p.Listen)
	if results[0].CPUPerOp <= 0 {
		t.Errorf("the node's processor time is not known: %+v", results[0])
	}
}

func TestBenchCallsAMethod(t *testing.T) {
	slowtest.Only(t)
	plot := filepath.Join(t.TempDir(), "kill.svg")
	r := measure(t, "bench", "call", "Map", "Put", `{"key": "a", "value": 1}`, "--fault", "kill",
		"--objects", "20", "--rate", "100", "--duration", "900ms", "--warmup", "0s", "--shards", "6",
		"--json", "--plot", plot)[0]
	if drawn, _ := os.ReadFile(plot); r.Mode != "Map.Put" || !strings.Contains(string(drawn), "kill") {
		t.Errorf("got %+v, and a plot of %d bytes", r, len(drawn))
	}

	server := sharedCluster.get(t).server()
	r = measure(t, "bench", "call", "Counter", "Increment", "1", "--idempotent", "--objects", "1",
		"--rate", "100", "--duration", "300ms", "--warmup", "0s", "--server", server, "--json")[0]
	if r.Mode != "Counter.Increment with keys" || len(r.Errors) > 0 {
		t.Errorf("got %+v", r)
	}

	for line, want := range map[string]string{
		`Map List {"kye":"a"}`: "kye",
		"Map Sett":             "Sett",
		"Mapp Set":             "Mapp",
		"Map/a Set":            "without a key",
		"Map Len --fault kill": "--fault-cmd",
		"Map Len --pause 1s":   "--fault pause",
	} {
		o := cmdtest.Run(t, append([]string{"bench", "call", "--server", server},
			strings.Fields(line)...)...)
		if o.Code == 0 || !strings.Contains(o.Stderr, want) {
			t.Errorf("%s: got code %d and %q, want %q", line, o.Code, o.Stderr, want)
		}
	}
}

func TestBenchLeavesAClusterAsItWas(t *testing.T) {
	slowtest.Only(t)
	server := "--server=" + cmdtest.StartNodes(t, 1, "--shards=4", "--timing=slow")[0].Listen
	for _, object := range []string{"Counter/bench-", "BenchCounter/mine"} {
		cmdtest.Run(t, "call", object, "Increment", "1", server).Want(t, 0)
	}
	readObjects := func() (lines []string) {
		o := cmdtest.Run(t, "export", server)
		o.Want(t, 0)
		return slices.DeleteFunc(strings.Split(o.Stdout, "\n"),
			func(line string) bool { return !strings.Contains(line, `"object"`) })
	}
	before := readObjects()
	check := func(after string) {
		t.Helper()
		if got := readObjects(); len(before) != 2 || !slices.Equal(got, before) {
			t.Fatalf("after %s the export has %.500q, want %q", after, got, before)
		}
	}

	for _, line := range []string{"counter", "call Counter Increment 1", "messages", "steps",
		"schedules", "alarms"} {
		args := append([]string{"bench"}, strings.Fields(line)...)
		cmdtest.Run(t, append(args, server, "--objects=50", "--callers=4", "--duration=300ms",
			"--warmup=0s")...).Want(t, 0)
		check(line)
	}

	for _, end := range []os.Signal{os.Interrupt, os.Kill} {
		said := cmdtest.NewOutput()
		p := cmdtest.Start(t, cmdtest.Command(t.Context(), "bench", "messages", "--objects=50",
			"--duration=10m", server), said)
		cmdtest.Eventually(t, "objects", func() bool { // the export fails, because messages move
			return strings.Count(cmdtest.Run(t, "export", server).Stdout, `"object"`) > 20
		})
		_ = p.End(end) // the run has failed
		if end == os.Kill {
			cmdtest.Run(t, "bench", "clean", "bench-", server).Want(t, 2)
			prefix := regexp.MustCompile(`bench-\w+`).FindString(said.String())
			cmdtest.Run(t, "bench", "clean", prefix, server).Want(t, 0)
		}
		check(end.String())
	}
}
