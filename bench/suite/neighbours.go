package suite

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/bench"
	"github.com/ringfence/ringfence/bench/internal/classes"
	"github.com/ringfence/ringfence/bench/internal/parallel"
	"github.com/ringfence/ringfence/ring/util/sleep"
)

func neighboursWorkload() Workload {
	l := bench.Load{Callers: 2048, Objects: 100, Rate: 200, Payload: 1 << 20, Window: normally,
		Warmup: 2 * second, Timeout: 5 * second}
	short := l
	short.Window, short.Warmup = 2*second, second/2
	return Workload{
		Name:    "neighbours",
		Summary: "quiet objects beside a hot object, large writes, and backlogs",
		Nodes:   3,
		Alone:   true,
		Metrics: true,
		Default: Options{Load: l},
		Short:   Options{Load: short},
		Text: "Callers increment --objects quiet counters at --rate, within --timeout, which " +
			"defaults to 5s here. Each counter also runs a schedule every second. After a " +
			"baseline phase, four neighbours run in turn, each for --warmup and --duration: an " +
			"object at ten times its capacity; 10,000 messages to a slow receiver; 10,000 alarms " +
			"that keep waiting for 5 s; and 16 callers that write --payload bytes to one object. " +
			"The p99 is that of --duration. Failed calls, changes of owner and the lateness of " +
			"schedules also cover the neighbour's start and end. " + addUp,
		run: func(ctx context.Context, e *Env, o Options) (*bench.Result, error) {
			return runNeighbours(ctx, e, o.Load, listNeighbours(ctx, e.Cluster, o.Load, 10_000))
		},
	}
}

// harm is what the quiet objects have suffered beside one neighbour.
type harm struct {
	failed, ownerChanges float64
	late                 time.Duration
	work                 float64 // what the neighbour itself got done
}

// runNeighbours measures beside each neighbour in turn. The first one is the base of the ratios.
func runNeighbours(ctx context.Context, e *Env, l bench.Load,
	all []neighbour) (*bench.Result, error) {
	if err := e.awaitStableOwners(ctx); err != nil {
		return nil, err
	}
	status, err := e.status(ctx)
	if err != nil {
		return nil, err
	}
	var noisy actor.ID
	for _, n := range all {
		noisy = cmp.Or(n.object, noisy)
	}
	keys, split := chooseQuietKeys(ctx, noisy, l.Objects, status.Shards)
	t := &tickers{counters: &counters{cluster: e.Cluster, class: classes.Ticker, keys: keys,
		mode: Increment, load: chores}, env: e, quiet: l, split: split}
	life := time.Duration(len(all)) * estimateLife(l)
	err = t.callAll(ctx, func(ctx context.Context, i int) error {
		first := classes.TickInterval * time.Duration(i) / time.Duration(l.Objects)
		return t.ref(i).Call(ctx, "Start", classes.TickerPlan{First: first, Life: life}, nil)
	})
	if err != nil {
		return nil, fmt.Errorf("cannot set the schedules: %w", err)
	}
	harms, h := make([]harm, len(all)), e.hooks()
	h.During = func(ctx context.Context, s *bench.Stage) (err error) {
		for i, n := range all {
			if harms[i], err = t.measureHarm(ctx, s, n); err != nil {
				return fmt.Errorf("%s: %w", n.name, err)
			}
		}
		return t.callAll(ctx, func(ctx context.Context, i int) error {
			return t.ref(i).Call(ctx, "Stop", nil, nil)
		})
	}
	whole := l
	whole.Warmup = 0 // each phase has its own
	r, err := e.drive(ctx, t, whole, h)
	if err != nil {
		return nil, err
	}
	harms[len(all)-1].failed += float64(t.failed.Load()) // the calls that were still under way
	r.Warmup, r.CPUPerOp = bench.Seconds(l.Warmup), 0    // most CPU time is the neighbours'
	r.Phases = slices.DeleteFunc(r.Phases, func(p bench.Phase) bool { return p.Name == "" })
	for i, n := range all {
		at, p99, x := n.name+": ", float64(r.Phases[i].P99), harms[i]
		r.Figures = append(r.Figures, newFigure(at+"failed calls", x.failed, ""),
			newFigure(at+"changes of owner", x.ownerChanges, ""),
			newFigure(at+"schedules late, most", 1000*x.late.Seconds(), "ms"))
		if p99 > 0 { // otherwise no call has succeeded
			r.Figures = append(r.Figures, newFigure(at+"p99", p99/1000, "ms"))
		}
		if calm := float64(r.Phases[0].P99); i > 0 && p99 > 0 && calm > 0 {
			r.Figures = append(r.Figures, newFigure(at+"p99 / calm", p99/calm, ""))
		}
		if n.object != (actor.ID{}) {
			r.Figures = append(r.Figures, split.listFigures(at)...)
		}
		if n.work != "" {
			r.Figures = append(r.Figures, newFigure(at+n.work, x.work, ""))
		}
	}
	return r, nil
}

// estimateLife returns a generous bound on the time of one neighbour.
func estimateLife(l bench.Load) time.Duration { return l.Warmup + l.Window + 3*time.Minute }

// tickers is the target of the quiet objects.
type tickers struct {
	*counters
	env    *Env
	quiet  bench.Load
	split  *shardSplit
	failed atomic.Int64 // calls, since the last neighbour ended
}

func (t *tickers) Do(ctx context.Context, op bench.Op) error {
	began := time.Now()
	err := t.counters.Do(ctx, op)
	t.split.add(op.Object, time.Since(began), err)
	if err != nil {
		t.failed.Add(1)
	}
	return err
}

func (t *tickers) callAll(ctx context.Context, f func(context.Context, int) error) error {
	return doChores(ctx, t.quiet.Objects, f)
}

func (t *tickers) measureHarm(ctx context.Context, s *bench.Stage, n neighbour) (h harm, _ error) {
	before, err := t.env.countLeaderships(ctx)
	if err != nil {
		return h, err
	}
	s.Mark("%s", n.name)
	work, err := n.run(ctx, func() error {
		if err := sleep.For(ctx, t.quiet.Warmup); err != nil {
			return err
		}
		s.Begin(n.name)
		defer s.Begin("")
		t.split.setRecording(n.object != actor.ID{})
		defer t.split.setRecording(false)
		return sleep.For(ctx, t.quiet.Window)
	})
	if err != nil {
		return h, err
	}
	late := make([]time.Duration, t.quiet.Objects)
	err = t.callAll(ctx, func(ctx context.Context, i int) error {
		return t.ref(i).Call(ctx, "TakeLateness", nil, &late[i])
	})
	if err != nil {
		return h, fmt.Errorf("cannot read the lateness of the schedules: %w", err)
	}
	after, err := t.env.countLeaderships(ctx)
	return harm{float64(t.failed.Swap(0)), after - before, slices.Max(late), float64(work)}, err
}

// doChores calls f for 0 to n-1, and tries each three times. If a neighbour makes an owner change,
// the run must go on and report that.
func doChores(ctx context.Context, n int, f func(context.Context, int) error) error {
	return parallel.Do(ctx, chores.Callers, n, func(ctx context.Context, i int) error {
		for try := 1; ; try++ {
			limited, cancel := context.WithTimeout(ctx, choreTime)
			err := f(limited, i)
			cancel()
			if err == nil || try == 3 || sleep.For(ctx, second) != nil {
				return err
			}
		}
	})
}
