package subscription

import (
	"cmp"
	"slices"

	"github.com/ringfence/ringfence/transport"
)

// Gateway is a gateway's side of the subscription to one object.
//
// The driver keeps a connection to the object's owner, and sends the result of Subscribe once it is
// up. It passes the frames of that connection to Part and End, and drops frames of earlier
// connections. It calls Broken when the connection ends. While On reports true, it sends the
// sockets' events, one at a time for each socket.
type Gateway struct {
	class, key string
	process    uint64
	number     uint64
	try, seen  uint64
	asked, on  bool
	stream     uint64
	ended      bool // the owner has ended the stream
	clean      bool // the ended stream lost no part, and no owner can have sent one since
	sockets    []*held
	last       uint64
	pieces     [][]byte // the beginning of the next message

	unreported []uint64 // the sockets for Report
}

// held is a socket that the gateway holds.
type held struct {
	State
	phase  phase
	early  []*Action // came before the answer to MethodOpen
	resume bool      // messages may have been lost
	// resuming is set while MethodResumed is in flight, and again if there is another loss then.
	resuming, again bool
	dismissed       bool // the object has closed it
	disowned        bool // and a Subscribe has left it out since
	drains          bool // see Gateway.Drain

	answered   int64 // the time of the last automatic response
	unreported bool  // it is in Gateway.unreported
}

// accepted reports whether the object has accepted the socket and the socket is not closing. The
// reply to MethodOpen may still be in flight. In that case a part with the socket's first state
// shows the acceptance, and parts arrive before the subscription's End.
func (k *held) accepted() bool {
	return k.phase == open || k.phase == opening && k.Version > 0
}

type phase uint8

const (
	opening phase = iota
	open
	closing // no part reaches it any more, and the object must be told that it is closed
)

// NewGateway returns a subscription without sockets. process is the same for all subscriptions of a
// gateway's process. number is a new random one.
func NewGateway(class, key string, process, number uint64) *Gateway {
	return &Gateway{class: class, key: key, process: process, number: number}
}

// Number returns the subscription's number: the ID of its frames, and a field of its events.
func (g *Gateway) Number() uint64 { return g.number }

// Stream returns the stream of the last owner that answered Subscribe.
func (g *Gateway) Stream() uint64 { return g.stream }

// On reports whether the owner has answered Subscribe, so that events may be sent.
func (g *Gateway) On() bool { return g.on }

// Empty reports whether no socket is left. The driver then sends Over to the owner, and forgets the
// subscription.
func (g *Gateway) Empty() bool { return len(g.sockets) == 0 }

// Confirm returns the confirmation of all parts so far. The driver sends it periodically, so that
// the owner can drop these parts.
func (g *Gateway) Confirm() *Seen { return &Seen{Part: g.seen, Stream: g.stream} }

// Over returns the message that releases an owner. The driver sends it to the previous owner once
// the next one has answered Subscribe, and to the current owner when the subscription is empty.
// Until it arrives, an owner keeps its parts, and tells the object if the gateway dies. It ends
// only the streams that the gateway no longer needs, because the shard may have returned to that
// node by then.
func (g *Gateway) Over() *Seen {
	last := g.try
	if !g.Empty() {
		last--
	}
	return &Seen{Stream: last, Over: true}
}

func (g *Gateway) find(n uint64) *held {
	i, ok := slices.BinarySearchFunc(g.sockets, n,
		func(k *held, n uint64) int { return cmp.Compare(k.Socket, n) })
	if !ok {
		return nil
	}
	return g.sockets[i]
}

// Add adds a socket, for which the driver then sends MethodOpen. It returns the socket's number.
func (g *Gateway) Add() uint64 {
	g.last++
	g.sockets = append(g.sockets, &held{State: State{Socket: g.last}})
	return g.last
}

// Subscribe returns the message to send on a new connection, or after an event was refused as
// [Missing].
//
// If the previous Subscribe was not answered, the last stream no longer counts as clean: a new
// owner may have sent parts since, and died. Without this rule, the gateway would never learn of
// that loss.
func (g *Gateway) Subscribe() *Subscribe {
	g.clean = g.clean && !g.asked
	g.try++
	g.asked, g.on = true, false
	m := &Subscribe{Class: g.class, Key: g.key, Gateway: g.process, Try: g.try, Seen: g.seen,
		Stream: g.stream, Ended: g.ended, Clean: g.clean}
	for _, k := range g.sockets {
		k.disowned = k.dismissed
		if k.accepted() && !k.dismissed { // the next owner would take it for open
			stamp(&k.State, k.answered)
			m.Sockets = append(m.Sockets, k.State)
		}
	}
	return m
}

// Delivery is an action on one socket: send a message, or close it.
type Delivery struct {
	Socket uint64
	*Action
}

// Part applies a part and returns its deliveries in order. If ok is false, an earlier part is
// missing, and the driver must send Subscribe again.
func (g *Gateway) Part(p *Part) (do []Delivery, ok bool) {
	switch {
	case p.Number == 0:
		if !g.asked {
			return nil, true
		}
		// Resume opening sockets too: the last owner may have accepted them and sent messages.
		for _, k := range g.sockets {
			if p.Lost && p.Stream != g.stream && k.phase != closing {
				k.resume, k.again = true, k.resuming
			}
			g.queueReport(k) // the last one may be lost with its connection
		}
		if p.Stream != g.stream { // their end is lost, and they would spoil the next message
			g.pieces = nil
		}
		g.asked = false
		g.on = true
		g.ended = false
		g.clean = false
		g.stream = p.Stream
		return nil, true
	case !g.on || p.Number <= g.seen:
		return nil, true
	case p.Number > g.seen+1:
		return nil, false
	}
	g.seen = p.Number
	for i := range p.Actions {
		if p.Actions[i].Kind == transport.SocketKeep && p.Actions[i].State != nil {
			g.keep(p.Actions[i].State)
			continue
		}
		if p.Actions[i].Kind == transport.SocketPiece {
			g.pieces = append(g.pieces, p.Actions[i].Data)
			continue
		}
		// Copy the action, so that a slow reader does not keep the whole part in memory.
		a := &Action{Kind: p.Actions[i].Kind, Code: p.Actions[i].Code, Data: p.Actions[i].Data}
		if g.pieces != nil {
			a.Data, g.pieces = slices.Concat(append(g.pieces, a.Data)...), nil
		}
		for _, n := range p.Actions[i].Sockets {
			k := g.find(n)
			if k != nil && a.Kind == CloseSocket {
				k.dismissed = true
			}
			switch {
			case k == nil || k.phase == closing && !k.drains:
			case k.phase == opening:
				k.early = append(k.early, a)
			default:
				do = append(do, Delivery{n, a})
			}
		}
	}
	return do, true
}

func (g *Gateway) keep(s *State) {
	if k := g.find(s.Socket); k != nil && s.Version > k.Version {
		k.State = *s
	}
}

// End applies an owner's End. It returns the sockets to close with code 1012, because the object
// has been told that they are closed. In that case a new subscription starts, with the random
// number fresh.
func (g *Gateway) End(e *End, fresh uint64) (lost []uint64) {
	refused := g.asked // by a node that is not the owner, so nothing has changed
	g.asked, g.on = false, false
	switch e.Reason {
	case transport.EndMoved:
		if !refused {
			g.ended, g.clean = true, e.Clean
		}
	case transport.EndGone:
		for _, k := range g.sockets {
			if k.phase == closing || k.accepted() {
				lost = append(lost, k.Socket)
			}
		}
		g.sockets = slices.DeleteFunc(g.sockets,
			func(k *held) bool { return k.phase == closing || k.accepted() })
		g.number = fresh
		g.seen = 0
		g.stream = 0
		g.ended = false
		g.clean = false
	}
	return lost
}

// Broken notes that the connection has ended. The driver connects again, to the same node if that
// answers, because it may still have parts.
func (g *Gateway) Broken() {
	g.clean = g.clean && !g.asked // see Subscribe
	g.asked, g.on = false, false
}

// Opened records that the object has accepted a socket. It returns the deliveries that arrived
// while the socket was opening.
func (g *Gateway) Opened(n uint64, c *Changed) (do []Delivery) {
	k := g.find(n)
	if k == nil || k.phase != opening {
		return nil
	}
	k.phase = open
	g.Changed(n, c)
	for _, a := range k.early {
		do = append(do, Delivery{n, a})
	}
	k.early = nil
	return do
}

// Changed applies the reply to an event.
func (g *Gateway) Changed(n uint64, c *Changed) {
	g.keep(&State{Socket: n, Version: c.Version, Tags: c.Tags, Attachment: c.Attachment})
	if k := g.find(n); k != nil && c.Dismissed {
		k.dismissed = true
	}
}

// Dismissed reports whether the object has closed a socket. The driver then sends no event but
// MethodClosed. If it must resume the socket, it closes it instead: the part with the object's
// close may be lost.
func (g *Gateway) Dismissed(n uint64) bool {
	k := g.find(n)
	return k != nil && k.dismissed
}

// Lingers reports whether the object has closed a socket by its own code, and its owner still knows
// the socket. As in workerd, JavaScript then gets what the client has sent before it saw the close.
// A socket that was closed in the object's place has lost its attachment.
func (g *Gateway) Lingers(n uint64) bool {
	k := g.find(n)
	return k != nil && k.phase == open && k.dismissed && !k.disowned && !k.resume &&
		len(k.Attachment) > 0
}

// MustResume reports whether the driver must call MethodResumed before the socket's next event.
func (g *Gateway) MustResume(n uint64) bool {
	k := g.find(n)
	return k != nil && k.resume
}

// Resuming records that the driver sends MethodResumed. The reply does not cover a loss that is
// reported meanwhile: the owner may have died after it replied, with the resent messages.
func (g *Gateway) Resuming(n uint64) {
	if k := g.find(n); k != nil {
		k.resuming, k.again = true, false
	}
}

// Resumed applies the reply to MethodResumed.
func (g *Gateway) Resumed(n uint64, c *Changed) {
	if k := g.find(n); k != nil {
		k.resume, k.resuming, k.again = k.again, false, false
		g.Changed(n, c)
	}
}

// Closing records that a socket has ended. It returns the argument of MethodClosed. The driver sets
// Code and Text, and retries the call until it has run.
func (g *Gateway) Closing(n uint64) *Closed {
	c := &Closed{Subscription: g.number, Socket: n, Last: true}
	for _, k := range g.sockets {
		if k.Socket == n {
			c.Opening = k.phase == opening && !k.accepted()
			k.phase, k.early = closing, nil
			stamp(&k.State, k.answered)
			c.Tags, c.Attachment = k.Tags, k.Attachment
		} else if k.phase != closing {
			c.Last = false
		}
	}
	return c
}

// Drain lets parts reach the socket of c, which is closing, until Forget.
func (g *Gateway) Drain(c *Closed) {
	if k := g.find(c.Socket); k != nil {
		k.drains, c.Drains = true, true
	}
}

// Forget drops a socket: it was refused, or the object knows that it is closed.
func (g *Gateway) Forget(n uint64) {
	g.sockets = slices.DeleteFunc(g.sockets, func(k *held) bool { return k.Socket == n })
}
