package suite

import (
	"context"
	"fmt"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/bench"
	"github.com/ringfence/ringfence/bench/internal/classes"
	"github.com/ringfence/ringfence/bench/internal/parallel"
	"github.com/ringfence/ringfence/ring/util/sleep"
)

// idleGC is GOGC for the nodes. They collect so often that the heap holds little garbage.
const idleGC = "25"

// idleMax is each node's limit on activations. It is high, so that none is evicted during the
// measurement.
const idleMax = "1000000"

func idleWorkload() Workload {
	l := bench.Load{Callers: 256, Objects: 1_000_000, Window: normally, Timeout: 30 * second}
	long, short := Options{Load: l}, Options{Load: l}
	short.Objects, short.Window = 100_000, briefly
	return Workload{
		Name:      "idle",
		Summary:   "idle activations: memory of each, CPU time of the nodes",
		Nodes:     3,
		Alone:     true,
		Metrics:   true,
		NodeEnv:   []string{"GOGC=" + idleGC},
		NodeFlags: []string{"--max-activations", idleMax},
		Default:   long,
		Short:     short,
		Text: "--objects objects are activated by a call that does not use storage: " +
			"this gives the rate and the latency. " +
			"The memory of an activation is the growth of the nodes' heaps, " +
			"and of their resident memory, divided by the number of activations; " +
			"8 bytes are the object's own. Then there are no calls for --duration, " +
			"which gives the CPU time of idle nodes. " +
			"Nodes that bench " +
			"starts run with GOGC=" + idleGC + " and --max-activations " + idleMax +
			". Afterwards the nodes must report that many activations.",
		run: runIdle,
	}
}

// footprint is the total memory of all nodes.
type footprint struct{ heap, resident, activations float64 }

func runIdle(ctx context.Context, e *Env, o Options) (*bench.Result, error) {
	t := &quiets{cluster: e.Cluster, keys: newKeys(ctx), load: o.Load}
	before, err := e.footprint(ctx, t)
	if err != nil {
		return nil, err
	}
	l := o.Load
	l.Fresh = true
	l.Limit = o.Objects
	l.Window = time.Hour
	l.Warmup = 0
	r, err := e.drive(ctx, t, l, e.hooks())
	if err != nil {
		return r, err
	}
	r.Objects = o.Objects
	after, err := e.footprint(ctx, t)
	if err != nil {
		return r, err
	}
	n := after.activations - before.activations
	r.Check = &bench.Check{
		OK:           true,
		What:         "every object that was activated is in memory",
		Acknowledged: r.Ops,
		Counted:      int64(n),
	}
	if int64(n) < r.Ops {
		r.Check.Fail("%d activations are missing", r.Ops-int64(n))
	}
	r.Figures = []bench.Figure{
		newFigure("heap in use of an activation", (after.heap-before.heap)/n, "B"),
		newFigure("resident memory of an activation", (after.resident-before.resident)/n, "B")}
	if e.CPU == nil {
		return r, nil
	}
	percent, err := e.idleCPU(ctx, o.Window)
	r.Figures = append(r.Figures, newFigure(idleCPUFigure, percent, "% of one"))
	return r, err
}

// idleCPU returns how much of one processor a node uses without calls, in percent.
func (e *Env) idleCPU(ctx context.Context, d time.Duration) (float64, error) {
	s, err := e.status(ctx)
	if err != nil {
		return 0, err
	}
	before, err := e.CPU()
	if err != nil {
		return 0, err
	}
	began := time.Now()
	if err := sleep.For(ctx, d); err != nil {
		return 0, err
	}
	after, err := e.CPU()
	return 100 * (after - before).Seconds() / time.Since(began).Seconds() /
		float64(len(s.Nodes)), err
}

// footprint makes the nodes collect garbage twice and adds up their memory.
func (e *Env) footprint(ctx context.Context, t *quiets) (f footprint, err error) {
	if err := e.collect(ctx, t); err != nil {
		return f, err
	}
	all, err := e.metrics(ctx, e.Servers)
	for _, m := range all {
		// The goal of the next collection is the heap in use, plus GOGC percent of the heap and the
		// stacks. So the heap in use can be computed from it.
		more := m["go_gc_gogc_percent"] / 100
		f.heap += (m["go_memstats_next_gc_bytes"] - more*m["go_memstats_stack_inuse_bytes"]) /
			(1 + more)
		f.resident += m["process_resident_memory_bytes"]
		f.activations += m["ringfence_activations"]
	}
	return f, err
}

const collections = "go_gc_duration_seconds_count"

// collect calls a few objects until each node has collected garbage twice. There is no other way to
// make a node collect than to make garbage.
func (e *Env) collect(ctx context.Context, t *quiets) error {
	before, err := e.metrics(ctx, e.Servers)
	if err != nil {
		return err
	}
	some := quiets{cluster: t.cluster, keys: t.keys + "again-", load: t.load}
	ctx, cancel := context.WithTimeout(ctx, collectTime)
	defer cancel()
	for {
		err := parallel.Do(
			ctx, 64, 10_000,
			func(ctx context.Context, i int) error {
				return some.Do(ctx, bench.Op{Object: i % 300})
			},
		)
		if err != nil {
			return fmt.Errorf("cannot make the nodes collect garbage: %w", err)
		}
		now, err := e.metrics(ctx, e.Servers)
		if err != nil {
			return err
		}
		least := now[0][collections] - before[0][collections]
		for i := range now {
			least = min(least, now[i][collections]-before[i][collections])
		}
		if least >= 2 {
			return nil
		}
	}
}

// collectTime is the timeout of collect.
const collectTime = 2 * time.Minute

// quiets is the target whose operations activate objects.
type quiets struct {
	cluster Objects
	keys    keys
	load    bench.Load
}

func (*quiets) Close() error { return nil }

func (t *quiets) ref(i int) actor.Ref { return t.cluster.Object(classes.Quiet, t.keys.of(i)) }

func (t *quiets) Do(ctx context.Context, op bench.Op) error {
	return t.ref(op.Object).Call(ctx, "Touch", nil, nil)
}
