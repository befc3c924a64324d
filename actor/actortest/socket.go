package actortest

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/transport/subscription"
)

// Socket is a WebSocket of an object of the test, as a browser sees it. Use it on one goroutine.
type Socket struct {
	g *gateway
	n uint64

	// Guarded by the gateway's lock.
	received []actor.Message
	closed   *actor.CloseReason
	news     chan struct{} // capacity 1; signals a new message or the close
}

// ErrClosed is the error of a [Socket] that is closed.
var ErrClosed = errors.New("actortest: the WebSocket is closed")

// Connect opens a WebSocket of the object. r is the request that the object sees; it may be nil. If
// the object refuses, the error is that of [actor.Refuse].
func (o *Object[T]) Connect(ctx context.Context, r *actor.SocketRequest) (*Socket, error) {
	if r == nil {
		r = new(actor.SocketRequest)
	}
	g := o.w.gateway(o.id)
	s := &Socket{g: g, news: make(chan struct{}, 1)}
	g.mu.Lock()
	s.n = g.sub.Add()
	g.sockets[s.n] = s
	g.mu.Unlock()
	var answer subscription.Opened
	err := g.event(ctx, subscription.MethodOpen, func(number uint64) any {
		return &subscription.Open{Subscription: number, Socket: s.n, Path: r.Path, Query: r.Query,
			Header: r.Header, Role: r.Caller.Role, Name: r.Caller.Name}
	}, &answer)
	if err == nil && answer.Status != 0 {
		err = actor.Refuse(answer.Status, answer.Text)
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if err != nil {
		g.sub.Forget(s.n)
		delete(g.sockets, s.n)
		return nil, err
	}
	g.deliver(g.sub.Opened(s.n, &answer.Changed))
	return s, nil
}

// Send sends a message to the object, and waits until it is handled. The error is that of the
// handler, which a browser does not see.
func (s *Socket) Send(ctx context.Context, m actor.Message) error {
	if s.ended() != nil {
		return ErrClosed
	}
	data := []byte(m.Text)
	if m.Binary != nil {
		data = m.Binary
	}
	var answer subscription.Changed
	err := s.g.event(ctx, subscription.MethodMessage, func(number uint64) any {
		return &subscription.Message{Subscription: number, Socket: s.n, IsBinary: m.Binary != nil,
			Data: data}
	}, &answer)
	s.g.mu.Lock()
	defer s.g.mu.Unlock()
	s.g.sub.Changed(s.n, &answer)
	return err
}

// Receive returns the next message from the object. It waits until there is one, or ctx ends. When
// the socket is closed and everything is received, it returns [ErrClosed].
func (s *Socket) Receive(ctx context.Context) (actor.Message, error) {
	for {
		s.g.mu.Lock()
		if len(s.received) > 0 {
			m := s.received[0]
			s.received = s.received[1:]
			s.g.mu.Unlock()
			return m, nil
		}
		closed := s.closed
		s.g.mu.Unlock()
		if closed != nil {
			return actor.Message{}, ErrClosed
		}
		select {
		case <-s.news:
		case <-ctx.Done():
			return actor.Message{}, context.Cause(ctx)
		}
	}
}

func (s *Socket) ended() *actor.CloseReason {
	s.g.mu.Lock()
	defer s.g.mu.Unlock()
	return s.closed
}

// Closed returns why the socket is closed. ok is false while it is open.
func (s *Socket) Closed() (r actor.CloseReason, ok bool) {
	if c := s.ended(); c != nil {
		return *c, true
	}
	return r, false
}

// Close closes the socket, and waits until the object's method Closed has ended. Code 1006 stands
// for a lost connection. If the object has already closed the socket, Close still waits for Closed.
func (s *Socket) Close(ctx context.Context, code int, text string) error {
	s.g.mu.Lock()
	if s.closed == nil {
		s.closed = &actor.CloseReason{Code: code, Text: text}
	}
	why := *s.closed
	s.g.mu.Unlock()
	return s.g.close(ctx, s.n, why)
}

// gateway holds the sockets of one object.
type gateway struct {
	w  *world
	id actor.ID

	mu      sync.Mutex
	sub     *subscription.Gateway
	sockets map[uint64]*Socket
	frames  []subscription.Frame
	news    chan struct{} // closed when the object's owner has answered
}

// gateway returns the gateway of an object, and subscribes it if it is new.
func (w *world) gateway(id actor.ID) *gateway {
	w.s.mu.Lock()
	defer w.s.mu.Unlock()
	g := w.gateways[id]
	if g == nil {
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

func (g *gateway) read() {
	g.mu.Lock()
	defer g.mu.Unlock()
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
			close(g.news)
			g.news = make(chan struct{})
			g.resume()
		}
	}
}

func (g *gateway) end(e *subscription.End) {
	if e.Reason == subscription.Refused {
		g.w.t.Errorf("actortest: %v: %s", g.id, e.Text)
		return
	}
	g.sub.End(e, 0)
	g.w.s.do(g.subscribe)
}

// resume calls Resumed for each socket that may have lost messages.
func (g *gateway) resume() {
	for n := range g.sockets {
		if !g.sub.MustResume(n) {
			continue
		}
		g.sub.Resumed(n, new(subscription.Changed))
		go func() {
			var answer subscription.Changed
			err := g.event(context.Background(), subscription.MethodResumed,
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
		switch d.Kind {
		case subscription.SendText:
			s.received = append(s.received, actor.Message{Text: string(d.Data)})
		case subscription.SendBinary:
			s.received = append(s.received, actor.Message{Binary: append([]byte{}, d.Data...)})
		case subscription.CloseSocket:
			s.closed = &actor.CloseReason{Code: int(d.Code), Text: string(d.Data)}
			go func() { _ = g.close(context.Background(), s.n, *s.closed) }()
		}
		select {
		case s.news <- struct{}{}:
		default:
		}
	}
}

// close tells the object that a socket has ended.
func (g *gateway) close(ctx context.Context, n uint64, why actor.CloseReason) error {
	g.mu.Lock()
	c := g.sub.Closing(n)
	g.mu.Unlock()
	c.Code, c.Text = why.Code, why.Text
	err := g.event(ctx, subscription.MethodClosed, func(uint64) any {
		return c
	}, nil, actor.Idempotent(c.Key()))
	g.mu.Lock()
	defer g.mu.Unlock()
	g.sub.Forget(n)
	return err
}

// event sends a socket event. It retries if the owner does not know the subscription yet.
func (g *gateway) event(ctx context.Context, method string, arg func(number uint64) any, answer any,
	opts ...actor.CallOption) error {
	for {
		g.mu.Lock()
		on, number, news := g.sub.On(), g.sub.Number(), g.news
		g.mu.Unlock()
		if on {
			err := (&ref{g.w, g.id}).Call(ctx, method, arg(number), answer, opts...)
			if e := (*actor.Error)(nil); !errors.As(err, &e) || e.App != subscription.Missing {
				return err
			}
		}
		select {
		case <-news:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}
