package js

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/coder/websocket"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

const (
	serverWriteTime = time.Minute     // for one message
	serverFlushTime = 5 * time.Second // for the queue of an instance that has ended

	// parcelSize is about the memory that a queued message needs besides its data.
	parcelSize = 256
)

// parcel has the messages that one step has sent to a server, and perhaps the close after them.
//
// A parcel leaves only when the object's earlier writes are durable and its lease is valid.
// Otherwise the server could hear of a write that is lost, or from two owners at once. If a parcel
// cannot leave, the socket ends: the server must see no message after a missing one.
type parcel struct {
	step     *step
	messages []*message
	answered int // the size of those that answerAhead has taken out
	close    *websocket.CloseError
	gate     chan error // has capacity 1, and gets the verdict of step.leave
}

var errServerBacklog = engine.Throw("RangeError", "cannot send a WebSocket message: %d MiB are "+
	"waiting for the server; send more slowly", maxQueued>>20)

func (s *step) sendToServer(a engine.Args) (any, error) {
	c, m := s.findClientSocket(a.Int(0)), messageOf(a.Any(1))
	if err := m.check(); err != nil || c == nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	size := len(m.data) + parcelSize
	switch {
	case c.closing: // the close event follows
		return nil, nil
	case c.queued+size > maxQueued:
		return nil, errServerBacklog
	case c.queued+size <= messageCost: // ordinary messages are never refused
		c.unsent.Add(size)
	default:
		if err := c.unsent.Take(size); err != nil {
			return nil, err
		}
	}
	b := c.openParcel(s)
	b.messages, c.queued = append(b.messages, m), c.queued+size
	return nil, nil
}

func (s *step) closeServer(a engine.Args) (any, error) {
	c := s.findClientSocket(a.Int(0))
	if c == nil {
		return nil, nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.closing {
		c.closing = true
		c.openParcel(s).close = &websocket.CloseError{Code: websocket.StatusCode(a.Int(1)),
			Reason: a.Text(2)}
	}
	return nil, nil
}

// closeIdleSockets closes the accepted sockets of an object that is about to be dropped, and reports
// whether it had any. Without a close event, it could not reconnect to a quiet server.
func (in *instance) closeIdleSockets() (found bool) {
	for _, v := range in.iso.inlets.Range {
		if l := v.(*inlet); l.in == in && l.used.Load() && l.socket != nil {
			idle := websocket.CloseError{Code: websocket.StatusGoingAway, Reason: "idle"}
			found = l.socket.closeAfterQueue(idle) || found
		}
	}
	return found
}

func (c *clientSocket) closeAfterQueue(frame websocket.CloseError) (wasOpen bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closing {
		return false
	}
	c.closing = true
	b := &parcel{gate: make(chan error, 1), close: &frame}
	b.gate <- nil // it reveals no write
	c.queueParcel(b)
	return true
}

// openParcel returns the parcel of a step. Call it with the lock held.
func (c *clientSocket) openParcel(s *step) *parcel {
	if n := len(c.queue); n > 0 && c.queue[n-1].step == s {
		return c.queue[n-1]
	}
	b := &parcel{step: s, gate: make(chan error, 1)}
	s.leave(func(err error) {
		if err == nil {
			c.answerAhead(b)
		}
		b.gate <- err
	})
	c.queueParcel(b)
	return b
}

// answerAhead gets the automatic responses for a parcel that has passed the gate. The writer may
// still wait for a busy object to take an earlier message.
func (c *clientSocket) answerAhead(b *parcel) {
	conn, ok := c.conn.(*endConn)
	if !ok {
		return
	}

	b.messages = slices.DeleteFunc(b.messages, func(m *message) bool {
		answered := answerAt(conn.end, m)
		if answered {
			b.answered += len(m.data) + parcelSize
		}
		return answered
	})
}

// queueParcel also wakes the writer. Call it with the lock held.
func (c *clientSocket) queueParcel(b *parcel) {
	c.queue = append(c.queue, b)
	select {
	case c.news <- struct{}{}:
	default:
	}
}

// peekParcel returns the oldest parcel, or nil.
func (c *clientSocket) peekParcel() *parcel {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.queue) == 0 {
		return nil
	}
	return c.queue[0]
}

// runWriter sends the queue, and then closes the connection. ctx ends if the connection breaks.
func (c *clientSocket) runWriter(ctx context.Context) {
	defer close(c.written)
	defer context.AfterFunc(c.inlet.life, func() { time.AfterFunc(serverFlushTime, c.stopWriter) })()
	frame, err := c.writeParcels(ctx)
	c.mu.Lock()
	c.queue, c.closing = nil, true
	c.mu.Unlock()
	c.unsent.Close()
	if err != nil || frame.Code == codeLost {
		_ = c.conn.CloseNow() // it may be closed already
		return
	}
	if c.frames != nil && c.inlet.life.Err() == nil {
		c.closeAndListen(ctx, frame)
		return
	}
	c.ending = cmp.Or[error](c.conn.Close(frame.Code, frame.Reason), frame)
}

// closeAndListen sends the close, and lets the reader go on until the server's. The library's Close
// would discard the messages in between, such as the reply to the last request.
func (c *clientSocket) closeAndListen(ctx context.Context, frame websocket.CloseError) {
	ctx, cancel := context.WithTimeout(ctx, closeTime)
	defer cancel()
	context.AfterFunc(ctx, func() { _ = c.conn.CloseNow() }) // also ends a write that hangs
	if c.frames.WriteClose(int(frame.Code), frame.Reason) == nil {
		<-ctx.Done()
	}
}

// writeParcels returns the frame with which the socket closes.
func (c *clientSocket) writeParcels(ctx context.Context) (none websocket.CloseError, _ error) {
	for ctx.Err() == nil {
		ended := c.inlet.life.Err() != nil
		switch b := c.peekParcel(); {
		case b != nil:
			if err := c.awaitGate(ctx, b); err != nil {
				return c.explainEnd(), ctx.Err()
			}
			if err := c.writeParcel(ctx, b); err != nil {
				return none, err
			}
			if b.close != nil {
				return *b.close, nil
			}
		case ended:
			return c.explainEnd(), nil
		default:
			select {
			case <-c.news:
			case <-c.inlet.life.Done():
			case <-ctx.Done():
			}
		}
	}
	return none, ctx.Err()
}

// awaitGate waits until the oldest parcel may leave. If its event has ended before the gate opened,
// the object's task asks again. Otherwise one caller's deadline would close a socket that all use.
func (c *clientSocket) awaitGate(ctx context.Context, b *parcel) error {
	in := c.inlet.in
	select {
	case err := <-b.gate:
		if err == nil || in.object == nil {
			return err
		}
	case <-ctx.Done():
		return ctx.Err()
	}
	retry, _ := in.handler("socketRetry", c.inlet.number)
	in.mu.Lock()
	in.wake(in.loop.Post(nil, retry))
	select {
	case err := <-b.gate:
		return err
	case <-in.life.Done():
		return context.Cause(in.life)
	case <-ctx.Done():
		return ctx.Err()
	}
}

// retryServer puts the oldest parcel behind the gate of this step: see awaitGate.
func (s *step) retryServer(a engine.Args) (any, error) {
	if c := s.findClientSocket(a.Int(0)); c != nil {
		if b := c.peekParcel(); b != nil {
			s.leave(func(err error) { b.gate <- err })
		}
	}
	return nil, nil
}

// writeParcel sends the oldest parcel, and takes it out of the queue.
func (c *clientSocket) writeParcel(ctx context.Context, b *parcel) error {
	size := b.answered
	for _, m := range b.messages {
		kind := websocket.MessageText
		if m.binary {
			kind = websocket.MessageBinary
		}
		ctx, cancel := context.WithTimeout(ctx, serverWriteTime)
		err := c.conn.Write(ctx, kind, m.data)
		cancel()
		if err != nil {
			return err
		}
		size += len(m.data) + parcelSize
	}
	c.unsent.Release(size)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.queue[0] = nil
	c.queue, c.queued = c.queue[1:], c.queued-size
	return nil
}
