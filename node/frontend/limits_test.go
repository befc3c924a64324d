package frontend

import (
	"context"
	"log/slog"
	"sync"
	"testing"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/tcp"
)

type noMembers struct{ Members }

func (noMembers) Heard(ring.Epoch) {}

type ignore struct{}

func (ignore) Frame(*tcp.Conn, transport.Header, []byte) {}
func (ignore) Closed(*tcp.Conn, error)                   {}

// TestRequestsAreBounded: beyond so many requests that wait for an answer, the next one is
// refused at once.
func TestRequestsAreBounded(t *testing.T) {
	goOn, asked := make(chan struct{}), make(chan struct{}, requestsMax)
	f := New(Config{Members: noMembers{}, Logger: slog.New(slog.DiscardHandler),
		Request: func(context.Context, transport.Request) ([]byte, error) {
			asked <- struct{}{}
			<-goOn
			return nil, nil
		}})
	defer f.Close()
	ln, err := tcp.Listen(t.Context(), "--listen", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := tcp.NewServer(tcp.ServerConfig{
		Handshake: func(transport.Hello) transport.HelloReply { return transport.HelloReply{} },
		Handler:   func(c *tcp.Conn) tcp.Handler { return newSession(f, c) },
	})
	ctx, stop := context.WithCancel(t.Context())
	var all sync.WaitGroup
	all.Go(func() { _ = s.Serve(ctx, ln) })
	defer all.Wait()
	defer stop()
	c, err := tcp.Dial(t.Context(), ln.Addr().String(),
		transport.Hello{Purpose: transport.PurposeCalls}, tcp.DialOptions{Handler: ignore{}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	ask := func() transport.Code {
		r, err := c.Roundtrip(t.Context(), transport.Request{Name: "status"})
		if err != nil {
			t.Error(err)
		}
		return r.Code
	}
	var first sync.WaitGroup
	for range requestsMax {
		first.Go(func() {
			if code := ask(); code != 0 {
				t.Errorf("an early request has the answer %d", code)
			}
		})
	}
	for range requestsMax {
		<-asked
	}
	if code := ask(); code != transport.CodeBusy {
		t.Errorf("one request too many has the answer %d", code)
	}
	close(goOn)
	first.Wait()
}

// TestLateRepliesAreBounded: a caller that reads no replies loses its connection, and all such
// callers together have a limit, too.
func TestLateRepliesAreBounded(t *testing.T) {
	f := New(Config{})
	large := lateReply{reply: transport.Reply{Result: make([]byte, lateMax/4)}}
	for n, s := 0, (&session{f: f}); ; n++ {
		if _, ok := s.keep(large); !ok {
			if n != 3 {
				t.Errorf("a connection keeps %d replies of %d bytes", n, lateMax/4)
			}
			break
		}
	}
	f.late.Store(lateMaxNode)
	if _, ok := (&session{f: f}).keep(large); ok {
		t.Error("a full node keeps another reply")
	}
}
