package actortest_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/actortest"
)

// roomsOnly is an application that refuses calls of its other class.
type roomsOnly struct{}

func (roomsOnly) Hosted() ([]actor.Class, func(context.Context, actor.Access) error) {
	return []actor.Class{rooms(), actor.Define("Trial", NewTrial)},
		func(_ context.Context, a actor.Access) error {
			if a.Object.Class != "Room" {
				return errors.New("rooms only")
			}
			return nil
		}
}

func TestUpdateKeepsTheApp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := actortest.New[*room](t, rooms(), "lobby", actortest.WithApp(roomsOnly{}))
		r = actortest.Update[*room](r, rooms())
		err := r.Object("Trial", "a").Call(t.Context(), "Begin", nil, nil)
		if !errors.Is(err, actor.ErrUnauthenticated) {
			t.Error(err)
		}
		r = actortest.Update[*room](r, rooms(), actortest.Authorize(nil))
		if err := r.Object("Trial", "a").Call(t.Context(), "Begin", nil, nil); err != nil {
			t.Error(err)
		}
	})
}

// A class without the handlers refuses sockets. A later build of it may accept them.
func TestClassWithoutSockets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old := actortest.New[*Trial](t, actor.Define("Room", NewTrial), "lobby")
		if _, err := old.Connect(t.Context(), nil); !errors.Is(err, actor.ErrUnknownMethod) {
			t.Error(err)
		}
		hears(t, join(t, actortest.Update[*room](old, rooms()), "ann"), "ann is here")
	})
}

// The object closes a socket and moves. Nothing but Closed runs afterwards, and no message waits
// for an owner that does not know the socket.
func TestCloseAndMove(t *testing.T) {
	for at := range 4 {
		synctest.Test(t, func(t *testing.T) {
			r := actortest.New[*room](t, rooms(), "lobby")
			ann := join(t, r, "ann")
			says(t, ann, "bye")
			if at%2 == 1 {
				r.Move()
			}
			r.MoveAt(at / 2)
			began := time.Now()
			_ = ann.Send(t.Context(), actor.Message{Text: "still here"}) // the close may have come
			hears(t, ann, "ann is here")
			if _, err := ann.Receive(t.Context()); !errors.Is(err, actortest.ErrClosed) {
				t.Error(err)
			}
			if len(r.Stored()) > 0 || time.Since(began) > time.Second {
				t.Errorf("stored %v after %v", r.Stored(), time.Since(began))
			}
		})
	}
}
