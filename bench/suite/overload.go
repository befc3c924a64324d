package suite

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/bench"
	"github.com/ringfence/ringfence/bench/internal/classes"
	"github.com/ringfence/ringfence/ring/util/sleep"
)

// overloadFactors are the offered loads, as multiples of the capacity.
var overloadFactors = []float64{1.2, 3, 10}

// bottleneck is something that can be overloaded.
type bottleneck struct {
	name, method string
	objects      int
	callers      int // enough to keep it busy in a closed loop
}

var oneObject = bottleneck{"one object", "Hold", 1, 8}

func overloadWorkload() Workload {
	l := bench.Load{Callers: 1 << 16, Objects: 5000, Window: normally, Warmup: 2 * second,
		Timeout: second}
	short := l
	short.Window, short.Warmup = 2*second, second/2
	return Workload{
		Name:    "overload",
		Summary: "goodput against offered load, for one object and for the CPUs",
		Nodes:   3,
		Metrics: true,
		Default: Options{Load: l},
		Short:   Options{Load: short},
		Text: "First one object needs 20 ms for each call. Then --objects objects compute for " +
			"some milliseconds in each call. For both, a closed loop finds the capacity, and an " +
			"open loop offers 1.2, 3 and 10 times as much, each for --duration. Goodput counts " +
			"the calls that succeed within --timeout, which defaults to 1s here. Each --warmup is " +
			"extended by the time that a queue needs to grow that long. The row of the run is " +
			"the closed loop of the CPUs, and --plot draws the goodput. Each call increments a " +
			"counter. " + addUp,
		run: func(ctx context.Context, e *Env, o Options) (*bench.Result, error) {
			callers := max(8*len(e.Servers), 4*runtime.NumCPU(), 32)
			return runOverload(ctx, e, o.Load, oneObject,
				bottleneck{"CPUs", "Compute", o.Objects, callers})
		},
	}
}

func runOverload(ctx context.Context, e *Env, l bench.Load, all ...bottleneck) (r *bench.Result,
	err error) {
	if l.Rate != 0 {
		return nil, errors.New("cannot use a given rate: the rates follow from the capacity; " +
			"leave out --rate")
	}
	if err := e.awaitStableOwners(ctx); err != nil {
		return nil, err
	}
	o := &overload{e, l, bench.Check{OK: true,
		What: "the counters add up, and no refused call ran"}}
	var curves []bench.Curve
	for _, b := range all {
		closed := l
		closed.Callers, closed.Timeout = min(l.Callers, b.callers), choreTime
		if r, _, err = o.drive(ctx, b, closed); err != nil {
			return nil, fmt.Errorf("cannot find the capacity of %s: %w", b.name, err)
		}
		if r.Ops == 0 {
			return nil, fmt.Errorf("cannot find the capacity of %s: no call succeeded in %v; "+
				"raise --duration", b.name, l.Window)
		}
		c := bench.Curve{Name: b.name, Capacity: r.OpsPerSecond}
		for _, factor := range overloadFactors {
			p, err := o.measurePoint(ctx, b, c.Capacity, factor)
			if err != nil {
				return nil, fmt.Errorf("%s at %v times the capacity: %w", b.name, factor, err)
			}
			c.Points = append(c.Points, p)
		}
		curves = append(curves, c)
	}
	r.Curves, r.Check, r.Timeout = curves, &o.check, bench.Seconds(l.Timeout)
	for _, c := range curves {
		r.Figures = append(r.Figures, listCurveFigures(c)...)
	}
	return r, nil
}

func listCurveFigures(c bench.Curve) []bench.Figure {
	all := []bench.Figure{newFigure(c.Name+": capacity", c.Capacity, "/s")}
	for _, p := range c.Points {
		at := fmt.Sprintf("%s at %vx: ", c.Name, p.Factor)
		all = append(all, newFigure(at+"offered", p.Offered, "/s"),
			newFigure(at+"goodput", 100*p.Goodput/c.Capacity, "% of capacity"),
			newFigure(at+"may have run", 100*p.MayHaveRun, "%"),
			newFigure(at+"elections", p.Elections, ""))
	}
	return all
}

// overload is one run of the workload.
type overload struct {
	env   *Env
	load  bench.Load
	check bench.Check // of all its drives
}

func (o *overload) measurePoint(ctx context.Context, b bottleneck,
	capacity, factor float64) (bench.CurvePoint, error) {
	l := o.load
	l.Rate = factor * capacity
	// Enough for every call to last until its deadline. With fewer, the loop would be closed.
	l.Callers = min(l.Callers, b.callers+int(1.25*l.Rate*l.Timeout.Seconds()))
	// Until the queue is as long as the deadline, even a node that refuses nothing looks good.
	l.Warmup += time.Duration(1.1 * float64(l.Timeout) / (factor - 1))
	before, err := o.env.countLeaderships(ctx)
	if err != nil {
		return bench.CurvePoint{}, err
	}
	r, t, err := o.drive(ctx, b, l)
	if err != nil {
		return bench.CurvePoint{}, err
	}
	after, err := o.env.countLeaderships(ctx)
	offered := float64(t.offered.Load())
	return bench.CurvePoint{Factor: factor, Offered: offered / l.Window.Seconds(),
		Goodput: r.OpsPerSecond, MayHaveRun: float64(t.inDoubt.Load()) / max(offered, 1),
		Elections: after - before}, err
}

// drive loads new objects, and adds their check to that of the run.
func (o *overload) drive(ctx context.Context, b bottleneck, l bench.Load) (*bench.Result,
	*busyCalls, error) {
	l.Objects = b.objects
	t := &busyCalls{cluster: o.env.Cluster, keys: newKeys(ctx), method: b.method}
	h := o.env.hooks()
	h.During = func(ctx context.Context, _ *bench.Stage) error {
		t.measuring.Store(true)
		defer t.measuring.Store(false)
		return sleep.For(ctx, l.Window)
	}
	r, err := o.env.drive(ctx, t, l, h)
	if err != nil {
		return nil, nil, err
	}
	o.check.Acknowledged += r.Check.Acknowledged
	o.check.MayHaveRun += r.Check.MayHaveRun
	o.check.Counted += r.Check.Counted
	for _, text := range r.Check.Wrong {
		o.check.Fail("%s: %s", b.name, text)
	}
	return r, t, nil
}

// choreTime is the timeout of calls that prepare or check a measurement.
const choreTime = 30 * second

// chores is the load of such calls.
var chores = bench.Load{Callers: 32, Timeout: choreTime}

// busyCalls is the target whose operations call one method of the class busy.
type busyCalls struct {
	cluster Objects
	keys    keys
	method  string

	measuring        atomic.Bool
	offered, inDoubt atomic.Int64 // of the calls that began while measuring
}

func (*busyCalls) Close() error { return nil }

func (t *busyCalls) ref(i int) actor.Ref { return t.cluster.Object(classes.Busy, t.keys.of(i)) }

func (t *busyCalls) Do(ctx context.Context, op bench.Op) error {
	counts := t.measuring.Load()
	err := t.ref(op.Object).Call(ctx, t.method, nil, nil)
	if counts {
		t.offered.Add(1)
		if err != nil && !didNotRun(err) {
			t.inDoubt.Add(1)
		}
	}
	return err
}

func (t *busyCalls) Verify(ctx context.Context, told *bench.Tally) (*bench.Check, error) {
	return checkCounts(ctx, chores, told, func(ctx context.Context, i int) (int64, error) {
		return call[int64](ctx, t.ref(i), chores, "Get", nil)
	})
}

// countLeaderships returns how often a replica has become leader, by election or by transfer.
func (e *Env) countLeaderships(ctx context.Context) (float64, error) {
	return e.metric(ctx, e.Servers, "ringfence_raft_leaderships_total")
}

// awaitStableOwners waits until no leader has changed for two seconds. A new cluster still spreads
// its shards, and those moves must not count against the load.
func (e *Env) awaitStableOwners(ctx context.Context) error {
	if err := e.whole(ctx, e.Servers, e.Started > 0); err != nil {
		return err
	}
	for last, began := -1.0, time.Now(); time.Since(began) < time.Minute; {
		n, err := e.countLeaderships(ctx)
		if err != nil || n == last {
			return err
		}
		last = n
		if err := sleep.For(ctx, 2*second); err != nil {
			return err
		}
	}
	return errors.New("cannot begin: shards have kept changing their owners for a minute; " +
		"use machines without other load")
}
