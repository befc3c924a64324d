package host

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/transport/subscription"
)

// Line is a gateway's connection. Send must not block, and must keep the order.
type Line interface{ Send(subscription.Frame) }

func send(frames []subscription.Frame) {
	for _, f := range frames {
		if l, ok := f.Line.(Line); ok {
			l.Send(f)
		}
	}
}

// gateways tracks the processes that hold sockets of objects that run here or have moved away.
//
// When a shard moves, its old owner stays responsible for the sockets until their gateway has
// subscribed at the next one. Otherwise no node would notice a gateway that dies in between.
type gateways struct {
	mu    sync.Mutex
	heard map[uint64]time.Duration // each gateway's last heartbeat, by Host.clock
	ended map[uint64]ended         // by subscription
	tells int                      // close notifications in progress
	done  chan struct{}            // closed when ended is empty and tells is 0; nil without waiters
	looks bool                     // the timer for lookForSilence is set
	last  time.Duration            // when lookForSilence last ran
}

// ended is a subscription whose shard has moved away from this node.
type ended struct {
	id    actor.ID
	owner *subscription.Owner
}

const (
	// gatewaySilence is the timeout after which a gateway counts as gone. Gateways send a heartbeat
	// every half second.
	gatewaySilence = 3 * time.Second
	gatewayLook    = 250 * time.Millisecond
)

func (g *gateways) keep(id actor.ID, o *subscription.Owner) {
	g.mu.Lock()
	defer g.mu.Unlock()
	o.Numbers(func(number uint64) {
		if g.ended == nil {
			g.ended = map[uint64]ended{}
		}
		g.ended[number] = ended{id, o}
	})
}

// finish wakes AwaitGateways if nothing is left to wait for. Call it with the lock held.
func (g *gateways) finish() {
	if g.done != nil && len(g.ended) == 0 && g.tells == 0 {
		close(g.done)
		g.done = nil
	}
}

// AwaitGateways waits until no gateway depends on this node any more: each has subscribed at the
// next owner, or its sockets are closed because it is silent. Call it when the shards are handed
// over, and before Close.
func (h *Host) AwaitGateways(ctx context.Context) {
	g := &h.gateways
	g.mu.Lock()
	if len(g.ended) == 0 && g.tells == 0 {
		g.mu.Unlock()
		return
	}
	if g.done == nil {
		g.done = make(chan struct{})
	}
	done := g.done
	g.mu.Unlock()
	select {
	case <-done:
	case <-ctx.Done():
	}
}

// Heard records a heartbeat from a gateway.
func (h *Host) Heard(gateway uint64) {
	if gateway == subscription.InProcess {
		return
	}
	g := &h.gateways
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.heard == nil {
		g.heard = map[uint64]time.Duration{}
	}
	g.heard[gateway] = h.clock()
	if !g.looks && !h.closed.Load() {
		g.looks, g.last = true, h.clock()
		time.AfterFunc(gatewayLook, h.lookForSilence)
	}
}

// Subscribe registers a gateway's subscription to an object. It reports whether the object's shard
// is open here, or was and still has parts for the gateway.
func (h *Host) Subscribe(s ring.ShardID, number uint64, m *subscription.Subscribe, l Line) bool {
	h.Heard(m.Gateway)
	if h.gateways.again(number, m, l) {
		return true
	}
	id := actor.ID{Class: m.Class, Key: m.Key}
	sh := h.open(s)
	if sh == nil {
		return false
	}
	refuse := func(text string) bool {
		end := &subscription.End{Reason: subscription.Refused, Text: text}
		l.Send(subscription.Frame{To: number, Line: l, End: end})
		return true
	}
	cl := h.class(m.Class)
	if cl == nil || cl.reserved {
		return refuse(h.noClass(&Call{Object: id, Method: subscription.MethodOpen}).Message)
	}
	if accepts, _ := cl.Sockets(); !accepts {
		return refuse("class " + m.Class +
			" accepts no WebSockets: it needs the methods of actor.SocketHandler")
	}
	if err := sh.needSockets(id); err != nil {
		if !leaseEnded(err) {
			h.log.Error("cannot read the record of an object's sockets", "object", id,
				"error", err)
		}
		return false
	}
	served := false
	sh.withSockets(id, func(o *sockets) {
		served = true
		send(o.Subscribe(number, m, l))
		o.notify()
		// The shard may have come back here. Forget the old stream under the shard's lock: after
		// it, this stream may have ended too, and a stop would not wait for its gateway.
		h.gateways.forget(number)
	})
	return served
}

func (g *gateways) forget(number uint64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.ended, number)
	g.finish()
}

// again resends the parts that a gateway has missed from a subscription that has ended here.
func (g *gateways) again(number uint64, m *subscription.Subscribe, l Line) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	e, ok := g.ended[number]
	if !ok || !e.owner.Repeats(number, m) {
		return false
	}
	send(e.owner.Subscribe(number, m, l))
	return true
}

// Seen handles a gateway's acknowledgement. If id is zero, the gateway has subscribed on another
// connection: then it can only leave a subscription that has ended here.
func (h *Host) Seen(s ring.ShardID, id actor.ID, number uint64, m *subscription.Seen) {
	g := &h.gateways
	g.mu.Lock()
	if e, ok := g.ended[number]; ok {
		e.owner.Seen(number, m)
		if !e.owner.Subscribed(number) {
			delete(g.ended, number)
			g.finish()
		}
	}
	g.mu.Unlock()
	if sh := h.open(s); sh != nil {
		sh.withSockets(id, func(o *sockets) {
			o.NoteReport(number, m, time.Now().UnixMilli())
			o.Seen(number, m)
			o.notify()
			if o.Empty() && len(o.queue) == 0 {
				delete(sh.sockets, id)
			}
		})
	}
}

// OpenSockets returns how many WebSockets an object has, as far as its owner here knows.
func (h *Host) OpenSockets(s ring.ShardID, id actor.ID) (n int) {
	if sh := h.open(s); sh != nil {
		sh.withSockets(id, func(o *sockets) {
			o.Each("", func(uint64, *subscription.State) { n++ })
		})
	}
	return n
}

// lookForSilence finds gateways that are gone.
func (h *Host) lookForSilence() {
	g := &h.gateways
	var silent []uint64
	g.mu.Lock()
	now := h.clock()
	if now-g.last > 2*gatewayLook { // this process was stalled, and could not receive heartbeats
		for gateway := range g.heard {
			g.heard[gateway] = now
		}
	}
	g.last = now
	for gateway, at := range g.heard {
		if now-at >= gatewaySilence {
			silent = append(silent, gateway)
			delete(g.heard, gateway)
		}
	}
	if g.looks = len(g.heard) > 0 && !h.closed.Load(); g.looks {
		time.AfterFunc(gatewayLook, h.lookForSilence)
	}
	g.mu.Unlock()
	for _, gateway := range silent {
		h.silent(gateway)
	}
}

// silent tells the objects that the sockets of a gateway are closed.
func (h *Host) silent(gateway uint64) {
	h.gateways.telling(1)
	defer h.gateways.telling(-1)
	lost := map[actor.ID][]subscription.Closed{}
	h.each(func(s *ownedShard) {
		s.mu.Lock()
		defer s.mu.Unlock()
		for id, o := range s.sockets {
			lost[id] = append(lost[id], o.Silent(gateway)...)
			o.notify()
		}
	})
	g := &h.gateways
	g.mu.Lock()
	for number, e := range g.ended {
		lost[e.id] = append(lost[e.id], e.owner.Silent(gateway)...)
		if !e.owner.Subscribed(number) {
			delete(g.ended, number)
		}
	}
	g.mu.Unlock()
	for id, list := range lost {
		if len(list) > 0 {
			h.log.Info("a gateway is gone; its sockets are closed", "object", id,
				"sockets", len(list))
			h.tellClosed(id, list)
		}
	}
}

func (g *gateways) telling(n int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.tells += n
	g.finish()
}

// knowsClosed reports whether an error from MethodClosed means that the object has already seen the
// close.
func knowsClosed(e *actor.Error) bool {
	return e.Outcome == actor.Ran || e.Conflict || e.Code == actor.CodeInterrupted
}

const (
	tellTime  = time.Minute // timeout for notifying one object
	tellAtime = 256         // maximum calls in flight
	tellPause = 50 * time.Millisecond
)

// tellClosed calls Closed for sockets whose gateway is gone, as their gateway would have done. The
// calls find the object wherever it is. It does not wait.
func (h *Host) tellClosed(id actor.ID, list []subscription.Closed) {
	if h.opts.Objects == nil {
		return
	}
	h.gateways.telling(1)
	go func() {
		defer h.gateways.telling(-1)
		ctx, cancel := context.WithTimeout(context.Background(), tellTime)
		defer cancel()
		ref := h.opts.Objects(id)
		for len(list) > 0 && ctx.Err() == nil {
			some := list[:min(len(list), tellAtime)]
			list = list[len(some):]
			calls := make([]*actor.Pending, len(some))
			for i := range some {
				calls[i] = ref.Start(ctx, subscription.MethodClosed, &some[i],
					actor.Idempotent(some[i].Key()))
			}
			failed := 0
			for i, p := range calls {
				var e *actor.Error
				if err := p.Wait(ctx, nil); errors.As(err, &e) && !knowsClosed(e) {
					list = append(list, some[i])
					failed++
				}
			}
			if failed > 0 {
				sleep.For(ctx, tellPause)
			}
		}
		if len(list) > 0 {
			h.log.Error("cannot run Closed for the sockets of a lost gateway",
				"object", id, "sockets", len(list))
		}
	}()
}
