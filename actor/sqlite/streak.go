package sqlite

import "bytes"

// streak is a row of queries between which the database has not changed. They share one read
// transaction, because a short query spends half of its time in SQLite on beginning one.
//
// The transaction must end before any other statement, and when the head has changed. Otherwise a
// write would miss its event's batch, or a query would see pages that were rolled back.
type streak struct {
	head    []byte
	queries int
}

// streakMin is after how many queries the transaction begins. Objects that write more often do not
// pay for it.
const streakMin = 4

// extendStreak comes before each statement. st is nil if that is not prepared yet.
func (e *engine) extendStreak(st *statement) error {
	s, head := &e.streak, e.file.head
	if st == nil || e.isPostponing() || !st.selects || head == nil || !bytes.Equal(head, s.head) {
		s.head = append(s.head[:0], head...)
		return e.endStreak()
	}
	if s.queries++; s.queries == streakMin {
		return e.control(begin)
	}
	return nil
}

// endStreak ends the transaction of a streak, or of postponed writes.
func (e *engine) endStreak() error {
	if e.isPostponing() {
		return e.commitPostponed()
	}

	began := e.streak.queries >= streakMin
	e.streak.queries = 0
	if !began || e.conn.GetAutocommit() { // some errors end a transaction
		return nil
	}
	return e.control(commit)
}
