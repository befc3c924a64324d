package frontend

import (
	"context"
	"fmt"
	"sync"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host"
	"github.com/ringfence/ringfence/node/access"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/subscription"
	"github.com/ringfence/ringfence/transport/tcp"
)

// Sockets is the part of Host that gateways talk to.
type Sockets interface {
	Subscribe(ring.ShardID, uint64, *subscription.Subscribe, host.Line) bool
	Seen(ring.ShardID, actor.ID, uint64, *subscription.Seen)
	Heard(gateway uint64)
}

// gatewayMax bounds the parts that wait for one subscription, and the queue of a gateway without
// its parts. A gateway that falls further behind is disconnected. It subscribes again, and then
// gets what it has missed.
//
// The parts of different subscriptions do not add up. Their owners keep them anyway, and would
// repeat them all at once on the next connection, which would end in the same way.
const gatewayMax = 256 << 20

// entrySize is the approximate memory size of a queued frame without its actions.
const entrySize = 256

// gateway is the connection of a process that holds WebSockets.
type gateway struct {
	f *Frontend
	c *tcp.Conn

	process uint64 // 0 until it has subscribed; for the reading goroutine

	mu      sync.Mutex
	lines   map[uint64]*line // by subscription, until its end is sent
	queue   []queued
	entries int            // frames that are not written yet
	bytes   map[uint64]int // size of their actions, by subscription
	sending bool
}

// line is one subscription on the connection. It implements host.Line.
type line struct {
	g     *gateway
	shard ring.ShardID
	id    actor.ID
}

type queued struct {
	subscription.Frame
	from *line
	size int
}

// Closed implements tcp.Handler. The gateway connects again, or becomes silent.
func (g *gateway) Closed(*tcp.Conn, error) {}

// Frame implements tcp.Handler.
func (g *gateway) Frame(c *tcp.Conn, h transport.Header, body []byte) {
	g.f.cfg.Members.Heard(h.Epoch)
	if who, takes := c.Peer().Principal, access.Frames[h.Kind]; !takes.Allows(who.Role) {
		c.Refuse(h.ID, forbidden(who, takes))
		return
	}
	var err error
	switch h.Kind {
	case transport.KindSubscribe:
		var m subscription.Subscribe
		if err = transport.DecodeSubscribe(body, &m); err == nil {
			g.subscribe(h.ID, &m)
		}
	case transport.KindSeen:
		var m subscription.Seen
		if err = transport.DecodeSeen(body, &m); err == nil {
			g.seen(h.ID, &m)
		}
	case transport.KindGoAway, transport.KindError:
	default:
		err = fmt.Errorf("frames of kind %d are not known here: this node runs version %s", h.Kind,
			g.f.cfg.Version)
	}
	if err != nil {
		c.Refuse(h.ID, err.Error())
	}
}

func (g *gateway) subscribe(number uint64, m *subscription.Subscribe) {
	g.process = m.Gateway
	l := &line{g: g, id: actor.ID{Class: m.Class, Key: m.Key}}
	refuse := func(reason transport.EndReason, text string) {
		end := &subscription.End{Reason: reason, Text: text}
		l.Send(subscription.Frame{To: number, End: end})
	}
	if err := l.id.Validate(); err != nil {
		refuse(transport.EndRefused, err.Error())
		return
	}
	r := g.f.cfg.Owners.Ring()
	if r == nil {
		refuse(transport.EndMoved, "the cluster is forming")
		return
	}
	l.shard = r.ShardOf(m.Class, m.Key)
	g.mu.Lock()
	g.lines[number] = l
	g.mu.Unlock()
	if !g.f.cfg.Host.Subscribe(l.shard, number, m, l) {
		refuse(transport.EndMoved, "this node does not own the object")
	}
}

func (g *gateway) seen(number uint64, m *subscription.Seen) {
	if g.process != 0 {
		g.f.cfg.Host.Heard(g.process)
	}
	g.mu.Lock()
	l := g.lines[number]
	if m.Over {
		delete(g.lines, number)
	}
	g.mu.Unlock()
	if l == nil { // its subscription here has ended, or it was on an earlier connection
		l = new(line)
	}
	g.f.cfg.Host.Seen(l.shard, l.id, number, m)
}

// Send implements host.Line. It is called with the shard's lock held, so another goroutine does the
// sending.
func (l *line) Send(f subscription.Frame) {
	q := queued{Frame: f, from: l}
	if f.Part != nil {
		for i := range f.Part.Actions {
			q.size += subscription.Size(&f.Part.Actions[i])
		}
	}
	g := l.g
	g.mu.Lock()
	if f.End != nil && g.lines[f.To] == l {
		delete(g.lines, f.To)
	}
	g.queue = append(g.queue, q)
	g.count(&q, 1)
	full, first := max(g.bytes[f.To], g.entries*entrySize) > gatewayMax, !g.sending
	g.sending = true
	g.mu.Unlock()
	if full {
		g.c.Close()
	}
	if first {
		g.f.background(g.send)
	}
}

// count adds a frame to the backlog, or removes it if sign is -1. The caller holds the lock.
func (g *gateway) count(q *queued, sign int) {
	if g.bytes == nil {
		g.bytes = map[uint64]int{}
	}
	g.entries += sign
	if g.bytes[q.To] += sign * q.size; g.bytes[q.To] == 0 {
		delete(g.bytes, q.To)
	}
}

// send sends the waiting parts until there are none or the connection has ended.
func (g *gateway) send() {
	for {
		g.mu.Lock()
		list := g.queue
		g.queue = nil
		if g.sending = len(list) > 0; !g.sending {
			g.mu.Unlock()
			return
		}
		g.mu.Unlock()
		for i := range list {
			g.write(&list[i])
			g.mu.Lock()
			g.count(&list[i], -1)
			g.mu.Unlock()
			list[i] = queued{} // its part may be freed
		}
	}
}

func (g *gateway) write(q *queued) {
	h := transport.Header{Kind: transport.KindPart, ID: q.To}
	encode := func(b []byte) []byte { return transport.AppendPart(b, q.Part) }
	if q.End != nil {
		end := *q.End
		if end.Node == 0 && end.Reason == transport.EndMoved {
			end.Node = g.f.nextOwner(q.from.shard)
		}
		h.Kind = transport.KindEnd
		encode = func(b []byte) []byte { return transport.AppendEnd(b, &end) }
	}
	if err := g.c.Send(context.Background(), h, encode); err != nil && g.c.Err() == nil {
		g.f.log.Warn("connection closed: cannot send WebSocket messages to a gateway",
			"to", g.c.RemoteAddr().String(), "error", err)
		g.c.Close()
	}
}

// nextOwner returns the node that owns a shard after this one, or 0 if that is not known.
func (f *Frontend) nextOwner(s ring.ShardID) ring.NodeID {
	if next := ring.NodeID(f.next[s].Load()); next != 0 {
		return next
	}
	if h := f.ownerHint(s); h.Node != f.cfg.Node {
		return h.Node
	}
	return 0
}
