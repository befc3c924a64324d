package frontend

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/tcp"
)

type noMembers struct{ Members }

func (noMembers) Heard(ring.Epoch) {}

type countingHost struct {
	Host
	unsent atomic.Int64
}

func (h *countingHost) NoteUnsent(_ context.Context, bytes int) { h.unsent.Add(int64(bytes)) }

type ignore struct{}

func (ignore) Frame(*tcp.Conn, transport.Header, []byte) {}
func (ignore) Closed(*tcp.Conn, error)                   {}

// connect returns a connection to a front end that answers requests with a function.
func connect(t *testing.T,
	answer func(context.Context, transport.Request) ([]byte, error)) *tcp.Conn {
	f := New(Config{Members: noMembers{}, Host: new(countingHost),
		Logger: slog.New(slog.DiscardHandler), Request: answer})
	t.Cleanup(f.Close)
	ln, err := tcp.Listen(t.Context(), "--listen", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := tcp.NewServer(tcp.ServerConfig{
		Handshake: func(transport.Hello) transport.HelloReply { return transport.HelloReply{} },
		Handler:   func(c *tcp.Conn) tcp.Handler { return newSession(f, c) },
	})
	var all sync.WaitGroup
	all.Go(func() { _ = s.Serve(t.Context(), ln) })
	t.Cleanup(all.Wait)

	c, err := tcp.Dial(t.Context(), ln.Addr().String(),
		transport.Hello{Purpose: transport.PurposeCalls}, tcp.DialOptions{Handler: ignore{}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

func TestResponsesWaitForRoom(t *testing.T) {
	const count = 8
	var asked sync.WaitGroup
	asked.Add(count)
	body := make([]byte, 5<<20)
	c := connect(t, func(context.Context, transport.Request) ([]byte, error) {
		asked.Done()
		asked.Wait()
		return body, nil
	})

	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	var all sync.WaitGroup
	for range count {
		all.Go(func() {
			r, err := c.Roundtrip(ctx, transport.Request{Name: "pages"})
			if err != nil || len(r.Body) != len(body) {
				t.Errorf("got %d bytes, %v", len(r.Body), err)
			}
		})
	}
	all.Wait()
}

// TestRequestsAreBounded: beyond so many requests that wait for an answer, the next one is
// refused at once.
func TestRequestsAreBounded(t *testing.T) {
	goOn, asked := make(chan struct{}), make(chan struct{}, requestsMax)
	c := connect(t, func(context.Context, transport.Request) ([]byte, error) {
		asked <- struct{}{}
		<-goOn
		return nil, nil
	})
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
