package js

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/budget"
	"github.com/ringfence/ringfence/actor/workers/js/internal/pending"
)

// This file streams the body of a request to an object. The call of fetch has a secret in place of
// the body, and the caller pushes the pieces under that secret, one at a time.
//
// A push is no event. Otherwise an object that reads its request in a critical section would wait
// for a piece that waits for the section's end. Its reply says only whether more is wanted.

const (
	pushMethod = quietPrefix + "push"
	// keptUpload is the largest upload that Go reads to its end if its response comes first.
	keptUpload = 8 << 20
)

// The argument of a push is a byte string: its kind, the piece's offset in 8 bytes, the secret's
// length in one, the secret, and the piece. Nodes exchange it: add kinds, and change none.
const (
	pushMore   = 'm'
	pushLast   = 'l'
	pushBroken = 'b'
	pushReview = 'r' // see askHolder; its offset is the time left, in milliseconds
	pushKept   = 'k' // see askWhetherKept
	// These two have the secret of a mailbox: see session_mailbox.go.
	pushPoll    = 'p'
	pushSession = 's'
)

func encodePush(kind byte, offset int, secret string, piece []byte) []byte {
	head := binary.BigEndian.AppendUint64([]byte{kind}, uint64(offset))
	return wrap(string(append(head, byte(len(secret))))+secret, piece)
}

var (
	errUploadLost = connectionLost{errors.New("the sender of the request has failed or left")}
	errUploadSize = engine.Throw("RangeError", "cannot send the request: its body has more than "+
		"30 MiB, and its object has just been given a name; try again in 10 seconds")
)

// upload is the caller's side of a streamed request, or of a stream in a method's arguments.
type upload struct {
	from     *inlet
	next     func(context.Context) ([]byte, error) // reads from
	request  []any                                 // nil for a method
	secret   string
	answered chan struct{} // closed when the fetch has its reply
}

// push sends the body. It reads nothing until the object knows the secret, because the fetch may
// wait in a mailbox, be sent again to a new owner, or be refused by object.forward.
func (f *stubFetch) push(u *upload) {
	offset := 0
	put := func(life context.Context, kind byte, piece []byte) (wanted bool) {
		raw, err := f.send(life, pushMethod, encodePush(kind, offset, u.secret, piece))
		offset += len(piece)
		return err == nil && len(raw) == 1 && raw[0] == packedYes
	}
	for pause := time.Millisecond; ; pause = min(2*pause, time.Second/4) {
		answered := closed(u.answered)
		if put(context.Background(), pushMore, nil) {
			break
		} else if answered {
			u.from.close()
			return
		}
		select {
		case <-u.answered:
		case <-time.After(pause):
		}
	}
	defer u.from.close()
	for life := u.from.life; ; {
		quiet, cancel := context.WithTimeout(context.Background(), pullTime)
		piece, end := u.next(quiet)
		if end == quiet.Err() { // an empty piece shows that the sender lives
			end = nil
		}
		cancel()
		if end == io.EOF && put(life, pushLast, piece) {
			return
		}
		if end != nil || !put(life, pushMore, piece) {
			put(context.Background(), pushBroken, nil)
			return
		}
	}
}

// finishUpload takes the reply of the fetch. An object that only forwards its calls refuses the
// call's kind before any code runs, and then gets the whole body in one call: see object.forward.
func (f *stubFetch) finishUpload(raw []byte, err error) ([]byte, error) {
	u := f.upload
	defer close(u.answered)
	if err == nil { // the object may read on while it streams its response
		u.from.outliveCall()
		return raw, nil
	}
	defer u.from.reading.Store(false)
	defer u.from.close()
	e, ok := errors.AsType[*actor.Error](err)
	if !ok || e.Code != actor.CodeBadArgument || f.to == nil {
		return nil, err
	}
	if u.request[3], err = u.from.readWhole(maxCall, errUploadSize); err != nil {
		return nil, passedOn(err)
	}
	arg, err := encodeArgument(string(callFetch), u.request)
	if err != nil {
		return nil, errUploadSize
	}
	return f.send(context.Background(), "fetch", arg)
}

// outliveCall ties a body to its instance again, once the call that passes it on has its reply.
func (l *inlet) outliveCall() {
	stop := context.AfterFunc(l.in.life, l.close)
	l.onClose(func() { stop() })
	l.reading.Store(false)
}

// arrival is the object's side of a streamed request.
type arrival struct {
	inlet  *inlet
	to     *io.PipeWriter
	lost   error       // the reader gets it if the upload breaks
	silent *time.Timer // ends the upload of a sender that has died
	offset atomic.Int64
}

// arrivals has the uploads that the objects of a Runtime receive, by their secrets.
type arrivals struct{ sync.Map }

// streamBytes is the charge with which a stream begins. So a full budget refuses new streams, and
// breaks no old ones.
const streamBytes = 4 << 10

// openArrival returns the inlet that gets the pushes under a secret.
func (in *instance) openArrival(secret string, length int64, lost error) *inlet {
	l, all := in.newInlet(in.newNumber()), &in.iso.rt.arrivals
	from, to := io.Pipe()
	l.open(from, length)
	a := &arrival{inlet: l, to: to, lost: lost,
		silent: time.AfterFunc(unpulledTime, func() { to.CloseWithError(lost) })}
	all.Store(secret, a)
	l.onClose(func() {
		all.CompareAndDelete(secret, a)
		a.silent.Stop()
		_ = from.Close() // it cannot fail
	})
	return l
}

// serveUpload is object.fetch for a request whose body has a secret and a length.
func (o *object) serveUpload(ctx context.Context, r engine.Args, cf any) (any, error) {
	in, err := o.enter(ctx)
	if err != nil {
		return nil, err
	}
	length := int64(r.List(3).Number(1))
	l := in.openArrival(r.List(3).Text(0), length, errUploadLost)
	v, err := o.eventOn(ctx, in, "fetch", r.Text(0), r.Text(1), withLength(r.Text(2), int(length)),
		l.handle(), cf)
	if err == nil {
		v, err = o.reply(ctx, v)
	}
	if stream, ok := readAnswer(v).rest.([]any); ok {
		if p := in.iso.pipe(engine.Args(stream).Int(0)); p != nil && p.in == in {
			p.pulls.upload.Store(l)
			return v, nil
		}
	}
	return v, o.keepUpload(ctx, l, err)
}

// keepUpload is inlet.keep within an event. It returns result, unless the event cannot go on.
func (o *object) keepUpload(ctx context.Context, l *inlet, result error) error {
	// Most bodies that nobody has touched are never read, so they must not fill a short budget.
	if l == nil || !l.mayBeReadLater() || !l.used.Load() && !o.rt.hasPlentyOfRoom() {
		l.close()
		return result
	}

	if err := o.awaitUpload(ctx, l.in, l.keep); err != nil {
		return err
	}
	return result
}

// awaitUpload lets an event of in wait for a body before it replies.
func (o *object) awaitUpload(ctx context.Context, in *instance, wait func(context.Context)) error {
	defer o.use(in)()
	return o.state.Await(ctx, func(ctx context.Context) error {
		wait(ctx)
		return nil
	})
}

// mayBeReadLater reports whether code may read a body after its handler has returned.
//
// A callback that has yet to run counts as an operation. Otherwise a busy node would drop a body
// between the end of one read and the step that begins the next.
func (l *inlet) mayBeReadLater() bool {
	in := l.in
	return l.life.Err() == nil && (l.reading.Load() || in.hasWaitUntil() ||
		in.object != nil && in.hasWork(pending.Operation|pending.Timer))
}

func (rt *Runtime) hasPlentyOfRoom() bool { return rt.budget.Room() > rt.budget.Limit()/4 }

// keep reads the rest of an upload before its response ends. A sender stops when it has the
// response, so code that saves the body in the background would lose it.
func (l *inlet) keep(ctx context.Context) {
	if l.Length() <= keptUpload {
		_ = l.ReadAhead(ctx, keptUpload) // the reader gets the error
	}
	l.closeUnlessUsed()
}

// closeUnlessUsed closes a body that nobody has touched after lingerTime.
func (l *inlet) closeUnlessUsed() {
	idle := time.AfterFunc(lingerTime, func() {
		if !l.used.Load() {
			l.close()
		}
	})
	l.onClose(func() { idle.Stop() })
}

// servePush implements family.Family.ServeDirect. It returns when the body has taken the piece.
func (rt *Runtime) servePush(conn context.Context, arg []byte) []byte {
	kind, b, _ := unwrap(arg, "")
	if len(b) < 9 || len(b) < 9+int(b[8]) {
		return []byte{packedNo}
	}
	offset, secret, piece := int64(binary.BigEndian.Uint64(b)), b[9:][:b[8]], b[9:][b[8]:]
	if kind == pushReview {
		rt.serveReview(string(secret), time.Duration(offset)*time.Millisecond)
		return []byte{packedYes}
	} else if kind == pushPoll || kind == pushSession {
		return rt.serveSession(conn, kind, string(secret), piece)
	} else if kind == pushKept {
		a, ok := rt.arrivals.Load(strings.TrimPrefix(string(secret), keptPrefix))
		if ok && a.(*arrival).inlet.kept.Load() {
			return []byte{packedYes}
		}
		return []byte{packedNo}
	}
	account := rt.budget.Account(budget.Bodies)
	defer account.Close()
	account.Add(len(arg))
	if a, ok := rt.arrivals.Load(string(secret)); ok && a.(*arrival).add(kind, offset, piece) {
		return []byte{packedYes}
	}
	return []byte{packedNo}
}

// add reports whether the body has taken a piece. One that is missing or repeated ends the upload.
func (a *arrival) add(kind byte, offset int64, piece []byte) bool {
	a.silent.Stop()
	if kind == pushBroken || !a.offset.CompareAndSwap(offset, offset+int64(len(piece))) {
		a.to.CloseWithError(a.lost)
		return false
	}
	if len(piece) > 0 {
		if _, err := a.to.Write(piece); err != nil {
			return false
		}
	}
	if kind == pushLast {
		return a.to.Close() == nil
	}
	a.silent.Reset(unpulledTime)
	return true
}
