package js

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/budget"
)

// This file is the caller's side of the streams in a method's arguments, until the call leaves.
// Streams that end by then travel in the call, and one that fails prevents it. The others flow
// while the method runs: see payload_flow.go.

const (
	// gatherTime is how long a call keeps its place while its streams are read. Then it leaves. If
	// its streams cannot flow, later calls of the stub go first: a stream may be waiting for one.
	gatherTime = time.Second
	// maxFlowing is the most streams that a call may have for them to flow. Each keeps a push in
	// flight, and a client refuses more than maxStubCalls.
	maxFlowing = 256
	// bodyOverhead is more than a call needs to describe a body, or its stubs.
	bodyOverhead = 256

	textArgumentLost = "ReadableStream received over RPC disconnected prematurely."
)

var (
	errArgumentLost = engine.Throw("Error", textArgumentLost)
	errArgumentSize = engine.Throw("RangeError", "cannot send the call: its arguments have more "+
		"than 30 MiB; pass large data as a ReadableStream")
	errStreamsSize = engine.Throw("RangeError", "cannot send the call: its arguments and their "+
		"streams have more than 30 MiB, and the streams cannot flow; pass at most %d streams",
		maxFlowing)
)

// gathering reads the streams among a call's arguments, outside the isolate.
type gathering struct {
	payload *payload // nil once nothing needs it any more
	streams []*argumentStream
	began   time.Time
	flows   bool          // the call may leave before its streams have ended
	done    chan struct{} // closed when the call may leave, or a stream has failed

	room    int // for streams in the call
	size    atomic.Int64
	budget  *budget.Budget
	account budget.Account

	life context.Context // its end closes the streams, and releases their memory
	stop context.CancelCauseFunc
}

// takeArguments returns the argument of a call for the results of readPayload. If the payload has
// streams, it returns their gathering instead, which the caller must close.
func (in *instance) takeArguments(p *payload, err error) ([]byte, *gathering, error) {
	if err == errCallSize {
		err = errArgumentSize
	}
	var streams []*argumentStream
	size, overhead := len(p.value), (len(p.bodies)+2)*bodyOverhead
	for i, b := range p.bodies {
		l, gone := in.iso.takeInlet(b.body)
		if n := sizeOf(b.body); n > heldBody && size+n > maxCall-overhead {
			l, gone = in.holdToPush(b.body)
		}
		err = cmp.Or(err, gone)
		if l != nil {
			streams, p.bodies[i] = append(streams, newArgumentStream(i, l)), answer{}
		}
		size += sizeOf(p.bodies[i].body)
	}
	if err == nil && len(streams) == 0 {
		arg, err := p.encodeArguments()
		return arg, nil, err
	}
	b := in.iso.rt.budget
	g := &gathering{payload: p, streams: streams, began: time.Now(), room: maxCall - size,
		budget: b, account: b.Account(budget.Calls)}
	g.life, g.stop = context.WithCancelCause(context.Background())
	for _, s := range streams {
		s.detach = context.AfterFunc(g.life, s.close)
		if s.from.writer == nil {
			s.from.detach() // a call that was made must arrive, even if its request has ended
		}
	}
	if err = cmp.Or(err, g.account.Take(size+len(streams)*streamBytes)); err != nil {
		g.close()
		return nil, nil, err
	}
	g.start(len(streams) <= maxFlowing)
	return nil, g, nil
}

func (p *payload) encodeArguments() ([]byte, error) {
	kind := callPayload
	if slices.ContainsFunc(p.bodies, func(b answer) bool { return b.rest != nil }) {
		kind = callWithStreams
	} else if p.stubs != nil {
		kind = callWithStubs
	}
	arg, err := p.encode(mark + string(kind))
	if err == errCallSize {
		err = errArgumentSize
	}
	return arg, err
}

// start reads all streams at once, because one source may feed several of them. Unless they may
// flow, it reads them to their end.
func (g *gathering) start(flows bool) {
	done := make(chan struct{})
	g.flows, g.done = flows, done
	go func() {
		defer close(done)
		ctx, letFlow := context.WithCancelCause(g.life)
		defer letFlow(nil)
		if flows {
			defer time.AfterFunc(gatherTime, func() { letFlow(errStreamsSize) }).Stop()
		}
		var readers sync.WaitGroup
		for _, s := range g.streams {
			readers.Go(func() {
				if err := g.readStream(ctx, s); err == errStreamsSize && flows {
					letFlow(err)
				} else if err != nil {
					g.stop(explainLostArgument(err))
				}
			})
		}
		readers.Wait()
	}()
}

// readStream returns nil if the stream has ended and fits into the call.
func (g *gathering) readStream(ctx context.Context, s *argumentStream) error {
	for s.hasRoom = g.hasRoom(s); s.hasRoom && !s.ended; s.hasRoom = g.hasRoom(s) {
		piece, end := s.from.Next(ctx)
		if end != nil && end != io.EOF {
			return end
		}
		if g.flows { // hasRoom minds the budget
			s.account.Add(len(piece))
		} else if err := s.account.Wait(ctx, len(piece)); err != nil {
			return err
		}
		g.size.Add(int64(len(piece)))
		s.add(piece, end == io.EOF)
	}
	if !s.hasRoom {
		return errStreamsSize
	}
	return nil
}

// hasRoom reports whether a stream may still travel in the call. The client and the receiver each
// hold a copy of the call, so the budget would refuse one that it has barely let gather.
func (g *gathering) hasRoom(s *argumentStream) bool {
	size, room := int(g.size.Load()), g.room
	if g.flows {
		room = min(room-(len(g.payload.bodies)+2)*bodyOverhead,
			max(g.budget.RoomInFlight()/4, heldBody))
	}
	return size <= room && s.from.Length() <= int64(room)
}

// explainLostArgument returns the error for a stream that has failed. An error of the system keeps
// its code, so that a message is retried.
func explainLostArgument(why error) error {
	if _, ok := errors.AsType[*actor.Error](passedOn(why)); ok || why == errStreamsSize {
		return passedOn(why)
	}
	return errArgumentLost
}

// leavesInTime reports whether the call can leave within gatherTime. It may wait until then.
func (g *gathering) leavesInTime() bool {
	if g.flows {
		return true
	}
	select {
	case <-g.done:
	case <-time.After(gatherTime - time.Since(g.began)):
	}
	return closed(g.done)
}

// awaitArgument returns the argument of the call, which the caller must charge, and the streams
// that must flow. If there are none, it closes the gathering.
func (g *gathering) awaitArgument(ctx context.Context) (_ []byte, flowing []*argumentStream,
	err error) {
	select {
	case <-g.done:
	case <-ctx.Done():
		g.close()
		return nil, nil, context.Cause(ctx)
	}
	defer func() {
		if err != nil || flowing == nil {
			g.close()
			g.payload = nil
		}
	}()
	p := *g.payload // the gathered bytes must not stay twice
	p.bodies = slices.Clone(p.bodies)
	for _, s := range g.streams {
		if s.ended && s.hasRoom {
			p.bodies[s.index] = answer{body: s.join()}
		} else {
			p.bodies[s.index] = answer{rest: s.secret, length: s.from.Length()}
			flowing = append(flowing, s)
		}
	}
	if g.life.Err() != nil { // only now: its end empties the streams
		return nil, nil, context.Cause(g.life)
	}
	arg, err := p.encodeArguments()
	return arg, flowing, err
}

// close does nothing for nil.
func (g *gathering) close() {
	if g != nil {
		g.account.Close()
		g.stop(errArgumentLost)
	}
}

// gatherArgument gives a call with streams its argument, and charges that. The call keeps its
// gathering only if streams must flow.
func (c *outCall) gatherArgument(ctx context.Context) (flowing []*argumentStream, err error) {
	if c.gathering == nil {
		return nil, nil
	}
	if c.arg, flowing, err = c.gathering.awaitArgument(ctx); err != nil {
		return nil, err
	} else if flowing == nil {
		c.gathering = nil
	}
	c.size = len(c.arg)
	if !c.charge() {
		c.arg, c.size = nil, 0
		return nil, c.in.iso.rt.budget.Refuse(budget.Calls)
	}
	c.in.calls.Release(callOverhead) // the step has charged it too
	return flowing, nil
}
