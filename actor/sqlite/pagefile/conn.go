package pagefile

import (
	"context"
	"errors"
	"sync/atomic"
)

// Conn is an open database, for a command that runs many statements.
type Conn interface {
	// Query runs one statement, calls row for each row of the result, and returns the names of the
	// columns. row may be nil. Values are nil, int64, float64, string and []byte.
	Query(query string, args []any, row func(columns []string, row []any) error) ([]string, error)
	Close() error
}

// ErrBusy says that another connection has held its lock for too long.
var ErrBusy = errors.New("the database is locked")

// Driver opens databases. The end of ctx interrupts their statements.
type Driver interface {
	// OpenStored opens the file in s. It cannot be written, and its queries take no arguments.
	OpenStored(ctx context.Context, s Store) (Conn, error)
	// OpenFile opens an ordinary SQLite file that exists. Its journals get the file's mode.
	OpenFile(ctx context.Context, path string) (Conn, error)
	// Check runs SQLite's integrity check on the file in s, and returns the damage that it finds.
	// An error says nothing about the file: the check could not be completed.
	Check(ctx context.Context, s Store) (problems []string, _ error)
}

var driver atomic.Pointer[Driver]

// SetDriver is the counterpart of SetReader for FindDriver.
func SetDriver(d Driver) { driver.Store(&d) }

// FindDriver returns the program's driver, or ErrNoReader.
func FindDriver() (Driver, error) {
	d := driver.Load()
	if d == nil {
		return nil, ErrNoReader
	}
	return *d, nil
}

// IsShadow is an SQL condition on a row t of pragma_table_list: a virtual table has created it.
// SQLite goes by the name alone, and would hide a user's table that FTS5 has as external content.
const IsShadow = `(t.type = 'shadow' AND (t.name NOT LIKE '%\_content' ESCAPE '\' OR
	(SELECT sql FROM sqlite_schema WHERE name = t.name) GLOB '*(id INTEGER PRIMARY KEY, [cl][0-9]*'))`
