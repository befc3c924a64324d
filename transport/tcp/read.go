package tcp

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/ringfence/ringfence/transport"
)

// reading is the state of the current reader goroutine.
type reading struct {
	br    *bufio.Reader
	timed bool   // a deadline for reads is set
	reuse []byte // memory for the next body, if bodies are valid only during Frame
	slab  []byte // memory for small bodies, if bodies belong to the handler
	next  int    // length of the next body
	lent  bool   // the next body is valid only during Frame
	taken int    // frames handled since the last flush
}

// Small bodies share a slab of memory. Most calls are small, and a separate allocation would be
// their largest cost. A body that is kept also keeps its whole slab. So a slab is not much larger
// than what a call takes anyway.
const (
	slabSize  = 2 << 10
	slabShare = 256
)

// flushEvery is how many frames the reader handles before it flushes, even if more are waiting.
const flushEvery = 64

// yieldBit is set in Conn.turn while the reader is in Handler.Frame. The other bits are the number
// of the turn.
const yieldBit = 1

// Yield lets another goroutine continue to read while Handler.Frame runs. A handler that blocks or
// runs long must call it. The present reader ends when Frame returns. Any goroutine may call Yield,
// any number of times. If no Frame is running, it does nothing.
func (c *Conn) Yield() {
	if s := c.turn.Load(); s&yieldBit != 0 && c.turn.CompareAndSwap(s, s&^yieldBit+2) {
		go c.read(s&^yieldBit + 2)
	}
}

// read reads until the connection ends or Yield passes the turn to another goroutine.
func (c *Conn) read(turn uint64) {
	returned := false
	defer func() {
		if !returned { // Frame called runtime.Goexit
			c.Yield()
		}
	}()
	err, mine := c.readFrames(turn)
	returned = true
	if mine {
		if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			err = c.reason(err)
		}
		c.close(err)
		close(c.readOver)
	}
}

func (c *Conn) readFrames(turn uint64) (err error, mine bool) {
	limit := func(k transport.Kind) int { return transport.BodyLimit(c.purpose, k) }
	for {
		c.awaitResume()
		if err := c.awaitFrame(); err != nil {
			return err, true
		}
		h, body, err := c.readFrame(limit)
		if err != nil {
			return err, true
		}
		body = c.keep(body)
		switch h.Kind {
		case transport.KindResponse, transport.KindError:
			if c.answered(h, body) {
				continue
			}
		}
		if c.closing.Load() {
			continue
		}
		c.begin()
		c.turn.Store(turn | yieldBit)
		c.handler.Frame(c, h, body)
		if !c.turn.CompareAndSwap(turn|yieldBit, turn) {
			return nil, false
		}
	}
}

// PauseReading reads no further frame until resume is called, which slows the peer down. One pause
// must end before the next begins.
func (c *Conn) PauseReading() (resume func()) {
	resumed := make(chan struct{})
	c.paused.Store(&resumed)
	return func() {
		c.paused.Store(nil)
		close(resumed)
	}
}

func (c *Conn) awaitResume() {
	if resumed := c.paused.Load(); resumed != nil {
		c.flushBatch() // the pause ends only when frames are written
		select {
		case <-*resumed:
		case <-c.closed:
		}
	}
}

// readFrame reads a frame. Before a large body that has not arrived yet, it waits for a share of
// the server's budget.
func (c *Conn) readFrame(limit func(transport.Kind) int) (transport.Header, []byte, error) {
	if c.large != nil && !c.whole() {
		b, err := c.br.Peek(transport.HeaderSize)
		if err != nil {
			return transport.ReadFrame(c.br, limit, nil) // returns the error
		}
		if size := transport.FrameSize(b); size > c.br.Size() &&
			size <= transport.MaxSocketsBody+transport.HeaderSize { // else ReadFrame refuses it
			return c.readLarge(size, limit)
		}
	}
	return transport.ReadPacedFrame(c.br, limit, c.memory(), c.extendRead)
}

// readLarge reads a frame within the server's budget. If others keep that full, it skips the
// frame's payload before the peer's write times out, so that only this call fails.
func (c *Conn) readLarge(size int, limit func(transport.Kind) int) (transport.Header, []byte, error) {
	patience := 2 * c.times.frame // a connection that holds a share and stalls is cut off earlier
	payload, maySkip := transport.FindPayload(c.br)
	if maySkip {
		patience = c.times.write / 2
	}

	giveBack, err := c.large.reserve(size, patience)
	c.extendRead() // the wait must not count against the peer
	switch {
	case err == nil:
		defer giveBack()
	case !maySkip:
		return transport.Header{}, nil, err
	case size > budgetPiece:
		return transport.SkipPayload(c.br, limit, payload, c.extendRead)
	}
	return transport.ReadPacedFrame(c.br, limit, c.memory(), c.extendRead)
}

// extendRead gives the peer time for the next piece of a frame. With one limit for the whole frame,
// a large one would end every connection on a slow network.
func (c *Conn) extendRead() {
	c.timed = true
	_ = c.nc.SetReadDeadline(time.Now().Add(c.times.frame))
}

// memory returns memory for the next body. If it is too small, ReadFrame allocates more.
func (c *Conn) memory() []byte {
	switch {
	case c.lent:
		return c.reuse
	case c.next > slabShare:
		return nil
	case cap(c.slab)-len(c.slab) < c.next:
		c.slab = make([]byte, 0, slabSize)
	}
	return c.slab[len(c.slab):]
}

// keep records how much memory the body has used.
func (c *Conn) keep(body []byte) []byte {
	switch {
	case c.lent:
		if cap(body) <= keepBuffer {
			c.reuse = body[:0]
		}
	case c.next <= slabShare:
		c.slab = c.slab[:len(c.slab)+len(body)]
	}
	return body[:len(body):len(body)]
}

// begin records that the reader is handling frames. Frames sent from now on wait for flushBatch.
func (c *Conn) begin() {
	switch c.taken++; c.taken {
	case 1:
		c.mu.Lock()
		c.batch = true
		c.mu.Unlock()
	case flushEvery:
		c.taken = 1
		c.flush()
	}
}

// flushBatch sends the frames collected while others were handled.
func (c *Conn) flushBatch() {
	if c.taken == 0 {
		return
	}
	c.taken = 0
	c.mu.Lock()
	c.batch = false
	c.mu.Unlock()
	c.flush()
}

// awaitFrame waits until a frame begins, up to the idle time, and then sets the time limit for the
// rest of it. Each frame that is not completely in the buffer gets its own limit, because on a busy
// connection the buffer may never be empty.
func (c *Conn) awaitFrame() error {
	if c.whole() {
		return nil
	}
	c.flushBatch()
	if c.br.Buffered() == 0 {
		if err := c.awaitByte(); err != nil || c.whole() {
			return err
		}
	}
	c.timed = true
	return c.nc.SetReadDeadline(time.Now().Add(c.times.frame))
}

// whole reports whether the next frame is completely in the buffer, and records what memory
// its body needs. Without a complete header the length is unknown, and counts as large.
func (c *Conn) whole() bool {
	c.next = slabShare + 1
	c.lent = c.purpose != transport.PurposeCalls
	n := c.br.Buffered()
	if n < transport.HeaderSize {
		return false
	}
	b, _ := c.br.Peek(transport.HeaderSize)
	size := transport.FrameSize(b)
	c.next = size - transport.HeaderSize
	c.lent = c.lent || transport.FrameKind(b) == transport.KindReplyPart
	return n >= size
}

// awaitByte waits for the first byte of a frame. After the idle timeout, it asks the peer to close
// the connection. Closing it from this side could lose a call that the peer is just sending.
func (c *Conn) awaitByte() error {
	if c.times.idle > 0 {
		c.timed = true
		_ = c.nc.SetReadDeadline(time.Now().Add(c.times.idle))
	} else if c.timed {
		c.timed = false
		_ = c.nc.SetReadDeadline(time.Time{})
	}
	_, err := c.br.Peek(1)
	if !errors.Is(err, os.ErrDeadlineExceeded) {
		return err
	}
	c.Retire()
	_ = c.nc.SetReadDeadline(time.Now().Add(goTime))
	if _, err = c.br.Peek(1); errors.Is(err, os.ErrDeadlineExceeded) {
		return fmt.Errorf("%w of %v", ErrIdle, c.times.idle)
	}
	return err
}

// goTime is how long an idle peer has to close the connection or to send something.
const goTime = 5 * time.Second
