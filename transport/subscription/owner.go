package subscription

import (
	"cmp"
	"slices"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/transport"
)

// The messages, whose wire form is in package transport.
type (
	Subscribe = transport.Subscribe
	State     = transport.SocketState
	Seen      = transport.Seen
	Part      = transport.Part
	Action    = transport.SocketAction
	End       = transport.End
)

// InProcess is the process ID of a gateway that runs inside the owner's process, as in tests of
// classes. Such a gateway never counts as silent.
const InProcess = 1

// Kinds of actions, and a reason for an End.
const (
	SendText    = transport.SocketText
	SendBinary  = transport.SocketBinary
	CloseSocket = transport.SocketClose

	Refused = transport.EndRefused
)

// Limits of one object.
const (
	MaxSockets = transport.MaxSockets
	MaxState   = 32 << 20 // bytes of tags and attachments of all its sockets
	// MaxUnseen is how many bytes of parts an owner keeps for a gateway that does not confirm them.
	// Beyond it they are lost, and the gateway must subscribe again.
	MaxUnseen = 64 << 20

	// maxPart is the size at which Emit starts a new part. It keeps parts well below the limits of
	// package transport, however much an event sends. And a gateway on a slow link hears from the
	// node before it takes it for dead.
	maxPart = 256 << 10
)

// Frame is a message from the owner on one subscription: a Part or an End.
type Frame struct {
	To   uint64 // number of the subscription
	Line any    // the line that was passed to Subscribe
	Part *Part
	End  *End
}

// Owner is the owner's side of all subscriptions to one object, under one token.
type Owner struct {
	subs  []*sub // sorted by number
	count int    // number of sockets
	bytes int    // size of their state
	ended *End   // nil until End
}

// sub is one subscription. gateway is 0 until the gateway has subscribed under this token. Before
// that, the subscription is known only from the object's record.
type sub struct {
	number, gateway, try uint64
	line                 any
	stored               bool // the object's record has its number
	missed               bool // the object has acted without waiting for the gateway
	noted                bool // the record has Missed set
	// The gateway was silent, and the object is told that its sockets are closed.
	gone    bool
	stream  uint64 // the Try with which it began
	lost    bool   // parts before the stream may be lost
	next    uint64
	unseen  []*Part // unconfirmed parts; the last one has the number next
	bytes   int
	sockets []*socket // sorted by number
}

// NewOwner returns the state at the beginning of a tenure. stored is the object's record.
func NewOwner(stored []Listed) *Owner {
	o := new(Owner)
	for _, e := range stored {
		s := o.add(e.Number)
		s.stored, s.missed, s.noted = true, e.Missed, e.Missed
	}
	return o
}

func (o *Owner) search(number uint64) (int, bool) {
	return slices.BinarySearchFunc(o.subs, number,
		func(s *sub, n uint64) int { return cmp.Compare(s.number, n) })
}

func (o *Owner) find(number uint64) *sub {
	if i, ok := o.search(number); ok {
		return o.subs[i]
	}
	return nil
}

func (o *Owner) add(number uint64) *sub {
	i, ok := o.search(number)
	if !ok {
		o.subs = slices.Insert(o.subs, i, &sub{number: number})
	}
	return o.subs[i]
}

func (o *Owner) remove(number uint64) {
	if i, ok := o.search(number); ok {
		o.clear(o.subs[i])
		o.subs = slices.Delete(o.subs, i, i+1)
	}
}

// tidy removes a subscription that has no gateway, no sockets and no entry in the record. If the
// gateway returns, the missing entry shows that its sockets are closed.
func (o *Owner) tidy(s *sub) {
	if !s.stored && (s.gateway == 0 || s.gone && len(s.sockets) == 0) {
		o.remove(s.number)
	}
}

// Subscribed reports whether a gateway has subscribed under this token and is not gone.
func (o *Owner) Subscribed(number uint64) bool {
	s := o.find(number)
	return s != nil && s.gateway != 0 && !s.gone
}

// Numbers calls fn with the number of each subscription.
func (o *Owner) Numbers(fn func(uint64)) {
	for _, s := range o.subs {
		fn(s.number)
	}
}

// Empty reports whether there are no subscriptions.
func (o *Owner) Empty() bool { return len(o.subs) == 0 }

// End ends all subscriptions, because the tenure is over. clean says that everything that the
// object has sent has become a part.
func (o *Owner) End(clean bool, next ring.NodeID) (out []Frame) {
	o.ended = &End{Reason: transport.EndMoved, Clean: clean, Node: next}
	o.subs = slices.DeleteFunc(o.subs, func(s *sub) bool { return s.gateway == 0 || s.gone })
	for _, s := range o.subs {
		out = append(out, Frame{To: s.number, Line: s.line, End: o.ended})
	}
	return out
}

// Silent marks the subscriptions of a silent gateway as gone. It returns a Closed event for each
// accepted socket. If the gateway subscribes again, it gets EndGone.
func (o *Owner) Silent(gateway uint64) (out []Closed) {
	for _, s := range o.subs {
		if s.gateway != gateway || s.gone {
			continue
		}
		s.gone = true
		s.unseen = nil
		s.bytes = 0
		s.line = nil
		for _, k := range s.sockets {
			if !k.opening {
				stamp(&k.State, k.answered)
				out = append(out, Silent(s.number, &k.State))
			}
		}
	}
	o.subs = slices.DeleteFunc(o.subs, func(s *sub) bool {
		return s.gone && !s.stored && len(s.sockets) == 0
	})
	return out
}

// Silent returns the Closed event for a socket whose gateway is silent.
func Silent(number uint64, s *State) Closed {
	return Closed{Subscription: number, Socket: s.Socket, Code: 1006, Text: "the gateway is gone",
		Tags: s.Tags, Attachment: s.Attachment, Silent: true}
}
