package js

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"io"
	"log/slog"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

// This file is an object's side of stub.fetch. fetch_stub.go has the caller's.

const (
	// replyBytes is the largest body that travels in the reply. A larger one is pulled.
	replyBytes = 16 << 20
	// pullTime is how long a pull waits before it returns nothing. So a caller that has died holds
	// no event for long.
	pullTime = 20 * time.Second
	// unpulledTime is how long a stream stays open without a pull. It is less than the minute after
	// which the host drops an idle object, so that the stream hears of its end.
	unpulledTime = 50 * time.Second
)

// pulls is what the pipe of an object has beside. Only the event that has the turn uses it.
type pulls struct {
	// secret keeps a caller from pulling a stream of a later instance, or of another caller.
	secret   float64
	unpulled *time.Timer
	upload   atomic.Pointer[inlet] // of the request; it ends with the response
	work     *work

	holder actor.ID    // the object that has called; zero if there is none
	asking atomic.Bool // see askHolder
}

var errStreamLost = &actor.Error{Code: actor.CodeAborted, Outcome: actor.MayHaveRun,
	Retryable: true, Message: "The response has ended early, because its Durable Object has " +
		"moved or was reset, or because nobody has read it for too long."}

// serveFetch runs the object's fetch. The content has the method, URL, headers, body and cf.
func (o *object) serveFetch(ctx context.Context, content any) (any, error) {
	v, err := o.fetch(ctx, content)
	if name := readAnswer(v).socket; name != nil {
		return o.event(ctx, "socketUnwanted", name, textNoUpgrade)
	}
	return v, err
}

func (o *object) fetch(ctx context.Context, content any) (any, error) {
	list, _ := content.([]any)
	r := engine.Args(list)
	var body, cf any
	length := -1
	switch b := r.Any(3).(type) {
	case string:
		body, length = b, len(b)
	case []byte:
		body, length = b, len(b)
	}
	if text := r.Text(4); text != "" {
		cf = text
	}
	if r.List(3) != nil {
		return o.serveUpload(ctx, r, cf)
	}
	v, err := o.event(ctx, "fetch", r.Text(0), r.Text(1), withLength(r.Text(2), length), body, cf)
	if err != nil {
		return nil, err
	}
	return o.reply(ctx, v)
}

// withLength returns headers that say the true length of a body, or none if that is negative.
func withLength(lines string, length int) string {
	if strings.Contains(lines, "content-length") {
		h := parseLines(lines)
		h.Del("Content-Length")
		lines = headerLines(h)
	}
	if length < 0 {
		return lines
	}
	if lines != "" {
		lines += "\n"
	}
	return lines + "content-length\n" + strconv.Itoa(length)
}

// reply returns what travels of the response that a handler has just returned. It opens a stream if
// the body is not complete after one step of its pump.
func (o *object) reply(ctx context.Context, response any) (any, error) {
	a := readAnswer(response)
	if a.rest == nil && sizeOf(a.body) <= replyBytes {
		return decoded(a).list(), nil
	}
	// Nothing has waited since the handler's end, but the instance may have ended just before.
	in, list := o.alive(), engine.Args(response.([]any))
	if in == nil || list.Int(7) != in.number {
		return nil, errStreamLost
	}
	p, err := in.openPipe(ctx, &a)
	if err != nil {
		return nil, err
	}
	if err := p.takeFirstPiece(ctx, &a); err != nil {
		return nil, err
	}
	if a.rest == nil {
		a = decoded(a)
	}
	return a.list(), nil
}

// openPipe moves the body of a into a pipe. In an object, a then names the pipe for pulls.
func (in *instance) openPipe(ctx context.Context, a *answer) (*pipe, error) {
	number := engine.Args{a.rest}.Int(0)
	if a.rest == nil {
		number, a.length = in.newNumber(), int64(sizeOf(a.body))
	}
	from, err := in.iso.takeInlet(a.body)
	if err != nil {
		return nil, err
	}
	var pulled *pulls
	if in.object != nil {
		pulled = &pulls{secret: float64(rand.Uint64() >> 11), work: in.beginWork(streamWork),
			holder: in.object.host.Caller(ctx)}
	}
	p := in.newPipe(number, pulled, from)
	if a.rest == nil {
		err = p.fill(ctx, bodyOf(a.body))
	}
	a.body = nil
	if pulled != nil {
		pulled.unpulled = time.AfterFunc(unpulledTime, p.giveUp)
		a.rest = []any{float64(number), pulled.secret}
		p.noteServed()
	}
	if err != nil && pulled != nil {
		p.closePulled()
		return nil, err
	}
	return p, nil
}

// takeFirstPiece gives a the bytes of one step of the pump. So a short stream needs no pull.
func (p *pipe) takeFirstPiece(ctx context.Context, a *answer) error {
	if err := p.resume(ctx); err != nil {
		return err
	}
	piece, end := p.take()
	a.body = append([]byte{}, piece...)
	if end == io.EOF {
		p.closePulled()
		a.rest = nil
	}
	return nil
}

// decoded undoes gzip in a complete body that its handler has encoded itself, as any fetch does.
func decoded(a answer) answer {
	if !a.encoded || parseLines(a.lines).Get("Content-Encoding") != "gzip" {
		return a
	}
	if z, err := gzip.NewReader(bytes.NewReader(bodyOf(a.body))); err == nil {
		b, err := io.ReadAll(io.LimitReader(z, replyBytes+1))
		if err == nil && len(b) <= replyBytes {
			a.body, a.encoded = b, false
		}
	}
	return a
}

func (p *pipe) resume(ctx context.Context) error {
	if !p.resumes() {
		return nil
	}
	_, err := p.in.event(ctx, nil, "pump", p.number, true)
	return err
}

func (p *pipe) closePulled() (open bool) {
	p.pulls.unpulled.Stop()
	p.pulls.work.end()
	return p.close()
}

// giveUp cancels a stream that nobody pulls any more.
func (p *pipe) giveUp() {
	defer p.pulls.work.end()
	if p.close() {
		p.in.mu.Lock()
		p.in.wake(p.in.loop.Post(nil, p.pump(false)))
	}
}

// servePull returns the next piece of a stream, and whether it is the last. The content has the
// stream's number and secret, and whether to cancel it instead.
//
// A piece is taken in the event's turn, and leaves as its reply. So it passes the output gate,
// after all that the object wrote before it. Otherwise a client could see what is lost later.
//
// A pull is no event of the instance: it makes none, and does not wait for new code.
func (o *object) servePull(ctx context.Context, content any) (any, error) {
	list, _ := content.([]any)
	a, in := engine.Args(list), o.alive()
	var p *pipe
	if in != nil {
		p = in.iso.pipe(a.Int(0))
	}
	cancels, known := a.Bool(2), p != nil && p.in == in && p.pulls.secret == a.Number(1)
	switch {
	case cancels && known:
		return nil, p.cancel(ctx)
	case cancels:
		return nil, nil
	case !known:
		return nil, errStreamLost
	}
	o.lastEvent = time.Now()
	p.pulls.unpulled.Reset(pullTime + unpulledTime)
	piece, err := o.nextPiece(ctx, p)
	if err == nil {
		p.pulls.unpulled.Reset(unpulledTime)
		return pulledPiece{piece, false}, nil
	}
	if err == io.EOF {
		err = o.keepUpload(ctx, p.pulls.upload.Swap(nil), err)
	}
	if err == errStreamLost || err == errResponseDropped {
		_ = p.cancel(ctx) // the caller hears an error anyway
	}
	p.closePulled()
	if t, ok := errors.AsType[*thrown](err); ok {
		in.logThrown(ctx, slog.LevelInfo, t)
	}
	if err != io.EOF && err != io.ErrClosedPipe { // the caller itself has cancelled
		return nil, err
	}
	return pulledPiece{piece, true}, nil
}

func (p *pipe) cancel(ctx context.Context) (err error) {
	if p.closePulled() {
		_, err = p.in.event(ctx, nil, "pump", p.number, false)
	}
	return err
}

// nextPiece waits up to pullTime for a piece.
func (o *object) nextPiece(ctx context.Context, p *pipe) ([]byte, error) {
	if err := p.resume(ctx); err != nil {
		return nil, err
	}
	select {
	case <-p.news:
	default:
	}
	if piece, end := p.take(); len(piece) > 0 || end != nil || p.from == nil && !p.starves() {
		return piece, end
	}
	limit := time.NewTimer(pullTime)
	defer limit.Stop()
	err := o.state.Await(ctx, func(ctx context.Context) error {
		return p.pulls.work.await(ctx, p.news, limit.C)
	})
	if errors.Is(err, actor.ErrMoved) { // the pull notices that before the instance does
		p.in.cutOff(errStreamLost, p.pulls.work)
	}
	if err != nil {
		return nil, err
	}
	return p.take()
}
