package host

import (
	"context"
	"math/bits"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/internal/results"
	"github.com/ringfence/ringfence/transport"
)

// This file gives replies back-pressure: see package results. A call reserves room while its code
// has the turn, and holds room for its result until Respond has returned.

const (
	textResults = textBytes + " Its node has too many large results to send; make fewer such " +
		"calls at once."
	textResultDropped = "the call has run, but its node has too many large results to send, and " +
		"has dropped this one; make fewer such calls at once"
)

const (
	resultWait = 30 * time.Second // the longest wait for room
	// A call stops waiting resultSpare before its deadline, so that its caller learns that it did
	// not run.
	resultSpare = 100 * time.Millisecond
)

// closedShare stands in run.share after the reply. The code of a reset event may still be running.
var closedShare = func() *results.Share {
	s := results.New(0).Share(results.Account{}, 0)
	s.Close()
	return s
}()

// NoteUnsent counts replies that wait for a connection, which ConnectionOrder names. It takes a
// negative number when they have left.
func (h *Host) NoteUnsent(connection context.Context, bytes int) {
	h.results.Add(connection, int64(bytes))
}

// isPaced reports whether the result of r needs room. The node's own work never waits for that.
func (r *run) isPaced() bool {
	_, isCall := r.kind.(*Call)
	return isCall && !r.class.reserved
}

func (r *run) resultMethod() results.Method {
	return results.MethodOf(r.Object.Class, r.call.Method)
}

func (r *run) expectsLargeResult() bool {
	room := r.s.h.results
	return !room.AreSmall() && r.isPaced() && room.Expected(r.resultMethod()) > 0
}

func (r *run) needShare() *results.Share {
	if r.share.Load() == nil {
		connection := context.Background()
		if o, ok := r.call.Order.(ConnectionOrder); ok {
			connection = o.Connection()
		}
		account := results.Account{Caller: connection, Pieces: r.Lingers}
		r.share.CompareAndSwap(nil, r.s.h.results.Share(account, r.resultMethod()))
	}
	return r.share.Load()
}

// awaitResultRoom waits until the expected result of r has room. If none comes, it returns the
// refusal of a call whose code has not begun. Any other call continues without a reservation.
func (r *run) awaitResultRoom(hasBegun bool) *actor.Error {
	if !r.expectsLargeResult() {
		return nil
	}
	hasBegun = hasBegun || r.Lingers // it continues a response, which a refusal would cut off
	share := r.needShare()
	turn := share.Reserve(hasBegun)
	if turn == nil {
		return nil
	}

	r.waits()
	wait := resultWait
	if at := r.call.Deadline; !at.IsZero() {
		wait = min(wait, time.Until(at)-resultSpare)
	}
	limit := time.NewTimer(wait)
	defer limit.Stop()

	select {
	case <-turn:
		return nil
	case <-limit.C:
	}

	share.Cancel()
	if hasBegun {
		return nil
	}
	r.noteRefusal()
	refusal := overloaded(r.Object, textResults)
	refusal.RetryAfter = time.Second
	return refusal
}

// largeRead is the size at which one read from storage counts as a result.
const largeRead = 1 << 20

// outgrowsRoom reports whether a read that has grown from before to size bytes must call
// awaitRoomForRead, which is so each time that a large one doubles. All calls of a burst may begin
// before the first has a result, and would otherwise load their data at once. A script must not
// wait, since others share its isolate.
func (r *run) outgrowsRoom(before, size int) bool {
	return size >= largeRead && size <= transport.MaxCallBody &&
		bits.Len(uint(before)) < bits.Len(uint(size)) &&
		r.isPaced() && r.class != r.s.h.family && !r.needShare().Covers(int64(size))
}

func (r *run) awaitRoomForRead(size int) {
	r.s.h.results.Note(r.resultMethod(), int64(min(2*size, transport.MaxCallBody)))
	r.cancelResultRoom()
	_ = r.awaitResultRoom(true) // which refuses nothing
}

// cancelResultRoom gives the reservation back, because r waits for something else.
func (r *run) cancelResultRoom() {
	if s := r.share.Load(); s != nil {
		s.Cancel()
	}
}

// keepResult returns an error if a result of size bytes must be dropped.
func (r *run) keepResult(size int, mayDrop bool) *actor.Error {
	room := r.s.h.results
	if size <= results.Small && room.AreSmall() && r.share.Load() == nil || !r.isPaced() {
		return nil
	}
	room.Note(r.resultMethod(), int64(size))
	if size <= results.Small {
		r.cancelResultRoom()
		return nil
	}

	// The record of an idempotency key would repeat the error in place of the result.
	isRecorded := r.call.Idempotent != "" && size <= actor.IdempotentReplyBytes
	if r.needShare().Keep(int64(size), mayDrop && !r.Lingers && !isRecorded) {
		return nil
	}
	return &actor.Error{Code: actor.CodeOverloaded, Outcome: actor.Ran, Overloaded: true,
		Object: r.Object, Message: textResultDropped}
}

func (r *run) closeShare() {
	if s := r.share.Swap(closedShare); s != nil {
		s.Close()
	}
}

// resultRoom implements seam.ResultRoom.
type resultRoom struct{ r *run }

func (x resultRoom) IsNeeded() bool { return x.r.share.Load() == nil && x.r.expectsLargeResult() }

func (x resultRoom) Await(hasBegun bool) *actor.Error { return x.r.awaitResultRoom(hasBegun) }

func (x resultRoom) Keep(size int, mayDrop bool) *actor.Error { return x.r.keepResult(size, mayDrop) }
