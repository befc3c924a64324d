package sqldump

import (
	"errors"
	"fmt"
	"slices"

	"github.com/ncruces/go-sqlite3"

	"github.com/ringfence/ringfence/actor/workers/stores/d1/internal/sqlfile"
)

// modules are those of D1's virtual tables.
var modules = []string{"fts5", "fts5vocab", "rtree", "rtree_i32", "geopoly"}

// writeVirtual writes a virtual table as its rows where it can. Its shadow tables depend on the
// version of SQLite, Cloudflare refuses them, and those of FTS5 keep the words of deleted rows.
func (w *writer) writeVirtual(e entry) error {
	isSearch := e.virtual.Module == "fts5"
	content, isElsewhere := e.virtual.Options["content"]
	hasRows := !w.NoData && e.virtual.ListShadows() != nil && !w.isFilledByTrigger(e)
	if hasRows && isSearch && isElsewhere {
		matches, err := w.matchesContent(e, content)
		if err != nil {
			return err
		} else if !matches {
			return w.copyIndex(e)
		}
		w.rebuilt, hasRows = append(w.rebuilt, e.name), false
	}
	if isSearch && !w.NoSchema {
		if err := w.writeSettings(e); err != nil {
			return err
		}
	}
	if !hasRows {
		return nil
	}
	columns, err := w.listColumns(e.name)
	if err != nil {
		return err
	}
	if isSearch || e.virtual.Module == "geopoly" {
		columns = slices.Insert(columns, 0, "rowid")
	}
	return w.copyRows("INSERT", e.name, columns, "")
}

// isFilledByTrigger reports whether the import will fill a table anyway. A file without the schema
// runs where the triggers exist already, and the table would get each row twice.
func (w *writer) isFilledByTrigger(e entry) bool {
	return w.NoSchema && slices.ContainsFunc(w.entries, func(t entry) bool {
		return t.kind == trigger && sqlfile.FiresOnInsert(t.sql) && w.isTable(t.table) &&
			slices.Contains(sqlfile.ListInserted(t.sql), e.virtual.Table)
	})
}

func (w *writer) isTable(name string) bool {
	return slices.ContainsFunc(w.entries, func(e entry) bool {
		return e.kind == table && sqlfile.Fold(e.name) == sqlfile.Fold(name)
	})
}

// matchesContent reports whether the file can rebuild a search index from its table of content. It
// cannot if the index has only some of the rows, or other words.
func (w *writer) matchesContent(e entry, content string) (bool, error) {
	// A view may need tables that are not chosen.
	if content == "" || len(w.Tables) > 0 && !w.isTable(content) {
		return false, nil
	}
	err := w.conn.Exec(fmt.Sprintf("INSERT INTO %[1]s (%[1]s, rank) VALUES ('integrity-check', 1)",
		sqlfile.QuoteName(e.name)))
	if errors.Is(err, sqlite3.CORRUPT) || errors.Is(err, sqlite3.ERROR) {
		return false, nil
	}
	return err == nil, err
}

// writeSettings writes those of a search index, such as its ranking function.
func (w *writer) writeSettings(e entry) error {
	return w.query("SELECT k, v FROM "+sqlfile.QuoteName(e.name+"_config")+" WHERE k != 'version'",
		func(st *sqlite3.Stmt) error {
			w.printf("INSERT INTO %[1]s (%[1]s,rank) VALUES(%s,%s);\n", sqlfile.QuoteName(e.name),
				appendValue(nil, st, 0), appendValue(nil, st, 1))
			return nil
		})
}

// copyIndex writes the shadow tables of a search index. It merges the index first, which drops the
// words of deleted rows.
func (w *writer) copyIndex(e entry) error {
	err := w.conn.Exec(fmt.Sprintf("INSERT INTO %[1]s (%[1]s) VALUES ('optimize')",
		sqlfile.QuoteName(e.name)))
	if err != nil {
		return err
	}
	// An empty index has the rows 1 and 10. Any other keeps them, and makes the import fail, because
	// the pages of two indexes do not mix.
	w.printf("DELETE FROM %[1]s WHERE (SELECT max(id) FROM %[1]s) = 10;\n",
		sqlfile.QuoteName(e.name+"_data"))
	for _, ending := range e.virtual.ListShadows() {
		verb := "INSERT"
		if ending == "_config" {
			verb = "REPLACE"
		}
		columns, err := w.listColumns(e.name + ending)
		if err == nil {
			err = w.copyRows(verb, e.name+ending, columns, "")
		}
		if err != nil {
			return err
		}
	}
	return nil
}
