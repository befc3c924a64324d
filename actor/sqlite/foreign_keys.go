package sqlite

import "github.com/ncruces/go-sqlite3"

// keySettings is what the pragmas foreign_keys and defer_foreign_keys leave in a session.
//
// SQLite ignores PRAGMA foreign_keys within a transaction, and in workerd any write begins one.
// Programs that were tested there rely on the setting that results, so JavaScript objects get the
// same. Rebuilding a table is the exception: migration tools turn the keys off within a
// transaction, and the DROP TABLE would delete the rows of all child tables. So DROP and ALTER obey
// an ignored OFF, and the ON that ends a rebuild always counts.
type keySettings struct {
	keysOff bool // in effect

	// Only JavaScript objects set these.
	askedOff bool // by the last pragma, even if it was ignored
	rebuilt  bool // a table was dropped since an OFF
	// defersNext says that defer_foreign_keys was set outside a transaction, and so holds for the
	// next one, in whichever event that begins.
	defersNext bool
}

// askForKeys applies a JavaScript object's PRAGMA foreign_keys.
func (k *keySettings) askForKeys(on, inTransaction bool) {
	if !inTransaction || on && k.rebuilt {
		k.keysOff = !on
	}
	k.askedOff = !on
	k.rebuilt = k.rebuilt && !on
}

// keysOffFor reports whether the first statement of a text runs without foreign keys.
func (k *keySettings) keysOffFor(text string) bool {
	return k.keysOff || k.askedOff && (beginsWith(text, "DROP") || beginsWith(text, "ALTER"))
}

// setKeysOff changes the connection's setting, even within a transaction.
func (e *engine) setKeysOff(off bool) {
	if e.keysOff != off {
		e.keysOff = off
		_, _ = e.conn.Config(sqlite3.DBCONFIG_ENABLE_FKEY, !off) // only unknown settings fail
	}
}

// noteKeyPragmas comes after a statement was compiled, which is when these pragmas act.
func (e *engine) noteKeyPragmas() {
	s, r := e.session, &e.rules
	s.rebuilt = s.rebuilt || s.askedOff && r.dropsTable
	if r.setsDeferral && e.implicit != nil {
		s.defersNext = r.defersKeys && !e.implicit.Open
	}
	if r.keysValue == "" {
		return
	}

	switch on, ok := parseSwitch(r.keysValue); {
	case ok && e.implicit != nil:
		s.askForKeys(on, e.implicit.Open)
	case ok && e.tx.open && !e.plain:
		// SQLite ignores the pragma here, and rebuilding a table would then cascade to its children.
		s.keysOff = !on
	default:
		enabled, _ := e.conn.Config(sqlite3.DBCONFIG_ENABLE_FKEY) // only unknown settings fail
		e.keysOff = !enabled
		s.keysOff = e.keysOff
	}
	e.keysWereOff = e.keysWereOff || s.keysOff
	e.setKeysOff(s.keysOff)
}

// resumeDeferral begins the transaction for which an earlier step has deferred the keys.
func (e *engine) resumeDeferral() error {
	if !e.session.defersNext || e.implicit == nil {
		return nil
	}
	if err := e.endStreak(); err != nil {
		return err
	}
	if err := e.beginTransaction(); err != nil {
		return err
	}
	return e.internal("PRAGMA defer_foreign_keys = ON")
}
