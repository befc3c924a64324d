package sqlite_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
)

// asWorkerd has the database act as in JavaScript, from its next opening on.
func asWorkerd(t *testing.T, o *object) {
	do(t, o, func(_ context.Context, b *box) error {
		b.db.ActAsConnection()
		b.db.AllowPragmas()
		return nil
	})
}

// The project sql in cmd/workers/conform compares the other uses of LIKE with workerd.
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
