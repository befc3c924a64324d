package actortest_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/actortest"
	"github.com/ringfence/ringfence/actor/hosting"
)

// room passes on what its members say, and remembers the last message.
type room struct{ s *actor.State }

func newRoom(_ context.Context, s *actor.State) (*room, error) { return &room{s}, nil }

func (r *room) Accept(ctx context.Context, s *actor.Socket, q *actor.SocketRequest) error {
	if q.Caller.Name == "" {
		return actor.Refuse(401, "log in first")
	}
	return errors.Join(s.SetAttachment(ctx, q.Caller.Name), r.say(ctx, q.Caller.Name+" is here"))
}

func (r *room) Message(ctx context.Context, s *actor.Socket, m actor.Message) error {
	var name string
	if _, err := s.Attachment(&name); err != nil {
		return err
	}
	if m.Text == "bye" {
		return s.Close(ctx, 4000, "bye")
	}
	return errors.Join(r.s.Storage().Put(ctx, "last", m.Text), r.say(ctx, name+": "+m.Text))
}

func (r *room) Closed(ctx context.Context, s *actor.Socket, c actor.CloseReason) error {
	var name string
	_, err := s.Attachment(&name)
	return errors.Join(err, r.say(ctx, name+" has left"))
}

func (r *room) Resumed(ctx context.Context, s *actor.Socket) error {
	last, _, err := actor.Get[string](ctx, r.s.Storage(), "last")
	return errors.Join(err, s.Send(ctx, actor.Message{Text: "last: " + last}))
}

func (r *room) say(ctx context.Context, text string) error {
	return r.s.Broadcast(ctx, "", actor.Message{Text: text})
}

func rooms() actor.Class { return actor.Define("Room", newRoom) }

// join opens a socket for a member.
func join(t *testing.T, r *actortest.Object[*room], name string) *actortest.Socket {
	t.Helper()
	s, err := r.Connect(t.Context(), &actor.SocketRequest{Caller: actor.Principal{Name: name}})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func hears(t *testing.T, s *actortest.Socket, want ...string) {
	t.Helper()
	for _, text := range want {
		if m, err := s.Receive(t.Context()); err != nil || m.Text != text {
			t.Fatalf("received %q, %v, want %q", m.Text, err, text)
		}
	}
}

func says(t *testing.T, s *actortest.Socket, text string) {
	t.Helper()
	if err := s.Send(t.Context(), actor.Message{Text: text}); err != nil {
		t.Fatal(err)
	}
}

// TestSockets: sockets outlive eviction, moves and new code.
func TestSockets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := actortest.New[*room](t, rooms(), "lobby")
		if _, err := r.Connect(t.Context(), nil); err == nil {
			t.Fatal("a stranger is let in")
		} else if status, text, _ := hosting.Refusal(err); status != 401 || text != "log in first" {
			t.Fatal(err)
		}
		ann := join(t, r, "ann")
		bob := join(t, r, "bob")
		hears(t, ann, "ann is here", "bob is here")
		r.Evict()
		says(t, bob, "evicted")
		r.Move()
		says(t, bob, "moved")
		r = actortest.Update[*room](r, rooms())
		says(t, bob, "updated")
		r.Advance(24 * time.Hour)
		hears(t, ann, "bob: evicted", "bob: moved", "bob: updated")
		says(t, bob, "bye")
		hears(t, ann, "bob has left")
		hears(t, bob, "bob is here", "bob: evicted", "bob: moved", "bob: updated")
		if _, err := bob.Receive(t.Context()); !errors.Is(err, actortest.ErrClosed) {
			t.Error(err)
		}
		if c, ok := bob.Closed(); !ok || c != (actor.CloseReason{Code: 4000, Text: "bye"}) {
			t.Errorf("%+v, %v", c, ok)
		}
		if err := ann.Close(t.Context(), 1001, ""); err != nil {
			t.Error(err)
		}
	})
}

// TestSocketsResume: the machine dies before a message is durable. The message is lost, and the
// object sends the last one again.
func TestSocketsResume(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := actortest.New[*room](t, rooms(), "lobby")
		ann := join(t, r, "ann")
		says(t, ann, "one")
		r.Hold()
		done := make(chan error, 1)
		go func() { done <- ann.Send(t.Context(), actor.Message{Text: "two"}) }()
		synctest.Wait()
		r.Move()
		r.Release()
		if err := <-done; !errors.Is(err, actor.ErrMoved) {
			t.Error(err)
		}
		hears(t, ann, "ann is here", "ann: one", "last: one")
	})
}

func TestSocketsInRealTime(t *testing.T) {
	r := actortest.New[*room](t, rooms(), "lobby")
	ann := join(t, r, "ann")
	says(t, ann, "hello")
	hears(t, ann, "ann is here", "ann: hello")
}
