package bench

import (
	"context"
	"errors"
	"math"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestCutShort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		l := Load{Callers: 8, Objects: 20, Window: time.Hour, Timeout: time.Second}
		_, err := driveVirtual(ctx, &slow{}, l, Hooks{OnProgress: func(p Progress) {
			if p.Rate <= 0 || p.Elapsed <= 0 || p.Warmup {
				t.Errorf("progress %+v", p)
			}
			cancel()
		}})
		if !errors.Is(err, context.Canceled) {
			t.Errorf("got %v", err)
		}
	})
}

// slow is a target whose operations take a millisecond. It stops between from and to, measured from
// its first operation.
type slow struct {
	from, to time.Duration

	once  sync.Once
	began time.Time
}

func (s *slow) Do(ctx context.Context, _ Op) error {
	s.once.Do(func() { s.began = time.Now() })
	time.Sleep(time.Millisecond) // in virtual time
	if at := time.Since(s.began); at >= s.from && at < s.to {
		select {
		case <-time.After(s.to - at):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

func (*slow) Close() error { return nil }

// driveVirtual is Drive with pauses in virtual time.
func driveVirtual(ctx context.Context, target Target, l Load, h Hooks) (*Result, error) {
	if err := l.Fill(); err != nil {
		return nil, err
	}
	h.Sleep = func(_ context.Context, d time.Duration) { time.Sleep(d) }
	return newDriver(target, l, h).drive(ctx)
}

// A target stops for one second of ten. A closed loop hardly notices, because its callers stop
// asking. An open loop does: each operation that was due in that second waited for the rest of it.
func TestOpenLoopOmitsNothing(t *testing.T) {
	stall := func() *slow { return &slow{from: 4 * time.Second, to: 5 * time.Second} }
	l := Load{Callers: 4, Objects: 1, Window: 10 * time.Second}
	synctest.Test(t, func(t *testing.T) {
		r, err := driveVirtual(t.Context(), stall(), l, Hooks{})
		if err != nil {
			t.Fatal(err)
		}
		if r.P999 > 2000 || r.Max < 900_000 {
			t.Errorf("a closed loop: p99.9 %v, max %v", r.P999, r.Max)
		}
	})
	synctest.Test(t, func(t *testing.T) {
		l.Rate = 1000
		r, err := driveVirtual(t.Context(), stall(), l, Hooks{})
		if err != nil {
			t.Fatal(err)
		}
		h, err := r.histogram()
		if err != nil {
			t.Fatal(err)
		}
		if n := h.TotalCount(); n != 10_000 {
			t.Errorf("%d operations have a latency, want all 10,000 that were due", n)
		}
		// A tenth of the operations was due while the target stood still. The later ones had to
		// wait until the callers caught up: 4 callers do 4,000 a second, so the backlog of 1,000 is
		// gone a third of a second later. The latencies fall from 1 s to 0 in two straight lines.
		for q, want := range map[float64]float64{85: 0.001, 95: 0.625, 99: 0.925} {
			if got := float64(h.ValueAtQuantile(q)) / 1e6; math.Abs(got-want) > 0.05 {
				t.Errorf("quantile %v is %.3f s, want %.3f", q, got, want)
			}
		}
		if len(r.Errors) != 0 {
			t.Errorf("errors %v", r.Errors)
		}
	})
}

// Operations that were due in the window count even if they could never start.
func TestOpenLoopCountsWhatIsLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := Load{Callers: 2, Objects: 1, Window: 10 * time.Second, Rate: 100,
			Timeout: 20 * time.Second}
		r, err := driveVirtual(t.Context(), &slow{from: 5 * time.Second, to: time.Hour}, l, Hooks{})
		if err != nil {
			t.Fatal(err)
		}
		h, err := r.histogram()
		if err != nil {
			t.Fatal(err)
		}
		var failed int64
		for _, n := range r.Errors {
			failed += n
		}
		if n := h.TotalCount() + failed; n != 1000 {
			t.Errorf("%d succeeded and %v failed: %d of 1,000", h.TotalCount(), r.Errors, n)
		}
		if r.Errors["timeout"] < 4 || failed < 490 {
			t.Errorf("errors %v", r.Errors)
		}
	})
}

// deadlines is a target that records how much time its operations have.
type deadlines struct {
	mu          sync.Mutex
	least, most time.Duration
}

func (d *deadlines) Do(ctx context.Context, _ Op) error {
	at, _ := ctx.Deadline()
	d.mu.Lock()
	d.least, d.most = min(d.least, time.Until(at)), max(d.most, time.Until(at))
	d.mu.Unlock()
	time.Sleep(10 * time.Millisecond) // virtual
	return ctx.Err()
}

func (d *deadlines) Close() error { return nil }

// Operations share contexts, but each has its full time.
func TestEachOperationHasItsTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, rate := range []float64{0, 100} {
			d := &deadlines{least: time.Hour}
			r, err := driveVirtual(
				t.Context(), d,
				Load{Callers: 3, Objects: 1, Window: 20 * time.Second, Rate: rate,
					Timeout: 2 * time.Second},
				Hooks{},
			)
			if err != nil || len(r.Errors) > 0 {
				t.Fatal(err, r.Errors)
			}
			if d.least < 2*time.Second || d.most > 2200*time.Millisecond ||
				d.most-d.least < 150*time.Millisecond {
				t.Errorf("rate %v: operations had %v to %v", rate, d.least, d.most)
			}
		}
	})
}

// The window of a drive with Hooks.During ends when During returns. Its events are on the time
// line, and CPU is called at both ends.
func TestDuring(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		asked := 0
		for _, rate := range []float64{0, 100} {
			r, err := driveVirtual(
				t.Context(),
				&slow{},
				Load{Callers: 2, Objects: 1, Warmup: time.Second, Rate: rate},
				Hooks{
					CPU: func() (time.Duration, error) {
						asked++
						return time.Duration(asked) * time.Hour, nil
					},
					During: func(_ context.Context, s *Stage) error {
						time.Sleep(2 * time.Second)
						s.Mark("node %d", 3)
						time.Sleep(time.Second)
						return nil
					}},
			)
			if err != nil {
				t.Fatal(err)
			}
			if e := r.Series.Events; len(e) != 1 || e[0].What != "node 3" ||
				time.Duration(e[0].At) != 2*time.Second {
				t.Errorf("events %v", e)
			}
			if time.Duration(r.Duration) != 3*time.Second || len(r.Series.OK) != 30 ||
				r.Series.OK[29] == 0 {
				t.Errorf("the window took %v, time line %+v", time.Duration(r.Duration), r.Series)
			}
			if hours := r.CPUPerOp * float64(r.Ops) / 3.6e9; hours < 1 || hours > 1.01 {
				t.Errorf("%v µs of processor time for each of %d operations", r.CPUPerOp, r.Ops)
			}
		}
		broken := errors.New("the node did not start")
		_, err := driveVirtual(
			t.Context(), &slow{}, Load{Callers: 2, Objects: 1},
			Hooks{During: func(context.Context, *Stage) error { return broken }},
		)
		if !errors.Is(err, broken) {
			t.Errorf("got %v", err)
		}
	})
}

func TestLoadRefused(t *testing.T) {
	for want, l := range map[string]Load{
		"-1 callers":           {Callers: -1},
		"-2 objects":           {Objects: -2},
		"none may be negative": {Warmup: -1},
		"payload of 9000000":   {Payload: 9000000},
		"a rate of -1":         {Rate: -1},
		"a rate of NaN":        {Rate: math.NaN()},
		"read fraction 1.5":    {Reads: 1.5},
		"read fraction NaN":    {Reads: math.NaN()},
		"every operation uses": {Fresh: true, Pinned: true},
	} {
		if err := l.Check(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: got %v, want %q", l, err, want)
		}
	}
	if err := (Load{}).Check(); err != nil {
		t.Errorf("the defaults are refused: %v", err)
	}
}
