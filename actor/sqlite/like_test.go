package sqlite_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/internal/deferral"
	"github.com/ringfence/ringfence/actor/internal/sqlmode"
	"github.com/ringfence/ringfence/actor/sqlite"
)

// asWorkerd has the database act as in JavaScript, from its next opening on.
func asWorkerd(t *testing.T, o *object) {
	do(t, o, func(_ context.Context, b *box) error {
		sqlmode.Of(b.db).ActAsConnection()
		sqlmode.Of(b.db).AllowPragmas()
		return nil
	})
}

// The project sql in cmd/internal/e2e/conform compares the other uses of LIKE with workerd.
func TestStoredLikeKeepsItsMeaningForBlobs(t *testing.T) {
	in(t, boxes(), func(t *testing.T, o *object) {
		exec(t, o, `CREATE TABLE t (a); INSERT INTO t VALUES (x'61'), (x'62'), ('a');
			CREATE INDEX i ON t (a) WHERE a LIKE 'a%'`)
		asWorkerd(t, o)
		exec(t, o, `DELETE FROM t WHERE a = x'62'; INSERT INTO t VALUES (x'63'), ('ab')`)
		for _, query := range []string{
			`DELETE FROM t WHERE a = x'61'`,
			`INSERT INTO t VALUES (x'6162')`,
			`CREATE INDEX j ON t (a GLOB 'a*')`,
			`CREATE TABLE g (a, b AS (a LIKE 'a') STORED); INSERT INTO g VALUES (x'61')`,
		} {
			do(t, o, func(ctx context.Context, b *box) error {
				_, err := b.db.Exec(ctx, query)
				if !strings.Contains(fmt.Sprint(err), "CAST(operand AS TEXT)") {
					t.Errorf("%s: got %v", query, err)
				}
				return nil
			})
		}

		exec(t, o, `DROP INDEX i; CREATE INDEX i ON t (a) WHERE CAST(a AS TEXT) LIKE 'a%';
			DELETE FROM t WHERE a = x'61'; INSERT INTO t VALUES (x'6162')`)
		want(t, o, `SELECT count(*) n FROM t INDEXED BY i WHERE CAST(a AS TEXT) LIKE 'a%'`, "map[n:3]")
		want(t, o, `PRAGMA integrity_check`, "map[integrity_check:ok]")
	})
}

func TestLikeScansOnlyWhereAnIndexWouldMissBlobs(t *testing.T) {
	in(t, boxes(), func(t *testing.T, o *object) {
		asWorkerd(t, o)
		exec(t, o, `CREATE TABLE t (id BLOB PRIMARY KEY, bait, path TEXT UNIQUE);
			INSERT INTO t VALUES (x'01', '{', 'b'), (x'02', '1', 'a')`)
		// A scan fails at the row with malformed JSON.
		const search = `SELECT hex(id) id FROM t WHERE json(bait) AND path GLOB 'a*'`
		const count = `SELECT count(*) n FROM t WHERE path LIKE 'a%'`
		want(t, o, search, "map[id:02]")

		exec(t, o, `INSERT INTO t VALUES (x'03', '1', x'6162')`)
		want(t, o, count, "map[n:2]")
		exec(t, o, `PRAGMA case_sensitive_like = ON`)
		want(t, o, count, "map[n:2]")
		want(t, o, `SELECT count(*) n FROM t WHERE path GLOB 'a*'`, "map[n:2]")

		exec(t, o, `DELETE FROM t WHERE id = x'03'`)
		want(t, o, search, "map[id:02]")
	})
}

func TestLikeFindsBlobsBehindOtherColumnsOfAnIndex(t *testing.T) {
	const columns = `id INTEGER, v AS (id), dir, bait, name TEXT`
	for name, schema := range map[string]string{
		"composite": `CREATE TABLE t (` + columns + `); CREATE INDEX i ON t (dir, name)`,
		"partial":   `CREATE TABLE t (` + columns + `); CREATE INDEX i ON t (name) WHERE dir = 1`,
		"key":       `CREATE TABLE t (` + columns + `, PRIMARY KEY (dir, name)) WITHOUT ROWID`,
	} {
		t.Run(name, func(t *testing.T) {
			in(t, boxes(), func(t *testing.T, o *object) {
				asWorkerd(t, o)
				exec(t, o, schema+`; INSERT INTO t VALUES (1, 1, '{', 'b'), (2, 1, '1', 'a')`)
				// A scan fails at the row with malformed JSON.
				const search = `SELECT id FROM t WHERE json(bait) AND dir = 1 AND name GLOB 'a*'`
				const count = `SELECT count(*) n FROM t WHERE dir = 1 AND name GLOB 'a*'`
				want(t, o, search, "map[id:2]")
				exec(t, o, `INSERT INTO t VALUES (3, 1, x'31', 'c')`) // a blob in another column
				want(t, o, search, "map[id:2]")

				exec(t, o, `INSERT INTO t VALUES (4, 1, '1', x'6162')`)
				want(t, o, count, "map[n:2]")
				exec(t, o, `DELETE FROM t WHERE id = 4; CREATE TABLE other (a)`)
				want(t, o, search, "map[id:2]")
				exec(t, o, `UPDATE t SET name = CAST('ac' AS BLOB) WHERE id = 3`)
				want(t, o, count, "map[n:2]")

				// SQLite copies whole records between equal tables.
				exec(t, o, strings.NewReplacer(" t ", " u ", " i ", " j ").Replace(schema)+`;
					INSERT INTO u VALUES (5, 1, '1', x'61'); DELETE FROM t;
					ALTER TABLE t DROP COLUMN v; ALTER TABLE u DROP COLUMN v`)
				want(t, o, count, "map[n:0]")
				exec(t, o, `INSERT INTO t SELECT * FROM u`)
				want(t, o, count, "map[n:1]")
			})
		})
	}
}

func TestLikeFindsBlobsThatARollbackBringsBack(t *testing.T) {
	const remove = `DELETE FROM t WHERE typeof(name) = 'blob'`
	const count = `SELECT count(*) n FROM t WHERE dir = 1 AND name GLOB 'a*'`
	var tx deferral.Transaction
	for name, rollBack := range map[string]func(context.Context, *box){
		"transaction": func(ctx context.Context, b *box) {
			_ = b.s.Storage().Transaction(ctx, func(ctx context.Context, _ *actor.Tx) error {
				_, err := b.db.Exec(ctx, remove+"; "+count)
				return cmp.Or(err, errors.New("roll back"))
			})
		},
		"batch": func(ctx context.Context, b *box) {
			_, _ = b.db.Batch(ctx, 10, sqlite.Statement{Query: remove}, sqlite.Statement{Query: count},
				sqlite.Statement{Query: `SELECT json('{')`})
		},
		"savepoint": func(ctx context.Context, b *box) {
			_, _ = b.db.Exec(ctx, `PRAGMA defer_foreign_keys = ON`)
			saved := tx.Enter(ctx)
			_, _ = b.db.Exec(ctx, remove+"; "+count)
			tx.Leave(ctx, saved, false)
			_ = tx.Commit(ctx)
		},
	} {
		t.Run(name, func(t *testing.T) {
			in(t, boxes(), func(t *testing.T, o *object) {
				asWorkerd(t, o)
				do(t, o, func(_ context.Context, b *box) error {
					tx = deferral.Enable(b.db)
					return nil
				})
				exec(t, o, `CREATE TABLE t (dir, name TEXT, UNIQUE (dir, name));
					INSERT INTO t VALUES (1, 'a'), (1, x'6162')`)
				do(t, o, func(ctx context.Context, b *box) error {
					rollBack(ctx, b)
					return nil
				})
				want(t, o, count, "map[n:2]")
			})
		})
	}
}
