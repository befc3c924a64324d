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

func TestEventThatDoesNotFitIsSetAside(t *testing.T) {
	for _, at := range []time.Duration{0, time.Minute} { // before the Wait, and during it
		started(t, approval, func(r *run) {
			r.Advance(at)
			for i := range 10 {
				r.signal("ok", i)
			}
			r.signal("ok", "ann")
			r.after(time.Second, "done", "", "", "ask ann")
		})
	}
	started(t, approval, func(r *run) {
		r.signal("ok", 17)
		r.after(time.Hour, "running", "ok", "was set aside", "ask")
		r.after(time.Second, "failed", "ok", "timeout", "ask")
	})
}

func TestCorrectedCodeTakesAnEventThatWasSetAside(t *testing.T) {
	started(t, func(r *run, f *flow.Flow) error {
		return cmp.Or(r.do(f, "ask"), f.Wait("ok", time.Hour, new(int)))
	}, func(r *run) {
		r.signal("ok", "ann")
		r.release(1, approval)
		r.after(time.Hour, "done", "", "", "ask ann")
	})
}

func TestTriesSayWhetherTheyCounted(t *testing.T) {
	with(t, func(r *run, f *flow.Flow) error {
		_ = f.Wait("missed", 0, nil)
		return approval(r, f)
	}, func(r *run) {
		signal := func(name string, v any, want bool) {
			r.t.Helper()
			r.try("TrySignal", flow.Event{Name: name, Value: v}, want)
		}
		signal("early", 1, true)
		signal("early", 1, false)
		signal("early", 2, false)
		r.try("TryStart", 1, true)
		r.try("TryStart", 2, false)
		r.Advance(time.Minute)
		r.Evict()
		signal("missed", 1, false)
		signal("ok", 17, false)
		signal("ok", "ann", true)
		signal("ok", "bob", false)
		r.after(0, "done", "", "", "ask ann")
		signal("late", 1, false)
	})
}

func TestTriesAreGuardedAsStartAndSignal(t *testing.T) {
	refused := func(r *run, want error) {
		user := actor.WithCaller(r.t.Context(), actor.Principal{Name: "eve"})
		for method, arg := range map[string]any{"TryStart": 1, "TrySignal": flow.Event{Name: "a"}} {
			if err := r.Call(user, method, arg, nil); !errors.Is(err, want) {
				t.Errorf("%s: %v; want %v", method, err, want)
			}
		}
	}
	with(t, approval, func(r *run) {
		refused(r, actor.ErrUnknownMethod)
		r.Object = actortest.Update[any](r.Object, r.class(1, approval),
			actortest.Authorize(func(_ context.Context, a actor.Access) error {
				if a.Method == "Start" || a.Method == "Signal" {
					return errors.New("not for users")
				}
				return nil
			}))
		refused(r, actor.ErrForbidden)
	}, actor.Internal("Start", "Signal"))
}

func TestCancelInterruptsAnAttemptThatAllowsIt(t *testing.T) {
	started(t, func(r *run, f *flow.Flow) error {
		f.Undo(func() error { return r.take(f, "undo", time.Second, nil, flow.Interruptible()) })
		return r.take(f, "a", time.Hour, nil, flow.Timeout(6*time.Hour), flow.Interruptible())
	}, func(r *run) {
		r.call("Cancel", nil)
		r.call("Cancel", nil)
		r.after(time.Second, "failed", "a", "canceled", "a undo")
	})
}

func TestStatusShowsCancelAndWhatHoldsItUp(t *testing.T) {
	for want, fn := range map[string]code{
		`no method "Ad"`: func(_ *run, f *flow.Flow) error {
			return f.Call("a", seller("sam"), "Ad", 1, nil)
		},
		"boom": func(*run, *flow.Flow) error { panic("boom") },
	} {
		started(t, fn, func(r *run) {
			before := r.status()
			r.call("Cancel", nil)
			r.Move()
			if s := r.status(); before.Canceled || !s.Canceled || !strings.Contains(s.Error, want) {
				t.Errorf("%+v, and after Cancel %+v; want %s", before, s, want)
			}
		})
	}
}
