//go:build slow

package serve

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/ringfence/ringfence/actor"
)

func TestAnObjectReturnsItsSocketToAnObject(t *testing.T) {
	inSite(t, 1, func(s *site) {
		b := s.open("/room/a?pass=b&pass=a&name=ann&greet&headers", "one", "two")
		s.want("protocol", b.Subprotocol(), "two")
		b.hears("http://site/room/a?name=ann&greet&headers")
		b.asks("large 2000000", "2000000 bytes", "null")
		_ = b.Close(4000, "why")
		s.wantNotes("a", "close 4000 why true 2 ann true 0")

		s.open("/room/a?pass=c").asks("close", "closed 4001")
		s.open("/room/a?pass=d").asks("abort", "closed 1012")
		s.want("refusal", s.refusal("/room/a?pass=e&refuse"), "403 no entry")
		_ = s.open("/room/a?pass=f&name=bob").CloseNow()
		s.wantNotes("f", lost+" 2 bob true 0")
	})
}

func TestAuthorizeSeesTheObjectBehindASocket(t *testing.T) {
	inSite(t, 1, func(s *site) {
		var mu sync.Mutex
		var seen []string
		s.authorize.Store(new(func(a actor.Access) error {
			mu.Lock()
			defer mu.Unlock()
			if a.Object.Key != "b" {
				return nil
			}
			if seen = append(seen, fmt.Sprint(a.Action, " ", a.Via)); len(seen) > 2 {
				return errors.New("enough")
			}
			return nil
		}))
		b := s.open("/room/a?pass=b")
		b.asks("count", "1")
		b.asks("count", fmt.Sprint("closed ", int(websocket.StatusInternalError)))
		s.want("a refused upgrade", s.refusal("/catch/a?pass=b"), "502 Error: enough")
		mu.Lock()
		defer mu.Unlock()
		if want := []string{"socket.open Room/a", "socket.message Room/a"}; !slices.Equal(
			slices.Compact(seen)[:2], want) {
			s.t.Errorf("Authorize has seen %q, want %q", seen, want)
		}
	})
}

// findRoom returns the name of a room on a node.
func (s *site) findRoom(prefix string, node int) string {
	for i := range 1000 {
		if name := fmt.Sprint(prefix, i); s.Owner("Room", name) == node {
			return name
		}
	}
	s.t.Fatalf("node %d owns no room", node)
	return ""
}

func TestASocketBetweenObjectsThroughChangesOfOwners(t *testing.T) {
	inSite(t, 3, func(s *site) {
		near, far := s.findRoom("near", 0), s.findRoom("far", 1)
		path := "/room/" + near + "?name=ann&pass=" + far
		b := s.open(path)
		time.Sleep(2 * time.Minute) // virtual
		b.asks("born", "2")         // it has hibernated
		s.Move("Room", far)
		b.asks("born", "3")

		far = s.findRoom("dying", 2)
		path = "/room/" + near + "?name=ann&pass=" + far
		b = s.open(path)
		s.Kill(2)
		b.hears("closed 1012")
		const gap = "close 1012 messages of the object may be lost true 2 ann true 1"
		s.wantNotes(far, gap)
		s.Restart(2)

		b = s.open(path)
		b.asks("count", "1")
		s.Move("Room", near)
		b.hears("closed 1012")
		time.Sleep(time.Second)
		s.open(path).asks("count", "1")
	})
}
