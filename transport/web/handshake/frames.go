package handshake

import (
	"errors"
	"io"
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
