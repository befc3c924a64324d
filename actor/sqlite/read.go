package sqlite

import (
	"context"
	"fmt"

	"github.com/ncruces/go-sqlite3"

	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
)

func init() { pagefile.SetReader(read) }

// read implements pagefile.Reader, for commands and the console, which do not wake the object.
func read(ctx context.Context, s pagefile.Store, query string,
	row func(columns []string, row []any) error) error {
	e, err := openEngine(ctx, s, forObject)
	if err != nil {
		return err
	}
	defer e.close()
	return e.use(ctx, func() error {
		if err := e.forbidWrites(); err != nil {
			return err
		}

		none := true
		columns, err := e.readRows(query, func(columns []string, values []any) error {
			none = false
			return row(columns, values)
		})
		if err != nil || !none {
			return err
		}
		return row(columns, nil)
	})
}

func (e *engine) forbidWrites() error { return e.internal("PRAGMA query_only = ON") }

// readRows calls row for each row of a query, and returns the names of its columns.
func (e *engine) readRows(query string, row func([]string, []any) error) ([]string, error) {
	st, err := e.last(query)
	if err != nil {
		return nil, err
	}

	r := &result{st: st, columns: st.columns}
	for st.Step() {
		if err := checkRow(st); err != nil {
			return nil, err
		}
		if err := row(r.columns, r.row()); err != nil {
			return nil, err
		}
	}
	return r.columns, st.Err()
}

// checkRow refuses a row that is too large to copy. SQLite's bound on its own memory does not see
// to that: a thousand columns may share one value, and their copies would take gigabytes.
func checkRow(st *statement) error {
	size := 0
	for i := range st.columns {
		if t := st.ColumnType(i); t == sqlite3.TEXT || t == sqlite3.BLOB {
			size += len(st.ColumnRawBlob(i))
		}
		if size > maxMemory {
			return &Error{Code: TooBig, Message: fmt.Sprintf(
				"a row has more than %d MiB; select fewer or shorter values", maxMemory>>20)}
		}
	}
	return nil
}
