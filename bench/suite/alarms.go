package suite

import (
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

func alarmsWorkload() Workload {
	l := bench.Load{Callers: 256, Objects: 100_000, Window: normally, Timeout: 30 * second}
	long, short := Options{Load: l}, Options{Load: l}
	short.Objects, short.Window = 10_000, briefly
	return Workload{
		Name:    "alarms",
		Summary: "alarms: how fast they are set, how many run per second, how late they are",
		Nodes:   3,
		Default: long,
		Short:   short,
		Text: "Each of --objects objects sets one alarm, durably: this gives the rate and the " +
			"latency. Half of the alarms are due at the same time. They show how fast " +
			"alarms run, and how late the last one is. The others are due one after the " +
			"other, evenly over --duration. They show how late an alarm is when nothing " +
			"delays it. Lateness counts from the due time to the start of the handler, by " +
			"the owner's clock. Each acknowledged alarm must run, never early, and with the " +
			"time that it was set to. No other alarm may run. The handler stores what it " +
			"saw.",
		run: runAlarms,
	}
}

func runAlarms(ctx context.Context, e *Env, o Options) (*bench.Result, error) {
	lead, err := e.leadOf(ctx, o.Load)
	if err != nil {
		return nil, err
	}
	t := &alarms{
		cluster: e.Cluster,
		keys:    newKeys(ctx),
		load:    o.Load,
		burst:   time.Now().Add(lead).Truncate(time.Millisecond),
	}
	t.steady = t.burst.Add(lead).Truncate(time.Millisecond)
	l := o.Load
	l.Fresh = true
	l.Limit = o.Objects
	l.Window = time.Hour
	l.Warmup = 0
	r, err := e.drive(ctx, t, l, e.hooks())
	if r != nil {
		r.Objects = o.Objects
		r.Figures = t.figures
	}
	return r, err
}

// leadOf returns how long before their due time to start setting the alarms: 1.5 times the duration
// of as many writes, plus two seconds.
func (e *Env) leadOf(ctx context.Context, l bench.Load) (time.Duration, error) {
	n := l.Objects
	l.Objects, l.Window, l.Warmup = 1000, second, second/2
	t, err := NewCounters(ctx, e.Cluster, classes.Counter, Increment, l)
	if err != nil {
		return 0, err
	}
	r, err := e.drive(ctx, t, l, bench.Hooks{Sleep: e.pause})
	if err != nil {
		return 0, err
	}
	if r.Ops == 0 {
		return 0, fmt.Errorf("nothing was written within a second")
	}
	return time.Duration(1.5*float64(n)/r.OpsPerSecond*float64(second)) + 2*second, nil
}

// alarms is the target whose operations each set one alarm. The alarms of even objects are due at
// burst. Those of odd objects are due after steady, spread evenly over the load's Window.
type alarms struct {
	cluster       Objects
	keys          keys
	load          bench.Load
	burst, steady time.Time
	late          atomic.Int64   // alarms that were set after their due time
	figures       []bench.Figure // set by Verify
}

func (t *alarms) ref(i int) actor.Ref { return t.cluster.Object(classes.Alarm, t.keys.of(i)) }

func (*alarms) Close() error { return nil }

// due returns the due time of an object's alarm in milliseconds since 1970.
func (t *alarms) due(object int) int64 {
	if object%2 == 0 {
		return t.burst.UnixMilli()
	}
	return t.steady.Add(time.Duration(
		float64(t.load.Window) * float64(object) / float64(t.load.Objects),
	)).UnixMilli()
}

func (t *alarms) Do(ctx context.Context, op bench.Op) error {
	err := t.ref(op.Object).Call(ctx, "Set", t.due(op.Object), nil)
	if time.Now().UnixMilli() > t.due(op.Object) {
		t.late.Add(1)
	}
	return err
}

// alarmGrace is how late the last alarm may be before it counts as lost.
const alarmGrace = 2 * time.Minute

// Verify waits until every alarm that was set has run.
func (t *alarms) Verify(ctx context.Context, told *bench.Tally) (*bench.Check, error) {
	last := t.due(told.Objects() | 1)
	if err := sleep.For(ctx, time.Until(time.UnixMilli(last))); err != nil {
		return nil, err
	}
	logs := make([]classes.AlarmLog, told.Objects())
	missing := make([]int, len(logs))
	for i := range missing {
		missing[i] = i
	}
	for {
		err := parallel.Do(ctx, t.load.Callers, len(missing),
			func(ctx context.Context, i int) (err error) {
				logs[missing[i]], err = call[classes.AlarmLog](ctx, t.ref(missing[i]), t.load,
					"Log", nil)
				return err
			})
		if err != nil {
			return nil, fmt.Errorf("cannot read which alarms have run: %w", err)
		}
		missing = slices.DeleteFunc(missing, func(i int) bool {
			return logs[i].Runs > 0 || told.Acked(i) == 0
		})
		if len(missing) == 0 || time.Since(time.UnixMilli(last)) > alarmGrace {
			break
		}
		if err := sleep.For(ctx, 100*time.Millisecond); err != nil {
			return nil, err
		}
	}
	return t.judge(told, logs), nil
}

// judge compares the alarms that ran with those that were set.
func (t *alarms) judge(told *bench.Tally, logs []classes.AlarmLog) *bench.Check {
	c := &bench.Check{OK: true, What: "every alarm that was set has run, none early"}
	var again float64
	var burst, steady []int64 // lateness in microseconds
	for i, l := range logs {
		acked, doubt := told.Acked(i), told.InDoubt(i)
		c.Acknowledged, c.MayHaveRun = c.Acknowledged+acked, c.MayHaveRun+doubt
		if l.Runs == 0 {
			if acked > 0 {
				c.Fail("alarm %d has not run %v after it was due", i, alarmGrace)
			}
			continue
		}
		c.Counted++
		if l.Runs > 1 {
			again++
		}
		late := l.Ran - t.due(i)*1000
		switch {
		case acked+doubt == 0:
			c.Fail("alarm %d ran although it was not set", i)
		case l.Scheduled != t.due(i)*1000:
			c.Fail("alarm %d ran with a due time that is %d µs off the one it was set to", i,
				l.Scheduled-t.due(i)*1000)
		case late < 0:
			c.Fail("alarm %d ran %d µs early", i, -late)
		}
		if i%2 == 0 {
			burst = append(burst, late)
		} else {
			steady = append(steady, late)
		}
	}
	slices.Sort(burst)
	slices.Sort(steady)
	t.figures = append(lateness("burst", burst), lateness("steady", steady)...)
	if len(burst) > 0 && burst[len(burst)-1] > 0 {
		t.figures = append(
			t.figures,
			newFigure("burst: ran in a second",
				float64(len(burst))/(float64(burst[len(burst)-1])/1e6), "/s"),
		)
	}
	t.figures = append(
		t.figures,
		newFigure("steady: due in a second", float64(len(steady))/t.load.Window.Seconds(), "/s"),
		newFigure("ran more than once", again, ""),
		newFigure("set after they were due", float64(t.late.Load()), ""),
	)
	return c
}

// lateness returns figures for sorted microseconds.
func lateness(what string, us []int64) (all []bench.Figure) {
	if len(us) == 0 {
		return nil
	}
	for _, q := range []struct {
		name string
		at   float64
	}{{"p50", 0.5}, {"p99", 0.99}, {"most", 1}} {
		v := us[min(len(us)-1, int(q.at*float64(len(us))))]
		all = append(all,
			newFigure(fmt.Sprintf("%s: lateness %s", what, q.name), float64(v)/1000, "ms"))
	}
	return all
}
