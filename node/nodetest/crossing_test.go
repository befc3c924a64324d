package nodetest_test

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// friend calls other objects, after a moment.
type friend struct {
	s      *actor.State
	hellos int
}

func newFriend(_ context.Context, s *actor.State) (*friend, error) { return &friend{s: s}, nil }

func (f *friend) Hello(context.Context) error {
	f.hellos++
	return nil
}

func (f *friend) Hellos(context.Context) (int, error) { return f.hellos, nil }

func (f *friend) pause(ctx context.Context) error {
	return f.s.Await(ctx, func(context.Context) error {
		time.Sleep(100 * time.Millisecond)
		return nil
	})
}

// Greet calls the object that is named Class/Key.
func (f *friend) Greet(ctx context.Context, whom string) error {
	id, err := actor.ParseID(whom)
	if err != nil {
		return err
	}
	if err := f.pause(ctx); err != nil {
		return err
	}
	return f.s.Object(id.Class, id.Key).Call(ctx, "Hello", nil, nil)
}

// Later is Greet, but starts the call first and waits for it later.
func (f *friend) Later(ctx context.Context, whom string) error {
	id, err := actor.ParseID(whom)
	if err != nil {
		return err
	}
	if err := f.pause(ctx); err != nil {
		return err
	}
	return f.s.Object(id.Class, id.Key).Start(ctx, "Hello", nil).Wait(ctx, nil)
}

// Tell calls another object and does not wait for it.
func (f *friend) Tell(ctx context.Context, whom string) error {
	id, err := actor.ParseID(whom)
	if err == nil {
		f.s.Object(id.Class, id.Key).Start(ctx, "Hello", nil)
	}
	return err
}

// Two objects call each other at the same time. Exactly one of the calls is refused, at once,
// unless a class lets it in.
func TestCallsThatCross(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	for _, c := range []struct {
		name    string
		a, b    string // objects
		am, bm  string // their methods
		refused int
	}{
		{"plain", "Plain/a", "Plain/b", "Greet", "Greet", 1},
		{"one started", "Plain/a", "Plain/b", "Greet", "Later", 1},
		{"the other started", "Plain/a", "Plain/b", "Later", "Greet", 1},
		{"interleaved", "Inter/a", "Inter/b", "Greet", "Greet", 0},
		{"reentrant", "Back/a", "Back/b", "Greet", "Greet", 0},
		{"plain and interleaved", "Plain/a", "Inter/b", "Greet", "Greet", 0},
		{"plain and reentrant", "Plain/a", "Back/b", "Greet", "Greet", 0},
		{"reentrant, one started", "Back/a", "Plain/b", "Greet", "Later", 1},
		{"reentrant, the other started", "Back/a", "Plain/b", "Later", "Greet", 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cl := nodetest.Start(
					t, 3, actor.Define("Plain", newFriend),
					actor.Define("Inter", newFriend, actor.Interleaved()),
					actor.Define("Back", newFriend, actor.Reentrant()),
				).Client()
				object := func(text string) actor.Ref {
					id, err := actor.ParseID(text)
					if err != nil {
						t.Fatal(err)
					}
					return cl.Object(id.Class, id.Key)
				}
				a, b := object(c.a), object(c.b)
				for _, r := range []actor.Ref{a, b} { // make sure that both have an owner
					if err := r.Call(t.Context(), "Hello", nil, nil); err != nil {
						t.Fatal(err)
					}
				}
				for range 3 {
					var wg sync.WaitGroup
					var errs [2]error
					began := time.Now()
					wg.Go(func() { errs[0] = a.Call(t.Context(), c.am, c.b, nil) })
					wg.Go(func() { errs[1] = b.Call(t.Context(), c.bm, c.a, nil) })
					wg.Wait()
					if took := time.Since(began); took > time.Second {
						t.Fatalf("the calls took %v: %v", took, errs)
					}
					refused := 0
					for _, err := range errs {
						if errors.Is(err, actor.ErrCallCycle) &&
							strings.Contains(err.Error(), "at the same time") {
							refused++
						} else if err != nil {
							t.Error(err)
						}
					}
					if refused != c.refused {
						t.Errorf("%d calls were refused, want %d: %v", refused, c.refused, errs)
					}
				}
			})
		})
	}
}

// A call without a waiting caller is not part of a cycle. It runs, whatever the other calls are.
func TestStartedCallsDoNotCross(t *testing.T) {
	t.Parallel()
	for _, keys := range [][2]string{{"a", "b"}, {"b", "a"}} {
		synctest.Test(t, func(t *testing.T) {
			cl := nodetest.Start(t, 1, actor.Define("Plain", newFriend)).Client()
			tells, greets := cl.Object("Plain", keys[0]), cl.Object("Plain", keys[1])
			greeting := greets.Start(t.Context(), "Greet", tells.ID().String())
			time.Sleep(50 * time.Millisecond)
			for _, err := range []error{tells.Call(t.Context(), "Tell", greets.ID().String(), nil),
				greeting.Wait(t.Context(), nil)} {
				if err != nil {
					t.Error(err)
				}
			}
			if n, err := actor.Call[int](t.Context(), greets, "Hellos", nil); n != 1 || err != nil {
				t.Errorf("%v was told hello %d times, %v; want once", greets.ID(), n, err)
			}
		})
	}
}
