package sqldump

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ncruces/go-sqlite3"

	"github.com/ringfence/ringfence/actor/workers/stores/d1/internal/sqlfile"
)

// kind is the type of a row of sqlite_schema, with unique indexes apart.
type kind string

const (
	table       kind = "table"
	view        kind = "view"
	index       kind = "index"
	uniqueIndex kind = "unique index"
	trigger     kind = "trigger"
)

const sequences = "sqlite_sequence"

// entry is a row of sqlite_schema.
type entry struct {
	kind             kind
	name, table, sql string
	virtual          sqlfile.Virtual // zero unless it is a virtual table
}

// readSchema chooses the entries. It leaves out the tables that SQLite and its modules create.
func (w *writer) readSchema() error {
	shadows := map[string]bool{}
	w.names = map[string]bool{}
	const query = "SELECT type, name, tbl_name, sql FROM sqlite_schema WHERE sql NOT NULL"
	err := w.query(query, func(st *sqlite3.Stmt) error {
		e := entry{kind: kind(st.ColumnText(0)), name: st.ColumnText(1), table: st.ColumnText(2),
			sql: st.ColumnText(3)}
		if sqlfile.BeginsWith(e.sql, "CREATE UNIQUE") {
			e.kind = uniqueIndex
		}
		e.virtual, _ = sqlfile.ParseVirtual(e.sql)
		for _, ending := range e.virtual.ListShadows() {
			shadows[e.virtual.Table+ending] = true
		}
		w.entries, w.names[sqlfile.Fold(e.table)] = append(w.entries, e), true
		return nil
	})
	if err != nil {
		return err
	}
	w.entries = slices.DeleteFunc(w.entries, func(e entry) bool {
		name := sqlfile.Fold(e.name)
		return e.kind == table && (shadows[name] || strings.HasPrefix(name, "sqlite_"))
	})
	for _, name := range w.Tables {
		isNamed := func(e entry) bool { return sqlfile.Fold(e.name) == sqlfile.Fold(name) }
		if name != sequences && !slices.ContainsFunc(w.entries, isNamed) {
			return fmt.Errorf("it has no table %q; --no-data writes the schema, with all names", name)
		}
	}
	w.entries = slices.DeleteFunc(w.entries,
		func(e entry) bool { return !w.isChosen(e.name) && !w.isChosen(e.table) })
	return nil
}

func (w *writer) isChosen(name string) bool {
	return len(w.Tables) == 0 || slices.ContainsFunc(w.Tables,
		func(chosen string) bool { return sqlfile.Fold(chosen) == sqlfile.Fold(name) })
}

// listColumns returns the columns that an INSERT may fill.
func (w *writer) listColumns(table string) ([]string, error) {
	return w.listTexts("SELECT name FROM pragma_table_xinfo(" + sqlfile.QuoteText(table) +
		") WHERE hidden = 0")
}

// findRowID returns the name under which to write a table's rowids, or "" if its columns have them,
// or if the rows get the same ones anyway. Search indexes and programs refer to rows by them.
func (w *writer) findRowID(table string) (string, error) {
	// A table with an INTEGER PRIMARY KEY has a key, but no index for it.
	names, err := w.listTexts(fmt.Sprintf(`SELECT column1
		FROM (VALUES ('rowid'), ('_rowid_'), ('oid'))
		WHERE column1 COLLATE NOCASE NOT IN (SELECT name FROM pragma_table_xinfo(%[1]s))
		AND NOT (SELECT wr FROM pragma_table_list(%[1]s))
		AND (NOT EXISTS (SELECT 1 FROM pragma_table_xinfo(%[1]s) WHERE pk)
			OR EXISTS (SELECT 1 FROM pragma_index_list(%[1]s) WHERE origin = 'pk'))`,
		sqlfile.QuoteText(table)))
	if err != nil || len(names) == 0 {
		return "", err
	}
	gaps, err := w.listTexts(fmt.Sprintf(`SELECT 1 WHERE (SELECT min(%[1]s) FROM %[2]s) != 1
		OR (SELECT max(%[1]s) FROM %[2]s) != (SELECT count(*) FROM %[2]s)`, names[0],
		sqlfile.QuoteName(table)))
	if len(gaps) == 0 {
		return "", err
	}
	return names[0], err
}
