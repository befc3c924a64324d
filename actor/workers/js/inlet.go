package js

import (
	"bytes"
	"context"
	"errors"
	"io"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/body"
	"github.com/ringfence/ringfence/actor/workers/js/internal/budget"
)

// inlet is a body that stays in Go. JavaScript knows it by its number, and either reads it or passes
// it on unread: see runtime/inlet.js. It ends with its instance at the latest.
type inlet struct {
	*body.Body // nil until open
	in         *instance
	number     int

	life   context.Context
	cancel context.CancelCauseFunc
	detach func() bool // lets it outlive its instance
	unread *time.Timer
	isOpen atomic.Bool // it has its body or its connection
	used   atomic.Bool // JavaScript has begun to read it, or has passed it on
	// reading says that a read waits, or that the body is passed on and has no response yet.
	reading atomic.Bool
	passed  atomic.Bool  // Go reads it in place of JavaScript
	kept    atomic.Bool  // its sender must not end with the reply: see payload_keep.go
	usedAt  atomic.Int64 // the age of the instance when it was opened, or last used

	writer *io.PipeWriter // set if JavaScript writes it: see inlet_write.go
	zipped *inlet         // set if it decodes another one
	coding string         // set if another one decodes it
	socket *clientSocket  // set in place of Body after an upgrade
	tcp    *tcpSocket     // set in place of Body by connect
	whole  []byte         // set if it was complete from the start
	pinned int            // the bytes of a complete response that it reads piece by piece

	returned chan struct{} // closed when the method that has got it has returned: see awaitLeftover
}

const (
	// heldBody is the size from which a complete body stays in Go, and counts in the budget.
	heldBody = 64 << 10
	// unreadTime is how long a body that nobody reads may keep its connection.
	unreadTime = 5 * time.Minute
)

var (
	errBodyGone = engine.Throw("Error", "cannot read the body: its request or object has ended, "+
		"or nobody has read it for 5 minutes, or its source has moved or was updated; read a body "+
		"soon after its fetch")
	errBodySize = engine.Throw("RangeError", "cannot read the body at once: it does not fit into "+
		"an isolate; read it as a stream, or pass it on unread")
)

// connectionLost is a failure of the network.
type connectionLost struct{ error }

// networkReader reports the errors of a connection as connectionLost.
type networkReader struct{ io.Reader }

func (r networkReader) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	if err != nil && err != io.EOF {
		err = connectionLost{err}
	}
	return n, err
}

var inletFuncs = map[string]stepFunc{
	"readInlet":  (*step).readInlet,
	"readUpload": (*step).readUpload,
	"peekInlet":  (*step).peekInlet,
	"openInlet":  (*step).openInlet,
	"writeInlet": (*step).writeInlet,
	"awaitInlet": (*step).awaitInlet,
	// checkBodySize throws if a body is too large to be read at once.
	"checkBodySize": func(s *step, a engine.Args) (any, error) {
		if a.Int(0) > s.in.iso.rt.maxWholeBody() {
			return nil, errBodySize
		}
		return nil, nil
	},
	"closeInlet": func(s *step, a engine.Args) (any, error) {
		s.in.iso.inlet(a.Int(0)).close()
		return nil, nil
	},
}

func (rt *Runtime) maxWholeBody() int { return rt.cfg.Memory - rt.cfg.Memory/8 }

// newNumber returns a number for an inlet or a pipe. Those that JavaScript chooses are positive.
func (in *instance) newNumber() int { return -int(in.iso.numbers.Add(1)) }

func (in *instance) newInlet(number int) *inlet {
	l := &inlet{in: in, number: number}
	l.life, l.cancel = context.WithCancelCause(context.Background())
	stop := context.AfterFunc(in.life, l.close)
	l.detach = stop
	in.iso.inlets.Store(number, l)
	l.onClose(func() {
		stop()
		in.iso.inlets.Delete(number)
	})
	return l
}

// inlet returns nil if the inlet was closed.
func (iso *isolate) inlet(number int) *inlet {
	v, _ := iso.inlets.Load(number)
	if l, ok := v.(*inlet); ok && l.life.Err() == nil && l.in.life.Err() == nil {
		return l
	}
	return nil
}

// body is inlet for one that has a body. Loaded code may name any other, and a read of that would
// panic on a goroutine of its own.
func (iso *isolate) body(number int) *inlet {
	if l := iso.inlet(number); l != nil && l.isOpen.Load() && l.Body != nil {
		return l
	}
	return nil
}

// takeInlet returns the inlet that JavaScript has given as a body, or nil for any other body. The
// caller must close it.
func (iso *isolate) takeInlet(content any) (*inlet, error) {
	number, ok := content.(float64)
	if !ok {
		return nil, nil
	}
	l := iso.body(int(number))
	if l == nil {
		return nil, errBodyGone
	}
	l.use()
	l.passed.Store(true)
	return l, nil
}

// open sets the source. Call it before JavaScript hears of the body.
func (l *inlet) open(source io.Reader, length int64) {
	l.Body = body.New(l.life, l.in.iso.rt.budget, source, length)
	l.usedAt.Store(int64(time.Since(l.in.born)))
	l.unread = time.AfterFunc(unreadTime, l.closeUnread)
	l.onClose(func() { l.unread.Stop() })
	l.isOpen.Store(true)
}

// closeUnread spares a body that has travelled in a call while its method runs. That body holds no
// connection, and limitArguments starts its timer again.
func (l *inlet) closeUnread() {
	if l.returned == nil || closed(l.returned) {
		l.close()
	}
}

func (l *inlet) openBytes(data []byte) {
	l.whole = data
	l.open(bytes.NewReader(data), int64(len(data)))
}

// openShared is openBytes with a charge for the data. If the budget refuses, it closes the inlet.
func (l *inlet) openShared(data []byte) error {
	rt := l.in.iso.rt
	data, release, err := rt.bodies.Hold(rt.budget, data)
	if err != nil {
		l.close()
		return err
	}
	l.onClose(release)
	l.openBytes(data)
	return nil
}

// charge counts n bytes in the budget until the inlet closes, or else closes it.
func (l *inlet) charge(n int) error {
	account := l.in.iso.rt.budget.Account(budget.Bodies)
	if err := account.Take(n); err != nil {
		l.close()
		return err
	}
	l.onClose(account.Close)
	return nil
}

func (l *inlet) use() {
	l.used.Store(true)
	l.reading.Store(true)
	l.usedAt.Store(int64(time.Since(l.in.born)))
	l.unread.Stop()
}

func (l *inlet) onClose(f func()) { context.AfterFunc(l.life, f) }

// close does nothing for nil.
func (l *inlet) close() {
	if l != nil {
		l.cancel(errBodyGone)
	}
}

// handle returns the inlet as a handler gets it.
func (l *inlet) handle() []any { return []any{l.number, float64(l.Length())} }

// reader returns a reader for the inlet's consumer. Its Close closes the inlet.
func (l *inlet) reader() io.ReadCloser {
	next := func() ([]byte, error) { return l.Next(context.Background()) }
	return &inletReader{body.Reader{Next: next}, l}
}

type inletReader struct {
	body.Reader
	inlet *inlet
}

func (r *inletReader) Close() error {
	r.inlet.close()
	return nil
}

// readWhole waits for the whole body. It returns tooLarge if that has more than limit bytes.
func (l *inlet) readWhole(limit int, tooLarge error) ([]byte, error) {
	if l.Length() > int64(limit) {
		return nil, tooLarge
	}
	switch end := l.ReadAhead(context.Background(), int64(limit)); {
	case end == nil:
		return nil, tooLarge
	case end != io.EOF:
		return nil, end
	}
	if whole := l.Whole(); whole != nil {
		return whole, nil
	}
	return nil, errBodyGone
}

// readInlet reads the next piece, or the whole body. That gathers in Go, so slow uploads do not
// fill the isolate. It stays charged until JavaScript has it, and closes the inlet.
func (s *step) readInlet(a engine.Args) (any, error) {
	whole := a.Bool(3)
	if l := s.in.iso.body(a.Int(1)); l != nil && whole {
		s.in.countBody(l)
	}
	return nil, s.startRead(a, func(l *inlet) ([]byte, error) {
		if !whole {
			return l.Next(context.Background())
		}
		if err := l.in.iso.gate.gather(l); err != nil {
			return nil, err
		}
		return l.readWhole(l.in.iso.rt.maxWholeBody(), errBodySize)
	})
}

// startRead runs read on a goroutine. The arguments begin with the operation, the inlet, and the
// instance that owns it.
func (s *step) startRead(a engine.Args, read func(*inlet) ([]byte, error)) error {
	l := s.in.iso.body(a.Int(1))
	if l == nil && a.Int(2) != s.in.number {
		return errOtherContext
	} else if l == nil {
		return errBodyGone
	}
	op, err := s.begin(a)
	if err != nil {
		return err
	}
	l.use()
	go func() {
		piece, err := read(l)
		if err == nil && l.life.Err() == nil {
			l.unread.Reset(unreadTime)
		}
		l.reading.Store(false)
		op.complete(readResult(piece, err))
	}()
	return nil
}

func readResult(piece []byte, err error) (any, error) {
	if t, ok := errors.AsType[*thrown](err); ok {
		return []any{false, t.tree}, nil
	}
	if lost, ok := errors.AsType[connectionLost](err); ok {
		return lost.Error(), nil
	}
	if err != nil && err != io.EOF {
		return nil, err
	}
	return []any{true, []any{piece, err == io.EOF}}, nil
}

// peekBytes is the largest body of a response that moves into the isolate unasked.
const peekBytes = 32 << 10

// peekInlet returns a small body that is still unused, or else nil. So a response that nobody reads
// frees its connection, and becomes the isolate's garbage. Without an inlet, it only ends the step.
func (s *step) peekInlet(a engine.Args) (any, error) {
	l := s.in.iso.body(a.Int(1))
	op, err := s.begin(a)
	if err != nil {
		return nil, err
	}
	if l != nil {
		op.setLineage(unasked)
	}
	go func() {
		var result any
		if l != nil && l.zipped != nil && l.zipped.ReadAhead(l.life, peekBytes) != io.EOF {
			l = nil // it may yet be passed on as it is
		}
		if l != nil && l.returned != nil && l.in.object != nil {
			result = l.awaitLeftover()
		} else if l != nil && !l.used.Load() {
			if whole, err := l.readWhole(peekBytes, errBodySize); err == nil && !l.used.Load() {
				result = whole
			}
		}
		op.complete(result, nil)
	}()
	return nil, nil
}

// awaitInlet completes when the inlet has closed.
func (s *step) awaitInlet(a engine.Args) (any, error) {
	l := s.in.iso.inlet(a.Int(1))
	if l == nil {
		return nil, errBodyGone
	}
	op, err := s.begin(a)
	if err == nil {
		l.onClose(func() { op.complete(nil, nil) })
	}
	return nil, err
}

// passedOn returns the end of an inlet as the end of the response that has passed it on.
func passedOn(end error) error {
	if _, lost := errors.AsType[connectionLost](end); lost {
		return &actor.Error{Code: actor.CodeApp, Outcome: actor.Ran, Retryable: true,
			Message: "Network connection lost."}
	} else if end == errArgumentLost {
		return &actor.Error{Code: actor.CodeApp, Outcome: actor.Ran, Message: textArgumentLost}
	}
	return end
}
