package flow_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/flow"
	"github.com/ringfence/ringfence/actor/internal/kit"
	"github.com/ringfence/ringfence/actor/internal/run/journal"
)

// A step that must wait stops all later ones, so these tests may list steps in cmp.Or.

func TestRetriesWithoutLimit(t *testing.T) {
	var times []time.Time
	started(t, func(_ *run, f *flow.Flow) error {
		return f.Do("a", func(context.Context) error {
			switch times = append(times, time.Now()); len(times) {
			case 2:
				panic("boom")
			case 3:
				runtime.Goexit()
			case 4:
				return actor.ErrOverloaded // it has no name
			case 20:
				return (*actor.Error)(nil)
			}
			return errDown
		})
	}, func(r *run) {
		r.after(0, "running", "a", "is down", "")
		r.after(1300*time.Millisecond, "running", "a", "panicked: boom", "")
		r.after(2*time.Hour, "done", "", "", "")
		for i := 1; i < 20; i++ {
			least := min(time.Second<<(i-1), 5*time.Minute)
			if d := times[i].Sub(times[i-1]); d < least || d > least*5/4 {
				t.Errorf("attempt %d came after %v; want %v, or a quarter more", i+1, d, least)
			}
		}
	})
}

func TestFormerOwnerBeginsNoAttempt(t *testing.T) {
	var attempts atomic.Int32
	started(t, func(_ *run, f *flow.Flow) error {
		return cmp.Or(f.Do("a", func(context.Context) error {
			time.Sleep(time.Second) // virtual
			return nil
		}), f.Do("b", func(context.Context) error {
			attempts.Add(1)
			return nil
		}))
	}, func(r *run) {
		r.Advance(500 * time.Millisecond)
		r.Hold()
		r.Advance(time.Second)
		kit.DelayLease(r.Object, true) // it is paused while the attempt of b is being counted
		r.Release()
		r.Advance(time.Second)
		if attempts.Load() != 0 {
			t.Fatal("a step has begun without a lease")
		}

		r.Move()
		r.after(time.Minute, "done", "", "", "")
		if n := attempts.Load(); n != 1 {
			t.Errorf("the step ran %d times", n)
		}
	})
}

func TestOnlyAnImpossibleBackOffIsPulledIn(t *testing.T) {
	const now = 1 << 40
	for ahead, pulled := range map[int64]bool{0: false, 3_600_000: true} {
		s := journal.Step{Tries: 100}
		s.Retry(now+ahead, "down", 0.999)
		s.PullIn(now)
		if (s.Due == now) != pulled {
			t.Errorf("after a clock was %d ms ahead, it is due in %d ms", ahead, s.Due-now)
		}
	}
}

func TestResultsAreTheSameInEachPass(t *testing.T) {
	started(t, func(r *run, f *flow.Flow) error {
		v, err1 := flow.Step(f, "a", func(context.Context) (any, error) { return r.note("a"), nil })
		_, err2 := flow.Step(f, "b", func(context.Context) (int, error) {
			return r.note("b"), fmt.Errorf("wrapped: %w", actor.Fail("no", "100%% no"))
		})
		var n int
		err3 := f.Call("c", seller("sam"), "Add", 7, &n)
		err4 := f.Call("d", seller("frozen"), "Add", 7, &n)
		got := fmt.Sprintf("%T %v %v %v %v %v %v", v, v, err1, err2, n, err3, err4)
		if want := "int64 1 <nil> no: 100% no 7 <nil> frozen: the account is frozen"; got != want &&
			err4 != flow.ErrSuspended {
			t.Errorf("got %s; want %s", got, want)
		}
		return f.Sleep("e", time.Hour)
	}, func(r *run) {
		r.after(time.Hour-time.Millisecond, "running", "e", "", "a b")
		r.after(time.Millisecond, "done", "", "", "a b")
		r.call("Start", 0)
		r.after(time.Hour, "done", "", "", "a b")
	})
}

func TestInterruptedAttemptsUseUpNoTries(t *testing.T) {
	started(t, func(r *run, f *flow.Flow) error {
		return r.take(f, "a", time.Second, errDown, flow.Tries(2))
	}, func(r *run) {
		r.after(1500*time.Millisecond, "running", "a", "is down", "a")
		r.after(time.Second, "running", "a", "is down", "a a")
		r.Move()
		r.after(0, "running", "a", "interrupted", "a a a")
		r.Move()
		r.after(0, "running", "a", "interrupted", "a a a a")
		r.after(time.Second, "failed", "a", "gave-up", "a a a a")
	})
}

func TestStepWithOneTryRunsAtMostOnce(t *testing.T) {
	started(t, func(r *run, f *flow.Flow) error {
		return r.take(f, "a", time.Second, nil, flow.Tries(1))
	}, func(r *run) {
		r.after(500*time.Millisecond, "running", "a", "", "a")
		r.Move()
		r.after(0, "failed", "a", "gave-up", "a")
	})
}

// Whichever batch is lost, no step runs after its result was stored, and a Call counts once.
func TestLostBatches(t *testing.T) {
	for at := range 12 {
		started(t, func(r *run, f *flow.Flow) error {
			step := func(name string) error {
				return f.Do(name, func(context.Context) error {
					r.note(name)
					time.Sleep(time.Second)
					return nil
				})
			}
			return cmp.Or(step("a"), step("b"), f.Sleep("c", time.Second),
				f.Call("d", seller("slow"), "Add", 5, nil), step("e"))
		}, func(r *run) {
			r.Advance([]time.Duration{0, 1, 2, 3, 13, 14}[at/2] * time.Second)
			r.FailCommit()
			if at%2 == 1 {
				r.Advance(time.Second)
				r.FailCommit()
			}
			r.Advance(time.Hour)
			_ = r.Object.Object("Seller", "x").Call(r.t.Context(), "Add", 1, nil) // uses up a fault
			if s, n := r.status(), r.balance("slow"); s.State != "done" || n != 5 ||
				!slices.Equal(slices.Compact(r.notes()), []string{"a", "b", "e"}) {
				t.Errorf("fault %d: %+v, ran %v, added %d", at, s, r.notes(), n)
			}
		})
	}
}

func TestNothingBeginsBeforeItIsDurable(t *testing.T) {
	started(t, func(r *run, f *flow.Flow) error {
		return cmp.Or(r.take(f, "a", time.Second, nil), r.do(f, "b"))
	}, func(r *run) {
		r.Hold()
		r.Advance(5 * time.Second)
		if len(r.notes()) != 1 {
			t.Errorf("ran %v before the result of a was durable", r.notes())
		}
		r.Release()
		r.after(0, "done", "", "", "a b")
	})
}

func TestTimeouts(t *testing.T) {
	started(t, func(r *run, f *flow.Flow) error {
		return r.take(f, "a", time.Hour, nil, flow.Tries(1))
	}, func(r *run) {
		r.after(time.Minute-time.Millisecond, "running", "a", "", "a")
		r.after(time.Millisecond, "failed", "a", "deadline exceeded", "a")
	})
	// The host's limit for one event is 15 minutes.
	started(t, func(r *run, f *flow.Flow) error {
		err := r.take(f, "long", time.Hour, nil, flow.Timeout(1<<63-1))
		for i := range 20 {
			err = r.take(f, fmt.Sprint(i), 59*time.Second, nil)
		}
		return err
	}, func(r *run) {
		r.Advance(80 * time.Minute)
		if r.status().State != "done" || len(r.notes()) != 21 {
			t.Errorf("%+v, ran %v", r.status(), r.notes())
		}
	})
}

func TestStepIgnoresItsContext(t *testing.T) {
	started(t, func(r *run, f *flow.Flow) error {
		f.Undo(func() error { return r.do(f, "undo") })
		return f.Do("a", func(context.Context) error {
			r.note("a")
			time.Sleep(time.Hour)
			return r.do(f, "too late")
		}, flow.Timeout(time.Second), flow.Tries(2))
	}, func(r *run) {
		r.after(2*time.Second, "running", "a", "has not returned", "a")
		r.after(5*time.Second, "failed", "a", "gave-up", "a a undo")
		r.after(2*time.Hour, "failed", "a", "gave-up", "a a undo")
	})
}

func TestResultTooLarge(t *testing.T) {
	for size, opts := range map[int][]actor.ClassOption{3 << 20: nil,
		100_000: {actor.StorageLimit(50_000)}} {
		started(t, func(r *run, f *flow.Flow) error {
			_, err := flow.Step(f, "a", func(context.Context) (string, error) {
				r.note("a")
				return strings.Repeat("x", size), nil
			})
			return err
		}, func(r *run) { r.after(time.Hour, "failed", "a", "result-too-large", "a") }, opts...)
	}
	// Together they are more than one batch.
	started(t, func(r *run, f *flow.Flow) (err error) {
		for i := range 5 {
			_, err = flow.Step(f, fmt.Sprint(i), func(context.Context) ([]byte, error) {
				return make([]byte, 2<<20-8), nil
			})
		}
		return err
	}, func(r *run) { r.after(0, "done", "", "", "") })
}

func TestNestedStepIsAFailedAttempt(t *testing.T) {
	started(t, func(r *run, f *flow.Flow) error {
		return f.Do("a", func(context.Context) error { _ = r.do(f, "b"); return nil })
	}, func(r *run) { r.after(time.Minute, "running", "a", "in a step's function", "") })
}

func TestResultThatCannotBeEncodedEndsTheStep(t *testing.T) {
	for _, v := range []any{func() {}, struct{ id string }{"m1"}, actor.Raw{0xc1}} {
		started(t, func(r *run, f *flow.Flow) error {
			_, err := flow.Step(f, "a", func(context.Context) (any, error) {
				r.note("a")
				return v, nil
			})
			return err
		}, func(r *run) { r.after(time.Hour, "failed", "a", "bad-result", "a") })
	}
}

func TestErrorsOfStepsAreExported(t *testing.T) {
	started(t, func(r *run, f *flow.Flow) error {
		give := func(name string, v any) error {
			_, err := flow.Step(f, name, func(context.Context) (any, error) { return v, nil })
			return err
		}
		for _, c := range [][2]error{{f.Wait("a", 0, nil), flow.ErrTimeout},
			{r.take(f, "b", 0, errDown, flow.Tries(1)), flow.ErrGaveUp},
			{give("c", func() {}), flow.ErrBadResult},
			{give("d", make([]byte, 3<<20)), flow.ErrResultTooLarge}} {
			if !errors.Is(c[0], c[1]) || errors.Is(c[0], flow.ErrCanceled) {
				t.Errorf("%v; want %v", c[0], c[1])
			}
		}
		return nil
	}, func(r *run) { r.after(0, "done", "", "", "b") })
}

func TestSleepUntilKeepsItsFirstTime(t *testing.T) {
	started(t, func(_ *run, f *flow.Flow) error {
		return cmp.Or(f.SleepUntil("past", time.Time{}),
			f.SleepUntil("a", time.Now().Add(time.Hour)),
			f.SleepUntil("far", time.Now().AddDate(5000, 0, 0)))
	}, func(r *run) {
		r.after(time.Hour-time.Millisecond, "running", "a", "", "")
		r.after(time.Millisecond, "running", "far", "", "")
	})
}

func TestLoggerWritesEachLineOnce(t *testing.T) {
	started(t, func(r *run, f *flow.Flow) error {
		log := f.Logger().With("key", f.ID().Key)
		log.Info("first")
		_ = f.Sleep("a", time.Minute)
		log.Info("second")
		_ = f.Call("b", seller("sam"), "Add", 1, nil)
		log.Info("third")
		_ = f.Do("c", func(context.Context) error { f.Logger().Info("within"); return nil })
		return f.Wait("d", time.Hour, nil)
	}, func(r *run) {
		r.Advance(time.Minute)
		r.try("TrySignal", flow.Event{Name: "d"}, true)
		r.after(0, "done", "", "", "")
		for _, line := range []string{"first object=F/a key=a", "second", "third", "within"} {
			if strings.Count(r.logged(), "msg="+line) != 1 {
				t.Errorf("want %q once in\n%s", line, r.logged())
			}
		}
	})
}

func TestThousandStepsInOnePass(t *testing.T) {
	for n, state := range map[int]string{1000: "done", 1001: "stuck"} {
		var passes, ran atomic.Int32
		started(t, func(_ *run, f *flow.Flow) (err error) {
			passes.Add(1)
			for i := range n {
				err = f.Do(fmt.Sprint(i), func(context.Context) error { ran.Add(1); return nil })
			}
			return err
		}, func(r *run) {
			if s := r.status(); s.State != state || passes.Load() != 1 || ran.Load() != 1000 {
				t.Errorf("%d steps: %+v after %d passes and %d attempts", n, s, passes.Load(),
					ran.Load())
			}
		})
	}
}

func TestKeysAndExpiry(t *testing.T) {
	started(t, func(r *run, f *flow.Flow) error {
		r.note(f.Key("x"))
		r.note(f.Key("y"))
		return f.Sleep("a", time.Hour)
	}, func(r *run) {
		r.Advance(time.Hour + 30*24*time.Hour - time.Second)
		if r.status().State != "done" {
			t.Errorf("before its expiry: %+v", r.status())
		}
		r.Advance(time.Second)
		if len(r.Stored()) > 0 || r.status() != (flow.Status{}) {
			t.Errorf("after its expiry: %+v, %v", r.status(), r.Stored())
		}
		r.call("Start", 0)
		k := r.notes()
		if len(k) != 6 || k[0] != k[2] || k[1] != k[3] || k[0] == k[1] || k[4] == k[0] {
			t.Errorf("the keys of two passes, and of the next run: %v", k)
		}
	})
}

func TestResultStaysWhenTheNextStepHasNoRoom(t *testing.T) {
	fn := func(r *run, f *flow.Flow) error {
		return cmp.Or(r.do(f, "mail"), f.Sleep(strings.Repeat("x", 256), 0))
	}
	for _, opts := range [][]actor.ClassOption{nil, {actor.Atomic()}} {
		started(t, fn, func(r *run) {
			r.Advance(time.Minute)
			r.release(1, fn) // without the limit
			r.after(10*time.Minute, "done", "", "", "mail")
		}, append(opts, actor.StorageLimit(600))...)
	}
}
