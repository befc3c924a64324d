package web

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/gateway"
	"github.com/ringfence/ringfence/transport/subscription"
)

// hall is an object that answers each message with the same text. It notes how sockets end.
type hall struct {
	mu    sync.Mutex
	all   []func(*subscription.Action)
	ended []string
	slow  time.Duration // of Closed
}

func text(s string) *subscription.Action {
	return &subscription.Action{Kind: transport.SocketText, Data: []byte(s)}
}

func (h *hall) open(_ context.Context, id actor.ID, r subscription.Open,
	deliver func(*subscription.Action)) (events, error) {
	if id.Key == "private" {
		return nil, &gateway.Refused{Status: http.StatusPaymentRequired, Text: "members only"}
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.all = append(h.all, deliver)
	deliver(text("hello " + r.Name))
	return &guest{h, deliver}, nil
}

func (h *hall) broadcast(n int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	m := text(strings.Repeat("x", n))
	for _, deliver := range h.all {
		deliver(m)
	}
}

func (h *hall) ends() string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return strings.Join(slices.Sorted(slices.Values(h.ended)), ",")
}

type guest struct {
	h       *hall
	deliver func(*subscription.Action)
}

func (g *guest) Message(binary bool, data []byte) (int, string) {
	answer := text(string(data))
	if binary {
		answer.Kind = transport.SocketBinary
	}
	switch string(data) {
	case "bye":
		g.deliver(answer)
		g.deliver(&subscription.Action{Kind: transport.SocketClose, Code: 4000,
			Data: []byte("you said so")})
	case "slow":
		time.Sleep(2*pingEvery + time.Second)
		g.deliver(answer)
	case "crash":
		return 1012, ""
	default:
		g.deliver(answer)
	}
	return 0, ""
}

func (g *guest) Closed(code int, _ string) {
	time.Sleep(g.h.slow)
	g.h.mu.Lock()
	defer g.h.mu.Unlock()
	g.h.ended = append(g.h.ended, fmt.Sprint(code))
}

// inHall runs f with a port whose objects are the hall.
func inHall(t *testing.T, f func(w *world, h *hall)) {
	inWorld(t, 10, func(w *world) {
		h := &hall{}
		w.h.open = h.open
		f(w, h)
	})
}

// connect opens a WebSocket. Its first message says hello.
func (w *world) connect(path string, headers ...string) (*websocket.Conn, *http.Response, error) {
	header := http.Header{}
	for _, h := range headers {
		if name, value, ok := strings.Cut(h, ": "); ok {
			header.Set(name, value)
		}
	}
	return websocket.Dial(w.t.Context(), "ws://"+w.addr+path, &websocket.DialOptions{
		HTTPHeader:   header,
		Subprotocols: header.Values("Sec-WebSocket-Protocol"),
		HTTPClient: &http.Client{Transport: &http.Transport{
			DisableKeepAlives: true,
			DialContext: func(ctx context.Context, _, addr string) (net.Conn, error) {
				return w.callers.Dial(ctx, addr)
			}}}})
}

func (w *world) mustConnect() *websocket.Conn {
	w.t.Helper()
	c, _, err := w.connect("/v1/objects/Desk/a/")
	if err != nil {
		w.t.Fatal(err)
	}
	c.SetReadLimit(-1)
	w.t.Cleanup(func() { _ = c.CloseNow() })
	if got := w.read(c); got != "hello " {
		w.t.Fatalf("at first: %q", got)
	}
	return c
}

// read returns the next message, or the close code.
func (w *world) read(c *websocket.Conn) string {
	_, b, err := c.Read(w.t.Context())
	if err != nil {
		return fmt.Sprint(int(websocket.CloseStatus(err)))
	}
	return string(b)
}

func (w *world) write(c *websocket.Conn, kind websocket.MessageType, text string) {
	w.t.Helper()
	if err := c.Write(w.t.Context(), kind, []byte(text)); err != nil {
		w.t.Error(err)
	}
}

func TestSocket(t *testing.T) {
	inHall(t, func(w *world, h *hall) {
		c := w.mustConnect()
		for i := range 100 {
			w.write(c, websocket.MessageText, fmt.Sprint(i))
		}
		for i := range 100 {
			if got := w.read(c); got != fmt.Sprint(i) {
				t.Fatalf("answer %d: %q", i, got)
			}
		}
		for _, end := range []struct {
			say  string
			kind websocket.MessageType
			want string
		}{
			{"bye", websocket.MessageText, "bye 4000"},
			{"crash", websocket.MessageBinary, "1012"},
			{"\xff", websocket.MessageText, "1007"},
			{strings.Repeat("x", maxMessage+1), websocket.MessageBinary, "1009"},
		} {
			c := w.mustConnect()
			w.write(c, end.kind, end.say)
			for _, want := range strings.Fields(end.want) {
				if got := w.read(c); got != want {
					t.Errorf("%.10q: %q, want %q", end.say, got, want)
				}
			}
		}
		if err := c.Close(4001, "enough"); err != nil {
			t.Error(err)
		}
		time.Sleep(time.Second) // virtual
		if got := h.ends(); got != "1007,1009,1012,4000,4001" {
			t.Errorf("the object hears %s", got)
		}
	})
}

func TestSocketRefusals(t *testing.T) {
	inHall(t, func(w *world, _ *hall) {
		for _, c := range []struct {
			path, header string
			want         int
		}{
			{"/v1/objects/Desk/private/", "", http.StatusPaymentRequired},
			{"/v1/objects/Desk/a", "", http.StatusBadRequest},
			{"/v1/objects/Desk//", "", http.StatusBadRequest},
			{"/v1/objects/Desk/a/", "Origin: https://evil.example", http.StatusForbidden},
			{"/page", "Origin: https://evil.example", http.StatusForbidden},
			{"/page", "", http.StatusSwitchingProtocols},
		} {
			w.h.Pages = http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
				Connect(rw, WithCaller(r, actor.Principal{Name: "ann"}),
					w.h.Client.Object("Desk", "a"))
			})
			conn, res, err := w.connect(c.path, c.header)
			if res == nil || res.StatusCode != c.want {
				t.Errorf("%s %s: %v %v", c.path, c.header, res, err)
			}
			if conn != nil {
				if got := w.read(conn); got != "hello ann" {
					t.Error(got)
				}
				_ = conn.CloseNow()
			}
		}
		w.h.sockets.most = 0
		if _, res, _ := w.connect(
			"/v1/objects/Desk/a/"); res.StatusCode != http.StatusTooManyRequests {
			t.Errorf("one too many: %d", res.StatusCode)
		}
	})
}

// TestCheckUpgrade: a request that cannot become a WebSocket is refused before its object accepts
// it.
func TestCheckUpgrade(t *testing.T) {
	r := httptest.NewRequest(http.MethodGet, "/v1/objects/Desk/a/", nil)
	good := map[string]string{"Connection": "keep-alive, Upgrade", "Upgrade": "WebSocket",
		"Sec-Websocket-Version": "13", "Sec-Websocket-Key": "dGhlIHNhbXBsZSBub25jZQ=="}
	for name, value := range good {
		r.Header.Set(name, value)
	}
	if bad := checkUpgrade(r); bad != nil {
		t.Error(bad)
	}
	for name, value := range good {
		for _, wrong := range []string{"", "8"} {
			r.Header.Set(name, wrong)
			if checkUpgrade(r) == nil {
				t.Errorf("%s %q is accepted", name, wrong)
			}
		}
		r.Header.Set(name, value)
	}
}

// TestStandingReader: one that does not read is closed at its limit. Others do not notice.
func TestStandingReader(t *testing.T) {
	inHall(t, func(w *world, h *hall) {
		deaf, other := w.mustConnect(), w.mustConnect()
		for range 10 {
			h.broadcast(1 << 20)
			if got := w.read(other); len(got) != 1<<20 {
				t.Fatalf("the other reader gets %.20q", got)
			}
		}
		go func() { _, _, _ = other.Read(w.t.Context()) }() // answers pings
		time.Sleep(time.Minute)
		if got := h.ends(); got != "1013" {
			t.Errorf("the object hears %s", got)
		}
		if w.h.sockets.backlog.bytes != 0 {
			t.Errorf("%d bytes wait", w.h.sockets.backlog.bytes)
		}
		_ = deaf.CloseNow()
	})
}

// TestDeadLine: quiet sockets stay, and dead ones are found.
func TestDeadLine(t *testing.T) {
	inHall(t, func(w *world, h *hall) {
		c := w.mustConnect()
		go func() { _, _, _ = c.Read(w.t.Context()) }() // answers pings
		time.Sleep(3 * time.Minute)
		if got := h.ends(); got != "" {
			t.Fatalf("a quiet socket ended with %s", got)
		}
		w.callers.Unplug()
		time.Sleep(pingEvery + pongTime + time.Second)
		if got := h.ends(); got != "1006" {
			t.Errorf("the object hears %s", got)
		}
	})
}

// TestStopWithSockets: a gateway that stops says so to browsers and objects.
func TestStopWithSockets(t *testing.T) {
	inHall(t, func(w *world, h *hall) {
		c := w.mustConnect()
		w.stop()
		if got := w.read(c); got != "1012" {
			t.Errorf("the browser hears %s", got)
		}
		err := <-w.ended
		w.ended <- err
		if got := h.ends(); err != nil || got != "1012" {
			t.Errorf("the object hears %s, %v", got, err)
		}
		if _, _, err := w.connect("/v1/objects/Desk/a/"); !errors.Is(err, io.EOF) && err == nil {
			t.Error("a stopped port accepts sockets")
		}
	})
}

// TestStopWithoutCluster: a port whose objects cannot be told does not wait for them.
func TestStopWithoutCluster(t *testing.T) {
	inHall(t, func(w *world, h *hall) {
		h.slow = 30 * time.Second
		c := w.mustConnect()
		began := time.Now()
		w.stop()
		w.read(c)
		err := <-w.ended
		w.ended <- err
		if took := time.Since(began); err != nil || took > 2*untoldTime {
			t.Errorf("it stops after %v, %v", took, err)
		}
	})
}

// TestHeartbeatsDuringEvent: ringfence.js must not take a long event for a dead connection.
func TestHeartbeatsDuringEvent(t *testing.T) {
	inHall(t, func(w *world, _ *hall) {
		c, _, err := w.connect("/v1/objects/Desk/a/", "Sec-WebSocket-Protocol: "+heartbeats)
		if err != nil {
			w.t.Fatal(err)
		}
		defer func() { _ = c.CloseNow() }()
		w.write(c, websocket.MessageText, "slow")
		for _, want := range []string{"hello ", heartbeat, heartbeat, "slow"} {
			if got := w.read(c); got != want {
				w.t.Fatalf("%q, want %q", got, want)
			}
		}
	})
}
