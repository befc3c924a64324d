package handshake

import (
	"crypto/rand"
	"encoding/binary"
	"errors"
	"io"
	"strings"
	"sync"
)

var errCut = errors.New("the connection has ended without a close frame")

// ReadFrames reads from the connection of a WebSocket, and never returns io.EOF. Package websocket
// takes that error for the end of the current message, so it would deliver the first fragments of a
// message as a whole one.
func ReadFrames(conn io.Reader, b []byte) (int, error) {
	n, err := conn.Read(b)
	if errors.Is(err, io.EOF) {
		err = errCut
	}
	return n, err
}

// The first bytes of final frames: see section 5.2 of RFC 6455.
const (
	FrameText   = 0x81
	FrameBinary = 0x82
	FrameClose  = 0x88
)

// Writer stands between package websocket and its connection. It lets one side of a WebSocket close
// while the other still sends, which that package cannot. It drops all that follows a close frame
// of its own, such as the package's reply to the peer's.
type Writer struct {
	To    io.Writer
	Masks bool // it is a client's

	mu     sync.Mutex
	closed bool
}

func (w *Writer) Write(b []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.closed {
		return len(b), nil
	}
	return w.To.Write(b)
}

// smallFrame is the size up to which a payload is copied, to save a write.
const smallFrame = 4 << 10

// WriteFrame writes a whole frame. No message of package websocket may be in progress.
func (w *Writer) WriteFrame(first byte, payload []byte) error {
	b := make([]byte, 0, 14+min(len(payload), smallFrame))
	switch n := len(payload); {
	case n < 126:
		b = append(b, first, byte(n))
	case n < 1<<16:
		b = binary.BigEndian.AppendUint16(append(b, first, 126), uint16(n))
	default:
		b = binary.BigEndian.AppendUint64(append(b, first, 127), uint64(n))
	}
	if w.Masks {
		var key [4]byte
		rand.Read(key[:])
		b[1] |= 0x80
		b = append(b, key[:]...)
		for i, c := range payload {
			b = append(b, c^key[i%4])
		}
		payload = nil
	}
	n := min(len(payload), smallFrame)
	b, payload = append(b, payload[:n]...), payload[n:]

	w.mu.Lock()
	defer w.mu.Unlock()
	if w.closed {
		return nil
	}
	w.closed = first == FrameClose
	_, err := w.To.Write(b)
	if err == nil && len(payload) > 0 {
		_, err = w.To.Write(payload)
	}
	return err
}

// WriteClose writes a close frame. Like package websocket, it sends 1011 for a code that is not
// allowed, and truncates the reason.
func (w *Writer) WriteClose(code int, reason string) error {
	switch {
	case code == 1005:
		return w.WriteFrame(FrameClose, nil)
	case code < 1000, code == 1004, code == 1006, code > 1014 && code < 3000, code > 4999:
		code, reason = 1011, ""
	}
	reason = strings.ToValidUTF8(reason[:min(len(reason), 123)], "")
	return w.WriteFrame(FrameClose,
		append(binary.BigEndian.AppendUint16(nil, uint16(code)), reason...))
}
