package sqlite

import (
	"cmp"
	"context"
	"regexp"

	"github.com/ringfence/ringfence/actor/internal/private"
)

// plainVacuum matches the essence of a VACUUM of the object's own database.
var plainVacuum = regexp.MustCompile(`(?i)^;*vacuum(main)?;?$`)

// vacuum runs a VACUUM. SQLite refuses one within a transaction, so in a script or a batch it runs
// after the commit.
func (e *engine) vacuum(st *statement) error {
	c := e.file.change
	switch {
	case !plainVacuum.Match(essence(e.text)):
	case e.tx.open && (e.file.draft || e.inBatch):
		e.vacuums = true
		return nil
	case !e.tx.open && c != nil && c.db.large.allowed:
		return c.db.vacuumOnDraft(e.file.Context)
	}

	e.rules.off = true // it consists of statements that objects may not run
	e.file.Erases = true
	defer func() { e.rules.off, e.file.Erases = false, false }()
	return st.Exec()
}

// runBatch runs the statements of fn in one transaction, and then the VACUUM among them, if any.
func (db *DB) runBatch(ctx context.Context, e *engine, fn func() error) error {
	var whole private.Savepoint
	e.inBatch = db.large.allowed
	err := e.runAtomically(func() (err error) {
		if err = fn(); err == nil && e.vacuums {
			whole, err = db.host.Begin(ctx)
		}
		return err
	})
	if whole == nil {
		return err
	}

	if err == nil {
		err = db.vacuumOnDraft(ctx)
	}
	if err != nil || !whole.Commit() {
		whole.Rollback(true)
		e.file.change.spoiled = true
		return cmp.Or(err, errLost)
	}
	return nil
}

// vacuumOnDraft runs VACUUM with an engine of its own. Keeping the rowids takes three transactions,
// which the draft makes one. Call it with the lock held.
func (db *DB) vacuumOnDraft(ctx context.Context) error {
	db.host.BeginOvertime(ctx)
	ctx = context.WithoutCancel(ctx)
	d := newDraft(db.host)
	defer d.spill.Close()
	e, err := db.openEngine(ctx, d, forSteps)
	if err != nil {
		return err
	}
	defer e.close()

	e.vacuums = true
	if err := e.use(ctx, e.vacuumIfDue); err != nil || d.head == nil {
		return err
	}

	db.engine.file.head = nil
	return db.commitChange(ctx, d)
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

	e.file.Erases = true
	defer func() { e.file.Erases = false }()
	return e.internal(add + "VACUUM;" + drop)
}
