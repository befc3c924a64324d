package suite

import (
	"context"
	"fmt"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/bench"
	"github.com/ringfence/ringfence/bench/internal/classes"
	"github.com/ringfence/ringfence/ring/util/sleep"
)

// schedulesMax is each node's limit on activations. It is low, so that the heap never grows for
// them.
const schedulesMax = "2000"

func schedulesWorkload() Workload {
	l := bench.Load{Callers: 256, Objects: 1_000_000, Window: normally, Timeout: 30 * second}
	long, short := Options{Load: l}, Options{Load: l}
	short.Objects, short.Window = 100_000, briefly
	return Workload{
		Name:      "schedules",
		Summary:   "waiting schedules: heap and CPU time of the idle nodes",
		Nodes:     3,
		Alone:     true,
		Metrics:   true,
		NodeEnv:   []string{"GOGC=" + idleGC},
		NodeFlags: []string{"--max-activations", schedulesMax},
		Default:   long,
		Short:     short,
		Text: "Each of --objects objects stores one schedule that is due in a hundred years: " +
			"this " +
			"gives the rate and the latency. Up to 100,000 are read back, and must wait for the " +
			"time that they were set to. When the objects have left memory, the heap in use " +
			"of all nodes is measured. Then there are no calls for twice --duration. The " +
			"second half gives the CPU time of idle nodes. Neither figure should grow with " +
			"--objects. Nodes that bench starts run with GOGC=" + idleGC +
			" and --max-activations " + schedulesMax + ".",
		run: runSchedules,
	}
}

func runSchedules(ctx context.Context, e *Env, o Options) (*bench.Result, error) {
	before, err := e.activations(ctx)
	if err != nil {
		return nil, err
	}
	t := &schedules{cluster: e.Cluster, keys: newKeys(ctx), load: o.Load,
		first: time.Now().AddDate(100, 0, 0).UnixMilli()}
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
	if err := e.awaitEvictions(ctx, before); err != nil {
		return r, err
	}
	f, err := e.footprint(ctx, &quiets{cluster: e.Cluster, keys: t.keys, load: o.Load})
	if err != nil {
		return r, err
	}
	r.Figures = []bench.Figure{newFigure("heap in use of the nodes", f.heap/1e6, "MB"),
		newFigure("resident memory of the nodes", f.resident/1e6, "MB")}
	if e.CPU == nil {
		return r, nil
	}
	// The nodes still compact what was written. That is a cost of the writes, not of waiting.
	if err := sleep.For(ctx, o.Window); err != nil {
		return r, err
	}
	percent, err := e.idleCPU(ctx, o.Window)
	r.Figures = append(r.Figures, newFigure(idleCPUFigure, percent, "% of one"))
	return r, err
}

// activations returns how many objects all nodes have in memory.
func (e *Env) activations(ctx context.Context) (n float64, _ error) {
	all, err := e.metrics(ctx, e.Servers)
	for _, m := range all {
		n += m["ringfence_activations"]
	}
	return n, err
}

// evictionTime is the timeout of awaitEvictions.
const evictionTime = time.Minute

// awaitEvictions waits until at most so many objects are in memory.
func (e *Env) awaitEvictions(ctx context.Context, limit float64) error {
	for began := time.Now(); ; {
		n, err := e.activations(ctx)
		if err != nil || n <= limit {
			return err
		}
		if time.Since(began) > evictionTime {
			return fmt.Errorf("cannot measure idle nodes: %.0f more objects than before are in "+
				"memory after %v; use a cluster without other load", n-limit, evictionTime)
		}
		if err := sleep.For(ctx, 200*time.Millisecond); err != nil {
			return err
		}
	}
}

// schedules is the target whose operations each store one schedule.
type schedules struct {
	cluster Objects
	keys    keys
	load    bench.Load
	first   int64 // the earliest due time, in milliseconds since 1970
}

func (*schedules) Close() error { return nil }

func (t *schedules) ref(i int) actor.Ref { return t.cluster.Object(classes.Sleeper, t.keys.of(i)) }

// due scatters the times over 50 days. A node keeps the nearest ones in memory, and could ignore
// all others at once if they came in order.
func (t *schedules) due(object int) int64 { return t.first + int64(uint32(object)*2654435761) }

func (t *schedules) Do(ctx context.Context, op bench.Op) error {
	return t.ref(op.Object).Call(ctx, "Set", t.due(op.Object), nil)
}

func (t *schedules) Verify(ctx context.Context, told *bench.Tally) (*bench.Check, error) {
	c, err := checkCounts(ctx, t.load, told, func(ctx context.Context, i int) (int64, error) {
		return call[int64](ctx, t.ref(i), t.load, "Waiting", t.due(i))
	})
	if err != nil {
		return nil, fmt.Errorf("cannot read the schedules back: %w", err)
	}
	c.What = "every schedule that was read back waits for its time"
	return c, nil
}
