package js

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"time"

	"github.com/coder/websocket"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/budget"
)

const (
	maxServerMessage = 32 << 20

	// An event pauses after messages of pauseCost bytes. Each counts as messageCost at least.
	pauseCost   = 256 << 10
	messageCost = pauseCost / 32
)

// readServer settles its operation with the socket's next frame.
func (s *step) readServer(a engine.Args) (any, error) {
	op, err := s.begin(a)
	if err != nil {
		return nil, err
	}
	c := s.findClientSocket(a.Int(1))
	if c == nil {
		op.complete(closeFrameOf(nil), nil)
		return nil, nil
	}
	c.inlet.use()
	op.setLineage(endless)
	if o := s.in.object; o != nil { // a message keeps the object in memory, as a call does
		o.lastEvent = time.Now()
	}
	handled := int(c.handed.Swap(0))
	c.received.Release(handled)
	if c.unpaused += max(handled, messageCost); c.unpaused < pauseCost {
		c.requestFrame(op)
		return nil, nil
	}
	// An event keeps the turn while it has callbacks. Without a pause, a fast server would starve
	// the object's other events, and its writes and messages would never leave.
	c.unpaused = 0
	s.leave(func(error) { c.requestFrame(op) })
	return nil, nil
}

func (c *clientSocket) requestFrame(op operation) {
	c.mu.Lock()
	drained := c.drained
	if !drained {
		c.reads <- op
	}
	c.mu.Unlock()
	if drained {
		op.complete(closeFrameOf(nil), nil)
	}
}

// runReader stays at most one message ahead of JavaScript, so TCP slows a fast server down.
func (c *clientSocket) runReader() {
	defer c.endReader()
	for {
		frame, charge, err := c.readMessage()
		if err != nil {
			c.received.Close()
			frame = closeFrameOf(c.endConnection(err))
		}
		select {
		case op := <-c.reads:
			c.handed.Store(int64(charge))
			op.complete(frame, nil)
			if err != nil {
				return
			}
		case <-c.inlet.life.Done():
			return
		}
	}
}

func (c *clientSocket) endReader() {
	c.inlet.close()
	c.received.Close()
	c.mu.Lock()
	c.drained = true
	c.mu.Unlock()
	if len(c.reads) > 0 {
		(<-c.reads).complete(closeFrameOf(nil), nil)
	}
}

// readMessage charges each piece of a message before it reads that piece.
func (c *clientSocket) readMessage() (frame any, charge int, err error) {
	kind, r, err := c.conn.Reader(context.Background()) // the writer closes the connection
	if err != nil {
		return nil, 0, err
	}
	var pieces [][]byte
	for size := 512; err == nil; size = min(4*size, budget.Small) {
		if charge += size; charge <= messageCost { // ordinary messages never wait
			c.received.Add(size)
		} else if err := c.received.Wait(c.inlet.life, size); err != nil {
			return nil, 0, err
		}
		piece := make([]byte, 0, size)
		for n := 0; err == nil && len(piece) < size; piece = piece[:len(piece)+n] {
			n, err = r.Read(piece[len(piece):size])
		}
		pieces = append(pieces, piece)
	}
	if err != io.EOF {
		return nil, 0, err
	}
	data := bytes.Join(append(pieces, nil), nil) // the extra piece keeps an empty result non-nil
	if kind == websocket.MessageText {
		return strings.ToValidUTF8(string(data), "\ufffd"), charge, nil
	}
	return data, charge, nil
}

// endConnection closes the connection after a failed read, and returns the cause of its end.
func (c *clientSocket) endConnection(err error) error {
	switch {
	case c.inlet.life.Err() != nil: // the writer sends the last messages, and then closes
		return err
	case errors.Is(err, budget.ErrFull):
		const reason = "the node has no memory for the message"
		_ = c.conn.Close(codeLater, reason) // it closes the connection in any case
		err = websocket.CloseError{Code: codeLater, Reason: reason}
	case errors.Is(err, websocket.ErrMessageTooBig):
		err = websocket.CloseError{Code: websocket.StatusMessageTooBig,
			Reason: "the message is too large"}
	}
	if frame, ok := errors.AsType[websocket.CloseError](err); ok && c.frames == nil {
		c.closeAfterQueue(frame) // the far end takes what was sent before its close was seen
		select {
		case <-c.written:
		case <-time.After(closeTime):
		}
	}
	_ = c.conn.CloseNow() // it may be closed already
	c.stopWriter()
	<-c.written
	if errors.Is(err, net.ErrClosed) { // the writer may have read the server's close
		return c.ending
	}
	return err
}

func closeFrameOf(err error) []any {
	if e, ok := errors.AsType[websocket.CloseError](err); ok {
		return []any{int(e.Code), e.Reason}
	}
	return []any{codeLost, ""}
}
