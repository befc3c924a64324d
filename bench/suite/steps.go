package suite

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/flow"
	"github.com/ringfence/ringfence/bench"
	"github.com/ringfence/ringfence/bench/internal/classes"
	"github.com/ringfence/ringfence/ring/util/sleep"
)

func stepsWorkload() Workload {
	w := steady("steps", "flows: runs of five steps, each until it is done",
		"A caller starts a new run of a flow, and asks for its status until it is done. That is "+
			"one operation. The run has five steps, each of which adds one to a number. The "+
			"figures for a step are a fifth of a run, so they include Start, the end of the run "+
			"and the calls of Status. Each run that was started must end as done.",
		bench.Load{Callers: 256, Objects: 1, Fresh: true}, nil)
	w.run = func(ctx context.Context, e *Env, o Options) (*bench.Result, error) {
		o.Fresh = true
		t := newRuns(e.Cluster, newKeys(ctx), o.Load)
		r, err := e.drive(ctx, t, o.Load, e.hooks())
		if err != nil {
			return r, err
		}
		r.Figures = []bench.Figure{newFigure("steps in a second",
			r.OpsPerSecond*float64(len(classes.StepNames)), "/s")}
		if r.CPUPerOp > 0 {
			r.Figures = append(r.Figures,
				newFigure("CPU time of a step", r.CPUPerOp/float64(len(classes.StepNames)), "µs"))
		}
		r.Figures = append(r.Figures, newFigure("calls of Status for a run",
			float64(t.asked.Load())/float64(r.Check.Acknowledged), ""))
		return r, nil
	}
	return w
}

// runs is the target whose operations each run a flow to its end.
type runs struct {
	cluster Objects
	keys    keys
	load    bench.Load
	took    []time.Duration // by each caller's last run
	asked   atomic.Int64    // calls of Status

	mu     sync.Mutex
	unseen []int // runs that were started, and that their caller has not seen done
}

// NewRuns returns a target whose operations each start a run of five trivial steps, and wait until
// it is done. The load must be Fresh, and the cluster must have Classes. Close does not close the
// cluster.
func NewRuns(c Objects, load bench.Load) (bench.Target, error) {
	if err := load.Fill(); err != nil {
		return nil, err
	}
	if !load.Fresh {
		return nil, fmt.Errorf("cannot measure runs of flows: each runs only once; set Load.Fresh")
	}
	return newRuns(c, newKeys(context.Background()), load), nil
}

func newRuns(c Objects, k keys, load bench.Load) *runs {
	return &runs{cluster: c, keys: k, load: load, took: make([]time.Duration, load.Callers)}
}

func (*runs) Close() error { return nil }

func (t *runs) ref(i int) actor.Ref { return t.cluster.Object(classes.Flow, t.keys.of(i)) }

func (t *runs) Do(ctx context.Context, op bench.Op) error {
	if err := t.ref(op.Object).Call(ctx, "Start", op.Object, nil); err != nil {
		return err
	}
	began := time.Now()
	if err := t.await(ctx, op.Object, t.took[op.Worker]); err != nil {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.unseen = append(t.unseen, op.Object)
		// Not %w: if Status did not run, the run has started all the same.
		return fmt.Errorf("the run was not seen done: %v", err)
	}
	t.took[op.Worker] = time.Since(began)
	return nil
}

// await waits until a run is done. Each call of Status counts as a cost of the run, so the first
// comes shortly before the expected end, and later ones come more rarely the longer it takes.
func (t *runs) await(ctx context.Context, object int, expected time.Duration) error {
	began := time.Now()
	for wait := expected * 2 / 3; ; wait = time.Since(began) / 5 {
		if err := sleep.For(ctx, max(wait, time.Millisecond)); err != nil {
			return err
		}
		t.asked.Add(1)
		switch s, err := actor.Call[flow.Status](ctx, t.ref(object), "Status", nil); {
		case err != nil || s.State == "done":
			return err
		case s.State != "running":
			return fmt.Errorf("its state is %q: %s", s.State, s.Error)
		}
	}
}

// Verify waits for the runs that no caller has seen done.
func (t *runs) Verify(ctx context.Context, told *bench.Tally) (*bench.Check, error) {
	c := &bench.Check{OK: true, What: "every run that was started is done"}
	c.Acknowledged, c.MayHaveRun = told.Total()
	c.Counted = c.Acknowledged
	waiting, cancel := context.WithTimeout(ctx, t.load.Timeout)
	defer cancel()
	for _, i := range t.unseen {
		if err := t.await(waiting, i, 0); err != nil {
			c.Fail("run %d is not done: %v", i, err)
		} else {
			c.Counted++
		}
	}
	return c, ctx.Err()
}
