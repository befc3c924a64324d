package gateway

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/client/inner"
	"github.com/ringfence/ringfence/transport/subscription"
	"github.com/ringfence/ringfence/transport/tcp"
)

const (
	// beatTime is the interval of a gateway's heartbeats to each node. After 3 s without one, a
	// node tells its objects that the gateway's sockets are closed.
	beatTime = 500 * time.Millisecond
	// silentTime is how long a node may send nothing, although it is pinged after each beatTime. It
	// must be shorter than the 3 s for which the next owner waits for an object's gateways.
	silentTime = 2 * time.Second
)

// line is the connection to one node. All subscriptions there share it.
type line struct {
	gateway *Gateway
	node    ring.NodeID
	ready   chan struct{} // closed when conn or err is set
	conn    *tcp.Conn
	err     error
	heard   chan struct{} // capacity 1; signals a frame from the node
	silent  atomic.Bool   // the node has sent nothing for silentTime
	users   atomic.Int64  // objects whose subscription is on this line: see enter
	leaving atomic.Bool   // the node is stopping
}

// connect returns the line to a node, and dials if there is none. If ctx ends first, the dial
// continues for the next caller.
func (g *Gateway) connect(ctx context.Context, node ring.NodeID) (*line, error) {
	g.mu.Lock()
	l := g.lines[node]
	if l == nil {
		l = &line{gateway: g, node: node, ready: make(chan struct{}), heard: make(chan struct{}, 1)}
		g.lines[node] = l
		go l.dial()
	}
	g.mu.Unlock()
	select {
	case <-l.ready:
		return l, l.err
	case <-ctx.Done():
		return nil, errSlow
	}
}

var (
	errSlow    = errors.New("a node does not answer")
	errLeaving = errors.New("a node is stopping")
)

// enter adds a user, unless the node is stopping. release must follow.
//
// A stopping node waits until the gateway closes the line. The gateway does so when each
// subscription there has got its End. If the line ended earlier, the gateway could not tell the
// stop from the death of an owner, and would resume sockets that have lost nothing.
func (l *line) enter() bool {
	l.users.Add(1)
	if l.leaving.Load() {
		l.release()
		return false
	}
	return true
}

func (l *line) release() {
	if l.users.Add(-1) == 0 && l.leaving.Load() {
		l.conn.Close()
	}
}

func (l *line) dial() {
	l.conn, l.err = inner.Of(l.gateway.client).DialSockets(context.Background(), l.node, l)
	if l.err != nil {
		l.gateway.drop(l)
	}
	close(l.ready)
	if l.err == nil {
		go l.watch()
		l.beat()
	}
}

func (g *Gateway) drop(l *line) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.lines[l.node] == l {
		delete(g.lines, l.node)
	}
}

func (l *line) beat() {
	tick := time.NewTicker(beatTime)
	defer tick.Stop()
	for {
		// If the send buffer is full, the frames in it serve as the heartbeat.
		l.conn.TrySend(transport.Header{Kind: transport.KindSeen},
			func(b []byte) []byte { return transport.AppendSeen(b, new(subscription.Seen)) })
		select {
		case <-tick.C:
		case <-l.conn.Done():
			return
		}
	}
}

// watch closes the line when the node falls silent. Any frame is a sign of life: during a burst,
// the answer to a ping waits behind the parts, or finds no room.
func (l *line) watch() {
	late, tick := time.NewTimer(silentTime), time.NewTicker(beatTime)
	defer late.Stop()
	defer tick.Stop()
	for {
		select {
		case <-l.heard:
			late.Reset(silentTime)
		case <-tick.C:
			go l.ping()
		case <-late.C:
			l.silent.Store(true)
			l.conn.Close()
			return
		case <-l.conn.Done():
			return
		}
	}
}

func (l *line) ping() {
	ctx, cancel := context.WithTimeout(context.Background(), silentTime)
	defer cancel()
	_, _ = l.conn.Roundtrip(ctx, transport.Request{Name: "ping"}) // any answer will do
	if ctx.Err() == nil {
		l.hear()
	}
}

func (l *line) hear() {
	select {
	case l.heard <- struct{}{}:
	default:
	}
}

// Frame implements tcp.Handler.
func (l *line) Frame(c *tcp.Conn, h transport.Header, body []byte) {
	l.hear()
	if h.Kind == transport.KindGoAway {
		l.leaving.Store(true)
		if l.users.Load() == 0 {
			c.Close()
		}
		return
	}
	l.gateway.mu.Lock()
	o := l.gateway.numbers[h.ID]
	l.gateway.mu.Unlock()
	var err error
	switch h.Kind {
	case transport.KindPart:
		var p subscription.Part
		if err = transport.DecodePart(body, &p); err != nil {
			break
		}
		if o != nil {
			o.part(l, &p)
		} else if p.Number == 0 { // the last socket was closed before this answer came
			c.TrySend(transport.Header{Kind: transport.KindSeen, ID: h.ID},
				func(b []byte) []byte {
					return transport.AppendSeen(b, &subscription.Seen{Over: true, Stream: p.Stream})
				})
		}
	case transport.KindEnd:
		var e subscription.End
		if err = transport.DecodeEnd(body, &e); err == nil && o != nil {
			o.end(l, &e)
		}
	}
	if err != nil {
		c.Close() // parts must not be missed
	}
}

// Closed implements tcp.Handler.
func (l *line) Closed(*tcp.Conn, error) {
	g := l.gateway
	g.drop(l)
	g.mu.Lock()
	var all []*object
	for _, o := range g.objects {
		all = append(all, o)
	}
	g.mu.Unlock()
	for _, o := range all {
		o.broken(l)
	}
}
