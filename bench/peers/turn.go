package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/ringfence/ringfence/bench"
)

// turn is the part of a round that belongs to one system.
type turn struct {
	system  *system
	round   int // from 1
	options *options
	report  *report
}

// run starts the system in a new directory, and adds one result for each workload and way.
func (t turn) run(ctx context.Context, e env, loads []*workload) (err error) {
	if e.dir, err = t.options.makeDir(); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(e.dir)) }()

	starting, cancel := context.WithTimeoutCause(
		ctx, startTime+installTime, fmt.Errorf("not ready within %v", startTime+installTime),
	)
	c, err := t.system.start(starting, e)
	cancel()
	if err != nil {
		return err
	}
	defer func() {
		c.kill()
		err = errors.Join(err, c.close())
	}()

	for _, w := range loads {
		for _, way := range t.system.does[w.name] {
			t.options.say("  %s %s", w.name, way)
			if err := t.measure(ctx, c, w, way); err != nil {
				return err
			}
		}
	}
	return nil
}

// measure drives a workload with each number of processes that is worth trying, and keeps the
// fastest.
func (t turn) measure(ctx context.Context, c cluster, w *workload, way string) error {
	sizes := []int{t.system.nodes}
	pool, isPool := c.(resizable)
	if isPool && w.isParallel() {
		sizes = t.poolSizes(w)
	}

	var results []*bench.Result
	for _, size := range sizes {
		if isPool {
			if err := pool.resize(ctx, size); err != nil {
				return err
			}
		}
		runs, err := bench.Measure(ctx, t.report.Machine, bench.Spec{
			System:   t.system.name,
			Workload: w.name,
			Mode:     way,
			Nodes:    size,
			Conns:    t.system.conns,
			Load:     w.loadOn(t.system),
			Hooks:    bench.Hooks{CPU: c.cpu},
			Open: func(ctx context.Context) (bench.Target, error) {
				return c.open(ctx, w, way)
			},
		}, 1)
		if err != nil {
			return err
		}
		runs[0].Run = t.round
		results = append(results, runs[0])
	}

	slices.SortFunc(results, func(a, b *bench.Result) int { return cmp.Compare(rate(b), rate(a)) })
	t.report.Results = append(t.report.Results, results[0])
	t.report.Trials = append(t.report.Trials, results[1:]...)
	return nil
}

// poolSizes returns all candidates in the first round, and afterwards its winner.
func (t turn) poolSizes(w *workload) []int {
	for _, r := range t.report.Results {
		if r.System == t.system.name && r.Workload == w.name {
			return []int{r.Nodes}
		}
	}
	return t.options.poolSizes
}
