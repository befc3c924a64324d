package sqlite

import (
	"cmp"
	"errors"

	"github.com/ncruces/go-sqlite3"

	"github.com/ringfence/ringfence/actor/sqlite/internal/rewrite"
)

// compile prepares the first statement of a text.
func (e *engine) compile(text string) (_ *statement, tail string, err error) {
	prepared, tail, err := e.conn.Prepare(text)
	if errors.Is(err, sqlite3.ERROR) {
		if limited := rewrite.ParseLimited(text); limited != nil {
			st, err := e.compileLimited(limited)
			return st, limited.Tail, err
		}
	}
	if err != nil {
		return nil, "", locateError(err, text)
	}
	if prepared == nil {
		return nil, "", errNoStatement
	}
	st := &statement{Stmt: prepared, columns: nameColumns(prepared)}
	st.parameters, st.inOrder = parseParameters(prepared.BindCount(),
		func(i int) string { return prepared.BindName(i + 1) })
	return st, tail, nil
}

// compileLimited prepares a DELETE or UPDATE with LIMIT. Its columns and parameters keep the names
// that they have in the user's text.
func (e *engine) compileLimited(s *rewrite.Limited) (*statement, error) {
	unlimited, _, err := e.conn.Prepare(s.Unlimited)
	if err != nil {
		return nil, locateError(err, s.Unlimited)
	}
	st := &statement{columns: nameColumns(unlimited)}
	_ = unlimited.Close() // it has not run
	keys, err := e.findKeys(s.Table)
	if err != nil {
		return nil, err
	}
	text, err := s.Rewrite(keys)
	if err != nil {
		return nil, &Error{Code: Code(sqlite3.ERROR), Message: err.Error()}
	}
	if st.Stmt, _, err = e.conn.Prepare(text); err != nil {
		return nil, err
	}
	st.parameters, st.inOrder = parseParameters(len(s.Parameters),
		func(i int) string { return s.Parameters[i] })
	return st, nil
}

// keysQuery lists the primary key of a table without rowid, or else a name of the rowid that no
// column has taken.
const keysQuery = `
	SELECT k.name, k.coll FROM pragma_table_list(?1) t, pragma_index_xinfo(?1) k WHERE t.wr AND k.key
	UNION ALL SELECT * FROM (
		SELECT column1, '' FROM pragma_table_list(?1), (VALUES ('rowid'), ('_rowid_'), ('oid'))
		WHERE NOT wr AND type != 'view' AND column1 NOT IN (
			SELECT lower(name) FROM pragma_table_xinfo(?1))
		LIMIT 1)`

// findKeys returns the columns that identify a row of a table, if it has such columns.
func (e *engine) findKeys(table string) (keys []rewrite.Key, _ error) {
	st, _, err := e.conn.Prepare(keysQuery)
	if err != nil {
		return nil, err
	}
	defer st.Close()
	err = st.BindText(1, table)
	for err == nil && st.Step() {
		keys = append(keys, rewrite.Key{Column: st.ColumnText(0), Collation: st.ColumnText(1)})
	}
	return keys, cmp.Or(err, st.Err())
}

func nameColumns(st *sqlite3.Stmt) (names []string) {
	for i := range st.ColumnCount() {
		names = append(names, st.ColumnName(i))
	}
	return names
}
