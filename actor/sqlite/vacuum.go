package sqlite

import (
	"cmp"
	"regexp"

	"github.com/ringfence/ringfence/actor"
)

// plainVacuum matches the essence of a VACUUM of the object's own database.
var plainVacuum = regexp.MustCompile(`(?i)^;*vacuum(main)?;?$`)

// errVacuum reaches the caller only if the VACUUM cannot run again on a draft.
var errVacuum = &Error{Code: Full, cause: actor.ErrBatchTooLarge,
	Message: "cannot VACUUM right after so many large changes; run it in a later event"}

// vacuum runs a VACUUM, on a draft where it can: see vacuumIfDue. SQLite refuses one within a
// transaction. A draft is atomic without that, so there it runs after the commit.
func (e *engine) vacuum(st *statement) error {
	if (e.tx.open || e.mayRerun) && plainVacuum.Match(essence(e.position.statement)) {
		e.vacuums = true
		switch {
		case e.file.draft:
			return nil
		case !e.tx.open:
			return errVacuum
		}
	}
	e.rules.off = true // it consists of statements that objects may not run
	defer func() { e.rules.off = false }()
	return st.Exec()
}

// pinRowIDs makes the statements that add and drop an empty index for each table without any key.
const pinRowIDs = `SELECT
		group_concat(format('CREATE INDEX _ringfence_%d ON "%w" (0) WHERE 0;', s.rowid, name), ''),
		group_concat(format('DROP INDEX _ringfence_%d;', s.rowid), '')
	FROM sqlite_schema s WHERE type = 'table' AND rootpage > 0 AND name NOT GLOB 'sqlite_*'
	AND NOT EXISTS (SELECT 1 FROM pragma_index_list(s.name))
	AND NOT EXISTS (SELECT 1 FROM pragma_table_xinfo(s.name) WHERE pk)`

// vacuumIfDue comes after the commit of a draft's transaction.
//
// SQLite renumbers the rows of a table that has neither a key nor an index. A search index of that
// table would then find the wrong rows, so the table gets an index meanwhile.
func (e *engine) vacuumIfDue() error {
	if !e.vacuums {
		return nil
	}
	st, _, err := e.conn.Prepare(pinRowIDs)
	if err != nil {
		return err
	}
	var add, drop string
	if st.Step() {
		add, drop = st.ColumnText(0), st.ColumnText(1)
	}
	if err := cmp.Or(st.Err(), st.Close()); err != nil {
		return err
	}
	return e.internal(add + "VACUUM;" + drop)
}
