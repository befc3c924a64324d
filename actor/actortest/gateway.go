package actortest

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/transport/subscription"
)

// gateway holds the sockets of one object.
type gateway struct {
	w  *world
	id actor.ID

	dropped atomic.Bool // refused is set; for use without the lock

	mu      sync.Mutex
	sub     *subscription.Gateway
	sockets map[uint64]*Socket
	frames  []subscription.Frame
	news    chan struct{} // closed when the object's owner has answered, or a socket is closed
	refused string        // why the object's class accepts no sockets
}

// gateway returns the gateway of an object, and subscribes it if it is new.
func (w *world) gateway(id actor.ID) *gateway {
	w.s.mu.Lock()
	defer w.s.mu.Unlock()
	g := w.gateways[id]
	if g == nil || g.dropped.Load() { // the next build may accept sockets
		w.sockets++
		g = &gateway{w: w, id: id, sockets: map[uint64]*Socket{}, news: make(chan struct{}),
			sub: subscription.NewGateway(id.Class, id.Key, subscription.InProcess, w.sockets<<32)}
		if w.gateways == nil {
			w.gateways = map[actor.ID]*gateway{}
		}
		w.gateways[id] = g
		w.s.work <- g.subscribe
	}
	return g
}

// subscribe runs on the goroutine that does the shard's work, as read does.
func (g *gateway) subscribe() {
	g.mu.Lock()
	number, m := g.sub.Number(), g.sub.Subscribe()
	g.mu.Unlock()
	if g.w.host().Subscribe(0, number, m, g) {
		return
	}
	g.mu.Lock()
	g.sub.End(new(subscription.End), 0)
	g.mu.Unlock()
	time.AfterFunc(time.Millisecond, func() { g.w.s.do(g.subscribe) }) // between two owners
}

// Send implements host.Line.
func (g *gateway) Send(f subscription.Frame) {
	g.mu.Lock()
	g.frames = append(g.frames, f)
	g.mu.Unlock()
	g.w.s.work <- g.read
}

// read handles the frames and confirms them. An owner drops a gateway that confirms nothing, with
// its messages, after subscription.MaxUnseen bytes.
func (g *gateway) read() {
	g.mu.Lock()
	g.handleFrames()
	on, number, seen := g.sub.On(), g.sub.Number(), g.sub.Confirm()
	g.mu.Unlock()
	if on {
		g.w.host().Seen(0, g.id, number, seen)
	}
}

func (g *gateway) handleFrames() {
	for len(g.frames) > 0 {
		f := g.frames[0]
		g.frames = g.frames[1:]
		if f.End != nil {
			g.end(f.End)
			continue
		}
		do, _ := g.sub.Part(f.Part)
		g.deliver(do)
		if f.Part.Number == 0 {
			g.tell()
			g.resume()
		}
	}
}

func (g *gateway) tell() {
	close(g.news)
	g.news = make(chan struct{})
}

func (g *gateway) end(e *subscription.End) {
	if e.Reason == subscription.Refused {
		g.refused = e.Text
		g.dropped.Store(true)
		for _, s := range g.sockets {
			g.close(s, actor.CloseReason{Code: codeInternal, Text: e.Text})
		}
		g.tell()
		return
	}
	// Only an expiry makes the subscription go on under a new number. The first close of a socket
	// counts, and the object's comes before the end.
	for _, n := range g.sub.End(e, g.sub.Number()+1) {
		if s := g.sockets[n]; s != nil {
			g.close(s, actor.CloseReason{Code: codeRestart, Text: "the gateway was cut off"})
		}
	}
	g.w.s.do(g.subscribe)
}

// resume calls Resumed for each socket that may have lost messages.
func (g *gateway) resume() {
	for n, s := range g.sockets {
		if !g.sub.MustResume(n) {
			continue
		}
		if g.sub.Dismissed(n) { // the object's close was lost with its owner
			g.close(s, actor.CloseReason{Code: codeRestart,
				Text: "the object has closed the socket"})
			continue
		}
		if s.relay != nil { // see handshake.Dial
			g.close(s, actor.CloseReason{Code: codeRestart,
				Text: "messages of the object may be lost"})
			continue
		}
		g.sub.Resumed(n, new(subscription.Changed))
		go func() {
			var answer subscription.Changed
			ctx, cancel := s.context(g.w.ctx, messageTime)
			defer cancel()
			err := s.event(ctx, subscription.MethodResumed,
				func(number uint64) any {
					return &subscription.Resumed{Subscription: number, Socket: n}
				}, &answer)
			if err == nil {
				g.mu.Lock()
				defer g.mu.Unlock()
				g.sub.Changed(n, &answer)
			}
		}()
	}
}

// deliver is called with the lock held.
func (g *gateway) deliver(do []subscription.Delivery) {
	for _, d := range do {
		s := g.sockets[d.Socket]
		if s == nil || s.closed != nil {
			continue
		}
		if s.relay != nil && d.Kind != subscription.CloseSocket {
			s.relay.Send(d.Action)
			continue
		}
		switch d.Kind {
		case subscription.SendText:
			s.received = append(s.received, actor.Message{Text: string(d.Data)})
		case subscription.SendBinary:
			s.received = append(s.received, actor.Message{Binary: append([]byte{}, d.Data...)})
		case subscription.CloseSocket:
			g.close(s, actor.CloseReason{Code: int(d.Code), Text: string(d.Data)})
		}
		s.signal()
	}
}

// close closes a socket and tells its object. The first reason wins. Call it with the lock held.
func (g *gateway) close(s *Socket, why actor.CloseReason) {
	if s.closed != nil {
		return
	}
	s.closed = &why
	if s.relay != nil {
		s.relay.Send(&subscription.Action{Kind: subscription.CloseSocket, Code: uint16(why.Code),
			Data: []byte(why.Text)})
	}
	s.signal()
	g.tell() // an event of the socket may wait for an owner that knows it
	c := g.sub.Closing(s.n)
	c.Code, c.Text = why.Code, why.Text
	go func() {
		defer close(s.told)
		ctx, cancel := s.context(g.w.ctx, messageTime)
		defer cancel()
		s.toldErr = s.event(ctx, subscription.MethodClosed, func(uint64) any { return c }, nil,
			actor.Idempotent(c.Key()))
		g.mu.Lock()
		defer g.mu.Unlock()
		g.sub.Forget(s.n)
		delete(g.sockets, s.n)
	}()
}

// fullPause is the time between two attempts to get an event into a full mailbox.
const fullPause = 100 * time.Millisecond

// event sends a socket event. Until ctx ends, it retries while the owner does not know the
// subscription yet, or the object's mailbox is full. A closed socket has no event but Closed.
func (s *Socket) event(ctx context.Context, method string, arg func(number uint64) any, answer any,
	opts ...actor.CallOption) error {
	for g := s.g; ; {
		g.mu.Lock()
		on := g.sub.On()
		number := g.sub.Number()
		news := g.news
		refused := g.refused
		closed := s.closed != nil || g.sub.Dismissed(s.n)
		g.mu.Unlock()
		if refused != "" {
			return &actor.Error{Code: actor.CodeUnknownMethod, Outcome: actor.DidNotRun,
				Object: g.id, Message: refused}
		}
		if closed && method != subscription.MethodClosed {
			return ErrClosed
		}
		var full error
		var pause <-chan time.Time
		if on {
			err := (&ref{g.w, g.id}).Call(ctx, method, arg(number), answer, opts...)
			switch e, failed := errors.AsType[*actor.Error](err); {
			case failed && e.Overloaded && e.Outcome == actor.DidNotRun:
				full, pause = err, time.After(fullPause)
			case !failed || e.App != subscription.Missing:
				return err
			}
		}
		select {
		case <-news:
		case <-pause:
		case <-ctx.Done():
			return cmp.Or(full, context.Cause(ctx))
		}
	}
}
