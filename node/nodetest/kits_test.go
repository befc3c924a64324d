package nodetest_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/actortest"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/cmd"
	"github.com/ringfence/ringfence/node/nodetest"
)

// kit is what both test kits offer for the object Rig/a.
type kit struct {
	*testing.T
	actor.Ref
	object  func(class, key string) actor.Ref
	connect func(context.Context, *actor.SocketRequest) (kitSocket, error)
	rig     *rig
}

type kitSocket interface {
	Send(context.Context, actor.Message) error
	Receive(context.Context) (actor.Message, error)
	Closed() (actor.CloseReason, bool)
	Close(ctx context.Context, code int, text string) error
}

// rig has the code of a case. Its objects run that.
type rig struct {
	do      func(ctx context.Context, s *actor.State, arg any) (any, error)
	alarm   func(context.Context, *actor.State) error
	accept  func(context.Context, *actor.Socket) error
	message func(context.Context, *actor.State, *actor.Socket, actor.Message) error
	closed  func(context.Context, actor.CloseReason)
	decide  func(actor.Access) error
}

type rigged struct {
	*rig
	s *actor.State
}

func (r rigged) Do(ctx context.Context, arg any) (any, error)       { return r.do(ctx, r.s, arg) }
func (r rigged) Alarm(ctx context.Context, _ actor.AlarmInfo) error { return r.alarm(ctx, r.s) }
func (r rigged) Count(_ context.Context, all []bulky) (int, error)  { return len(all), nil }

// bulky takes one byte to send, and much memory.
type bulky struct{ Room [1 << 16]byte }

func (r rigged) Accept(ctx context.Context, s *actor.Socket, _ *actor.SocketRequest) error {
	if r.accept == nil {
		return nil
	}
	return r.accept(ctx, s)
}

func (r rigged) Message(ctx context.Context, s *actor.Socket, m actor.Message) error {
	if r.message == nil {
		return nil
	}
	return r.message(ctx, r.s, s, m)
}

func (r rigged) Closed(ctx context.Context, _ *actor.Socket, why actor.CloseReason) error {
	if r.closed != nil {
		r.closed(ctx, why)
	}
	return nil
}

// inBothKits runs a case in each kit. It must come to the same result in both.
func inBothKits(t *testing.T, want string, run func(k *kit) string, opts ...actor.ClassOption) {
	for _, name := range []string{"actortest", "nodetest"} {
		test := func(t *testing.T) {
			k := &kit{T: t, rig: new(rig)}
			class := actor.Define("Rig", func(_ context.Context, s *actor.State) (rigged, error) {
				return rigged{k.rig, s}, nil
			}, opts...)
			app := cmd.App{Classes: []actor.Class{class},
				Authorize: func(_ context.Context, a actor.Access) error {
					if k.rig.decide == nil {
						return nil
					}
					return k.rig.decide(a)
				}}
			if name == "actortest" {
				o := actortest.New[rigged](t, class, "a", actortest.WithApp(app),
					actortest.Logger(slog.New(slog.DiscardHandler)))
				k.object = o.Object
				k.connect = func(ctx context.Context, r *actor.SocketRequest) (kitSocket, error) {
					return o.Connect(ctx, r)
				}
			} else {
				c := nodetest.StartApp(t, 1, app)
				k.object = c.Client().Object
				k.connect = func(ctx context.Context, r *actor.SocketRequest) (kitSocket, error) {
					return c.Connect(ctx, "Rig", "a", r)
				}
			}
			k.Ref = k.object("Rig", "a")
			if got := run(k); got != want {
				t.Errorf("\n got %s\nwant %s", got, want)
			}
		}
		t.Run(name, func(t *testing.T) { synctest.Test(t, test) })
	}
}

// verdict describes errors by what a program may rely on.
func verdict(errs ...error) string {
	var all []string
	for _, err := range errs {
		e, isActor := errors.AsType[*actor.Error](err)
		status, _, refused := hosting.Refusal(err)
		switch {
		case err == nil:
			all = append(all, "ok")
		case errors.Is(err, actortest.ErrClosed) || errors.Is(err, nodetest.ErrClosed):
			all = append(all, "closed")
		case refused:
			all = append(all, fmt.Sprint(status))
		case isActor:
			all = append(all, strings.ReplaceAll(fmt.Sprintf("%v/%v", e.Code, e.Outcome), " ", "-"))
		default:
			all = append(all, err.Error())
		}
	}
	return strings.Join(all, " ")
}

// inside returns what fn says in an event of the object.
func (k *kit) inside(fn func(context.Context, *actor.State) string) string {
	k.rig.do = func(ctx context.Context, s *actor.State, _ any) (any, error) {
		return fn(ctx, s), nil
	}
	got, err := actor.Call[string](k.patient(), k, "Do", nil)
	if err != nil {
		return verdict(err)
	}
	return got
}

// patient returns a context whose deadline comes after every limit.
func (k *kit) patient() context.Context {
	ctx, cancel := context.WithTimeout(k.Context(), 5*time.Minute)
	k.Cleanup(cancel)
	return ctx
}

func (k *kit) socket() kitSocket {
	s, err := k.connect(k.Context(), nil)
	if err != nil {
		k.Fatal(err)
	}
	return s
}

// send describes what a message does to its socket.
func (k *kit) send(s kitSocket, m actor.Message) string {
	got := verdict(s.Send(k.Context(), m))
	if why, closed := s.Closed(); closed {
		return fmt.Sprint(got, " ", why.Code)
	}
	return got
}

// The user who opens a socket is the caller of all its events, for Authorize too.
func TestKitsKnowTheUser(t *testing.T) {
	ann := actor.Principal{Role: "user", Name: "ann"}
	inBothKits(t, "call ann; call ann via Rig/a; ok; unauthenticated/did-not-run; "+
		"unauthenticated/did-not-run; socket.open ann; Accept ann; socket.message ann; "+
		"Message ann; ok; closed 1011; Closed ann", func(k *kit) string {
		said := make(chan string, 100)
		say := func(what string, p actor.Principal) { said <- what + " " + p.Name }
		messages := 0
		k.rig.decide = func(a actor.Access) error {
			if a.Action == actor.ActionSocketMessage {
				messages++
			}
			if a.Caller != ann || messages > 1 {
				return errors.New("not for you")
			}
			if a.Via.IsZero() {
				say(a.Action, a.Caller)
			} else {
				said <- fmt.Sprint(a.Action, " ann via ", a.Via)
			}
			return nil
		}
		k.rig.do = func(ctx context.Context, s *actor.State, _ any) (any, error) {
			return nil, s.Object("Counter", "stock").Call(ctx, "Increment", 1, nil)
		}
		k.rig.accept = func(ctx context.Context, _ *actor.Socket) error {
			say("Accept", actor.Caller(ctx))
			return nil
		}
		k.rig.message = func(ctx context.Context, _ *actor.State, _ *actor.Socket,
			_ actor.Message) error {
			say("Message", actor.Caller(ctx))
			return nil
		}
		var closer actor.Principal
		k.rig.closed = func(ctx context.Context, _ actor.CloseReason) { closer = actor.Caller(ctx) }
		said <- verdict(k.Call(actor.WithCaller(k.Context(), ann), "Do", nil, nil))
		said <- verdict(k.Call(k.Context(), "Do", nil, nil))
		_, err := k.connect(k.Context(), nil)
		said <- verdict(err)
		s, err := k.connect(k.Context(), &actor.SocketRequest{Caller: ann})
		if err != nil {
			k.Fatal(err)
		}
		said <- k.send(s, actor.Message{Text: "one"})
		said <- k.send(s, actor.Message{Text: "two"})
		if err := s.Close(k.Context(), 1000, ""); err != nil {
			k.Error(err)
		}
		say("Closed", closer)
		var all []string
		for len(said) > 0 {
			all = append(all, <-said)
		}
		return strings.Join(all, "; ")
	})
}

// Users cannot reach internal methods. The test itself can, as an operator.
func TestKitsKnowInternal(t *testing.T) {
	inBothKits(t, "unknown-class/did-not-run ok true", func(k *kit) string {
		k.rig.do = doNothing
		ann := actor.WithCaller(k.Context(), actor.Principal{Name: "ann"})
		_, err := k.connect(ann, nil)
		return fmt.Sprint(verdict(k.Call(ann, "Do", nil, nil), k.Call(k.Context(), "Do", nil, nil)),
			" ", err != nil)
	}, actor.Internal())
}
