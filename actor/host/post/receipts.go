package post

import (
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/retry"
	"github.com/ringfence/ringfence/ring/util/decode"
	"github.com/ringfence/ringfence/store/shard"
)

// MethodPrefix and the name of the receiver's method make the reserved method as which a message
// travels. Its argument is an encoded Envelope.
const MethodPrefix = "message."

// Method returns the receiver's method if a call of this name is a delivery.
func Method(called string) (string, bool) { return strings.CutPrefix(called, MethodPrefix) }

// Envelope is one delivery of a message.
type Envelope struct {
	From actor.ID
	Seq  Seq
	// After is the origin's last waiting message for this receiver before Seq. The receiver may
	// take all numbers in between as done.
	After Seq
	Again bool // an earlier delivery may have run
	Message
}

// Encode returns the form in which e travels.
func (e *Envelope) Encode() []byte {
	m, _ := e.encode()
	b := append(make([]byte, 0, len(m)+len(e.From.Class)+len(e.From.Key)+32), format, 0)
	if e.Again {
		b[1] = 1
	}
	return append(e.After.append(e.Seq.append(appendID(b, e.From))), m...)
}

// DecodeEnvelope decodes what Encode made. Arg aliases b.
func DecodeEnvelope(b []byte) (e Envelope, err error) {
	d := decode.Reader{Rest: b}
	d.Format(format)
	e.Again = d.Byte() != 0
	e.From = readID(&d)
	e.Seq = readSeq(&d)
	e.After = readSeq(&d)
	rest := d.Take(uint64(len(d.Rest)))
	if d.Err == nil && (e.From.Validate() != nil || e.After.compare(e.Seq) >= 0) {
		d.Fail("its sender or its number is invalid")
	}
	if err := d.End("the envelope of a message"); err != nil {
		return e, err
	}
	e.Message, err = DecodeMessage(rest)
	return e, err
}

// Reply returns the message that brings the result of m to its sender from. It begins at origin.
// err is nil, or has a name.
func (m *Message) Reply(from actor.ID, origin Origin, value []byte, err *actor.Error) *Message {
	r := actor.Reply{Tag: m.Tag, Value: value}
	if len(value) > MaxResult {
		r.Value, err = nil, &actor.Error{App: "reply-too-large", Object: m.To,
			Message: m.Method + " ran, but its result has more than 256 KiB"}
	}
	if err != nil {
		r.Err = &actor.Error{Code: actor.CodeApp, Outcome: err.Outcome, Remote: err.Remote,
			App: retry.Cut(err.App), Message: retry.Cut(err.Message), Object: m.To}
	}
	arg, failed := actor.Marshal(r)
	if failed != nil { // the value is nested as deep as any may be, and has no room in the reply
		return m.Reply(from, origin, nil, &actor.Error{App: "reply-too-large",
			Message: m.Method + " ran, but its result cannot be sent: " + failed.Error()})
	}
	return &Message{Origin: origin, To: from, Method: m.ReplyTo, Arg: arg, Cause: m.Cause}
}

// Receipts say which messages of one origin a receiver takes as done. They are sorted, and no two
// touch.
type Receipts []span

// span is the numbers after after, up to and including last.
type span struct{ after, last Seq }

// ReceiptsPrefix returns the prefix of the keys of an object's receipts.
func ReceiptsPrefix(id actor.ID) []byte {
	return shard.MetaKey(id.Class, id.Key, shard.MetaReceipts)
}

// ReceiptsKey returns the key of an object's receipts for an origin.
func ReceiptsKey(id actor.ID, o Origin) []byte { return o.append(ReceiptsPrefix(id)) }

// Has reports whether a message is done.
func (r Receipts) Has(s Seq) bool {
	i, _ := slices.BinarySearchFunc(r, s, func(x span, s Seq) int { return x.last.compare(s) })
	return i < len(r) && r[i].after.compare(s) < 0
}

// With returns the receipts after the message of e has run.
func (r Receipts) With(e *Envelope) Receipts {
	next := span{e.After, e.Seq}
	var before, behind Receipts
	for _, x := range r {
		switch {
		case x.last.compare(next.after) < 0:
			before = append(before, x)
		case next.last.compare(x.after) < 0:
			behind = append(behind, x)
		default:
			if x.after.compare(next.after) < 0 {
				next.after = x.after
			}
			if x.last.compare(next.last) > 0 {
				next.last = x.last
			}
		}
	}
	return append(append(before, next), behind...)
}

// Encode returns the stored form.
func (r Receipts) Encode() []byte {
	b := append(make([]byte, 0, 1+12*len(r)), format)
	for _, x := range r {
		b = x.last.append(x.after.append(b))
	}
	return b
}

// DecodeReceipts decodes what Encode made. It takes no bytes for no receipts.
func DecodeReceipts(b []byte) (r Receipts, _ error) {
	if len(b) == 0 {
		return nil, nil
	}
	d := decode.Reader{Rest: b}
	for d.Format(format); len(d.Rest) > 0; {
		r = append(r, span{readSeq(&d), readSeq(&d)})
	}
	return r, d.End("the receipts of messages")
}
