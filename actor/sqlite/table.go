package sqlite

import (
	"context"
	"errors"

	"github.com/ncruces/go-sqlite3"
)

// Table is the result of a query whose columns the program does not know.
type Table struct {
	Columns []string
	Rows    [][]any // each value is nil, an int64, a float64, a string or a []byte
	Result
}

// ErrTooManyRows says that the rows of [DB.Table] exceed its limit.
var ErrTooManyRows = errors.New("sqlite: the rows of the query are too large: use LIMIT")

// allowQuotedText implements sqlmode.DB.AllowQuotedText in the connection.
func (e *engine) allowQuotedText() {
	// Config fails only for unknown settings.
	_, _ = e.conn.Config(sqlite3.DBCONFIG_DQS_DML, true)
	_, _ = e.conn.Config(sqlite3.DBCONFIG_DQS_DDL, true)
}

// Table runs statements as [DB.Exec] does, and returns the rows of the last. If they have more than
// about maxBytes, it fails with [ErrTooManyRows], and that statement changes nothing. 0 is no
// limit.
func (db *DB) Table(ctx context.Context, maxBytes int, query string, args ...any) (Table, error) {
	r := &result{db: db, ctx: ctx, all: true, most: max(maxBytes, 0)}
	if err := r.query(query, args); err != nil {
		return Table{}, err
	}
	return r.table(), nil
}

func (r *result) table() Table {
	return Table{append([]string(nil), r.columns...), r.ahead, r.changed}
}
