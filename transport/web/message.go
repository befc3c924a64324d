package web

import (
	"bytes"
	"fmt"
	"io"
	"time"

	"github.com/coder/websocket"

	"github.com/ringfence/ringfence/transport"
)

// This file reads one message of a socket. Nobody knows its size before its last frame, so it is
// read in pieces that double, and room is reserved for each. A socket that stalls thus holds twice
// what it has sent at most.

const (
	// maxMessage is the limit of a Go class. Larger messages are for JavaScript: see uploads.
	maxMessage = transport.MaxMessage
	firstPiece = 512
	// signOfLife is how many bytes of a message count as a pong. A browser cannot answer a ping in
	// the middle of a frame, so a slow upload would otherwise look like a dead connection.
	signOfLife = 32 << 10
)

// Reasons to refuse a message that is not too large.
var (
	noMemory = websocket.CloseError{Code: websocket.StatusTryAgainLater,
		Reason: "cannot accept the message: the server has no memory for it; send it later"}
	slowUpload = websocket.CloseError{Code: websocket.StatusTryAgainLater,
		Reason: "cannot accept the message: it arrives too slowly; split it"}
)

// refusedMessage is the error of a message that the port does not read to its end.
type refusedMessage struct{ why websocket.CloseError }

func (e refusedMessage) Error() string { return e.why.Reason }

func refuseSize(limit int) error {
	return refusedMessage{websocket.CloseError{Code: websocket.StatusMessageTooBig,
		Reason: fmt.Sprintf("cannot accept the message: the limit is %d MiB; split it", limit>>20)}}
}

// reading is a message that is not whole yet.
type reading struct {
	size   int           // of its pieces, with the one that is being read
	ahead  int           // bytes that it has reserved of sockets.ahead
	took   time.Duration // for the last piece
	upload *upload       // nil up to maxMessage
}

// readMessage reads a message to its end. If it has an upload, the caller must release that.
func (s *socket) readMessage(r io.Reader) (m incoming, err error) {
	var g reading
	pieces := make([][]byte, 0, 4)
	for err == nil {
		n := min(max(g.size, firstPiece), piece)
		if err = s.reservePiece(&g, n); err == nil {
			pieces = append(pieces, nil)
			pieces[len(pieces)-1], err = s.readPiece(r, &g, n)
		}
	}
	s.port.ahead.free(g.ahead)
	if err != io.EOF {
		s.port.uploads.release(g.upload)
		return m, err
	}
	s.port.uploads.complete(g.upload)
	m.data, m.upload = pieces[0], g.upload
	if len(pieces) > 1 {
		m.data = bytes.Join(pieces, nil)
	}
	return m, nil
}

// reservePiece waits until n more bytes of a message may be read.
func (s *socket) reservePiece(g *reading, n int) error {
	if g.size >= s.limit {
		return refuseSize(s.limit)
	}
	s.deaf.Store(true)
	defer s.deaf.Store(false)
	defer s.heard.Store(true)
	if g.size += n; g.size <= maxMessage {
		g.ahead = s.in.awaitRoom(&s.port.ahead, g.ahead, n)
		return nil
	}
	if g.upload == nil {
		// A large message is not read ahead. It would hold memory that it cannot use, and that
		// other sockets wait for.
		s.in.drain()
		s.port.ahead.free(g.ahead)
		g.ahead, g.upload = 0, s.port.uploads.add(func() { go s.end(slowUpload) })
	}
	return s.port.uploads.grow(g.upload, g.size, g.took,
		func() bool { return s.port.backlog.isShut(s) })
}

// readPiece reads n bytes, or the rest of the message. The error is nil only if more bytes follow.
func (s *socket) readPiece(r io.Reader, g *reading, n int) (b []byte, err error) {
	if g.upload != nil { // pongs between its frames must not keep its memory forever
		defer time.AfterFunc(writeTime, g.upload.stop).Stop()
	}
	began := time.Now()
	for b = make([]byte, 0, n); err == nil && len(b) < n; {
		var got int
		got, err = r.Read(b[len(b):min(n, len(b)+signOfLife)])
		b = b[:len(b)+got]
		s.heard.Store(true)
	}
	if err == nil { // this finds the end of a message that fills its last piece
		_, err = r.Read(nil)
	}
	g.took = time.Since(began)
	return b, err
}
