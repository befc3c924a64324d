package d1

import (
	"context"
	"io"

	"github.com/ringfence/ringfence/actor/workers/stores/d1/internal/sqldump"
)

// ExportOptions choose what Export writes.
type ExportOptions struct {
	// Tables, if any, are the only tables and views. Each comes with its indexes and triggers.
	Tables           []string
	NoSchema, NoData bool
	// Progress, if set, gets the current table, and the number of all rows so far.
	Progress func(table string, rows int64)
}

// Export writes the SQLite file at path as SQL for RunFile or sqlite3, and counts the tables and
// rows that it has written. The file must be a scratch copy, because Export changes it, and may
// remove it.
func Export(ctx context.Context, path string, out io.Writer,
	o ExportOptions) (tables int, rows int64, _ error) {
	s, err := sqldump.Write(ctx, path, out, sqldump.Options(o))
	return s.Tables, s.Rows, err
}
