package actortest_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
)

// wantRemedy checks that a refusal gives some advice, and that following it has succeeded.
func wantRemedy(t *testing.T, refusal error, advice string, followed error) {
	t.Helper()
	if refusal == nil || !strings.Contains(refusal.Error(), advice) || followed != nil {
		t.Errorf("got %v, want the advice %q; after following it: %v", refusal, advice, followed)
	}
}

func TestRemediesForRefusedWorkHelp(t *testing.T) {
	withClerk(t, func(c clerkTest) {
		t, large, now := c.t, strings.Repeat("x", 65<<10), actor.At(time.Now())
		c.do(func(ctx context.Context, s *actor.State) error {
			set := func(name string, w actor.When) error {
				return s.Schedule(ctx, name, w, "Note", name[:min(len(name), 4)])
			}
			wantRemedy(t, set("zone", actor.Cron("0 8 2 * *", "Berlin")), "such as Europe/Berlin",
				set("zone", actor.Cron("0 8 2 * *", "Europe/Berlin")))
			wantRemedy(t, set("line", actor.Cron("0 0 8 * * 1-5", "")), `such as "0 8 * * 1-5"`,
				set("line", actor.Cron("0 8 * * 1-5", "")))
			wantRemedy(t, set("time", actor.At(time.Time{})), "between the years 1970 and 10000",
				set("time", actor.At(time.Unix(1, 0))))
			wantRemedy(t, set(large[:257], now), "want 1 to 256", set(large[:256], now))
			stored := s.Storage().Put(ctx, "key", large)
			wantRemedy(t, s.Schedule(ctx, "key", now, "Note", large), "pass its key", set("key", now))
			wantRemedy(t, s.Send(ctx, clerkB, "Note", large), "send its key",
				s.Send(ctx, clerkB, "Note", "key"))
			ask := func(method string) error {
				return s.Send(ctx, clerkB, "Note", "ask", actor.ReplyTo(method, "tag"))
			}
			wantRemedy(t, ask("Note"), "must take an actor.Reply", ask("Answered"))
			expire := func(at time.Time) error { return s.Storage().SetExpiry(ctx, at) }
			wantRemedy(t, errors.Join(expire(time.Now().Add(time.Hour)),
				expire(time.Now().AddDate(9000, 0, 0))), "the zero time for never", expire(time.Time{}))
			return stored
		})
		c.Advance(3 * 24 * time.Hour) // from Saturday to the end of Monday
		got := strings.Join(slices.Sorted(slices.Values(c.notes("a"))), " ")
		if want := "key line tag=2 time xxxx zone"; got != want {
			t.Errorf("ran %q, want %q", got, want)
		}
	})
}

func TestRemediesForRefusedQueriesHelp(t *testing.T) {
	withClerk(t, func(c clerkTest) {
		c.do(func(ctx context.Context, s *actor.State) error {
			set := func(index string, by any) error { return s.Storage().SetIndex(ctx, index, by, nil) }
			wantRemedy(c.t, set("i", 1.5), "use a string, an int64 or a time.Time",
				errors.Join(set("i", "1.5"), set("i", time.Now()), set("i", int64(150))))
			wantRemedy(c.t, set("j\x00", 1), "without NUL", set("j", 1))
			return nil
		})
		var cursor string
		find := func(class, index string, limit int, after string, want int) error {
			found, err := c.Find(c.t.Context(),
				actor.Query{Class: class, Index: index, Limit: limit, After: after})
			if err == nil && len(found) != want {
				return fmt.Errorf("found %d entries, want %d", len(found), want)
			}
			for _, f := range found {
				cursor = f.Cursor
			}
			return err
		}
		wantRemedy(c.t, find("", "j", 0, "", 0), "name the class", find("Clerk", "j", 0, "", 1))
		wantRemedy(c.t, find("Clark", "i", 0, "", 0), "check Query.Class", find("Clerk", "i", 0, "", 1))
		wantRemedy(c.t, find("Clerk", "i", 1001, "", 0), "1 to 1,000", find("Clerk", "i", 1000, "", 1))
		wantRemedy(c.t, find("Clerk", "i", 0, "a", 0), "pass the Cursor",
			find("Clerk", "i", 0, cursor, 0))
	})
}
