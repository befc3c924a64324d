package js

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"io"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/codec"
	"github.com/ringfence/ringfence/actor/workers/js/internal/body"
	"github.com/ringfence/ringfence/actor/workers/js/internal/budget"
)

// This file is the caller's side of a stream that flows while its method runs. The call has a
// secret in its place. An object gets the pieces as those of an upload (fetch_upload.go), and a
// service reads them itself. payload_receive.go has the method's side.

// argumentStream is a stream among the arguments of a call.
type argumentStream struct {
	index   int // among the bodies of its payload
	secret  string
	from    *inlet
	account budget.Account // for pieces
	detach  func() bool    // lets it outlive its gathering

	flowed atomic.Int64 // pieces that have left
	kept   bool         // its method may read it after the reply: see payload_keep.go

	// Only the gathering changes these two.
	ended   bool // pieces have all of it
	hasRoom bool // in the call

	mu      sync.Mutex // nothing is locked under it
	pieces  [][]byte   // that were gathered, and have not flowed yet
	closed  bool
	failure error // of from, while it flowed
}

func newArgumentStream(index int, from *inlet) *argumentStream {
	return &argumentStream{index: index, secret: rand.Text(), from: from,
		account: from.in.iso.rt.budget.Account(budget.Bodies)}
}

// add keeps a copy of a piece. Small ones share a push.
func (s *argumentStream) add(piece []byte, isLast bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch n := len(s.pieces); {
	case s.closed:
	case n > 0 && len(s.pieces[n-1])+len(piece) <= pipeBytes:
		s.pieces[n-1] = append(s.pieces[n-1], piece...)
	case len(piece) > 0:
		s.pieces = append(s.pieces, bytes.Clone(piece))
	}
	s.ended = isLast
}

func (s *argumentStream) join() []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	return bytes.Join(s.pieces, nil)
}

// next is Body.Next, and begins with the gathered pieces.
func (s *argumentStream) next(ctx context.Context) (piece []byte, end error) {
	defer func() {
		if len(piece) > 0 {
			s.flowed.Add(1)
		}
	}()

	s.mu.Lock()
	closed := s.closed
	if len(s.pieces) > 0 {
		piece, s.pieces[0], s.pieces = s.pieces[0], nil, s.pieces[1:]
	}
	s.mu.Unlock()
	if closed { // from may have ended well, but pieces before its end are lost
		return nil, errBodyGone
	} else if piece != nil {
		s.account.Release(len(piece))
		return piece, nil
	}
	if piece, end = s.from.Next(ctx); end != nil && end != io.EOF && ctx.Err() == nil {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.failure = end
	}
	return piece, end
}

func (s *argumentStream) close() {
	s.from.close()
	s.account.Close()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pieces, s.closed = nil, true
}

// outliveCall lets streams flow for as long as their caller lives, because the method may have kept
// or returned them. It closes the rest of the gathering.
func (g *gathering) outliveCall(flowing []*argumentStream) {
	for _, s := range flowing {
		s.detach()
		s.from.onClose(s.close)
		s.from.outliveCall()
		if s.kept {
			s.from.reading.Store(true) // so its own sender keeps it too
			s.keepAlive(s.from.in)
		}
	}
	g.close()
	g.payload = nil
}

// awaitFlowing is Wait for a call that has left, and pushes its streams.
func (q *queuedCall) awaitFlowing(ctx context.Context, pending *actor.Pending,
	flowing []*argumentStream, reply any) error {
	answered := make(chan struct{})
	defer close(answered)
	pusher := &stubFetch{op: q.fetch.op, ctx: q.ctx, to: q.to}
	for _, s := range flowing {
		u := &upload{from: s.from, next: s.next, secret: s.secret, answered: answered}
		q.in.goDeliver(func() { pusher.push(u) })
	}
	var raw codec.SharedRaw
	err := pending.Wait(ctx, &raw)
	if isKindRefused(err) {
		return q.resendWhole(ctx, reply)
	} else if err != nil {
		return err
	}
	pusher.askWhetherKept(flowing)
	q.gathering.outliveCall(flowing)
	if how, _, _ := unwrap(raw, ""); how == threw {
		if err := findSystemFailure(flowing); err != nil {
			return err
		}
	}
	return actor.Unmarshal(raw, reply)
}

// findSystemFailure returns the error of a stream that the system has broken, or nil. A push cannot
// carry its code, and without the code the method's exception would end a message for good.
func findSystemFailure(flowing []*argumentStream) error {
	for _, s := range flowing {
		s.mu.Lock()
		e, ok := errors.AsType[*actor.Error](s.failure)
		s.mu.Unlock()
		if ok && e.Code != actor.CodeApp {
			failure := *e
			failure.Outcome = actor.Ran
			return &failure
		}
	}
	return nil
}

// isKindRefused reports whether err comes from refuseKind, so that no method has run.
func isKindRefused(err error) bool {
	e, ok := errors.AsType[*actor.Error](err)
	return ok && e.Code == actor.CodeBadArgument && strings.Contains(e.Message, textUnknownKind)
}

// resendWhole sends a call again with its streams in it, because object.forward has refused them.
// No piece has left, because the object has never known their secrets.
func (q *queuedCall) resendWhole(ctx context.Context, reply any) error {
	q.gathering.start(false)
	arg, _, err := q.gathering.awaitArgument(q.ctx)
	if err != nil {
		return err
	}
	account := q.in.iso.rt.budget.Account(budget.Calls)
	defer account.Close()
	if err := account.Take(len(arg)); err != nil {
		return err
	}
	if err := q.in.awaitLease(); err != nil {
		return err
	}
	return q.to.Start(q.ctx, q.method, codec.SharedRaw(arg)).Wait(ctx, reply)
}

// openFlowing returns a service's inlet for a stream of its caller.
func (in *instance) openFlowing(s *argumentStream) *inlet {
	l := in.newInlet(in.newNumber())
	l.open(&body.Reader{Next: func() ([]byte, error) {
		piece, end := s.next(l.life)
		if end != nil && end != io.EOF {
			end = explainLostArgument(end)
		}
		return piece, end
	}}, s.from.Length())
	l.onClose(s.close)
	return l
}
