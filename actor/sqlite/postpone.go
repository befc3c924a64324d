package sqlite

import (
	"bytes"
	"cmp"
	"context"
	"database/sql"
	"errors"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
)

// A short write spends most of its time on its commit, yet only an event's last state is stored.
// So once an event has written, its next statements share one SQLite transaction. The host asks for
// the commit before anything can depend on it: see seam.Postponed.
//
// A statement that fails undoes only itself, unless SQLite runs out of memory or is interrupted.
// Then the earlier ones are lost although they have reported success, and the object is reset. To
// keep that rare, a statement joins only if its last run was short.

const (
	// briefAsked bounds the effort of a statement that may join.
	briefAsked = 256
	// briefBytes bounds the size of its arguments.
	briefBytes = 64 << 10
	// postponedBytes bounds the transaction. A statement counts as one page and its arguments.
	postponedBytes = 2 << 20
	// nearDeadline is far below the time that the host gives to an alarm or a message.
	nearDeadline = 5 * time.Minute
)

// postponed is the transaction of an engine.
type postponed struct {
	ctx     context.Context // of the event; nil: none is open
	event   uint32
	head    []byte // on which the transaction builds
	bytes   int
	selects bool // the last statement
}

// postponing implements seam.Postponed for a database.
type postponing struct {
	db     *DB
	isOpen atomic.Bool
	lost   atomic.Pointer[error] // every later statement fails with it
}

// Commit takes the lock only while a transaction is open. The database calls the host under that
// lock, and the host may call back.
func (p *postponing) Commit() error {
	if p.isOpen.Load() {
		p.db.mu.Lock()
		defer p.db.mu.Unlock()
		p.db.commitPostponed()
		p.db.settle()
	}
	return p.failure()
}

func (p *postponing) failure() error {
	if err := p.lost.Load(); err != nil {
		return *err
	}
	return nil
}

// commitPostponed ends the transaction between two statements. Call it with the lock held.
func (db *DB) commitPostponed() {
	e := db.engine
	if e == nil || !e.isPostponing() {
		return
	}

	defer db.ended.Add(1)
	err := errDropped
	if !db.dropped && !e.running {
		err = e.use(e.postponed.ctx, e.commitPostponed)
	}
	if e.isPostponing() { // SQLite has panicked
		e.endPostponed(err)
	}
}

func (e *engine) isPostponing() bool { return e.postponed.ctx != nil }

// lastOrJoin is engine.last for a statement whose commit may be postponed.
func (e *engine) lastOrJoin(text string, args []any) (*statement, error) {
	st := e.prepared[text]
	if st == nil || !st.wasBrief || !st.changesRows && !e.isPostponing() {
		return e.last(text)
	}
	size := measureArguments(args)
	if size > briefBytes || e.session.defersNext || e.mayBeInterrupted() {
		return e.last(text)
	}

	e.interrupt.resume(effort{})
	if !e.isPostponing() {
		if err := e.beginPostponed(); err != nil {
			return nil, err
		}
	}
	// Beginning may have found another schema, and closed the statement.
	if !e.isPostponing() || e.prepared[text] == nil {
		return e.last(text)
	}

	e.text, e.interrupt.isPatient = text, true
	e.postponed.bytes += pagefile.PageSize + size
	e.postponed.selects = st.selects
	delete(e.prepared, text)
	return st, nil
}

// mayBeInterrupted reports whether the statement's context has ended, or has a deadline with which
// the method limits its statements. Such a method expects to go on after an interruption.
func (e *engine) mayBeInterrupted() bool {
	ctx := e.file.Context
	at, ok := ctx.Deadline()
	return ctx.Err() != nil ||
		ok && e.implicit == nil && !at.Equal(e.interrupt.deadline) && time.Until(at) < nearDeadline
}

// isBrief reports whether a statement that has just ended may join a transaction next time.
func (e *engine) isBrief(st *statement) bool {
	return e.interrupt.effort.asked <= briefAsked &&
		(st.selects || st.changesRows && (st.wasBrief || !mentionsRollback(st.text)))
}

func mentionsRollback(text string) bool {
	return strings.Contains(strings.ToUpper(text), "ROLLBACK")
}

func measureArguments(args []any) (size int) {
	for _, arg := range args {
		if named, ok := arg.(sql.NamedArg); ok {
			arg = named.Value
		}
		switch v := arg.(type) {
		case string:
			size += len(v)
		case []byte:
			size += len(v)
		}
	}
	return size
}

// schemaKind says whether statements mean the same within a transaction as outside of one.
type schemaKind uint8

const (
	unknownSchema schemaKind = iota
	plainSchema
	// In a transaction, a DEFERRED key would fail the commit instead of its statement, and a
	// ROLLBACK would undo the earlier statements.
	transactionalSchema
)

const transactionalQuery = `SELECT count(*) FROM sqlite_schema
	WHERE instr(upper(sql), 'ROLLBACK') OR instr(upper(sql), 'DEFERRED')`

// beginPostponed begins the transaction, if the host and the schema allow one.
func (e *engine) beginPostponed() error {
	c := e.file.change
	if c == nil || e.tx.open || e.file.head == nil || c.db.store.template != nil {
		return nil
	}

	// The flag comes first. Another goroutine of the event that finds it then waits for the lock.
	p := &c.db.postponing
	p.isOpen.Store(true)
	defer func() { p.isOpen.Store(e.isPostponing()) }()
	ctx := c.db.host.Postpone(e.file.Context, p)
	if ctx == nil {
		return nil
	}

	if err := cmp.Or(e.endStreak(), e.refresh()); err != nil {
		return err
	}
	if e.schemaKind == unknownSchema {
		n, err := e.number(transactionalQuery)
		if err != nil {
			return err
		}
		e.schemaKind = plainSchema
		if n > 0 {
			e.schemaKind = transactionalSchema
		}
	}
	if e.schemaKind != plainSchema {
		return nil
	}

	if err := e.control(begin); err != nil {
		return err
	}
	e.postponed = postponed{ctx: ctx, event: e.session.event, head: e.file.head}
	return nil
}

// checkPostponed comes before each use of the engine. Only goroutines of one event that race can
// make it fail.
func (e *engine) checkPostponed() error {
	if !e.isPostponing() ||
		e.postponed.event == e.session.event && bytes.Equal(e.postponed.head, e.file.head) {
		return nil
	}
	e.endPostponed(errOvertaken)
	return errOvertaken
}

var errOvertaken = errors.New("sqlite: one goroutine of an event ran statements while another " +
	"rolled back or called out; use storage from one goroutine at a time")

// keepsPostponing reports whether the transaction stays open after a statement that has succeeded.
// An open query ends it, because whatever fails its later rows would lose the transaction.
func (e *engine) keepsPostponing() bool {
	return e.isPostponing() && e.postponed.bytes < postponedBytes && e.file.Dirty() == 0 &&
		e.file.change.db.reading == nil
}

// commitPostponed ends the transaction within a use of the engine.
func (e *engine) commitPostponed() error {
	if !e.isPostponing() {
		return nil
	}

	// The statement's context may have ended, and the transaction must end all the same.
	f := e.file
	defer func(ctx context.Context) { f.Context = ctx }(f.Context)
	f.Context = e.postponed.ctx
	e.interrupt.isPatient = false
	if e.postponed.selects && errors.Is(f.failure, Interrupted) {
		f.failure = nil // it has changed nothing
	}

	head, _, err := f.change.db.store.Page(f.Context, pagefile.HeadKey)
	switch {
	case err != nil:
	case f.failure != nil:
		err = f.failure
	case e.conn.GetAutocommit():
		err = errLost
	case !bytes.Equal(head, e.postponed.head):
		err = errOvertaken
	default:
		err = e.explain(e.control(commit))
	}
	f.committed = false // that is for the statement that follows
	e.endPostponed(err)
	return err
}

// endPostponed notes that the transaction has ended. Unless err is nil, it is lost.
func (e *engine) endPostponed(err error) {
	c := e.file.change
	if err != nil {
		c.db.postponing.lost.Store(new(err))
		c.spoiled = true
	}
	e.postponed = postponed{}
	c.db.postponing.isOpen.Store(false)
}
