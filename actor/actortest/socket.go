package actortest

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/internal/event"
	"github.com/ringfence/ringfence/transport/subscription"
	"github.com/ringfence/ringfence/transport/web/handshake"
)

// Socket is a WebSocket of an object of the test, as a browser sees it. Like a browser it always
// reads: messages wait for Receive, however many there are. Use it on one goroutine.
type Socket struct {
	g      *gateway
	n      uint64
	caller *actor.Principal // opened it; nil if anonymous
	relay  *handshake.Relay // gets the messages in place of received: see dial

	told    chan struct{} // closed when the object's method Closed has ended
	toldErr error         // its error

	// Guarded by the gateway's lock.
	received []actor.Message
	closed   *actor.CloseReason
	news     chan struct{} // capacity 1; signals a new message or the close
}

// ErrClosed is the error of a [Socket] that is closed.
var ErrClosed = errors.New("actortest: the WebSocket is closed")

// Connect opens a WebSocket of the object. r is the request that the object sees; it may be nil.
// All events of the socket come from the user of ctx (see [actor.WithCaller]), or else from
// r.Caller. If the object refuses, the error is that of [actor.Refuse].
func (o *Object[T]) Connect(ctx context.Context, r *actor.SocketRequest) (*Socket, error) {
	if r == nil {
		r = new(actor.SocketRequest)
	}
	s := o.w.newSocket(ctx, o.id)
	if s.caller == nil && r.Caller != (actor.Principal{}) {
		s.caller = new(r.Caller)
	}
	answer, err := s.open(ctx, subscription.Open{Path: r.Path, Query: r.Query,
		Header: r.Header, Role: r.Caller.Role, Name: r.Caller.Name,
		URL: "http://localhost" + (&url.URL{Path: r.Path, RawQuery: r.Query}).RequestURI()},
		openTime)
	if err == nil && answer.Status != 0 {
		err = actor.Refuse(answer.Status, answer.Text)
	}
	if err != nil {
		return nil, err
	}
	return s, nil
}

func (w *world) newSocket(ctx context.Context, id actor.ID) *Socket {
	return &Socket{g: w.gateway(id), caller: hosting.CallerOf(ctx), news: make(chan struct{}, 1),
		told: make(chan struct{})}
}

// open asks the object to accept the socket, and forgets the socket unless it does.
func (s *Socket) open(ctx context.Context, r subscription.Open,
	limit time.Duration) (*subscription.Opened, error) {
	g := s.g
	g.mu.Lock()
	s.n = g.sub.Add()
	g.sockets[s.n] = s
	g.mu.Unlock()
	var answer subscription.Opened
	opening, cancel := s.context(ctx, limit)
	defer cancel()
	err := s.event(opening, subscription.MethodOpen, func(number uint64) any {
		r.Subscription, r.Socket = number, s.n
		return &r
	}, &answer)
	g.mu.Lock()
	defer g.mu.Unlock()
	switch e, failed := errors.AsType[*actor.Error](err); {
	case failed && e.Outcome == actor.MayHaveRun:
		g.close(s, actor.CloseReason{Code: codeLost}) // the object may have accepted it
	case err != nil || answer.Status != 0:
		g.sub.Forget(s.n)
		delete(g.sockets, s.n)
	default:
		g.deliver(g.sub.Opened(s.n, &answer.Changed))
	}
	return &answer, err
}

// context returns the context for an event of the socket.
func (s *Socket) context(ctx context.Context, d time.Duration) (context.Context, func()) {
	return context.WithTimeout(context.WithValue(ctx, event.CallerKey{}, s.caller), d)
}

// Send sends a message to the object, and waits until it is handled. The error is that of the
// handler, which a browser does not see. If the message costs the socket its life, the error is
// [ErrClosed]: it is too large, takes too long, or Authorize refuses it. If the object moves in the
// middle, Send returns that error and the socket stays open, though a gateway would close it.
func (s *Socket) Send(ctx context.Context, m actor.Message) error {
	if s.ended() != nil {
		return ErrClosed
	}
	if why := checkMessage(m); why != nil {
		return s.fail(*why)
	}
	data := []byte(m.Text)
	if m.Binary != nil {
		data = m.Binary
	}
	err := s.sendMessage(ctx, m.Binary != nil, data)
	if why := reasonOf(err); why != nil && ctx.Err() == nil {
		return fmt.Errorf("%w: %w", s.fail(*why), err)
	}
	return err
}

func (s *Socket) sendMessage(ctx context.Context, binary bool, data []byte) error {
	var answer subscription.Changed
	sending, cancel := s.context(ctx, messageTime)
	defer cancel()
	err := s.event(sending, subscription.MethodMessage, func(number uint64) any {
		return &subscription.Message{Subscription: number, Socket: s.n, IsBinary: binary,
			Data: data}
	}, &answer)
	s.g.mu.Lock()
	s.g.sub.Changed(s.n, &answer)
	s.g.mu.Unlock()
	return err
}

const textUncertain = "the last message may not have arrived"

// reasonOf returns why a gateway closes a socket whose message has had this error, or nil.
func reasonOf(err error) *actor.CloseReason {
	e, failed := errors.AsType[*actor.Error](err)
	switch {
	case !failed || e.Outcome == actor.Ran:
		return nil
	case e.Outcome == actor.MayHaveRun && e.Code != actor.CodeDeadline:
		return nil // the test has moved the object
	case e.Outcome == actor.MayHaveRun:
		return &actor.CloseReason{Code: codeRestart, Text: textUncertain}
	case e.Retryable || e.Overloaded:
		return &actor.CloseReason{Code: codeLater, Text: "the object does not accept messages now"}
	}
	return &actor.CloseReason{Code: codeInternal, Text: e.Error()}
}

// fail closes the socket as its gateway would.
func (s *Socket) fail(why actor.CloseReason) error {
	s.g.mu.Lock()
	defer s.g.mu.Unlock()
	s.g.close(s, why)
	return fmt.Errorf("%w with code %d", ErrClosed, why.Code)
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
	s.g.close(s, actor.CloseReason{Code: code, Text: text})
	s.g.mu.Unlock()
	select {
	case <-s.told:
		return s.toldErr
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (s *Socket) signal() {
	select {
	case s.news <- struct{}{}:
	default:
	}
}
