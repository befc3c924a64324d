//go:build slow

package serve

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/node/wiring"
	"github.com/ringfence/ringfence/transport/client"
	"github.com/ringfence/ringfence/transport/gateway"
	"github.com/ringfence/ringfence/transport/subscription"
)

const noCommand = `"TypeError: not a function"`

// pings checks that the response comes within the same virtual millisecond, and returns that.
func (b *browser) pings() string {
	b.s.t.Helper()
	began := time.Now().Truncate(time.Millisecond).Add(time.Millisecond)
	time.Sleep(time.Until(began))
	b.asks("ping", "pong")
	if took := time.Since(began); took >= time.Millisecond {
		b.s.t.Errorf("the response took %v", took)
	}
	return fmt.Sprint(began.UnixMilli())
}

func TestAutoResponsesWaitForNoMessage(t *testing.T) {
	for _, path := range []string{"/room/a?auto", "/v1/objects/Room/a/?auto", "/proxy/a?auto",
		"/room/front?pass=a&auto"} {
		inSite(t, 1, func(s *site) {
			s.t.Log(path)
			b, other := s.open(path), s.open(path)
			b.send("block")
			b.send("version")
			time.Sleep(time.Second)
			for len(b.received) > 0 {
				b.hears("null")
			}

			at := other.pings()
			b.pings()
			other.asks("answered", at)
		})
	}
}

func TestAutoResponsesNeedNoConstructor(t *testing.T) {
	inSite(t, 1, func(s *site) {
		b := s.open("/room/a?auto")
		s.source.Update.Store(&program.Update{KeepsSockets: true}) // or the reset closes them
		b.asks("spoil", "null")
		time.Sleep(70 * time.Second)
		for range 5 {
			s.want("status", s.get("/notes/a")[:1], "5")
			b.pings()
		}
	})
}

// countEvents returns how many events the first node's tail shows during do.
func (s *site) countEvents(do func()) string {
	q := &tail.Question{Reader: fmt.Sprint(time.Now().UnixNano())}
	read := func() *tail.Answer {
		time.Sleep(100 * time.Millisecond)
		a, err := wiring.Of(s.Node(0)).Tail().Read(s.t.Context(), q)
		if err != nil {
			s.t.Fatal(err)
		}
		return a
	}

	read()
	do()
	a := read()
	if a.New {
		s.t.Fatal("the tail has expired")
	}
	return fmt.Sprint(len(a.Records))
}

func TestIdleSocketsThatPingActivateNoObject(t *testing.T) {
	const sockets, rooms = 5000, 100
	inSite(t, 1, func(s *site) {
		all := make([]*browser, sockets)
		for i := range all {
			all[i] = s.open(fmt.Sprintf("/room/%d?auto", i%rooms))
		}

		at := make([]string, sockets)
		for range 3 { // the objects hibernate between the first two rounds
			time.Sleep(40 * time.Second)
			s.want("events", s.countEvents(func() {
				for i, b := range all {
					at[i] = b.pings()
				}
			}), "0")
		}

		for _, b := range all[:rooms] {
			b.asks("born", "2")
		}
		s.want("events of other messages", s.countEvents(func() {
			for i, b := range all[:rooms] {
				b.asks("answered", at[i])
			}
		}), fmt.Sprint(rooms))
	})
}

func TestAlarmReapsOnlySilentSockets(t *testing.T) {
	for name, disturb := range map[string]func(*site){
		"hibernation": func(*site) {},
		"new code":    (*site).deploy,
		"move":        func(s *site) { s.Move("Room", "a") },
		"kill":        func(s *site) { s.Kill(s.Owner("Room", "a")) },
	} {
		t.Run(name, func(t *testing.T) {
			inSite(t, 3, func(s *site) {
				live, silent := s.open("/room/a?auto"), s.open("/room/a")
				silent.pings()
				live.asks("reap 80000", "null")
				time.Sleep(80*time.Second - 100*time.Millisecond)
				at := live.pings()

				disturb(s)
				silent.hears("closed 4008")
				live.asks("answered", at)
			})
		})
	}
}

func TestCloseHandlerKnowsTheLastAutoResponse(t *testing.T) {
	for _, idle := range []time.Duration{time.Second, 70 * time.Second} {
		inSite(t, 1, func(s *site) {
			b := s.open("/room/a?auto")
			at := b.pings()
			time.Sleep(idle)
			_ = b.Close(4000, "when")
			s.wantNotes("a", at)
		})
	}
}

func TestOnlyTheCurrentPairIsAnswered(t *testing.T) {
	inSite(t, 1, func(s *site) {
		ann, bob := s.open("/room/a"), s.open("/room/a?auto")
		s.open("/room/a?plain").asks("ping", noCommand)
		ann.pings()
		ann.asks("pin", noCommand)
		ann.asks("pong", noCommand)
		_ = ann.Write(s.t.Context(), websocket.MessageBinary, []byte("ping"))
		ann.hears("ArrayBuffer")

		bob.asks("auto beat", "null")
		ann.asks("ping", noCommand)
		ann.asks("beat", "pong")

		bob.asks("auto", "null")
		ann.asks("beat", noCommand)
		ann.asks("", noCommand)
	})
}

func TestAutoResponsesOutlastOnlyAShortOutage(t *testing.T) {
	inSite(t, 1, func(s *site) {
		b := s.open("/room/a?auto")
		time.Sleep(time.Minute)
		s.Kill(0)
		time.Sleep(5 * time.Second)
		b.pings()

		time.Sleep(10 * time.Second)
		b.asks("ping", "nothing")
		s.Restart(0)
		b.hears("pong")
		b.pings()
	})
}

func TestLateGatewayLearnsAChangedPair(t *testing.T) {
	inSite(t, 3, func(s *site) {
		b := s.open("/room/a?auto")
		far, err := s.Network().Host("10.0.2.1")
		if err != nil {
			s.t.Fatal(err)
		}
		c, err := client.Dial(s.t.Context(), []string{s.Node(0).Addr()},
			&client.Options{Net: far.Dial})
		if err != nil {
			s.t.Fatal(err)
		}
		defer c.Close()
		late, err := gateway.New(c).Open(s.t.Context(),
			actor.ID{Class: "Room", Key: "a"}, subscription.Open{URL: "http://site/"},
			func(*subscription.Action) {})
		if err != nil {
			s.t.Fatal(err)
		}

		for i := range s.Len() {
			s.Network().Cut(far, s.Host(i))
		}
		s.Kill(s.Owner("Room", "a"))
		time.Sleep(5 * time.Second)
		b.asks("auto beat", "null")
		b.asks("count", "1")

		for i := range s.Len() {
			s.Network().Heal(far, s.Host(i))
		}
		time.Sleep(10 * time.Second)
		s.want("old and new pair",
			fmt.Sprint(late.Answer([]byte("ping")), late.Answer([]byte("beat"))), "false true")
	})
}

func TestHeartbeatClosesOnlyARefusedSocket(t *testing.T) {
	for path, via := range map[string]string{"/room/a?auto": "", "/proxy/a?auto": "",
		"/room/front?pass=a&auto": "front"} {
		inSite(t, 1, func(s *site) {
			s.t.Log(path)
			b, other := s.open(path), s.open("/room/b?auto")
			b.pings()
			time.Sleep(100 * time.Millisecond) // the next one falls into the pause between checks
			s.authorize.Store(new(func(a actor.Access) error {
				if a.Action == actor.ActionSocketMessage && a.Object.Key == "a" && a.Via.Key == via {
					return errors.New(strings.Repeat("é", 100)) // more than a close frame holds
				}
				return nil
			}))

			other.pings()
			b.asks("ping", "pong", "closed 1011")
			other.hears("nothing")
		})
	}
}

func TestHeartbeatClosesTheSocketOfARemovedClass(t *testing.T) {
	inSite(t, 1, func(s *site) {
		b := s.open("/room/a?auto")
		time.Sleep(70 * time.Second)
		s.source.Program.Store(jstest.NewProgram("export default {}"))
		b.asks("ping", "pong", "closed 1011")
	})
}

func TestFloodOfHeartbeatsIsCheckedOnceASecond(t *testing.T) {
	inSite(t, 1, func(s *site) {
		b := s.open("/room/a?auto")
		var checks atomic.Int64
		s.authorize.Store(new(func(actor.Access) error {
			checks.Add(1)
			return nil
		}))

		for range 200 {
			b.pings()
		}
		b.hears("nothing")
		s.want("checks", fmt.Sprint(checks.Load()), "2")
	})
}

func TestIntervalsAndPlainSocketsKeepAnObjectWithAutoResponses(t *testing.T) {
	inSite(t, 1, func(s *site) {
		ticking, mixed := s.open("/room/a?auto"), s.open("/room/b?auto")
		ticking.asks("tick", "null")
		s.open("/room/b?plain")

		for range 4 {
			time.Sleep(40 * time.Second)
			ticking.pings()
			mixed.pings()
		}
		ticking.asks("born", "1")
		mixed.asks("born", "1")
	})
}
