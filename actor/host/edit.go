package host

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/internal/contents"
	"github.com/ringfence/ringfence/actor/host/internal/ticket"
	"github.com/ringfence/ringfence/actor/host/work"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/store/shard"
)

// Ticket allows one Change of one object: see package ticket.
type Ticket = ticket.Ticket

// Change is what an operator does to an object's stored data, in one batch.
type Change = contents.Change

// Content is the data that an operator imports into an empty object.
type Content = contents.Content

// Outcome says how a Change has ended. The texts are sent between nodes, so they never change.
type Outcome string

// The outcomes. After all but Done and Unknown, the change has not taken effect and never will.
const (
	Done     Outcome = "done"      // by this attempt or an earlier one
	NotEmpty Outcome = "not-empty" // the object has other data than the content
	InUse    Outcome = "in-use"    // the object did not become idle during the ticket's life
	Void     Outcome = "void"      // the ticket has ended
	Unknown  Outcome = "unknown"   // the ticket has ended, and the owner cannot tell how

	NoFailedAlarm Outcome = "no-failed-alarm" // the change is about one, and the object has none
)

// edit is the chore of a Change. If it changes more than the alarm, it is refused while the object
// has an activation: an object in memory would keep using the old values.
type edit struct {
	*Change
	book    *ticket.Book // under the shard's lock
	plan    contents.Plan
	submits bool // reviseBatch has returned the plan
	outcome Outcome

	resets   bool // see planReset
	hasReset atomic.Bool
}

// evictPause is the time between two attempts to evict an active object.
const evictPause = 10 * time.Millisecond

// Ticket returns a ticket for one change of an object. It ends after life.
func (h *Host) Ticket(s ring.ShardID, id actor.ID, life time.Duration) (Ticket, *actor.Error) {
	sh, book, err := h.book(s, id)
	if err != nil {
		return Ticket{}, err
	}
	sh.mu.Lock()
	defer sh.mu.Unlock()
	return book.Issue(id, h.clock(), life), nil
}

// book returns an owned shard and its tickets. It reads the receipts once under each token.
func (h *Host) book(s ring.ShardID, id actor.ID) (*ownedShard, *ticket.Book, *actor.Error) {
	sh := h.open(s)
	if sh == nil {
		return nil, nil, h.elsewhere(id, "this node does not own the object")
	}
	if sh.book.Load() == nil {
		book, err := ticket.Open(sh.lease.Token(), sh.lease)
		if leaseEnded(err) {
			return nil, nil, h.elsewhere(id, moving)
		} else if err != nil {
			return nil, nil, refused(actor.CodeInternal, id, "cannot read the receipts: %v", err)
		}
		sh.book.CompareAndSwap(nil, book)
	}
	return sh, sh.book.Load(), nil
}

// Change makes a change if its ticket is valid. It may be repeated with the same ticket. It waits
// for the object to become idle, but a deletion may reset it. After an error other than a refusal
// of the content, the change may have taken effect.
func (h *Host) Change(ctx context.Context, s ring.ShardID, id actor.ID,
	c *Change) (Outcome, *actor.Error) {
	sh, book, err := h.book(s, id)
	if err != nil {
		return "", err
	}
	for waited := false; ; waited = true {
		out, err := sh.editOnce(ctx, id, &edit{Change: c, book: book})
		if out == Void && waited {
			return InUse, nil
		}
		if err == nil || err.Code != actor.CodeOverloaded || err.Outcome != actor.DidNotRun {
			return out, err
		}
		sh.evictObject(id)
		if sleep.For(ctx, evictPause) != nil {
			return "", err
		}
	}
}

// Delete removes all data of an object, including its alarm and its idempotency keys. It resets
// an object whose events do not end in time. A sender that may retry needs Change.
func (h *Host) Delete(ctx context.Context, s ring.ShardID, id actor.ID) *actor.Error {
	return h.changeNow(ctx, s, id, Change{Delete: true})
}

// Store imports c into an empty object. A sender that may retry needs Change.
func (h *Host) Store(ctx context.Context, s ring.ShardID, id actor.ID, c *Content) *actor.Error {
	return h.changeNow(ctx, s, id, Change{Content: c})
}

func (h *Host) changeNow(ctx context.Context, s ring.ShardID, id actor.ID, c Change) *actor.Error {
	var err *actor.Error
	if c.Ticket, err = h.Ticket(s, id, time.Hour); err != nil {
		return err
	}
	switch out, err := h.Change(ctx, s, id, &c); {
	case err != nil || out == Done:
		return err
	case out == NotEmpty:
		return refused(actor.CodeBadArgument, id, "the object is not empty: delete it first")
	}
	return overloaded(id, textInUse)
}

const textInUse = "the object is in use: an operator can change it only while it is idle"

func (s *ownedShard) editOnce(ctx context.Context, id actor.ID, e *edit) (Outcome, *actor.Error) {
	if err := e.refuseRunning(s, id); err != nil {
		return "", err
	}
	verdict, left := e.judge(s, id)
	if verdict != ticket.Valid && verdict != ticket.Used { // Used waits until the batch is applied
		return e.ended(s, id, verdict)
	}
	c := &chore{Call: Call{Object: id}, plan: e.planBatch, revise: e.reviseBatch}
	c.Deadline, _ = ctx.Deadline()
	c.noteSubmitted = e.noteSubmitted
	cancelReset := e.planReset(s, id, left)
	done := s.deliverChore(c, c.weight())
	expired := time.NewTimer(left)
	defer expired.Stop()
	for {
		select {
		case res := <-done:
			cancelReset()
			s.dropEmptySockets(id)
			if res.Err != nil && res.Err.Reset && e.hasReset.Load() {
				return "", overloaded(id, textInUse) // the reset has hit the chore, so try again
			} else if res.Err != nil {
				return "", res.Err
			}
			if e.Delete && e.outcome == Done { // an imported run must not inherit the failure
				s.recovers(failingKey{id: id, kind: KindFlow})
			}
			indexer{s}.correctEntry(id, func() {})
			return e.outcome, nil
		case <-expired.C: // the sender can now learn that the event in the mailbox will do nothing
			if verdict, _ := e.judge(s, id); verdict == ticket.Void {
				return InUse, nil
			}
		case <-ctx.Done():
			return "", waited(id, ctx.Err(), actor.MayHaveRun, "waiting until the change is stored")
		}
	}
}

// refuseRunning refuses to run a schedule or an alarm that is running or due. In the mailbox, the
// edit would wait for that run's end, and then repeat it. A ticket that is used may have started
// that very run.
func (e *edit) refuseRunning(s *ownedShard, id actor.ID) *actor.Error {
	var what string
	var due bool
	switch {
	case e.RunSchedule != "":
		what = fmt.Sprintf("schedule %.60q", e.RunSchedule)
		due = work.Stored(s.lease, id).IsDue(e.RunSchedule, nowMilli())
	case e.RunAlarm:
		what = "alarm"
		due = work.Stored(s.lease, id).IsAlarmDue(nowMilli())
	default:
		return nil
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	running := slices.Contains(s.work.running[id], e.RunSchedule)
	if e.RunAlarm {
		running = s.firing[id] != nil
	}
	if !due && !running || e.book.Judge(id, e.Ticket, s.h.clock()) != ticket.Valid {
		return nil
	}
	e.book.Cancel(id, e.Ticket)
	return refused(actor.CodeBadArgument, id,
		"cannot run the %s: it is already running or due", what)
}

// classOrNone returns a class without methods if the name is unknown. Operators can still change
// the data of its objects.
func (h *Host) classOrNone(name string) *class {
	if cl := h.class(name); cl != nil {
		return cl
	}
	return &class{policy: h.policy(hosting.ClassOptions{})}
}

// IsFamily reports whether the family serves a class. Only such objects can have facets.
func (h *Host) IsFamily(class string) bool { return h.family != nil && h.class(class) == h.family }

// judge returns the state of the edit's ticket, and how long it stays valid.
func (e *edit) judge(s *ownedShard, id actor.ID) (ticket.Verdict, time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.h.clock()
	return e.book.Judge(id, e.Ticket, now), e.book.Left(id, e.Ticket, now)
}

// ended returns the result of an edit whose ticket is not valid.
func (e *edit) ended(s *ownedShard, id actor.ID, v ticket.Verdict) (Outcome, *actor.Error) {
	if v == ticket.Ahead {
		return "", s.h.elsewhere(id, moving)
	}
	return outcomes[v], nil
}

var outcomes = [...]Outcome{ticket.Valid: Done, ticket.Used: Done, ticket.Void: Void,
	ticket.Forgotten: Unknown}

func (e *edit) planBatch(r *run) ([]shard.Write, error) {
	if verdict, _ := e.judge(r.s, r.Object); verdict != ticket.Valid {
		return nil, nil // reviseBatch says how it has ended
	}
	b := instanceOf(r.a)
	active := b.stage.Load() != isNew
	if !active {
		if err := r.fetch(); err != nil {
			return nil, err
		}
	}
	r.s.mu.Lock()
	firing := r.s.firing[r.Object] != nil || len(r.s.work.running[r.Object]) > 0
	r.s.mu.Unlock()
	if active && e.Delete && e.mayRetire(r) {
		return nil, errRetire
	} else if active && (e.Delete || e.Pause && firing) {
		return nil, overloaded(r.Object, textInUse)
	}
	ws, err := r.planContents(func(o *contents.Object) (_ []shard.Write, err error) {
		if e.RunSchedule != "" && (o.Closed || o.Importing) {
			return nil, b.badWork("cannot run the schedule %.60q: the object is being imported "+
				"or rewound; let that finish", e.RunSchedule)
		}

		e.plan, err = o.Plan(e.Change)
		hold := r.s.work.holds.planChange(r.Object, e.Change, e.plan.NeedsIdle)
		e.plan.Writes = append(e.plan.Writes, hold...)
		return e.plan.Writes, err
	})
	if err == nil && e.plan.RemovesData {
		ws, err = r.planRevocation(ws)
	}
	if err == nil && shard.CheckBatch(ws) != nil {
		err = tooLarge(r.Object)
	}
	switch {
	case err != nil:
		r.s.mu.Lock()
		e.book.Cancel(r.Object, e.Ticket)
		r.s.mu.Unlock()
	case active && e.plan.NeedsIdle:
		return nil, overloaded(r.Object, textInUse)
	case e.plan.DropsMessages:
		err = e.makeRoom(r)
	}
	return ws, err
}

// reviseBatch judges the ticket for the last time. The shard's lock is held from here until the
// batch is submitted. So a ticket that is found void at any other time never takes effect.
func (e *edit) reviseBatch(r *run, writes []shard.Write) []shard.Write {
	verdict := e.book.Judge(r.Object, e.Ticket, r.s.h.clock())
	e.submits, e.outcome = false, outcomes[verdict]
	switch {
	case verdict != ticket.Valid:
		return nil
	case e.plan.NotEmpty:
		e.book.Cancel(r.Object, e.Ticket)
		e.outcome = NotEmpty
		return nil
	case e.plan.NoFailedAlarm:
		e.book.Cancel(r.Object, e.Ticket)
		e.outcome = NoFailedAlarm
		return nil
	}
	e.submits = true
	var messages []shard.Write
	if e.plan.DropsMessages { // they change outside of the mailbox, so the plan cannot name them
		messages = r.s.work.office.RemovalOfAll(r.Object)
	}
	var stamps []shard.Write
	if e.Delete && e.Content == nil && r.s.needsStamps(instanceOf(r.a), false) {
		stamps = append(stamps, shard.StampDeletion(r.Object.Class, r.Object.Key))
	}
	return slices.Concat(writes, messages, stamps, e.book.Receipt(e.Ticket))
}

func (e *edit) noteSubmitted(r *run) {
	if !e.submits {
		return
	}

	e.book.Use(r.Object, e.Ticket)
	if e.Content == nil && e.plan.RemovesData {
		r.revoke(objectDeleted)
	} else if e.plan.RemovesData {
		r.revoke(objectReplaced)
	}
}
