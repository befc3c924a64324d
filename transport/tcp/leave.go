package tcp

import (
	"context"
	"fmt"
	"time"

	"github.com/ringfence/ringfence/transport"
)

// flushTime is how long a server waits for unsent frames when it must close connections.
const flushTime = 200 * time.Millisecond

// GoAway tells the peer, once, to start nothing new on this connection. What the peer has already
// sent is still answered, and then the peer should close. GoAway does not wait. Its frame is queued
// even if the buffer is full.
func (c *Conn) GoAway() { c.goAway(0) }

// Retire is GoAway for a node that keeps running, so the peer connects again at once.
func (c *Conn) Retire() { c.goAway(transport.FlagIdle) }

func (c *Conn) goAway(flags uint16) {
	h := transport.Header{Kind: transport.KindGoAway, Flags: flags}
	if c.epoch != nil {
		h.Epoch = c.epoch()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.told || c.ended() != nil {
		return
	}
	c.told = true
	_ = c.gather(h, nil, false) // only a frame with a body can fail
	c.wakeWriter()              // even while the reader is busy
}

// CloseAfterFlush ends the connection without losing frames that wait to be sent. From now on it
// accepts nothing more in either direction. When everything is written, it tells the peer that no
// more will come. The connection ends when the peer has closed its side too, or after timeout.
// CloseAfterFlush does not wait; see Done. An immediate Close could destroy data that the peer has
// not read yet, because the kernel answers data for a closed socket with a reset.
func (c *Conn) CloseAfterFlush(timeout time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ended() != nil {
		return
	}
	c.closing.Store(true)
	c.cutoff = time.AfterFunc(timeout, c.Close)
	c.wakeWriter()
}

// flushed reports whether CloseAfterFlush was called and everything is written.
func (c *Conn) flushed() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.closing.Load() && len(c.buf) == 0 && !c.writing
}

// hangUp ends the sending direction. If the connection cannot do that, it closes the connection.
func (c *Conn) hangUp() {
	half, ok := c.nc.(interface{ CloseWrite() error })
	if !ok || half.CloseWrite() != nil {
		c.Close()
	}
}

// ofCaller reports whether a connection belongs to a caller, whom a clean stop owes an answer.
// Gateways are callers too: without an answer to a Subscribe, they assume that messages are lost.
// A relay carries the calls of a caller to another node.
func ofCaller(p transport.Purpose) bool {
	return p == transport.PurposeCalls || p == transport.PurposeSockets ||
		p == transport.PurposeRelay
}

// GoAway begins a clean stop. It tells all present and future connections of callers to start
// nothing new. Connections for Raft and bulk data continue. GoAway does not wait. The server
// continues to read, and its handler decides what to answer.
func (s *Server) GoAway() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.leaving = true
	for c := range s.callers {
		c.GoAway()
	}
}

// Quiesce calls GoAway and waits until no connection of a caller is open. Peers close theirs when
// everything that they sent is answered. When ctx ends, Quiesce flushes and closes the remaining
// connections, which takes only a moment, and returns an error with their number.
//
// From the start of Quiesce, the server refuses new connections of callers in the handshake, before
// the peer can send a call. Otherwise callers that come and go could keep it waiting until ctx
// ends, and the last ones would lose their answers.
func (s *Server) Quiesce(ctx context.Context) error {
	s.mu.Lock()
	if s.quiet == nil {
		s.quiet = make(chan struct{})
	}
	quiet := s.quiet
	s.checkQuiet()
	s.mu.Unlock()
	s.GoAway()
	select {
	case <-quiet:
		return nil
	case <-ctx.Done():
	}
	left := s.openCallers()
	for _, c := range left {
		c.CloseAfterFlush(flushTime)
	}
	for _, c := range left {
		<-c.Done()
	}
	if len(left) == 0 {
		return nil
	}
	return fmt.Errorf("tcp: %d connections were not closed by their peers: %w", len(left),
		context.Cause(ctx))
}

// openCallers returns the open connections of callers.
func (s *Server) openCallers() (list []*Conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.callers {
		list = append(list, c)
	}
	return list
}

// arrive admits a connection of a caller, before its handshake is answered. After that answer the
// peer may send calls, and they must be answered. enter or depart must follow.
func (s *Server) arrive() (ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.quiet == nil {
		s.arriving++
	}
	return s.quiet == nil
}

// enter adds a connection of a caller that arrive has admitted. If the server is leaving, the peer
// is told so first.
func (s *Server) enter(c *Conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.arriving--
	s.callers[c] = struct{}{}
	if id := c.peer.Boot; id != 0 && c.peer.Node == 0 && c.purpose == transport.PurposeCalls {
		if other := s.clients[id]; other == nil || other.number < c.number {
			s.clients[id] = c
		}
	}
	if s.leaving {
		c.GoAway()
	}
}

// depart removes a connection that arrive has admitted. c is nil if its handshake failed.
func (s *Server) depart(c *Conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c == nil {
		s.arriving--
	} else if s.clients[c.peer.Boot] == c {
		delete(s.clients, c.peer.Boot)
	}
	delete(s.callers, c)
	s.checkQuiet()
}

// checkQuiet wakes Quiesce when no connection of a caller is left. The caller must hold the lock.
func (s *Server) checkQuiet() {
	if s.quiet == nil || len(s.callers)+s.arriving > 0 {
		return
	}
	select {
	case <-s.quiet:
	default:
		close(s.quiet)
	}
}
