package sqlite_test

import (
	"context"
	"database/sql"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor/sqlite"
)

// as returns a query's only value as a T.
func as[T any](ctx context.Context, db *sqlite.DB, query string, args ...any) string {
	v, err := sqlite.One[T](ctx, db, query, args...)
	if err != nil {
		return "error: " + err.Error()
	}
	return fmt.Sprintf("%v", v)
}

// TestValues: a value of SQLite fits a type of Go, or is refused. Nothing is cut or rounded.
func TestValues(t *testing.T) {
	in(t, boxes(), func(t *testing.T, o *object) {
		do(t, o, func(ctx context.Context, b *box) error {
			at := time.Date(2026, 12, 1, 15, 4, 5, 6000, time.FixedZone("", 3600))
			one, db := 1, b.db
			for _, c := range []struct{ got, want string }{
				{as[int8](ctx, db, `SELECT 127`), "127"},
				{as[int8](ctx, db, `SELECT 128`), "does not fit"},
				{as[uint](ctx, db, `SELECT -1`), "does not fit"},
				{as[int](ctx, db, `SELECT 1.5`), "does not fit"},
				{as[int](ctx, db, `SELECT '1'`), "does not fit"},
				{as[float64](ctx, db, `SELECT 3`), "3"},
				{as[float64](ctx, db, `SELECT 9007199254740993`), "does not fit"},
				{as[float32](ctx, db, `SELECT 0.5`), "0.5"},
				{as[float32](ctx, db, `SELECT 0.1`), "0.1"},
				{as[float32](ctx, db, `SELECT 1e300`), "does not fit"},
				{as[float32](ctx, db, `SELECT 16777217`), "does not fit"},
				{as[float64](ctx, db, `SELECT 9223372036854775807`), "does not fit"},
				{as[bool](ctx, db, `SELECT ?`, true), "true"},
				{as[bool](ctx, db, `SELECT 2`), "does not fit"},
				{as[string](ctx, db, `SELECT ?`, "a\x00b"), "a\x00b"},
				{as[string](ctx, db, `SELECT x'61'`), "does not fit"},
				{as[[]byte](ctx, db, `SELECT ?`, []byte{1, 0}), "[1 0]"},
				{as[[]byte](ctx, db, `SELECT ?`, []byte{}), "[]"},
				{as[string](ctx, db, `SELECT NULL`), "it is NULL"},
				{as[*string](ctx, db, `SELECT ?`, nil), "<nil>"},
				{as[*int](ctx, db, `SELECT ? IS NULL`, (*int)(nil)), "0x"},
				{as[int](ctx, db, `SELECT ?`, &one), "1"},
				{as[sql.NullInt64](ctx, db, `SELECT NULL`), "{0 false}"},
				{as[sql.Null[string]](ctx, db, `SELECT 'x'`), "{x true}"},
				{as[sql.NullTime](ctx, db, `SELECT ?`, at), "14:04:05.000006 +0000 UTC true}"},
				{as[sql.Null[time.Time]](ctx, db, `SELECT ?`, at), "UTC true}"},
				{as[sql.NullTime](ctx, db, `SELECT NULL`), "false}"},
				{as[[]byte](ctx, db, `SELECT ?`, []byte(nil)), "[]"},
				{as[item](ctx, db, `SELECT NULL AS note`), "{ 0 <nil>}"},
				{as[any](ctx, db, `SELECT :a + :b`, sql.Named("a", 1)), "2 parameters"},
				{as[int](ctx, db, `SELECT ?1; SELECT ?1`, 7), "only the last statement"},
				{as[any](ctx, db, `SELECT 1 + 1`), "2"},
				{as[time.Time](ctx, db, `SELECT ?`, at), "2026-12-01 14:04:05.000006 +0000 UTC"},
				{as[string](ctx, db, `SELECT datetime(?)`, at), "2026-12-01 14:04:05"},
				{as[time.Time](ctx, db, `SELECT unixepoch(?)`, at), "2026-12-01 14:04:05 +0000"},
				{as[time.Time](ctx, db, `SELECT date(?)`, at), "2026-12-01 00:00:00 +0000 UTC"},
				{as[time.Time](ctx, db, `SELECT 'soon'`), "as a time"},
				{as[int](ctx, db, `SELECT :a - @b`, sql.Named("b", 1), sql.Named("a", 3)), "2"},
				{as[int](ctx, db, `SELECT :a`, sql.Named("c", 1)), `no parameter "c"`},
				{as[int](ctx, db, `SELECT ?`, 1, 2), "2 arguments"},
				{as[int](ctx, db, `SELECT 1, 2`), "2 columns"},
				{as[item](ctx, db, `SELECT 1 AS other`), `no field for column "other"`},
				{as[string](ctx, db, `SELECT ?`, struct{}{}), "argument 1"},
			} {
				if !strings.Contains(c.got, c.want) {
					t.Errorf("got %q, want %q", c.got, c.want)
				}
			}
			return nil
		})
	})
}

// TestColumnsAfterSchemaChange repeats a prepared query after its table has changed.
func TestColumnsAfterSchemaChange(t *testing.T) {
	c := boxes(`CREATE TABLE t (a, b, c); INSERT INTO t VALUES (1, 2, 3)`)
	in(t, c, func(t *testing.T, o *object) {
		want(t, o, `SELECT * FROM t`, "map[a:1 b:2 c:3]")
		exec(t, o, `ALTER TABLE t DROP COLUMN a`)
		want(t, o, `SELECT * FROM t`, "map[b:2 c:3]")
	})
}
