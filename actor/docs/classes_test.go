// These tests run the classes that the pages show. TestPageCode in node/internal/tree keeps each
// page equal to its code here.
package docs_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/actortest"
)

var DraftClass = actor.Define("Draft", NewDraft)

// Draft keeps a text, and deletes it a week after the last change.
type Draft struct{ s *actor.State }

func NewDraft(_ context.Context, s *actor.State) (*Draft, error) { return &Draft{s}, nil }

func (d *Draft) Save(ctx context.Context, text string) error {
	if err := d.s.Storage().Put(ctx, "text", text); err != nil {
		return err
	}
	return d.s.Storage().SetAlarm(ctx, time.Now().Add(7*24*time.Hour)) // one batch with the text
}

func (d *Draft) Text(ctx context.Context) (string, error) {
	text, _, err := actor.Get[string](ctx, d.s.Storage(), "text")
	return text, err
}

func (d *Draft) Alarm(ctx context.Context, _ actor.AlarmInfo) error {
	return d.s.Storage().DeleteAll(ctx)
}

func TestDraft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		draft := actortest.New[*Draft](t, DraftClass, "letter")
		if err := draft.Call(t.Context(), "Save", "Dear Ann", nil); err != nil {
			t.Fatal(err)
		}
		for _, want := range []string{"Dear Ann", ""} {
			draft.Advance(4 * 24 * time.Hour)
			got, err := actor.Call[string](t.Context(), draft, "Text", nil)
			if got != want || err != nil {
				t.Errorf("got %q, %v; want %q", got, err, want)
			}
		}
	})
}

// Room sends what one member writes to all of them.
type Room struct{ s *actor.State }

func NewRoom(_ context.Context, s *actor.State) (*Room, error) { return &Room{s}, nil }

func (r *Room) Accept(ctx context.Context, s *actor.Socket, q *actor.SocketRequest) error {
	if q.Caller.Name == "" {
		return actor.Refuse(401, "log in first")
	}
	return s.SetAttachment(ctx, q.Caller.Name)
}

func (r *Room) Message(ctx context.Context, s *actor.Socket, m actor.Message) error {
	var name string
	if _, err := s.Attachment(&name); err != nil {
		return err
	}
	return r.s.Broadcast(ctx, "", actor.Message{Text: name + ": " + m.Text})
}

func (r *Room) Closed(context.Context, *actor.Socket, actor.CloseReason) error { return nil }

func TestRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lobby := actortest.New[*Room](t, actor.Define("Room", NewRoom), "lobby")
		if _, err := lobby.Connect(t.Context(), nil); err == nil {
			t.Error("a visitor without a name was accepted")
		}
		ann, err := lobby.Connect(t.Context(),
			&actor.SocketRequest{Caller: actor.Principal{Name: "ann"}})
		if err != nil {
			t.Fatal(err)
		}
		lobby.Move()
		if err := ann.Send(t.Context(), actor.Message{Text: "hi"}); err != nil {
			t.Fatal(err)
		}
		if m, err := ann.Receive(t.Context()); m.Text != "ann: hi" || err != nil {
			t.Errorf("got %q, %v", m.Text, err)
		}
	})
}
