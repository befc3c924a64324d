package suite

import (
	"context"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/bench"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// The CPUs are left out, because nothing waits for one in virtual time.
func TestOverloadedObjectKeepsItsGoodput(t *testing.T) {
	slowtest.Only(t)
	w := overloadWorkload()
	w.run = func(ctx context.Context, e *Env, _ Options) (*bench.Result, error) {
		return runOverload(ctx, e, w.Short.Load, oneObject)
	}
	r := runVirtualWorkload(t, w, nil)
	t.Log(r.Figures)
	for at, rate := range map[string]float64{"1.2": 60, "3": 150, "10": 500} {
		at = "one object at " + at + "x: "
		if math.Abs(figureOf(t, r, at+"offered")/rate-1) > 0.05 ||
			figureOf(t, r, at+"goodput") < 90 ||
			figureOf(t, r, at+"may have run") >= 2 {
			t.Errorf("%swant %v calls a second, full goodput and clear refusals", at, rate)
		}
	}
	var b strings.Builder
	if err := bench.WriteSVG(&b, []*bench.Result{r}); err != nil || strings.Contains(b.String(), "NaN") ||
		!strings.Contains(b.String(), "one object, capacity") {
		t.Errorf("%v\n%s", err, &b)
	}
}

func TestOverloadRefusesAGivenRate(t *testing.T) {
	_, err := runOverload(t.Context(), &Env{}, bench.Load{Rate: 5}, oneObject)
	if err == nil || !strings.Contains(err.Error(), "--rate") {
		t.Errorf("got %v", err)
	}
}

// A last neighbour cuts the nodes off, to show that the figures do notice harm.
func TestNeighboursReportHarm(t *testing.T) {
	slowtest.Only(t)
	w := neighboursWorkload()
	var harmless []neighbour
	w.run = func(ctx context.Context, e *Env, o Options) (*bench.Result, error) {
		harmless = listNeighbours(t.Context(), e.Cluster, o.Load, 200)
		apply := func(f Fault) {
			for _, addr := range e.Servers {
				if err := e.Nodes.Fault(ctx, f, addr); err != nil {
					t.Error(err)
				}
			}
		}
		cut := func(_ context.Context, measure func() error) (int64, error) {
			apply(Pause)
			defer apply(Resume)
			time.Sleep(3 * second)
			return 0, measure()
		}
		return runNeighbours(ctx, e, o.Load, append(harmless, neighbour{name: "cut", run: cut}))
	}
	r := runVirtualWorkload(t, w, func(o *Options) {
		o.Rate = 50
		o.Payload = 100
		o.Window = second / 2
		o.Timeout = second
	})
	t.Log(r.Figures)
	for _, n := range harmless[1:] {
		at := n.name + ": "
		if figureOf(t, r, at+"failed calls") != 0 ||
			figureOf(t, r, at+"schedules late, most") >= 1000 ||
			figureOf(t, r, at+"p99 / calm") <= 0 || figureOf(t, r, at+n.work) <= 0 {
			t.Errorf("%swant a real load that does no harm", at)
		}
	}
	if figureOf(t, r, "large writes: p99 in other shards") <= 0 {
		t.Error("the shards are not reported apart")
	}
	if figureOf(t, r, "cut: failed calls") == 0 ||
		figureOf(t, r, "cut: schedules late, most") < 2000 {
		t.Error("the figures do not show the outage")
	}
}
