package frontend

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/inmem"
	"github.com/ringfence/ringfence/transport/tcp"
)

// slowCaller is both ends of a connection whose caller takes a millisecond to read each reply.
type slowCaller struct {
	conn     *tcp.Conn
	session  *session
	host     countingHost
	requests atomic.Int32 // that the node has read

	mu    sync.Mutex
	sizes []int // of the replies, in their order
}

func (c *slowCaller) Closed(*tcp.Conn, error) {}

func (c *slowCaller) Frame(_ *tcp.Conn, _ transport.Header, body []byte) {
	time.Sleep(time.Millisecond)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.sizes = append(c.sizes, len(body))
}

// finish waits for all replies, and returns their sizes.
func (c *slowCaller) finish(t *testing.T) []int {
	time.Sleep(time.Minute)
	if err := c.conn.Err(); err != nil || c.host.unsent.Load() != 0 {
		t.Errorf("the connection has ended: %v; %d bytes count as unsent", err, c.host.unsent.Load())
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	return c.sizes
}

func withSlowCaller(t *testing.T, test func(*testing.T, *slowCaller)) {
	synctest.Test(t, func(t *testing.T) {
		c := new(slowCaller)
		f := New(Config{Members: noMembers{}, Host: &c.host, Logger: slog.New(slog.DiscardHandler),
			Request: func(context.Context, transport.Request) ([]byte, error) {
				c.requests.Add(1)
				return nil, nil
			}})
		t.Cleanup(f.Close)

		machine, err := inmem.New(1).Host("10.0.0.1")
		if err != nil {
			t.Fatal(err)
		}
		ln, err := machine.Listen("10.0.0.1:7420")
		if err != nil {
			t.Fatal(err)
		}
		sessions := make(chan *session, 1)
		s := tcp.NewServer(tcp.ServerConfig{
			Handshake: func(transport.Hello) transport.HelloReply { return transport.HelloReply{} },
			Handler: func(c *tcp.Conn) tcp.Handler {
				s := newSession(f, c)
				sessions <- s
				return s
			},
		})
		var served sync.WaitGroup
		served.Go(func() { _ = s.Serve(t.Context(), ln) })
		t.Cleanup(served.Wait)

		c.conn, err = tcp.Dial(t.Context(), "10.0.0.1:7420",
			transport.Hello{Purpose: transport.PurposeCalls},
			tcp.DialOptions{Handler: c, Net: machine.Dial})
		if err != nil {
			t.Fatal(err)
		}
		defer c.conn.Close()
		c.session = <-sessions
		test(t, c)
	})
}

func TestConnectionOutlastsABurstOfLargeReplies(t *testing.T) {
	withSlowCaller(t, func(t *testing.T, c *slowCaller) {
		const count = 300
		large := transport.Reply{Result: make([]byte, 1<<20)}
		for id := range uint64(count) {
			c.session.reply(id, &large)
		}
		c.session.reply(count, &transport.Reply{Result: []byte("small")})
		if unsent := c.host.unsent.Load(); unsent < count<<19 {
			t.Errorf("the host knows of only %d unsent bytes", unsent)
		}

		sizes := c.finish(t)
		small := slices.IndexFunc(sizes, func(size int) bool { return size < 100 })
		if len(sizes) != count+1 || small > count/10 {
			t.Errorf("%d replies have arrived, and the small one in place %d", len(sizes), small)
		}
	})
}

func TestSmallReplyLeavesBetweenThePartsOfALargeOne(t *testing.T) {
	for _, inParts := range []bool{true, false} {
		withSlowCaller(t, func(t *testing.T, c *slowCaller) {
			c.session.inParts.Store(inParts)
			c.session.reply(1, &transport.Reply{Result: make([]byte, 100*partSize)})
			time.Sleep(10 * time.Millisecond)
			c.session.reply(2, &transport.Reply{Result: []byte("small")})

			sizes := c.finish(t)
			small := slices.IndexFunc(sizes, func(size int) bool { return size < 100 })
			if want := map[bool]int{true: 101, false: 2}[inParts]; len(sizes) != want || small > 50 {
				t.Errorf("%d frames have arrived, want %d; the small one is in place %d",
					len(sizes), want, small)
			}
		})
	}
}

func TestCallerIsNotReadWhileItsSmallRepliesPileUp(t *testing.T) {
	withSlowCaller(t, func(t *testing.T, c *slowCaller) {
		const count = 4 * unpacedMax / smallReply
		small := transport.Reply{Result: make([]byte, smallReply)}
		for id := range uint64(count) {
			c.session.reply(id, &small)
		}
		const requests = 10
		for range requests {
			c.conn.TrySend(transport.Header{Kind: transport.KindRequest, ID: c.conn.NextID()},
				func(b []byte) []byte {
					return transport.AppendRequest(b, &transport.Request{Name: "status"})
				})
		}

		time.Sleep(time.Second)
		if read := c.requests.Load(); read > 1 { // the reader was waiting for one
			t.Errorf("the node has read %d requests", read)
		}
		if sizes := c.finish(t); len(sizes) != count || c.requests.Load() != requests {
			t.Errorf("%d replies have arrived, and %d requests", len(sizes), c.requests.Load())
		}
	})
}
