package sqlite

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"

	"github.com/ringfence/ringfence/actor/internal/deferral"
)

func init() {
	deferral.Enable = func(v any) deferral.Transaction {
		db := v.(*DB)
		db.deferred = &deferred{db: db}
		return db.deferred
	}
}

// deferred implements deferral.Transaction.
type deferred struct {
	db         *DB
	pending    atomic.Bool // the transaction is open, or lost
	savepoints int
	// lost is the error with which SQLite has dropped the transaction. Its earlier statements have
	// reported success, so later ones and the commit must fail. Guarded by db.mu.
	lost error
}

var errLost = errors.New("sqlite: the transaction was rolled back")

// observe comes after each use of the engine, with its error. Call it with the lock held.
func (d *deferred) observe(e *engine, err error) {
	d.pending.Store(e.tx.open)
	if e.tx.open && (e.running || e.file.failure != nil || e.conn.GetAutocommit()) {
		d.lost = cmp.Or(err, errLost)
		d.db.close()
	}
}

// discard drops the changes. If lost is not nil, the commit will fail with it.
func (d *deferred) discard(lost error) {
	d.db.mu.Lock()
	defer d.db.mu.Unlock()
	d.db.close()
	d.lost = lost
	d.pending.Store(lost != nil)
}

func (d *deferred) Commit(ctx context.Context) error {
	if !d.pending.Load() {
		return nil
	}
	err := d.db.run(context.WithoutCancel(ctx), func(e *engine) error {
		d.db.finishReading()
		return e.endTransaction(nil)
	})
	if err != nil {
		d.discard(nil)
	}
	return err
}

func (d *deferred) Enter(ctx context.Context) (saved bool) {
	if saved = d.pending.Load(); saved {
		d.savepoints++
		d.exec(ctx, "SAVEPOINT s")
	}
	return saved
}

func (d *deferred) Leave(ctx context.Context, saved, keep bool) {
	switch {
	case saved:
		d.savepoints--
		if !keep {
			d.exec(ctx, rollBackSavepoint)
		}
		d.exec(ctx, "RELEASE s")
	case !keep && d.pending.Load(): // it has begun since Enter
		d.discard(nil)
	}
}

const rollBackSavepoint = "ROLLBACK TO s"

func (d *deferred) exec(ctx context.Context, text string) {
	err := d.db.run(context.WithoutCancel(ctx), func(e *engine) error {
		d.db.finishReading()
		if text == rollBackSavepoint {
			e.forgetBlobs()
		}
		return e.internal(text)
	})
	if err != nil {
		d.discard(err)
	}
}

func (d *deferred) DeleteAll(remove func() error) error {
	if d.savepoints > 0 { // a rollback could not bring the earlier changes back
		return errors.New("cannot delete all storage within a transaction that defers foreign keys")
	}
	err := remove()
	if err == nil && d.pending.Load() {
		d.discard(nil)
	}
	return err
}
