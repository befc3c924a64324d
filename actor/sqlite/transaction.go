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

// retryDeferred repeats a statement within a transaction, if it has failed with err for a foreign
// key. If that key is DEFERRED, the statement now succeeds and the transaction stays open. So
// statements that violate nothing pay nothing.
func (e *engine) retryDeferred(st *statement, err error, run func() error) error {
	if !e.rules.mayDefer || e.tx.open || !errors.Is(err, sqlite3.CONSTRAINT_FOREIGNKEY) {
		return err
	}
	_ = st.Reset() // it returns err again
	if err = e.beginTransaction(); err == nil {
		e.begin(st)
		err = run()
	}
	if err != nil {
		_ = st.Reset()
		return e.endTransaction(err)
	}
	return nil
}
