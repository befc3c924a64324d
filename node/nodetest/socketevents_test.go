package nodetest_test

import (
	"context"
	"errors"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/transport/client"
	"github.com/ringfence/ringfence/transport/gateway"
	"github.com/ringfence/ringfence/transport/subscription"
)

// socketLog is an object that records its socket events. All activations share it.
type socketLog struct {
	failures atomic.Int64 // how often the constructor still fails
	state    atomic.Pointer[actor.State]
	accept   func() error
	closed   func(context.Context) error

	mu     sync.Mutex
	events []string
}

func (l *socketLog) class() actor.Class {
	return actor.Define("Log", func(_ context.Context, s *actor.State) (*socketLog, error) {
		if l.failures.Add(-1) >= 0 {
			return nil, errors.New("not now")
		}
		l.state.Store(s)
		return l, nil
	})
}

func (l *socketLog) record(event string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.events = append(l.events, event)
}

func (l *socketLog) Accept(context.Context, *actor.Socket, *actor.SocketRequest) error {
	l.record("Accept")
	if l.accept != nil {
		return l.accept()
	}
	return nil
}

func (l *socketLog) Message(context.Context, *actor.Socket, actor.Message) error {
	l.record("Message")
	return nil
}

func (l *socketLog) Resumed(context.Context, *actor.Socket) error {
	l.record("Resumed")
	return nil
}

func (l *socketLog) Closed(ctx context.Context, _ *actor.Socket, _ actor.CloseReason) error {
	l.record("Closed")
	if l.closed != nil {
		return l.closed(ctx)
	}
	return nil
}

// Greet sends a message to all sockets.
func (l *socketLog) Greet(ctx context.Context) error {
	return l.state.Load().Broadcast(ctx, "", actor.Message{Text: "hello"})
}

func (l *socketLog) want(t *testing.T, want string) {
	t.Helper()
	l.mu.Lock()
	defer l.mu.Unlock()
	if got := strings.Join(l.events, " "); got != want {
		t.Errorf("events: %s; want %s", got, want)
	}
}

func openLog(ctx context.Context, g *gateway.Gateway) (*gateway.Socket, error) {
	return g.Open(ctx, actor.ID{Class: "Log", Key: "a"}, subscription.Open{},
		func(*subscription.Action) {})
}

// start starts a cluster and opens a socket.
func (l *socketLog) start(t *testing.T, nodes int) (*nodetest.Cluster, *gateway.Socket) {
	t.Helper()
	c := nodetest.Start(t, nodes, l.class())
	g, _ := otherGateway(t, c, 0)
	s, err := openLog(t.Context(), g)
	if err != nil {
		t.Fatal(err)
	}
	return c, s
}

// A message that waits for the next owner runs after Resumed.
func TestSocketResumesBeforeMessage(t *testing.T) {
	t.Parallel()
	virtual(t, func(t *testing.T) {
		var l socketLog
		c, s := l.start(t, 1)
		c.Kill(0)
		time.Sleep(5 * time.Second) // the gateway notices the death
		var wg sync.WaitGroup
		wg.Go(func() { s.Message(false, nil) })
		synctest.Wait()
		c.Restart(0)
		wg.Wait()
		s.Closed(1000, "")
		l.want(t, "Accept Resumed Message Closed")
	})
}

// A message that was meant for the dead owner, and that the client takes to the next one, runs
// after Resumed too.
func TestSocketResumesBeforeRedirectedMessage(t *testing.T) {
	t.Parallel()
	virtual(t, func(t *testing.T) {
		var l socketLog
		c := nodetest.Start(t, 1, l.class())
		host, err := c.Network().Host("10.0.2.1")
		if err != nil {
			t.Fatal(err)
		}
		var slow atomic.Bool // the next dial waits until the gateway has subscribed again
		subscribed, greeted := context.WithTimeout(t.Context(), 30*time.Second)
		defer greeted()
		var calls atomic.Pointer[net.Conn] // the last connection: Open subscribes, then calls
		dial := func(ctx context.Context, addr string) (net.Conn, error) {
			if slow.Swap(false) {
				<-subscribed.Done()
			}
			conn, err := host.Dial(ctx, addr)
			calls.Store(&conn)
			return conn, err
		}
		cl, err := client.Dial(t.Context(), []string{"10.0.0.1:7420"}, &client.Options{Net: dial})
		if err != nil {
			t.Fatal(err)
		}
		defer cl.Close()
		s, err := gateway.New(cl).Open(t.Context(), actor.ID{Class: "Log", Key: "a"},
			subscription.Open{}, func(*subscription.Action) { greeted() })
		if err != nil {
			t.Fatal(err)
		}
		slow.Store(true)
		(*calls.Load()).Close()
		synctest.Wait()
		var wg sync.WaitGroup
		wg.Go(func() { s.Message(false, nil) })
		synctest.Wait() // the message waits in the client
		c.Kill(0)
		c.Restart(0)
		if err := c.Client().Object("Log", "a").Call(t.Context(), "Greet", nil, nil); err != nil {
			t.Fatal(err)
		}
		wg.Wait()
		s.Closed(1000, "")
		l.want(t, "Accept Resumed Message Closed")
	})
}

// A Closed that was cut off after part of its effects never runs again, so the gateway gives up.
func TestSocketClosedIsInterrupted(t *testing.T) {
	t.Parallel()
	virtual(t, func(t *testing.T) {
		var l socketLog
		stored, done := make(chan error, 1), make(chan struct{})
		l.closed = func(ctx context.Context) error {
			st := l.state.Load().Storage()
			stored <- errors.Join(st.Put(ctx, "half", 1), st.Sync(ctx))
			<-ctx.Done()
			return ctx.Err()
		}
		c, s := l.start(t, 1)
		go func() { s.Closed(1000, ""); close(done) }()
		if err := <-stored; err != nil {
			t.Fatal(err)
		}
		c.Kill(0)
		c.Restart(0)
		select {
		case <-done:
		case <-time.After(10 * time.Second):
			t.Error("the gateway still sends Closed")
		}
		l.want(t, "Accept Closed")
	})
}

func TestSocketClosedOutlastsConstructor(t *testing.T) {
	t.Parallel()
	virtual(t, func(t *testing.T) {
		var l socketLog
		c, s := l.start(t, 3)
		l.failures.Store(3)
		c.Move("Log", "a")
		s.Closed(1000, "")
		l.want(t, "Accept Closed")
	})
}

// A message does not wait for a socket that the object has given up.
func TestSocketIsGone(t *testing.T) {
	t.Parallel()
	virtual(t, func(t *testing.T) {
		var l socketLog
		c, s := l.start(t, 1)
		c.Cut(0)
		time.Sleep(10 * time.Second) // the owner gives the gateway up
		c.Heal(0)
		began := time.Now()
		if code, text := s.Message(false, nil); code != 1012 || time.Since(began) > 20*time.Second {
			t.Errorf("%d %q after %v", code, text, time.Since(began))
		}
		s.Closed(1012, "")
		l.want(t, "Accept Closed")
	})
}

// Closed does not run for a refused socket, even if the browser left during Accept.
func TestSocketRefusedAfterCancel(t *testing.T) {
	t.Parallel()
	virtual(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		l := socketLog{accept: func() error {
			cancel()
			time.Sleep(time.Second)
			return errors.New("members only")
		}}
		c := nodetest.Start(t, 1, l.class())
		if _, err := openLog(ctx, gateway.New(c.Client())); err == nil {
			t.Error("the socket is open")
		}
		time.Sleep(3 * time.Second) // time for a wrong Closed
		l.want(t, "Accept")
	})
}
