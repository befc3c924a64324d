package sqlite_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/internal/sqlmode"
)

const (
	searchIndex = `CREATE VIRTUAL TABLE f USING "FTS5" (x);`
	shadowType  = `SELECT type FROM pragma_table_list WHERE name = 'f_data'`
)

func TestAColdDatabaseHasTheModulesOfItsSchema(t *testing.T) {
	var manyTables strings.Builder
	for i := range 100 {
		fmt.Fprintf(&manyTables, "CREATE TABLE other%d (x);", i)
	}

	for name, c := range map[string]struct{ schema, query, want string }{
		"shadow tables": {searchIndex, shadowType, "map[type:shadow]"},
		"many tables":   {manyTables.String() + searchIndex, shadowType, "map[type:shadow]"},
		"a long row": {
			`CREATE VIRTUAL TABLE f /*` + strings.Repeat(" ", 4200) + `*/ USING fts5 (x)`,
			shadowType, "map[type:shadow]"},
		"a trigger": {searchIndex + `CREATE TABLE t (x);
			CREATE TRIGGER copy AFTER INSERT ON t BEGIN INSERT INTO f VALUES (new.x); END`,
			`INSERT INTO t VALUES ('red tea'); SELECT x FROM f('tea')`, "map[x:red tea]"},
		"an R-tree": {`CREATE VIRTUAL TABLE r USING rtree (id, a, b)`,
			`SELECT count(*) n FROM r`, "map[n:0]"},
		"a function in a view": {
			`CREATE VIEW v AS SELECT geopoly_area('[[0,0],[2,0],[0,2],[0,0]]') n`,
			`SELECT n FROM v`, "map[n:2]"},
	} {
		t.Run(name, func(t *testing.T) {
			in(t, boxes(), func(t *testing.T, o *object) {
				exec(t, o, c.schema)
				o.Evict()
				want(t, o, c.query, c.want)
			})
		})
	}
}

func TestModulesAreLoadedAtTheirFirstUse(t *testing.T) {
	in(t, boxes(itemTable), func(t *testing.T, o *object) {
		exec(t, o, `INSERT INTO item VALUES ('a', 1)`)
		do(t, o, func(_ context.Context, b *box) error {
			if b.db.HasModules() {
				t.Error("an ordinary database has loaded the modules")
			}
			return nil
		})

		want(t, o, searchIndex+shadowType, "map[type:shadow]")
	})
}

func TestARollbackRestoresASearchIndex(t *testing.T) {
	in(t, boxes(), func(t *testing.T, o *object) {
		exec(t, o, searchIndex)

		undo := errors.New("undo")
		do(t, o, func(ctx context.Context, b *box) error {
			err := b.s.Storage().Transaction(ctx, func(ctx context.Context, _ *actor.Tx) error {
				if _, err := b.db.Exec(ctx, `DROP TABLE f`); err != nil {
					return err
				}
				sqlmode.Of(b.db).AllowPragmas() // closes the engine, as the pool may at any time
				if _, err := b.db.Exec(ctx, `SELECT * FROM sqlite_schema`); err != nil {
					return err
				}
				return undo
			})
			if errors.Is(err, undo) {
				return nil
			}
			return err
		})

		want(t, o, shadowType, "map[type:shadow]")
	})
}
