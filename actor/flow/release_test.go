package flow_test

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/actortest"
	"github.com/ringfence/ringfence/actor/flow"
)

type (
	amount struct{ Amount int }
	cents  struct{ Cents int }
)

// holding is a flow that gets a T from source, and then sleeps.
func holding[T any](version int, source string) actor.Class {
	if source == "argument" {
		return flow.Define("F", version, func(f *flow.Flow, _ T) error {
			return f.Sleep("pause", time.Minute)
		})
	}
	return flow.Define("F", version, func(f *flow.Flow, arg actor.Raw) (err error) {
		switch source {
		case "step":
			_, err = flow.Step(f, "a", func(context.Context) (v T, err error) {
				err = actor.Unmarshal(arg, &v)
				return v, err
			})
		case "call":
			err = f.Call("a", seller("sam"), "Echo", arg, new(T))
		case "wait":
			err = f.Wait("a", time.Hour, new(T))
		}
		return cmp.Or(err, f.Sleep("pause", time.Minute))
	})
}

func TestRenamedFieldStopsTheRun(t *testing.T) {
	for _, source := range []string{"argument", "step", "call", "wait"} {
		first, renamed := holding[[]amount](1, source), holding[[]cents](1, source)
		for name, c := range map[string]struct {
			releases []actor.Class
			stuck    bool // under the second
		}{
			"restored":       {[]actor.Class{first, renamed, first}, true},
			"version raised": {[]actor.Class{first, renamed, holding[[]cents](2, source)}, true},
			"another type": {
				[]actor.Class{first, holding[[]struct{ Note string }](1, source)}, false},
			"always so": {[]actor.Class{renamed, renamed}, false},
		} {
			synctest.Test(t, func(t *testing.T) {
				r := newRun(t, c.releases[0])
				r.signal("a", []amount{{900}})
				r.call("Start", []amount{{900}})
				for i, class := range c.releases[1:] {
					actortest.Update[any](r.Object, class)
					r.Advance(6 * time.Minute)
					s := r.status()
					ok := s.State == "done"
					if i == 0 && c.stuck {
						ok = s.State == "stuck" && strings.Contains(s.Error, `"Amount"`) &&
							strings.Contains(s.Error, `"Cents"`)
					}
					if !ok {
						t.Errorf("%s, %s, release %d: %+v", source, name, i+2, s)
					}
				}
				if name == "version raised" && !strings.Contains(r.logged(), "field=Amount") {
					t.Errorf("%s: the lost field is not in the log:\n%s", source, r.logged())
				}
			})
		}
	}
}

func TestRollbackFreesARunThatNewerCodeOnlyLookedAt(t *testing.T) {
	for _, newer := range []code{firstRelease, func(*run, *flow.Flow) error { panic("boom") }} {
		started(t, firstRelease, func(r *run) {
			r.release(2, newer)
			r.status()
			r.signal("other", 1)
			r.call("Start", 0)
			r.call("Wake", nil)
			r.release(1, firstRelease)
			r.after(5*time.Minute, "done", "", "", "charge log mail")
		})
	}
	with(t, approval, func(r *run) {
		r.release(2, approval)
		r.signal("ok", "ann")
		r.release(1, approval)
		r.call("Start", 0)
		r.after(time.Second, "done", "", "", "ask ann")
	})
}

func TestStepOfNewerCodeKeepsOlderCodeAway(t *testing.T) {
	started(t, firstRelease, func(r *run) {
		r.release(2, func(r *run, f *flow.Flow) error {
			return cmp.Or(firstRelease(r, f), f.Sleep("more", time.Hour))
		})
		r.Advance(time.Minute)
		r.release(1, firstRelease)
		if err := r.Call(r.t.Context(), "Status", nil, nil); !errors.Is(err, actor.ErrNewerState) {
			t.Errorf("Status: %v", err)
		}
	})
}

// A release has added a step without a new version, and both releases have started runs.
func TestHasFitsTheRunsOfBothReleases(t *testing.T) {
	added := func(r *run, f *flow.Flow) error {
		return cmp.Or(r.do(f, "check"), firstRelease(r, f))
	}
	both := func(r *run, f *flow.Flow) error {
		if f.Has("check") || !f.Has("charge") {
			return added(r, f)
		}
		return firstRelease(r, f)
	}
	started(t, firstRelease, func(r *run) {
		r.release(1, added)
		r.after(time.Minute, "stuck", "check", "Flow.Has", "charge log")
		r.release(1, both)
		r.after(5*time.Minute, "done", "", "", "charge log mail")
	})
	for _, first := range []code{added, both} {
		started(t, first, func(r *run) {
			r.release(1, both)
			r.after(time.Minute, "done", "", "", "check charge log mail")
		})
	}
}

func TestPanicBeginsNoDeferredStep(t *testing.T) {
	fn := func(n *int) code {
		return func(r *run, f *flow.Flow) error {
			defer r.do(f, "unlock")
			_ = r.do(f, "lock")
			*n++
			return r.do(f, "work")
		}
	}
	started(t, fn(nil), func(r *run) {
		r.after(time.Hour, "stuck", "lock", "panicked", "lock")
		r.release(1, fn(new(0)))
		r.after(5*time.Minute, "done", "", "", "lock work unlock")
	})
}

func TestFlowThatRecoversMayTakeSteps(t *testing.T) {
	started(t, func(r *run, f *flow.Flow) (err error) {
		defer func() {
			_ = recover()
			err = cmp.Or(r.do(f, "alert"), f.Sleep("pause", time.Hour), r.do(f, "mail"))
		}()
		panic("boom")
	}, func(r *run) { r.after(time.Hour, "done", "", "", "alert mail") })
}

func TestRecoveryEndsEvenIfItsStepHasAnotherNameEachTime(t *testing.T) {
	started(t, func(r *run, f *flow.Flow) (err error) {
		defer func() {
			_ = recover()
			err = f.Sleep(strings.Repeat("x", min(r.note("pass"), 9)), 0)
		}()
		panic("boom")
	}, func(r *run) { r.after(0, "done", "", "", "pass pass") })
}
