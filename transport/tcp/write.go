package tcp

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"time"

	"github.com/ringfence/ringfence/transport"
)

// Two kinds of goroutines write to the socket. The connection's writer wakes when frames are
// buffered. The sender of the last frame of a group writes the whole group itself, with one
// non-blocking system call (flush). That sender is the reader, after it has handled all frames that
// have arrived, or a caller of TrySendNow. Conn.writing ensures that only one goroutine writes at a
// time. The writer sends whatever flush could not.

// writeEnough is how many bytes justify a system call of their own.
const writeEnough = 16 << 10

// Send appends a frame to the send buffer. It waits for room until ctx ends. encode appends the
// body, and nil means an empty body. It is called under the connection's lock, so it must not block
// or use the connection. After an error the frame is certainly not sent.
func (c *Conn) Send(ctx context.Context, h transport.Header, encode func([]byte) []byte) error {
	return c.sendBelow(ctx, sendBuffer, h, encode)
}

// SendSparing is Send for one of many large frames. It waits until the buffer is nearly empty, so
// that other frames neither find it full nor wait long on a slow network.
func (c *Conn) SendSparing(ctx context.Context, h transport.Header,
	encode func([]byte) []byte) error {
	return c.sendBelow(ctx, writePiece, h, encode)
}

func (c *Conn) sendBelow(ctx context.Context, limit int, h transport.Header,
	encode func([]byte) []byte) error {
	for {
		room, err := c.put(h, encode, limit, false)
		if !errors.Is(err, errFull) {
			return err
		}
		select {
		case <-room:
		case <-c.closed:
			return c.Err()
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// TrySend is Send without waiting. It returns false if there is no room or the connection has
// ended.
func (c *Conn) TrySend(h transport.Header, encode func([]byte) []byte) bool {
	// A pipe has no system call to share, so waking the writer would only delay the call.
	if c.purpose == transport.PurposeCalls && IsPipe(c.nc) {
		return c.TrySendNow(h, encode)
	}
	_, err := c.put(h, encode, sendBuffer, false)
	return err == nil
}

// TrySendNow is TrySend for a caller that has nothing else to send and waits for the answer. It
// writes the frame to the socket before it returns, if the socket accepts it.
func (c *Conn) TrySendNow(h transport.Header, encode func([]byte) []byte) bool {
	if c.direct == nil {
		return c.TrySend(h, encode)
	}
	if _, err := c.put(h, encode, sendBuffer, true); err != nil {
		return false
	}
	c.flush()
	return true
}

// put appends a frame to the buffer if that has fewer than limit bytes. flushed says that the
// caller will call flush.
func (c *Conn) put(h transport.Header, encode func([]byte) []byte, limit int,
	flushed bool) (room <-chan struct{}, err error) {
	if c.epoch != nil {
		h.Epoch = c.epoch()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.ended(); err != nil {
		return nil, err
	}
	if c.full() || len(c.buf) >= limit {
		if c.room == nil {
			c.room = make(chan struct{})
		}
		return c.room, errFull
	}
	return nil, c.gather(h, encode, flushed)
}

// gather appends a frame to the buffer. The caller must hold the lock.
func (c *Conn) gather(h transport.Header, encode func([]byte) []byte, flushed bool) error {
	start := len(c.buf)
	if start >= growingBuffer && cap(c.buf) <= keepBuffer {
		c.buf = moveToLarge(c.buf)
	}
	b := transport.AppendHeader(c.buf, h)
	if encode != nil {
		b = encode(b)
	}
	if n := len(b) - start - transport.HeaderSize; n > transport.BodyLimit(c.purpose, h.Kind) {
		c.buf = b[:start]
		return fmt.Errorf("tcp: a body of %d bytes; at most %d are allowed", n,
			transport.BodyLimit(c.purpose, h.Kind))
	}
	transport.FinishFrame(b[start:])
	c.buf = b
	switch {
	case c.writing, flushed: // wrote checks for more frames
	case !c.batch && start == 0,
		c.batch && start < writeEnough && len(b) >= writeEnough: // enough for a write of its own
		c.wakeWriter()
	}
	return nil
}

func (c *Conn) wakeWriter() {
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

// write writes collected frames until the connection ends.
func (c *Conn) write() {
	for {
		select {
		case <-c.wake:
		case <-c.closed:
			return
		}
		if c.littleWaits() {
			// Let other goroutines that are about to send something run first. Then one system call
			// writes all of it. If there are none, this does not wait.
			runtime.Gosched()
		}
		b := c.takeRest()
		if b == nil {
			b = c.swap()
		}
		if b != nil {
			if err := c.writeAll(b); err != nil {
				c.close(fmt.Errorf("tcp: writing: %w", err))
				return
			}
			c.wrote()
		}
		if c.flushed() {
			c.hangUp()
			return
		}
	}
}

// littleWaits reports whether it is worth waiting for more frames before the next system call.
func (c *Conn) littleWaits() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.buf) < writeEnough && c.rest == nil
}

// swap returns the buffered frames for writing. It swaps buf and free, so senders never append to
// the buffer that is being written. It returns nil if there is nothing to write or another
// goroutine is writing.
func (c *Conn) swap() []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.writing || len(c.buf) == 0 {
		return nil
	}
	b := c.buf
	c.buf, c.free, c.writing = c.free[:0], b, true
	if c.room != nil {
		close(c.room)
		c.room = nil
	}
	return b
}

// takeRest returns what flush could not write.
func (c *Conn) takeRest() []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	b := c.rest
	c.rest = nil
	return b
}

// wrote is called when the taken frames are written.
func (c *Conn) wrote() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.writing = false
	if cap(c.free) > keepBuffer {
		releaseLarge(c.free)
		c.free = nil
	}
	if len(c.buf) > 0 && !c.batch || c.closing.Load() {
		c.wakeWriter()
	}
}

// writeAll writes b in pieces. It calls Write even if b is empty: see DirectWriter.
func (c *Conn) writeAll(b []byte) error {
	if w, ok := c.direct.(*socketWriter); ok {
		if b = w.WriteNow(b); b == nil {
			return nil
		}
	}
	for {
		piece := b[:min(len(b), writePiece)]
		_ = c.nc.SetWriteDeadline(time.Now().Add(c.times.write))
		if _, err := c.nc.Write(piece); err != nil {
			return c.reason(err)
		}
		if b = b[len(piece):]; len(b) == 0 {
			return nil
		}
	}
}

// flush writes collected frames as far as the socket accepts them without blocking. The writer does
// the rest.
func (c *Conn) flush() {
	if c.direct == nil {
		c.wakeIfGathered()
		return
	}
	b := c.swap()
	if b == nil {
		return
	}
	rest := c.direct.WriteNow(b)
	if rest == nil {
		c.wrote()
		return
	}
	c.mu.Lock()
	c.rest = rest
	c.mu.Unlock()
	c.wakeWriter() // the writer also gets any error
}

func (c *Conn) wakeIfGathered() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.buf) > 0 {
		c.wakeWriter()
	}
}
