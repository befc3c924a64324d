package nodetest_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/sqlite"
	"github.com/ringfence/ringfence/node/admin"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// diary1 and diary2 are two versions of one class. The second has an additional method, and records
// each upgrade of its state.
type diary1 struct{ s *actor.Storage }

func (d *diary1) Write(ctx context.Context) (int, error) {
	n, _, err := actor.Get[int](ctx, d.s, "pages")
	return n + 1, errors.Join(err, d.s.Put(ctx, "pages", n+1))
}

func (d *diary1) Alarm(ctx context.Context, _ actor.AlarmInfo) error {
	return d.s.Put(ctx, "rang", true)
}

type diary2 struct{ diary1 }

func (d *diary2) Upgrades(ctx context.Context) (int, error) {
	n, _, err := actor.Get[int](ctx, d.s, "upgrades")
	return n, err
}

func (d *diary2) Wake(ctx context.Context) error {
	return d.s.SetAlarm(ctx, time.Now().Add(time.Minute))
}

func (d *diary2) Rang(ctx context.Context) (bool, error) {
	rang, _, err := actor.Get[bool](ctx, d.s, "rang")
	return rang, err
}

func diaries1() actor.Class {
	return actor.Define("Diary", func(ctx context.Context, s *actor.State) (*diary1, error) {
		n, upgraded, err := actor.Get[int](ctx, s.Storage(), "upgrades")
		if upgraded {
			err = fmt.Errorf("the old program sees state that was upgraded %d times", n)
		}
		return &diary1{s.Storage()}, err
	})
}

func diaries2() actor.Class {
	upgrade := func(ctx context.Context, s *actor.State, _ int) error {
		n, _, err := actor.Get[int](ctx, s.Storage(), "upgrades")
		return errors.Join(err, s.Storage().Put(ctx, "upgrades", n+1))
	}
	return actor.Define("Diary", func(_ context.Context, s *actor.State) (*diary2, error) {
		return &diary2{diary1{s.Storage()}}, nil
	}, actor.StateVersion(1, upgrade))
}

const someDiaries = 24

func diary(c *nodetest.Cluster, i int) actor.Ref {
	return c.Client().Object("Diary", fmt.Sprint(i))
}

func writeAll(t *testing.T, c *nodetest.Cluster) {
	t.Helper()
	for i := range someDiaries {
		if err := diary(c, i).Call(t.Context(), "Write", nil, nil); err != nil {
			t.Fatalf("diary %d: %v", i, err)
		}
	}
}

// TestOldAndNewCodeMeet checks C-100. One node of three has the new program. Its methods can be
// called on every object, and state that it has stored never goes back to the old program.
func TestOldAndNewCodeMeet(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	virtual(t, func(t *testing.T) {
		c := nodetest.Start(t, 3, diaries1())
		writeAll(t, c)
		c.Update(0, diaries2())
		for i := range someDiaries {
			if n, err := actor.Call[int](t.Context(), diary(c, i), "Upgrades", nil); err != nil ||
				n != 1 {
				t.Fatalf("diary %d: %d upgrades, %v", i, n, err)
			}
		}
		if err := diary(c, 0).Call(t.Context(), "Wake", nil, nil); err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		err := diary(c, 1).Call(t.Context(), "Burn", nil, nil)
		if took := time.Since(began); !errors.Is(err, actor.ErrUnknownMethod) ||
			took > time.Second {
			t.Errorf("a method that nobody has: %v after %v", err, took)
		}
		for range 12 {
			time.Sleep(10 * time.Second) // virtual: other shards go back within half a minute
			for i := range someDiaries {
				if owner := c.Owner("Diary", fmt.Sprint(i)); owner != 0 {
					t.Fatalf("diary %d went back to node %d", i, owner)
				}
			}
		}
		if rang, err := actor.Call[bool](t.Context(), diary(c, 0), "Rang", nil); err != nil ||
			!rang {
			t.Errorf("the alarm: %v, %v", rang, err)
		}
		differ(t, c, true)

		c.Kill(0)
		err = diary(c, 1).Call(t.Context(), "Write", nil, nil, actor.Idempotent("after the death"))
		if !errors.Is(err, actor.ErrNewerState) {
			t.Errorf("only old programs are left: %v", err)
		}
		c.Restart(0)
		time.Sleep(10 * time.Second) // virtual: the old owners give the shards away
		writeAll(t, c)
		c.Update(1, diaries2())
		c.Update(2, diaries2())
		differ(t, c, false)
	})
}

func differ(t *testing.T, c *nodetest.Cluster, want bool) {
	t.Helper()
	b, err := c.Client().Request(t.Context(), c.Node(0).Addr(), "status", nil)
	if err != nil {
		t.Fatal(err)
	}
	s, err := admin.DecodeStatus(b)
	if err != nil || (len(s.Differences) > 0) != want {
		t.Errorf("the status shows the differences %+v, %v", s.Differences, err)
	}
}

// TestUpdateWhileOwnersDie: nodes lose their power one after the other, and come back with the old
// or the new program. Each object is upgraded once, the old program never sees its state after
// that, and no page is lost.
func TestUpdateWhileOwnersDie(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	virtual(t, func(t *testing.T) {
		c := nodetest.Start(t, 3, diaries1())
		writeAll(t, c)
		ctx, cancel := context.WithCancel(t.Context())
		var wg sync.WaitGroup
		pages := make([]int, someDiaries)
		for i := range pages {
			pages[i] = 1
			wg.Go(func() {
				for open := false; ctx.Err() == nil || open; {
					once := actor.Idempotent(fmt.Sprint(pages[i]))
					err := diary(c, i).Call(context.WithoutCancel(ctx), "Write", nil, nil, once)
					open = errors.Is(err, actor.ErrNewerState)
					if err == nil {
						pages[i]++
					} else if !open {
						// else an earlier owner may have run it: the same key finds out
						t.Errorf("diary %d: %v", i, err)
						return
					}
					time.Sleep(50 * time.Millisecond) // virtual
				}
			})
		}
		rnd := rand.New(rand.NewPCG(1, 1))
		for range 5 * *terms {
			i := rnd.IntN(c.Len())
			c.Kill(i)
			c.Build([]actor.Class{diaries1(), diaries2()}[rnd.IntN(2)])
			c.Restart(i)
		}
		for i := range c.Len() {
			c.Update(i, diaries2())
		}
		cancel()
		wg.Wait()
		for i, want := range pages {
			upgrades, err := actor.Call[int](t.Context(), diary(c, i), "Upgrades", nil)
			n, err2 := actor.Call[int](t.Context(), diary(c, i), "Write", nil)
			if err := errors.Join(err, err2); err != nil || upgrades != 1 || n != want+1 {
				t.Errorf("diary %d: %d upgrades, %d pages, want %d: %v", i, upgrades, n, want+1,
					err)
			}
		}
	})
}

// ledger1 and ledger2 are two versions of a class of which each lacks a method of the other one.
type ledger1 struct{}

func (*ledger1) Old(context.Context) error { return nil }

type ledger2 struct{}

func (*ledger2) New(context.Context) error { return nil }

func ledgers1() actor.Class {
	return actor.Define("Ledger", func(context.Context, *actor.State) (*ledger1, error) {
		return &ledger1{}, nil
	})
}

func ledgers2() actor.Class {
	return actor.Define("Ledger", func(context.Context, *actor.State) (*ledger2, error) {
		return &ledger2{}, nil
	})
}

// TestMethodsThatOnlyOneProgramHas: while an update spreads, callers of a method that the new
// program lacks, and callers of a method that the old one lacks, are all served, also if they call
// the same object.
func TestMethodsThatOnlyOneProgramHas(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	for name, methods := range map[string][]string{
		"removed": {"Old"}, "added": {"New"}, "both": {"Old", "New"},
	} {
		t.Run(name, func(t *testing.T) {
			virtual(t, func(t *testing.T) {
				c := nodetest.Start(t, 3, ledgers1())
				call := func(object int, method string) error {
					return c.Client().Object("Ledger", fmt.Sprint(object)).Call(t.Context(), method,
						nil, nil)
				}
				if err := call(0, "New"); !errors.Is(err, actor.ErrUnknownMethod) {
					t.Fatalf("a method that no program has: %v", err)
				}
				c.Update(0, ledgers2())
				// Others may take its program for the old one for a moment. Real processes need
				// longer than that to start.
				time.Sleep(3 * time.Second) // virtual
				var wg sync.WaitGroup
				for object := range 8 {
					for _, m := range methods {
						wg.Go(func() {
							for range 20 * *terms {
								if err := call(object, m); err != nil {
									t.Errorf("object %d, method %s: %v", object, m, err)
									return
								}
								time.Sleep(500 * time.Millisecond) // virtual
							}
						})
					}
				}
				wg.Wait()
			})
		})
	}
}

type shelf struct{}

func (*shelf) Touch(context.Context) error { return nil }

func TestRollbackPastAHarmfulStepIsRefusedAtOnce(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	shelves := func(steps ...string) actor.Class {
		return actor.Define("Shelf", func(ctx context.Context, s *actor.State) (*shelf, error) {
			_, err := sqlite.Open(ctx, s, steps...)
			return &shelf{}, err
		})
	}
	const table = `CREATE TABLE book (title); INSERT INTO book VALUES ('a')`

	virtual(t, func(t *testing.T) {
		c := nodetest.Start(t, 3, shelves(table, `CREATE UNIQUE INDEX a ON book (title)`))
		touch := func() error {
			return c.Client().Object("Shelf", "a").Call(t.Context(), "Touch", nil, nil)
		}
		if err := touch(); err != nil {
			t.Fatal(err)
		}
		for i := range 3 {
			c.Update(i, shelves(table))
		}

		began := time.Now()
		if err := touch(); !errors.Is(err, actor.ErrNewerState) || time.Since(began) > 5*time.Second {
			t.Errorf("got %v after %v", err, time.Since(began))
		}
	})
}
