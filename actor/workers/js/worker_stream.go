package js

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/js/internal/budget"
)

// Stream is a body that is large, or that the Worker is still making. The Worker makes little more
// than Next has returned. One goroutine may use it.
type Stream struct {
	r       *request // nil if the body is complete
	pipe    *pipe    // set with r
	whole   []byte
	length  int64
	release func()
}

// Length returns the number of bytes in the whole body, or -1 if that is unknown.
func (s *Stream) Length() int64 { return s.length }

// Next waits for the next piece. At the end it returns io.EOF, possibly with a last piece.
func (s *Stream) Next(ctx context.Context) ([]byte, error) {
	piece, err := s.Borrow(ctx)
	return bytes.Clone(piece), err
}

// Borrow is Next without a copy: the piece is valid only until the next call. Do not change it.
func (s *Stream) Borrow(ctx context.Context) (piece []byte, end error) {
	if s.r == nil {
		piece, s.whole = s.whole, nil
		return piece, io.EOF
	}
	for p := s.pipe; ; {
		switch piece, end = p.take(); {
		case end == io.EOF:
			s.r.keepUpload(ctx)
			return piece, end
		case len(piece) > 0:
			return piece, nil
		case end != nil:
			if e, ok := errors.AsType[*actor.Error](end); ok && p.from != nil &&
				s.r.from.service == nil {
				end = &thrown{message: (&actor.Error{Code: e.Code, Message: e.Message}).Error()}
			}
			return nil, p.in.described(end)
		}
		s.r.resume(p)
		select {
		case <-p.news:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

// Close cancels the stream unless it has ended, and lets the request end.
func (s *Stream) Close() {
	if s.r != nil && s.pipe.close() {
		s.r.post(s.pipe.pump(false))
	}
	s.release()
}

// openUpload returns the body of the request as its handler gets it.
func (r *request) openUpload(ctx context.Context) (any, error) {
	req, in := r.from, r.in
	switch {
	case req.Stream == nil && req.Body == nil:
		return nil, nil
	case req.Stream == nil && len(req.Body) < heldBody:
		return req.Body, nil
	}
	l := in.newInlet(in.newNumber())
	if req.Stream == nil {
		l.openBytes(req.Body)
	} else {
		r.upload = l
		l.open(networkReader{req.Stream}, req.Length)
		l.onClose(func() { _ = req.Stream.Close() }) // nobody could use the error
	}
	account := in.iso.rt.budget.Account(budget.Bodies)
	l.onClose(account.Close)
	return l.handle(), account.Wait(ctx, streamBytes+len(req.Body))
}

// keepUpload is called before the response ends: see inlet.keep.
func (r *request) keepUpload(ctx context.Context) {
	if l := r.upload; l != nil && (r.lingers.Load() || l.reading.Load()) {
		l.keep(ctx)
	}
}

var errResponseDropped = &actor.Error{Code: actor.CodeOverloaded, Outcome: actor.Ran,
	Overloaded: true, Message: "cannot hold the response: the memory budget of Workers has no " +
		"room for it; send it as a stream of small chunks, or raise --workers-budget"}

// attachBody gives resp the body of an answer. A Stream stays charged while its client reads.
func (r *request) attachBody(ctx context.Context, resp *Response, a answer) error {
	number, streams := a.rest.(float64)
	if !streams {
		resp.Body = bodyOf(a.body)
		if !r.recognizeAsset(resp, resp.Body) && len(resp.Body) > heldBody && r.from.StreamLarge {
			rt := r.in.iso.rt
			whole, release, err := rt.bodies.Hold(rt.budget, resp.Body)
			if err != nil {
				return r.refuseResponse()
			}
			resp.Stream = &Stream{whole: whole, length: int64(len(whole)), release: release}
			resp.Body = nil
		}
		r.keepUpload(ctx)
		return nil
	}
	from, err := r.in.iso.takeInlet(a.body)
	if err != nil {
		return err
	}
	// An asset is charged until nobody has it, so it needs no Stream.
	if from != nil && from.whole != nil &&
		(r.recognizeAsset(resp, from.whole) || !r.from.StreamLarge) {
		resp.Body = from.whole
		from.close()
		r.keepUpload(ctx)
		return nil
	}
	if from != nil && !a.encoded {
		if zipped := from.takeZipped(resp.Header.Get("Content-Encoding")); zipped != nil {
			from, a.length, resp.Encoded = zipped, zipped.Length(), true
		}
	}
	r.pipe = r.in.newPipe(int(number), nil, from)
	resp.Stream = &Stream{r: r, pipe: r.pipe, length: a.length, release: r.hold()}
	if r.pipe.account.Take(streamBytes) != nil {
		resp.Stream.Close()
		return r.refuseResponse()
	}
	// Browsers read a response only when they have sent all. An echo would wait for them forever.
	if l := r.upload; l != nil && l.Length() <= keptUpload {
		l.Prefetch(keptUpload)
	}
	return nil
}

// refuseResponse returns the error for a response without room in the budget. The Worker has run,
// so only a request that is safe to repeat counts as refused.
func (r *request) refuseResponse() error {
	if r.from.Method == http.MethodGet || r.from.Method == http.MethodHead {
		return budget.ErrFull
	}
	return errResponseDropped
}
