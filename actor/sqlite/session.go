package sqlite

import (
	"cmp"
	"slices"

	"github.com/ncruces/go-sqlite3"

	"github.com/ringfence/ringfence/actor/internal/seam"
)

// session is what SQLite keeps for a connection. A Go object has one for each event, and a database
// with ActAsConnection one for all. It lives outside the engine, so it does not depend on when the
// pool closes the database.
type session struct {
	event          uint32
	lastRowID      int64
	changes, total int64
	newTable       string // of the last CREATE TABLE; see checkDrop
	keySettings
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

// counting describes the running statement.
type counting struct {
	total     int64 // SQLite's total_changes before it
	inTrigger bool  // one of its triggers calls changes
}

// sessionFunctions replaces the functions of SQLite that read counters of the connection.
func (e *engine) sessionFunctions() error {
	define := func(name string, value func() int64) error {
		return e.conn.CreateFunction(name, 0, sqlite3.INNOCUOUS,
			func(ctx sqlite3.Context, _ ...sqlite3.Value) { ctx.ResultInt64(value()) })
	}
	return cmp.Or(define("changes", e.changes),
		define("total_changes", func() int64 { return e.session.total }))
}

func (e *engine) changes() int64 {
	if e.counting.inTrigger { // only SQLite has the count of the trigger's previous statement
		return e.conn.Changes()
	}
	return e.session.changes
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
	if e.tx.open && !st.changesRows && st.writes {
		e.tx.altered = true
		e.forgetPrepared()
	}
	if e.implicit != nil {
		e.implicit.Open = e.implicit.Open || st.writes
		e.session.defersNext = e.session.defersNext && st.pragma
	}
	e.counting = counting{}
	if st.changesRows {
		e.counting = counting{e.conn.TotalChanges(), st.triggerCounts}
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
	case st.changesRows && e.plain: // which must tell a row with the ID 0 from no row
		e.conn.SetLastInsertRowID(e.session.lastRowID)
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
	counted := Result{e.conn.Changes(), e.conn.LastInsertRowID()}
	if succeeded && counted.RowsAffected > 0 {
		r = counted
	}
	if st.readsRowID {
		e.conn.UpdateHook(nil)
	}
	if (st.readsRowID || e.plain) && r.LastInsertID == s.lastRowID && !st.inserted {
		r.LastInsertID = 0
	}

	if e.plain { // a connection also remembers what a failed statement has done
		s.changes, s.lastRowID = counted.RowsAffected, counted.LastInsertID
	} else {
		s.changes, s.lastRowID = r.RowsAffected, cmp.Or(r.LastInsertID, s.lastRowID)
	}
	if succeeded || e.plain {
		s.total += e.conn.TotalChanges() - e.counting.total // with triggers and cascades
	}
	return r
}
