package sqlite

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"strings"

	"github.com/ncruces/go-sqlite3"
)

// All runs a query and returns its rows.
//
// If T is a struct, each column fills the field of its name, or of its json tag; neither case nor
// underscores matter. A column that has no field is an error. If T is another type, the query has
// one column. A map[string]any takes any columns.
//
// NULL fits a pointer, an any, a []byte and the sql.Null types. Times may be stored as text, or as
// seconds since 1970.
func All[T any](ctx context.Context, db *DB, query string, args ...any) ([]T, error) {
	r, err := db.query(ctx, query, args, true)
	if err != nil {
		return nil, err
	}
	scan, err := scanner[T](r.columns)
	if err != nil {
		return nil, err
	}
	out := make([]T, len(r.ahead))
	for i, row := range r.ahead {
		if err := scan(row, &out[i]); err != nil {
			return nil, err
		}
	}
	return out, nil
}

// One runs a query that has exactly one row, and returns it as All does. If there is no row, the
// error is [ErrNoRows].
func One[T any](ctx context.Context, db *DB, query string, args ...any) (T, error) {
	var zero T
	all, err := All[T](ctx, db, query, args...)
	switch {
	case err != nil:
		return zero, err
	case len(all) == 0:
		return zero, ErrNoRows
	case len(all) > 1:
		return zero, fmt.Errorf("sqlite: One wants exactly one row, and the query has %d: "+
			"use LIMIT 1", len(all))
	}
	return all[0], nil
}

// Rows runs a query and returns its rows one after the other, so that few of them are in memory. An
// error ends the loop. The loop may run other statements; the rows that it gets are those of the
// moment when the first of these began.
func Rows[T any](ctx context.Context, db *DB, query string, args ...any) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		var zero T
		r, err := db.query(ctx, query, args, false)
		if err != nil {
			yield(zero, err)
			return
		}
		defer r.close()
		scan, err := scanner[T](r.columns)
		for err == nil {
			var row []any
			if row, err = r.next(ctx); row == nil {
				break
			}
			var v T
			if err = scan(row, &v); err == nil && !yield(v, nil) {
				return
			}
		}
		if err != nil {
			yield(zero, err)
		}
	}
}

// result has the rows of a query. While the statement has more of them, it is db.reading: another
// statement first reads the rest into memory. So none runs in the middle of another, and a loop
// never sees half of a change.
type result struct {
	db      *DB
	ctx     context.Context
	st      *statement // nil when it has ended
	columns []string
	types   []string // declared, of columns; only if the rows are read one after the other
	ahead   [][]any
	size    int   // bytes of ahead, about
	err     error // that comes after ahead
}

const (
	chunkBytes = 64 << 10 // that a loop reads at a time
	// aheadBytes bounds the rows that are read ahead because of another statement.
	aheadBytes = 64 << 20
)

var errAhead = errors.New("sqlite: a loop over Rows ran another statement, and what was left of " +
	"its rows has more than 64 MiB: read them in parts, with LIMIT")

// query runs a query. It reads all rows if all is set, or if the statement writes: its changes take
// effect after the last row.
func (db *DB) query(ctx context.Context, text string, args []any, all bool) (*result, error) {
	r := &result{db: db, ctx: ctx}
	return r, db.run(ctx, func(e *engine) error {
		db.finishReading()
		st, err := e.last(text)
		if err != nil {
			return err
		}
		r.st = st
		if err := st.bind(args); err != nil {
			r.end(nil)
			return err
		}
		r.columns = st.columns
		for i := 0; !all && i < len(r.columns); i++ {
			r.types = append(r.types, strings.ToUpper(st.ColumnDeclType(i)))
		}
		if all || !st.ReadOnly() {
			return r.read(e, -1)
		}
		db.reading = r
		return r.read(e, chunkBytes)
	})
}

// read reads rows until they have limit bytes; all if limit is negative.
func (r *result) read(e *engine, limit int) error {
	for r.st != nil && (limit < 0 || r.size < limit) {
		if r.st.Step() {
			r.ahead = append(r.ahead, r.row())
			continue
		}
		err := r.st.Err()
		r.end(nil)
		return err
	}
	return nil
}

func (r *result) row() []any {
	row := make([]any, len(r.columns))
	for i := range row {
		r.size += 16
		switch r.st.ColumnType(i) {
		case sqlite3.INTEGER:
			row[i] = r.st.ColumnInt64(i)
		case sqlite3.FLOAT:
			row[i] = r.st.ColumnFloat(i)
		case sqlite3.TEXT:
			s := r.st.ColumnText(i)
			row[i], r.size = s, r.size+len(s)
		case sqlite3.BLOB:
			b := r.st.ColumnBlob(i, []byte{})
			row[i], r.size = b, r.size+len(b)
		}
	}
	return row
}

// end ends the statement. err, if not nil, comes after the rows that were read. Call it with the
// database's lock held.
func (r *result) end(err error) {
	if r.st != nil {
		r.db.engine.release(r.st)
		r.st = nil
	}
	if r.db.reading == r {
		r.db.reading = nil
	}
	if r.err == nil {
		r.err = err
	}
}

// finishReading ends the statement of a loop because another one begins. The loop goes on with what
// is in memory. If its event has ended, nobody does.
func (db *DB) finishReading() {
	r := db.reading
	if r == nil {
		return
	}
	if err := r.ctx.Err(); err != nil {
		r.end(err)
		return
	}
	err := r.read(db.engine, aheadBytes)
	if r.st != nil {
		err = errAhead
	}
	r.end(db.engine.explain(err))
}

// next returns the next row, or nil after the last.
func (r *result) next(ctx context.Context) ([]any, error) {
	row, more, err := r.dequeue()
	if row != nil || !more {
		return row, err
	}
	err = r.db.run(ctx, func(e *engine) error {
		if r.st == nil { // another statement has read the rest, or the database was closed
			return nil
		}
		r.ahead, r.size = nil, 0
		return r.read(e, chunkBytes)
	})
	if err == nil {
		row, _, err = r.dequeue()
	}
	return row, err
}

// dequeue returns the next row that is in memory. Without one, more says whether the statement may
// have others. It takes the lock because another goroutine of the event may run a statement, which
// reads the rest of the rows.
func (r *result) dequeue() (row []any, more bool, err error) {
	r.db.mu.Lock()
	defer r.db.mu.Unlock()
	if len(r.ahead) == 0 {
		return nil, r.st != nil, r.err
	}
	row, r.ahead = r.ahead[0], r.ahead[1:]
	return row, true, nil
}

func (r *result) close() {
	r.db.mu.Lock()
	defer r.db.mu.Unlock()
	r.end(nil)
}
