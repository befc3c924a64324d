package host

import (
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/alarm"
	"github.com/ringfence/ringfence/actor/host/internal/ticket"
	"github.com/ringfence/ringfence/actor/host/limit"
	"github.com/ringfence/ringfence/actor/host/list"
	"github.com/ringfence/ringfence/actor/host/tenure"
	"github.com/ringfence/ringfence/actor/internal/seam"
	"github.com/ringfence/ringfence/store/shard"
)

// ownedShard drives one Tenure: the time that this node owns a shard, under one lease and one lock.
//
// Every method follows one pattern. It takes the lock and asks the Tenure what to do. It begins
// confirming rounds under the lock, because their order matters. Then it unlocks and does the rest.
// Writes go to the lease just before the Tenure numbers them, under the same lock, because the
// lease may refuse them.
type ownedShard struct {
	h     *Host
	lease shard.Lease

	events atomic.Uint32 // the last run.number
	over   atomic.Bool   // set when the Tenure is lost, to be read without the lock

	allowance atomic.Pointer[limit.Allowance] // nil unless space is short; its use needs the lock
	exported  atomic.Pointer[time.Time]       // see NoteExport

	mu          sync.Mutex
	t           *tenure.Tenure
	why         *shard.MovedError        // set when the Tenure is lost, if known
	space       chan struct{}            // closed at the next Applied or Lost; nil if not needed
	index       list.Queue[alarm.Change] // changes to the alarm index in unapplied batches
	firing      map[actor.ID]*alarmEvent // alarms whose delivery has begun
	probation   probation
	inquiry     inquiry
	synced      syncMarks
	work        shardWork
	versions    mirror[string, int]         // the highest state version of each class
	book        atomic.Pointer[ticket.Book] // nil until loaded; its methods need the lock
	unfinished  mirror[actor.ID, string]    // the name of each unfinished import
	closed      closedSet                   // see rewind_closed.go
	nests       nesting                     // see nested.go
	restores    restores                    // see bookmark.go
	sockets     map[actor.ID]*sockets       // WebSockets by object; nil until used
	revocations uint64                      // see needSockets
	opened      time.Duration               // by Host.clock
	clockEnd    time.Duration               // of the pause for an unsafe clock; 0 while the clock is right
	drained     Drained
	slow        *slowCalls              // nil unless a hand-over watches them
	moving      chan struct{}           // closed when a drain begins; nil if not needed
	leaving     atomic.Int64            // 1 + when a drain was asked for, by Host.clock; 0: none was
	onDrop      map[*instance][]func()  // see hosting.PageBackend; nil until one is needed
	postponed   map[*run]seam.Postponed // see instance.Postpone; nil until one is needed
	lifetimes   map[*instance]lifetime  // see construction; nil until one is needed
	// foldTurns has, by root, what the last event in line closes: see run.awaitFoldTurn.
	foldTurns map[actor.ID]chan struct{}
	// changed has capacity 1. It signals that drained has changed or the Tenure is lost.
	changed chan struct{}
}

// acts has room for the actions of most steps, so that those allocate nothing.
type acts [6]tenure.Action

// deliver puts an event into its mailbox, and returns the event that is to run now, if there is
// one.
func (s *ownedShard) deliver(r *run) (*tenure.Activation, *run) {
	var buf acts
	r.watch()
	r.measure()
	r.beginSpan()
	unsafe := s.h.opts.hasUnsafeClock()
	s.mu.Lock()
	s.pauseForClock(unsafe)
	out := s.t.Deliver(buf[:0], &r.Event, &r.class.policy)
	s.applyLocked(out)
	return s.perform(out)
}

// replyBuffers holds the room for the actions of an applied entry. That of a busy object releases
// hundreds of replies, far more than fit in acts.
var replyBuffers = sync.Pool{New: func() any { return new([]tenure.Action) }}

func (s *ownedShard) applied(pos uint64) {
	buf := replyBuffers.Get().(*[]tenure.Action)
	defer replyBuffers.Put(buf)

	s.mu.Lock()
	out := s.t.Applied(*buf, pos)
	s.indexApplied(pos)
	s.postApplied(pos)
	s.nests.noteApplied(pos)
	s.wakeSpace()
	s.applyLocked(out)
	s.do(out)

	clear(out)
	*buf = out[:0]
}

func (s *ownedShard) confirmed(n uint64) {
	var buf acts
	s.mu.Lock()
	out := s.t.Confirmed(buf[:0], n)
	s.applyLocked(out)
	s.do(out)
}

func (s *ownedShard) lose(why *shard.MovedError) {
	var buf acts
	s.mu.Lock()
	out := s.lost(buf[:0], why)
	s.applyLocked(out)
	s.do(out)
}

// lost ends the tenure. Call it with the lock held.
func (s *ownedShard) lost(out []tenure.Action, why *shard.MovedError) []tenure.Action {
	if s.why == nil {
		s.why = why
	}
	if !s.over.Swap(true) {
		s.t.EachRunning(noteReset) // this node may own the shard again before they end
		s.t.EachRunning(noteMove)
		s.cancelDue()
		s.closeAlarms()
		s.notifyDrain()
		s.closeSockets()
		for b := range s.lifetimes {
			s.endLifetime(b)
		}
	}
	s.wakeSpace()
	return s.t.Lost(out)
}

func (s *ownedShard) tick() {
	var buf acts
	s.mu.Lock()
	out := s.t.Tick(buf[:0])
	s.applyLocked(out)
	s.h.counts.evicted.Add(uint64(len(out)))
	s.do(out)
}

func (s *ownedShard) evict() bool {
	var buf acts
	s.mu.Lock()
	out, ok := s.t.Evict(buf[:0])
	s.applyLocked(out)
	if ok {
		s.h.counts.evicted.Add(1)
	}
	s.do(out)
	return ok
}

func (s *ownedShard) evictObject(id actor.ID) bool {
	s.h.dismissRun(id)
	var buf acts
	s.mu.Lock()
	out, ok := s.t.EvictObject(buf[:0], id)
	s.applyLocked(out)
	if ok {
		s.h.counts.evicted.Add(1)
	}
	s.do(out)
	return ok
}

// applyLocked does the actions that must be done under the lock.
func (s *ownedShard) applyLocked(out []tenure.Action) {
	for i := range out {
		switch out[i].Kind {
		case tenure.ActStart:
			if s.slow != nil {
				s.slow.noteStart(out[i].Event)
			}
		case tenure.ActConfirm:
			s.lease.Confirm(out[i].Round)
			s.h.counts.confirms.Add(1)
		case tenure.ActRefuse:
			out[i].Event.Data.(*run).noteRefusal()
			if out[i].Outcome != actor.DidNotRun {
				noteReset(out[i].Event)
			} else if out[i].Why == tenure.WhyMoved {
				noteMove(out[i].Event)
			}
		case tenure.ActDrop:
			s.dropped(out[i].Activation)
		case tenure.ActRespond, tenure.ActWake:
			if s.sockets != nil {
				s.passed(&out[i])
			}
			if s.slow != nil && out[i].Kind == tenure.ActRespond {
				s.slow.noteReply(out[i].Event)
			}
		}
	}
	if s.t.Draining() {
		s.noteDrain()
	}
}

// do unlocks the shard and does the other actions.
func (s *ownedShard) do(out []tenure.Action) {
	if a, r := s.perform(out); r != nil {
		s.h.spawn(a, r)
	}
}

// perform unlocks the shard and does the other actions. If events are to run, it returns one of
// them for the caller's goroutine, and starts goroutines for the others.
func (s *ownedShard) perform(out []tenure.Action) (next *tenure.Activation, nextRun *run) {
	why := s.why
	if s.nests.actions != nil {
		out = append(out[:len(out):len(out)], s.nests.actions...)
		s.nests.actions = nil
	}
	s.mu.Unlock()
	for i := range out {
		a := &out[i]
		switch a.Kind {
		case tenure.ActStart:
			r := a.Event.Data.(*run)
			if nextRun == nil {
				next, nextRun = a.Activation, r
			} else {
				s.h.spawn(a.Activation, r)
			}
		case tenure.ActRespond:
			r, res := a.Event.Data.(*run), a.Reply.(*Result)
			r.report(res.Err)
			r.kind.respond(r, res)
		case tenure.ActRefuse:
			r := a.Event.Data.(*run)
			r.reportRefused(a.Why, a.Outcome)
			r.kind.refuse(r, a.Why, a.Outcome, why)
		case tenure.ActWake:
			switch w := a.Waiter.(type) {
			case chan tenure.Why: // has capacity 1
				w <- a.Why
			case leaver:
				s.openGate(w, a.Why)
			}
		}
	}
	return next, nextRun
}

// serve runs the events of an activation until its mailbox is empty. Each activation that is not
// idle has one goroutine, which runs this.
func (s *ownedShard) serve(a *tenure.Activation, r *run) {
	for r != nil {
		r.a = a
		a, r = s.end(r, r.exec())
	}
}

// commit gives writes to the lease just before the Tenure numbers them. Call it with the lock held,
// and only if the Tenure is not lost. The only errors are ErrBusy and ErrTooLarge. If the token has
// ended, the Tenure is lost when commit returns. small may be nil.
func (s *ownedShard) commit(out []tenure.Action, stamps, writes []shard.Write,
	small *smallRanges) ([]tenure.Action, error) {
	s.keepHighestVersions(writes)
	stored, posts := s.stamp(writes)
	stored = small.replaceIn(stored)
	if len(stamps) > 0 { // no event reads them, so they bypass the object's cache
		stored = append(stamps, stored...)
	}
	pos, err := s.lease.Commit(stored)
	switch {
	case err == nil && pos == s.t.Submitted()+1:
		s.noteShared(writes, pos)
		if posts {
			s.work.office.Submitted(writes, pos)
		}
		s.h.counts.batches.Add(1)
		return out, nil
	case errors.Is(err, shard.ErrBusy), errors.Is(err, shard.ErrTooLarge):
		return out, err
	case err == nil:
		s.h.log.Error("the lease numbered a batch out of order",
			"effect", "the token is given up",
			"shard", s.lease.Shard(), "token", s.lease.Token(),
			"number", pos, "want", s.t.Submitted()+1)
	case !errors.Is(err, shard.ErrTokenEnded):
		s.h.log.Error("the lease refused a batch",
			"effect", "the token is given up",
			"shard", s.lease.Shard(), "token", s.lease.Token(), "error", err)
	}
	return s.lost(out, nil), nil
}

func (s *ownedShard) awaitSpace() chan struct{} {
	if s.space == nil {
		s.space = make(chan struct{})
	}
	return s.space
}

func (s *ownedShard) wakeSpace() {
	if s.space != nil {
		close(s.space)
		s.space = nil
	}
}

// spaceWait is one batch's wait for room in the lease. The zero value is ready.
type spaceWait struct{ until time.Time }

// wait returns nil when space is closed. The limit counts from the first call: other batches may
// take the room each time, and this one must not wait for ever.
func (w *spaceWait) wait(done <-chan struct{}, limit time.Duration,
	space chan struct{}) *actor.Error {
	if w.until.IsZero() {
		w.until = time.Now().Add(limit)
	}
	t := time.NewTimer(time.Until(w.until))
	defer t.Stop()
	select {
	case <-space:
		return nil
	case <-done:
	case <-t.C:
	}
	return &actor.Error{Code: actor.CodeOverloaded, Outcome: actor.Ran, Overloaded: true,
		Reset: true, Message: textTimeout}
}

func (s *ownedShard) dropped(a *tenure.Activation) {
	if instanceOf(a).constructed() {
		s.h.live.Add(-1)
	}
	s.endLifetime(instanceOf(a))
	instanceOf(a).endSession()
	s.dropNest(instanceOf(a))
	if len(s.onDrop) > 0 {
		s.callOnDrop(instanceOf(a))
	}
	o := s.sockets[a.Object()]
	if o != nil && o.guard.b == instanceOf(a) {
		o.endGuard()
	}
	if o != nil && o.Empty() && len(o.queue) == 0 {
		delete(s.sockets, a.Object()) // State.Sockets has made it, and no gateway will end it
	}
}
