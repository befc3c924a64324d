// Package manual uses the names of the last release's manual that the other programs lack.
package manual

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/actortest"
	"github.com/ringfence/ringfence/cmd"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/transport/client"
	"github.com/ringfence/ringfence/transport/web"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func is(t *testing.T, want string, got ...any) {
	t.Helper()
	if s := strings.TrimSpace(fmt.Sprintln(got...)); s != want {
		t.Errorf("got %s, want %s", s, want)
	}
}

// Parrot repeats each message with the name of its sender.
type Parrot struct{ s *actor.State }

var (
	parrotClass = actor.Define("Parrot",
		func(_ context.Context, s *actor.State) (Parrot, error) { return Parrot{s}, nil })

	_ actor.SocketHandler = Parrot{}
	_ actor.SocketResumer = Parrot{}
)

func (Parrot) Accept(_ context.Context, _ *actor.Socket, r *actor.SocketRequest) error {
	if r.Query == "rude" {
		return actor.Refuse(http.StatusTeapot, "no, thank you")
	}
	return nil
}

func (Parrot) Message(ctx context.Context, s *actor.Socket, m actor.Message) error {
	return s.Send(ctx, actor.Message{Text: actor.Caller(ctx).Name + ": " + m.Text})
}

func (Parrot) Resumed(context.Context, *actor.Socket) error                   { return nil }
func (Parrot) Closed(context.Context, *actor.Socket, actor.CloseReason) error { return nil }

func (p Parrot) Restored(ctx context.Context) (time.Time, error) { return p.s.Restored(ctx) }

func allowOwner(_ context.Context, a actor.Access) error {
	if a.Caller.Role == "user" && a.Via.IsZero() && a.Caller.Name != a.Object.Key {
		return errors.New("this is not your parrot")
	}
	return nil
}

var app = cmd.App{
	Classes:   []actor.Class{parrotClass},
	NoStock:   true,
	Authorize: allowOwner,
	Authenticate: func(r *http.Request) (actor.Principal, error) {
		if name, _, ok := r.BasicAuth(); ok {
			return actor.Principal{Role: "user", Name: name}, nil
		}
		return actor.Principal{}, errors.New("log in first")
	},
	Web: func(*client.Client) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			fmt.Fprint(w, web.Caller(web.WithCaller(r, actor.Principal{Name: "guest"})).Name)
		})
	},
}

func TestAppOnACluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c *nodetest.Cluster = nodetest.StartApp(t, 3, app)
		for user, want := range map[string]string{"": "401", "ben@": "403", "ann@": "200"} {
			url := "http://" + user + "app/v1/objects/Parrot/ann/Restored"
			res := must(c.Web().Post(url, "application/json", nil))
			res.Body.Close()
			is(t, want, res.StatusCode)
		}

		res := must(c.Web().Get("http://app/"))
		defer res.Body.Close()
		is(t, "guest", string(must(io.ReadAll(res.Body))))
	})
}

func TestSocketOutlivesItsNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, c := t.Context(), nodetest.Start(t, 3, parrotClass)
		ann := must(c.Connect(ctx, "Parrot", "ann",
			&actor.SocketRequest{Caller: actor.Principal{Name: "ann"}}))
		c.Stop(c.Owner("Parrot", "ann"))
		is(t, "<nil> ann: hello", ann.Send(ctx, actor.Message{Text: "hello"}),
			must(ann.Receive(ctx)).Text)
		is(t, "<nil>", ann.Close(ctx, 1000, ""))
	})
}

func TestKitAuthorizesAndRefuses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		for _, option := range []actortest.Option{actortest.Authorize(allowOwner),
			actortest.WithApp(app)} {
			o := actortest.New[Parrot](t, parrotClass, "ann", option)
			ben := actor.WithCaller(ctx, actor.Principal{Role: "user", Name: "ben"})
			is(t, "true", errors.Is(o.Call(ben, "Restored", nil, nil), actor.ErrForbidden))

			_, err := o.Connect(ctx, &actor.SocketRequest{Query: "rude"})
			is(t, "true <nil>", err != nil,
				must(o.Connect(ctx, &actor.SocketRequest{})).Close(ctx, 1000, ""))
		}
	})
}

func TestObjectLearnsOfARestore(t *testing.T) {
	o, at := actortest.New[Parrot](t, parrotClass, "ann"), time.Unix(1e9, 0)
	o.SetRestored(at)
	is(t, "true", must(actor.Call[time.Time](t.Context(), o, "Restored", nil)).Equal(at))
}
