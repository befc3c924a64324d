package web

import (
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/ringfence/ringfence/transport/subscription"
	"github.com/ringfence/ringfence/transport/web/handshake"
)

// localEnd is a guest that no object holds.
type localEnd struct {
	guest
	handshake.Relay
}

func TestUpgradeWithLocalEnd(t *testing.T) {
	inHall(t, func(w *world, h *hall) {
		w.h.Pages = http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
			end := new(localEnd)
			end.guest = guest{h, end.Send}
			end.Send(text("early"))
			handshake.PortOf(r.Context()).Upgrade(rw, r, http.Header{"set-cookie": {"a=1", "b=2"},
				"sec-websocket-protocol": {"two"}, "Sec-Websocket-Extensions": {"x"}}, end)
		})
		c, res, err := w.connect("/own", "Sec-WebSocket-Protocol: two",
			"Origin: https://elsewhere.example")
		if err != nil {
			t.Fatal(err)
		}
		if got := res.Header; !slices.Equal(got["Set-Cookie"], []string{"a=1", "b=2"}) ||
			got.Get("Sec-Websocket-Protocol") != "two" ||
			got.Get("Sec-Websocket-Extensions") != "" {
			t.Errorf("headers %v", got)
		}
		w.write(c, websocket.MessageText, "echo")
		if got := w.read(c) + " " + w.read(c); got != "early echo" {
			t.Error(got)
		}
		_ = c.Close(4000, "")
		w.dial("GET /own HTTP/1.1\r\nHost: a\r\n\r\n") // no upgrade
		time.Sleep(time.Second)                        // virtual
		if got := h.ends(); got != "1006,4000" {
			t.Errorf("the ends have heard %s", got)
		}
	})
}

// As in workerd, each side of a socket of JavaScript closes only its own direction.
func TestLocalEndGetsWhatWasSentBeforeItsCloseWasSeen(t *testing.T) {
	inHall(t, func(w *world, _ *hall) {
		end := new(recordingEnd)
		w.h.Pages = http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
			handshake.PortOf(r.Context()).Upgrade(rw, r, nil, end)
		})
		c, _, err := w.connect("/own")
		if err != nil {
			t.Fatal(err)
		}

		end.Send(&subscription.Action{Kind: subscription.CloseSocket, Code: 4000})
		time.Sleep(time.Second) // virtual
		for _, m := range []string{"a", "b", "c"} {
			w.write(c, websocket.MessageText, m)
		}
		if _, _, err := c.Read(w.t.Context()); websocket.CloseStatus(err) != 4000 {
			t.Errorf("the client gets %v", err)
		}
		time.Sleep(time.Second)
		if got := end.list(); got != "a b c 4000" {
			t.Errorf("the end has heard %q", got)
		}
	})
}

func TestClientThatNeverConfirmsACloseIsCutOff(t *testing.T) {
	inHall(t, func(w *world, _ *hall) {
		end := new(recordingEnd)
		w.h.Pages = http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
			handshake.PortOf(r.Context()).Upgrade(rw, r, nil, end)
		})
		c, _, err := w.connect("/own")
		if err != nil {
			t.Fatal(err)
		}
		defer c.CloseNow()

		end.Send(&subscription.Action{Kind: subscription.CloseSocket, Code: 4000})
		time.Sleep(halfOpenTime + time.Second) // virtual
		_ = c.Write(w.t.Context(), websocket.MessageText, []byte("too late"))
		time.Sleep(time.Second)
		if got := end.list(); got != "4000" {
			t.Errorf("the end has heard %q", got)
		}
	})
}

type recordingEnd struct {
	handshake.Relay
	mu    sync.Mutex
	heard []string
}

func (e *recordingEnd) Message(_ bool, data []byte) (int, string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.heard = append(e.heard, string(data))
	return 0, ""
}

func (e *recordingEnd) Closed(code int, _ string) { e.Message(false, []byte(strconv.Itoa(code))) }

func (e *recordingEnd) list() string {
	e.mu.Lock()
	defer e.mu.Unlock()
	return strings.Join(e.heard, " ")
}
