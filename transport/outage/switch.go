package outage

import (
	"context"
	"errors"
	"net"
	"os"
	"sync"
	"time"
)

// Switch cuts one node off from all others and from its callers, like a firewall that drops every
// packet. It is for demonstrations and tests. The zero value is connected. All methods are safe for
// concurrent use.
type Switch struct {
	mu     sync.Mutex
	cut    bool
	change chan struct{} // closed at the next change; nil until state is called
	conns  map[*switchConn]struct{}
}

// switchConnectTime is the dial timeout, the same as that of a tcp.Link.
const switchConnectTime = 2 * time.Second

// Cut cuts the node off. Connections stay open, reads block, and written data is lost.
func (s *Switch) Cut() { s.set(true) }

// Heal reconnects the node. Data that arrived during the cut becomes readable, as if it had been
// retransmitted. A connection that lost written bytes is closed, because its stream has a gap.
func (s *Switch) Heal() {
	for _, c := range s.set(false) {
		_ = c.Close()
	}
}

// set changes the state and returns the connections that have lost bytes.
func (s *Switch) set(cut bool) (broken []*switchConn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.cut == cut {
		return nil
	}
	s.cut = cut
	if s.change != nil {
		close(s.change)
		s.change = nil
	}
	for c := range s.conns {
		if c.lost {
			broken = append(broken, c)
		}
	}
	return broken
}

// Open reports whether packets pass.
func (s *Switch) Open() bool {
	cut, _ := s.state()
	return !cut
}

// state returns whether the node is cut off, and a channel that is closed when that changes.
func (s *Switch) state() (cut bool, change <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.change == nil {
		s.change = make(chan struct{})
	}
	return s.cut, s.change
}

// Dial connects over TCP. While the node is cut off, it blocks as if its packets were dropped.
func (s *Switch) Dial(ctx context.Context, addr string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, switchConnectTime)
	defer cancel()
	for {
		cut, change := s.state()
		if !cut {
			break
		}
		select {
		case <-change:
		case <-ctx.Done():
			return nil, &net.OpError{Op: "dial", Net: "tcp", Err: ctx.Err()}
		}
	}
	var d net.Dialer
	nc, err := d.DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	return s.Conn(nc), nil
}

// Listener puts the connections that ln accepts behind the switch. The kernel accepts them even
// while the node is cut off; callers get no answer then.
func (s *Switch) Listener(ln net.Listener) net.Listener { return switchListener{ln, s} }

type switchListener struct {
	net.Listener
	s *Switch
}

func (l switchListener) Accept() (net.Conn, error) {
	nc, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return l.s.Conn(nc), nil
}

// Conn puts a connection behind the switch. Heal closes it if it has lost written bytes.
func (s *Switch) Conn(nc net.Conn) net.Conn {
	c := &switchConn{Conn: nc, s: s, closed: make(chan struct{}), moved: make(chan struct{})}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.conns == nil {
		s.conns = make(map[*switchConn]struct{})
	}
	s.conns[c] = struct{}{}
	return c
}

// switchConn is a connection behind a switch. One goroutine reads at a time, as everywhere in this
// module.
type switchConn struct {
	net.Conn
	s    *Switch
	lost bool // written bytes were lost; under s.mu

	held   []byte // read from Conn but not yet returned; only Read uses it
	heldAt error  // the error of the read that filled held

	mu       sync.Mutex
	deadline time.Time     // for reads
	moved    chan struct{} // closed when deadline changes
	closed   chan struct{}
	once     sync.Once
}

// Read returns data that arrived while the network was connected. It holds back what the kernel
// delivers during a cut until the cut is over.
func (c *switchConn) Read(b []byte) (int, error) {
	if len(c.held) == 0 && c.heldAt == nil {
		buf := b
		if len(buf) == 0 {
			return 0, nil
		}
		n, err := c.Conn.Read(buf)
		if cut, _ := c.s.state(); !cut || errors.Is(err, os.ErrDeadlineExceeded) ||
			errors.Is(err, net.ErrClosed) {
			return n, err
		}
		c.held, c.heldAt = append([]byte(nil), buf[:n]...), err
	}
	if err := c.await(); err != nil {
		return 0, err
	}
	n := copy(b, c.held)
	if c.held = c.held[n:]; len(c.held) > 0 {
		return n, nil
	}
	err := c.heldAt
	c.held, c.heldAt = nil, nil
	return n, err
}

// await waits until the cut is over, the connection is closed or the read deadline passes.
func (c *switchConn) await() error {
	for {
		cut, change := c.s.state()
		if !cut {
			return nil
		}
		c.mu.Lock()
		deadline, moved := c.deadline, c.moved
		c.mu.Unlock()
		var up <-chan time.Time
		var t *time.Timer
		if !deadline.IsZero() {
			t = time.NewTimer(time.Until(deadline))
			up = t.C
		}
		var err error
		select {
		case <-change:
		case <-moved:
		case <-c.closed:
			err = net.ErrClosed
		case <-up:
			err = os.ErrDeadlineExceeded
		}
		if t != nil {
			t.Stop()
		}
		if err != nil {
			return err
		}
	}
}

// Write silently drops data while the node is cut off, as a broken network does.
func (c *switchConn) Write(b []byte) (int, error) {
	select {
	case <-c.closed:
		return 0, net.ErrClosed
	default:
	}
	c.s.mu.Lock()
	cut := c.s.cut
	c.lost = c.lost || cut && len(b) > 0
	lost := c.lost
	c.s.mu.Unlock()
	if lost {
		// Keep dropping until Heal has closed the connection: no data may follow a gap.
		return len(b), nil
	}
	return c.Conn.Write(b)
}

func (c *switchConn) SetDeadline(t time.Time) error {
	c.move(t)
	return c.Conn.SetDeadline(t)
}

func (c *switchConn) SetReadDeadline(t time.Time) error {
	c.move(t)
	return c.Conn.SetReadDeadline(t)
}

func (c *switchConn) move(t time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.deadline = t
	close(c.moved)
	c.moved = make(chan struct{})
}

func (c *switchConn) Close() error {
	c.once.Do(func() {
		close(c.closed)
		c.s.mu.Lock()
		delete(c.s.conns, c)
		c.s.mu.Unlock()
	})
	return c.Conn.Close()
}
