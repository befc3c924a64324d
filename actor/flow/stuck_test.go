package flow_test

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/actortest"
	"github.com/ringfence/ringfence/actor/flow"
)

func charge[R any](r *run, f *flow.Flow, name string) error {
	_, err := flow.Step(f, name, func(context.Context) (v R, _ error) {
		r.note(name)
		return v,
			nil
	})
	return err
}

func firstRelease(r *run, f *flow.Flow) error {
	return cmp.Or(charge[int](r, f, "charge"), r.do(f, "log"), f.Sleep("pause", time.Minute),
		r.do(f, "mail"))
}

// Nothing runs while the code does not fit. The run goes on after a release that does.
func TestCodeChanges(t *testing.T) {
	for want, fn := range map[string]code{
		`reach the stored step "charge"`: func(r *run, f *flow.Flow) error { return r.do(f, "pay") },
		`reach the stored step "log"`: func(r *run, f *flow.Flow) error {
			return charge[int](r, f, "charge")
		},
		`reach the stored step "pause"`: func(r *run, f *flow.Flow) error {
			f.Undo(func() error { return r.do(f, "refund") })
			return cmp.Or(charge[int](r, f, "charge"), r.do(f, "log"), errDown)
		},
		"does not fit its type": func(r *run, f *flow.Flow) error {
			return charge[[]int](r, f, "charge")
		},
		"without a result": func(r *run, f *flow.Flow) error { return charge[int](r, f, "log") },
		"began as a sleep": func(r *run, f *flow.Flow) error { return r.do(f, "pause") },
		"of an Undo": func(r *run, f *flow.Flow) error {
			f.Undo(func() error { return firstRelease(r, f) })
			return errDown
		},
		"for two steps": func(r *run, f *flow.Flow) error {
			return cmp.Or(r.do(f, "log"), r.do(f, "log"))
		},
		"want 1 to 256 bytes": func(r *run, f *flow.Flow) error { return r.do(f, "") },
		"panicked: boom":      func(*run, *flow.Flow) error { panic("boom") },
		"none of its steps":   func(*run, *flow.Flow) error { return flow.ErrSuspended },
	} {
		started(t, firstRelease, func(r *run) {
			r.release(2, fn)
			r.Advance(time.Hour)
			if s := r.status(); s.State != "stuck" || !strings.Contains(s.Error, want) ||
				s.Version != 1 || len(r.notes()) != 2 {
				t.Errorf("%+v, ran %v; want stuck with %q", s, r.notes(), want)
			}
			r.release(2, func(r *run, f *flow.Flow) error {
				if f.Version() == 1 {
					return cmp.Or(firstRelease(r, f), r.do(f, "added"))
				}
				return fn(r, f)
			})
			r.after(5*time.Minute, "done", "", "", "charge log mail added")
		})
	}
}

func TestArgumentNoLongerFits(t *testing.T) {
	started(t, firstRelease, func(r *run) {
		actortest.Update[any](r.Object, flow.Define("F", 2, func(*flow.Flow,
			[]int) error {
			return nil
		}))
		r.after(time.Minute, "stuck", "", "the argument does not fit", "charge log")
	})
}

func TestOlderCodeLeavesANewerRunAlone(t *testing.T) {
	with(t, firstRelease, func(r *run) {
		r.release(2, firstRelease)
		r.call("Start", 0)
		r.release(1, firstRelease)
		r.Advance(time.Hour)
		if err := r.Call(r.t.Context(), "Status", nil, nil); !errors.Is(err, actor.ErrNewerState) ||
			len(r.notes()) != 2 {
			t.Errorf("Status: %v; ran %v", err, r.notes())
		}
		r.release(2, firstRelease)
		r.after(7*time.Minute, "done", "", "", "charge log mail")
	})
}

func TestUndoIsNeverSkipped(t *testing.T) {
	fn := func(tolerant bool) code {
		return func(r *run, f *flow.Flow) error {
			f.Undo(func() error { return r.do(f, "first") })
			f.Undo(func() error {
				err := r.take(f, "second", 0, actor.Fail("no", "never"))
				if !tolerant {
					return err
				}
				return nil
			})
			f.Undo(func() error { return r.do(f, "third") })
			return cmp.Or(r.do(f, "a"), errDown)
		}
	}
	started(t, fn(false), func(r *run) {
		r.call("Cancel", nil)
		r.after(60*24*time.Minute, "stuck", "second", "cannot undo: no: never", "a third second")
		r.release(1, fn(true))
		r.after(5*time.Minute, "failed", "a", "is down", "a third second first")
	})
}

func TestCallCannotLeave(t *testing.T) {
	started(t, func(_ *run, f *flow.Flow) error {
		return f.Call("a", seller("sam"), "Settled", strings.Repeat("x", 65<<10), nil)
	}, func(r *run) {
		r.after(time.Hour, "stuck", "a", "64 KiB", "")
		r.call("Cancel", nil)
		r.after(0, "failed", "a", "canceled", "")
	})
}

func TestSwallowingErrSuspendedDoesNoHarm(t *testing.T) {
	for _, fn := range []code{
		func(r *run, f *flow.Flow) error {
			_ = f.Sleep("a", time.Minute)
			_ = r.do(f, "b")
			return nil
		},
		func(r *run, f *flow.Flow) error {
			_ = f.Sleep("a", time.Minute)
			n, _ := flow.Step(f, "b", func(context.Context) (*int,
				error) {
				return new(r.note("b")), nil
			})
			*n++
			return nil
		},
		func(r *run, f *flow.Flow) error {
			for f.Sleep("a", time.Minute) != nil {
			}
			return r.do(f, "b")
		},
	} {
		started(t, fn, func(r *run) {
			r.after(time.Second, "running", "a", "", "")
			r.after(time.Minute, "done", "", "", "b")
		})
	}
}

func TestBadDefinitions(t *testing.T) {
	fn := func(*flow.Flow, int) error { return nil }
	for want, c := range map[string]actor.Class{
		"StateVersion(0)": flow.Define("F", 0, fn),
		"is nil":          flow.Define[int]("F", 1, nil),
		"cannot be sent":  flow.Define("F", 1, func(*flow.Flow, func()) error { return nil }),
	} {
		if err := c.Err(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v; want %s", err, want)
		}
	}
}

// Two releases of one version have named a step differently, and each has started runs.
func TestRenamedFitsTheRunsOfBothNames(t *testing.T) {
	release := func(name func(*flow.Flow) string, down bool) code {
		return func(r *run, f *flow.Flow) error {
			return cmp.Or(f.Do(name(f), func(context.Context) error {
				r.note(name(f))
				if down {
					return errDown
				}
				return nil
			}), f.Sleep("pause", time.Minute), r.do(f, "mail"))
		}
	}
	fixed := func(name string) func(*flow.Flow) string {
		return func(*flow.Flow) string { return name }
	}
	both := release(func(f *flow.Flow) string { return f.Renamed("pay", "charge") }, false)
	for first, other := range map[string]string{"charge": "pay", "pay": "charge"} {
		for down, ran := range map[bool]string{false: first, true: first + " " + first} {
			started(t, release(fixed(first), down), func(r *run) {
				r.release(1, release(fixed(other), false))
				r.after(time.Minute, "stuck", other, "Flow.Renamed", first)
				r.release(1, both)
				r.after(7*time.Minute, "done", "", "", ran+" mail")
			})
		}
	}
	started(t, both, func(r *run) { r.after(2*time.Minute, "done", "", "", "pay mail") })
}

func TestStuckRunKeepsTheDeadlineOfItsWait(t *testing.T) {
	wait := func(_ *run, f *flow.Flow) error { return f.Wait("packed", time.Hour, nil) }
	for at, want := range map[time.Duration][2]string{59 * time.Minute: {"done", ""},
		61 * time.Minute: {"failed", "timeout"}} {
		started(t, wait, func(r *run) {
			r.release(1, func(*run, *flow.Flow) error { panic("boom") })
			r.call("Wake", nil)
			r.Advance(at)
			r.call("Signal", flow.Event{Name: "packed"})
			r.Advance(time.Hour)
			r.release(1, wait)
			r.Advance(6 * time.Minute)
			if s := r.status(); s.State != want[0] || !strings.Contains(s.Error, want[1]) {
				t.Errorf("after a signal at %v: %+v, want %q", at, s, want)
			}
		})
	}
}
