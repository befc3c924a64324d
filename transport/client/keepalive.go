package client

import (
	"cmp"
	"context"
	"net"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/hedge"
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

// endSilent ends a link that has fallen silent, and the idle links that enter the cluster at the
// same node. That node may be what has died. Otherwise the client would find each of them silent in
// turn, and lose a call on each. A wrong guess costs only a dial. Busy links are left to their own
// keepalives, because their calls may still be answered.
func (l *link) endSilent() {
	l.client.health.wentSilent(l.node, time.Now())

	for _, other := range l.client.liveLinks() {
		if other == l || other.firstHop() != l.firstHop() {
			continue
		}

		other.mu.Lock()
		idle := other.state == linkOpen && len(other.pending)+len(other.backlog) == 0
		other.mu.Unlock()
		if idle {
			other.retire(errIdle)
		}
	}

	l.end(errSilent, time.Time{}) // last, because it makes its calls look for another link
}

// firstHop returns the node at the other end of the link's network connection.
func (l *link) firstHop() ring.NodeID { return cmp.Or(ring.NodeID(l.relay.Load()), l.node) }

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
		connect = hedge.Dial
	}
	return func(ctx context.Context, addr string) (net.Conn, error) {
		nc, err := connect(ctx, addr)
		if err != nil {
			return nil, err
		}
		return countedConn{nc, heard}, nil
	}
}
