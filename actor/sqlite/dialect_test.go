package sqlite_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor"
)

func TestSpatialIndexFollowsRollbacksAndEvictions(t *testing.T) {
	const near = `SELECT count(*) n, rtreecheck('place') state FROM place WHERE west < 10.5`
	c := boxes(`CREATE VIRTUAL TABLE place USING rtree(id, west, east, +name)`)
	in(t, c, func(t *testing.T, o *object) {
		exec(t, o, `INSERT INTO place SELECT value, value, value + 1, 'p' FROM generate_series(1, 500)`)
		for range 6 { // long enough for the queries to share a transaction
			want(t, o, near, "map[n:10 state:ok]")
		}
		do(t, o, func(ctx context.Context, b *box) error {
			undo := errors.New("undo")
			err := b.s.Storage().Transaction(ctx, func(ctx context.Context, _ *actor.Tx) error {
				if _, err := b.db.Exec(ctx, `DELETE FROM place WHERE id < 400`); err != nil {
					return err
				}
				return undo
			})
			if err != undo {
				t.Errorf("the transaction has ended with %v", err)
			}
			return nil
		})
		want(t, o, near, "map[n:10 state:ok]")
		exec(t, o, `DELETE FROM place WHERE id < 4`)
		o.Evict()
		want(t, o, near, "map[n:7 state:ok]")
	})
}

// The rows are those of a sqlite3 that was built with SQLITE_ENABLE_UPDATE_DELETE_LIMIT.
func TestDeleteAndUpdateTakeALimit(t *testing.T) {
	const schema = `CREATE TABLE t (id INTEGER PRIMARY KEY, n); CREATE INDEX by_n ON t (n);
		INSERT INTO t VALUES (1, 30), (2, 10), (3, 20), (4, 40);
		CREATE TABLE "a ""b" (rowid, _ROWID_); INSERT INTO "a ""b" VALUES (7, 7), (7, 7);
		CREATE TABLE hidden (rowid, _rowid_, oid); CREATE VIEW v AS SELECT * FROM t;
		CREATE TRIGGER v_delete INSTEAD OF DELETE ON v BEGIN SELECT 1; END;
		CREATE TABLE w (a COLLATE NOCASE, b, PRIMARY KEY (b, a COLLATE BINARY)) WITHOUT ROWID;
		INSERT INTO w VALUES ('x', 1), ('X', 1), ('y', 2);
		CREATE VIRTUAL TABLE f USING fts5(x); INSERT INTO f VALUES ('tea'), ('tea'), ('milk')`
	for _, c := range []struct {
		query string
		args  []any
		want  string // the columns, the rows and the number of changes; or a part of the error
	}{
		{`DELETE FROM t LIMIT 3`, nil, "[] [] 3"},
		{`delete from T returning id order by n desc limit 1 offset 1`, nil, "[id] [[1]] 1"},
		{`DELETE FROM t WHERE n = 10 OR n = 40 RETURNING n LIMIT 1, 5 -- ; LIMIT`, nil, "[n] [[40]] 1"},
		{`DELETE FROM main.t AS a INDEXED BY by_n WHERE a.n > 10 RETURNING id LIMIT 1`, nil,
			"[id] [[3]] 1"},
		{`UPDATE OR IGNORE t NOT INDEXED SET n = n IS DISTINCT FROM 1 RETURNING * LIMIT 1`, nil,
			"[id n] [[1 1]] 1"},
		{`WITH t(x) AS (SELECT 2 LIMIT 1) DELETE FROM t WHERE id IN t RETURNING n LIMIT 9`, nil,
			"[n] [[10]] 1"},
		{`UPDATE t SET n = ? WHERE n > ? RETURNING id, n + ? ORDER BY abs(n - ?) LIMIT ?`,
			[]any{5, 10, 100, 39, 1}, "[id n + ?] [[4 105]] 1"},
		{`DELETE FROM t WHERE n > :limit RETURNING @order LIMIT ?1 / 10 + ?`, []any{10, "a", 1},
			"[@order] [[a] [a]] 2"},
		{`DELETE FROM t RETURNING id + $2 LIMIT $1`, []any{1, 50}, "[id + $2] [[51]] 1"},
		{`DELETE FROM t WHERE id = :a LIMIT :b`, []any{sql.Named("b", 1), sql.Named("a", 4)},
			"[] [] 1"},
		{`DELETE FROM t WHERE 'limit;' != "n" /* LIMIT */ LIMIT 1; SELECT count(*) c FROM t`, nil,
			"[c] [[3]] 0"},
		{`DELETE FROM "a ""b" LIMIT 1`, nil, "[] [] 1"},
		{`DELETE FROM w RETURNING a ORDER BY b, a COLLATE BINARY LIMIT 1`, nil, "[a] [[X]] 1"},
		{`DELETE FROM f WHERE f MATCH 'tea' LIMIT 1`, nil, "[] [] 1"},
		{`DELETE FROM t LIMIT 0`, nil, "[] [] 0"},
		{`DELETE FROM t LIMIT -1`, nil, "[] [] 4"},

		{`DELETE FROM t ORDER BY n`, nil, "ORDER BY without LIMIT on DELETE"},
		{`DELETE FROM t WHERE 1 GROUP BY n LIMIT 1`, nil, `near "GROUP": syntax error`},
		{`DELETE FROM t LIMIT 1) OR (1`, nil, "syntax error"},
		{`DELETE FROM t LIMIT 1 RETURNING id`, nil, `near "RETURNING": syntax error`},
		{`DELETE FROM none LIMIT 1`, nil, "no such table: none"},
		{`DELETE FROM t ORDER BY none LIMIT 1`, nil, "no such column: none"},
		{`DELETE FROM t LIMIT ?`, nil, "missing argument"},
		// That build runs these, but a rewrite might change other rows.
		{`UPDATE t SET n = b FROM w WHERE b = id LIMIT 1`, nil, "cannot limit an UPDATE that has FROM"},
		{`DELETE FROM v LIMIT 1`, nil, "v is a view"},
		{`DELETE FROM hidden LIMIT 1`, nil, "hide the rowid"},
		{`UPDATE t SET n = b FROM w WHERE b = id AND t.rowid IN (SELECT rowid FROM t LIMIT 1)`, nil,
			"[] [] 1"},
	} {
		in(t, boxes(schema), func(t *testing.T, o *object) {
			do(t, o, func(ctx context.Context, b *box) error {
				table, err := b.db.Table(ctx, 0, c.query, c.args...)
				got := fmt.Sprint(table.Columns, table.Rows, table.RowsAffected)
				if err != nil && !strings.Contains(err.Error(), c.want) || err == nil && got != c.want {
					t.Errorf("%s: got %s, %v; want %s", c.query, got, err, c.want)
				}
				return nil
			})
		})
	}
}

func TestLimitedStatementFollowsItsTable(t *testing.T) {
	in(t, boxes(), func(t *testing.T, o *object) {
		exec(t, o, `CREATE TABLE t (n); INSERT INTO t VALUES (1), (2)`)
		exec(t, o, `DELETE FROM t LIMIT 1`)
		exec(t, o, `DROP TABLE t; CREATE TABLE t (rowid); INSERT INTO t VALUES (0), (0), (0)`)
		exec(t, o, `DELETE FROM t LIMIT 1`) // with the old key, it would delete all rows
		want(t, o, `SELECT count(*) n FROM t`, "map[n:2]")
	})
}
