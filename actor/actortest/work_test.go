package actortest_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/actortest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// clerk keeps a durable list of notes. Its notes also tell it how to fail.
type clerk struct {
	s     *actor.State
	tries *tries
}

// tries counts runs by their note, across activations.
type tries struct {
	mu sync.Mutex
	n  map[string]int
}

func (t *tries) add(note string) int {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.n[note]++
	return t.n[note]
}

func (c *clerk) Note(ctx context.Context, note string) (int, error) {
	switch n := c.tries.add(note); {
	case note == "fails twice" && n <= 2:
		return 0, errors.New("not yet")
	case note == "panics once" && n == 1:
		panic(note)
	case note == "refused":
		return 0, actor.Fail("refused", "no")
	case note == "slow":
		_ = c.s.Await(ctx, func(context.Context) error { <-time.After(time.Minute); return nil })
	case note == "tick":
		note = actor.Due(ctx).Format("15:04")
	}
	notes, err := c.Notes(ctx)
	if err != nil {
		return 0, err
	}
	return len(notes) + 1, c.s.Storage().Put(ctx, "notes", append(notes, note))
}

func (c *clerk) Notes(ctx context.Context) (notes []string, err error) {
	_, err = c.s.Storage().Get(ctx, "notes", &notes)
	return notes, err
}

func (c *clerk) Answered(ctx context.Context, r actor.Reply) error {
	var n int
	if err := actor.Unmarshal(r.Value, &n); err != nil {
		return err
	}
	note := fmt.Sprint(r.Tag, "=", n)
	if r.Err != nil {
		note = r.Tag + ":" + r.Err.App
	}
	_, err := c.Note(ctx, note)
	return err
}

type clerkTest struct {
	*actortest.Object[*clerk]
	t *testing.T
}

func withClerk(t *testing.T, test func(clerkTest), opts ...actor.ClassOption) {
	synctest.Test(t, func(t *testing.T) {
		count := &tries{n: map[string]int{}}
		class := actor.Define("Clerk", func(ctx context.Context, s *actor.State) (*clerk, error) {
			if s.ID().Key == "daily" {
				return &clerk{s, count}, s.Schedule(ctx, "c", actor.Cron("0 8 * * *", ""),
					"Note", "tick")
			}
			return &clerk{s, count}, nil
		}, opts...)
		test(clerkTest{actortest.New[*clerk](t, class, "a",
			actortest.Logger(slog.New(slog.DiscardHandler))), t})
	})
}

func (c clerkTest) do(fn func(context.Context, *actor.State) error) {
	c.t.Helper()
	if err := c.Inside(c.t.Context(), func(ctx context.Context, o *clerk) error {
		return fn(ctx, o.s)
	}); err != nil {
		c.t.Fatal(err)
	}
}

func (c clerkTest) notes(key string) (notes []string) {
	c.t.Helper()
	if err := c.Object.Object("Clerk", key).Call(c.t.Context(), "Notes", nil, &notes); err != nil {
		c.t.Fatal(err)
	}
	return notes
}

func (c clerkTest) want(key string, want ...string) {
	c.t.Helper()
	if got := c.notes(key); !slices.Equal(got, want) {
		c.t.Fatalf("the notes of %s are %q, want %q", key, got, want)
	}
}

// in schedules each note under its own name.
func in(ctx context.Context, s *actor.State, d time.Duration, notes ...string) (err error) {
	for _, n := range notes {
		err = errors.Join(err, s.Schedule(ctx, n, actor.At(time.Now().Add(d)), "Note", n))
	}
	return err
}

var clerkB = actor.ID{Class: "Clerk", Key: "b"}

func TestSchedulesRunInOrderAndRetry(t *testing.T) {
	withClerk(t, func(c clerkTest) {
		c.do(func(ctx context.Context, s *actor.State) error {
			return errors.Join(in(ctx, s, time.Hour, "z", "panics once", "fails twice",
				"refused", "y"),
				in(ctx, s, time.Minute, "gone", "first"), s.Unschedule(ctx, "gone"))
		})
		c.Move()
		c.Advance(time.Hour - time.Millisecond)
		c.want("a", "first")
		c.Advance(time.Millisecond)
		c.want("a", "first", "y", "z")
		c.do(func(ctx context.Context, s *actor.State) error {
			list, err := s.Schedules(ctx)
			if len(list) != 2 || list[0].Tries != 1 || list[0].LastError == "" {
				t.Errorf("the schedules are %+v, want two that have failed once", list)
			}
			return err
		})
		c.Advance(5 * time.Second)
		c.want("a", "first", "y", "z", "panics once", "fails twice")
	})
}

func TestSlowScheduleHoldsUpNoOtherIfInterleaved(t *testing.T) {
	withClerk(t, func(c clerkTest) {
		c.do(func(ctx context.Context, s *actor.State) error {
			return errors.Join(in(ctx, s, time.Second, "slow"), in(ctx, s, 2*time.Second, "x"))
		})
		c.Advance(2 * time.Second)
		c.do(func(ctx context.Context, s *actor.State) error {
			return in(ctx, s, time.Second,
				"y")
		})
		c.Advance(time.Second)
		c.want("a", "x", "y")
		c.Advance(time.Hour)
		c.want("a", "x", "y", "slow")
	}, actor.Interleaved())
}

func TestAutostartDeclaresACron(t *testing.T) {
	withClerk(t, func(c clerkTest) {
		c.Advance(48 * time.Hour)
		c.want("daily", "08:00", "08:00")
	}, actor.Autostart("daily"))
}

func TestMessagesArriveInOrderWithReplies(t *testing.T) {
	withClerk(t, func(c clerkTest) {
		c.do(func(ctx context.Context, s *actor.State) (err error) {
			for _, n := range []string{"x", "fails twice", "refused", "slow", "panics once"} {
				err = errors.Join(err, s.Send(ctx, clerkB, "Note", n, actor.ReplyTo("Answered", n)))
			}
			_ = s.Storage().Transaction(ctx, func(ctx context.Context, _ *actor.Tx) error {
				return errors.Join(s.Send(ctx, clerkB, "Note", "undone"), errors.New("roll back"))
			})
			return errors.Join(err, s.Storage().DeleteAll(ctx))
		})
		c.Advance(time.Second / 2)
		c.want("b", "x")
		c.Move()
		c.Advance(time.Hour)
		c.want("b", "x", "fails twice", "slow", "panics once")
		c.want("a", "x=1", "fails twice=2", "refused:refused", "slow=3", "panics once=4")
	})
}

func TestMessagesTakeEffectOnceWhereverTheObjectsMove(t *testing.T) {
	for at := 1; at <= 12; at++ {
		withClerk(t, func(c clerkTest) {
			c.do(func(ctx context.Context, s *actor.State) error {
				defer c.MoveAt(at)
				return errors.Join(s.Send(ctx, clerkB, "Note", "x"), s.Send(ctx, clerkB, "Note",
					"y"),
					s.Send(ctx, clerkB, "Note", "z"), s.Send(ctx, clerkB, "Note", "end"))
			})
			c.Advance(time.Hour)
			c.MoveAt(0)
			c.want("b", "x", "y", "z", "end")
		})
	}
}

func TestWorkPastItsLimitsIsRefused(t *testing.T) {
	slowtest.Only(t)
	withClerk(t, func(c clerkTest) {
		soon := actor.At(time.Now().Add(time.Hour))
		c.do(func(ctx context.Context, s *actor.State) (err error) {
			for i := range 10_000 {
				err = errors.Join(err, s.Schedule(ctx, fmt.Sprint(i), soon, "Notes", nil),
					s.Send(ctx, clerkB, "Missing", nil))
			}
			if err := s.Send(ctx, clerkB, "Note", "x"); !errors.Is(err, actor.ErrOverloaded) {
				t.Errorf("one message too many: %v", err)
			}
			for want, err := range map[string]error{
				"10,000":      s.Schedule(ctx, "x", soon, "Notes", nil),
				`"Nope"`:      s.Schedule(ctx, "0", soon, "Nope", nil),
				"type string": s.Schedule(ctx, "0", soon, "Note", 7),
				"Mars/Olympus": s.Schedule(ctx, "0", actor.Cron("0 8 * * *", "Mars/Olympus"),
					"Notes", nil),
				"0 25 * * *":  s.Schedule(ctx, "0", actor.Cron("0 25 * * *", ""), "Notes", nil),
				"actor.Reply": s.Send(ctx, clerkB, "Note", "x", actor.ReplyTo("Note", "")),
				"float64":     s.Storage().SetIndex(ctx, "i", 1.5, nil),
			} {
				if !errors.Is(err, actor.ErrBadArgument) || !strings.Contains(err.Error(), want) {
					t.Errorf("got %v, want a bad argument that names %s", err, want)
				}
			}
			return err
		})
		c.do(func(ctx context.Context, s *actor.State) error {
			err := s.Storage().DeleteAll(ctx)
			if list, _ := s.Schedules(ctx); len(list) > 0 {
				t.Errorf("DeleteAll has left %d schedules", len(list))
			}
			return err
		})
	})
}

func TestExpiryWaitsForRunningEvents(t *testing.T) {
	withClerk(t, func(c clerkTest) {
		c.do(func(ctx context.Context, s *actor.State) error {
			return errors.Join(s.Storage().SetExpiry(ctx, time.Now().Add(time.Second)),
				in(ctx, s, 0, "x"), in(ctx, s, time.Hour, "never"))
		})
		slow := c.Start(c.t.Context(), "Note", "slow")
		c.Advance(2 * time.Second)
		c.want("a") // waits for the slow event, and then finds an empty object
		var n int
		if err := slow.Wait(context.Background(), &n); err != nil || n != 2 {
			t.Fatalf("the running event has returned %d, %v", n, err)
		}
		c.Advance(2 * time.Hour)
		if len(c.Stored()) > 0 {
			t.Fatalf("the object has stored %v", c.Stored())
		}
	}, actor.Interleaved())
}

func TestExpiryEndsTheContextOfATask(t *testing.T) {
	withClerk(t, func(c clerkTest) {
		c.do(func(ctx context.Context, s *actor.State) error {
			s.WaitUntil(func(ctx context.Context) error {
				return s.Await(ctx, func(ctx context.Context) error { <-ctx.Done(); return nil })
			})
			return errors.Join(s.Storage().Put(ctx, "k", 1),
				s.Storage().SetExpiry(ctx, time.Now().Add(time.Second)))
		})
		c.Advance(time.Minute)
		if len(c.Stored()) > 0 {
			t.Fatalf("the object has stored %v", c.Stored())
		}
	}, actor.Interleaved())
}
