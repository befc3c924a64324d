package nodetest

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"sync"
	"unicode/utf8"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/transport/gateway"
	"github.com/ringfence/ringfence/transport/subscription"
)

// Socket is a WebSocket of an object, as a browser sees it. Like a browser it always reads:
// messages wait for Receive, however many there are. Use it on one goroutine.
type Socket struct {
	to     *gateway.Socket
	opened chan struct{} // closed when to is set, or stays nil
	turn   chan struct{} // capacity 1; held while a message is on its way
	told   chan struct{} // closed when the object knows that the socket is closed
	news   chan struct{} // capacity 1; signals a new message or the close

	mu       sync.Mutex
	received []actor.Message
	closed   *actor.CloseReason
}

// ErrClosed is the error of a [Socket] that is closed.
var ErrClosed = errors.New("nodetest: the WebSocket is closed")

// The codes with which a web port closes a socket for its message; see RFC 6455.
const (
	codeNotUTF8  = 1007
	codeTooLarge = 1009
)

// Connect opens a WebSocket of an object, through a gateway outside of all nodes. So the socket
// stays open while nodes stop and die. r is the request that the object sees; it may be nil. All
// events of the socket come from the user of ctx (see [actor.WithCaller]), or else from r.Caller.
// If the object refuses, the error is that of [actor.Refuse]. Any goroutine may call Connect.
func (c *Cluster) Connect(ctx context.Context, class, key string,
	r *actor.SocketRequest) (*Socket, error) {
	id := actor.ID{Class: class, Key: key}
	if err := id.Validate(); err != nil {
		return nil, err
	}
	if r == nil {
		r = new(actor.SocketRequest)
	}
	if hosting.CallerOf(ctx) == nil && r.Caller != (actor.Principal{}) {
		ctx = actor.WithCaller(ctx, r.Caller)
	}
	s := &Socket{opened: make(chan struct{}), turn: make(chan struct{}, 1),
		told: make(chan struct{}), news: make(chan struct{}, 1)}
	defer close(s.opened)
	var err error
	s.to, err = c.gateway.Open(ctx, id, subscription.Open{Path: r.Path, Query: r.Query,
		Header: r.Header, Role: r.Caller.Role, Name: r.Caller.Name,
		URL: "http://localhost" + (&url.URL{Path: r.Path, RawQuery: r.Query}).RequestURI()},
		s.deliver)
	if own, ok := errors.AsType[*gateway.Refused](err); ok {
		err = actor.Refuse(own.Status, own.Text)
	}
	if err != nil {
		return nil, err
	}
	return s, nil
}

func (s *Socket) deliver(a *subscription.Action) {
	m := actor.Message{}
	switch a.Kind {
	case subscription.CloseSocket:
		s.end(actor.CloseReason{Code: int(a.Code), Text: string(a.Data)})
		return
	case subscription.SendBinary:
		m.Binary = append([]byte{}, a.Data...)
	default:
		m.Text = string(a.Data)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed == nil {
		s.received = append(s.received, m)
		s.signal()
	}
}

func (s *Socket) signal() {
	select {
	case s.news <- struct{}{}:
	default:
	}
}

// end closes the socket and tells its object. The first reason wins.
func (s *Socket) end(why actor.CloseReason) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed != nil {
		return
	}
	s.closed = &why
	s.signal()
	go func() {
		defer close(s.told)
		<-s.opened
		if s.to != nil {
			s.turn <- struct{}{} // after the last message
			defer func() { <-s.turn }()
			s.to.Closed(why.Code, why.Text)
		}
	}()
}

// Send sends a message to the object, and waits until it is handled. As in a browser, an error of
// the handler does not show. If the message costs the socket its life, the error is [ErrClosed]:
// it is too large, Authorize refuses it, or nobody knows whether it has arrived.
func (s *Socket) Send(ctx context.Context, m actor.Message) error {
	data := []byte(m.Text)
	if m.Binary != nil {
		data = m.Binary
	}
	select {
	case s.turn <- struct{}{}:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	done := make(chan error, 1)
	go func() {
		defer func() { <-s.turn }()
		done <- s.send(m.Binary != nil, data)
	}()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (s *Socket) send(binary bool, data []byte) error {
	why, closed := s.Closed()
	switch {
	case closed:
		return ErrClosed
	case len(data) > s.to.MessageLimit():
		why.Code = codeTooLarge
	case !binary && !utf8.Valid(data):
		why = actor.CloseReason{Code: codeNotUTF8, Text: "a text message is not UTF-8"}
	default:
		if why.Code, why.Text = s.to.Message(binary, data); why.Code == 0 {
			return nil
		}
	}
	s.end(why)
	return fmt.Errorf("%w with code %d %q", ErrClosed, why.Code, why.Text)
}

// Receive returns the next message from the object. It waits until there is one, or ctx ends. When
// the socket is closed and everything is received, it returns [ErrClosed].
func (s *Socket) Receive(ctx context.Context) (actor.Message, error) {
	for {
		s.mu.Lock()
		if len(s.received) > 0 {
			m := s.received[0]
			s.received = s.received[1:]
			s.mu.Unlock()
			return m, nil
		}
		closed := s.closed
		s.mu.Unlock()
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

// Closed returns why the socket is closed. ok is false while it is open.
func (s *Socket) Closed() (r actor.CloseReason, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed == nil {
		return r, false
	}
	return *s.closed, true
}

// Close closes the socket, and waits until the object's method Closed has ended. Code 1006 stands
// for a lost connection. If the socket is closed already, Close still waits for Closed.
func (s *Socket) Close(ctx context.Context, code int, text string) error {
	s.end(actor.CloseReason{Code: code, Text: text})
	select {
	case <-s.told:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
