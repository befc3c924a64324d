package tcp

import (
	"context"
	"fmt"
	"net"
	"sync"
	"sync/atomic"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/transport"
)

// Relay is a connection to a node that has agreed to pass bytes on to one member.
type Relay struct {
	addr      string
	target    ring.NodeID
	conn      *Conn
	near, far net.Conn // of a pipe: the relayed connection has near, and conn is bridged to far

	leaving chan struct{}
	leave   func()
	failure atomic.Pointer[string] // why the node cannot reach the member
}

// OpenRelay asks the node at addr for a relay to the member hello.WantNode. It does not use
// opts.Handler. The member notices nothing until Dial. The caller must call Dial or Close.
func OpenRelay(ctx context.Context, addr string, hello transport.Hello,
	opts DialOptions) (*Relay, error) {
	r := &Relay{addr: addr, target: hello.WantNode, leaving: make(chan struct{})}
	r.leave = sync.OnceFunc(func() { close(r.leaving) })
	r.near, r.far = net.Pipe()
	hello.Purpose, hello.Boot, opts.Handler = transport.PurposeRelay, 0, (*relayed)(r)
	var err error
	if r.conn, err = Dial(ctx, addr, hello, opts); err != nil {
		return nil, err
	}
	return r, nil
}

// Node returns the relaying node.
func (r *Relay) Node() ring.NodeID { return r.conn.peer.Node }

// Leaving is closed when the relaying node is stopping, or finds the relay idle. The relayed
// connection should then be closed as soon as all is answered.
func (r *Relay) Leaving() <-chan struct{} { return r.leaving }

// Close ends the relay.
func (r *Relay) Close() {
	r.conn.Close()
	_ = r.far.Close() // the reader may be waiting for the pipe
}

// Dial is [Dial] over the relay, which ends with the connection, or if Dial fails. addr is the
// member's, for messages.
func (r *Relay) Dial(ctx context.Context, addr string, hello transport.Hello,
	opts DialOptions) (*Conn, error) {
	go r.conn.sendFrom(r.far)
	opts.Net = func(context.Context, string) (net.Conn, error) { return relayEnd{r.near, r}, nil }
	c, err := Dial(ctx, addr, hello, opts)
	if why := r.failure.Load(); err != nil && why != nil {
		err = fmt.Errorf("cannot reach node %s through %s: %s", r.target, r.addr, *why)
	}
	return c, err
}

// relayed is the Handler of a Relay's connection.
type relayed Relay

func (r *relayed) Frame(c *Conn, h transport.Header, body []byte) {
	switch h.Kind {
	case transport.KindChunk:
		if c.passChunk(r.far, body) != nil {
			c.Close()
		}
	case transport.KindGoAway:
		r.leave()
	case transport.KindError:
		var e transport.ErrorBody
		_ = transport.DecodeError(body, &e) // If the text cannot be read, it stays empty.
		r.failure.Store(&e.Message)
	}
}

func (r *relayed) Closed(*Conn, error) { _ = r.far.Close() }

// relayEnd is the network connection underneath a relayed Conn.
type relayEnd struct {
	net.Conn
	relay *Relay
}

func (e relayEnd) Close() error {
	err := e.Conn.Close()
	e.relay.Close()
	return err
}

func (e relayEnd) RemoteAddr() net.Addr { return e.relay.conn.RemoteAddr() }

// NetConn makes Conn.Acknowledged speak of the relaying node's machine, the only one that this side
// can observe. If that is silent, so is the member, and the client gives up early. If it is not,
// the member may be slow or dead, and counts as slow: a wrong guess then costs a second, while the
// opposite one would leave the outcome of calls unknown.
func (e relayEnd) NetConn() net.Conn { return e.relay.conn.nc }
