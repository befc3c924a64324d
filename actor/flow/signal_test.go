package flow_test

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/flow"
)

// approval takes a second, and then waits an hour for a text.
func approval(r *run, f *flow.Flow) error {
	var by string
	if err := r.take(f, "ask", time.Second, nil); err != nil {
		return err
	}
	if err := f.Wait("ok", time.Hour, &by); err != nil {
		return err
	}
	return r.do(f, by)
}

func (r *run) signal(name string, value any) {
	r.t.Helper()
	r.call("Signal", flow.Event{Name: name, Value: value})
}

func TestWait(t *testing.T) {
	for _, at := range []time.Duration{0, time.Second, time.Hour} { // the first: during a step
		started(t, approval, func(r *run) {
			r.Advance(at)
			r.signal("other", 1)
			r.signal("ok", "ann")
			r.signal("ok", "bob")
			r.after(max(time.Second-at, 0), "done", "", "", "ask ann")
		})
	}
	started(t, approval, func(r *run) {
		r.after(time.Hour, "running", "ok", "", "ask")
		r.Move()
		r.call("Wake", nil)
		r.after(time.Second, "failed", "ok", "timeout", "ask")
		r.signal("ok", "late")
		if _, stored := r.Stored()["event/ok"]; stored {
			t.Error("a run that has ended stores an event")
		}
	})
}

func TestBeforeStart(t *testing.T) {
	const month = 30 * 24 * time.Hour
	with(t, approval, func(r *run) {
		r.after(0, "", "", "", "")
		if len(r.Stored()) > 0 {
			t.Errorf("Status has stored %v", r.Stored())
		}
		r.signal("ok", "ann")
		r.after(month-time.Millisecond, "", "", "", "")
		r.call("Start", 0)
		r.after(time.Second, "done", "", "", "ask ann")
	})
	with(t, approval, func(r *run) {
		r.call("Cancel", nil)
		r.call("Start", 0)
		r.after(0, "failed", "ask", "canceled", "")
	})
	with(t, approval, func(r *run) {
		r.call("Cancel", nil)
		r.signal("ok", "ann")
		r.Advance(month)
		if len(r.Stored()) > 0 {
			t.Errorf("a run that never started keeps %v", r.Stored())
		}
	})
}

func TestValuesOfEvents(t *testing.T) {
	type form struct {
		Bytes  []byte
		Sum    [2]byte
		At     time.Time
		Big    uint64
		Small  float32
		ByID   map[int]string
		Nested *form
	}
	sent := form{[]byte{0, 0xff}, [2]byte{1, 0xfe}, time.Unix(1, 2).In(time.FixedZone("", 7200)),
		1<<64 - 1, 0.1, map[int]string{1: "a"}, &form{}}
	var got, want form
	raw, _ := actor.Marshal(sent)
	if err := actor.Unmarshal(raw, &want); err != nil {
		t.Fatal(err)
	}
	started(t, func(_ *run, f *flow.Flow) error { return f.Wait("e", time.Hour, &got) },
		func(r *run) {
			r.signal("e", sent)
			r.after(0, "done", "", "", "")
			if !reflect.DeepEqual(got, want) {
				t.Errorf("got %+v; want %+v", got, want)
			}
		})
}

func TestLimitsOfSignal(t *testing.T) {
	started(t, approval, func(r *run) {
		refused := func(app string, e flow.Event) {
			if err := r.Call(r.t.Context(), "Signal", e, nil); !named(err, app) {
				t.Errorf("event %.20q: %v; want %s", e.Name, err, app)
			}
		}
		refused("bad-event", flow.Event{})
		refused("bad-event", flow.Event{Name: strings.Repeat("x", 257)})
		refused("bad-event", flow.Event{Name: "x", Value: strings.Repeat("x", 64<<10)})
		for i := range 1000 {
			r.signal(fmt.Sprint(i), nil)
		}
		r.signal("0", nil)
		refused("too-many-events", flow.Event{Name: "more"})
		r.Advance(time.Second)
		r.signal("ok", "ann") // the one that it waits for always fits
		r.after(0, "done", "", "", "ask ann")
	})
}

func TestCancel(t *testing.T) {
	for name, c := range map[string]struct {
		step      code
		ends      time.Duration // after Cancel
		at, ran   string
		hasEffect int64
	}{
		"sleep": {func(_ *run, f *flow.Flow) error { return f.Sleep("a", time.Hour) }, 0, "a",
			"", 0},
		"wait": {func(_ *run, f *flow.Flow) error { return f.Wait("a", time.Hour, nil) }, 0, "a",
			"",
			0},
		"retry": {func(r *run, f *flow.Flow) error { return r.take(f, "a", 0, errDown) }, 0, "a",
			"a ",
			0},
		"attempt": {func(r *run, f *flow.Flow) error { return r.take(f, "a", time.Second, nil) },
			time.Second, "b", "a ", 0},
		"failing attempt": {func(r *run, f *flow.Flow) error {
			return r.take(f, "a", time.Second, errDown)
		}, time.Second, "a", "a ", 0},
		"call": {func(_ *run, f *flow.Flow) error {
			return f.Call("a", seller("slow"), "Add", 1,
				nil)
		},
			10 * time.Second, "b", "", 1},
	} {
		t.Run(name, func(t *testing.T) {
			started(t, func(r *run, f *flow.Flow) error {
				f.Undo(func() error {
					return cmp.Or(f.Sleep("pause", time.Minute), r.do(f,
						"undo"))
				})
				if err := c.step(r, f); err != nil {
					return err
				}
				return r.do(f, "b")
			}, func(r *run) {
				r.call("Cancel", nil)
				r.after(c.ends, "undoing", "pause", "canceled", strings.TrimSpace(c.ran))
				r.call("Cancel", nil)
				r.after(time.Minute-time.Second, "undoing", "pause", "canceled",
					strings.TrimSpace(c.ran))
				r.after(time.Second, "failed", c.at, "canceled", c.ran+"undo")
				if n := r.balance("slow"); n != c.hasEffect {
					t.Errorf("added %d; want %d", n, c.hasEffect)
				}
			})
		})
	}
}

func TestCancelFailsOneStep(t *testing.T) {
	started(t, func(r *run, f *flow.Flow) error {
		if err := f.Sleep("a", time.Hour); !errors.Is(err, flow.ErrCanceled) {
			return err
		}
		return cmp.Or(f.Sleep("b", time.Second), r.do(f, "goodbye"))
	}, func(r *run) {
		r.call("Cancel", nil)
		r.after(time.Second, "done", "", "", "goodbye")
		if !r.status().Canceled {
			t.Error("Status hides the Cancel")
		}
	})
}

func TestOnlyItsOwnReplyEndsACall(t *testing.T) {
	fn := func(_ *run, f *flow.Flow) error { return f.Call("a/b", seller("slow"), "Add", 1, nil) }
	var tag string
	started(t, fn, func(r *run) {
		var s struct{ Tag string }
		if err := r.Stored()["step/a/b"].Decode(&s); err != nil {
			t.Fatal(err)
		}
		tag = s.Tag
		r.after(10*time.Second, "done", "", "", "")
	})
	// Another run has the same object and the same step.
	with(t, fn, func(r *run) {
		r.call("Replied", actor.Reply{Tag: tag})
		r.call("Start", 0)
		for _, tag := range []string{tag, "", "a/b", "/a/b"} {
			r.call("Replied", actor.Reply{Tag: tag})
		}
		r.after(time.Second, "running", "a/b", "", "")
		user := actor.WithCaller(r.t.Context(), actor.Principal{Name: "eve"})
		for method, arg := range map[string]any{"Replied": actor.Reply{}, "Wake": nil} {
			if err := r.Call(user, method, arg, nil); !errors.Is(err, actor.ErrUnknownMethod) {
				t.Errorf("a user calls %s: %v", method, err)
			}
		}
		r.after(10*time.Second, "done", "", "", "")
	})
}
