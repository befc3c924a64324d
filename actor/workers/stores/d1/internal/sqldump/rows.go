package sqldump

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ncruces/go-sqlite3"

	"github.com/ringfence/ringfence/actor/workers/stores/d1/internal/sqlfile"
)

// PartsTable is where a dump collects the values of a row that is too large for one statement. It
// drops the table after the last row.
const PartsTable = "_ringfence_parts"

const (
	maxStatement = 100_000 // bytes; D1's limit
	partBytes    = 45_000  // takes twice as many in a statement
	joinBytes    = 100     // about the length of the query that joins a value's parts
)

func (w *writer) writeContent(e entry) error {
	switch {
	case e.virtual.Module != "":
		return w.writeVirtual(e)
	case w.NoData:
		return nil
	}
	columns, err := w.listColumns(e.name)
	if err != nil {
		return err
	}
	rowID, err := w.findRowID(e.name)
	if err != nil {
		return err
	} else if rowID != "" {
		columns = slices.Insert(columns, 0, rowID)
	}
	// An index that has all columns would give another order, and so other rowids.
	return w.copyRows("INSERT", e.name, columns, " NOT INDEXED")
}

// copyRows writes a statement for each row of a table. clause follows its name in the query.
func (w *writer) copyRows(verb, table string, columns []string, clause string) error {
	names := make([]string, len(columns))
	for i, c := range columns {
		names[i] = sqlfile.QuoteName(c)
	}
	list, name := strings.Join(names, ","), sqlfile.QuoteName(table)
	head := fmt.Sprintf("%s INTO %s (%s) VALUES(", verb, name, list)
	return w.query("SELECT "+list+" FROM "+name+clause, func(st *sqlite3.Stmt) error {
		if w.summary.Rows++; w.Progress != nil && w.summary.Rows%64 == 0 {
			w.Progress(table, w.summary.Rows)
		}
		return w.writeRow(head, st, len(columns))
	})
}

func (w *writer) writeRow(head string, st *sqlite3.Stmt, columns int) error {
	w.line = append(w.line[:0], head...)
	hasParts := false
	for i := range columns {
		// A value stays in the statement if that leaves room for each later one to be joined.
		room := max(maxStatement-len(w.line)-(columns-i)*joinBytes, joinBytes)
		start := len(w.line)
		if len(readBytes(st, i)) <= room {
			w.line = appendValue(w.line, st, i)
		}
		if size := len(w.line) - start; size == 0 || size > room {
			w.line = append(w.line[:start], w.writeParts(st, i)...)
			hasParts = true
		}
		w.line = append(w.line, ',')
	}

	w.line = append(w.line[:len(w.line)-1], ");\n"...)
	if hasParts {
		w.line = fmt.Appendf(w.line, "DELETE FROM %s;\n", PartsTable)
	}
	_, err := w.out.Write(w.line)
	return err
}

// writeParts puts a value into PartsTable, and returns the query that joins it again.
func (w *writer) writeParts(st *sqlite3.Stmt, column int) string {
	if !w.hasPartsTable {
		w.printf("CREATE TABLE %s (cell, part);\n", PartsTable)
		w.hasPartsTable = true
	}

	as := "BLOB"
	if st.ColumnType(column) == sqlite3.TEXT {
		as = "TEXT"
	}
	for part := range slices.Chunk(readBytes(st, column), partBytes) {
		w.printf("INSERT INTO %s VALUES(%d,X'%x');\n", PartsTable, column, part)
	}
	return fmt.Sprintf("(SELECT CAST(group_concat(part,'') AS %s) FROM %s WHERE cell = %d)", as,
		PartsTable, column)
}
