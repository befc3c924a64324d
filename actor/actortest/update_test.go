package actortest

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
)

type upgradeFunc = func(context.Context, *actor.State, int) error

// noteClass stores a text under "text". upgrade takes its objects to version 1.
func noteClass(version int, upgrade upgradeFunc) actor.Class {
	var opts []actor.ClassOption
	if version > 0 {
		opts = append(opts, actor.StateVersion(version, upgrade))
	}
	return actor.Define("Note", func(_ context.Context, s *actor.State) (*note, error) {
		return &note{s.Storage()}, nil
	}, opts...)
}

type note struct{ s *actor.Storage }

func (n *note) Set(ctx context.Context, text string) error { return n.s.Put(ctx, "text", text) }

func (n *note) Get(ctx context.Context) (string, error) {
	text, _, err := actor.Get[string](ctx, n.s, "text")
	return text, err
}

func (n *note) Wake(ctx context.Context) error {
	return n.s.SetAlarm(ctx, time.Now().Add(time.Hour))
}

func (n *note) Alarm(ctx context.Context, _ actor.AlarmInfo) error {
	return n.s.Put(ctx, "fired", true)
}

func quiet() Option { return Logger(slog.New(slog.DiscardHandler)) }

func inBubble(t *testing.T, name string, fn func(t *testing.T)) {
	t.Helper()
	t.Run(name, func(t *testing.T) { synctest.Test(t, fn) })
}

// TestStateVersions tests C-99.
func TestStateVersions(t *testing.T) {
	shout := func(calls *int) upgradeFunc {
		return func(ctx context.Context, s *actor.State, from int) error {
			*calls++
			text, _, err := actor.Get[string](ctx, s.Storage(), "text")
			if err != nil {
				return err
			}
			return s.Storage().Put(ctx, "text", fmt.Sprintf("%s!%d", text, from))
		}
	}
	inBubble(t, "an upgrade takes effect once", func(t *testing.T) {
		calls := 0
		o := New[*note](t, noteClass(0, nil), "n", quiet())
		must(t, o.Call(t.Context(), "Set", "hi", nil))
		o = Update[*note](o, noteClass(1, shout(&calls)))
		for range 3 {
			if text, err := actor.Call[string](t.Context(), o, "Get", nil); err != nil ||
				text != "hi!0" {
				t.Fatalf("%q, %v", text, err)
			}
			o.Evict()
		}
		if calls != 1 {
			t.Errorf("%d upgrades", calls)
		}
		o = Update[*note](o, noteClass(2, shout(&calls)))
		if text, _ := actor.Call[string](t.Context(), o, "Get", nil); text != "hi!0!1" {
			t.Errorf("%q", text)
		}
	})
	inBubble(t, "nothing stored, nothing upgraded", func(t *testing.T) {
		calls := 0
		o := New[*note](t, noteClass(1, shout(&calls)), "n", quiet())
		must(t, o.Call(t.Context(), "Set", "new", nil))
		o.Evict()
		if text, err := actor.Call[string](t.Context(), o, "Get", nil); err != nil ||
			text != "new" || calls != 0 {
			t.Errorf("%q, %v, %d upgrades", text, err, calls)
		}
	})
	inBubble(t, "an upgrade whose batch is lost runs again", func(t *testing.T) {
		calls := 0
		o := New[*note](t, noteClass(0, nil), "n", quiet())
		must(t, o.Call(t.Context(), "Set", "hi", nil))
		o = Update[*note](o, noteClass(1, shout(&calls)))
		o.FailCommit()
		if err := o.Call(t.Context(), "Get", nil, nil); !errors.Is(err, actor.ErrMoved) {
			t.Fatal(err)
		}
		if text, err := actor.Call[string](t.Context(), o, "Get", nil); err != nil ||
			text != "hi!0" || calls != 2 {
			t.Errorf("%q, %v, %d upgrades", text, err, calls)
		}
	})
	inBubble(t, "older code is refused, and its alarms wait", func(t *testing.T) {
		o := New[*note](t, noteClass(2, nil), "n", quiet())
		must(t, o.Call(t.Context(), "Set", "new", nil))
		must(t, o.Call(t.Context(), "Wake", nil, nil))
		for _, version := range []int{0, 1} {
			o = Update[*note](o, noteClass(version, nil))
			err := o.Call(t.Context(), "Set", "old", nil)
			if e := (*actor.Error)(nil); !errors.Is(err, actor.ErrNewerState) ||
				!errors.As(err, &e) || e.Outcome != actor.DidNotRun {
				t.Fatalf("version %d: %v", version, err)
			}
			must(t, o.Object("Note", "other").Call(t.Context(), "Get", nil, nil))
		}
		o.Advance(2 * time.Hour)
		if _, ok := o.Stored()["fired"]; ok {
			t.Fatal("the alarm fired on old code")
		}
		o = Update[*note](o, noteClass(2, nil))
		o.Advance(time.Second)
		if _, ok := o.Stored()["fired"]; !ok {
			t.Error("the alarm was lost")
		}
	})
	inBubble(t, "DeleteAll forgets the version", func(t *testing.T) {
		o := New[*note](t, noteClass(1, nil), "n", quiet())
		must(t, o.Call(t.Context(), "Set", "new", nil))
		must(t, o.Inside(t.Context(), func(ctx context.Context, n *note) error {
			return n.s.DeleteAll(ctx)
		}))
		o = Update[*note](o, noteClass(0, nil))
		must(t, o.Call(t.Context(), "Set", "old", nil))
	})
}

// TestUpgradesThatFail checks that the call fails and names the upgrade, and that what was stored
// stays.
func TestUpgradesThatFail(t *testing.T) {
	fill := func(ctx context.Context, s *actor.State, keys int) error {
		for i := range keys {
			if err := s.Storage().Put(ctx, fmt.Sprint("k", i), i); err != nil {
				return err
			}
		}
		return nil
	}
	for name, upgrade := range map[string]upgradeFunc{
		"an error": func(ctx context.Context, s *actor.State, _ int) error {
			return errors.Join(s.Storage().Put(ctx, "text", "half"), errors.New("no way"))
		},
		"panic": func(ctx context.Context, s *actor.State, _ int) error {
			_ = s.Storage().Put(ctx, "text", "half")
			panic("no way")
		},
		"an error after many writes": func(ctx context.Context, s *actor.State, _ int) error {
			return errors.Join(fill(ctx, s, actor.MaxBatchKeys+1), errors.New("no way"))
		},
		"a Sync": func(ctx context.Context, s *actor.State, _ int) error {
			return errors.Join(s.Storage().Put(ctx, "text", "half"), s.Storage().Sync(ctx))
		},
	} {
		inBubble(t, name, func(t *testing.T) {
			o := New[*note](t, noteClass(0, nil), "n", quiet())
			must(t, o.Call(t.Context(), "Set", "whole", nil))
			o = Update[*note](o, noteClass(1, upgrade))
			for range 2 {
				err := o.Call(t.Context(), "Get", nil, nil)
				e := (*actor.Error)(nil)
				if !errors.As(err, &e) || !errors.Is(err, actor.ErrConstructor) ||
					e.Outcome != actor.DidNotRun ||
					!strings.Contains(e.Message,
						"the upgrade of the state of Note failed: from version 0 to 1: ") {
					t.Fatalf("%v", err)
				}
			}
			o = Update[*note](o, noteClass(0, nil))
			if text, err := actor.Call[string](t.Context(), o, "Get", nil); err != nil ||
				text != "whole" {
				t.Errorf("after the rollback: %q, %v", text, err)
			}
		})
	}
	inBubble(t, "a large one leaves room for its event", func(t *testing.T) {
		o := New[*note](t, noteClass(0, nil), "n", quiet())
		must(t, o.Call(t.Context(), "Set", "hi", nil))
		o = Update[*note](o, noteClass(1, func(ctx context.Context, s *actor.State, _ int) error {
			return fill(ctx, s, actor.MaxBatchKeys)
		}))
		must(t, o.Call(t.Context(), "Set", "ho", nil))
	})
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
