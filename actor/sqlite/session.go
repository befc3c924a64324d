package sqlite

import (
	"cmp"
	"slices"

	"github.com/ncruces/go-sqlite3"

	"github.com/ringfence/ringfence/actor/internal/seam"
)

// session is what SQLite keeps for a connection, and an object has for one event. It lives outside
// the engine. So it does not depend on other events, or on when the pool closes the database.
type session struct {
	event          uint32
	lastRowID      int64
	changes, total int64
	keysOff        bool // PRAGMA foreign_keys = OFF
}

// sessions has the session of the event that has run a statement last, and those of events that are
// outside.
type sessions struct {
	current session
	others  []session
}

// of returns the session of an event. It is valid until the next call.
func (s *sessions) of(event uint32, running func(uint32) bool) *session {
	if s.current.event == event {
		return &s.current
	}
	if s.current != (session{event: s.current.event}) {
		s.others = append(s.others, s.current)
	}
	s.current = session{event: event}
	s.others = slices.DeleteFunc(s.others, func(o session) bool {
		if o.event == event {
			s.current = o
		}
		return o.event == event || !running(o.event)
	})
	return &s.current
}

// sessionFunctions replaces the functions of SQLite that read counters of the connection.
func (e *engine) sessionFunctions() error {
	define := func(name string, value func() int64) error {
		return e.conn.CreateFunction(name, 0, sqlite3.INNOCUOUS,
			func(ctx sqlite3.Context, _ ...sqlite3.Value) { ctx.ResultInt64(value()) })
	}
	return cmp.Or(define("changes", func() int64 { return e.session.changes }),
		define("total_changes", func() int64 { return e.session.total }))
}

// begin comes before a statement's first step.
//
// SQLite keeps the last rowid of any earlier statement. It is cleared, so that what it has
// afterwards is of this one. A statement that reads it needs it, so there a hook shows what is
// inserted.
func (e *engine) begin(st *statement) {
	e.interrupt.resume(effort{})
	if st.deletes {
		seam.FindDisk(e.file.Context).NoteDeletion()
	}
	if e.tx.open && !st.changesRows && !st.ReadOnly() {
		e.tx.altered = true
		e.forgetPrepared()
	}
	switch {
	case st.readsRowID:
		e.conn.SetLastInsertRowID(e.session.lastRowID)
		st.inserted = false
		if st.changesRows {
			e.conn.UpdateHook(func(action sqlite3.AuthorizerActionCode, _, _ string, rowID int64) {
				st.inserted = st.inserted || action == sqlite3.AUTH_INSERT &&
					rowID == e.session.lastRowID
			})
		}
	case st.changesRows:
		e.conn.SetLastInsertRowID(0)
	}
}

// finish comes after a statement's last step. It returns what the statement has changed.
func (e *engine) finish(st *statement, succeeded bool) (r Result) {
	if !st.changesRows {
		return r
	}
	s := e.session
	r = Result{e.conn.Changes(), e.conn.LastInsertRowID()}
	if st.readsRowID {
		e.conn.UpdateHook(nil)
		if r.LastInsertID == s.lastRowID && !st.inserted {
			r.LastInsertID = 0
		}
	}
	if !succeeded || r.RowsAffected == 0 {
		r = Result{}
	}
	s.changes, s.total = r.RowsAffected, s.total+r.RowsAffected
	s.lastRowID = cmp.Or(r.LastInsertID, s.lastRowID)
	return r
}

// syncForeignKeys gives the connection the session's setting.
func (e *engine) syncForeignKeys() (err error) {
	if e.keysOff != e.session.keysOff {
		e.keysOff = e.session.keysOff
		_, err = e.conn.Config(sqlite3.DBCONFIG_ENABLE_FKEY, !e.keysOff)
	}
	return err
}
