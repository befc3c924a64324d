//go:build slow

package serve

import (
	"context"
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/transport/gateway"
	"github.com/ringfence/ringfence/transport/subscription"
)

// ends are the ways in which an instance of Room/a ends.
var ends = []struct {
	name string
	do   func(*site, *browser)
}{
	{"new code", func(s *site, _ *browser) { s.deploy() }},
	{"abort", (*site).abort},
	{"move", func(s *site, _ *browser) { s.Move("Room", "a"); s.Settle() }},
	{"kill", func(s *site, _ *browser) {
		s.Kill(s.Owner("Room", "a"))
		time.Sleep(5 * time.Second)
	}},
}

// abort resets the object. That closes even hibernating sockets, unless the Worker keeps them.
func (s *site) abort(b *browser) {
	s.source.Update.Store(&program.Update{KeepsSockets: true})
	defer s.source.Update.Store(nil)
	b.send("abort")
	time.Sleep(time.Second)
}

func TestHibernatingSocketsOutliveTheirInstance(t *testing.T) {
	inSite(t, 3, func(s *site) {
		ann, bob := s.open("/room/a?name=ann&tag=x&tag=y"), s.open("/room/a?name=bob")
		ann.asks("attach 16000", "null")
		bob.asks("auto ping", "null")
		ann.asks("ping", "pong")
		born := 1
		check := func(after string) {
			s.t.Log("after", after)
			ann.asks("ping", "pong")
			born++
			ann.asks("born", strconv.Itoa(born))
			ann.asks("restored", "2")
			ann.asks("state", `[["x","y"],"ann",true,16000,"ping",true,5000,true]`)
			bob.asks("state", `[[],"bob",true,null,"ping",false,5000,true]`)
			ann.asks("all 2", "xx", "null")
			bob.hears("xx")
		}
		time.Sleep(70 * time.Second)
		check("eviction")
		for _, end := range ends {
			end.do(s, ann)
			check(end.name)
		}
		ann.asks("version", "2")
		ann.asks("auto", "null")
		bob.asks("ping", `"TypeError: not a function"`)

		// The constructor sees the socket whose close wakes the object.
		s.abort(ann)
		_ = bob.Close(4000, "why")
		s.wantNotes("a", "close 4000 why true 2 bob true 2")
	})
}

func TestSocketsSurviveAShortageOfMemory(t *testing.T) {
	inSiteWith(t, 1, js.Config{Budget: 16 << 20, Isolates: 1}, func(s *site) {
		ann, bob := s.open("/room/a?name=ann&tag=x"), s.open("/room/a?name=bob")
		plain := s.open("/room/b?plain")
		bob.asks("auto ping", "null")
		for i := range 30 {
			<-time.After(100 * time.Millisecond)
			s.open(fmt.Sprint("/room/", i)).asks("keep 1", "null")
		}
		ann.asks("ping", "pong")
		ann.asks("born", "2")
		ann.asks("state", `[["x"],"ann",true,null,"ping",true,5000,true]`)
		ann.asks("all 2", "xx", "null")
		bob.hears("xx")
		plain.asks("born", "1")
	})
}

func TestAcceptedSocketsEndWithTheirInstance(t *testing.T) {
	inSite(t, 3, func(s *site) {
		hibernating, b := s.open("/room/a"), s.open("/room/a?plain")
		time.Sleep(70 * time.Second)
		b.asks("born", "1")
		for _, end := range ends {
			s.t.Log("after", end.name)
			end.do(s, hibernating)
			b.hears("closed 1012")
			b = s.open("/room/a?plain")
		}
		hibernating.asks("notes", "[]")
	})
}

func TestMessageLeavesAfterWrites(t *testing.T) {
	inSite(t, 3, func(s *site) {
		writer, other := s.open("/room/a"), s.open("/room/a")
		owner := s.Owner("Room", "a")
		for i := range s.Len() {
			if i != owner { // the owner still reaches the gateway
				s.Network().Cut(s.Host(owner), s.Host(i))
			}
		}
		writer.asks("write", "closed 1012")
		other.asks("read", "false")
	})
}

// A hand-over and new code wait for a handler whose event has ended.
func TestLateHandlerEnds(t *testing.T) {
	inSite(t, 3, func(s *site) {
		b := s.open("/room/a")
		b.send("slow 500")
		b.asks("version", "1")
		s.deploy()
		b.asks("version", "slow", "2")
		b.send("slow 500")
		b.asks("version", "2")
		s.Move("Room", "a")
		b.hears("slow")
	})
}

// A gateway of 0.1.0 sends no URL. It could read neither large attachments nor large messages.
func TestOldGatewayIsRefused(t *testing.T) {
	inSite(t, 1, func(s *site) {
		_, err := gateway.New(s.Client()).Open(s.t.Context(), actor.ID{Class: "Room", Key: "a"},
			subscription.Open{Path: "/"}, func(*subscription.Action) {})
		s.want("error", fmt.Sprint(err),
			"cannot open a WebSocket to a JavaScript class: this gateway is too old; update it")
	})
}

// The copies of the broadcast would have 100 MB in the slow test, more than an event may send.
func TestManySocketsWake(t *testing.T) {
	n := slowtest.Pick(200, 10_000)
	inSite(t, 1, func(s *site) {
		ctx, cancel := context.WithTimeout(s.t.Context(), time.Hour)
		defer cancel()
		sockets := make([]*nodetest.Socket, n)
		for i := range sockets {
			var err error
			sockets[i], err = s.Connect(ctx, "Room", "a",
				&actor.SocketRequest{Query: fmt.Sprint("tag=", i)})
			if err != nil {
				s.t.Fatal(err)
			}
		}
		s.deploy()
		if err := sockets[0].Send(ctx, actor.Message{Text: "all 10000"}); err != nil {
			s.t.Fatal(err)
		}
		for i, socket := range sockets {
			if m, err := socket.Receive(ctx); len(m.Text) != 10_000 {
				s.t.Fatalf("socket %d: %.20q, %v", i, m.Text, err)
			}
		}
	})
}
