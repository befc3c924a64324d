package web

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/transport/client"
)

// Archive sends bursts, and closes sockets. An order is "COUNT,SIZE", and may end in ",close".
// Accept takes it from the query, and Message from the text.
type Archive struct {
	s      *actor.State
	events []string
}

func newArchive(_ context.Context, s *actor.State) (*Archive, error) { return &Archive{s: s}, nil }

func burst(order string, send func(actor.Message) error) error {
	var count, size int
	_, _ = fmt.Sscanf(order, "%d,%d", &count, &size)
	for i := range count {
		n := strconv.Itoa(i)
		if err := send(actor.Message{Text: n + strings.Repeat(" ", size-len(n))}); err != nil {
			return err
		}
	}
	return nil
}

func (a *Archive) obey(ctx context.Context, s *actor.Socket, order string) error {
	err := burst(order, func(m actor.Message) error { return s.Send(ctx, m) })
	if err == nil && strings.HasSuffix(order, "close") {
		return errors.Join(a.s.Storage().Put(ctx, "closed "+s.ID(), true),
			s.Close(ctx, 4001, "that is all"))
	}
	return err
}

func (a *Archive) Accept(ctx context.Context, s *actor.Socket, r *actor.SocketRequest) error {
	return a.obey(ctx, s, r.Query)
}

func (a *Archive) Message(ctx context.Context, s *actor.Socket, m actor.Message) error {
	a.events = append(a.events, m.Text)
	if closed, _, _ := actor.Get[bool](ctx, a.s.Storage(), "closed "+s.ID()); closed {
		return a.s.Storage().Put(ctx, "trespassed", true)
	}
	return a.obey(ctx, s, m.Text)
}

func (a *Archive) Closed(_ context.Context, _ *actor.Socket, why actor.CloseReason) error {
	a.events = append(a.events, fmt.Sprint("closed ", why.Code))
	return nil
}

func (a *Archive) Announce(ctx context.Context, order string) error {
	return burst(order, func(m actor.Message) error { return a.s.Broadcast(ctx, "", m) })
}

// Trespassed reports whether Message has ever run for a socket that the object had closed.
func (a *Archive) Trespassed(ctx context.Context) (bool, error) {
	yes, _, err := actor.Get[bool](ctx, a.s.Storage(), "trespassed")
	return yes, err
}

func (a *Archive) Events(context.Context) (string, error) {
	return strings.Join(a.events, "; "), nil
}

// inArchive runs f with a port whose nodes have the class Archive.
func inArchive(t *testing.T, nodes int, f func(w *world)) {
	inCluster(t, nodes, 100, func(w *world) {
		for i := range nodes {
			w.cluster.Update(i, actor.Define("Archive", newArchive))
		}
		f(w)
	})
}

func (w *world) visit(key, order string) *websocket.Conn {
	w.t.Helper()
	c, _, err := w.connect("/v1/objects/Archive/" + key + "/?" + order)
	if err != nil {
		w.t.Fatal(err)
	}
	c.SetReadLimit(-1)
	w.t.Cleanup(func() { _ = c.CloseNow() })
	return c
}

// readBurst reads count messages, with a pause after each.
func (w *world) readBurst(c *websocket.Conn, count int, pause time.Duration) {
	w.t.Helper()
	ctx, cancel := context.WithTimeout(w.t.Context(), time.Minute+time.Duration(count)*pause)
	defer cancel()
	for i := range count {
		_, b, err := c.Read(ctx)
		if n, _, _ := strings.Cut(string(b[:min(len(b), 10)]), " "); n != strconv.Itoa(i) {
			w.t.Errorf("message %d of %d is %q: %v", i, count, n, err)
			return
		}
		time.Sleep(pause) // virtual
	}
}

func (w *world) wantEvents(key, want string) {
	w.t.Helper()
	time.Sleep(time.Second) // virtual
	got, err := actor.Call[string](w.t.Context(), w.h.Client.Object("Archive", key), "Events", nil)
	if err != nil || got != want {
		w.t.Errorf("the events are %q, want %q: %v", got, want, err)
	}
}

func TestBurstReachesReader(t *testing.T) {
	slowtest.Only(t)
	for _, c := range [][2]int{{slowtest.Pick(6, 64), 1 << 20},
		{slowtest.Pick(30_000, 360_000), 40}} {
		inArchive(t, 1, func(w *world) {
			order := fmt.Sprintf("%d,%d", c[0], c[1])
			conn := w.visit("a", order)
			w.readBurst(conn, c[0], 0)
			w.write(conn, websocket.MessageText, order)
			w.readBurst(conn, c[0], 0)
			other := w.visit("a", "")
			err := w.h.Client.Object("Archive", "a").Call(w.t.Context(), "Announce", order, nil)
			if err != nil {
				t.Error(err)
			}
			w.readBurst(conn, c[0], 0)
			w.readBurst(other, c[0], 0)
		})
	}
}

// The bursts of several events are more than an owner keeps for a gateway, and those of several
// objects more than one subscription may queue.
func TestBurstsAtOnceReachReaders(t *testing.T) {
	slowtest.Only(t)
	for name, c := range map[string]struct{ objects, sockets, count int }{
		"one object": {1, 8, 20}, "many objects": {6, 6, 50}} {
		t.Run(name, func(t *testing.T) {
			inArchive(t, 1, func(w *world) {
				var conns []*websocket.Conn
				for i := range c.sockets {
					conns = append(conns, w.visit(strconv.Itoa(i%c.objects), ""))
				}
				var all sync.WaitGroup
				for _, conn := range conns {
					all.Go(func() {
						w.write(conn, websocket.MessageText, fmt.Sprintf("%d,%d", c.count, 1<<20))
						w.readBurst(conn, c.count, 0)
					})
				}
				all.Wait()
			})
		})
	}
}

// A gateway does not take a node for dead whose answers wait behind a burst.
func TestBurstCrossesSlowLinkToNode(t *testing.T) {
	inArchive(t, 1, func(w *world) {
		far, err := w.cluster.Network().Host("10.1.0.3")
		if err != nil {
			w.t.Fatal(err)
		}
		w.cluster.Network().Delay(far, w.cluster.Host(0), 100*time.Millisecond,
			100*time.Millisecond)
		cl, err := client.Dial(w.t.Context(), []string{"10.0.0.1:7420"},
			&client.Options{Net: far.Dial})
		if err != nil {
			w.t.Fatal(err)
		}
		defer cl.Close()
		h, err := NewHandler(Config{Client: cl})
		if err != nil {
			w.t.Fatal(err)
		}
		w.h.open = h.(*handler).open
		w.readBurst(w.visit("a", fmt.Sprintf("16,%d", 1<<20)), 16, 0)
	})
}

// On a slow link, neither side's pings nor the object's close cut a burst short.
func TestBurstReachesSlowReader(t *testing.T) {
	inArchive(t, 1, func(w *world) {
		c := w.visit("a", "600,1000,close")
		w.readBurst(c, 600, 100*time.Millisecond)
		if got := w.read(c); got != "4001" {
			t.Errorf("after the burst: %s", got)
		}

		c = w.visit("b", "250,1000")
		w.readBurst(c, 250, 150*time.Millisecond)
		w.write(c, websocket.MessageText, fmt.Sprintf("2,%d", 1<<20))
		pong := make(chan error, 1)
		time.AfterFunc(time.Second, func() { pong <- c.Ping(w.t.Context()) })
		for range 2 {
			_, r, err := c.Reader(w.t.Context())
			for ; err == nil; time.Sleep(time.Second) {
				_, err = io.CopyN(io.Discard, r, 64<<10)
			}
			if err != io.EOF {
				w.t.Fatal(err)
			}
		}
		if err := <-pong; err != nil {
			t.Error(err)
		}
	})
}

func TestReaderThatStopsInBurstIsClosed(t *testing.T) {
	inArchive(t, 1, func(w *world) {
		w.readBurst(w.visit("a", fmt.Sprintf("6,%d", 1<<20)), 3, 0)
		time.Sleep(writeTime)
		w.wantEvents("a", "closed 1013")
		if n := w.h.sockets.backlog.bytes; n != 0 {
			t.Errorf("%d bytes wait", n)
		}
	})
}

// A guest who is turned away cannot write, and still gets what was sent before the close.
func TestNoMessageAfterClose(t *testing.T) {
	inArchive(t, 1, func(w *world) {
		c := w.visit("a", "500,1000,close")
		w.write(c, websocket.MessageText, "hello")
		w.wantEvents("a", "closed 4001")
		w.write(c, websocket.MessageText, "again")
		w.readBurst(c, 500, 0)
		if got := w.read(c); got != "4001" {
			t.Errorf("the guest hears %s", got)
		}
		w.wantEvents("a", "closed 4001")

		c = w.visit("b", "")
		w.write(c, websocket.MessageText, "close")
		w.write(c, websocket.MessageText, "hello")
		w.read(c)
		w.wantEvents("b", "close; closed 4001")
	})
}

// Guests are turned away and write all the time, while their objects move and nodes die.
func TestNoMessageAfterCloseAtNextOwner(t *testing.T) {
	slowtest.Only(t)
	inArchive(t, 3, func(w *world) {
		const objects = 6
		var guests sync.WaitGroup
		var over atomic.Bool
		for i := range objects {
			guests.Go(func() {
				for ; !over.Load(); time.Sleep(20 * time.Millisecond) {
					c, _, err := w.connect(fmt.Sprintf("/v1/objects/Archive/%d/?close", i))
					if err != nil {
						continue
					}
					_ = c.Write(w.t.Context(), websocket.MessageText, []byte("hello"))
					if got := w.read(c); got != "4001" && got != "1012" {
						t.Errorf("a guest hears %s", got)
					}
					_ = c.CloseNow()
				}
			})
		}
		for i := range w.cluster.Len() {
			w.cluster.Update(i, actor.Define("Archive", newArchive))
			w.cluster.Kill(i)
			w.cluster.Restart(i)
		}
		over.Store(true)
		guests.Wait()
		for i := range objects {
			ref := w.h.Client.Object("Archive", strconv.Itoa(i))
			yes, err := actor.Call[bool](w.t.Context(), ref, "Trespassed", nil)
			if yes || err != nil {
				t.Errorf("object %d: Message has run after Close: %v, %v", i, yes, err)
			}
		}
	})
}
