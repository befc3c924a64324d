package host

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/hosting"
)

func TestConstructorsContextIsFreeAndForgetsItsCaller(t *testing.T) {
	var kept context.Context
	class := actor.Define("Resident", func(ctx context.Context, s *actor.State) (*resident, error) {
		kept = ctx
		if actor.Caller(ctx).Name != "ann" {
			t.Error("the constructor does not know its caller")
		}
		return &resident{s}, errors.Join(s.Storage().Put(ctx, "n", 1), s.Storage().Sync(ctx),
			s.Await(ctx, func(context.Context) error { return nil }))
	})
	h, err := New([]actor.Class{class}, Options{Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	w := &world{t: t, h: h}
	w.open(1, true)
	defer w.close()

	done := make(chan *Result, 1)
	h.Deliver(fakeShard, &Call{Object: actor.ID{Class: "Resident", Key: "a"}, Method: "Touch",
		Caller: &actor.Principal{Name: "ann"}, Respond: func(r *Result) { done <- r }})
	if r := <-done; r.Err != nil {
		t.Fatal(r.Err)
	}

	s := h.open(fakeShard)
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.lifetimes) > 0 {
		t.Error("the host's own waits have made a lifetime")
	}
	if kept.Err() != nil || hosting.CallerOf(kept) != nil {
		t.Errorf("the context has the error %v and the caller %v", kept.Err(), actor.Caller(kept))
	}
}

func TestBlockedConstructorEndsWithItsShard(t *testing.T) {
	began, ended := make(chan struct{}), make(chan error, 1)
	class := actor.Define("Resident", func(ctx context.Context, _ *actor.State) (*resident, error) {
		dial, cancel := context.WithTimeout(ctx, time.Minute)
		defer cancel()
		close(began)
		<-dial.Done()
		ended <- dial.Err()
		return nil, dial.Err()
	})
	h, err := New([]actor.Class{class}, Options{Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	w := &world{t: t, h: h}
	w.open(1, true)
	defer w.close()

	go h.Deliver(fakeShard, &Call{Object: actor.ID{Class: "Resident", Key: "a"}, Method: "Touch",
		Respond: func(*Result) {}})
	<-began
	h.CutShard(fakeShard)
	if err := <-ended; err != context.Canceled {
		t.Errorf("got %v", err)
	}
}
