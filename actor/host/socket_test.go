package host

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/store/shard"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/subscription"
)

func text(s string) actor.Message { return actor.Message{Text: s} }

// echo answers each message, and greets each socket.
func echo(ctx context.Context, p *probe, s *actor.Socket, event, what string) error {
	switch event {
	case "accept":
		return errors.Join(s.SetTags(ctx, "all"), s.SetAttachment(ctx, 7),
			s.Send(ctx, text("welcome")))
	case "message":
		if _, err := p.Add(ctx, 1); err != nil {
			return err
		}
		return s.Send(ctx, text(what))
	}
	return nil
}

// TestConformanceSockets holds C-87, C-88 and C-92: a socket is accepted, found by its tag, and has
// one close event.
func TestConformanceSockets(t *testing.T) {
	inSockets(t, func(w *world, g *testGateway, _ func() string) {
		w.hooks.socket = echo
		var closed []string
		w.hooks.do["list"] = func(ctx context.Context, p *probe) (string, error) {
			all, err := p.s.Sockets(ctx, "all")
			none, err2 := p.s.Sockets(ctx, "other")
			out := ""
			for _, s := range all {
				var n int
				if ok, err := s.Attachment(&n); !ok || err != nil || n != 7 {
					return "", errors.New("no attachment")
				}
				out += s.ID() + " "
			}
			if len(none) > 0 {
				out += "and others"
			}
			return out, errors.Join(err, err2)
		}
		w.hooks.publish()
		a, b := g.open(), g.open()
		g.want("1 welcome, 2 welcome")
		g.message(a, "hello").ok()
		g.want("1 hello")
		w.send("k", "Do", "list").want("ru-1 ru-2 ")
		w.hooks.socket = func(ctx context.Context, p *probe, s *actor.Socket, event,
			what string) error {
			here, err := p.s.Sockets(ctx, "")
			if len(here) != 1 || s.Tags()[0] != "all" {
				t.Errorf("in Closed, %d sockets are open, and its own has the tags %v", len(here),
					s.Tags())
			}
			closed = append(closed, event+" "+what)
			return err
		}
		w.hooks.publish()
		g.close(a, 1001).ok()
		w.send("k", "Do", "list").want("ru-2 ")
		if len(closed) != 1 || closed[0] != "closed 1001" {
			t.Errorf("close events: %v", closed)
		}
		w.hooks.socket = nil
		w.hooks.publish()
		g.close(b, 1000).ok()
		if len(w.l.data) == 0 {
			t.Fatal("nothing is stored")
		}
		if _, ok := w.l.data[string(shard.MetaKey("Probe", "k", shard.MetaSockets))]; ok {
			t.Error("without sockets, the object still has a record of them")
		}
	})
}

// TestSocketsPassTheOutputGate: what an event sends leaves when its writes are durable, and in the
// order of the events.
func TestSocketsPassTheOutputGate(t *testing.T) {
	inSockets(t, func(w *world, g *testGateway, _ func() string) {
		w.hooks.socket = echo
		w.hooks.do["say"] = func(ctx context.Context, p *probe) (string, error) {
			return "", p.s.Broadcast(ctx, "", text("later"))
		}
		w.hooks.publish()
		a := g.open()
		g.want("1 welcome")
		w.l.mu.Lock()
		w.l.auto = false
		w.l.mu.Unlock()
		first, second := g.message(a, "one"), w.send("k", "Do", "say")
		first.held()
		second.held()
		g.want("")
		w.l.apply(1)
		first.ok()
		w.l.confirm()
		second.ok()
		g.want("1 one, 1 later")
	})
}

// TestConformanceSocketError holds C-94. An error of a handler harms neither socket nor object, and
// what it has sent leaves. After a panic nothing does, and the socket is as it was.
func TestConformanceSocketError(t *testing.T) {
	inSockets(t, func(w *world, g *testGateway, _ func() string) {
		w.hooks.socket = func(ctx context.Context, p *probe, s *actor.Socket, event,
			what string) error {
			if event != "message" {
				return s.SetTags(ctx, "first")
			}
			err := errors.Join(s.SetTags(ctx, what), s.Send(ctx, text(what)))
			if what == "panic" {
				_ = s.Close(ctx, 1000, "")
				panic("the test says so")
			}
			return errors.Join(err, errors.New("an error"))
		}
		w.hooks.do["tags"] = func(ctx context.Context, p *probe) (string, error) {
			all, err := p.s.Sockets(ctx, "")
			if len(all) != 1 {
				return "", errors.New("the socket is not there")
			}
			return all[0].Tags()[0], err
		}
		w.hooks.publish()
		a := g.open()
		g.message(a, "panic").fails(actor.ErrPanic, actor.Ran)
		g.want("")
		w.send("k", "Do", "tags").want("first")
		g.message(a, "error").fails(nil, actor.Ran)
		g.want("1 error")
		w.send("k", "Do", "tags").want("error")
	})
}

// TestSyncLetsMessagesLeave: what was sent before Sync leaves although the event goes on, and even
// if it panics later.
func TestSyncLetsMessagesLeave(t *testing.T) {
	inSockets(t, func(w *world, g *testGateway, _ func() string) {
		w.hooks.socket = func(ctx context.Context, p *probe, s *actor.Socket, event,
			_ string) error {
			if event != "message" {
				return nil
			}
			err := errors.Join(s.Send(ctx, text("before")), p.st.Sync(ctx),
				s.Send(ctx, text("after")))
			if err != nil {
				return err
			}
			panic("the test says so")
		}
		w.hooks.publish()
		a := g.open()
		g.message(a, "").fails(actor.ErrPanic, actor.Ran)
		g.want("1 before")
	})
}

// TestTasksAndAlarmsSend: events without a caller send, too.
func TestTasksAndAlarmsSend(t *testing.T) {
	inSockets(t, func(w *world, g *testGateway, _ func() string) {
		w.hooks.do["task"] = func(ctx context.Context, p *probe) (string, error) {
			p.s.WaitUntil(func(ctx context.Context) error {
				return p.s.Broadcast(ctx, "", text("task"))
			})
			return "", p.st.SetAlarm(ctx, time.Now().Add(time.Second))
		}
		w.hooks.alarm = func(ctx context.Context, p *probe, _ actor.AlarmInfo) error {
			return p.s.Broadcast(ctx, "", text("alarm"))
		}
		w.hooks.publish()
		g.open()
		w.send("k", "Do", "task").ok()
		g.want("1 task")
		g.alive(2 * time.Second)
		g.want("1 alarm")
	})
}

// TestConformanceSocketsMove holds C-93, which is different here: a planned move and a reset close
// no socket, lose no message and resume nothing.
func TestConformanceSocketsMove(t *testing.T) {
	inSockets(t, func(w *world, g *testGateway, log func() string) {
		w.hooks.do["say"] = func(ctx context.Context, p *probe) (string, error) {
			return "", p.s.Broadcast(ctx, "", text("hello"))
		}
		w.hooks.publish()
		a := g.open()
		w.send("k", "Do", "say").ok()
		w.crashTo(true)
		g.message(a, "x").fails(actor.ErrNotOwner, actor.DidNotRun)
		say := w.send("k", "Do", "say")
		say.held() // it waits for the gateway
		if end := g.read(); end == nil || !end.Clean {
			t.Fatalf("the old owner says %+v", end)
		}
		g.subscribe()
		say.ok()
		g.message(a, "x").ok()
		g.want("1 hello, 1 hello")
		if g.g.MustResume(a) {
			t.Error("the socket is resumed after a planned move")
		}
		if got := log(); got != "accept, message x" {
			t.Error(got)
		}
	})
}

// TestLossResumes: if something had not passed the output gate when the owner lost its token, the
// sockets are resumed.
func TestLossResumes(t *testing.T) {
	inSockets(t, func(w *world, g *testGateway, log func() string) {
		a := g.open()
		w.hooks.socket = echo
		w.hooks.publish()
		w.l.mu.Lock()
		w.l.auto = false
		w.l.mu.Unlock()
		p := g.message(a, "x")
		p.held()
		w.crashTo(true)
		p.fails(actor.ErrMoved, actor.MayHaveRun)
		if end := g.read(); end == nil || end.Clean {
			t.Fatalf("the old owner says %+v", end)
		}
		g.subscribe()
		if !g.g.MustResume(a) {
			t.Error("the gateway does not hear of the loss")
		}
		w.send("k", subscription.MethodResumed, &subscription.Resumed{Subscription: g.g.Number(),
			Socket: a}).ok()
	})
}

// TestSilentGateway: the object is told within 4 s that the sockets are closed, once for each. If
// the gateway comes back, it is sent away.
func TestSilentGateway(t *testing.T) {
	inSockets(t, func(w *world, g *testGateway, log func() string) {
		g.open()
		g.open()
		g.alive(10 * time.Second)
		if got := log(); got != "accept, accept" {
			t.Fatal(got)
		}
		time.Sleep(4 * time.Second)
		if got := log(); got != "closed 1006, closed 1006" {
			t.Fatal(got)
		}
		g.subscribe()
		g.want("1 lost, 2 lost")
		if !g.subscribe() || !g.g.On() {
			t.Error("the gateway cannot begin anew")
		}
		g.open()
	})
}

// TestSilentAfterMove: the gateway dies between two owners. The old one tells the new one.
func TestSilentAfterMove(t *testing.T) {
	inSockets(t, func(w *world, g *testGateway, log func() string) {
		g.open()
		w.crashTo(true)
		log()
		time.Sleep(4 * time.Second)
		if got := log(); got != "closed 1006" {
			t.Fatal(got)
		}
		w.crashTo(true) // the record is gone, so nobody waits
		w.hooks.do["count"] = func(ctx context.Context, p *probe) (string, error) {
			all, err := p.s.Sockets(ctx, "")
			return string(rune('0' + len(all))), err
		}
		w.hooks.publish()
		w.send("k", "Do", "count").want("0")
	})
}

// TestOldOwnerIsDeaf: the old owner does not hear the gateway any more, but the new one does. The
// sockets stay open.
func TestOldOwnerIsDeaf(t *testing.T) {
	inSockets(t, func(w *world, g *testGateway, log func() string) {
		a := g.open()
		w.crashTo(true)
		g.read()
		g.subscribe()
		log()
		c := subscription.Silent(g.g.Number(), &subscription.State{Socket: a})
		told := func(call *Call) { call.Idempotent = c.Key() }
		w.send("k", subscription.MethodClosed, &c, told).ok()
		if got := log(); got != "" {
			t.Errorf("the object is told: %s", got)
		}
		g.message(a, "x").ok()
		g.close(a, 1000).ok() // and this must not count as a repetition
		if got := log(); got != "closed 1000, message x" {
			t.Error(got)
		}
	})
}

// TestSocketsWaits: after a change of owner, Sockets waits for gateways that never come, for 3 s.
// An object that had no sockets does not wait.
func TestSocketsWaits(t *testing.T) {
	inSockets(t, func(w *world, g *testGateway, _ func() string) {
		count := func(ctx context.Context, p *probe) (string, error) {
			began := time.Now()
			_, err := p.s.Sockets(ctx, "")
			return time.Since(began).String(), err
		}
		w.hooks.do["count"] = count
		w.hooks.publish()
		g.open()
		w.send("k", "Do", "count").want("0s")
		w.crashTo(true)
		w.send("other", "Do", "count").want("0s")
		p := w.send("k", "Do", "count")
		g.alive(3 * time.Second)
		p.want("3s")
		w.send("k", "Do", "count").want("0s")
		// The gateway comes after all. What was sent meanwhile did not reach its socket.
		if end := g.read(); !end.Clean {
			t.Error("the old owner has lost something")
		}
		g.subscribe()
		if !g.g.MustResume(1) {
			t.Error("the socket has missed messages, and is not resumed")
		}
		w.send("k", subscription.MethodResumed,
			&subscription.Resumed{Subscription: g.g.Number(), Socket: 1}).ok()
		g.g.Resumed(1, new(subscription.Changed))
		w.crashTo(true)
		g.read()
		g.subscribe()
		if g.g.MustResume(1) {
			t.Error("the socket is resumed again, after a planned move")
		}
	})
}

// TestMoveWhileOpening: the owner ends after it has accepted a socket, and before the gateway has
// read that reply. The next owner knows the socket, and the object loses nothing of what it sends.
func TestMoveWhileOpening(t *testing.T) {
	inSockets(t, func(w *world, g *testGateway, _ func() string) {
		w.hooks.socket = echo
		w.hooks.do["say"] = func(ctx context.Context, p *probe) (string, error) {
			return "", p.s.Broadcast(ctx, "all", text("hello"))
		}
		w.hooks.publish()
		n, late := g.begin("")
		late.answered()
		w.crashTo(true)
		g.read()
		g.subscribe()
		w.send("k", "Do", "say").ok()
		g.want("")
		g.deliver(g.g.Opened(n, new(subscription.Changed)))
		g.want("1 welcome, 1 hello")
	})
}

// TestLimitOfState: what an object keeps with its sockets stays within what a gateway can bring to
// the next owner.
func TestLimitOfState(t *testing.T) {
	inSockets(t, func(w *world, g *testGateway, _ func() string) {
		w.hooks.socket = func(ctx context.Context, p *probe, s *actor.Socket, event,
			_ string) error {
			if event != "message" {
				return nil
			}
			return s.SetAttachment(ctx, make([]byte, 2000))
		}
		w.hooks.publish()
		a, b := g.open(), g.open()
		g.message(a, "").ok()
		state, number := make([]byte, 2048), g.g.Number()
		w.h.open(fakeShard).withSockets(actor.ID{Class: "Probe", Key: "k"}, func(o *sockets) {
			for n := uint64(1000); o.Open(number, n) == subscription.OpenOK &&
				o.HasRoom(number, n, nil, state); n++ {
				o.Keep(number, n, nil, state)
			}
		})
		g.message(a, "").ok()
		g.message(b, "").fails(actor.ErrOverloaded, actor.Ran)
	})
}

func TestRefusedSocket(t *testing.T) {
	inSockets(t, func(w *world, g *testGateway, _ func() string) {
		w.hooks.socket = func(context.Context, *probe, *actor.Socket, string, string) error {
			return actor.Refuse(403, "no")
		}
		w.hooks.do["count"] = func(ctx context.Context, p *probe) (string, error) {
			all, err := p.s.Sockets(ctx, "")
			return string(rune('0' + len(all))), err
		}
		w.hooks.publish()
		_, p := g.begin("/x")
		p.want(&subscription.Opened{Status: 403, Text: "no"})
		w.send("k", "Do", "count").want("0")
		w.hooks.socket = func(context.Context, *probe, *actor.Socket, string, string) error {
			return errors.New("broken")
		}
		w.hooks.publish()
		_, p = g.begin("/x")
		p.fails(nil, actor.Ran)
		w.send("k", "Do", "count").want("0")
	})
}

// TestLostPartsAreRepeated: the connection breaks while owner and gateway live.
func TestLostPartsAreRepeated(t *testing.T) {
	inSockets(t, func(w *world, g *testGateway, _ func() string) {
		w.hooks.socket = echo
		w.hooks.publish()
		a := g.open()
		g.want("1 welcome")
		g.message(a, "lost").ok()
		w.wait()
		g.mu.Lock()
		g.frames = nil
		g.mu.Unlock()
		g.g.Broken()
		g.subscribe()
		g.want("1 lost")
		if g.g.MustResume(a) {
			t.Error("the socket is resumed, though nothing is lost")
		}
		// Also if the shard moves meanwhile.
		g.message(a, "last").ok()
		w.crashTo(true)
		g.mu.Lock()
		g.frames = nil
		g.mu.Unlock()
		g.g.Broken()
		g.subscribe()
		g.want("1 last")
		if g.g.On() {
			t.Error("the old owner does not end the subscription")
		}
		g.subscribe()
		if g.g.MustResume(a) || !g.g.On() {
			t.Error("the next owner does not go on")
		}
	})
}

func TestClassWithoutSockets(t *testing.T) {
	h, err := New(
		[]actor.Class{actor.Define("Plain", func(context.Context, *actor.State) (*point, error) {
			return nil, nil
		})}, Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = h.Close(context.Background()) }()
	l := &fake{h: h, token: 1}
	h.Opened(l)
	var end *subscription.End
	line := lineFunc(func(f subscription.Frame) { end = f.End })
	if !h.Subscribe(fakeShard, 1, &subscription.Subscribe{Class: "Plain", Key: "k"}, line) ||
		end == nil ||
		end.Reason != transport.EndRefused {
		t.Errorf("%+v", end)
	}
}

type lineFunc func(subscription.Frame)

func (f lineFunc) Send(m subscription.Frame) { f(m) }
