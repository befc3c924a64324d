package client

import (
	"context"
	"net"
	"sync/atomic"
	"time"
)

// checksPerKeepAlive is how often the monitor checks each connection within Options.KeepAlive.
const checksPerKeepAlive = 2

// A large call takes time to arrive, and the node answers nothing meanwhile, not even a ping behind
// it. So a node may be silent for as long as a slow network needs for the unanswered bytes. That
// count is capped at what the buffers can hold.
const (
	slowestBytesPerSecond = 1 << 20
	maxBytesUnderway      = 16 << 20
)

type keepaliveAction uint8

const (
	keepaliveNone   keepaliveAction = iota // no calls wait, data came, or it is too early to tell
	keepalivePing                          // ping the node
	keepaliveGiveUp                        // the node did not answer the ping: end the connection
)

// keepalive decides when to give up a silent connection on which calls wait. It counts checks, not
// time. After this process itself has been stopped for seconds, its socket may be full of answers;
// measured by time, every node would look dead.
type keepalive struct {
	received uint64
	waited   bool // calls waited at the last check
	checks   int  // checks in a row at which calls waited and no byte had come
	overdue  bool // even a slow network would have delivered the calls by now
}

// check is called at a fixed interval. received is the number of bytes received so far, waits tells
// whether calls wait for answers, and sent is the number of their bytes. acked reports whether the
// node's machine has acknowledged all of them. If so, the node is probably short of processor time
// and not dead, so it gets twice as long. Giving up early is costly: calls that may have run cannot
// simply be sent again.
func (s *keepalive) check(
	every time.Duration, received uint64, waits bool, sent int, acked func() bool,
) keepaliveAction {
	if !waits || !s.waited || received != s.received {
		*s = keepalive{received: received, waited: waits}
		return keepaliveNone
	}
	s.checks++
	patience := time.Duration(min(sent, maxBytesUnderway)) * time.Second / slowestBytesPerSecond
	s.overdue = s.checks > int(patience/every)
	most := 2*checksPerKeepAlive + int(patience/every)
	switch {
	case s.checks >= 2*most || s.checks >= most && !acked():
		return keepaliveGiveUp
	case s.checks == checksPerKeepAlive:
		return keepalivePing
	}
	return keepaliveNone
}

// countedConn counts the bytes that it receives. A large answer on a slow network shows that the
// node is alive long before the whole frame is here.
type countedConn struct {
	net.Conn
	heard *atomic.Uint64
}

func (c countedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.heard.Add(uint64(n))
	return n, err
}

// WritesTo implements tcp.WriteThrough.
func (c countedConn) WritesTo() net.Conn { return c.Conn }

// countingDialer returns the client's dial function, with connections that add what they receive to
// heard.
func (c *Client) countingDialer(
	heard *atomic.Uint64,
) func(ctx context.Context, addr string) (net.Conn, error) {
	connect := c.opts.Net
	if connect == nil {
		connect = func(ctx context.Context, addr string) (net.Conn, error) {
			var d net.Dialer
			return d.DialContext(ctx, "tcp", addr)
		}
	}
	return func(ctx context.Context, addr string) (net.Conn, error) {
		nc, err := connect(ctx, addr)
		if err != nil {
			return nil, err
		}
		return countedConn{nc, heard}, nil
	}
}
