package js

import (
	"context"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/budget"
)

// call_queue.go paces the calls of one instance, but all visitors share a store. So this file paces
// what the whole process sends to each. A call keeps its turn during its retries, and so those
// cannot multiply the load.

const (
	// maxStoreCalls and storeWindow are how many small calls, and how many bytes of large ones, are
	// in flight to one store. Each is a quarter of what its mailbox takes.
	maxStoreCalls = 1024
	storeWindow   = 16 << 20

	// How long a small call waits for its turn, and how long a large one or a piece of an upload.
	storeCallWait = 30 * time.Second
	uploadWait    = 5 * time.Minute

	// uploadPatience is how long an upload may keep its turn while its piece is still arriving.
	uploadPatience = 50 * time.Millisecond
	// A sender that adds less than crawlBytes within crawlTime loses the room that is reserved for
	// its piece. Quicker ones keep it, or a burst could fill the budget with half-gathered pieces.
	crawlTime  = 500 * time.Millisecond
	crawlBytes = 48 << 10
)

var errStoreBusy = &actor.Error{Code: actor.CodeOverloaded, Outcome: actor.DidNotRun,
	Overloaded: true, RetryAfter: time.Second, Message: "cannot call the store: it is " +
		"overloaded, and the call has waited too long for its turn; send less at once, or spread " +
		"the load over several stores"}

// nameDataLane returns a lane for bytes. The blobs of a bucket share its lanes.
func (rt *Runtime) nameDataLane(to actor.ID, use string) budget.Lane {
	if to.Class == binding.ClassBlob {
		to = actor.ID{Class: binding.ClassR2, Key: to.Key[:max(0, strings.LastIndex(to.Key, "/"))]}
	}
	return budget.Lane{To: to, Use: use, Size: min(storeWindow, rt.budget.Limit()/16), Lapses: true}
}

// findLane returns the lane of a call to a store, its size there, and how long it may wait.
func (c *outCall) findLane() (_ budget.Lane, size int, wait time.Duration) {
	if c.size <= smallValue {
		return budget.Lane{To: c.id, Use: "small calls", Size: maxStoreCalls}, 1, storeCallWait
	}
	return c.in.iso.rt.nameDataLane(c.id, "large calls"), c.size, uploadWait
}

// tryTurn reports whether the call has its turn, or needs none.
func (c *outCall) tryTurn() bool {
	if c.startStore != nil && c.turn == nil {
		lane, size, _ := c.findLane()
		c.turn = c.in.iso.rt.budget.TryTurn(lane, size)
	}
	return c.startStore == nil || c.turn != nil
}

// awaitTurn is for the first queued call of a Ref. If that gives up, so do the calls behind it.
func (c *outCall) awaitTurn() (err error) {
	switch {
	case c.tryTurn():
	case c.ref.gaveUp:
		err = errStoreBusy
	default:
		lane, size, wait := c.findLane()
		c.turn, err = c.in.iso.rt.awaitTurn(context.Background(), wait, lane, size, false)
	}
	c.ref.gaveUp = err != nil
	return err
}

func (rt *Runtime) awaitTurn(ctx context.Context, wait time.Duration, lane budget.Lane, size int,
	urgent bool) (*budget.Turn, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, wait, errStoreBusy)
	defer cancel()
	return rt.budget.AwaitTurn(ctx, lane, size, urgent)
}

// readUpload is readInlet for the next piece of a body that goes to a store. The piece comes with a
// turn, which JavaScript holds as a claim until the store has the piece.
func (s *step) readUpload(a engine.Args) (any, error) {
	in, claim, limit := s.in, a.Int(3), a.Int(6)
	lane := in.iso.rt.nameDataLane(actor.ID{Class: a.Text(4), Key: a.Text(5)}, "uploads")
	return nil, s.startRead(a, func(l *inlet) ([]byte, error) {
		turn, err := l.gatherInTurn(lane, limit)
		if err != nil {
			return nil, err
		}
		if turn != nil {
			in.addClaim(claim, turn.End, turn.End)
		}
		return l.Cut(limit)
	})
}

// gatherInTurn gathers a piece of up to limit bytes, and returns its turn. A small one needs none.
//
// The bytes of a quick sender wait in its connection, where they cost nothing. A slow sender must
// not hold up the others: it gives its turn back, and gets another one when its piece is complete.
// Meanwhile that gathers in the budget, and so only while the budget has room.
func (l *inlet) gatherInTurn(lane budget.Lane, limit int) (*budget.Turn, error) {
	if l.GatherPiece(smallValue) < smallValue {
		return nil, nil
	}
	rt, size := l.in.iso.rt, int(min(l.CountUncut(), int64(limit)))
	if size < 0 {
		size = min(limit, lane.Size/16) // a guess
	}
	turn, err := rt.awaitTurn(l.life, uploadWait, lane, size, false)
	if err != nil {
		return nil, err
	}
	giveWay := func() {
		if rt.budget.RoomInFlight() > rt.budget.Limit()/4+size {
			turn.End()
		}
	}
	var early atomic.Int64 // what had gathered after uploadPatience
	slow := time.AfterFunc(uploadPatience, func() {
		early.Store(int64(l.CountGathered()))
		giveWay()
	})
	crawling := time.AfterFunc(crawlTime, func() {
		if l.CountGathered() < int(early.Load())+crawlBytes {
			l.NoteSlow()
			giveWay()
		}
	})
	defer crawling.Stop()
	gathered := l.GatherPiece(limit)
	slow.Stop()
	if gathered == 0 || turn.Covers(gathered) {
		return turn, nil
	}
	turn.End()
	return rt.awaitTurn(l.life, uploadWait, lane, gathered, true)
}
