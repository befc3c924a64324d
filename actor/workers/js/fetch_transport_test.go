package js

import (
	"bufio"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor/workers/js/internal/budget"
)

// newPipedTransport returns a transport whose connections lead to serve, in memory.
func newPipedTransport(t *testing.T, serve func(net.Conn)) *fetchTransport {
	transport := newTransport(nil, budget.New(16<<20, slog.New(slog.DiscardHandler)))
	transport.dial = func(context.Context, string, string) (net.Conn, error) {
		client, server := net.Pipe()
		t.Cleanup(func() { client.Close() })
		go func() {
			defer server.Close()
			serve(server)
		}()
		return client, nil
	}
	return transport
}

func staySilent(c net.Conn) { _, _ = io.Copy(io.Discard, c) }

func TestFetchLeavesASilentConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var connections atomic.Int32
		transport := newPipedTransport(t, func(c net.Conn) { connections.Add(1); staySilent(c) })
		transport.Protocols = new(http.Protocols)
		transport.Protocols.SetUnencryptedHTTP2(true)
		client := http.Client{Transport: transport, Timeout: 3 * time.Second}
		for range 10 {
			if _, err := client.Get("http://shop.test"); err == nil {
				t.Fatal("a silent server has answered")
			}
		}
		if n := connections.Load(); n != 2 {
			t.Errorf("got %d connections, want 2", n)
		}
	})
}

func TestFetchSendsAPostOnce(t *testing.T) {
	for header, body := range map[string]string{"Idempotency-Key": "pay", "X-Idempotency-Key": ""} {
		synctest.Test(t, func(t *testing.T) {
			var posts atomic.Int32
			client := http.Client{Transport: newPipedTransport(t, func(c net.Conn) {
				for r := bufio.NewReader(c); ; {
					req, err := http.ReadRequest(r)
					if err != nil {
						return
					}
					if req.Header.Get(header) == "1" {
						posts.Add(1)
						synctest.Wait() // until the client waits for the response
						return
					}
					_, _ = io.WriteString(c, "HTTP/1.1 204 No Content\r\n\r\n")
				}
			})}
			if _, err := client.Get("http://shop.test"); err != nil { // leaves an idle connection
				t.Fatal(err)
			}
			req, _ := http.NewRequest("POST", "http://shop.test", strings.NewReader(body))
			req.Header.Set(header, "1")
			if _, err := client.Do(req); err == nil || posts.Load() != 1 {
				t.Errorf("%s: got %v after %d requests", header, err, posts.Load())
			}
		})
	}
}

func TestConnectionsOfFetchAreBounded(t *testing.T) {
	for files, byMemory := range map[int64]bool{3: false, 1000: true} {
		synctest.Test(t, func(t *testing.T) {
			transport := newPipedTransport(t, staySilent)
			transport.maxOpen = files
			dial := func() (net.Conn, error) { return transport.dialCounted(t.Context(), "", "") }
			first, err := dial()
			for i := int64(0); i < files && err == nil; i++ {
				_, err = dial()
			}
			if err == nil || errors.Is(err, budget.ErrFull) != byMemory {
				t.Fatalf("%d files: got %v", files, err)
			}
			first.Close()
			if _, err := dial(); err != nil {
				t.Errorf("%d files, after one was closed: %v", files, err)
			}
		})
	}
}
