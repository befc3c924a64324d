//go:build slow

package serve

import (
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"
)

const (
	lost     = "close 1006 WebSocket disconnected without sending Close frame. false"
	tooLarge = "Error: WebSocket protocol error; protocolError.statusCode = 1009; " +
		"protocolError.description = Message is too large"
)

func TestWebSocketUpgrade(t *testing.T) {
	inSite(t, 1, func(s *site) {
		b := s.open("/copy/a?headers&greet", "one", "two")
		s.want("headers", b.Subprotocol()+" "+strings.Join(b.header["Set-Cookie"], " "),
			"two a=1 b=2 c=3")
		b.hears("http://site/copy/a?headers&greet")
		s.open("/room/a?plain&greet&close").hears("http://site/room/a?plain&greet&close",
			"closed 4003")

		s.want("refusal", s.refusal("/room/a?refuse"), "403 no entry")
		s.want("exception", s.refusal("/catch/a?throw"), "502 RangeError: out of range")
		s.want("no upgrade", s.get("/catch/b?name=ann"), "502 TypeError: Worker tried to return a "+
			`WebSocket in a response to a request which did not contain the header `+
			`"Upgrade: websocket".`)
		s.wantNotes("b", lost+" 2 ann true 0")
		if got := s.get("/own"); !strings.Contains(got, "Upgrade: websocket") {
			s.t.Errorf("the Worker's socket without an upgrade: %s", got)
		}
		s.want("not returned by the Worker", s.refusal("/drop/c?name=bob"), "401 dropped")
		s.wantNotes("c", lost+" 2 bob true 0")
		s.want("not returned by the object", s.refusal("/room/d?name=cy&forget"), "409 forgotten")
		s.wantNotes("d", lost+" 2 cy true 0")
	})
}

// What a socket is sent before the response names it arrives, also from other events.
func TestSocketKeepsEarlyMessages(t *testing.T) {
	inSite(t, 1, func(s *site) {
		first := s.open("/room/a")
		time.AfterFunc(time.Second, func() {
			s.open("/room/a") // its end must not close the socket that still waits
			first.send("all 3")
		})
		late := s.open("/room/a?wait=20000&greet")
		late.hears("http://site/room/a?wait=20000&greet", "xxx")
		late.asks("count", "3")
	})
}

func TestSocketWithoutWorker(t *testing.T) {
	inSite(t, 1, func(s *site) {
		b := s.open("/v1/objects/Room/a/?greet&headers", "one", "two")
		s.want("headers", b.Subprotocol()+" "+b.header.Get("Set-Cookie"), "two a=1")
		b.hears("http://site/v1/objects/Room/a/?greet&headers")
		s.open("/room/a").asks("count", "2")
		if got := s.refusal("/v1/objects/Room/a/?refuse"); !strings.HasPrefix(got, "403") ||
			!strings.Contains(got, "no entry") {
			s.t.Error(got)
		}
	})
}

func TestSocketEvents(t *testing.T) {
	inSite(t, 1, func(s *site) {
		ann, bob := s.open("/room/a?name=ann&tag=x"), s.open("/room/a?name=bob&tag=x&tag=")
		ann.asks("order", `["bob","ann"]`)
		ann.asks("order x", `["ann","bob"]`)
		ann.asks("order ", `["bob"]`)
		ann.send("throw")
		ann.send("slow 100")
		ann.asks("version", "1", "slow")
		_ = ann.Write(s.t.Context(), websocket.MessageBinary, nil)
		ann.hears("ArrayBuffer")

		_ = bob.Close(4000, "why")
		s.wantNotes("a", "close 4000 why true 2 bob true 0")
		ann.asks("count", "1")
		s.open("/room/b?name=cy").asks("close", "closed 4001")
		s.wantNotes("b", "closing 2", "close 4001 mine true 3 cy true 0")
		_ = s.open("/room/c?name=di").CloseNow()
		s.wantNotes("c", lost+" 2 di true 0")

		plain := s.open("/room/d?plain")
		_ = plain.Write(s.t.Context(), websocket.MessageBinary, []byte{1})
		plain.hears("Blob")
		plain.asks("count", "0")
		_ = plain.Close(4000, "why")
		s.wantNotes("d", "close 4000 why true")
	})
}

func TestAnAbortKeepsTheMessagesOfEarlierCallbacks(t *testing.T) {
	inSite(t, 1, func(s *site) { s.open("/room/a").asks("destroy", "null", "earlier") })
}

func TestSocketLimits(t *testing.T) {
	inSite(t, 1, func(s *site) {
		b := s.open("/room/a")
		b.asks("large 31457280", "31457280 bytes", "null")
		b.asks("large 31457281", `"RangeError: cannot send a WebSocket message of 31457281 `+
			`bytes: the limit is 30 MiB; split it"`)
		b.send("attach 16384")
		if got := <-b.received; !strings.Contains(got, "cannot be larger than 16384 bytes.") {
			s.t.Error(got)
		}
		b.asks(strings.Repeat("x", 30<<20+1), "closed 1009")
		time.Sleep(10 * time.Second) // the port waits for the end of the message
		s.wantNotes("a", tooLarge)
	})
}

func TestSocketsOfWorker(t *testing.T) {
	inSite(t, 1, func(s *site) {
		b := s.open("/own")
		b.asks("one", "hello", "one")
		time.Sleep(40 * time.Second) // longer than waitUntil may take
		_ = b.Write(s.t.Context(), websocket.MessageBinary, []byte("two"))
		b.hears("Blob two")
		b.asks("close", "closed 4001")

		s.want("the Worker as the client", s.get("/ask/a?name=ann"), "200 1")
		s.wantNotes("a", "close 4002 done true 2 ann true 0")

		b = s.open("/proxy/b?name=bob&greet")
		b.asks("count", "http://site/proxy/b?name=bob&greet", "1")
		_ = b.Close(4000, "why")
		s.wantNotes("b", "close 4000 why true 2 bob true 0")
		s.open("/proxy/c").asks("close", "closed 4001")
	})
}
