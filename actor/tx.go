package actor

import (
	"context"
	"iter"
	"sync"

	"github.com/ringfence/ringfence/actor/internal/private"
)

// Tx is a transaction; see [Storage.Transaction]. It has the methods of Storage, under the same
// rules, while the transaction is open. It is safe for concurrent use.
type Tx struct {
	s  *Storage
	sp private.Savepoint

	mu    sync.Mutex
	state txState
}

type txState uint8

const (
	txOpen txState = iota
	txCommitted
	txRolledBack
)

// Transaction runs fn. Everything that is written meanwhile takes effect together with the rest of
// the event's batch, or not at all. If fn returns an error or panics, its writes are undone. The
// object is not reset, and Transaction returns the error unchanged.
//
// The transaction contains everything that the event writes until fn returns, by tx or by the
// Storage. Reads see it at once. A transaction inside another one is a savepoint: it can be rolled
// back alone, and takes effect with the outer one.
//
// A transaction is a critical section, see [State.BlockConcurrency]. No other event runs meanwhile,
// so there are no conflicts and no retries. If fn takes longer than 30 s, the object is reset.
// Sync, Await, calls to other objects and DeleteAll fail inside a transaction.
func (s *Storage) Transaction(ctx context.Context,
	fn func(ctx context.Context, tx *Tx) error) error {
	if fn == nil {
		return inEvent(CodeBadArgument, "Transaction: the function is nil")
	}
	return s.backend().Transaction(ctx, func(sp private.Savepoint) error {
		tx := &Tx{s: s, sp: sp}
		return tx.run(ctx, fn)
	})
}

func (tx *Tx) run(ctx context.Context, fn func(context.Context, *Tx) error) error {
	returned := false
	defer func() {
		if !returned { // a panic, or Abort
			tx.undo()
		}
	}()
	err := failure(fn(ctx, tx))
	returned = true
	if err != nil {
		tx.undo()
		return err
	}
	return tx.commit()
}

// undo rolls back in any state.
func (tx *Tx) undo() {
	tx.mu.Lock()
	defer tx.mu.Unlock()
	if tx.state == txOpen {
		tx.state = txRolledBack
		tx.sp.Rollback(true)
		tx.s.writes.Add(1)
	}
}

func (tx *Tx) commit() error {
	tx.mu.Lock()
	defer tx.mu.Unlock()
	switch {
	case tx.state == txRolledBack: // by fn, which is not an error
		return nil
	case tx.sp.Commit():
		tx.state = txCommitted
		return nil
	}
	tx.state = txRolledBack
	if !tx.sp.Open() {
		return inEvent(CodeBadArgument,
			"Cannot commit a transaction whose outer transaction was rolled back.")
	}
	tx.sp.Rollback(true)
	tx.s.writes.Add(1)
	return inEvent(CodeBadArgument,
		"Cannot commit an outer transaction while a nested transaction is still running.")
}

// Rollback undoes the transaction's writes and ends it. Every later operation on tx fails. Rollback
// is not an error: Transaction returns what fn returns. A second Rollback does nothing. Rollback
// fails while a transaction inside this one runs, and after fn has returned.
func (tx *Tx) Rollback() error {
	tx.mu.Lock()
	defer tx.mu.Unlock()
	switch {
	case tx.state == txRolledBack:
		return nil
	case tx.state == txCommitted:
		return committed("rollback()")
	case !tx.sp.Rollback(false):
		return inEvent(CodeBadArgument,
			"Cannot roll back an outer transaction while a nested transaction is still running.")
	}
	tx.state = txRolledBack
	tx.s.writes.Add(1)
	return nil
}

// check returns an error if the transaction is over. op is the operation's name in Cloudflare's
// Durable Objects.
func (tx *Tx) check(op string) error {
	tx.mu.Lock()
	defer tx.mu.Unlock()
	switch {
	case tx.state == txCommitted:
		return committed(op)
	case tx.state == txRolledBack || !tx.sp.Open():
		return inEvent(CodeBadArgument, "Cannot %s on rolled back transaction", op)
	}
	return nil
}

func committed(op string) error {
	return inEvent(CodeBadArgument,
		"Cannot call %s on transaction that has already committed: did you move `txn` outside of the closure?", op)
}

// Get is Storage.Get.
func (tx *Tx) Get(ctx context.Context, key string, into any) (bool, error) {
	if err := tx.check("get()"); err != nil {
		return false, err
	}
	return tx.s.Get(ctx, key, into)
}

// GetMany is Storage.GetMany.
func (tx *Tx) GetMany(ctx context.Context, keys ...string) (map[string]Value, error) {
	if err := tx.check("get()"); err != nil {
		return nil, err
	}
	return tx.s.GetMany(ctx, keys...)
}

// Put is Storage.Put.
func (tx *Tx) Put(ctx context.Context, key string, value any, opts ...PutOption) error {
	if err := tx.check("put()"); err != nil {
		return err
	}
	return tx.s.Put(ctx, key, value, opts...)
}

// PutMany is Storage.PutMany.
func (tx *Tx) PutMany(ctx context.Context, entries map[string]any, opts ...PutOption) error {
	if err := tx.check("put()"); err != nil {
		return err
	}
	return tx.s.PutMany(ctx, entries, opts...)
}

// Delete is Storage.Delete.
func (tx *Tx) Delete(ctx context.Context, keys ...string) (int, error) {
	if err := tx.check("delete()"); err != nil {
		return 0, err
	}
	return tx.s.Delete(ctx, keys...)
}

// List is Storage.List.
func (tx *Tx) List(ctx context.Context, o ListOptions) ([]Entry, error) {
	if err := tx.check("list()"); err != nil {
		return nil, err
	}
	return tx.s.List(ctx, o)
}

// All is Storage.All. A loop that continues after the transaction has ended gets an error.
func (tx *Tx) All(ctx context.Context, o ListOptions) iter.Seq2[Entry, error] {
	return tx.s.all(ctx, o, func() error { return tx.check("list()") })
}

// Transaction is Storage.Transaction: a savepoint within this one.
func (tx *Tx) Transaction(ctx context.Context, fn func(ctx context.Context, tx *Tx) error) error {
	if err := tx.check("transaction()"); err != nil {
		return err
	}
	return tx.s.Transaction(ctx, fn)
}
