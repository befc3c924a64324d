package sqlite

import (
	"cmp"
	"context"
	"errors"

	"github.com/ncruces/go-sqlite3"
)

// transaction is a SQLite transaction that spans statements. Its pages reach the event's batch only
// when it commits.
type transaction struct {
	open bool
	// altered says that the schema may have changed. The file shows that only after the commit, so
	// until then no statement stays prepared: it would keep its old columns.
	altered bool
}

func (e *engine) beginTransaction() error {
	e.interrupt.resume(effort{})
	if err := e.commitPostponed(); err != nil {
		return err
	}
	err := e.control(begin)
	e.tx.open = !e.conn.GetAutocommit()
	return err
}

// endTransaction commits if err is nil. It rolls back otherwise, and if the commit fails.
func (e *engine) endTransaction(err error) error {
	// The event may have run out of time, and the transaction must end all the same.
	old := e.conn.SetInterrupt(context.Background())
	defer e.conn.SetInterrupt(old)
	if err == nil {
		err = e.control(commit)
	}
	if err != nil && e.file.draft { // it has no journal, and is dropped
		return err
	}
	if !e.conn.GetAutocommit() {
		_ = e.internal("ROLLBACK") // checked below
	}
	if err != nil {
		e.forgetBlobs()
	}
	e.tx = (transaction{})
	if !e.conn.GetAutocommit() {
		panic("SQLite cannot roll back") // closes the engine, or later statements would not commit
	}
	return err
}

// runAtomically runs the statements of fn in one transaction.
func (e *engine) runAtomically(fn func() error) error {
	e.interrupt.resume(effort{})
	if err := e.endStreak(); err != nil {
		return err
	}
	if err := e.refresh(); err != nil {
		return err
	}
	before, committed := *e.session, false
	defer func() { // also after a panic
		if !committed {
			*e.session = before
		}
	}()
	err := e.beginTransaction()
	if err == nil {
		err = fn()
	}
	err = e.endTransaction(err)
	committed = err == nil
	return err
}

// runWhole runs a statement that may write, so that a failure leaves none of its rows.
//
// Within a transaction, SQLite undoes a statement only if it has foreseen the failure. A wrong type
// in a STRICT table, or malformed JSON, would leave the earlier rows. So the statement gets a
// savepoint, unless its failure ends the transaction anyway.
func (e *engine) runWhole(st *statement, run func() error) (Result, error) {
	isSaved := st.changesRows && (e.isPostponing() || e.tx.open && e.implicit != nil)
	if isSaved {
		if err := e.control(savepoint); err != nil {
			return Result{}, err
		}
	}

	e.begin(st)
	err := run()
	changed := e.finish(st, err == nil) // before a search index writes at the savepoint's end
	if !isSaved || e.file.failure != nil || e.conn.GetAutocommit() {
		return changed, err
	}

	// Other constraints are foreseen, and their OR FAIL must keep the earlier rows.
	var failed error
	if err != nil && !errors.Is(err, sqlite3.CONSTRAINT) ||
		errors.Is(err, sqlite3.CONSTRAINT_DATATYPE) {
		_ = st.Reset() // it returns err again
		failed = e.control(rollBackTo)
		e.session.total, e.session.changes = e.session.total-e.session.changes, 0
	}
	failed = e.file.keep(cmp.Or(failed, e.control(release))) // which loses the transaction
	return changed, cmp.Or(err, failed)
}

// rollbackQuery finds a table or trigger with ON CONFLICT ROLLBACK or RAISE(ROLLBACK).
const rollbackQuery = `SELECT count(*) FROM sqlite_schema WHERE instr(upper(sql), 'ROLLBACK')`

// retryRollback repeats a failed statement within a transaction, the only place where a
// constraint's ROLLBACK differs from ABORT. If SQLite rolls that back, deferred.observe finds it
// lost, and the object is reset as in workerd. Without this, the callback's earlier writes would be
// committed although the statement has asked to discard them.
func (e *engine) retryRollback(st *statement, err error, run func() error) error {
	if e.tx.open || !errors.Is(err, sqlite3.CONSTRAINT) {
		return err
	}
	_ = st.Reset() // it returns err again
	if n, failed := e.number(rollbackQuery); failed != nil ||
		n == 0 && !mentionsRollback(e.text) {
		return cmp.Or(failed, err)
	}

	if failed := e.beginTransaction(); failed != nil {
		return failed
	}
	_ = run() // only its effect on the transaction counts
	_ = st.Reset()
	if e.conn.GetAutocommit() {
		return err
	}
	return e.endTransaction(err)
}

// retryDeferred repeats a statement within a transaction, after it has failed for a foreign key. If
// that key is DEFERRED, the statement now succeeds and the transaction stays open. So statements
// that violate nothing pay nothing.
func (e *engine) retryDeferred(st *statement, run func() error) (changed Result, err error) {
	_ = st.Reset() // it returns the failure again
	if err = e.beginTransaction(); err == nil {
		e.begin(st)
		err = run()
		changed = e.finish(st, err == nil)
	}
	if err != nil {
		_ = st.Reset()
		return changed, e.endTransaction(err)
	}
	return changed, nil
}
