package nodetest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// flooder does more in one method than the limits allow.
type flooder struct {
	s     *actor.State
	paged *atomic.Bool
}

func (f *flooder) Start(ctx context.Context, method string) error {
	return f.s.Send(ctx, f.s.ID(), method, 0)
}

// Fill sets more schedules than a batch holds.
func (f *flooder) Fill(ctx context.Context, from int) (err error) {
	for i := from; i < manySchedules && err == nil; i++ {
		if f.paged.Load() && i == from+50 {
			return f.s.Send(ctx, f.s.ID(), "Fill", i)
		}
		err = setLargeSchedule(ctx, f.s, i)
	}
	return err
}

func (f *flooder) Remind(context.Context, []byte) error { return nil }

// manySchedules of setLargeSchedule are beyond what one event may write.
const manySchedules = 130

func setLargeSchedule(ctx context.Context, s *actor.State, n int) error {
	return s.Schedule(ctx, fmt.Sprint(n), actor.At(time.Now().AddDate(1, 0, 0)), "Remind",
		make([]byte, 60<<10))
}

const flooded = 70_000

// Flood sends to a class that no node has.
func (f *flooder) Flood(ctx context.Context, _ int) (err error) {
	for i := 0; i < flooded && err == nil; i++ {
		err = f.s.Send(ctx, actor.ID{Class: "Absent", Key: "a"}, "Add", i)
	}
	return err
}

func startFlooder(t *testing.T, method string, paged *atomic.Bool,
	opts ...actor.ClassOption) *ops.Client {
	c := Start(t, 1, actor.Define("Flooder",
		func(_ context.Context, s *actor.State) (*flooder, error) {
			return &flooder{s, paged}, nil
		}, opts...))
	if err := c.Client().Object("Flooder", "a").Call(t.Context(), "Start", method, nil); err != nil {
		t.Fatal(err)
	}
	return (&overseen{Cluster: c}).operator()
}

func TestDoctorNamesALimitAtOnceAndPagesCureIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var paged atomic.Bool
		operator := startFlooder(t, "Fill", &paged, actor.Atomic())
		wantNamed := func(after time.Duration, want bool) {
			time.Sleep(after)
			h, err := operator.Health(t.Context())
			if err != nil || want != slices.ContainsFunc(h.Findings, func(f ops.Finding) bool {
				return strings.Contains(f.Problem, "Flooder/a (method Fill)") &&
					strings.Contains(f.Advice, "by pages")
			}) {
				t.Fatalf("doctor has %+v (%v); want the limit named: %v", h, err, want)
			}
		}
		wantNamed(500*time.Millisecond, true)
		paged.Store(true)
		wantNamed(15*time.Second, false)
	})
}

func TestToolsHandleAnOutboxPastTheCount(t *testing.T) {
	slowtest.Only(t)
	synctest.Test(t, func(t *testing.T) {
		ctx, operator := t.Context(), startFlooder(t, "Flood", nil)
		wantWaiting := func(n int, before error) {
			t.Helper()
			time.Sleep(time.Second)
			i, err := operator.Inspect(ctx, "Flooder/a")
			if err = errors.Join(before, err); err != nil || i.MessageCount != n {
				t.Fatalf("inspect has %+v (%v), want %d messages", i, err, n)
			}
		}
		wantWaiting(flooded, nil)
		var lines []ops.Line
		for l, err := range operator.Export(ctx, ops.ExportOptions{}) {
			if err != nil {
				t.Fatal(err)
			}
			lines = append(lines, l)
		}
		wantWaiting(0, operator.Delete(ctx, ops.DeleteRequest{Object: "Flooder/a"}))
		_, err := operator.Import(ctx, func(yield func(ops.Line, error) bool) {
			for i := 0; i < len(lines) && yield(ops.ParseLine(i+1, lines[i].JSON)); i++ {
			}
		}, ops.ImportOptions{})
		wantWaiting(flooded, err)
	})
}
