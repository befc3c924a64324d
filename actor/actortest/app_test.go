package actortest_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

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
