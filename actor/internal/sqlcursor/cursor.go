package sqlcursor

import "context"

// Result is the beginning of a query's result.
type Result struct {
	Columns []string // must not be changed
	Written int64    // rows
	First   Batch
	Rest    Cursor // nil if First has all rows
}

// Batch has consecutive rows. Each value is nil, an int64, a float64, a string or a []byte.
type Batch struct {
	Rows [][]any
	Size int // bytes, about
}

// Cursor has the rest of a result. Its rows are those of the moment when the query began: before
// another statement runs, they move to a temporary file.
type Cursor interface {
	// Next returns the next rows, or none after the last.
	Next(ctx context.Context) (Batch, error)
	// SetAside moves the rows to that file now. Call it before the storage changes the database, as
	// a rollback does. Otherwise Next fails.
	SetAside(ctx context.Context)
	// Close frees the rows. It never waits, and may be repeated.
	Close()
}

// Implicit stands for the transaction that workerd begins at a callback's first write, and commits
// after the callback. Two pragmas depend on it.
type Implicit struct{ Open bool }

// Query runs statements on a *sqlite.DB as its Exec does. A statement that may write opens tx.
// Package sqlite sets it.
var Query func(ctx context.Context, db any, tx *Implicit, query string, args []any) (Result, error)
