package sqlite

import (
	"context"
	"fmt"
)

// Statement is one entry of [DB.Batch]. Query and Args are as for [DB.Exec].
type Statement struct {
	Query string
	Args  []any
}

// BatchResult is the result of one entry of [DB.Batch].
type BatchResult struct {
	Table
	// TotalChanges counts the rows that all statements of the entry have changed, including those
	// of triggers and foreign key actions.
	TotalChanges int64
	// LastRowID is last_insert_rowid() after the entry, even if that has inserted nothing.
	LastRowID int64
}

// BatchError is the error of one entry of [DB.Batch].
type BatchError struct {
	Index int // from 0
	Err   error
}

func (e *BatchError) Error() string { return fmt.Sprintf("statement %d: %v", e.Index+1, e.Err) }

// Unwrap returns Err.
func (e *BatchError) Unwrap() error { return e.Err }

// Batch runs statements in one SQLite transaction: all take effect, or none. DEFERRED foreign keys
// are checked at its end, as are all keys after PRAGMA defer_foreign_keys = ON. The error of an
// entry is wrapped in a [BatchError].
//
// If all rows together have more than about maxBytes, Batch fails with [ErrTooManyRows]. 0 is no
// limit.
func (db *DB) Batch(ctx context.Context, maxBytes int, statements ...Statement) ([]BatchResult,
	error) {
	args := make([][]any, len(statements))
	for i, s := range statements {
		var err error
		if args[i], err = convert(s.Args); err != nil { // it runs the caller's code
			return nil, &BatchError{i, err}
		}
	}
	results := make([]BatchResult, len(statements))
	err := db.run(ctx, func(e *engine) error {
		db.finishReading()
		return db.runBatch(ctx, e, func() error {
			size := 0
			for i, s := range statements {
				r := &result{db: db, ctx: ctx, all: true, most: max(maxBytes, 0), size: size}
				before := e.conn.TotalChanges()
				if err := r.start(e, s.Query, args[i]); err != nil {
					return &BatchError{i, e.explain(err)}
				}
				results[i] = BatchResult{r.table(), e.conn.TotalChanges() - before, e.session.lastRowID}
				size = r.size
			}
			return nil
		})
	})
	if err != nil {
		return nil, err
	}
	return results, nil
}
