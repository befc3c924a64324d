package pagefile

import (
	"context"
	"errors"
	"sync/atomic"
)

// Reader runs a query on a file, and calls row for each row of the result. If there is none, it
// calls row once with a nil row. Nothing can be written.
type Reader func(ctx context.Context, s Store, query string,
	row func(columns []string, row []any) error) error

var reader atomic.Pointer[Reader]

// SetReader says how files are read with SQL. Package actor/sqlite does so when it is linked. So
// programs that do not use it need not have an SQL engine.
func SetReader(r Reader) { reader.Store(&r) }

// ErrNoReader says that the program has no SQL engine.
var ErrNoReader = errors.New("this program has no SQL: " +
	"import actor/sqlite, as the ringfence command does")

// Read runs a query on the file in s.
func Read(ctx context.Context, s Store, query string,
	row func(columns []string, row []any) error) error {
	r := reader.Load()
	if r == nil {
		return ErrNoReader
	}
	return (*r)(ctx, s, query, row)
}
