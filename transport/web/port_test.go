package web

import (
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/coder/websocket"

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
