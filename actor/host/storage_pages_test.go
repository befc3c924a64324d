package host

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/store/shard"
)

func page(key, value string) actor.Entry {
	e := actor.Entry{Key: key}
	if value != "" {
		e.Value = hosting.NewValue([]byte(value))
	}
	return e
}

// TestPages writes pages beside keys and values. They are one batch, roll back together, and go
// with DeleteAll. List shows only the keys, and memory keeps only values with a key of one byte.
func TestPages(t *testing.T) {
	inWorld(t, Options{}, func(t *testing.T, w *world) {
		w.l.proves.Store(true)
		prefix := string(shard.PagePrefix("Probe", "k"))
		stored := func(key string) string { return string(w.l.data[prefix+key]) }
		w.auto()
		step := func(name string,
			fn func(context.Context, *actor.State, hosting.PageBackend) error) {
			t.Helper()
			w.does(name, func(ctx context.Context, p *probe) (string, error) {
				return name, fn(ctx, p.s, hosting.Pages(p.s))
			})
			w.send("k", "Do", name).want(name)
		}
		step("write", func(ctx context.Context, s *actor.State, p hosting.PageBackend) error {
			if err := s.Storage().Put(ctx, "key", 1); err != nil {
				return err
			}
			return p.WritePages(ctx, []actor.Entry{page("h", "head"), page("12345", "page")})
		})
		if stored("h") != "head" || stored("12345") != "page" {
			t.Errorf("stored %q", w.l.data)
		}
		before := w.l.reads
		step("read", func(ctx context.Context, s *actor.State, p hosting.PageBackend) error {
			for range 3 {
				if v, ok, err := p.Page(ctx, "12345"); !ok || string(v) != "page" || err != nil {
					return fmt.Errorf("read %q, %v, %v", v, ok, err)
				}
				if v, ok, err := p.Page(ctx, "h"); !ok || string(v) != "head" || err != nil {
					return fmt.Errorf("read %q, %v, %v", v, ok, err)
				}
			}
			all, err := s.Storage().List(ctx, actor.ListOptions{})
			if len(all) != 1 {
				return fmt.Errorf("List shows %v", all)
			}
			return err
		})
		if n := w.l.reads - before; n != 3 {
			t.Errorf("the shard was read %d times; want 3, for the large page", n)
		}
		step("roll back", func(ctx context.Context, s *actor.State, p hosting.PageBackend) error {
			err := s.Storage().Transaction(ctx, func(ctx context.Context, tx *actor.Tx) error {
				changes := []actor.Entry{page("h", ""), page("12345", "other")}
				if err := p.WritePages(ctx, changes); err != nil {
					return err
				}
				return errWanted
			})
			if !errors.Is(err, errWanted) {
				return err
			}
			if v, _, _ := p.Page(ctx, "12345"); string(v) != "page" {
				return fmt.Errorf("after the rollback: %q", v)
			}
			return nil
		})
		step("delete all", func(ctx context.Context, s *actor.State, p hosting.PageBackend) error {
			if err := s.Storage().DeleteAll(ctx); err != nil {
				return err
			}
			if _, ok, _ := p.Page(ctx, "12345"); ok {
				return errors.New("DeleteAll leaves a page")
			}
			if err := p.WritePages(ctx, []actor.Entry{page("12346", "new")}); err != nil {
				return err
			}
			// The second one has no pages to remove but the new one.
			if err := s.Storage().DeleteAll(ctx); err != nil {
				return err
			}
			return p.WritePages(ctx, []actor.Entry{page("12347", "newer")})
		})
		if stored("h")+stored("12345")+stored("12346") != "" || stored("12347") != "newer" {
			t.Errorf("after DeleteAll: %q", w.l.data)
		}
	})
}

// TestOnDrop: code that holds memory for an activation is told of its end, however it ends.
func TestOnDrop(t *testing.T) {
	for _, end := range []string{"evicted", "reset", "lost"} {
		inWorld(t, Options{}, func(t *testing.T, w *world) {
			w.l.proves.Store(true)
			dropped := make(chan struct{}, 2)
			w.does("open", func(_ context.Context, p *probe) (string, error) {
				hosting.Pages(p.s).OnDrop(func() { dropped <- struct{}{} })
				return "", nil
			})
			w.does("abort", func(_ context.Context, p *probe) (string, error) {
				p.s.Abort(errWanted)
				return "", nil
			})
			w.send("k", "Do", "open").want("")
			if len(dropped) != 0 {
				t.Errorf("%s: dropped too early", end)
			}
			switch end {
			case "evicted":
				if !w.h.Evict(fakeShard, actor.ID{Class: "Probe", Key: "k"}) {
					t.Error("not evicted")
				}
			case "reset":
				w.send("k", "Do", "abort")
			case "lost":
				w.h.Lost(fakeShard, w.l.token, nil)
			}
			w.wait()
			if len(dropped) != 1 {
				t.Errorf("%s: heard %d times of the end", end, len(dropped))
			}
		})
	}
}
