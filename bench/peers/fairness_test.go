package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/bench"
	"github.com/ringfence/ringfence/bench/suite"
	"github.com/ringfence/ringfence/ring/util/sleep"
)

func mustParse(t *testing.T, args string) *options {
	t.Helper()
	o, err := parse(strings.Fields(args))
	if err != nil {
		t.Fatal(err)
	}
	return o
}

func TestNodesKeepTheirDefaultGOGC(t *testing.T) {
	t.Setenv("GOGC", "")
	p, err := newFamily().start("node", readyLine, io.Discard, "sh", "-c", "echo ready $GOGC")
	if err != nil {
		t.Fatal(err)
	}
	defer processes{p}.kill()
	if got, err := p.waitReady(t.Context()); got != "" || err != nil {
		t.Errorf("GOGC is %q, %v", got, err)
	}

	measureHeap := []string{"idle", "sockets", "schedules"} // eventsMethod names them
	for _, w := range suite.Workloads() {
		if len(w.NodeEnv) > 0 && !slices.Contains(measureHeap, w.Name) {
			t.Errorf("bench %s sets %v", w.Name, w.NodeEnv)
		}
	}
}

func TestOnlyTheSameJavaScriptHasARatioToWorkerd(t *testing.T) {
	byDefault := mustParse(t, "--systems workerd").systems[0]
	for _, w := range workloads() {
		r := &report{workloads: workloads(), Results: []*bench.Result{
			result(1, "ringfence", w.name, "", 2, 1, true),
			result(1, "workerd", w.name, "", 1, 1, true)}}
		if runs := byDefault.does[w.name] != nil; runs != w.isJS() {
			t.Errorf("workerd runs %s: %v", w.name, runs)
		}
		got := r.finish().Rows[1].Ratio.Median
		if workerdSystem().does[w.name] != nil && (got != 0) != w.isJS() {
			t.Errorf("%s has the ratio %v", w.name, got)
		}
	}

	if mustParse(t, "--systems workerd --workloads hot").systems[0].does["hot"] == nil {
		t.Error("workerd does not run hot on request")
	}
}

// fakePool is fastest with four processes.
type fakePool struct {
	processes
	sizes []int
}

func (p *fakePool) resize(_ context.Context, n int) error {
	p.sizes = append(p.sizes, n)
	return nil
}

func (p *fakePool) Do(ctx context.Context, _ bench.Op) error {
	excess := p.sizes[len(p.sizes)-1] - 4
	return sleep.For(ctx, time.Duration(1+excess*excess)*50*time.Millisecond)
}

func (p *fakePool) open(context.Context, *workload, string) (bench.Target, error) { return p, nil }
func (p *fakePool) close() error                                                  { return nil }
func (p *fakePool) Close() error                                                  { return nil }

func TestWorkerdKeepsItsFastestNumberOfProcesses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := mustParse(t, "--workloads js,js-lone --workerd-processes 2,4,8")
		r := &report{workloads: o.workloads}
		pool := &fakePool{}
		for round := range 2 {
			for _, w := range o.workloads {
				err := turn{workerdSystem(), round + 1, o, r}.measure(t.Context(), pool, w, "")
				if err != nil {
					t.Fatal(err)
				}
			}
		}

		if want := []int{2, 4, 8, 1, 4, 1}; !slices.Equal(pool.sizes, want) {
			t.Errorf("processes: %v, want %v", pool.sizes, want)
		}
		if rows := r.finish().Rows; len(rows) != 2 || rows[0].name() != "workerd (4 processes)" {
			t.Errorf("rows: %+v", rows)
		}
	})
}

func TestBuildsTakeTurnsToRunFirst(t *testing.T) {
	o := mustParse(t, "--systems ringfence,last-release --workloads hot,spread-minute --runs 2 "+
		"--duration 1ms --minute 1ms --warmup 0s --quiet")
	var order []string
	for _, s := range o.systems {
		s.start = func(_ context.Context, e env) (cluster, error) {
			order = append(order, e.binary)
			return struct{ cluster }{&fakePool{sizes: []int{4}}}, nil
		}
	}

	r := &report{Build: build{path: "new"}, Release: build{path: "old"}, Systems: make([]about, 2)}
	err := r.measureRounds(t.Context(), o)
	if got := strings.Join(order, " "); err != nil || got != "new old old new new old" ||
		len(r.Results) != 6 {
		t.Errorf("order %q, %d results, %v", got, len(r.Results), err)
	}
}

func TestLossesAreNamed(t *testing.T) {
	faster := result(1, releaseName, "hot", "", 200, 10, true)
	faster.CPUPerOp /= 2
	r := &report{Blocks: comparisons, workloads: workloads(), Results: []*bench.Result{faster,
		result(1, "ringfence", "hot", "", 100, 10, true),
		result(1, "nats", "hot", asPut, 50, 20, true)}}

	wantOnce(t, fmt.Sprint(r.finish().peerBlocks()),
		"| 0.50 | 2.00 | 2 of 3 | rate, CPU\n", "| 2.00 | 1.00 | 2 of 3 |\n")
}

func TestADifferenceWithinTheSpreadIsNone(t *testing.T) {
	r := &report{Blocks: []string{"release"}, workloads: workloads()}
	for round, rate := range []float64{80, 90, 110} {
		r.Results = append(r.Results,
			result(round, ringfenceName, "hot", "", rate, 10, true),
			result(round, releaseName, "hot", "", 100, 10, true),
			result(round, ringfenceName, "read", "", rate, 10, true),
			result(round, releaseName, "read", "", 200, 10, true))
	}

	wantOnce(t, fmt.Sprint(r.finish().peerBlocks()), "\ncommand:",
		"| none (0.90, 0.80 to 1.10) | 1.00 | 2 of 3 |\n",
		"| 0.45 (0.40 to 0.55) | 1.00 | - | rate\n")
}

func TestOneNodeHasItsOwnRatioToWorkerd(t *testing.T) {
	r := &report{Blocks: comparisons, workloads: workloads(), Results: []*bench.Result{
		result(1, ringfenceName, "sql", "", 100, 10, true),
		result(1, oneNodeName, "sql", "", 300, 10, true),
		result(1, workerdName, "sql", "", 200, 10, true)}}
	r.finish()

	for block, want := range map[string]float64{"workers": 0.5, "one-node": 1.5} {
		rows := r.rowsOf(block)
		i := slices.IndexFunc(rows, func(w row) bool { return w.System == workerdName })
		if len(rows) != 2 || rows[i].Ratio.Median != want {
			t.Errorf("%s: %+v", block, rows)
		}
	}
}

func TestABlockRunsOnlyItsSystems(t *testing.T) {
	for block, want := range map[string][]string{
		"release":  {ringfenceName, releaseName},
		"workers":  {ringfenceName, releaseName, workerdName},
		"one-node": {oneNodeName, workerdName},
	} {
		all := mustParse(t, "--blocks "+block).systems
		busy := slices.DeleteFunc(all, func(s *system) bool { return len(s.does) == 0 })
		if got := namesOf(busy); !slices.Equal(got, want) {
			t.Errorf("%s runs %v, want %v", block, got, want)
		}
	}
}
