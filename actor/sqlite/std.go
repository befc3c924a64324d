package sqlite

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"io"
	"slices"
	"strings"
	"time"
)

// Std returns the database for code that wants a database/sql.DB, such as sqlc, sqlx and GORM. Give
// its methods [Context] of the event's context. Without a context, only queries that name no table
// work.
//
// A transaction of it is like [actor.Storage.Transaction]: it covers all that the event writes, and
// ends with the event. Std is closed with the activation. If a library closes it before, the next
// call of Std returns another.
//
// Columns that are declared as DATE, DATETIME or TIMESTAMP are read as a time.Time.
func (db *DB) Std() *sql.DB {
	db.host.GuardDeadline()
	db.mu.Lock()
	if db.std == nil {
		db.std = sql.OpenDB(connector{db})
	}
	std, dropped := db.std, db.dropped
	db.mu.Unlock()
	if dropped {
		_ = std.Close()
	}
	return std
}

// connector implements driver.Connector. All its connections are the same database.
type connector struct{ db *DB }

func (c connector) Connect(context.Context) (driver.Conn, error) { return &stdConn{db: c.db}, nil }
func (c connector) Driver() driver.Driver                        { return stdDriver{} }

// Close is called when the sql.DB is closed.
func (c connector) Close() error {
	c.db.mu.Lock()
	defer c.db.mu.Unlock()
	c.db.std = nil
	return nil
}

type stdDriver struct{}

func (stdDriver) Open(string) (driver.Conn, error) {
	return nil, errors.New("sqlite: an object's database is opened with sqlite.Open")
}

type stdConn struct {
	db *DB
	tx *stdTx // nil: none is open
}

var (
	_ driver.ExecerContext  = (*stdConn)(nil)
	_ driver.QueryerContext = (*stdConn)(nil)
	_ driver.ConnBeginTx    = (*stdConn)(nil)
)

func (c *stdConn) Close() error { return nil }

// Begin implements driver.Conn. database/sql does not call it.
func (c *stdConn) Begin() (driver.Tx, error) { return nil, driver.ErrSkip }

// eventOf returns the context for a statement, and whether it is that of an event.
func (c *stdConn) eventOf(ctx context.Context) (_ context.Context, ok bool) {
	if event, _ := c.db.host.Event(ctx); event != 0 {
		return original(ctx), true
	}
	if c.tx != nil {
		return c.tx.ctx, true
	}
	return ctx, false
}

func (c *stdConn) Prepare(query string) (driver.Stmt, error) { return stdStmt{c, query}, nil }

func (c *stdConn) ExecContext(ctx context.Context, query string,
	args []driver.NamedValue) (driver.Result, error) {
	if c.tx != nil {
		if m := savepointStatement.FindStringSubmatch(query); m != nil {
			return stdResult{}, c.tx.savepoint(strings.ToUpper(m[1][:3]), m[2])
		}
	}
	ctx, _ = c.eventOf(ctx)
	r, err := c.db.Exec(ctx, query, plainArgs(args)...)
	return stdResult{r}, err
}

func (c *stdConn) QueryContext(ctx context.Context, query string,
	args []driver.NamedValue) (driver.Rows, error) {
	ctx, inEvent := c.eventOf(ctx)
	r := &result{db: c.db, ctx: ctx}
	if !inEvent && len(args) == 0 && r.constant(query) == nil {
		return &stdRows{r}, nil
	}
	if err := r.query(query, plainArgs(args)); err != nil {
		return nil, err
	}
	return &stdRows{r}, nil
}

// constant reads the rows of a query that names no table, and needs no event. Libraries ask for
// SQLite's version so when they start.
func (r *result) constant(query string) error {
	ctx, cancel := context.WithTimeout(r.ctx, time.Second)
	defer cancel()
	e, err := openEngine(ctx, newDraft(nil), forConstants)
	if err != nil {
		return err
	}
	defer e.close()
	found := result{}
	err = e.use(ctx, func() (err error) {
		if found.st, err = e.last(query); err != nil {
			return err
		}
		for found.columns = found.st.columns; found.st.Step(); {
			found.ahead = append(found.ahead, found.row())
		}
		return found.st.Err()
	})
	if err == nil {
		r.columns, r.ahead, r.types = found.columns, found.ahead, make([]string, len(found.columns))
	}
	return err
}

func plainArgs(args []driver.NamedValue) []any {
	out := make([]any, len(args))
	for i, a := range args {
		out[i] = a.Value
		if a.Name != "" {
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
	*stdConn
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

// ColumnTypeDatabaseTypeName returns the declared type without its length.
func (r *stdRows) ColumnTypeDatabaseTypeName(i int) string {
	name, _, _ := strings.Cut(r.types[i], "(")
	return strings.TrimSpace(name)
}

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
		into[i] = v
		if strings.HasPrefix(r.types[i], "DATE") ||
			strings.HasPrefix(r.types[i], "TIMESTAMP") {
			if t, err := toTime(v); err == nil {
				into[i] = t
			}
		}
	}
	return err
}
