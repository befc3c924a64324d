package web

import (
	"bufio"
	"net/http"
	"testing"
)

// A request that the library would refuse does not reach the object, and learns the version.
func TestBadHandshakeRunsNoEvent(t *testing.T) {
	const key = "Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n"
	inHall(t, func(w *world, h *hall) {
		for _, head := range []string{
			"HTTP/1.0\r\nSec-WebSocket-Version: 13\r\n" + key,
			"HTTP/1.1\r\nSec-WebSocket-Version: 8\r\n" + key,
			"HTTP/1.1\r\nSec-WebSocket-Version: 13\r\n" + key + key,
		} {
			c := w.dial("GET /v1/objects/Desk/a/ " + head +
				"Host: x\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n")
			res, err := http.ReadResponse(bufio.NewReader(c), nil)
			if err != nil {
				w.t.Fatal(err)
			}
			_ = res.Body.Close()
			if version := res.Header.Get("Sec-WebSocket-Version"); version != "13" ||
				res.StatusCode != http.StatusBadRequest || len(h.all) > 0 {
				t.Errorf("%q: status %d, version %q, %d accepted", head, res.StatusCode, version,
					len(h.all))
			}
		}
	})
}
