package suite

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/bench"
)

func short() bench.Load {
	return bench.Load{
		Callers: 8,
		Objects: 20,
		Window:  600 * time.Millisecond,
		Warmup:  200 * time.Millisecond,
		Timeout: time.Second,
		Payload: 10,
	}
}

// drive runs Drive once on counters in memory, in virtual time.
func drive(t *testing.T, m *memory, mode Mode, l bench.Load) (r *bench.Result, err error) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		var target bench.Target
		if target, err = NewCounters(t.Context(), m, "Counter", mode, l); err == nil {
			r, err = bench.Drive(t.Context(), target, l, bench.Hooks{Sleep: virtualPause})
		}
	})
	return r, err
}

func TestDriveModes(t *testing.T) {
	for _, mode := range []Mode{Increment, Get, Echo} {
		for _, rate := range []float64{0, 2000} {
			l := short()
			l.Rate = rate
			r, err := drive(t, newMemory(), mode, l)
			if err != nil {
				t.Fatal(err)
			}
			if r.Ops < 1000 || r.OpsPerSecond <= 0 || r.P50 < 1000 || r.Max > 2000 ||
				r.P50 > r.P90 ||
				r.P90 > r.P99 ||
				r.P99 > r.P999 ||
				r.P999 > r.Max ||
				len(r.Errors) != 0 {
				t.Errorf("%s at rate %v: implausible: %+v", mode, rate, r)
			}
			if want := float64(r.Ops) / l.Window.Seconds(); r.OpsPerSecond != want ||
				time.Duration(r.Duration) != l.Window {
				t.Errorf("%s: %v ops/s in %v, want %v", mode, r.OpsPerSecond, r.Duration, want)
			}
			if r.Check == nil || !r.Check.OK || mode == Increment && r.Check.Counted < r.Ops {
				t.Errorf("%s: check %v", mode, r.Check)
			}
			var onLine int64
			for _, n := range r.Series.OK {
				onLine += n
			}
			h, err := hdrhistogram.Decode([]byte(r.Latencies))
			if err != nil || onLine != r.Ops || h.TotalCount() < r.Ops*9/10 {
				t.Errorf(
					"%s: %d ops, %d on the time line, %d in the histogram (%v)", mode, r.Ops,
					onLine, h.TotalCount(), err,
				)
			}
		}
	}
}

func TestIncrementsAddUp(t *testing.T) {
	unknown := &actor.Error{Code: actor.CodeUnreachable, Outcome: actor.MayHaveRun}
	refused := &actor.Error{Code: actor.CodeOverloaded, Outcome: actor.DidNotRun}
	for _, c := range []struct {
		name  string
		fault func(call int) (bool, error)
		ok    bool
		kinds string // kinds of the errors
	}{
		{"no fault", nil, true, ""},
		{"refused", func(n int) (bool, error) {
			return n%10 != 0, when(n%10 == 0, refused)
		}, true, "overloaded, did not run"},
		{"unknown, ran", func(n int) (bool, error) {
			return true, when(n%10 == 0, unknown)
		}, true, "unreachable, may have run"},
		{"unknown, did not run", func(n int) (bool, error) {
			return n%10 != 0, when(n%10 == 0, unknown)
		}, true, "unreachable, may have run"},
		{"acknowledged and lost", func(n int) (bool, error) { return n != 10, nil }, false, ""},
		{"refused and ran", func(n int) (bool, error) {
			return true, when(n%10 == 0, refused)
		}, false, "overloaded, did not run"},
	} {
		t.Run(c.name, func(t *testing.T) {
			m := newMemory()
			m.fault = c.fault
			r, err := drive(t, m, Increment, short())
			if err != nil {
				t.Fatal(err)
			}
			if r.Check.OK != c.ok || c.ok != (bench.Wrong([]*bench.Result{r}) == nil) {
				t.Errorf("check %v, want OK %v", r.Check, c.ok)
			}
			if n := r.Errors[c.kinds]; c.kinds != "" && n == 0 || len(r.Errors) > 1 {
				t.Errorf("errors %v, want some of %q", r.Errors, c.kinds)
			}
		})
	}
}

func when(cond bool, err error) error {
	if cond {
		return err
	}
	return nil
}

// Single counters that are wrong are found, even if their sum is right.
func TestCountersAreComparedOneByOne(t *testing.T) {
	told := bench.NewTally(bench.Load{Objects: 2})
	for _, object := range []int{0, 0, 1} {
		told.Note(object, nil)
	}
	counts := []int64{1, 2}
	c, err := checkCounts(
		t.Context(), bench.Load{Callers: 1}, told,
		func(_ context.Context, i int) (int64, error) { return counts[i], nil },
	)
	if err != nil || c.OK || c.Acknowledged != 3 || c.Counted != 3 || len(c.Wrong) != 2 {
		t.Errorf("check %v (%v)", c, err)
	}
}

// With Load.Fresh no object is called twice, and each is checked.
func TestFresh(t *testing.T) {
	refused := &actor.Error{Code: actor.CodeOverloaded, Outcome: actor.DidNotRun}
	m := newMemory()
	m.fault = func(n int) (bool, error) { return n%7 != 0, when(n%7 == 0, refused) }
	l := short()
	l.Fresh = true
	r, err := drive(t, m, Increment, l)
	if err != nil {
		t.Fatal(err)
	}
	for key, n := range m.counts {
		if n > 1 {
			t.Errorf("object %s was called %d times", key, n)
		}
	}
	if c := r.Check; !c.OK || c.Acknowledged != c.Counted || c.Counted == 0 || r.Objects != 0 {
		t.Errorf("check %v, objects %d", c, r.Objects)
	}
}

func TestFirstCallFails(t *testing.T) {
	m := newMemory()
	unknown := &actor.Error{Code: actor.CodeUnknownClass, Outcome: actor.DidNotRun,
		Message: "no class Counter"}
	m.fault = func(int) (bool, error) { return false, unknown }
	l := short()
	l.Window = time.Hour
	if _, err := drive(t, m, Increment, l); !errors.Is(err, actor.ErrUnknownClass) {
		t.Errorf("got %v", err)
	}
}

func TestUnknownModeIsRefused(t *testing.T) {
	_, err := NewCounters(t.Context(), newMemory(), "Counter", "write", bench.Load{})
	if err == nil || !strings.Contains(err.Error(), "want increment, get or echo") {
		t.Errorf("got %v", err)
	}
}

func virtualPause(_ context.Context, d time.Duration) { time.Sleep(d) }
