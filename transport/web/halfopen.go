package web

import (
	"bytes"
	"net"
	"sync"
	"time"

	"github.com/coder/websocket"

	"github.com/ringfence/ringfence/transport/subscription"
	"github.com/ringfence/ringfence/transport/web/handshake"
)

// halfOpenTime is how long one side may go on sending after the other has closed.
const halfOpenTime = 5 * time.Second

// halfOpen is the library's connection for a socket of JavaScript. As in workerd, each side closes
// only its own direction: JavaScript gets what the client has sent before it saw the close, and a
// client that has closed gets the last messages. The library would drop both. So it only reads and
// writes control frames, and its reply to a close is held back.
type halfOpen struct {
	net.Conn
	frames handshake.Writer

	mu       sync.Mutex
	held     []byte        // the library's close frame
	released bool          // nothing is held any more
	done     chan struct{} // closed by release; nil until a frame is held
}

func newHalfOpen(w *wire) *halfOpen {
	return &halfOpen{Conn: w, frames: handshake.Writer{To: w}}
}

func (h *halfOpen) Write(b []byte) (int, error) {
	h.mu.Lock()
	holds := !h.released && h.held == nil && b[0] == handshake.FrameClose
	if holds {
		h.held, h.done = bytes.Clone(b), make(chan struct{})
	}
	h.mu.Unlock()

	switch {
	case holds:
		return len(b), nil
	case b[0] == handshake.FrameClose:
		return len(b), h.frames.WriteFrame(b[0], b[2:])
	}
	return h.frames.Write(b)
}

func (h *halfOpen) Close() error {
	if h.holding() != nil {
		return nil
	}
	return h.Conn.Close()
}

// holding returns the channel that release closes, or nil if no frame is held.
func (h *halfOpen) holding() <-chan struct{} {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.released {
		return nil
	}
	return h.done
}

// release leaves the close to the library. If that has tried it already, release sends its frame
// and closes the connection. h may be nil.
func (h *halfOpen) release() {
	if h == nil {
		return
	}
	h.mu.Lock()
	held := h.held
	h.held, h.released = nil, true
	h.mu.Unlock()
	if held == nil {
		return
	}

	defer close(h.done)
	closeConn := func() { _ = h.Conn.Close() } // it may be dead already
	defer time.AfterFunc(halfOpenTime, closeConn).Stop()
	_ = h.frames.WriteFrame(handshake.FrameClose, held[2:])
	closeConn()
}

// closeOwnSide is end for a close by the object. A socket of JavaScript is read until the browser's
// close arrives.
func (s *socket) closeOwnSide(why websocket.CloseError) {
	if s.half == nil {
		s.end(why)
		return
	}

	s.why.CompareAndSwap(nil, &why)
	s.port.backlog.shut(s)
	_ = s.wire.SetReadDeadline(time.Now().Add(halfOpenTime))
	first := s.why.Load()
	_ = s.half.frames.WriteClose(int(first.Code), first.Reason) // the reader notices a failure
	if s.half.holding() != nil {
		s.half.release()
	}
}

// listenOn is called when the reader has ended. If the browser has closed a socket of JavaScript,
// messages are sent to it until the result is called. Otherwise the result is nil.
func (s *socket) listenOn(why websocket.CloseError) (finish func()) {
	if s.half == nil {
		return nil
	}
	done := s.half.holding()
	if done == nil || why.Code == websocket.StatusAbnormalClosure || s.why.Load() != nil {
		s.half.release()
		return nil
	}

	late := time.AfterFunc(halfOpenTime, s.cut)
	return func() {
		defer late.Stop()
		s.send(&subscription.Action{Kind: subscription.CloseSocket, Code: uint16(why.Code),
			Data: []byte(why.Reason)})
		<-done
	}
}
