package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/flow"
	"github.com/ringfence/ringfence/node"
	"github.com/ringfence/ringfence/transport/client"
)

type adder struct{ s *actor.State }

func (a *adder) Add(ctx context.Context, by int) error {
	n, _, err := actor.Get[int](ctx, a.s.Storage(), "n")
	return errors.Join(err, a.s.Storage().Put(ctx, "n", n+by))
}

type longRun struct{ Steps, Bytes int }

// takeSteps takes a Step and a Call in turn.
func takeSteps(f *flow.Flow, r longRun) error {
	for i := range r.Steps / 2 {
		_, err := flow.Step(f, fmt.Sprint("read-", i), func(context.Context) ([]string, error) {
			return slices.Repeat([]string{strings.Repeat("x", 19)}, r.Bytes/20), nil
		})
		to := actor.ID{Class: "Adder", Key: f.ID().Key}
		if err = cmp.Or(err, f.Call(fmt.Sprint("add-", i), to, "Add", 1, nil)); err != nil {
			return err
		}
	}
	return nil
}

// BenchmarkLongRun reports what a run of 1,000 steps costs on one node, in runs of 100 steps.
func BenchmarkLongRun(b *testing.B) {
	ended, runs := make(chan error, 1), 0
	open := func(_ context.Context, s *actor.State) (*adder, error) { return &adder{s}, nil }
	classes := []actor.Class{actor.Define("Adder", open),
		flow.Define("Long", 1, func(f *flow.Flow, r longRun) error {
			err := takeSteps(f, r)
			if !errors.Is(err, flow.ErrSuspended) {
				ended <- err // asking for Status would add to the cost
			}
			return err
		})}
	measure := func(b *testing.B, c *client.Client, r longRun) (cpu, wall float64) {
		before, began := ownCPU(), time.Now()
		runs++
		err := c.Object("Long", fmt.Sprint(runs)).Call(b.Context(), "Start", r, nil)
		if err == nil {
			select {
			case err = <-ended:
			case <-time.After(5 * time.Minute):
				err = errors.New("the run has not ended")
			}
		}
		if err != nil {
			b.Fatal(err)
		}
		return (ownCPU() - before).Seconds(), time.Since(began).Seconds()
	}
	cfg := node.Config{Data: b.TempDir(), Listen: "127.0.0.1:0",
		Logger: slog.New(slog.DiscardHandler)}
	err := node.With(b.Context(), cfg, classes, func(_ context.Context, c *client.Client) error {
		for _, size := range []int{100, 20_000} {
			b.Run(fmt.Sprint(size, "B"), func(b *testing.B) {
				measure(b, c, longRun{100, size}) // warms up
				cpu, wall := map[int]float64{}, map[int]float64{}
				for b.Loop() {
					for _, steps := range append(slices.Repeat([]int{100}, 10), 1000) {
						used, took := measure(b, c, longRun{steps, size})
						cpu[steps], wall[steps] = cpu[steps]+used, wall[steps]+took
					}
				}
				b.ReportMetric(cpu[1000]/cpu[100]*10, "cpu-ratio")
				b.ReportMetric(wall[1000]/wall[100]*10, "time-ratio")
				b.ReportMetric(cpu[1000]/float64(b.N)*1000, "cpu-µs/step")
			})
		}
		return nil
	})
	if err != nil {
		b.Fatal(err)
	}
}
