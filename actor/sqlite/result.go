package sqlite

import (
	"cmp"
	"context"
	"errors"
	"strings"

	"github.com/ncruces/go-sqlite3"

	"github.com/ringfence/ringfence/actor/internal/sqlcursor"
)

// result has the rows of a query. While the statement has more of them, it is db.reading: another
// statement first reads the rest into memory. So none runs in the middle of another, and a loop
// never sees half of a change.
type result struct {
	db   *DB
	ctx  context.Context
	all  bool // read all rows at once
	one  bool // more than one row is an error
	most int  // bytes of all rows; 0: no limit
	// fits checks the rows of a statement that writes, before it commits. nil: any row fits.
	fits   func(db *DB, columns []string) (func(row []any) error, error)
	cursor *cursor // nil unless the result is a part of one

	implicit *sqlcursor.Implicit // nil outside JavaScript objects

	event   uint32
	effort  effort
	st      *statement // nil when it has ended
	columns []string
	types   []string // declared, of columns; only if the rows are read one after the other
	ahead   [][]any
	size    int // bytes of ahead, about
	changed Result
	written int64 // see sqlcursor.Result
	err     error // that comes after ahead
}

const (
	chunkBytes = 64 << 10 // that a loop reads at a time
	// aheadBytes bounds the rows that are read ahead because of another statement.
	aheadBytes = 64 << 20
)

var errAhead = errors.New("sqlite: a loop over Rows ran another statement, and its remaining " +
	"rows exceed 64 MiB: read them in parts, with LIMIT")

// query runs a query. It reads all rows if r.all is set, or if the statement writes: its changes
// take effect after the last row.
func (r *result) query(text string, args []any) error {
	args, err := convert(args)
	if err != nil {
		return err
	}
	err = r.db.run(r.ctx, func(e *engine) error {
		r.db.finishReading()
		return r.start(e, text, args)
	})
	if p, ok := err.(*scanPanic); ok {
		panic(p.value)
	}
	return err
}

// start is query within a use of the engine.
func (r *result) start(e *engine, text string, args []any) error {
	e.implicit = r.implicit
	st, err := r.findStatement(e, text, args)
	if err != nil {
		return err
	}
	r.st, r.columns, r.event = st, st.columns, e.session.event
	if err := e.bind(st, args); err != nil {
		r.end(nil)
		return err
	}
	for i := 0; !r.all && r.cursor == nil && i < len(r.columns); i++ {
		r.types = append(r.types, strings.ToUpper(st.ColumnDeclType(i)))
	}
	if st.writes {
		err := r.change(e)
		r.end(nil)
		return err
	}

	e.begin(st)
	st.wasBrief = false // until it has ended
	if r.all {
		err := r.read(e, cmp.Or(r.most, -1))
		if r.st != nil {
			r.end(nil)
			return ErrTooManyRows
		}
		return err
	}
	r.db.reading = r
	if r.cursor != nil {
		return r.read(e, cursorBatch)
	}
	return r.read(e, chunkBytes)
}

// findStatement returns the last statement of a text. A write whose rows may not fit needs a commit
// of its own, which result.write can refuse.
func (r *result) findStatement(e *engine, text string, args []any) (*statement, error) {
	if r.fits != nil || r.one || r.most > 0 {
		if st := e.prepared[text]; st == nil || st.writes && len(st.columns) > 0 {
			return e.last(text)
		}
	}
	return e.lastOrJoin(text, args)
}

// change is start for a statement that writes.
func (r *result) change(e *engine) (err error) {
	total, schema := e.session.total, e.file.Schema()
	size := r.size
	r.changed, err = e.runWrite(r.st, func() error {
		r.ahead, r.size = nil, size
		if r.cursor != nil {
			r.cursor.dropAside()
		}
		return r.write(e)
	})

	// Programs ask whether rowsWritten is 0. workerd also counts what the trigger of a view writes,
	// and the schema's own rows.
	r.written = cmp.Or(r.changed.RowsAffected, e.session.total-total)
	if r.written == 0 && e.file.Schema() != schema {
		r.written = 1
	}
	return err
}

var errSeveral = errors.New("sqlite: One wants exactly one row, and the statement returns more; " +
	"it has changed nothing")

// write runs a statement that writes. If a row does not fit, the file refuses to commit. An error
// after the commit would look like a refusal, and the job that the statement has taken would be
// lost.
func (r *result) write(e *engine) (err error) {
	if r.st.vacuum {
		return e.vacuum(r.st)
	}
	fits := func([]any) error { return nil }
	if r.fits != nil {
		if fits, err = r.fits(r.db, r.columns); err != nil {
			return err
		}
	}
	for r.st.Step() {
		r.ahead = append(r.ahead, r.row())
		err = fits(r.ahead[len(r.ahead)-1])
		if r.one && len(r.ahead) > 1 {
			err = errSeveral
		} else if r.most > 0 && r.size > r.most {
			err = ErrTooManyRows
		} else if r.cursor != nil {
			err = r.cursor.writeAside()
		}
		if err != nil {
			return e.file.keep(err)
		}
	}
	return r.st.Err()
}

// read reads rows until they have limit bytes; all if limit is negative.
func (r *result) read(e *engine, limit int) error {
	e.interrupt.resume(r.effort)
	for r.st != nil && (limit < 0 || r.size < limit) {
		if r.st.Step() {
			r.ahead = append(r.ahead, r.row())
			continue
		}
		err := r.st.Err()
		r.st.wasBrief = err == nil && e.isBrief(r.st)
		r.end(nil)
		return err
	}
	r.effort = e.interrupt.spent()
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
		if r.cursor != nil && r.db.script == nil {
			r.db.resumeFold()
		}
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
	e := db.engine
	switch {
	case r.cursor != nil:
		r.cursor.finish(e)
	case r.event != e.session.event && !db.host.Running(r.event):
		r.end(context.Canceled)
	default:
		err := r.read(e, aheadBytes)
		if r.st != nil {
			err = errAhead
		}
		r.end(e.explain(err))
	}
	e.file.failure = nil // that was the loop's, and must not stop the statement that follows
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
	r.db.settle()
}
