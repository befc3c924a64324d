package web

import (
	"context"
	"errors"
	"os"
	"sync/atomic"
	"time"
	"unicode/utf8"

	"github.com/coder/websocket"

	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/subscription"
	"github.com/ringfence/ringfence/transport/web/handshake"
)

// closeTime bounds the closing handshake. The library first skips the rest of a frame without any
// limit, so a browser that stalls there would keep its socket forever.
const closeTime = 10 * time.Second

// events delivers a socket's events to its object; see gateway.Socket.
type events interface {
	Message(binary bool, data []byte) (code int, text string)
	Closed(code int, text string)
}

// socket is a WebSocket to a browser. One goroutine reads it. Two more run only while messages
// wait, one for each direction, so an idle socket has neither.
type socket struct {
	outbox
	pulse
	in    inbox
	limit int // bytes of a message from the browser
	port  *sockets
	conn  atomic.Pointer[websocket.Conn] // nil until the object has accepted the socket
	wire  wire                           // what conn writes to
	half  *halfOpen                      // between the two; nil unless the far end is JavaScript
	to    events
	why   atomic.Pointer[websocket.CloseError] // this side's reason to close
}

// newSocket makes a socket whose messages wait until it is served.
func newSocket(p *sockets) *socket {
	s := &socket{port: p, limit: maxMessage, outbox: outbox{active: true}}
	s.in.moved.L = &s.in.mu
	return s
}

// serve passes the browser's messages on until the socket ends.
func (s *socket) serve(conn *websocket.Conn, to events) {
	s.to, s.beats = to, conn.Subprotocol() == heartbeats
	s.port.meter.SocketOpened()
	s.conn.Store(conn)
	if early := s.why.Load(); early != nil { // end may have run before conn was stored
		s.end(*early)
	}
	go s.write()
	s.beat = time.AfterFunc(time.Hour, s.tend)
	s.beat.Reset(s.port.every)
	err := s.read(conn)
	s.deaf.Store(true)
	why := reasonOf(err)
	refused, isRefused := errors.AsType[refusedMessage](err)
	if isRefused { // at once, because the browser is still sending
		s.end(refused.why)
	}
	finish := s.listenOn(why)
	s.in.drain() // messages that came before the end are handled before it
	if why == notText {
		s.end(why)
	}
	if own := s.why.Load(); own != nil {
		why = *own
	}
	if isRefused && why == refused.why && why.Code == websocket.StatusMessageTooBig {
		why.Reason = "" // by this, JavaScript tells the port's refusal from a browser's close
	}
	if finish == nil {
		s.port.backlog.shut(s)
	}
	s.beat.Stop()
	if t := s.ending.Load(); t != nil {
		t.Stop()
	}
	s.port.meter.SocketClosed(int(why.Code))
	s.to.Closed(int(why.Code), why.Reason)
	if finish != nil {
		finish()
	}
	_ = conn.CloseNow()
}

// Reasons of the port to close a socket.
var (
	notText = websocket.CloseError{Code: websocket.StatusInvalidFramePayloadData,
		Reason: "a text message is not UTF-8"}
	tooSlow = websocket.CloseError{Code: websocket.StatusTryAgainLater,
		Reason: "the messages were read too slowly"}
)

// read queues messages until the socket ends, and returns the reason. The library handles pings
// and the browser's close only while it is read, so read does not wait for events.
func (s *socket) read(conn *websocket.Conn) error {
	for {
		kind, r, err := conn.Reader(context.Background())
		if err != nil {
			return err
		}
		m, err := s.readMessage(r)
		if err != nil {
			return err
		}
		m.binary = kind == websocket.MessageBinary
		if !m.binary && !utf8.Valid(m.data) {
			s.port.uploads.release(m.upload)
			return notText
		}
		s.port.meter.MessageReceived()
		if to, ok := s.to.(handshake.Answerer); ok && !m.binary && to.Answer(m.data) {
			continue // a request is too short to have an upload
		}
		if s.in.push(&s.port.ahead, m) {
			go s.deliver()
		}
	}
}

// deliver runs the events of the queued messages, one after the other. inbox.push says when to
// start it.
func (s *socket) deliver() {
	for more := true; more; more = s.in.pop(&s.port.ahead) {
		// After a message that may be lost, no later one runs: the object must not see a gap.
		m := s.in.first()
		if !s.in.broken {
			if code, text := s.to.Message(m.binary, m.data); code != 0 {
				s.in.broken = true
				why := websocket.CloseError{Code: websocket.StatusCode(code), Reason: text}
				s.why.CompareAndSwap(nil, &why)
				go s.end(why) // it needs the reader, which may wait for room
			}
		}
		s.port.uploads.release(m.upload)
	}
}

func reasonOf(err error) websocket.CloseError {
	if e, ok := errors.AsType[websocket.CloseError](err); ok {
		return e
	}
	return websocket.CloseError{Code: websocket.StatusAbnormalClosure}
}

// end closes the socket with a reason, and waits a few seconds for the browser to confirm. Queued
// messages are dropped. If end is called several times, the first reason wins.
func (s *socket) end(why websocket.CloseError) {
	s.why.CompareAndSwap(nil, &why)
	s.port.backlog.shut(s)
	if conn, first := s.conn.Load(), s.why.Load(); conn != nil {
		s.half.release()
		_ = s.wire.SetReadDeadline(time.Now().Add(closeTime))
		_ = conn.Close(first.Code, first.Reason) // fails if the connection is already dead
	}
}

// cut closes an unresponsive connection without the closing handshake.
func (s *socket) cut() {
	s.port.backlog.shut(s)
	s.half.release()
	_ = s.conn.Load().CloseNow()
}

// send queues an action of the object. It does not block.
func (s *socket) send(m *subscription.Action) {
	start, late := s.port.backlog.push(s, m)
	if start {
		go s.write()
	}
	for _, l := range late {
		go l.end(tooSlow)
	}
}

// write sends the waiting messages. backlog.push says when to start it, so that only one goroutine
// runs it.
func (s *socket) write() {
	for m := s.port.backlog.next(s); m != nil; m = s.port.backlog.next(s) {
		err := s.writeOne(m)
		if errors.Is(err, os.ErrDeadlineExceeded) {
			s.why.CompareAndSwap(nil, &tooSlow)
		}
		if err != nil {
			s.cut()
			return
		}
		if m.Kind != rawFrames {
			s.port.backlog.sent(s)
		}
	}
}

func (s *socket) writeOne(m *subscription.Action) error {
	kind, first, data := websocket.MessageText, byte(handshake.FrameText), m.Data
	switch {
	case m.Kind == rawFrames && s.half != nil:
		_, err := s.half.frames.Write(data)
		return err
	case m.Kind == rawFrames:
		_, err := s.wire.Write(data)
		return err
	case m.Kind == transport.SocketClose:
		s.endAfterReading(websocket.CloseError{Code: websocket.StatusCode(m.Code),
			Reason: string(data)})
		return nil
	case m.Kind == transport.SocketBinary:
		kind, first = websocket.MessageBinary, handshake.FrameBinary
	case s.beats && len(data) > 0 && data[0] == heartbeat[0]:
		data = append([]byte(heartbeat), data...)
	}
	s.port.meter.MessageSent()
	if s.half != nil {
		return s.half.frames.WriteFrame(first, data)
	}
	return s.conn.Load().Write(context.Background(), kind, data)
}
