package benchcmd

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/bench"
	"github.com/ringfence/ringfence/bench/suite"
	"github.com/ringfence/ringfence/cmd/internal/nodecmd"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/system"
	"github.com/ringfence/ringfence/ring"
)

// benchFlags are the flags of the workloads.
type benchFlags struct {
	shell.ClientFlags
	o        suite.Options
	start    int
	shards   int
	conns    int
	runs     int
	short    bool
	backup   bool
	traces   float64
	asJSON   bool
	plot     string
	faultCmd string

	timeoutGiven bool
	method       *suite.Method // of `bench call`
}

// add adds the flags that all workloads have.
func (f *benchFlags) add(c *cobra.Command, w suite.Workload) {
	f.ClientFlags.Add(c)
	c.Flags().Lookup("timeout").Usage = "how long one call may take"
	f.addRun(c, w.Nodes)
	fl := c.Flags()
	fl.IntVar(
		&f.o.Callers, "callers", w.Default.Callers,
		"maximum number of calls in flight; a closed loop always has this many",
	)
	fl.IntVar(&f.o.Objects, "objects", w.Default.Objects, "number of objects")
	fl.DurationVar(&f.o.Window, "duration", w.Default.Window, "how long to measure")
	fl.DurationVar(&f.o.Warmup, "warmup", w.Default.Warmup, "how long to run before measuring")
	fl.Float64Var(
		&f.o.Rate, "rate", w.Default.Rate,
		"calls per second in an open loop, which does not wait for replies; 0: closed loop",
	)
	fl.IntVar(
		&f.o.Tails.Stalled, "stalled-tails", 0,
		"repeat each run with this many tails that read nothing, to compare",
	)
	fl.IntVar(
		&f.o.Tails.Reading, "tails", 0,
		"repeat each run with this many tails that read everything, to compare",
	)
}

// tailsMax bounds the tails of a run. It leaves part of a node's limit to other users.
const tailsMax = 30

// pair returns the options of one run, or of two if the user compares runs with and without tails.
// Every other pair begins with the tails, so that neither side always has the warmer cluster.
func pair(o suite.Options, run int) []suite.Options {
	if o.Tails == (suite.Tails{}) {
		return []suite.Options{o}
	}
	alone := o
	alone.Tails = suite.Tails{}
	if run%2 == 1 {
		return []suite.Options{o, alone}
	}
	return []suite.Options{alone, o}
}

// addRun adds the flags that `bench all` has as well.
func (f *benchFlags) addRun(c *cobra.Command, nodes int) {
	fl := c.Flags()
	fl.IntVar(&f.conns, "conns", 1, "connections to each node")
	fl.IntVar(
		&f.start, "start", nodes,
		"start a cluster of this many local processes; 0: use the cluster at --server",
	)
	fl.IntVar(&f.shards, "shards", 0,
		fmt.Sprintf("number of shards of the started cluster (default %d)", ring.DefaultShards))
	fl.BoolVar(&f.backup, "backup", false,
		"enable continuous backup on the started cluster, to a local directory")
	fl.Float64Var(&f.traces, "traces", 0,
		"`fraction` of traces that the started cluster exports, to a collector that discards them")
	fl.IntVar(&f.runs, "runs", 1, "number of runs")
	fl.BoolVar(&f.asJSON, "json", false, "print the runs as a JSON array")
	fl.StringVar(
		&f.plot, "plot", "",
		"draw the latencies, and the timeline of workloads with events, "+
			"into this `file`.svg or .png",
	)
}

// addOwn adds the flags that only some workloads have.
func (f *benchFlags) addOwn(c *cobra.Command, w suite.Workload) {
	fl := c.Flags()
	fl.BoolVar(&f.short, "short", false, "use fewer objects and less time, unless flags set them")
	if w.Default.Payload > 0 {
		fl.IntVar(&f.o.Payload, "payload", w.Default.Payload, "size of a call's payload in bytes")
	}
	if w.Default.Reads > 0 {
		fl.Float64Var(&f.o.Reads, "reads", w.Default.Reads, "fraction of calls that are reads")
	}
	if w.Name == "pause" || w.Name == "call" {
		fl.DurationVar(&f.o.Pause, "pause", w.Default.Pause, "how long the node is paused")
	}
	if w.Faults {
		fl.StringVar(
			&f.faultCmd, "fault-cmd", "",
			"with --server: a shell `command` that applies the faults to nodes; --help has the "+
				"details",
		)
		c.Long += `

To inject faults into a cluster at --server, pass --fault-cmd. sh runs it with
RINGFENCE_FAULT set to kill, pause, resume, stop, start or add, and
RINGFENCE_NODE set to the node's --listen address. For kill and stop, it must
wait until the node has exited. For add, it must print the --listen address of
the new node.`
	}
}

// own applies --short to the values that the user did not set. With --server it starts no cluster,
// unless the user says so.
func (f *benchFlags) own(c *cobra.Command, w suite.Workload) {
	if !c.Flags().Changed("start") && shell.NamesCluster(c) {
		f.start = 0
	}
	if !f.short {
		return
	}
	given := c.Flags().Changed
	for name, take := range map[string]func(){
		"objects":  func() { f.o.Objects = w.Short.Objects },
		"duration": func() { f.o.Window = w.Short.Window },
		"warmup":   func() { f.o.Warmup = w.Short.Warmup },
		"pause":    func() { f.o.Pause = w.Short.Pause },
	} {
		if !given(name) {
			take()
		}
	}
}

// options returns the options of a run: the flags, and the workload's own values for what has no
// flag.
func (f *benchFlags) options(w suite.Workload) suite.Options {
	o := f.o
	d := w.Default
	o.Fresh, o.Pinned, o.Limit = d.Fresh, d.Pinned, d.Limit
	o.Timeout = f.Timeout
	if !f.timeoutGiven && d.Timeout > 0 {
		o.Timeout = d.Timeout
	}
	return o
}

// starts reports whether the command starts its own clusters.
func (f *benchFlags) starts() bool { return f.start > 0 }

func (f *benchFlags) check(c *cobra.Command) error {
	f.timeoutGiven = c.Flags().Changed("timeout")
	l := f.o.Load
	l.Timeout = f.Timeout
	switch {
	case l.Callers < 1 || l.Objects < 1 || l.Window <= 0:
		return shell.Usagef(
			c, "--callers %d, --objects %d, --duration %v: want all above 0", l.Callers, l.Objects,
			l.Window,
		)
	case min(f.o.Tails.Stalled, f.o.Tails.Reading) < 0,
		f.o.Tails.Stalled+f.o.Tails.Reading > tailsMax:
		return shell.Usagef(c, "--stalled-tails %d, --tails %d: want 0 to %d together",
			f.o.Tails.Stalled, f.o.Tails.Reading, tailsMax)
	case f.o.Pause < 0:
		return shell.Usagef(c, "--pause %v: want a duration above 0, such as 10s", f.o.Pause)
	}
	if err := l.Check(); err != nil {
		return shell.Usagef(c, "%v", err)
	}
	return f.checkRun(c)
}

func (f *benchFlags) checkRun(c *cobra.Command) error {
	switch {
	case f.runs < 1:
		return shell.Usagef(c, "--runs %d: want at least 1", f.runs)
	case f.conns < 1 || f.conns > 64:
		return shell.Usagef(c, "--conns %d: want 1 to 64", f.conns)
	case f.start > 0 && shell.NamesCluster(c):
		return shell.Usagef(c,
			"--start and --server: want only one of them")
	case f.start > 0 && f.faultCmd != "":
		return shell.Usagef(c,
			"--start and --fault-cmd: want only one of them; a local cluster needs no command")
	case f.shards != 0 && !f.starts():
		return shell.Usagef(c,
			"--shards %d: cannot set the shards of a running cluster; use it with --start",
			f.shards)
	case f.backup && !f.starts():
		return shell.Usagef(c,
			"--backup: cannot give a running cluster a backup; use it with --start")
	case !(f.traces >= 0 && f.traces <= 1) || f.traces > 0 && !f.starts():
		return shell.Usagef(c, "--traces %v: want 0 to 1, and a cluster from --start", f.traces)
	case f.shards < 0 || f.shards == 0 && c.Flags().Changed("shards"):
		return shell.Usagef(c, "--shards %d: want a number above 0", f.shards)
	}
	if err := system.CheckServer("bench without --server"); err != nil && f.starts() {
		return err
	}
	if c.Flags().Changed("start") && !(f.start == 0 && shell.NamesCluster(c)) {
		if err := nodecmd.CheckLocal(c, f.start, 0); err != nil {
			return err
		}
	}
	if f.plot != "" {
		if ext := strings.ToLower(filepath.Ext(f.plot)); ext != ".svg" && ext != ".png" {
			return shell.Usagef(c, "--plot %s: want a name that ends in .svg or .png", f.plot)
		}
	}
	return f.ClientFlags.Check(c)
}

// writePlot draws the results into a file.
func writePlot(name string, results []*bench.Result) (err error) {
	draw := bench.WriteSVG
	if strings.EqualFold(filepath.Ext(name), ".png") {
		draw = bench.WritePNG
	}
	file, err := os.Create(name)
	if err != nil {
		return err
	}
	defer func() {
		closing := file.Close()
		if err == nil {
			err = closing
		}
	}()
	return draw(file, results)
}
