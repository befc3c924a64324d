package web

import (
	"bufio"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/transport/inmem"
)

// world is a port in virtual time, so that its limits can be waited for, with callers on another
// host.
type world struct {
	t       *testing.T
	cluster *nodetest.Cluster
	h       *handler
	callers *inmem.Host
	addr    string
	stop    context.CancelFunc
	ended   chan error
}

// inWorld runs f in a bubble. Callers on a host of their own have the port to themselves.
func inWorld(t *testing.T, conns int, f func(w *world)) { inCluster(t, 1, conns, f) }

func inCluster(t *testing.T, nodes, conns int, f func(w *world)) {
	synctest.Test(t, func(t *testing.T) {
		cluster := nodetest.Start(t, nodes, classes()...)
		h, err := NewHandler(Config{Client: cluster.Client(), Open: true})
		if err != nil {
			t.Fatal(err)
		}
		w := &world{t: t, cluster: cluster, h: h.(*handler), ended: make(chan error, 1)}
		host, err := cluster.Network().Host("10.1.0.1")
		if err != nil {
			t.Fatal(err)
		}
		if w.callers, err = cluster.Network().Host("10.1.0.2"); err != nil {
			t.Fatal(err)
		}
		ln, err := host.Listen("10.1.0.1:80")
		if err != nil {
			t.Fatal(err)
		}
		w.addr = ln.Addr().String()
		var ctx context.Context
		ctx, w.stop = context.WithCancel(t.Context())
		go func() {
			w.ended <- serve(ctx, ln, nil, h, time.Minute, slog.New(slog.DiscardHandler),
				limits{conns, headerTime, writeTime})
		}()
		defer func() {
			w.stop()
			if err := <-w.ended; err != nil {
				t.Error(err)
			}
		}()
		f(w)
	})
}

// dial connects and sends text.
func (w *world) dial(text string) net.Conn {
	w.t.Helper()
	c, err := w.callers.Dial(w.t.Context(), w.addr)
	if err == nil {
		_, err = io.WriteString(c, text)
	}
	if err != nil {
		w.t.Fatal(err)
	}
	w.t.Cleanup(func() { c.Close() })
	return c
}

// call is a request as another caller makes it.
func (w *world) call() {
	w.t.Helper()
	c := w.dial("POST /v1/objects/Desk/a/Rest HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n")
	began := time.Now()
	if status := readStatus(w.t, c); status != http.StatusNoContent ||
		time.Since(began) > time.Second {
		w.t.Errorf("another caller gets %d after %v", status, time.Since(began))
	}
}

// readStatus is the status that comes, 0 if the connection ends without one.
func readStatus(t *testing.T, c net.Conn) int {
	t.Helper()
	res, err := http.ReadResponse(bufio.NewReader(c), nil)
	if err != nil {
		return 0
	}
	defer res.Body.Close()
	if _, err := io.Copy(io.Discard, res.Body); err != nil {
		t.Error(err)
	}
	return res.StatusCode
}

const post = "POST /v1/objects/Desk/a/Length HTTP/1.1\r\nHost: x\r\n"

func TestSlowRequests(t *testing.T) {
	for _, c := range []struct {
		name, text string
		want       int
		within     time.Duration
	}{
		{"nothing is sent", "", 0, headerTime},
		{"half a header", post, http.StatusRequestTimeout, headerTime},
		{"half a body", post + "Content-Length: 9\r\n\r\n\"abc", http.StatusRequestTimeout,
			headStart},
		{"half a body in chunks", post + "Transfer-Encoding: chunked\r\n\r\n4\r\n\"abc\r\n",
			http.StatusRequestTimeout, headStart},
	} {
		t.Run(c.name, func(t *testing.T) {
			inWorld(t, 10, func(w *world) {
				slow := w.dial(c.text)
				w.call()
				began := time.Now()
				if got := readStatus(t, slow); got != c.want {
					t.Errorf("status %d, want %d", got, c.want)
				}
				if d := time.Since(began); d > c.within+time.Second {
					t.Errorf("after %v", d)
				}
			})
		})
	}
}

// Some bytes now and then do not keep a connection, neither that of a call nor that of a page.
func TestTrickle(t *testing.T) {
	for _, path := range []string{"/v1/objects/Desk/a/Length", "/page"} {
		inWorld(t, 10, func(w *world) {
			read := make(chan error, 1)
			w.h.Pages = http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
				_, err := io.Copy(io.Discard, r.Body)
				read <- err
			})
			c := w.dial("POST " + path + " HTTP/1.1\r\nHost: x\r\nContent-Length: 100000\r\n\r\n")
			began := time.Now()
			for err := error(nil); err == nil; _, err = io.WriteString(c, " ") {
				time.Sleep(5 * time.Second)
				if time.Since(began) > 5*time.Minute {
					t.Fatalf("%s: the connection is still open", path)
				}
			}
			if path == "/page" && !errors.Is(<-read, os.ErrDeadlineExceeded) {
				t.Error("the page's handler does not learn of it")
			}
		})
	}
}

// A handler that gives up says nothing about time.
func TestAbort(t *testing.T) {
	inWorld(t, 10, func(w *world) {
		w.h.Pages = http.HandlerFunc(func(http.ResponseWriter,
			*http.Request) {
			panic(http.ErrAbortHandler)
		})
		if got := readStatus(t, w.dial("GET / HTTP/1.1\r\nHost: x\r\n\r\n")); got != 0 {
			t.Errorf("status %d", got)
		}
	})
}

// Idle connections make way for callers; busy ones stay, and then a new one is told to come again.
func TestTooManyConnections(t *testing.T) {
	inWorld(t, 4, func(w *world) {
		for range 20 {
			w.dial("")
		}
		w.call()
		const wait = "POST /v1/objects/Desk/a/Wait HTTP/1.1\r\nHost: x\r\nRingfence-Timeout: " +
			"5s\r\n\r\n"
		var busy []net.Conn
		for range 4 {
			busy = append(busy, w.dial(wait))
			time.Sleep(100 * time.Millisecond) // its request has arrived: it is not idle any more
		}
		if got := readStatus(t, w.dial(post)); got != http.StatusServiceUnavailable {
			t.Errorf("one too many: %d", got)
		}
		for _, c := range busy {
			// Each gets an answer: its time is up, or it is refused because it would be.
			if got := readStatus(t, c); got != http.StatusInternalServerError &&
				got != http.StatusServiceUnavailable && got != http.StatusTooManyRequests {
				t.Errorf("a busy one: %d", got)
			}
		}
	})
}

// Who only announces a large body, or does not read a large answer, takes no memory from others for
// long.
func TestMemory(t *testing.T) {
	inWorld(t, 100, func(w *world) {
		w.h.budget.most = 2 << 20
		for range 50 {
			w.dial(post + "Content-Length: 8000000\r\n\r\n\"")
		}
		time.Sleep(time.Second)
		w.call()
		if held := w.h.budget.held.Load(); held == 0 || held > 1<<20 {
			t.Errorf("50 announced bodies hold %d bytes", held)
		}
		time.Sleep(stallTime)
		if held := w.h.budget.held.Load(); held != 0 {
			t.Errorf("%d bytes are held for callers that are gone", held)
		}

		deaf := w.dial("POST /v1/objects/Desk/a/Large HTTP/1.1\r\nHost: x\r\n\r\n")
		time.Sleep(time.Second)
		if held := w.h.budget.held.Load(); held < 1<<20 {
			t.Errorf("an answer that nobody reads holds %d bytes", held)
		}
		fill := w.h.budget.most - w.h.budget.held.Load() - 100<<10 // others leave 100 KiB
		w.h.budget.held.Add(fill)
		if got := readStatus(t, w.dial(post+"Content-Length: 200000\r\n\r\n"+strings.Repeat(" ",
			200_000))); got != http.StatusTooManyRequests {
			t.Errorf("beyond the budget: %d", got)
		}
		w.h.budget.held.Add(-fill)
		w.call()
		time.Sleep(writeTime)
		if held := w.h.budget.held.Load(); held != 0 {
			t.Errorf("%d bytes are held for one that does not read", held)
		}
		deaf.Close()
	})
}

func TestStop(t *testing.T) {
	inWorld(t, 10, func(w *world) {
		c := w.dial("POST /v1/objects/Desk/a/Wait HTTP/1.1\r\nHost: x\r\nRingfence-Timeout: " +
			"5s\r\n\r\n")
		time.Sleep(time.Second)
		w.stop()
		if got := readStatus(t, c); got == 0 {
			t.Error("a request under way was cut off")
		}
	})
}

// A caller that waits for 100 Continue gets its refusal at once.
func TestRefusalBeforeContinue(t *testing.T) {
	inWorld(t, 10, func(w *world) {
		c := w.dial(post + "Origin: https://other.example\r\nExpect: 100-continue\r\n" +
			"Content-Length: 9\r\n\r\n")
		defer c.Close()
		_ = c.SetReadDeadline(time.Now().Add(time.Second))
		if got := readStatus(t, c); got != http.StatusForbidden {
			t.Errorf("status %d", got)
		}
	})
}

func TestConnectionsEndWhenTheListenerFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		host, err := inmem.New(1).Host("10.1.0.1")
		if err != nil {
			t.Fatal(err)
		}
		defer host.PowerOff()
		ln, err := host.Listen("10.1.0.1:80")
		if err != nil {
			t.Fatal(err)
		}
		nc, err := host.Dial(t.Context(), "10.1.0.1:80")
		if err != nil {
			t.Fatal(err)
		}
		time.AfterFunc(time.Second, func() { _ = ln.Close() })
		err = Serve(t.Context(), ln, nil, http.NotFoundHandler(), time.Second,
			slog.New(slog.DiscardHandler))
		if !errors.Is(err, net.ErrClosed) {
			t.Errorf("Serve returns %v, want the listener's error", err)
		}
		_, _ = io.WriteString(nc, "GET / HTTP/1.0\r\n\r\n")
		if b, _ := io.ReadAll(nc); len(b) > 0 {
			t.Errorf("the port answers after Serve has returned: %q", b)
		}
	})
}
