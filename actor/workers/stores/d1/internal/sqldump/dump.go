package sqldump

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/ncruces/go-sqlite3"
	"github.com/ncruces/go-sqlite3/ext/fts5"
	"github.com/ncruces/go-sqlite3/ext/rtree"

	"github.com/ringfence/ringfence/actor/workers/stores/d1/internal/sqlfile"
)

// Options choose what Write writes.
type Options struct {
	// Tables, if any, are the only tables and views. Each comes with its indexes and triggers.
	Tables           []string
	NoSchema, NoData bool
	// Progress, if set, gets the current table, and the number of all rows so far.
	Progress func(table string, rows int64)
}

// Summary counts what Write has written.
type Summary struct {
	Tables int
	Rows   int64
}

// Current versions of sqlite3 let a file fill shadow tables only if it begins with exactly the
// first two statements. The third is for D1 under Wrangler, which ignores them. The transaction
// makes a truncated file change nothing.
const header = "PRAGMA foreign_keys=OFF;\nBEGIN TRANSACTION;\nPRAGMA defer_foreign_keys=TRUE;\n"

const setup = `PRAGMA locking_mode = EXCLUSIVE; PRAGMA synchronous = OFF; PRAGMA journal_mode = OFF;
	PRAGMA trusted_schema = ON; PRAGMA temp_store = FILE`

// Write writes the database at path as SQL. That must be a scratch copy, because Write changes it,
// and may remove it.
func Write(ctx context.Context, path string, out io.Writer, o Options) (Summary, error) {
	path, err := filepath.Abs(path) // or SQLite might take it for a URI
	if err != nil {
		return Summary{}, err
	}
	conn, err := sqlite3.OpenFlags(path, sqlite3.OPEN_READWRITE|sqlite3.OPEN_CREATE)
	if err != nil {
		return Summary{}, err
	}
	defer conn.Close()
	// Where an open file can be removed, a process that is killed now leaves no copy of the data.
	_ = os.Remove(path)
	conn.SetInterrupt(ctx)
	// As in D1. Config fails only for unknown settings.
	_, _ = conn.Config(sqlite3.DBCONFIG_DQS_DML, true)
	_, _ = conn.Config(sqlite3.DBCONFIG_DQS_DDL, true)
	w := &writer{Options: o, conn: conn, out: bufio.NewWriterSize(out, 64<<10)}
	if err = cmp.Or(fts5.Register(conn), rtree.Register(conn), conn.Exec(setup)); err == nil {
		err = w.readSchema()
	}
	if err == nil {
		err = w.writeDatabase()
	}
	if err != nil {
		return Summary{}, cmp.Or(context.Cause(ctx), err)
	}
	return w.summary, w.out.Flush()
}

// writer is one run of Write.
type writer struct {
	Options
	conn    *sqlite3.Conn
	out     *bufio.Writer
	entries []entry         // that are written
	names   map[string]bool // of all tables and views, folded
	summary Summary
	line    []byte   // reused for each row
	rebuilt []string // the search indexes that the file builds from their content

	hasPartsTable bool
}

// printf writes SQL. An error comes back from the next row, or from Flush.
func (w *writer) printf(format string, args ...any) { fmt.Fprintf(w.out, format, args...) }

// query calls visit for each row of a query.
func (w *writer) query(text string, visit func(*sqlite3.Stmt) error) error {
	st, _, err := w.conn.Prepare(text)
	if err != nil {
		return err
	}
	defer st.Close()
	for st.Step() {
		if err := visit(st); err != nil {
			return err
		}
	}
	return st.Err()
}

// listTexts returns the first column of a query.
func (w *writer) listTexts(query string) (all []string, _ error) {
	err := w.query(query, func(st *sqlite3.Stmt) error {
		all = append(all, st.ColumnText(0))
		return nil
	})
	return all, err
}

// writeDatabase writes triggers after the rows, so that they do not fire. Tables and unique indexes
// come first, because where foreign keys are on, a row needs those of its parent.
func (w *writer) writeDatabase() error {
	w.printf(header)
	if err := w.writeDefinitions(table, uniqueIndex, view); err != nil {
		return err
	}
	for _, e := range w.entries {
		if e.kind != table {
			continue
		}
		w.summary.Tables++
		if err := w.writeContent(e); err != nil {
			return fmt.Errorf("table %q: %w", e.name, err)
		}
	}
	if w.hasPartsTable {
		w.printf("DROP TABLE %s;\n", PartsTable)
	}
	for _, name := range w.rebuilt {
		w.printf("INSERT INTO %[1]s (%[1]s) VALUES('rebuild');\n", sqlfile.QuoteName(name))
	}
	if err := cmp.Or(w.writeSequences(), w.writeDefinitions(index, trigger),
		w.writeStatistics()); err != nil {
		return err
	}
	hasOrphans, err := w.findOrphans()
	if err != nil {
		return err
	}
	if hasOrphans {
		// D1 keeps foreign keys on. This makes it forget the violations that it has counted.
		w.printf("PRAGMA defer_foreign_keys=FALSE;\n")
	}
	w.printf("COMMIT;\n")
	return nil
}

// findOrphans reports whether the dump has the keys of a table, and a row without its parent. It
// skips a table whose keys are beyond checking.
func (w *writer) findOrphans() (bool, error) {
	for _, e := range w.entries {
		if e.kind != table || w.NoData || w.NoSchema {
			continue
		}
		found, err := w.listTexts("SELECT 1 FROM pragma_foreign_key_check(" +
			sqlfile.QuoteText(e.name) + ") LIMIT 1")
		if len(found) > 0 || err != nil && !errors.Is(err, sqlite3.ERROR) {
			return len(found) > 0, err
		}
	}
	return false, nil
}

func (w *writer) writeDefinitions(kinds ...kind) error {
	for _, k := range kinds {
		for _, e := range w.entries {
			switch {
			case e.kind != k || w.NoSchema:
			case e.virtual.Module != "" && !slices.Contains(modules, e.virtual.Module):
				// A SQLite file has brought it. Its shadow tables are written as ordinary ones.
				w.printf("PRAGMA writable_schema=ON;\nINSERT INTO sqlite_schema(type,name,tbl_name,"+
					"rootpage,sql)VALUES('table',%[1]s,%[1]s,0,%s);\nPRAGMA writable_schema=OFF;\n",
					sqlfile.QuoteText(e.name), sqlfile.QuoteText(e.sql))
			default:
				w.printf("%s\n", sqlfile.Terminate(e.sql))
			}
		}
	}
	return w.out.Flush()
}

// writeSequences writes the counters of AUTOINCREMENT, which may be ahead of the last row.
func (w *writer) writeSequences() error {
	if w.NoData || !w.names[sequences] {
		return nil
	}
	return w.query("SELECT name, seq FROM sqlite_sequence", func(st *sqlite3.Stmt) error {
		if w.isChosen(sequences) || w.isChosen(st.ColumnText(0)) {
			w.printf("DELETE FROM sqlite_sequence WHERE name = %[1]s;\n"+
				"INSERT INTO sqlite_sequence VALUES(%[1]s,%s);\n", appendValue(nil, st, 0),
				appendValue(nil, st, 1))
		}
		return nil
	})
}

// writeStatistics writes the results of ANALYZE. It leaves out sqlite_stat4, whose samples may be
// of rows that were deleted since.
func (w *writer) writeStatistics() error {
	if w.NoSchema || w.NoData || len(w.Tables) > 0 || !w.names["sqlite_stat1"] {
		return nil
	}
	w.printf("ANALYZE sqlite_schema;\n")
	return w.copyRows("INSERT", "sqlite_stat1", strings.Fields("tbl idx stat"), "")
}
