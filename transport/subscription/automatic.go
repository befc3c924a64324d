package subscription

import (
	"bytes"

	"github.com/ringfence/ringfence/actor/codec"
)

// A gateway sends the automatic responses of a class in JavaScript by itself, and reports their
// times to the owner. Neither is an event. Times are in Unix milliseconds.

const (
	maxRequest = 2048 // bytes of the request of a pair
	// maxLag is by how many milliseconds a report may be late before its clock counts as slow.
	maxLag = 2000
)

// automatic is what a gateway reads of the attachment that actor/workers/js keeps with a socket.
// Owners of all releases write these fields, so the pair is right whichever of them has set it.
type automatic struct {
	Hibernates bool  `msgpack:"h"`
	Answered   int64 `msgpack:"t"`
	Pair       struct {
		IsSet    bool   `msgpack:"a"`
		Request  string `msgpack:"q"`
		Response string `msgpack:"r"`
	} `msgpack:"s"`
}

// findResponse returns the automatic response to a text message, or nil.
func findResponse(attachment, text []byte) *Action {
	if len(text) > maxRequest || !bytes.Contains(attachment, text) { // spares most the decoding
		return nil
	}

	var a automatic
	err := codec.Unmarshal(attachment, &a)
	if err != nil || !a.Hibernates || !a.Pair.IsSet || a.Pair.Request != string(text) {
		return nil
	}
	return &Action{Kind: SendText, Data: []byte(a.Pair.Response)}
}

// stamp writes the time of the last automatic response into a state that goes to an owner.
//
// The time must arrive with the socket. Otherwise an alarm that runs right after a change of owner
// would take the socket for silent, and close it.
func stamp(s *State, answered int64) {
	if answered == 0 {
		return
	}

	var a automatic
	if codec.Unmarshal(s.Attachment, &a) != nil || !a.Hibernates || a.Answered >= answered {
		return
	}
	var fields map[string]codec.Raw // keeps all others as they are
	if codec.Unmarshal(s.Attachment, &fields) != nil {
		return
	}

	fields["t"], _ = codec.Marshal(answered) // an integer cannot fail
	if b, err := codec.Marshal(fields); err == nil {
		s.Attachment = b
	}
}

// Answer returns the automatic response to a text message for a class in JavaScript. The driver
// then calls Report. If the result is nil, the message is an event.
func (g *Gateway) Answer(n uint64, text []byte, now int64) *Action {
	k := g.find(n)
	if k == nil || k.phase != open || k.dismissed {
		return nil
	}

	a := findResponse(k.Attachment, text)
	if a != nil && now != k.answered {
		k.answered = now
		g.queueReport(k)
	}
	return a
}

func (g *Gateway) queueReport(k *held) {
	if k.answered != 0 && !k.unreported {
		k.unreported = true
		g.unreported = append(g.unreported, k.Socket)
	}
}

// Answered returns the time of a socket's last automatic response, or 0.
func (g *Gateway) Answered(n uint64) int64 {
	if k := g.find(n); k != nil {
		return k.answered
	}
	return 0
}

// Report passes the times that the owner lacks to send. If send fails, Report returns false, and
// the driver calls it again later. The driver also calls it when Subscribe is answered.
func (g *Gateway) Report(now int64, send func(*Seen) bool) bool {
	for ; g.on && len(g.unreported) > 0; g.unreported = g.unreported[1:] {
		k := g.find(g.unreported[0])
		if k == nil {
			continue
		}
		if !send(&Seen{Socket: k.Socket, Answered: k.answered, Clock: now}) {
			return false
		}
		k.unreported = false
	}
	return true
}

// NoteReport records the time that m reports, if any. It makes up for a gateway's slow clock, by
// which all of its sockets would look silent.
func (o *Owner) NoteReport(number uint64, m *Seen, now int64) {
	at := m.Answered
	if lag := now - m.Clock; at != 0 && lag > maxLag {
		at += lag
	}
	o.NoteAnswer(number, m.Socket, at)
}

// NoteAnswer records the time of an automatic response, unless a later one is known.
func (o *Owner) NoteAnswer(number, n uint64, at int64) {
	if k := o.find(number).find(n); k != nil {
		k.answered = max(k.answered, at)
	}
}

// Answered returns the latest time that was noted for a socket, or 0.
func (o *Owner) Answered(number, n uint64) int64 {
	if k := o.find(number).find(n); k != nil {
		return k.answered
	}
	return 0
}
