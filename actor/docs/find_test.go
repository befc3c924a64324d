package docs_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/actortest"
)

// Ticket is in the index "due" while it is open.
type Ticket struct{ s *actor.State }

type Issue struct {
	Title string
	Due   time.Time
}

func (t *Ticket) Open(ctx context.Context, i Issue) error {
	return t.s.Storage().SetIndex(ctx, "due", i.Due, i.Title)
}

func (t *Ticket) Close(ctx context.Context) error {
	return t.s.Storage().SetIndex(ctx, "due", nil, nil)
}

// overdue returns the titles of the tickets that are due, the oldest first.
func overdue(ctx context.Context, from actor.Finder) (titles []string, _ error) {
	q := actor.Query{Class: "Ticket", Index: "due", To: time.Now()}
	for f, err := range actor.FindAll(ctx, from, q) {
		if err != nil {
			return nil, err
		}
		var title string
		if err := f.Decode(&title); err != nil {
			return nil, err
		}
		titles = append(titles, title)
	}
	return titles, nil
}

func TestOverdueTickets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		class := actor.Define("Ticket",
			func(_ context.Context, s *actor.State) (*Ticket, error) { return &Ticket{s}, nil })
		first := actortest.New[*Ticket](t, class, "a")
		for key, days := range map[string]int{"a": 1, "b": 3, "c": 2, "d": 9} {
			issue := Issue{"fix " + key, time.Now().AddDate(0, 0, days)}
			if err := first.Object("Ticket", key).Call(t.Context(), "Open", issue,
				nil); err != nil {
				t.Fatal(err)
			}
		}
		if err := first.Call(t.Context(), "Close", nil, nil); err != nil {
			t.Fatal(err)
		}
		first.Advance(3 * 24 * time.Hour)
		got, err := overdue(t.Context(), first)
		if err != nil || len(got) != 2 || got[0] != "fix c" || got[1] != "fix b" {
			t.Errorf("got %q, %v", got, err)
		}
	})
}
