//go:build slow

package gateway_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/transport/gateway"
	"github.com/ringfence/ringfence/transport/subscription"
)

// transcript has what one side of a socket has seen, in order.
type transcript chan string

// expect fails unless exactly these lines arrive, and then nothing for longer than a node waits
// for a silent gateway.
func (tr transcript) expect(t *testing.T, lines ...string) {
	t.Helper()
	for _, want := range lines {
		select {
		case got := <-tr:
			if got != want {
				t.Fatalf("got %q, want %q", got, want)
			}
		case <-time.After(time.Minute):
			t.Fatalf("got nothing, want %q", want)
		}
	}
	select {
	case got := <-tr:
		t.Fatalf("got %q, want nothing more", got)
	case <-time.After(5 * time.Second):
	}
}

// echo returns each message to its socket, and records the events of accepted sockets.
type echo struct{ events transcript }

func (e *echo) Accept(ctx context.Context, s *actor.Socket, r *actor.SocketRequest) error {
	if r.Caller.Name != "ann" {
		return actor.Refuse(403, "only Ann")
	}
	return s.Send(ctx, actor.Message{Text: "welcome"})
}

func (e *echo) Message(ctx context.Context, s *actor.Socket, m actor.Message) error {
	e.events <- hosting.CallerOf(ctx).Name + ": " + m.Text
	switch m.Text {
	case "fail":
		return errors.New("failed")
	case "quit":
		return s.Close(ctx, 4000, "bye")
	}
	return s.Send(ctx, m)
}

func (e *echo) Resumed(context.Context, *actor.Socket) error {
	e.events <- "resumed"
	return nil
}

func (e *echo) Closed(_ context.Context, _ *actor.Socket, c actor.CloseReason) error {
	e.events <- fmt.Sprint("closed ", c.Code)
	return nil
}

// fixture is a cluster, and a gateway that holds Ann's socket to Echo/a.
type fixture struct {
	cluster         *nodetest.Cluster
	gateway         *gateway.Gateway
	socket          *gateway.Socket
	object, browser transcript
}

// runWithSocket runs a test in virtual time.
func runWithSocket(t *testing.T, nodes int, test func(*testing.T, *fixture)) {
	synctest.Test(t, func(t *testing.T) {
		// This runs after the cluster has stopped: the gateway tries to reach it a little longer.
		t.Cleanup(func() { time.Sleep(time.Minute) })
		f := &fixture{object: make(transcript, 100), browser: make(transcript, 100)}
		f.cluster = nodetest.Start(t, nodes, actor.Define("Echo",
			func(context.Context, *actor.State) (*echo, error) { return &echo{f.object}, nil }))
		f.gateway = gateway.New(f.cluster.Client())
		var err error
		if f.socket, err = f.openSocket(t, "ann"); err != nil {
			t.Fatal(err)
		}
		f.browser.expect(t, "welcome")
		test(t, f)
	})
}

func (f *fixture) openSocket(t *testing.T, user string) (*gateway.Socket, error) {
	ctx := actor.WithCaller(t.Context(), actor.Principal{Name: user})
	return f.gateway.Open(ctx, actor.ID{Class: "Echo", Key: "a"}, subscription.Open{},
		func(a *subscription.Action) {
			if a.Kind == subscription.CloseSocket {
				f.browser <- fmt.Sprint("close ", a.Code)
			} else {
				f.browser <- string(a.Data)
			}
		})
}

func (f *fixture) sendMessages(t *testing.T, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if code, reason := f.socket.Message(false, []byte(text)); code != 0 {
			t.Fatalf("%q closes the socket: %d %s", text, code, reason)
		}
	}
}

func TestErrorOfTheObjectKeepsTheSocketOpen(t *testing.T) {
	runWithSocket(t, 1, func(t *testing.T, f *fixture) {
		f.sendMessages(t, "1", "fail", "2")
		f.object.expect(t, "ann: 1", "ann: fail", "ann: 2")
		f.browser.expect(t, "1", "2")
	})
}

func TestRefusedSocketLeavesTheOthersAlone(t *testing.T) {
	runWithSocket(t, 1, func(t *testing.T, f *fixture) {
		_, err := f.openSocket(t, "bob")
		if r, ok := errors.AsType[*gateway.Refused](err); !ok || r.Status != 403 {
			t.Fatalf("got %v, want a refusal with status 403", err)
		}
		f.sendMessages(t, "1")
		f.object.expect(t, "ann: 1")
		f.browser.expect(t, "1")
	})
}

func TestCloseByTheObjectIsReportedOnceAndDropsLaterMessages(t *testing.T) {
	runWithSocket(t, 1, func(t *testing.T, f *fixture) {
		f.sendMessages(t, "quit", "late")
		f.browser.expect(t, "close 4000")
		f.object.expect(t, "ann: quit", "closed 4000")
		f.socket.Closed(1006, "")
		f.object.expect(t)
	})
}

func TestSocketIsResumedAfterACrashButNotAfterAMove(t *testing.T) {
	runWithSocket(t, 3, func(t *testing.T, f *fixture) {
		f.cluster.Move("Echo", "a")
		f.sendMessages(t, "1")
		f.object.expect(t, "ann: 1")

		f.cluster.Kill(f.cluster.Owner("Echo", "a"))
		f.object.expect(t, "resumed")
		f.sendMessages(t, "2")
		f.browser.expect(t, "1", "2")
	})
}

func TestGatewayThatWasCutOffClosesItsSockets(t *testing.T) {
	runWithSocket(t, 1, func(t *testing.T, f *fixture) {
		f.cluster.Host(0).Unplug()
		f.object.expect(t, "closed 1006")
		f.cluster.Host(0).Plug()
		f.browser.expect(t, "close 1012")
		if code, _ := f.socket.Message(false, []byte("late")); code != 1012 {
			t.Errorf("a later message gets the code %d, want 1012", code)
		}
		f.socket.Closed(1012, "")
		f.object.expect(t)
	})
}
