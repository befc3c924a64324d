package web

import (
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"
)

// pages has handlers that treat a body in different ways.
func pages(w http.ResponseWriter, r *http.Request) {
	switch r.URL.Path {
	case "/close":
		_ = r.Body.Close()
	case "/part":
		_, _ = r.Body.Read(make([]byte, 1))
	case "/stream": // it ignores the body, and takes long before and after its header
		time.Sleep(time.Minute)
		_ = http.NewResponseController(w).Flush()
		time.Sleep(time.Minute)
		if r.Context().Err() != nil {
			panic(http.ErrAbortHandler)
		}
	case "/late":
		time.Sleep(time.Minute)
		fallthrough
	case "/read":
		if _, err := io.Copy(io.Discard, r.Body); err != nil {
			w.WriteHeader(http.StatusBadRequest)
		}
	}
}

// unsent has the beginnings of requests, without the header that announces a body.
var unsent = map[string]string{
	"a call":            post,
	"a refused call":    post + "Origin: https://other.example\r\n",
	"no such route":     "POST /v1/nothing HTTP/1.1\r\nHost: x\r\n",
	"the script":        "GET /v1/ringfence.js HTTP/1.1\r\nHost: x\r\n",
	"a page reads":      "POST /read HTTP/1.1\r\nHost: x\r\n",
	"a page reads part": "POST /part HTTP/1.1\r\nHost: x\r\n",
	"a page closes":     "POST /close HTTP/1.1\r\nHost: x\r\n",
	"a page ignores":    "POST /ignore HTTP/1.1\r\nHost: x\r\n",
	"no handler":        "OPTIONS * HTTP/1.1\r\nHost: x\r\n",
	"a strange Expect":  post + "Expect: much\r\n",
}

var announcements = []string{"Content-Length: 9", "Content-Length: 8000000",
	"Content-Length: 9000000000", "Transfer-Encoding: chunked"}

func TestMissingBodyEndsConnection(t *testing.T) {
	inWorld(t, 100, func(w *world) {
		w.h.Pages = http.HandlerFunc(pages)
		conns := map[string]net.Conn{}
		for name, head := range unsent {
			for _, body := range announcements {
				conns[name+", "+body] = w.dial(head + body + "\r\n\r\n")
			}
		}
		last := time.Now().Add(stallTime + 2*time.Second)
		for name, c := range conns {
			_ = c.SetReadDeadline(last)
			if _, err := io.Copy(io.Discard, c); err != nil {
				t.Errorf("%s: %v", name, err)
			}
			c.Close()
		}
	})
}

func TestUnreadBodyMayNotTrickle(t *testing.T) {
	inWorld(t, 10, func(w *world) {
		c := w.dial("POST /nothing HTTP/1.1\r\nHost: x\r\nContent-Length: 100000\r\n\r\n")
		defer c.Close()
		began := time.Now()
		for err := error(nil); err == nil; _, err = io.WriteString(c, " ") {
			time.Sleep(5 * time.Second)
			if time.Since(began) > 2*headStart {
				w.t.Fatal("the connection is still open")
			}
		}
	})
}

func TestMissingBodiesMakeWay(t *testing.T) {
	inWorld(t, 4, func(w *world) {
		w.h.Pages = http.HandlerFunc(pages)
		for _, head := range unsent {
			for _, body := range announcements {
				for range 4 {
					defer w.dial(head + body + "\r\n\r\n").Close()
					time.Sleep(20 * time.Millisecond)
				}
				w.call()
			}
		}
	})
}

func TestSteadyUploadKeepsItsPlace(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		w.h.Pages = http.HandlerFunc(pages)
		c := w.dial("POST /read HTTP/1.1\r\nHost: x\r\nContent-Length: 600000\r\n\r\n")
		for range 59 {
			_, _ = c.Write(make([]byte, 10_000))
			time.Sleep(time.Second)
			if got := readStatus(t, w.dial("")); got != http.StatusServiceUnavailable {
				w.t.Fatalf("one too many: %d", got)
			}
		}
		_, _ = c.Write(make([]byte, 10_000))
		if got := readStatus(t, c); got != http.StatusOK {
			t.Errorf("the upload: %d", got)
		}
	})
}

// The time that a handler takes does not count against a body that has arrived.
func TestSlowHandlerKeepsItsRequest(t *testing.T) {
	inWorld(t, 10, func(w *world) {
		w.h.Pages = http.HandlerFunc(pages)
		for _, path := range []string{"/stream", "/late"} {
			c := w.dial("")
			for range 2 { // on the same connection
				_, _ = io.WriteString(c, "POST "+path+" HTTP/1.1\r\nHost: x\r\n"+
					"Content-Length: 50000\r\n\r\n"+strings.Repeat("x", 50_000))
				if got := readStatus(t, c); got != http.StatusOK {
					t.Errorf("%s: status %d", path, got)
				}
			}
		}
	})
}

func TestStalledBodiesLeaveRoomForSmallCalls(t *testing.T) {
	inWorld(t, 10, func(w *world) {
		w.h.budget.held.Store(maxHeld)
		c := w.dial(post + "Content-Length: 3\r\n\r\n\"x\"")
		if got := readStatus(t, c); got != http.StatusOK {
			t.Errorf("status %d", got)
		}
	})
}

// NewHandler also bounds an unread body under a server of the application.
func TestMissingBodyUnderOtherServer(t *testing.T) {
	inWorld(t, 10, func(w *world) {
		ln, err := w.callers.Listen("10.1.0.2:80")
		if err != nil {
			w.t.Fatal(err)
		}
		srv := &http.Server{Handler: w.h}
		go func() { _ = srv.Serve(ln) }()
		defer srv.Close()
		w.addr = ln.Addr().String()
		c := w.dial("POST /nothing HTTP/1.1\r\nHost: x\r\nContent-Length: 9\r\n\r\n")
		_ = c.SetReadDeadline(time.Now().Add(headStart + time.Second))
		if _, err := io.Copy(io.Discard, c); err != nil {
			t.Error(err)
		}
	})
}

func TestBudgetStretchesWhileMemoryIsSpare(t *testing.T) {
	const mib = 1 << 20
	for _, c := range []struct {
		size, spare int
		want        bool
	}{{64, 0, true}, {80, 300, true}, {80, 20, false}, {257, 1000, false}} {
		b := budget{most: 64 * mib, spare: func() int64 { return int64(c.spare) * mib }}
		if got := b.reserve(c.size * mib); got != c.want {
			t.Errorf("%d MiB with %d MiB spare: reserved is %v", c.size, c.spare, got)
		}
	}
}
