package js

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/binary"
	"io"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/codec"
	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/body"
	"github.com/ringfence/ringfence/actor/workers/js/internal/budget"
	"github.com/ringfence/ringfence/transport"
)

// This file is the caller's side of stub.fetch. fetch_object.go has the object's.

const pullMethod = quietPrefix + "pull"

// stubFetch is one stub.fetch, and then the calls that carry the pieces of its bodies. Those need
// no event: the fetch has passed the caller's output gate, and writeInlet passes it for each piece
// that JavaScript makes.
type stubFetch struct {
	op     operation
	ctx    context.Context // only its values count
	to     actor.Ref       // nil until the fetch has left
	upload *upload         // nil if the body travels in the call

	keepEncoded bool
}

func (s *step) fetchObject(a engine.Args) (any, error) {
	f, request, kind := &stubFetch{keepEncoded: a.Bool(5)}, a.List(3), string(callFetch)
	from, err := s.in.inletToPush(request.Any(3))
	if err != nil {
		return nil, err
	}
	if from != nil && from.whole != nil && len(from.whole) <= keptUpload {
		request[3] = from.whole // it has arrived already, so one call is enough
		from.close()
		from = nil
	}
	if from != nil {
		f.upload = &upload{from: from, next: from.Next, request: request, secret: rand.Text(),
			answered: make(chan struct{})}
		request[3], kind = []any{f.upload.secret, float64(from.Length())}, string(callUpload)
	}
	arg, err := encodeArgument(kind, a.Any(3))
	if err != nil {
		err = engine.Throw("RangeError", "cannot send the call of fetch: %v", err)
	} else {
		f.op, err = s.begin(a)
	}
	if err != nil {
		from.close()
		return nil, err
	}
	if from != nil && from.writer == nil {
		from.detach() // a call that was made must arrive, even if its request has ended
	}
	to := actor.ID{Class: a.Text(1), Key: a.Text(2)}
	if err := s.sendCall(to, "fetch", arg, f.finish); err != nil {
		f.finish(nil, err)
	} else {
		c := s.calls[len(s.calls)-1]
		c.fetch = f
		c.joinSeries(a.Int(4))
	}
	return nil, nil
}

// inletToPush returns the inlet of a request's body, or nil if the body travels in the call.
func (in *instance) inletToPush(content any) (*inlet, error) {
	if sizeOf(content) <= maxCall-pieceBytes { // the headers need room too
		return in.iso.takeInlet(content)
	}
	return in.holdToPush(content)
}

// holdToPush returns an inlet for a complete body that is too large for its call.
func (in *instance) holdToPush(content any) (*inlet, error) {
	l := in.newInlet(in.newNumber())
	if err := l.openShared(bodyOf(content)); err != nil {
		return nil, err
	}
	l.use()
	return l, nil
}

// noteLeft is called when the fetch has left.
func (f *stubFetch) noteLeft(ctx context.Context, to actor.Ref) {
	f.ctx, f.to = ctx, to
	if f.upload != nil {
		f.op.sc.in.goDeliver(func() { f.push(f.upload) })
	}
}

// send makes a further call to the object. It gives up when life ends.
//
// Each call gets its own Ref. When its connection is replaced, a Ref keeps its order by sending
// nothing until all its calls are answered. A cancel would then wait for the pull that it should
// end, and a push for the fetch that needs its piece. The stub's Ref may also be full of calls that
// wait for pushes, because a client limits the calls of one Ref.
func (f *stubFetch) send(life context.Context, method string, arg []byte) ([]byte, error) {
	// A body goes on, or is cancelled, even if a later call of the stub has failed.
	ctx := transport.WithSeries(context.WithoutCancel(f.ctx), nil)
	ctx, cancel := context.WithTimeout(ctx, callTime)
	defer cancel()

	in := f.op.sc.in
	to := cmp.Or(in.findStore(f.to.ID()), f.to)
	var raw codec.SharedRaw
	err := to.Start(ctx, method, codec.SharedRaw(arg)).Wait(life, &raw)
	return in.screenObjectReply(f.to.ID(), raw), err
}

func (f *stubFetch) finish(raw []byte, err error) {
	if f.upload != nil {
		raw, err = f.finishUpload(raw, err)
	}
	if err != nil {
		f.op.failCall(err)
		return
	}
	f.op.complete(f.receive(raw))
}

// receive returns the result of the fetch. A stream becomes an inlet. So does a large body in the
// Worker, which mostly passes it on; an object would keep one that it ignores for minutes.
func (f *stubFetch) receive(raw []byte) (any, error) {
	in := f.op.sc.in
	result, err := decodeResult(string(callFetch), raw)
	pair, _ := result.([]any)
	if err != nil || pair[0] == false {
		return result, err
	}
	a := readAnswer(pair[1])
	// A stream gets its inlet even if the caller has ended, because closing that cancels it.
	coding := f.codingToUndo(a)
	if a.rest == nil && (len(raw) <= heldBody && coding == "" || in.life.Err() != nil) {
		return result, nil
	} else if a.rest == nil && in.object != nil && coding == "" {
		return in.holdResult(string(callFetch), raw)
	}
	l, err := f.openBody(a, coding)
	if err != nil {
		return nil, err
	}
	a.encoded = a.encoded && coding == ""
	pair[1] = a.withInlet(l).list()
	return result, nil
}

// codingToUndo returns the coding of a body that its handler has encoded itself, if the caller
// reads it decoded, or else "".
func (f *stubFetch) codingToUndo(a answer) string {
	if !a.encoded || f.keepEncoded || a.rest == nil && sizeOf(a.body) == 0 {
		return ""
	}
	coding := parseLines(a.lines).Get("Content-Encoding")
	if f.op.sc.in.iso.version.decodes(coding) {
		return coding
	}
	return ""
}

// openBody returns an inlet for the body of an object's answer, which undoes a coding unless that
// is "".
func (f *stubFetch) openBody(a answer, coding string) (*inlet, error) {
	in := f.op.sc.in
	l, first := in.newInlet(in.newNumber()), bodyOf(a.body)
	stream, streams := a.rest.([]any)
	switch {
	case streams && coding == "":
		l.open(&body.Reader{Piece: first, Next: f.newPuller(l, stream, len(first))}, a.length)
	case streams:
		l.openZipped(&body.Reader{Piece: first, Next: f.newPuller(l, stream, len(first))}, a.length,
			coding)
	case coding != "":
		account := in.iso.rt.budget.Account(budget.Bodies)
		account.Add(len(first))
		l.onClose(account.Close)
		l.openZipped(bytes.NewReader(first), int64(len(first)), coding)
	case l.openShared(first) != nil:
		return nil, errResultDropped
	}
	return l, nil
}

// newPuller returns the function that pulls the next piece of a stream, after a first piece of held
// bytes. If l closes before the end, the stream is cancelled.
func (f *stubFetch) newPuller(l *inlet, stream engine.Args, held int) func() ([]byte, error) {
	pull := func(life context.Context, cancels bool) ([]byte, error) {
		arg, _ := encodeArgument(string(callPull), // these types cannot fail
			[]any{stream.Number(0), stream.Number(1), cancels})
		return f.send(life, pullMethod, arg)
	}
	l.notePulled(stream.Number(1))
	ended := l.in.deliverAfter(l.life, func() {
		_, _ = pull(context.Background(), true) // or else the object gives up after unpulledTime
	})
	account := l.in.iso.rt.budget.Account(budget.Bodies)
	account.Add(held)
	l.onClose(account.Close)
	return func() ([]byte, error) {
		account.Release(held)
		raw, err := pull(l.life, false)
		held = len(raw)
		if err != nil {
			return nil, err
		}
		account.Add(held)
		piece, end := l.in.iso.version.decodePiece(raw)
		if end != nil {
			ended()
		}
		return piece, end
	}
}

// pulledPiece is the result of a pull. It crosses as the list of its fields. It has a codec of its
// own, because the general one would copy each piece four more times.
type pulledPiece struct {
	data []byte
	last bool
}

// Bytes of msgpack.
const (
	pieceHead = "\x92\xc6" // a list of two, whose first element is a byte string
	packedNo  = 0xc2
	packedYes = 0xc3
)

func (p pulledPiece) encode() []byte {
	head := binary.BigEndian.AppendUint32([]byte(string(returned)+pieceHead), uint32(len(p.data)))
	if p.last {
		return wrap(string(head), p.data, packedYes)
	}
	return wrap(string(head), p.data, packedNo)
}

// decodePiece returns the piece in the reply of a pull, and the end of its stream.
func (v *version) decodePiece(raw []byte) (piece []byte, end error) {
	var last bool
	if how, b, _ := unwrap(raw, ""); how == returned && len(b) > 6 && string(b[:2]) == pieceHead {
		piece, last = b[6:len(b)-1], b[len(b)-1] == packedYes
	} else {
		result, err := decodeResult(string(callPull), raw)
		if err != nil {
			return nil, err
		}
		pair := engine.Args(result.([]any))
		list := pair.List(1)
		if !pair.Bool(0) { // the tree of an error has its name, message and stack from index 2 on
			return nil, v.thrown(engine.Args{pair.Any(1), list.Any(2), list.Any(3), list.Any(4)}, 0)
		}
		piece, last = list.Bytes(0), list.Bool(1)
	}
	if last {
		end = io.EOF
	}
	return piece, end
}
