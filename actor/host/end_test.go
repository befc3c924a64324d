package host

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
)

func TestBusy(t *testing.T) {
	inWorld(t, Options{}, func(t *testing.T, w *world) {
		setBusy := func(b bool) { w.l.mu.Lock(); w.l.busy = b; w.l.mu.Unlock() }
		first := w.send("a", "Add", int64(1))
		first.held()
		setBusy(true)
		p, next := w.send("k", "Add", int64(1)), w.send("k", "Memory", nil)
		p.held()
		setBusy(false)
		w.l.apply(1)
		first.want(int64(1))
		p.held()
		if n, _, _ := w.l.count(); n != 2 {
			t.Fatalf("%d batches: the one that was refused was not tried again", n)
		}
		w.l.apply(1)
		p.want(int64(1))
		w.l.confirm()
		next.want(int64(1))

		setBusy(true)
		p = w.send("k", "Add", int64(1))
		p.held()
		time.Sleep(31 * time.Second) // of the bubble
		w.wait()
		w.l.confirm()
		if e := p.fails(actor.ErrOverloaded, actor.Ran); !e.Reset ||
			e.Message != "Durable Object storage operation exceeded timeout which caused object "+
				"to be reset." {
			t.Errorf("%+v", e)
		}
		setBusy(false)
		w.l.auto = true
		w.send("k", "Read", nil).want(int64(1))
		w.send("k", "Memory", nil).want(int64(0))
		// The token ends while a batch waits for room.
		setBusy(true)
		p = w.send("k", "Add", int64(1))
		p.held()
		w.l.lose()
		p.fails(actor.ErrMoved, actor.MayHaveRun)
	})
}

// The lease finds at commit that the token has ended, before the driver tells the host.
func TestTokenEndsAtCommit(t *testing.T) {
	inWorld(t, Options{}, func(t *testing.T, w *world) {
		goOn := make(chan struct{})
		w.hooks.do["wait"] = func(ctx context.Context, p *probe) (string, error) {
			err := p.st.Put(ctx, "n", 1)
			<-goOn
			return "", err
		}
		p, other := w.send("k", "Do", "wait"), w.send("b", "Memory", nil)
		other.held()
		w.l.end()
		close(goOn)
		p.fails(actor.ErrMoved, actor.MayHaveRun)
		other.fails(actor.ErrMoved, actor.MayHaveRun)
	})
}

func TestEviction(t *testing.T) {
	inWorld(t, Options{MaxActivations: 10}, func(t *testing.T, w *world) {
		w.l.auto = true
		w.send("k", "Add", int64(1)).want(int64(1))
		time.Sleep(59 * time.Second) // of the bubble
		w.send("k", "Memory", nil).want(int64(1))
		time.Sleep(59 * time.Second)
		w.wait()
		if m := w.h.Metrics(); m.Activations != 1 || m.Evicted != 0 {
			t.Fatalf("%+v", m)
		}
		time.Sleep(5 * time.Second)
		w.wait()
		if m := w.h.Metrics(); m.Activations != 0 || m.Evicted != 1 {
			t.Fatalf("%+v", m)
		}
		w.send("k", "Memory", nil).want(int64(0))
		w.send("k", "Read", nil).want(int64(1))
		// There are more activations than allowed, so the oldest idle ones go.
		for i := range 30 {
			w.send(fmt.Sprint("k", i), "Memory", nil).want(int64(0))
		}
		w.wait()
		if m := w.h.Metrics(); m.Activations != 10 || m.Evicted != 22 {
			t.Fatalf("%+v", m)
		}
		if s := w.h.shards[fakeShard].Load(); s.t.Objects() != 10 || s.t.Activations() != 10 {
			t.Errorf("%d objects are kept in memory", s.t.Objects())
		}
	})
	inWorld(t, Options{}, func(t *testing.T, w *world) {
		w.l.auto = true
		w.send("k", "Memory", nil).want(int64(0))
		time.Sleep(3 * time.Second)
		w.wait()
		if m := w.h.Metrics(); m.Activations != 0 {
			t.Fatalf("%+v", m)
		}
	}, actor.IdleTimeout(time.Second))
}

func TestOnlyAHandoverWritesTheLastOwnersDeath(t *testing.T) {
	inWorld(t, Options{}, func(t *testing.T, w *world) {
		w.died = true
		w.open(2, false)
		w.h.DrainShard(fakeShard, 0)
		w.wait()
		if batches, _, _ := w.l.count(); batches != 1 {
			t.Errorf("a handover wrote %d batches, want 1", batches)
		}

		w.open(3, false) // applies nothing, like a group without a majority
		w.wait()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := w.h.Close(ctx); err != nil {
			t.Error(err)
		}
	})
}

func TestDrain(t *testing.T) {
	inWorld(t, Options{}, func(t *testing.T, w *world) {
		goOn := make(chan struct{})
		w.hooks.do["wait"] = func(ctx context.Context, p *probe) (string, error) {
			<-goOn
			return "", p.st.Put(ctx, "n", 1)
		}
		running, queued := w.send("k", "Do", "wait"), w.send("k", "Memory", nil)
		w.wait()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := w.h.Drain(ctx); err == nil ||
			!strings.Contains(err.Error(), "1 events still run") {
			t.Error(err)
		}
		late := w.send("b", "Memory", nil)
		close(goOn)
		w.wait()
		running.held()
		queued.held()
		late.held()
		if d, _ := w.h.Drained(fakeShard); d != (Drained{Paused: true}) {
			t.Errorf("%+v before what was submitted is applied", d)
		}
		w.l.apply(1)
		running.want("")
		if err := w.h.Drain(t.Context()); err != nil {
			t.Error(err)
		}
		queued.held()
		w.l.auto = true
		w.h.Resume(fakeShard)
		queued.want(int64(0))
		late.want(int64(0))
		w.send("k", "Read", nil).want(int64(1))
		if err := w.h.Drain(t.Context()); err != nil {
			t.Error(err)
		}
		last := w.send("k", "Read", nil)
		w.h.Lost(fakeShard, 1, nil)
		last.fails(actor.ErrNotOwner, actor.DidNotRun)
	})
}

// A shard that is to be drained is served until its long event ends. Then it is drained, although
// another event is queued behind that one.
func TestDrainSoon(t *testing.T) {
	inWorld(t, Options{}, func(t *testing.T, w *world) {
		w.l.auto = true
		w.hooks.do["long"] = func(context.Context, *probe) (string, error) {
			time.Sleep(3 * time.Second)
			return "", nil
		}
		long, next := w.send("k", "Do", "long"), w.send("k", "Memory", nil)
		w.wait()
		began := time.Now()
		for {
			w.h.DrainShard(fakeShard, 1)
			d, changed := w.h.Drained(fakeShard)
			if d.Quiet {
				break
			}
			if !d.Paused {
				w.send("b", "Memory", nil).want(int64(0))
			}
			select {
			case <-changed:
			case <-time.After(70 * time.Millisecond): // never at the moment when the event ends
			}
		}
		long.want("")
		next.held()
		if took := time.Since(began); took > 3*time.Second+100*time.Millisecond {
			t.Errorf("quiet after %v", took)
		}
		w.h.Resume(fakeShard)
		next.want(int64(0))
	})
}

func TestClose(t *testing.T) {
	inWorld(t, Options{}, func(t *testing.T, w *world) {
		var ended error
		w.hooks.do["forever"] = func(ctx context.Context, p *probe) (string, error) {
			<-ctx.Done()
			ended = p.st.Put(ctx, "n", 1)
			return "", nil
		}
		p := w.send("k", "Do", "forever")
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := w.h.Close(ctx); err == nil ||
			!strings.Contains(err.Error(), "1 events still run") {
			t.Error(err)
		}
		p.fails(actor.ErrMoved, actor.MayHaveRun)
		if !errors.Is(ended, actor.ErrMoved) && !errors.Is(ended, actor.ErrNotInEvent) {
			t.Error(ended)
		}
		w.send("k", "Memory", nil).fails(actor.ErrStopping, actor.DidNotRun)
		if n, _, _ := w.l.count(); n != 0 {
			t.Error("an event that was cut off has written")
		}
		w.open(2, true)
		w.send("k", "Memory", nil).fails(actor.ErrStopping, actor.DidNotRun)
	})
}
