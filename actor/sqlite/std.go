package sqlite

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"io"
	"slices"
	"strings"
)

// Std returns the database for code that wants a database/sql.DB, such as that which sqlc writes.
// Use its methods that take a context, with that of the event. It has no transactions of its own:
// use [actor.Storage.Transaction], which also covers what runs through Std. It is closed with the
// activation.
//
// Columns that are declared as DATE, DATETIME or TIMESTAMP are read as a time.Time.
func (db *DB) Std() *sql.DB {
	db.mu.Lock()
	defer db.mu.Unlock()
	if db.std == nil {
		db.std = sql.OpenDB(connector{db})
		if db.dropped {
			_ = db.std.Close()
		}
	}
	return db.std
}

// connector implements driver.Connector. All its connections are the same database.
type connector struct{ db *DB }

func (c connector) Connect(context.Context) (driver.Conn, error) { return stdConn(c), nil }
func (c connector) Driver() driver.Driver                        { return stdDriver{} }

type stdDriver struct{}

func (stdDriver) Open(string) (driver.Conn, error) {
	return nil, errors.New("sqlite: an object's database is opened with sqlite.Open")
}

type stdConn struct{ db *DB }

var (
	_ driver.ExecerContext  = stdConn{}
	_ driver.QueryerContext = stdConn{}
)

func (c stdConn) Close() error { return nil }

func (c stdConn) Begin() (driver.Tx, error) {
	return nil, errors.New("sqlite: there is no BEGIN: use Storage.Transaction, which also takes " +
		"back what runs through Std, and keys and values")
}

func (c stdConn) Prepare(query string) (driver.Stmt, error) { return stdStmt{c, query}, nil }

func (c stdConn) ExecContext(ctx context.Context, query string,
	args []driver.NamedValue) (driver.Result, error) {
	r, err := c.db.Exec(ctx, query, plainArgs(args)...)
	return stdResult{r}, err
}

func (c stdConn) QueryContext(ctx context.Context, query string,
	args []driver.NamedValue) (driver.Rows, error) {
	r, err := c.db.query(ctx, query, plainArgs(args), false)
	if err != nil {
		return nil, err
	}
	return &stdRows{r}, nil
}

func plainArgs(args []driver.NamedValue) []any {
	out := make([]any, len(args))
	for i, a := range args {
		if out[i] = a.Value; a.Name != "" {
			out[i] = sql.Named(a.Name, a.Value)
		}
	}
	return out
}

type stdResult struct{ r Result }

func (s stdResult) LastInsertId() (int64, error) { return s.r.LastInsertID, nil }
func (s stdResult) RowsAffected() (int64, error) { return s.r.RowsAffected, nil }

// stdStmt is a prepared statement. The database keeps statements prepared by itself.
type stdStmt struct {
	stdConn
	query string
}

var (
	_ driver.StmtExecContext  = stdStmt{}
	_ driver.StmtQueryContext = stdStmt{}
)

func (s stdStmt) NumInput() int { return -1 } // not known yet

func (s stdStmt) ExecContext(ctx context.Context, args []driver.NamedValue) (driver.Result, error) {
	return s.stdConn.ExecContext(ctx, s.query, args)
}

func (s stdStmt) QueryContext(ctx context.Context, args []driver.NamedValue) (driver.Rows, error) {
	return s.stdConn.QueryContext(ctx, s.query, args)
}

// Exec implements driver.Stmt. database/sql does not call it.
func (s stdStmt) Exec([]driver.Value) (driver.Result, error) { return nil, driver.ErrSkip }

// Query implements driver.Stmt. database/sql does not call it.
func (s stdStmt) Query([]driver.Value) (driver.Rows, error) { return nil, driver.ErrSkip }

type stdRows struct{ *result }

func (r *stdRows) Columns() []string { return slices.Clone(r.columns) }

func (r *stdRows) Close() error {
	r.result.close()
	return nil
}

func (r *stdRows) Next(into []driver.Value) error {
	row, err := r.next(r.ctx)
	if err == nil && row == nil {
		err = io.EOF
	}
	for i, v := range row {
		if into[i] = v; strings.HasPrefix(r.types[i], "DATE") ||
			strings.HasPrefix(r.types[i], "TIMESTAMP") {
			if t, err := toTime(v); err == nil {
				into[i] = t
			}
		}
	}
	return err
}
