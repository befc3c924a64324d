package flow_test

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor/flow"
)

// Each test here does what an error advises.

// An index in the first name too would rename a stored step, and the run would stay stuck.
func TestIndexInLaterNamesFreesALoop(t *testing.T) {
	loop := func(indexed bool) code {
		return func(r *run, f *flow.Flow) (err error) {
			for i := range 3 {
				name := "mail"
				if indexed && i > 0 {
					name = fmt.Sprint(name, i)
				}
				err = r.do(f, name)
			}
			return err
		}
	}
	started(t, loop(false), func(r *run) {
		r.after(0, "stuck", "mail", "add the index to each name but the first", "mail")
		r.release(1, loop(true))
		r.after(6*time.Minute, "done", "", "", "mail mail1 mail2")
	})
}

func TestKeyInPlaceOfALargeArgumentFreesACall(t *testing.T) {
	started(t, func(_ *run, f *flow.Flow) error {
		return f.Call("tell", seller("sam"), "Settled", strings.Repeat("x", 65<<10), nil)
	}, func(r *run) {
		r.after(0, "stuck", "tell", "store the data and send its key", "")
		r.release(1, func(r *run, f *flow.Flow) error {
			return cmp.Or(r.do(f, "store"), f.Call("tell", seller("sam"), "Settled", "key", nil))
		})
		r.after(6*time.Minute, "done", "", "", "store")
	})
}

func TestKeyInPlaceOfALargeResultHelpsLaterRuns(t *testing.T) {
	returning := func(result string) code {
		return func(_ *run, f *flow.Flow) error {
			_, err := flow.Step(f, "a", func(context.Context) (string, error) { return result, nil })
			return err
		}
	}
	started(t, returning(strings.Repeat("x", 3<<20)), func(r *run) {
		r.after(0, "failed", "a", "return its key", "")
	})
	started(t, returning("key"), func(r *run) { r.after(0, "done", "", "", "") })
}

// A step that only ends with its context times out forever if its work takes longer.
func TestLongerTimeoutLetsASlowStepFinish(t *testing.T) {
	heeding := func(timeout time.Duration) code {
		return func(r *run, f *flow.Flow) error {
			return r.take(f, "a", time.Minute, nil, flow.Timeout(timeout))
		}
	}
	started(t, func(_ *run, f *flow.Flow) error {
		return f.Do("a", func(context.Context) error { time.Sleep(time.Minute); return nil },
			flow.Timeout(time.Second))
	}, func(r *run) {
		r.after(2*time.Second, "running", "a", "end with its context, and raise flow.Timeout", "")
		r.release(1, heeding(2*time.Minute))
		r.after(2*time.Minute, "done", "", "", "a")
	})
}

func TestStepMovedOutOfAnotherRuns(t *testing.T) {
	started(t, func(r *run, f *flow.Flow) error {
		return f.Do("a", func(context.Context) error { return r.do(f, "b") })
	}, func(r *run) {
		r.after(0, "running", "a", "in a step's function", "")
		r.release(1, func(r *run, f *flow.Flow) error { return cmp.Or(r.do(f, "a"), r.do(f, "b")) })
		r.after(time.Minute, "done", "", "", "a b")
	})
}
