package actortest

import (
	"context"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host"
)

// Update switches all objects of the test to another build, as a rolling restart does. Events in
// progress have 5 s to end. Later ones run on the new build, with the stored state. The new build
// has the class c, whose constructor returns an N, and the classes given by [With]. It keeps all
// classes of the old build that have other names, and its Authorize unless an option gives another.
// To test a rollback, call Update with the older class:
//
//	v1 := actortest.New[*StockV1](t, stockV1, "umbrella")
//	v2 := actortest.Update[*StockV2](v1, stockV2)
//	v1 = actortest.Update[*StockV1](v2, stockV1) // calls fail if v2 has stored anything: ErrNewerState
func Update[N, T any](o *Object[T], c actor.Class, opts ...Option) *Object[N] {
	w := o.w
	w.t.Helper()
	if c.Name() != o.id.Class {
		w.t.Fatalf("actortest: Update of %v with class %s: want the class's new version, under its name",
			o.id, c.Name())
	}
	next := config{classes: []actor.Class{c}, host: w.c.host}
	next.apply(opts)
	next.addOthers(w.c.classes)
	h, err := host.New(next.classes, next.host)
	if err != nil {
		w.t.Fatalf("actortest: %v", err)
	}
	w.c = next
	ctx, cancel := context.WithTimeout(context.Background(), closeTime)
	defer cancel()
	_ = w.host().Close(ctx) // callers of events that it cuts off get an error
	w.s.give(h)
	return &Object[N]{&ref{w, o.id}, w}
}

// give moves the shard to another host. It returns when that host has the shard.
func (s *theShard) give(h *host.Host) {
	done := make(chan struct{})
	s.mu.Lock()
	l := s.lease
	l.end("the test updated its build")
	s.mu.Unlock()
	s.work <- func() { // runs after all pending notifications of the old host
		defer close(done)
		s.h.Load().Lost(l.Shard(), l.token, l.why)
		s.h.Store(h)
		s.open()
	}
	<-done
}
