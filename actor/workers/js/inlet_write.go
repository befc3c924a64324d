package js

import (
	"cmp"
	"io"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/budget"
)

// This file turns a stream of JavaScript into an inlet, so that it can be the body of a request.

func (s *step) openInlet(a engine.Args) (any, error) {
	l := s.in.newInlet(s.in.newNumber())
	r, w := io.Pipe()
	l.writer = w
	l.open(r, int64(a.Number(0)))
	l.onClose(func() { _ = r.Close() }) // it cannot fail
	return l.number, nil
}

// writeInlet adds a piece, which may be the last. Its result says whether the body is still wanted.
//
// The piece and the end leave only when the object's earlier writes are durable. Otherwise a
// request that has begun could tell the world of a write that is lost.
func (s *step) writeInlet(a engine.Args) (any, error) {
	l, piece, last := s.in.iso.body(a.Int(1)), a.Bytes(2), a.Bool(3)
	if l != nil && l.in != s.in { // the piece would pass the wrong output gate
		return nil, errOtherContext
	}
	op, err := s.begin(a)
	if err != nil {
		return nil, err
	}
	account := s.in.iso.rt.budget.Account(budget.Bodies)
	if l == nil || l.writer == nil {
		op.complete(false, nil)
		return nil, nil
	}
	account.Add(len(piece)) // runtime/inlet.js bounds its size
	s.leave(func(err error) {
		defer account.Close()
		if err == nil && len(piece) > 0 {
			_, err = l.writer.Write(piece)
		}
		if err != nil || last {
			l.writer.CloseWithError(cmp.Or(err, io.EOF))
		}
		op.complete(err == nil, nil)
	})
	return nil, nil
}
