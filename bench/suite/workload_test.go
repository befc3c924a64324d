package suite

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/bench"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// virtual is a cluster of whole nodes in virtual time, on which workloads run. Workloads call its
// methods, but the test's goroutine executes them, because a nodetest.Cluster belongs to that
// goroutine.
type virtual struct {
	c     *nodetest.Cluster
	asked chan func()
	addrs []string
	gone  map[int]bool
}

func (v *virtual) ask(f func()) {
	done := make(chan struct{})
	v.asked <- func() { f(); close(done) }
	<-done
}

func (v *virtual) Addrs() (all []string) {
	for i, a := range v.addrs {
		if !v.gone[i] {
			all = append(all, a)
		}
	}
	return all
}

func (v *virtual) Fault(_ context.Context, f Fault, addr string) error {
	for i, a := range v.addrs {
		if a != addr {
			continue
		}
		v.gone[i] = f == Kill || f == Stop
		v.ask(
			map[Fault]func(){Kill: func() {
				v.c.Kill(i)
			}, Stop: func() { v.c.Stop(i) }, Start: func() { v.c.Restart(i) },
				Pause: func() { v.c.Cut(i) }, Resume: func() { v.c.Heal(i) }}[f],
		)
		return nil
	}
	return fmt.Errorf("no node at %s", addr)
}

func (v *virtual) Add(context.Context) (addr string, err error) {
	v.ask(func() { addr = v.c.Node(v.c.Add()).Addr() })
	v.addrs = append(v.addrs, addr)
	return addr, nil
}

// runVirtual runs a workload with 300 operations a second on three nodes, and checks what every
// result must have.
func runVirtual(t *testing.T, name string, change func(*Options)) (r *bench.Result) {
	t.Helper()
	w, err := Lookup(name)
	if err != nil {
		t.Fatal(err)
	}
	return runVirtualWorkload(t, w, change)
}

func runVirtualWorkload(t *testing.T, w Workload, change func(*Options)) (r *bench.Result) {
	t.Helper()
	var err error
	o := w.Short
	o.Callers = 16
	o.Objects = 16
	o.Window = 3 * time.Second
	o.Warmup = 200 * time.Millisecond
	o.Pause = 3 * time.Second
	o.Rate = 300
	if w.Name == "idle" || w.Name == "alarms" {
		o.Warmup = 0
	}
	if change != nil {
		change(&o)
	}
	synctest.Test(t, func(t *testing.T) {
		v := &virtual{c: nodetest.Start(t, w.Nodes, bench.Classes()...), asked: make(chan func()),
			gone: map[int]bool{}}
		for i := range v.c.Len() {
			v.addrs = append(v.addrs, v.c.Node(i).Addr())
		}
		sent := 0.0
		e := &Env{Cluster: v.c.Client(), Servers: v.addrs, Nodes: v, Started: w.Nodes,
			pause: virtualPause,
			Metrics: func(context.Context, string) (map[string]float64, error) {
				sent += 1000
				return map[string]float64{"ringfence_snapshot_sent_bytes_total": sent,
					collections: sent, "go_memstats_next_gc_bytes": 1e6,
					"ringfence_raft_leaderships_total": 0}, nil
			}}
		over := make(chan struct{})
		go func() { defer close(over); r, err = w.Run(t.Context(), e, o, 7) }()
		for running := true; running; {
			select {
			case f := <-v.asked:
				f()
			case <-over:
				running = false
			}
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	if r.Ops == 0 || r.Check == nil || !r.Check.OK || r.Workload != w.Name || r.Run != 7 ||
		r.System != "ringfence" ||
		r.Replicas == 0 {
		t.Errorf("%s: %+v, check %v", w.Name, r, r.Check)
	}
	return r
}

// figure returns one figure of a result.
func figureOf(t *testing.T, r *bench.Result, name string) float64 {
	t.Helper()
	for _, f := range r.Figures {
		if f.Name == name {
			return f.Value
		}
	}
	t.Fatalf("%s has no figure %q: %v", r.Workload, name, r.Figures)
	return 0
}

func phasesOf(r *bench.Result) (names []string) {
	for _, p := range r.Phases {
		names = append(names, p.Name)
	}
	return names
}

func TestKillAndPause(t *testing.T) {
	slowtest.Only(t)
	for _, name := range []string{"kill", "pause"} {
		r := runVirtual(t, name, nil)
		if n := figureOf(t, r, "objects of the node"); n < 1 || n > 15 {
			t.Errorf("%s: %v objects", name, n)
		}
		low, high := figureOf(t, r, "outage p50"), figureOf(t, r, "outage, longest")
		if low < 100 || high < low || high > 5000 {
			t.Errorf("%s: outages of %v to %v ms", name, low, high)
		}
		if figureOf(t, r, "double activations") != 0 || figureOf(t, r, "stale replies") != 0 {
			t.Errorf("%s: %v", name, r.Figures)
		}
		if got := strings.Join(phasesOf(r),
			", "); got != "calm, outage, without it, coming back, back" {
			t.Errorf("%s: phases %s", name, got)
		}
		if e := r.Series.Events; len(e) != 2 || !strings.HasPrefix(e[0].What, name+" node ") {
			t.Errorf("%s: events %v", name, e)
		}
		if calm, out := r.Phases[0], r.Phases[1]; calm.Max >= out.Max && out.Failed == 0 ||
			calm.Ops == 0 ||
			calm.Failed != 0 {
			t.Errorf("%s: %+v, then %+v", name, calm, out)
		}
	}
}

func TestRolling(t *testing.T) {
	slowtest.Only(t)
	r := runVirtual(t, "rolling", nil)
	if n := figureOf(t, r, "failed calls"); n != 0 {
		t.Errorf("%v calls failed: %v", n, r.Errors)
	}
	var what []string
	for _, e := range r.Series.Events {
		what = append(what, e.What)
	}
	if got := strings.Join(what,
		", "); got != "stop node 1, start node 1, stop node 2, start node 2, stop node 3, start node 3" {
		t.Errorf("events %s", got)
	}
}

func TestJoin(t *testing.T) {
	slowtest.Only(t)
	r := runVirtual(t, "join", func(o *Options) { o.Objects, o.Payload = 300, 100 })
	// 16 shards have 48 copies, so the fourth node's equal share is 12. With so few shards the
	// placement is uneven: hundreds of runs gave 7 to 16. No shard gains a copy there twice.
	if moved := figureOf(t, r, "replicas moved / least possible"); moved < 0.3 || moved > 16.0/12 {
		t.Errorf("it moved %v times what it had to", moved)
	}
	if least := figureOf(t, r, "least possible"); least < 0.75*300*100 || least > 0.75*300*200 {
		t.Errorf("%v bytes are the least", least)
	}
	if bytes := figureOf(t, r, "bytes moved"); bytes <= 0 ||
		figureOf(t, r, "bytes moved / least possible") != bytes/figureOf(t, r, "least possible") {
		t.Errorf("figures %v", r.Figures)
	}
	if owners := figureOf(t, r, "objects with a new owner"); owners <= 0 || owners > 60 {
		t.Errorf("%v %% of the objects have another owner", owners)
	}
	if figureOf(t, r, "p99 calm") <= 0 || figureOf(t, r, "p99 while it joins") <= 0 ||
		figureOf(t, r, "time to balance") <= 0 {
		t.Errorf("figures %v", r.Figures)
	}
}

func TestAlarms(t *testing.T) {
	slowtest.Only(t)
	r := runVirtual(t, "alarms", func(o *Options) {
		o.Objects, o.Callers, o.Window = 200, 4, 2*time.Second
	})
	if r.Objects != 200 || r.Check.Counted != 200 || figureOf(t, r, "ran more than once") != 0 ||
		figureOf(t, r, "set after they were due") != 0 {
		t.Errorf("%v, figures %v", r.Check, r.Figures)
	}
	if due := figureOf(t, r, "steady: due in a second"); due != 50 {
		t.Errorf("%v are due in a second, want 50", due)
	}
	if late := figureOf(t, r, "burst: lateness most"); late < 0 || late > 2000 {
		t.Errorf("the last of the burst was %v ms late", late)
	}
}

func TestSteadyWorkloads(t *testing.T) {
	slowtest.Only(t)
	for _, name := range []string{"twin", "storm", "read"} {
		runVirtual(t, name, func(o *Options) { o.Window = time.Second })
	}
	r := runVirtual(t, "single", func(o *Options) { o.Window = time.Second })
	if r.Replicas != 1 {
		t.Errorf("single has %d replicas", r.Replicas)
	}
}

func TestList(t *testing.T) {
	slowtest.Only(t)
	r := runVirtual(t, "list", func(o *Options) {
		o.Callers = 1
		o.Objects = 2500
		o.Warmup = 0
		o.Rate = 0
	})
	if r.Check.Counted != 2500 || r.Ops < 3 {
		t.Errorf("%d pages, %v", r.Ops, r.Check)
	}
}

// TestTails runs a workload with people who watch. They change nothing but the name of the run.
func TestTails(t *testing.T) {
	r := runVirtual(t, "spread", func(o *Options) {
		o.Tails, o.Window = Tails{Stalled: 2, Reading: 1}, time.Second
	})
	if r.Workload != "spread" || r.Mode != "with 2 stalled tails and 1 tail" {
		t.Errorf("the run is called %q %q", r.Workload, r.Mode)
	}
}

func TestWorkloads(t *testing.T) {
	seen := map[string]bool{}
	for _, w := range Workloads() {
		if seen[w.Name] || w.Summary == "" || w.Text == "" || w.Nodes < 1 || w.run == nil {
			t.Errorf("%+v", w)
		}
		seen[w.Name] = true
		for _, o := range []Options{w.Default, w.Short} {
			if err := o.Check(); err != nil || o.Window <= 0 {
				t.Errorf("%s: %v", w.Name, err)
			}
		}
		if !w.Faults && !w.Metrics {
			continue
		}
		if _, err := w.Run(t.Context(), &Env{}, Options{}, 1); err == nil ||
			!strings.Contains(err.Error(), "but cannot") {
			t.Errorf("%s without processes: %v", w.Name, err)
		}
	}
	bad := Options{Load: bench.Load{Callers: -1}}
	if _, err := hotWorkload().Run(t.Context(), &Env{}, bad, 1); err == nil ||
		!strings.Contains(err.Error(), "-1 callers") {
		t.Errorf("got %v", err)
	}
	if _, err := Lookup("frobnicate"); err == nil || !strings.Contains(err.Error(), "hot, spread") {
		t.Errorf("got %v", err)
	}
}

func TestOnlyWorkloadsThatAskNodesNeedServers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := &Env{Cluster: nodetest.Start(t, 1, bench.Classes()...).Client(), pause: virtualPause,
			Metrics: func(context.Context, string) (map[string]float64, error) { return nil, nil }}
		o := Options{Load: bench.Load{Callers: 1, Objects: 1, Rate: 20, Window: time.Second}}

		if r, err := hotWorkload().Run(t.Context(), e, o, 1); err != nil || r.Ops == 0 {
			t.Errorf("got %+v, %v", r, err)
		}
		for _, w := range []Workload{singleWorkload(), listWorkload(), idleWorkload()} {
			if _, err := w.Run(t.Context(), e, o, 1); !errors.Is(err, errNoServers) {
				t.Errorf("%s: got %v", w.Name, err)
			}
		}
	})
}
