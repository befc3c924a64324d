package suite

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/bench"
	"github.com/ringfence/ringfence/bench/internal/classes"
)

// Options are the settings of a workload. Zero values mean the workload's own defaults.
type Options struct {
	bench.Load
	Pause time.Duration // for the workload pause: how long the node is stopped
	Tails Tails         // the tails that are open during the run
}

// Workload is one of the workloads that measure Ringfence.
type Workload struct {
	Name    string
	Summary string // one line
	Text    string // what it does, measures and verifies
	Nodes   int    // number of nodes of a cluster that is started for it
	// Faults means that it stops, pauses or adds nodes, so that it needs Env.Nodes.
	Faults bool
	// Alone means that each run needs a new cluster.
	Alone bool
	// Metrics means that it reads the nodes' metrics.
	Metrics bool
	// Web means that it calls the nodes' ports for applications.
	Web bool
	// NodeEnv and NodeFlags are the environment and the flags of nodes that are started for it.
	NodeEnv, NodeFlags []string
	// Default has the default options, and Short those for a quick run.
	Default, Short Options

	run func(ctx context.Context, e *Env, o Options) (*bench.Result, error)
}

// Workloads returns all workloads, in the order in which they run.
func Workloads() []Workload {
	return []Workload{
		hotWorkload(),
		spreadWorkload(),
		httpWorkload(),
		jsWorkload(),
		loneWorkload(),
		twinWorkload(),
		twinWritesWorkload(),
		readWorkload(),
		echoWorkload(),
		stormWorkload(),
		singleWorkload(),
		alarmsWorkload(),
		messagesWorkload(),
		stepsWorkload(),
		killWorkload(),
		pauseWorkload(),
		rollingWorkload(),
		joinWorkload(),
		idleWorkload(),
		schedulesWorkload(),
		roomWorkload(),
		socketsWorkload(),
		listWorkload(),
		overloadWorkload(),
		neighboursWorkload(),
	}
}

// Lookup returns the workload with a name.
func Lookup(name string) (Workload, error) {
	var names []string
	for _, w := range Workloads() {
		if w.Name == name {
			return w, nil
		}
		names = append(names, w.Name)
	}
	return Workload{}, fmt.Errorf("unknown workload %q: want %s", name,
		strings.Join(names, ", "))
}

// Run runs the workload once. number is the number of the run, from 1.
func (w Workload) Run(ctx context.Context, e *Env, o Options, number int) (*bench.Result, error) {
	if w.Faults && e.Nodes == nil {
		return nil, fmt.Errorf(
			"workload %s stops and starts nodes, but cannot control their processes", w.Name,
		)
	}
	if w.Metrics && e.Metrics == nil {
		return nil, fmt.Errorf("workload %s needs the nodes' metrics, but cannot read them",
			w.Name)
	}
	if err := o.Fill(); err != nil {
		return nil, fmt.Errorf("workload %s: %w", w.Name, err)
	}
	if len(e.Servers) == 0 && (w.Faults || w.Metrics || o.Tails != (Tails{})) {
		return nil, fmt.Errorf("workload %s: %w", w.Name, errNoServers)
	}
	if o.Tails != (Tails{}) {
		stop, err := e.watch(ctx, o.Tails)
		if err != nil {
			return nil, fmt.Errorf("workload %s: %w", w.Name, err)
		}
		defer stop()
	}
	if e.Prefix != "" {
		ctx = withPrefix(ctx, e.Prefix)
	}
	r, err := w.run(ctx, e, o)
	if errors.Is(err, actor.ErrUnknownClass) && strings.Contains(err.Error(), `"Bench`) {
		err = fmt.Errorf("%w; add bench.Classes() to the classes of the nodes, or measure your own "+
			"with `bench call`", err)
	}
	if r != nil {
		r.Mode = strings.TrimSpace(r.Mode + " " + o.Tails.String())
		r.Machine = e.Machine
		r.System = "ringfence"
		r.Workload = w.Name
		r.Run = number
		r.Nodes = e.Started
		r.Conns = e.Conns
		if s, statusErr := e.status(ctx); statusErr == nil {
			r.Shards, r.Replicas = s.Shards, min(s.Replicas, len(s.Nodes))
		}
	}
	if err != nil {
		return r, fmt.Errorf("workload %s, run %d: %w", w.Name, number, err)
	}
	return r, nil
}

// hooks returns the hooks that every workload has.
func (e *Env) hooks() bench.Hooks {
	return bench.Hooks{OnProgress: e.OnProgress, CPU: e.CPU, Sleep: e.pause}
}

// drive runs Drive on a target and closes it.
func (e *Env) drive(ctx context.Context, t bench.Target, l bench.Load,
	h bench.Hooks) (*bench.Result, error) {
	defer t.Close()
	return bench.Drive(ctx, t, l, h)
}

const (
	second   = time.Second
	normally = 10 * second
	briefly  = 5 * second
)

// steady returns a workload without faults: constant load on a target.
func steady(name, summary, text string, l bench.Load,
	open func(context.Context, Objects, bench.Load) (bench.Target, error)) Workload {
	long, short := l, l
	long.Window, long.Warmup = normally, 2*second
	short.Window, short.Warmup = briefly, second
	return Workload{
		Name:    name,
		Summary: summary,
		Text:    text,
		Nodes:   3,
		Default: Options{Load: long},
		Short:   Options{Load: short},
		run: func(ctx context.Context, e *Env, o Options) (*bench.Result, error) {
			t, err := open(ctx, e.Cluster, o.Load)
			if err != nil {
				return nil, err
			}
			return e.drive(ctx, t, o.Load, e.hooks())
		},
	}
}

// counting returns a steady workload on counters.
func counting(name, summary, text string, mode Mode, l bench.Load) Workload {
	return steady(name, summary, text, l,
		func(ctx context.Context, c Objects, l bench.Load) (bench.Target, error) {
			return NewCounters(ctx, c, classes.Counter, mode, l)
		})
}

// NewCounterWorkload returns a workload on objects of a class that has the methods of the stock
// class Counter.
func NewCounterWorkload(class string, mode Mode) Workload {
	return Workload{Name: "counter", Nodes: 3,
		run: func(ctx context.Context, e *Env, o Options) (*bench.Result, error) {
			t, err := NewCounters(ctx, e.Cluster, class, mode, o.Load)
			if err != nil {
				return nil, err
			}
			r, err := e.drive(ctx, t, o.Load, e.hooks())
			if r != nil {
				r.Mode = string(mode)
			}
			return r, err
		}}
}

const addUp = "Afterwards each counter is compared with its acknowledged increments."

func hotWorkload() Workload {
	return counting(
		"hot", "durable increments of one object",
		"All callers increment one counter, which shows how fast a single object is. "+addUp,
		Increment, bench.Load{Callers: 256, Objects: 1},
	)
}

func spreadWorkload() Workload {
	return counting("spread", "durable increments of 1,000 objects",
		"Callers increment random counters. "+addUp,
		Increment, bench.Load{Callers: 256, Objects: 1000})
}

func loneWorkload() Workload {
	return counting("lone", "durable increments of one object by one caller",
		"One caller increments one counter, which shows the latency of a durable write without "+
			"other load. "+addUp,
		Increment, bench.Load{Callers: 1, Objects: 1})
}

func readWorkload() Workload {
	return counting(
		"read", "reads of a stored value",
		"Callers read counters that were written before. Each reply must be what was stored.", Get,
		bench.Load{Callers: 256, Objects: 1000},
	)
}

func echoWorkload() Workload {
	return counting(
		"echo",
		"calls that touch no storage",
		"Callers send 64 bytes and get them back. The owner holds a lease when it answers, but "+
			"nothing is read or written. Each reply must be what was sent.",
		Echo,
		bench.Load{Callers: 256, Objects: 1000, Payload: 64},
	)
}

func stormWorkload() Workload {
	return counting("storm", "activations: each call a durable increment of a new object",
		"Every call activates a new object and is durable. Each new counter must return "+
			"1. Afterwards up to 100,000 of them are read back.",
		Increment, bench.Load{Callers: 256, Objects: 1, Fresh: true})
}

const twinText = "Objects have a state of --payload bytes. A write replaces it, and a read " +
	"returns it. Each object is first written once. Each reply must be a state that was written " +
	"to its object. Afterwards the versions of the states are compared with the " +
	"acknowledged writes."

func openTwins(ctx context.Context, c Objects, l bench.Load) (bench.Target, error) {
	return newTwins(ctx, c, l)
}

func twinWorkload() Workload {
	return steady("twin", "digital twins of 550 bytes, 75 % reads and 25 % writes", twinText,
		bench.Load{Callers: 256, Objects: 1000, Reads: 0.75, Payload: 550}, openTwins)
}

func twinWritesWorkload() Workload {
	return steady(
		"twin-writes", "digital twins of 550 bytes, writes only", twinText,
		bench.Load{Callers: 256, Objects: 1000, Payload: 550}, openTwins,
	)
}

func singleWorkload() Workload {
	w := spreadWorkload()
	w.Name, w.Nodes = "single", 1
	w.Summary = "durable increments of 1,000 objects on one node, without replication"
	w.Text = "As spread, on a cluster of one node, whose shards have one replica. " + addUp
	run := w.run
	w.run = func(ctx context.Context, e *Env, o Options) (*bench.Result, error) {
		s, err := e.status(ctx)
		if err != nil {
			return nil, err
		}
		if len(s.Nodes) != 1 {
			return nil, fmt.Errorf("it needs a cluster of one node, and this one has %d",
				len(s.Nodes))
		}
		return run(ctx, e, o)
	}
	return w
}
