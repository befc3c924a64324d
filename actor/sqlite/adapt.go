package sqlite

import (
	"cmp"
	"errors"
	"strings"

	"github.com/ncruces/go-sqlite3"

	"github.com/ringfence/ringfence/actor/sqlite/internal/rewrite"
)

// adapt replaces the compiled form of st, whose text is given, where this build of SQLite would
// silently give another result than workerd's. Columns and parameters keep their names. After an
// error, st is closed.
func (e *engine) adapt(st *statement, text string) (err error) {
	if !e.adapts {
		return nil
	}
	replace := func(edited string) {
		if edited == "" || err != nil {
			return
		}
		switch next, _, failed := e.conn.Prepare(edited); {
		case failed == nil:
			_ = st.Close() // it has not run
			st.Stmt, text = next, edited
		case !errors.Is(failed, sqlite3.ERROR): // which means that the edit has misread the text
			err = failed
		}
	}

	// SQLite reports no functions of a view or trigger that it creates. LIKE stays as it is in a
	// schema, because an index may come later.
	defines := beginsWith(text, "CREATE") || beginsWith(text, "ALTER")
	if e.rules.callsJSON || defines && strings.Contains(strings.ToLower(text), "json") {
		replace(rewrite.NestedJSON(text, func(text string) int {
			n, failed := e.countSorts(text)
			err = cmp.Or(err, failed)
			return n
		}))
	}
	if e.rules.callsLike && !defines {
		replace(rewrite.LikeOnBlobs(text, func(column, operator string) bool {
			indexed, failed := e.isIndexedFor(text, column, operator)
			err = cmp.Or(err, failed)
			return indexed
		}))
	}
	if err != nil {
		_ = st.Close() // it has not run
	}
	return err
}

// countSorts returns how many ORDER BY clauses of a statement need a sort.
func (e *engine) countSorts(text string) (n int, _ error) {
	st, _, err := e.conn.Prepare("EXPLAIN QUERY PLAN " + text)
	if errors.Is(err, sqlite3.ERROR) { // the text has an EXPLAIN of its own
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	defer st.Close()

	const detail = 3
	for st.Step() {
		if strings.HasSuffix(st.ColumnText(detail), " ORDER BY") {
			n++
		}
	}
	return n, st.Err()
}

// indexedQuery finds what may serve the operator ?2 on a column named ?1: an index that contains
// the operator, a virtual table, or an index with the collation ?3. It passes over a column that is
// declared for blobs, and over tables that neither the statement ?4 nor a view mentions.
const indexedQuery = `
	SELECT 1 FROM sqlite_schema s WHERE instr(lower(s.sql), lower(?1)) AND (
		instr(lower(?4), lower(s.tbl_name)) OR EXISTS (
			SELECT 1 FROM sqlite_schema v
			WHERE v.type = 'view' AND instr(lower(v.sql), lower(s.tbl_name)))
	) AND CASE
		WHEN s.type = 'index' THEN instr(upper(s.sql), ?2)
		WHEN s.type = 'table' AND s.rootpage = 0 THEN
			lower(?1) IN (SELECT lower(name) FROM pragma_table_info(s.name))
		ELSE EXISTS (
			SELECT 1 FROM pragma_index_list(s.name) l, pragma_index_xinfo(l.name) x
			WHERE x.key AND lower(x.name) = lower(?1) AND upper(x.coll) = ?3 AND NOT EXISTS (
				SELECT 1 FROM pragma_table_xinfo(s.name) c
				WHERE c.cid = x.cid AND instr(upper(c.type), 'BLOB')))
	END`

// isIndexedFor reports whether an index may serve LIKE or GLOB on a column in a text.
func (e *engine) isIndexedFor(text, column, operator string) (bool, error) {
	collation := "BINARY"
	if operator == "LIKE" && !e.rules.settings["case_sensitive_like"] {
		collation = "NOCASE"
	}

	st, _, err := e.conn.Prepare(indexedQuery)
	if err != nil {
		return false, err
	}
	defer st.Close()
	err = cmp.Or(st.BindText(1, column), st.BindText(2, operator), st.BindText(3, collation),
		st.BindText(4, text))
	found := err == nil && st.Step()
	return found, cmp.Or(err, st.Err())
}
