package suite

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/bench"
	"github.com/ringfence/ringfence/bench/internal/classes"
	"github.com/ringfence/ringfence/bench/internal/parallel"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/sleep"
)

// witnessing is the load of the workloads that stop nodes. Every object always has two callers, so
// each outage is noticed.
var witnessing = bench.Load{Callers: 400, Objects: 200, Pinned: true, Reads: 0.2,
	Timeout: 60 * time.Second}

const witnessText = " Each object has two callers, which call no other object. A fifth of the " +
	"calls only reads memory. Every reply has the number of the object's activation and a count. " +
	"The run fails if a count comes twice, if the counts of two activations interleave, if a " +
	"reply is older than one received before the call, " +
	"or if an acknowledged event is missing afterwards."

func killWorkload() Workload {
	return faulty("kill",
		"kill -9 of an owner under load: uniqueness, and the outage of its objects",
		"A third of --duration after the start, the node that owns the most objects is "+
			"killed. The outage of an object ends with the first reply of a new activation. "+
			"After another third, the node is started again."+witnessText, Kill)
}

func pauseWorkload() Workload {
	return faulty("pause", "an owner is paused (SIGSTOP) and resumed (SIGCONT) under load",
		"Like kill, but the process is paused for --pause and then "+
			"resumes with its old state."+witnessText, Pause)
}

func faulty(name, summary, text string, f Fault) Workload {
	long, short := Options{Load: witnessing, Pause: 10 * second},
		Options{Load: witnessing, Pause: 4 * second}
	long.Window, long.Warmup = 15*second, 2*second
	short.Window, short.Warmup = 6*second, second
	return Workload{Name: name, Summary: summary, Text: text, Nodes: 3, Faults: true, Default: long,
		Short: short,
		run: func(ctx context.Context, e *Env, o Options) (*bench.Result, error) {
			w := newWitnesses(e.Cluster, newKeys(ctx), o.Load)
			var took []time.Duration
			h := e.hooks()
			h.During = func(ctx context.Context, s *bench.Stage) (err error) {
				took, err = e.outage(ctx, s, watched{classes.Witness, w.keys, len(w.all), w}, f, o)
				return err
			}
			r, err := e.drive(ctx, w, o.Load, h)
			if err != nil {
				return r, err
			}
			r.Figures = append(r.Figures, outageFigures(took)...)
			r.Figures = append(r.Figures, w.figures(r)...)
			return r, nil
		}}
}

// outageFigures summarizes the outages of objects, which are sorted.
func outageFigures(took []time.Duration) []bench.Figure {
	at := func(q float64) float64 { return ms(took[min(len(took)-1, int(q*float64(len(took))))]) }
	return []bench.Figure{newFigure("objects of the node", float64(len(took)), ""),
		newFigure("outage p50", at(0.5), "ms"), newFigure("outage p99", at(0.99), "ms"),
		newFigure("outage, longest", at(1), "ms")}
}

func ms(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

// figures returns what the witnesses found.
func (w *witnesses) figures(r *bench.Result) []bench.Figure {
	doubles, stale := w.unique()
	return []bench.Figure{failedCalls(r),
		newFigure("double activations", float64(doubles), ""),
		newFigure("stale replies", float64(stale), "")}
}

// watched are the objects of a run with a fault.
type watched struct {
	class     string
	keys      keys
	objects   int
	witnesses *witnesses // nil if their outages are not measured
}

// outage applies one fault to the busiest node, waits until its objects serve again, and brings the
// node back. It returns the sorted outages of the objects.
func (e *Env) outage(ctx context.Context, s *bench.Stage, w watched, f Fault,
	o Options) ([]time.Duration, error) {
	third := o.Window / 3
	s.Begin("calm")
	if err := sleep.For(ctx, third); err != nil {
		return nil, err
	}
	victim, objects, err := e.chooseVictim(ctx, w)
	if err != nil {
		return nil, err
	}
	s.Begin("outage")
	began := time.Now()
	if err := e.Nodes.Fault(ctx, f, victim); err != nil {
		return nil, err
	}
	s.Mark("%s %s", f, e.name(victim))
	var took []time.Duration
	if w.witnesses != nil {
		took, err = w.witnesses.restored(ctx, objects)
	} else {
		err = e.awaitOwners(ctx, w, objects, victim)
	}
	if err != nil {
		return nil, fmt.Errorf("%s of %s: %w", f, victim, err)
	}
	s.Begin("without it")
	back, wait := Start, third
	if f == Pause {
		back, wait = Resume, o.Pause-time.Since(began)
	}
	if err := sleep.For(ctx, wait); err != nil {
		return nil, err
	}
	s.Begin("coming back")
	s.Mark("%s %s", back, e.name(victim))
	if err := e.Nodes.Fault(ctx, back, victim); err != nil {
		return nil, err
	}
	if err := e.whole(ctx, e.Nodes.Addrs(), false); err != nil {
		return nil, err
	}
	s.Begin("back")
	return took, sleep.For(ctx, third)
}

// restoreTime is how long objects may be unavailable before a workload fails.
const restoreTime = 90 * time.Second

// restored waits for a reply of a new activation of every object.
func (w *witnesses) restored(ctx context.Context, objects []int) ([]time.Duration, error) {
	ctx, cancel := context.WithTimeout(ctx, restoreTime)
	defer cancel()
	for {
		took, missing := w.outages(objects)
		if missing == 0 {
			return took, nil
		}
		if sleep.For(ctx, 5*time.Millisecond) != nil {
			return nil, fmt.Errorf(
				"%d of %d objects have not answered from a new activation: %w", missing,
				len(objects), ctx.Err(),
			)
		}
	}
}

// awaitOwners waits until the objects have other owners than the victim.
func (e *Env) awaitOwners(ctx context.Context, w watched, objects []int, victim string) error {
	ctx, cancel := context.WithTimeout(ctx, restoreTime)
	defer cancel()
	others := ops.At(e.Cluster, slices.DeleteFunc(slices.Clone(e.Servers),
		func(addr string) bool { return addr == victim })...)

	for len(objects) > 0 {
		at, err := others.Where(ctx, actor.ID{Class: w.class, Key: w.keys.of(objects[0])})
		if err == nil && at.Owner.Addr != "" && at.Owner.Addr != victim {
			objects = objects[1:]
		} else if sleep.For(ctx, 20*time.Millisecond) != nil {
			return fmt.Errorf("%d objects have no new owner: %w", len(objects), ctx.Err())
		}
	}
	return nil
}

// chooseVictim returns the busiest node and its objects, and starts to measure their outages.
//
// It omits objects that move during the lookup, as they do after the last run's restart. The fault
// would not activate them again, so the run would wait for them until it fails.
func (e *Env) chooseVictim(ctx context.Context, w watched) (string, []int, error) {
	if w.witnesses == nil {
		return e.busiest(ctx, w)
	}

	all := make([]int, w.objects)
	for i := range all {
		all[i] = i
	}

	const lookups = 10
	for range lookups {
		w.witnesses.expect(all)
		victim, objects, err := e.busiest(ctx, w)
		if err != nil {
			return "", nil, err
		}
		if objects = w.witnesses.restartUnmoved(objects); len(objects) > 0 {
			return victim, objects, nil
		}
	}
	return "", nil, errors.New("cannot choose a node: its objects keep moving; raise --warmup")
}

// busiest returns the node that owns the most objects, and these objects.
func (e *Env) busiest(ctx context.Context, w watched) (string, []int, error) {
	owners, err := e.owners(ctx, w.class, w.keys, w.objects)
	if err != nil {
		return "", nil, err
	}
	of := map[string][]int{}
	for i, at := range owners {
		of[at.Owner.Addr] = append(of[at.Owner.Addr], i)
	}
	victim := ""
	for _, addr := range e.Nodes.Addrs() {
		if len(of[addr]) > len(of[victim]) {
			victim = addr
		}
	}
	if victim == "" {
		return "", nil, errors.New("no node that the benchmark controls owns any of the objects")
	}
	return victim, of[victim], nil
}

// owners returns the location of each object.
func (e *Env) owners(ctx context.Context, class string, k keys,
	objects int) ([]*ops.Where, error) {
	all := make([]*ops.Where, objects)
	err := parallel.Do(ctx, 16, objects, func(ctx context.Context, i int) (err error) {
		all[i], err = e.where(ctx, class, k.of(i))
		return err
	})
	return all, err
}

func rollingWorkload() Workload {
	long, short := Options{Load: witnessing}, Options{Load: witnessing}
	long.Window, long.Warmup = 15*second, 2*second
	short.Window, short.Warmup = 6*second, second
	return Workload{
		Name:    "rolling",
		Summary: "rolling restart of all nodes under load",
		Nodes:   3,
		Faults:  true,
		Default: long,
		Short:   short,
		Text: "A third of --duration after the start, the nodes are stopped (SIGTERM) and " +
			"started again, one after the other. The next one follows as soon as all nodes " +
			"see each other and every shard has an owner." + witnessText,
		run: func(ctx context.Context, e *Env, o Options) (*bench.Result, error) {
			w := newWitnesses(e.Cluster, newKeys(ctx), o.Load)
			var longest time.Duration
			h := e.hooks()
			h.During = func(ctx context.Context, s *bench.Stage) (err error) {
				longest, err = e.restartAll(ctx, s, o.Window/3)
				return err
			}
			r, err := e.drive(ctx, w, o.Load, h)
			if err != nil {
				return r, err
			}
			r.Figures = append(w.figures(r),
				newFigure("longest wait of a call", float64(r.Max)/1000, "ms"),
				newFigure("longest restart of a node", ms(longest), "ms"))
			return r, nil
		},
	}
}

// restartAll restarts the nodes one after the other and returns the time of the slowest restart.
func (e *Env) restartAll(ctx context.Context, s *bench.Stage,
	calm time.Duration) (longest time.Duration, err error) {
	s.Begin("calm")
	if err := sleep.For(ctx, calm); err != nil {
		return 0, err
	}
	s.Begin("restarts")
	addrs := e.Nodes.Addrs()
	for _, addr := range addrs {
		began := time.Now()
		s.Mark("stop %s", e.name(addr))
		if err := e.Nodes.Fault(ctx, Stop, addr); err != nil {
			return 0, err
		}
		s.Mark("start %s", e.name(addr))
		if err := e.Nodes.Fault(ctx, Start, addr); err != nil {
			return 0, err
		}
		if err := e.whole(ctx, addrs, false); err != nil {
			return 0, err
		}
		longest = max(longest, time.Since(began))
	}
	s.Begin("after")
	return longest, sleep.For(ctx, calm)
}
