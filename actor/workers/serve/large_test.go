//go:build slow

package serve

import (
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/js"
)

var twoMiB = strings.Repeat("é", 1<<20)

func TestLargeMessageReachesJavaScriptOnEveryPath(t *testing.T) {
	inSite(t, 1, func(s *site) {
		for _, path := range []string{"/room/a", "/room/b?plain", "/proxy/c", "/v1/objects/Room/d/"} {
			s.t.Log(path)
			b := s.open(path)
			b.asks("echo", "null")
			b.send(twoMiB)
			b.asks("behind", "2097152 bytes", "behind")
			if path != "/proxy/c" { // it would pass on a Blob
				_ = b.Write(s.t.Context(), websocket.MessageBinary, make([]byte, 3<<20))
				b.hears("3145728 bytes")
			}
		}
		s.open("/own").asks(twoMiB, "hello", "2097152 bytes")
	})
}

func TestLargeMessageOutlivesItsObjectsOwner(t *testing.T) {
	inSite(t, 3, func(s *site) {
		b := s.open("/room/a")
		for _, end := range ends[2:] {
			s.t.Log("during", end.name)
			m, err := b.Writer(s.t.Context(), websocket.MessageText)
			if err != nil {
				s.t.Fatal(err)
			}
			_, _ = m.Write([]byte("length " + twoMiB))
			end.do(s, b)
			_, _ = m.Write([]byte("end"))
			_ = m.Close()
			b.asks("version", "1048579", "1")
		}
	})
}

// A message that its owner refuses has not run. So it is not lost in silence.
func TestLargeMessageIsChargedAtItsOwner(t *testing.T) {
	inSiteWith(t, 1, js.Config{Budget: 8 << 20, Isolates: 1}, func(s *site) {
		b := s.open("/room/a")
		b.asks("length "+twoMiB, "1048576")
		b.send("length " + strings.Repeat("x", 7<<20+512<<10))
		time.Sleep(50 * time.Second) // virtual
		b.hears("closed 1013")
	})
}

func TestKitPassesLargeMessagesToJavaScript(t *testing.T) {
	large := actor.Message{Text: "length " + twoMiB}
	inSite(t, 1, func(s *site) {
		k, err := s.Connect(s.t.Context(), "Room", "a", nil)
		if err == nil {
			err = k.Send(s.t.Context(), large)
		}
		if err != nil {
			s.t.Fatal(err)
		}
		m, _ := k.Receive(s.t.Context())
		s.want("nodetest", m.Text, "1048576")
	})
}
