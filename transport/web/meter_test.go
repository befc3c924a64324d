package web

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// tape is a Meter that passes on what it counts.
type tape chan string

func (m tape) Request(kind string, status int, _ time.Duration) {
	m <- fmt.Sprint(kind, " ", status)
}

func (m tape) SocketOpened()         { m <- "opened" }
func (m tape) SocketClosed(code int) { m <- fmt.Sprint("closed ", code) }
func (m tape) MessageReceived()      { m <- "received" }
func (m tape) MessageSent()          { m <- "sent" }

// want waits for counts, in any order.
func (m tape) want(t *testing.T, counts ...string) {
	t.Helper()
	left := map[string]int{}
	for _, c := range counts {
		left[c]++
	}
	for range counts {
		select {
		case got := <-m:
			if left[got]--; left[got] < 0 {
				t.Fatalf("counted %q, want %q", got, counts)
			}
		case <-time.After(time.Minute):
			t.Fatalf("not counted: %v", left)
		}
	}
}

func TestMeter(t *testing.T) {
	slowtest.Only(t)
	m := make(tape, 100)
	pages := http.NewServeMux()
	pages.HandleFunc("/panic", func(http.ResponseWriter, *http.Request) {
		panic(http.ErrAbortHandler)
	})
	pages.HandleFunc("/stream", func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusEarlyHints)
		w.(http.Flusher).Flush()
		_, _ = w.(http.Hijacker), w.(io.ReaderFrom)
		if err := http.NewResponseController(w).SetWriteDeadline(time.Time{}); err != nil {
			t.Error(err)
		}
	})
	s := newPort(t, func(c *Config) { c.Meter, c.Pages = m, pages })
	s.Config.Handler.(*handler).open = new(hall).open
	for request, want := range map[string]string{
		"POST /v1/objects/Desk/a/Key":   "call 200",
		"POST /v1/objects/Desk/a/Sold":  "call 422",
		"POST /v1/objects/Desk/a/Panic": "call 500",
		"GET /v1/openapi.json":          "other 200",
		"GET /stream":                   "page 200",
		"GET /nothing":                  "page 404",
	} {
		method, path, _ := strings.Cut(request, " ")
		send(t, method, s.URL+path, "")
		m.want(t, want)
	}
	if res, err := http.Post(s.URL+"/panic", "", nil); err == nil {
		res.Body.Close()
	}
	m.want(t, "page 500")
	impatient, err := net.Dial("tcp", s.Listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	fmt.Fprint(impatient, "POST /v1/objects/Desk/b/Wait HTTP/1.1\r\nHost: localhost\r\n\r\n")
	impatient.Close()
	m.want(t, "call 499")

	conn, _, err := websocket.Dial(t.Context(), s.URL+"/v1/objects/Hall/a/", nil)
	if err != nil {
		t.Fatal(err)
	}
	m.want(t, "socket 101", "opened", "sent")
	if err := conn.Write(t.Context(), websocket.MessageText, []byte("hi")); err != nil {
		t.Fatal(err)
	}
	m.want(t, "received", "sent")
	_ = conn.Close(4001, "")
	m.want(t, "closed 4001")
}
