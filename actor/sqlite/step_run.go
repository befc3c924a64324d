package sqlite

import (
	"context"
	"errors"
	"fmt"
	"strings"
)

// step runs step i on a draft.
func (e *engine) step(ctx context.Context, steps []string, i int) error {
	text := upOf(steps[i])
	e.stepIndex, e.stepText = i, text
	e.session = &session{newTable: e.session.newTable,
		keySettings: keySettings{keysOff: keysOffBefore(steps, i)}}
	return e.use(ctx, func() error {
		check, before := e.session.keysOff || namesForeignKeys(text), int64(0)
		if check {
			var err error
			before, err = e.number(orphans)
			check = err == nil // the keys were beyond checking before the step
		}
		if !isBlank(text) {
			if _, err := e.exec(text, nil); err != nil {
				return err
			}
		}
		if !e.conn.GetAutocommit() {
			return errors.New("it has a BEGIN without a COMMIT")
		}
		if check {
			after, err := e.number(orphans)
			if err != nil {
				return err
			}
			if after > before {
				return &Error{Code: ConstraintForeignKey,
					Message: fmt.Sprintf("with foreign keys turned off by it or an earlier step, "+
						"it leaves %d rows that refer to nothing; rebuild a table within one "+
						"step, and keep or delete all that refers to it", after-before)}
			}
		}
		return e.internal(fmt.Sprintf("PRAGMA user_version = %d", i+1))
	})
}

const orphans = `SELECT count(*) FROM pragma_foreign_key_check`

// number runs a query with one number as its result.
func (e *engine) number(query string) (int64, error) {
	e.file.committed = false
	st, _, err := e.conn.Prepare(query)
	if err != nil {
		return 0, err
	}
	defer st.Close()
	st.Step()
	return st.ColumnInt64(0), st.Err()
}

// hasRows reports whether any table has a row, or may have one. Such rows may have random values or
// the time, so they must be stored before anybody sees them.
func (e *engine) hasRows(ctx context.Context) bool {
	errRow := errors.New("there is a row")
	return nil != e.use(ctx, func() error {
		st, _, err := e.conn.Prepare(`SELECT format('SELECT EXISTS (SELECT 1 FROM "%w")', name)
			FROM pragma_table_list WHERE schema = 'main' AND type IN ('table', 'virtual')
			AND name NOT IN ('sqlite_schema', 'sqlite_stat1', 'sqlite_stat4')`)
		if err != nil {
			return err
		}
		defer st.Close()
		for st.Step() {
			if n, err := e.number(st.ColumnText(0)); n > 0 || err != nil {
				return errRow
			}
		}
		return st.Err()
	})
}

func (e *engine) listTables(ctx context.Context) (oldTables, error) {
	tables := oldTables{}
	return tables, e.use(ctx, func() error {
		e.file.committed = false
		st, _, err := e.conn.Prepare(`SELECT name FROM sqlite_schema WHERE type = 'table'`)
		if err != nil {
			return err
		}
		defer st.Close()
		for st.Step() {
			tables[strings.ToLower(st.ColumnText(0))] = true
		}
		return st.Err()
	})
}
