package host

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/codec"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/subscription"
)

// The class Probe accepts sockets, and does with them what the test says.

func (p *probe) on(ctx context.Context, s *actor.Socket, event, text string) error {
	p.k.made.Load() // see publish
	if p.k.socket == nil {
		return nil
	}
	return p.k.socket(ctx, p, s, event, text)
}

func (p *probe) Accept(ctx context.Context, s *actor.Socket, r *actor.SocketRequest) error {
	return p.on(ctx, s, "accept", r.Path)
}

func (p *probe) Message(ctx context.Context, s *actor.Socket, m actor.Message) error {
	return p.on(ctx, s, "message", m.Text+string(m.Binary))
}

func (p *probe) Closed(ctx context.Context, s *actor.Socket, c actor.CloseReason) error {
	return p.on(ctx, s, "closed", fmt.Sprint(c.Code))
}

func (p *probe) Resumed(ctx context.Context, s *actor.Socket) error {
	return p.on(ctx, s, "resumed", "")
}

// testGateway holds sockets of the object Probe/k.
type testGateway struct {
	w *world
	g *subscription.Gateway

	mu     sync.Mutex
	frames []subscription.Frame
	got    []string // what the sockets have received
}

func (w *world) gateway(process uint64) *testGateway {
	return &testGateway{w: w, g: subscription.NewGateway("Probe", "k", process, 1000+process)}
}

// Send implements Line.
func (t *testGateway) Send(f subscription.Frame) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.frames = append(t.frames, f)
}

// subscribe reports whether the host has taken the subscription.
func (t *testGateway) subscribe() bool {
	t.w.t.Helper()
	served := t.w.h.Subscribe(fakeShard, t.g.Number(), t.g.Subscribe(), t)
	t.read()
	return served
}

// read handles what the owner has sent. It returns the last end, if there was one.
func (t *testGateway) read() (end *subscription.End) {
	t.w.t.Helper()
	t.w.wait()
	t.mu.Lock()
	frames := t.frames
	t.frames = nil
	t.mu.Unlock()
	for _, f := range frames {
		if f.End != nil {
			end = f.End
			for _, n := range t.g.End(f.End, t.g.Number()+1000) {
				t.got = append(t.got, fmt.Sprintf("%d lost", n))
			}
			continue
		}
		do, ok := t.g.Part(f.Part)
		if !ok {
			t.w.t.Fatalf("part %d came too early", f.Part.Number)
		}
		t.deliver(do)
	}
	return end
}

func (t *testGateway) deliver(do []subscription.Delivery) {
	for _, d := range do {
		what := fmt.Sprintf("%d %s", d.Socket, d.Data)
		if d.Kind == transport.SocketClose {
			what = fmt.Sprintf("%d closed %d", d.Socket, d.Code)
		}
		t.got = append(t.got, what)
	}
}

// received returns the messages since the last call.
func (t *testGateway) received() string {
	t.w.t.Helper()
	t.read()
	got := strings.Join(t.got, ", ")
	t.got = nil
	return got
}

func (t *testGateway) want(want string) {
	t.w.t.Helper()
	if got := t.received(); got != want {
		t.w.t.Fatalf("received %q, want %q", got, want)
	}
}

func (t *testGateway) begin(path string) (uint64, *pendingCall) {
	n := t.g.Add()
	return n, t.w.send("k", subscription.MethodOpen, &subscription.Open{Subscription: t.g.Number(),
		Socket: n, Path: path})
}

// open opens a socket, which the object accepts.
func (t *testGateway) open() uint64 {
	t.w.t.Helper()
	n, p := t.begin("")
	var o subscription.Opened
	if !p.answered() || p.result.Err != nil {
		t.w.t.Fatalf("open: %+v", p.result)
	}
	if err := actor.Unmarshal(p.result.Value, &o); err != nil || o.Status != 0 {
		t.w.t.Fatalf("open: %+v, %v", o, err)
	}
	t.read()
	t.deliver(t.g.Opened(n, &o.Changed))
	return n
}

func (t *testGateway) message(n uint64, text string) *pendingCall {
	return t.w.send("k", subscription.MethodMessage,
		&subscription.Message{Subscription: t.g.Number(), Socket: n, Data: []byte(text)})
}

func (t *testGateway) close(n uint64, code int) *pendingCall {
	c := t.g.Closing(n)
	c.Code = code
	p := t.w.send("k", subscription.MethodClosed, c, func(call *Call) { call.Idempotent = c.Key() })
	t.g.Forget(n)
	return p
}

func (p *pendingCall) ok() {
	p.w.t.Helper()
	if !p.answered() || p.result.Err != nil {
		p.w.t.Fatalf("%+v", p.result)
	}
}

// selfRef is a reference with which the host calls its own objects.
type selfRef struct {
	w  *world
	id actor.ID
}

func (r *selfRef) ID() actor.ID { return r.id }

func (r *selfRef) Call(ctx context.Context, method string, arg, reply any,
	opts ...actor.CallOption) error {
	return r.Start(ctx, method, arg, opts...).Wait(ctx, reply)
}

func (r *selfRef) Start(_ context.Context, method string, arg any,
	opts ...actor.CallOption) *actor.Pending {
	p := &selfCall{make(chan *Result, 1)}
	b, err := actor.Marshal(arg)
	if err != nil {
		panic(err)
	}
	r.w.h.Deliver(fakeShard, &Call{Object: r.id, Method: method,
		Encoding: uint8(codec.EncodingMsgpack), Arg: b,
		Idempotent: hosting.ApplyCallOptions(opts).Idempotent, Respond: func(r *Result) {
			p.done <- r
		}})
	return hosting.NewPending(p)
}

type selfCall struct{ done chan *Result }

func (p *selfCall) Wait(context.Context, any) error {
	if r := <-p.done; r.Err != nil {
		return r.Err
	}
	return nil
}

// inSockets runs fn with one gateway that has subscribed. Writes are durable at once.
func inSockets(t *testing.T, fn func(w *world, g *testGateway, log func() string),
	opts ...actor.ClassOption) {
	t.Helper()
	var w *world
	o := Options{Objects: func(id actor.ID) actor.Ref { return &selfRef{w, id} }}
	inWorld(t, o, func(t *testing.T, in *world) {
		w = in
		w.crashTo(true)
		var mu sync.Mutex
		var events []string
		w.hooks.socket = func(_ context.Context, _ *probe, s *actor.Socket, event,
			text string) error {
			mu.Lock()
			defer mu.Unlock()
			events = append(events, strings.TrimSpace(event+" "+text))
			return nil
		}
		w.hooks.publish()
		g := w.gateway(2)
		if !g.subscribe() || !g.g.On() {
			t.Fatal("the owner refuses the subscription")
		}
		fn(w, g, func() string {
			w.wait()
			mu.Lock()
			defer mu.Unlock()
			slices.Sort(events)
			all := strings.Join(events, ", ")
			events = nil
			return all
		})
	}, opts...)
}

// crashTo gives the shard to another owner. Its batches are durable at once if auto is set.
func (w *world) crashTo(auto bool) {
	w.wait()
	w.l.lose()
	w.open(w.l.token+1, auto)
	w.wait()
}

// alive sends signs of life for d.
func (t *testGateway) alive(d time.Duration) {
	for range d / (500 * time.Millisecond) {
		t.w.h.Heard(2)
		time.Sleep(500 * time.Millisecond)
	}
	t.w.h.Heard(2)
}
