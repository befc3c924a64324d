package gateway

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/client"
	"github.com/ringfence/ringfence/transport/subscription"
)

// Gateway holds the subscriptions of a process. It is safe for concurrent use. It stops when its
// client is closed.
type Gateway struct {
	client  *client.Client
	process uint64

	mu      sync.Mutex
	lines   map[ring.NodeID]*line
	objects map[actor.ID]*object
	numbers map[uint64]*object // by subscription number
}

// New returns a gateway without sockets.
func New(c *client.Client) *Gateway {
	return &Gateway{client: c, process: rand.Uint64(), lines: map[ring.NodeID]*line{},
		objects: map[actor.ID]*object{}, numbers: map[uint64]*object{}}
}

// add adds a socket to an object's subscription.
func (g *Gateway) add(id actor.ID, deliver func(*subscription.Action), gapless bool) *Socket {
	g.mu.Lock()
	defer g.mu.Unlock()
	o := g.objects[id]
	if o == nil {
		number := rand.Uint64()
		o = &object{gateway: g, id: id, sockets: map[uint64]*Socket{}, news: make(chan struct{}),
			sub:   subscription.NewGateway(id.Class, id.Key, g.process, number),
			slots: make(chan struct{}, maxAtOnce)}
		g.objects[id], g.numbers[number] = o, o
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	s := &Socket{object: o, number: o.sub.Add(), deliver: deliver, turn: make(chan struct{}, 1),
		gapless: gapless}
	o.sockets[s.number] = s
	return s
}

// forget drops a socket that was not accepted, or that the object knows is closed. After the last
// socket, it also ends the subscription.
func (g *Gateway) forget(s *Socket) {
	o := s.object
	g.mu.Lock()
	defer g.mu.Unlock()
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.sockets[s.number] == s {
		delete(o.sockets, s.number)
		o.sub.Forget(s.number)
	}
	if o.over || !o.sub.Empty() {
		return
	}
	delete(g.objects, o.id)
	delete(g.numbers, o.sub.Number())
	o.over = true
	o.releaseLine()
	o.tell()
	if o.node != 0 {
		go g.leave(o.node, o.sub.Number(), o.sub.Over())
	}
}

// leaveTime bounds leave. It is the time after which a node gives up a silent gateway.
const leaveTime = 3 * time.Second

// leave tells a node that it is no longer responsible for the sockets of a subscription. It
// reconnects if necessary, because the node may be alive although the connection broke.
func (g *Gateway) leave(node ring.NodeID, number uint64, over *subscription.Seen) {
	ctx, cancel := context.WithTimeout(context.Background(), leaveTime)
	defer cancel()
	for ctx.Err() == nil {
		l, err := g.connect(ctx, node)
		if err == nil {
			err = l.conn.Send(ctx, transport.Header{Kind: transport.KindSeen, ID: number},
				func(b []byte) []byte { return transport.AppendSeen(b, over) })
		}
		if err == nil {
			return
		}
		sleep.For(ctx, retryPause)
	}
}

// rename gives the subscription its new number.
func (g *Gateway) rename(o *object, old, number uint64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.numbers, old)
	if g.objects[o.id] == o {
		g.numbers[number] = o
	}
}
