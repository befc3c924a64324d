package web

import (
	"context"
	"net"
	"sync/atomic"
	"time"

	"github.com/coder/websocket"

	"github.com/ringfence/ringfence/transport/web/handshake"
)

// This file has a socket's pings, pongs and heartbeats. They go through the socket's writer. The
// library gives a control frame 5 s and then closes the connection, which would cut off a browser
// that reads a burst over a slow link.

const (
	// pingEvery keeps proxies from closing idle connections, and detects dead ones.
	pingEvery = 15 * time.Second
	pongTime  = 15 * time.Second
	// maxLag bounds the time that a browser gets to read what buffers on the way have taken.
	maxLag = time.Minute
)

// heartbeat tells ringfence.js that the connection is alive, because a page cannot see pings. A
// text message that begins with this byte is escaped with a second one, which ringfence.js removes.
const heartbeat = "\x00"

// The first bytes of final frames: see section 5.2 of RFC 6455.
const (
	framePing = 0x89
	framePong = 0x8a
)

// lastPing is the payload of the ping before a close: see endAfterReading.
const lastPing = "end"

// pulse tracks whether a socket's browser is alive.
type pulse struct {
	beat  *time.Timer
	beats bool        // the peer is ringfence.js, which expects heartbeats
	heard atomic.Bool // a pong or a message has come since the last tend
	deaf  atomic.Bool // the socket is not being read, so pongs go unnoticed
	due   time.Time   // when a pong must have come, or zero; only tend uses it
	// ending is the timer of endAfterReading.
	ending atomic.Pointer[time.Timer]
}

// sendFrame sends a frame with up to 125 bytes after the message that is being written.
func (s *socket) sendFrame(first byte, payload string) {
	if s.port.backlog.pushFrame(s, append([]byte{first, byte(len(payload))}, payload...)) {
		go s.write()
	}
}

// pinged reports whether the library may answer a ping by itself.
func (s *socket) pinged(_ context.Context, payload []byte) bool {
	if s.wire.lag() == 0 && !s.port.backlog.isActive(s) {
		return true
	}
	s.sendFrame(framePong, string(payload))
	return false
}

func (s *socket) ponged(_ context.Context, payload []byte) {
	s.heard.Store(true)
	if t := s.ending.Load(); t != nil && string(payload) == lastPing {
		t.Reset(0)
	}
}

// tend pings an idle connection, and closes it if no pong arrives. While a message is being sent,
// the write timeout applies instead.
func (s *socket) tend() {
	if s.port.backlog.isShut(s) {
		return
	}
	active := s.port.backlog.isActive(s)
	if deaf := s.deaf.Load(); s.heard.Swap(false) || deaf || active {
		s.due = time.Time{}
	}
	if !s.due.IsZero() && !time.Now().Before(s.due) {
		s.cut()
		return
	}
	if !active && s.beats {
		s.sendFrame(handshake.FrameText, heartbeat)
	}
	if !active && s.due.IsZero() {
		s.due = time.Now().Add(pongTime + s.wire.lag())
		s.sendFrame(framePing, "")
	}
	s.beat.Reset(s.port.every)
}

// endAfterReading is end for a browser that may still be reading earlier messages. It waits for the
// answer to a ping first. Otherwise the connection would be closed after a few seconds, and could
// take the last messages with it.
func (s *socket) endAfterReading(why websocket.CloseError) {
	lag := s.wire.lag()
	if lag == 0 || s.half != nil && s.half.holding() != nil { // no pong follows a close
		s.closeOwnSide(why)
	} else if s.why.CompareAndSwap(nil, &why) {
		s.ending.Store(time.AfterFunc(pongTime+lag, func() { s.closeOwnSide(why) }))
		s.sendFrame(framePing, lastPing)
	}
}

// wire is the connection of a WebSocket. Its writes time out if the peer stops reading.
type wire struct {
	net.Conn
	// readBy is when a peer at the slowest allowed rate has read all, in Unix nanoseconds.
	readBy atomic.Int64
}

func (w *wire) Read(b []byte) (int, error) { return handshake.ReadFrames(w.Conn, b) }

func (w *wire) Write(b []byte) (int, error) {
	n, err := writeSteadily(w.Conn, b, writeTime)
	now := time.Now().UnixNano()
	takes := int64(n) * int64(writeTime/piece)
	w.readBy.Store(min(max(now, w.readBy.Load())+takes, now+int64(maxLag)))
	return n, err
}

// lag returns for how many whole seconds the peer may still be reading the bytes sent.
func (w *wire) lag() time.Duration {
	return max(0, time.Until(time.Unix(0, w.readBy.Load()))).Truncate(time.Second)
}
