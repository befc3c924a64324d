package sqlite

import (
	"context"
	"errors"
	"sync/atomic"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/actor/internal/sqlcursor"
)

func init() { sqlcursor.Query = queryCursor }

const (
	// cursorBatch is the size of a batch. Nearly all results fit into one, and need no cursor.
	cursorBatch = 1 << 20
	// asideRows bounds the time for which an endless query can delay the next statement.
	asideRows = 10_000_000
)

var (
	errAside = errors.New("cannot keep the remaining rows of the query while other statements " +
		"run: they exceed 1 GiB, 10,000,000 rows or the free disk space; read them in parts, " +
		"with LIMIT")
	errCursorClosed = errors.New("sqlite: the cursor is closed")
)

// cursor implements sqlcursor.Cursor. Its rows are, in this order: in the file, in result.ahead,
// and in the statement. db.mu guards it.
//
// No statement runs beside an open one. SQLite would keep its lock and its cached pages through a
// rollback of the storage, and later writes would build on them.
type cursor struct {
	result
	closed atomic.Bool

	file    *spill // nil until rows are set aside
	batches []asideBatch
	rows    int // that were written to the file
}

// asideBatch is a batch in the file.
type asideBatch struct {
	at           int64
	length, size int // encoded, and as result.size
}

func queryCursor(ctx context.Context, db any, tx *sqlcursor.Implicit, query string,
	args []any) (sqlcursor.Result, error) {
	c := &cursor{result: result{db: db.(*DB), ctx: ctx, implicit: tx}}
	c.cursor = c
	err := c.query(query, args)

	c.db.mu.Lock()
	defer c.db.mu.Unlock()
	c.ctx, c.implicit = nil, nil // or the cursor would keep its first event
	r := sqlcursor.Result{Columns: c.columns, Written: c.written}
	if err == nil {
		r.First, err = c.take()
	}
	if err != nil {
		if c.db.engine == nil { // after a panic, the statement has ended with its engine
			c.st = nil
		}
		c.free()
		return r, err
	}

	if c.st != nil || c.file != nil || c.err != nil {
		r.Rest = c
	}
	return r, nil
}

func (c *cursor) Next(ctx context.Context) (sqlcursor.Batch, error) {
	c.db.mu.Lock()
	isOpen := c.st != nil
	c.db.mu.Unlock()

	var err error
	if isOpen {
		err = c.db.run(ctx, func(e *engine) error {
			c.effort = effort{} // the program's work between two batches is not the statement's
			return c.read(e, cursorBatch)
		})
	}

	c.db.mu.Lock()
	defer c.db.mu.Unlock()
	if err != nil {
		c.end(err)
	}
	return c.take()
}

func (c *cursor) SetAside(ctx context.Context) {
	c.db.mu.Lock()
	isOpen := c.st != nil
	c.db.mu.Unlock()

	if isOpen {
		// After an error the statement stays open, and Next notices that the database has changed.
		_ = c.db.run(context.WithoutCancel(ctx), func(*engine) error {
			c.db.finishReading()
			return nil
		})
	}
}

// Close may run in a finalizer of JavaScript, under the lock of an isolate that other objects need.
func (c *cursor) Close() {
	if c.closed.Swap(true) {
		return
	}
	go func() {
		c.db.mu.Lock()
		defer c.db.mu.Unlock()
		c.free()
		c.db.settle()
	}()
}

// The remaining methods must be called with the lock held.

// take returns the next rows that have been read, and after the last one the error.
func (c *cursor) take() (b sqlcursor.Batch, _ error) {
	switch {
	case c.closed.Load():
		return b, errCursorClosed
	case len(c.batches) > 0:
		return c.readAside()
	case len(c.ahead) == 0:
		return b, c.err
	}

	b = sqlcursor.Batch{Rows: c.ahead, Size: c.size}
	c.ahead, c.size = nil, 0
	return b, nil
}

// finish ends the statement, because another one begins.
func (c *cursor) finish(e *engine) {
	var err error
	for err == nil && c.st != nil && !c.closed.Load() {
		if err = e.explain(c.read(e, cursorBatch)); err == nil {
			err = c.writeAside()
		}
	}
	c.end(err)
}

// writeAside moves the rows in memory to the file, if they fill a batch.
func (c *cursor) writeAside() error {
	if c.size < cursorBatch {
		return nil
	}
	if c.file == nil {
		c.file = &spill{limit: spillMost}
	}

	encoded, err := msgpack.Marshal(c.ahead)
	if err != nil {
		return err
	}
	at := c.file.size
	c.rows += len(c.ahead)
	_, err = c.file.WriteAt(encoded, at)
	if errors.Is(err, ioError) {
		return c.db.report(err)
	}
	if err != nil || c.rows > asideRows {
		return errAside
	}

	c.batches = append(c.batches, asideBatch{at, len(encoded), c.size})
	c.ahead, c.size = nil, 0
	return nil
}

func (c *cursor) readAside() (sqlcursor.Batch, error) {
	next := c.batches[0]
	b := sqlcursor.Batch{Size: next.size}
	encoded := make([]byte, next.length)
	_, err := c.file.ReadAt(encoded, next.at)
	if err == nil {
		err = msgpack.Unmarshal(encoded, &b.Rows)
	}
	if err != nil {
		return b, c.db.host.Fail("reading rows from a temporary file", err)
	}

	c.batches = c.batches[1:]
	return b, nil
}

// dropAside forgets the rows in the file.
func (c *cursor) dropAside() {
	if c.file != nil {
		_ = c.file.Close() // nothing reads it again
	}
	c.file, c.batches, c.rows = nil, nil, 0
}

func (c *cursor) free() {
	c.end(errCursorClosed)
	c.dropAside()
	c.ahead = nil
}
