package host

import (
	"context"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/internal/batch"
	"github.com/ringfence/ringfence/actor/internal/private"
)

const (
	textDeleteAllInTx = "Cannot call deleteAll() within a transaction"
	textDurableInTx   = "Sync, Await and calls to other objects must come before a transaction " +
		"or after it, because their effects cannot be rolled back"
	textLargeBeforeTx = "cannot call out within this transaction: too many earlier writes are " +
		"uncommitted; await storage.sync() before it"
)

// savepoint is an private.Savepoint: a mark in its event's writes.
type savepoint struct {
	r *run
	m *batch.Mark
}

// Transaction implements hosting.Backend.
func (b *instance) Transaction(ctx context.Context, fn func(private.Savepoint) error) error {
	r, err := b.enter(ctx)
	if err != nil {
		return err
	}
	if err := (limiting{r}).admitTransaction(); err != nil {
		return err
	}
	err = b.section(r, false, func() error {
		r.lockBatch()
		if r.over {
			r.mu.Unlock()
			return b.ended()
		}
		s := &savepoint{r, r.pending.Mark()}
		r.mu.Unlock()
		return fn(s)
	})
	if f := b.broken.Load(); f != nil { // fn took too long, or the class called Abort
		return f.of(actor.Ran)
	}
	if e, ok := err.(*deep); ok {
		return e.error
	}
	return err
}

// within returns the error for an operation that is not allowed in a transaction, or nil outside of
// one. Call it with the run's lock held.
func (r *run) within(text string) error {
	if r.pending.Top == nil {
		return nil
	}
	return &actor.Error{Code: actor.CodeBadArgument, Outcome: actor.Ran, Remote: true,
		Object: r.Object, Message: text}
}

func (r *run) inTransaction() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.pending.Top != nil
}

// pushEarlier is push within a script's transaction, which may call out as it does in workerd. Only
// the writes from before the transaction are submitted, so the output gate holds for those, and the
// transaction can still roll back. A script's event has one goroutine, so nothing else sees the
// batch change meanwhile.
func (b *instance) pushEarlier(ctx context.Context, r *run, waiter any, outward bool) (err error) {
	r.lockBatch()
	earlier, ok := r.pending.Earlier()
	if !ok || r.large != nil && r.large.spoiled != nil {
		defer r.mu.Unlock()
		return r.within(textLargeBeforeTx)
	}
	whole := r.pending
	r.pending = earlier
	r.mu.Unlock()

	defer func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.pending = whole
		if err == nil {
			r.pending.NoteEarlier()
		}
	}()
	return b.push(ctx, r, waiter, outward)
}

// Open implements private.Savepoint.
func (s *savepoint) Open() bool {
	s.r.mu.Lock()
	defer s.r.mu.Unlock()
	return s.r.pending.IsOpen(s.m)
}

// Commit implements private.Savepoint.
func (s *savepoint) Commit() bool {
	s.r.mu.Lock()
	defer s.r.mu.Unlock()
	if s.r.pending.Top != s.m {
		return false
	}
	s.r.pending.Release()
	limiting{s.r}.endTransaction(limitHandled)
	return true
}

// Rollback implements private.Savepoint.
func (s *savepoint) Rollback(inner bool) bool {
	if s.Open() {
		_ = s.r.commitPostponed() // if that fails, the object is reset
	}
	return s.undo(inner)
}

// undo is Rollback for what is in the batch.
func (s *savepoint) undo(inner bool) bool {
	s.r.b.quota.mu.Lock() // no size may be read before the rollback and written after it
	defer s.r.b.quota.mu.Unlock()
	s.r.mu.Lock()
	defer s.r.mu.Unlock()
	if !s.r.pending.IsOpen(s.m) {
		return true
	}
	if !inner && s.r.pending.Top != s.m {
		return false
	}
	s.r.pending.Undo(s.m)
	if s.r.pending.IsEmpty() {
		s.r.forgive()
	}
	limiting{s.r}.endTransaction(limitFailed)
	return true
}
