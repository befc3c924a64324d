package host

import (
	"context"
	"fmt"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/internal/seam"
)

// A database may keep an event's latest changes to itself, and add them to the batch together.
// They count as the batch's last writes. So the host has them committed before it adds to the
// batch, marks it, rolls it back or submits it, and before the event ends or releases the turn.
// Otherwise a reply could report a write that is never stored.
//
// The methods for pages leave them alone, because the database calls those under its lock.

// postponedRoom is the part of an event's bound that must be free for postponed changes. Their code
// has been told that they succeeded, so a refusal would have to reset the object.
const postponedRoom = 4 * actor.MaxBatchBytes

// Postpone lets p keep changes of the event of ctx, and returns the event's own context. It returns
// nil if a limit could refuse them. It also does so while the batch is empty: a single write has
// nothing to share its cost with, and the host takes an empty batch for an event without writes.
func (b *instance) Postpone(ctx context.Context, p seam.Postponed) context.Context {
	r, _ := ctx.Value(runKey{}).(*run)
	if r == nil || r.b != b || !r.hasRoomToPostpone() {
		return nil
	}

	s := b.s
	s.mu.Lock()
	defer s.mu.Unlock()
	if other := s.postponed[r]; other != nil && other != p ||
		r.deeds.Or(postpones)&(isEnding|wentOutside) != 0 {
		return nil
	}
	if s.postponed == nil {
		s.postponed = map[*run]seam.Postponed{}
	}
	s.postponed[r] = p
	return r
}

func (r *run) hasRoomToPostpone() bool {
	r.mu.Lock()
	used := r.pending.Bytes()
	if o := r.pending.Overflow; o != nil {
		used += o.Weight()
	}
	hasRoom := !r.pending.IsEmpty() && used+postponedRoom < r.bound()
	r.mu.Unlock()

	return hasRoom && r.b.limit() == 0 && r.b.quota.none.Load() && r.mayOverflow() &&
		!spacing{r}.IsLow()
}

// CommitPostponed adds what a database has postponed to the batch of the event of ctx.
func (b *instance) CommitPostponed(ctx context.Context) error {
	_, err := b.inside(ctx)
	return err
}

// commitPostponed resets the object if the changes are lost. Call it without a lock.
func (r *run) commitPostponed() error {
	if r.deeds.Load()&postpones == 0 {
		return nil
	}
	r.s.mu.Lock()
	p := r.s.postponed[r]
	r.s.mu.Unlock()
	if p == nil {
		return nil
	}

	lost := p.Commit()
	if lost == nil {
		return nil
	}
	err := &actor.Error{Code: actor.CodeAborted, Outcome: actor.Ran, Remote: true, Reset: true,
		Object: r.Object, Message: fmt.Sprintf("the event's earlier SQL statements were rolled "+
			"back, so its open batch is dropped and the object is reset: %v", lost)}
	r.resetAfter(err.WithCause(lost))
	return r.b.standing(r)
}

// endPostponing comes after the event's code. A goroutine that outlives the code can postpone
// nothing more.
func (r *run) endPostponing() {
	if r.deeds.Or(isEnding)&postpones == 0 {
		return
	}

	_ = r.commitPostponed() // beforeCommit finds the object broken
	r.s.mu.Lock()
	defer r.s.mu.Unlock()
	delete(r.s.postponed, r)
}
