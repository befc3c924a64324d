package web

import (
	"context"
	"errors"
	"sync/atomic"
	"time"
	"unicode/utf8"

	"github.com/coder/websocket"

	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/subscription"
)

const (
	maxMessage = 1 << 20 // bytes of a message from a browser
	// pingEvery keeps proxies from closing idle connections, and detects dead ones.
	pingEvery = 15 * time.Second
	pongTime  = 15 * time.Second
)

// events delivers a socket's events to its object; see gateway.Socket.
type events interface {
	Message(binary bool, data []byte) (code int, text string)
	Closed(code int, text string)
}

// socket is a WebSocket to a browser. One goroutine reads it. A writer goroutine runs only while
// messages are queued, so an idle socket has none.
type socket struct {
	outbox
	port *sockets
	conn atomic.Pointer[websocket.Conn] // nil until the object has accepted the socket
	to   events
	beat *time.Timer
	// beats is set if the peer is ringfence.js, which expects heartbeats.
	beats bool
	// steps is incremented before and after each message's event, so it is odd during the event.
	// The socket is not read then, so pongs go unnoticed.
	steps atomic.Uint64
	why   atomic.Pointer[websocket.CloseError] // this side's reason to close
}

// newSocket makes a socket whose messages wait until it is served.
func newSocket(p *sockets) *socket { return &socket{port: p, outbox: outbox{active: true}} }

// serve passes the browser's messages on until the socket ends.
func (s *socket) serve(conn *websocket.Conn, to events) {
	s.to, s.beats = to, conn.Subprotocol() == heartbeats
	s.conn.Store(conn)
	if early := s.why.Load(); early != nil { // end may have run before conn was stored
		s.end(*early)
	}
	go s.write()
	s.beat = time.AfterFunc(time.Hour, s.tend)
	s.beat.Reset(s.port.every)
	why := s.read(conn)
	if own := s.why.Load(); own != nil {
		why = *own
	}
	s.beat.Stop()
	s.port.backlog.shut(s)
	s.to.Closed(int(why.Code), why.Reason)
	_ = conn.CloseNow()
}

// read delivers messages until the socket ends, and returns the reason.
func (s *socket) read(conn *websocket.Conn) websocket.CloseError {
	for {
		kind, data, err := conn.Read(context.Background())
		if err != nil {
			return reasonOf(err)
		}
		if kind == websocket.MessageText && !utf8.Valid(data) {
			return s.end(websocket.CloseError{Code: websocket.StatusInvalidFramePayloadData,
				Reason: "a text message is not UTF-8"})
		}
		s.steps.Add(1)
		code, text := s.to.Message(kind == websocket.MessageBinary, data)
		s.steps.Add(1)
		if code != 0 {
			return s.end(websocket.CloseError{Code: websocket.StatusCode(code), Reason: text})
		}
	}
}

func reasonOf(err error) websocket.CloseError {
	if e, ok := errors.AsType[websocket.CloseError](err); ok {
		return e
	}
	if errors.Is(err, websocket.ErrMessageTooBig) {
		return websocket.CloseError{Code: websocket.StatusMessageTooBig}
	}
	return websocket.CloseError{Code: websocket.StatusAbnormalClosure}
}

// end closes the socket with a reason, and waits a few seconds for the browser to confirm. Queued
// messages are dropped. If end is called several times, the first reason wins.
func (s *socket) end(why websocket.CloseError) websocket.CloseError {
	s.why.CompareAndSwap(nil, &why)
	s.port.backlog.shut(s)
	if conn := s.conn.Load(); conn != nil {
		_ = conn.Close(why.Code, why.Reason) // fails if the connection is already dead
	}
	return why
}

// cut closes an unresponsive connection without the closing handshake.
func (s *socket) cut() {
	s.port.backlog.shut(s)
	_ = s.conn.Load().CloseNow()
}

// send queues an action of the object. It does not block.
func (s *socket) send(m *subscription.Action) {
	start, late := s.port.backlog.push(s, m)
	if start {
		go s.write()
	}
	for _, l := range late {
		go l.end(websocket.CloseError{Code: websocket.StatusTryAgainLater,
			Reason: "the messages were read too slowly"})
	}
}

// heartbeat tells ringfence.js that the connection is alive, because a page cannot see pings. A
// text message that begins with this byte is escaped with a second one, which ringfence.js removes.
const heartbeat = "\x00"

// write sends the waiting messages. backlog.push says when to start it, so that only one goroutine
// runs it.
func (s *socket) write() {
	conn := s.conn.Load()
	for m := s.port.backlog.next(s); m != nil; m = s.port.backlog.next(s) {
		kind, data := websocket.MessageText, m.Data
		switch {
		case m.Kind == transport.SocketClose:
			s.end(websocket.CloseError{Code: websocket.StatusCode(m.Code), Reason: string(data)})
			return
		case m.Kind == transport.SocketBinary:
			kind = websocket.MessageBinary
		case s.beats && len(data) > 0 && data[0] == heartbeat[0]:
			data = append([]byte(heartbeat), data...)
		}
		if conn.Write(context.Background(), kind, data) != nil {
			s.cut()
			return
		}
		s.port.backlog.sent(s)
	}
}

// tend pings an idle connection, and closes it if no pong arrives. While a message is being sent,
// the write timeout of steadyConn applies instead. During an event it sends only the heartbeat.
func (s *socket) tend() {
	steps := s.steps.Load()
	if !s.port.backlog.isActive(s) {
		conn := s.conn.Load()
		ctx, cancel := context.WithTimeout(context.Background(), pongTime)
		defer cancel()
		if s.beats && conn.Write(ctx, websocket.MessageText, []byte(heartbeat)) != nil ||
			steps%2 == 0 && conn.Ping(ctx) != nil && s.steps.Load() == steps {
			s.cut()
			return
		}
	}
	s.beat.Reset(s.port.every)
}
