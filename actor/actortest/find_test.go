package actortest_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/actortest"
)

type subscriber struct {
	s     *actor.State
	pages *pageCounter
}

func (u *subscriber) Join(ctx context.Context, n int) error {
	return u.s.Storage().SetIndex(ctx, "all", n, nil)
}

func (u *subscriber) Greet(ctx context.Context) (before int, err error) {
	_, err = u.s.Storage().Get(ctx, "n", &before)
	return before, errors.Join(err, u.s.Storage().Put(ctx, "n", before+1))
}

// GreetAll stores its cursor, as find.md advises.
func (u *subscriber) GreetAll(ctx context.Context) error {
	q := actor.Query{Class: "Subscriber", Index: "all", Limit: 2}
	if _, err := u.s.Storage().Get(ctx, "cursor", &q.After); err != nil {
		return err
	}
	u.pages.Finder = u.s
	for f, err := range actor.FindAll(ctx, u.pages, q) {
		if err == nil {
			err = errors.Join(u.s.Send(ctx, actor.ID{Class: q.Class, Key: f.Key}, "Greet", nil),
				u.s.Storage().Put(ctx, "cursor", f.Cursor))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// pageCounter counts pages, and can let one fail.
type pageCounter struct {
	actor.Finder
	read, failAt int
}

func (p *pageCounter) Find(ctx context.Context, q actor.Query) ([]actor.Found, error) {
	if p.read++; p.read == p.failAt {
		return nil, actor.ErrDeadline
	}
	return p.Finder.Find(ctx, q)
}

func addSubscribers(t *testing.T, n int) (o *actortest.Object[*subscriber], keys []string) {
	pages := &pageCounter{failAt: 3}
	o = actortest.New[*subscriber](t, actor.Define("Subscriber",
		func(_ context.Context, s *actor.State) (*subscriber, error) {
			return &subscriber{s, pages}, nil
		}), "list")
	for i := range n {
		keys = append(keys, fmt.Sprint(i))
		if err := o.Object("Subscriber", keys[i]).Call(t.Context(), "Join", i, nil); err != nil {
			t.Fatal(err)
		}
	}
	return o, keys
}

func TestFindAllReadsThePagesThatItNeeds(t *testing.T) {
	o, keys := addSubscribers(t, 120)
	for name, c := range map[string]struct {
		q             actor.Query
		stopAt        string
		failAt, pages int
		want          []string
		err           error
	}{
		"default":   {pages: 2, want: keys},
		"full page": {q: actor.Query{Limit: 40}, pages: 4, want: keys},
		"none":      {q: actor.Query{From: 500}, pages: 1},
		"reverse": {q: actor.Query{From: 3, To: 5, Reverse: true, Limit: 2}, pages: 2,
			want: []string{"5", "4", "3"}},
		"break":     {q: actor.Query{Limit: 5}, stopAt: "9", pages: 2, want: keys[:10]},
		"failure":   {failAt: 2, pages: 2, want: keys[:100], err: actor.ErrDeadline},
		"bad limit": {q: actor.Query{Limit: -1}, pages: 1, err: actor.ErrBadArgument},
	} {
		c.q.Class, c.q.Index = "Subscriber", "all"
		pages := &pageCounter{Finder: o, failAt: c.failAt}
		all := actor.FindAll(t.Context(), pages, c.q)
		for range 2 { // each loop begins anew
			var got []string
			var failure error
			pages.read = 0
			for f, err := range all {
				failure = err
				if err != nil {
					continue
				}
				got = append(got, f.Key)
				if f.Key == c.stopAt {
					break
				}
			}
			if !slices.Equal(got, c.want) || !errors.Is(failure, c.err) || pages.read != c.pages {
				t.Errorf("%s: %v in %d pages, %v", name, got, pages.read, failure)
			}
		}
	}
}

func TestFindAllGoesOnAfterAStoredCursor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, keys := addSubscribers(t, 7)
		if err := o.Inside(t.Context(), func(ctx context.Context, u *subscriber) error {
			return u.s.Schedule(ctx, "greet", actor.At(time.Now()), "GreetAll", nil)
		}); err != nil {
			t.Fatal(err)
		}
		o.Advance(time.Minute)
		for _, key := range keys {
			n, err := actor.Call[int](t.Context(), o.Object("Subscriber", key), "Greet", nil)
			if n != 1 || err != nil {
				t.Errorf("subscriber %s was greeted %d times: %v", key, n, err)
			}
		}
	})
}
