package transport

import (
	"bytes"
	"math"

	"github.com/ringfence/ringfence/ring"
)

// This file has the frame bodies for WebSockets. Package subscription has the protocol.

// Limits of the socket data that gateways and owners exchange.
const (
	MaxSockets    = 32768 // per object
	MaxSocketTags = 10
	MaxSocketTag  = 256 // bytes
	MaxAttachment = 2 << 10
	MaxMessage    = 1 << 20 // bytes of one message of a WebSocket
	// MaxWideAttachment is for classes in JavaScript: 16 KiB, and what the runtime keeps beside it.
	MaxWideAttachment = 21 << 10
	// MaxWideMessage is MaxMessage for JavaScript: as much as a call of a stub carries.
	MaxWideMessage = 30 << 20
	maxActions     = math.MaxUint16
)

// Subscribe starts or continues a subscription.
type Subscribe struct {
	Class, Key string
	Gateway    uint64 // the process that holds the sockets
	Try        uint64 // rises with each Subscribe of the subscription
	Seen       uint64 // the newest part that the gateway has
	Stream     uint64 // the stream that the part belongs to
	// Ended means that the owner has ended that stream. Clean means that no part of it was lost,
	// and that no later part can have been lost.
	Ended, Clean bool
	Sockets      []SocketState // the accepted sockets that are not closing
}

// SocketState is the state that an object keeps with a socket. The highest version wins.
type SocketState struct {
	Socket, Version uint64
	Tags            []string
	Attachment      []byte
}

// Seen confirms that the gateway has a part and all earlier ones.
type Seen struct {
	Part uint64
	// Over says that the gateway no longer needs Stream and older ones: it has no sockets of the
	// object any more, or has subscribed at the next owner.
	Over   bool
	Stream uint64
	// If Socket is not 0, the gateway has sent it an automatic response at the time Answered. Clock
	// is the time of this report. Both are in Unix milliseconds, by the gateway's clock.
	Socket          uint64
	Answered, Clock int64
}

// Part is a batch of an object's actions on the sockets of one subscription. The parts of a
// subscription are numbered without gaps, even across owners. Part 0 answers Subscribe and names
// the stream of the following parts. Lost means that parts before this stream may be lost.
type Part struct {
	Number  uint64
	Stream  uint64 // only in part 0
	Lost    bool   // only in part 0
	Actions []SocketAction
}

// SocketActionKind is what happens to a socket.
type SocketActionKind uint8

const (
	SocketText   SocketActionKind = 1 // send Data as a text message
	SocketBinary SocketActionKind = 2 // send Data as a binary message
	SocketClose  SocketActionKind = 3 // close with Code, and with Data as the reason
	SocketKeep   SocketActionKind = 4 // keep State
	SocketPiece  SocketActionKind = 5 // put Data in front of that of the next action
)

// SocketAction is an object's action on some of its sockets.
type SocketAction struct {
	Kind    SocketActionKind
	Sockets []uint64
	Data    []byte
	Code    uint16
	State   *SocketState // with SocketKeep only
}

// EndReason says what a gateway does after an End.
type EndReason uint8

const (
	EndMoved EndReason = 1 // subscribe at the next owner, perhaps Node
	// EndGone: the gateway was silent for too long. The object was told that its sockets are
	// closed. So the gateway closes them, and begins a new subscription for others.
	EndGone EndReason = 2
	// EndRefused: Text says why this owner accepts no sockets for the object.
	EndRefused EndReason = 3
)

// End ends a subscription at this owner.
type End struct {
	Reason EndReason
	Clean  bool        // everything that the object has sent is in the parts so far
	Node   ring.NodeID // the next owner, or 0 if unknown
	Text   string
}

func appendBool(b []byte, v bool) []byte {
	if v {
		return append(b, 1)
	}
	return append(b, 0)
}

// AppendSubscribe appends the body of a Subscribe.
func AppendSubscribe(b []byte, s *Subscribe) []byte {
	b = appendString(appendString(appendArray(b, 9), s.Class), s.Key)
	b = appendUint(appendUint(appendUint(appendUint(b, s.Gateway), s.Try), s.Seen), s.Stream)
	b = appendArray(appendBool(appendBool(b, s.Ended), s.Clean), len(s.Sockets))
	for i := range s.Sockets {
		b = appendSocketState(b, &s.Sockets[i])
	}
	return b
}

func appendSocketState(b []byte, s *SocketState) []byte {
	b = appendArray(appendUint(appendUint(appendArray(b, 4), s.Socket), s.Version), len(s.Tags))
	for _, tag := range s.Tags {
		b = appendString(b, tag)
	}
	return appendBytes(b, s.Attachment)
}

// DecodeSubscribe reads the body of a Subscribe. Nothing aliases b.
func DecodeSubscribe(b []byte, s *Subscribe) error {
	r := read("subscription", b)
	s.Class, s.Key = r.string("class", MaxClass), r.string("key", MaxKey)
	s.Gateway = r.uint("gateway", math.MaxUint64)
	s.Try = r.uint("try", math.MaxUint64)
	s.Seen = r.uint("newest part", math.MaxUint64)
	s.Stream = r.uint("stream", math.MaxUint64)
	s.Ended, s.Clean = r.bool("ended"), r.bool("clean")
	s.Sockets = nil
	r.list("sockets", MaxSockets, func() {
		s.Sockets = append(s.Sockets, r.socketState())
	})
	return r.end()
}

func (r *reader) bool(name string) bool { return r.uint(name, math.MaxUint8) != 0 }

// list reads an array and calls item for each of its items.
func (r *reader) list(name string, limit int, item func()) {
	if !r.next() {
		return
	}
	n := r.arrayLen()
	if n > limit {
		r.fail("%s: %d entries; at most %d are allowed", name, n, limit)
	}
	left := r.left
	for r.left = n; r.left > 0 && r.err == nil; {
		item()
	}
	r.left = left
}

// record reads the next item, which is an array of fields. It skips fields that a newer version has
// added.
func (r *reader) record(fields func()) {
	if !r.next() {
		return
	}
	left := r.left
	r.left = r.arrayLen()
	fields()
	for more := r.left; more > 0 && r.err == nil; more-- {
		r.b, r.err = untrusted.Skip(r.b)
	}
	r.left = left
}

func (r *reader) socketState() (s SocketState) {
	r.record(func() {
		s.Socket, s.Version = r.uint("socket", math.MaxUint64), r.uint("version", math.MaxUint64)
		s.Tags = r.strings("tags", MaxSocketTags, MaxSocketTag)
		s.Attachment = bytes.Clone(r.bytes("attachment", MaxWideAttachment))
	})
	return s
}

// AppendSeen appends the body of a Seen.
func AppendSeen(b []byte, s *Seen) []byte {
	b = appendUint(appendBool(appendUint(appendArray(b, 6), s.Part), s.Over), s.Stream)
	return appendUint(appendUint(appendUint(b, s.Socket), uint64(s.Answered)), uint64(s.Clock))
}

// DecodeSeen reads the body of a Seen.
func DecodeSeen(b []byte, s *Seen) error {
	r := read("confirmation", b)
	s.Part, s.Over = r.uint("part", math.MaxUint64), r.bool("over")
	s.Stream = r.uint("stream", math.MaxUint64)
	s.Socket = r.uint("socket", math.MaxUint64)
	s.Answered = int64(r.uint("time of the response", math.MaxInt64))
	s.Clock = int64(r.uint("clock", math.MaxInt64))
	return r.end()
}

// AppendPart appends the body of a Part.
func AppendPart(b []byte, p *Part) []byte {
	b = appendBool(appendUint(appendUint(appendArray(b, 5), p.Number), p.Stream), p.Lost)
	b = appendArray(b, len(p.Actions))
	for i := range p.Actions {
		a := &p.Actions[i]
		fields := 4
		if a.State != nil {
			fields = 5
		}
		b = appendArray(appendUint(appendArray(b, fields), uint64(a.Kind)), len(a.Sockets))
		for _, s := range a.Sockets {
			b = appendUint(b, s)
		}
		b = appendUint(appendBytes(b, a.Data), uint64(a.Code))
		if a.State != nil {
			b = appendSocketState(b, a.State)
		}
	}
	return appendBool(b, takesReports)
}

// DecodePart reads the body of a Part. Nothing aliases b.
func DecodePart(b []byte, p *Part) error {
	r := read("part", b)
	p.Number, p.Stream = r.uint("number", math.MaxUint64), r.uint("stream", math.MaxUint64)
	p.Lost = r.bool("lost")
	p.Actions = nil
	r.list("actions", maxActions, func() {
		var a SocketAction
		r.record(func() {
			a.Kind = SocketActionKind(r.uint("kind", math.MaxUint8))
			r.list("sockets", MaxSockets, func() {
				a.Sockets = append(a.Sockets, r.uint("socket", math.MaxUint64))
			})
			a.Data = bytes.Clone(r.bytes("data", MaxMessage))
			a.Code = uint16(r.uint("code", math.MaxUint16))
			if r.left > 0 {
				s := r.socketState()
				a.State = &s
			}
		})
		p.Actions = append(p.Actions, a)
	})
	return r.end()
}

// AppendEnd appends the body of an End.
func AppendEnd(b []byte, e *End) []byte {
	b = appendBool(appendUint(appendArray(b, 4), uint64(e.Reason)), e.Clean)
	return appendString(appendUint(b, uint64(e.Node)), e.Text)
}

// DecodeEnd reads the body of an End.
func DecodeEnd(b []byte, e *End) error {
	r := read("end of a subscription", b)
	e.Reason, e.Clean = EndReason(r.uint("reason", math.MaxUint8)), r.bool("clean")
	e.Node, e.Text = ring.NodeID(r.uint("node", math.MaxUint64)), r.string("text", MaxText)
	return r.end()
}
