package flow_test

import (
	"cmp"
	"fmt"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/flow"
)

func TestLargeReplyIsNoRefusal(t *testing.T) {
	for size, opts := range map[int][]actor.ClassOption{300 << 10: nil,
		100_000: {actor.StorageLimit(50_000)}} {
		call := func(reply any) code {
			return func(_ *run, f *flow.Flow) error {
				return f.Call("a", seller("sam"), "Print", size, reply)
			}
		}
		started(t, call(nil), func(r *run) { r.after(0, "done", "", "", "") }, opts...)
		started(t, call(new([]byte)), func(r *run) {
			r.after(time.Hour, "stuck", "a", "passes nil", "")
			r.release(1, call(nil))
			r.after(5*time.Minute, "done", "", "", "")
			if r.balance("sam") != 1 {
				t.Error("the method has not run exactly once")
			}
		}, opts...)
	}
	started(t, func(_ *run, f *flow.Flow) error {
		return f.Call("a", seller("sam"), "Refuse", "reply-too-large", nil)
	}, func(r *run) { r.after(0, "failed", "a", "reply-too-large", "") })
}

// skip takes n steps that need no commit of their own.
func skip(f *flow.Flow, prefix string, n int) (err error) {
	for i := 0; i < n && err == nil; i++ {
		err = f.Sleep(fmt.Sprint(prefix, i), 0)
	}
	return err
}

func TestLimitOfStepsLeavesAWayOut(t *testing.T) {
	fn := func(steps, undos int) code {
		return func(_ *run, f *flow.Flow) error {
			f.Undo(func() error { return skip(f, "u", undos) })
			return cmp.Or(skip(f, "s", steps), errDown)
		}
	}
	started(t, fn(1200, 1001), func(r *run) {
		r.after(0, "stuck", "s1000", "Cancel it", "")
		r.call("Cancel", nil)
		r.after(0, "failed", "s1000", "canceled", "")
	})
	started(t, fn(1200, 1200), func(r *run) {
		r.release(1, fn(1000, 1200))
		r.after(5*time.Minute, "stuck", "u1000", "leaves it out", "")
		r.release(1, fn(1000, 1000))
		r.after(5*time.Minute, "failed", "s999", "is down", "")
	})
}

func TestLongRunWaitsWithinItsPass(t *testing.T) {
	started(t, func(r *run, f *flow.Flow) error {
		r.note("pass")
		err := skip(f, "s", 20)
		for i := 1; i <= 20 && err == nil; i++ {
			var n int
			if err = cmp.Or(f.Call(fmt.Sprint("add", i), seller("sam"), "Add", 1, &n),
				f.Sleep(fmt.Sprint("nap", i), 100*time.Millisecond)); err == nil && n != i {
				t.Errorf("call %d has returned %d", i, n)
			}
		}
		return cmp.Or(err, f.Call("slow", seller("slow"), "Add", 1, nil))
	}, func(r *run) {
		r.after(2*time.Second-time.Millisecond, "running", "nap20", "", "pass")
		r.after(5*time.Second, "running", "slow", "", "pass")
		r.Evict()
		r.after(6*time.Second, "done", "", "", "pass pass")
	})
}

func TestPassThatLingersMissesNothing(t *testing.T) {
	fn := func(_ *run, f *flow.Flow) error {
		if err := cmp.Or(skip(f, "s", 100), f.Sleep("nap", time.Second)); err != nil {
			return err
		}
		return f.Call("add", seller("slow"), "Add", 1, nil)
	}
	started(t, fn, func(r *run) {
		r.call("Cancel", nil)
		r.after(0, "failed", "nap", "canceled", "")
	})
	started(t, fn, func(r *run) {
		began := time.Now()
		r.release(1, fn)
		if time.Since(began) > 0 {
			t.Errorf("a hand-over has waited for %v", time.Since(began))
		}
	})
	for _, at := range []time.Duration{0, time.Second} {
		for _, fault := range []func(*run){(*run).Move, (*run).FailCommit,
			func(r *run) { r.call("Wake", nil) }} {
			started(t, fn, func(r *run) {
				r.Advance(at)
				fault(r)
				r.after(time.Minute, "done", "", "", "")
				if r.balance("slow") != 1 {
					t.Error("the method has not run exactly once")
				}
			})
		}
	}
}
