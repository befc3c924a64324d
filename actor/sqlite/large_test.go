package sqlite_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/internal/sqlmode"
	"github.com/ringfence/ringfence/actor/sqlite"
	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
	"github.com/ringfence/ringfence/actor/sqlite/resources"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

var largeBoxes = actor.Define("Box", func(ctx context.Context, s *actor.State) (*box, error) {
	b, err := newBox()(ctx, s)
	if err == nil {
		b.db.AllowLargeChanges()
		sqlmode.Of(b.db).AllowPragmas()
	}
	return b, err
})

// fillTen and rewriteTen change 10 MB, which is more than a batch.
const (
	fillTen = `CREATE TABLE t (n, data);
		INSERT INTO t SELECT 0, randomblob(1e5) FROM generate_series(1, 100)`
	rewriteTen = `UPDATE t SET n = n + 1, data = randomblob(1e5)`
	addSixty   = `INSERT INTO t SELECT 0, zeroblob(1e6) FROM generate_series(1, 60)`
	summary    = `SELECT count(*) c, sum(n) n, (SELECT * FROM pragma_quick_check) s FROM t`
)

func runTable(ctx context.Context, b *box, query string, args ...any) error {
	_, err := b.db.Table(ctx, 0, query, args...)
	return err
}

func table(t *testing.T, o *object, query string) {
	t.Helper()
	do(t, o, func(ctx context.Context, b *box) error { return runTable(ctx, b, query) })
}

func TestLargeStatementRunsOnceAmongItsNeighbours(t *testing.T) {
	slowtest.Only(t)
	in(t, largeBoxes, func(t *testing.T, o *object) {
		table(t, o, fillTen)
		do(t, o, func(ctx context.Context, b *box) error {
			err := runTable(ctx, b, `INSERT INTO t (n) VALUES (1000);`+rewriteTen+`;
				INSERT INTO t (n) VALUES (changes()); SELECT none`)
			if err == nil || !strings.Contains(err.Error(), "no such column") {
				t.Errorf("the last statement has ended with %v", err)
			}
			got, err := b.db.Table(ctx, 0, rewriteTen+` WHERE n = ? RETURNING n`, 1)
			if len(got.Rows) != 100 || got.RowsAffected != 100 {
				t.Errorf("%d rows were returned, and %d changed", len(got.Rows), got.RowsAffected)
			}
			return err
		})
		o.Evict()
		want(t, o, summary, fmt.Sprintf("map[c:102 n:%d s:ok]", 200+1001+101))
	})
}

func TestLargeBatchIsOneTransaction(t *testing.T) {
	slowtest.Only(t)
	in(t, largeBoxes, func(t *testing.T, o *object) {
		table(t, o, fillTen+`; CREATE TABLE small (n CHECK (n > 0))`)
		batch := func(want string, queries ...string) {
			t.Helper()
			do(t, o, func(ctx context.Context, b *box) error {
				var all []sqlite.Statement
				for _, q := range queries {
					all = append(all, sqlite.Statement{Query: q})
				}
				results, err := b.db.Batch(ctx, 0, all...)
				got := fmt.Sprint(err)
				if err == nil {
					got = fmt.Sprint(results[0].TotalChanges, results[len(all)-1].Rows)
				}
				if !strings.Contains(got, want) {
					t.Errorf("got %s, want %s", got, want)
				}
				return nil
			})
		}
		const huge = `INSERT INTO t SELECT 0, zeroblob(1e6) FROM generate_series(1, 45)`
		batch("statement 2: sqlite: constraint failed", huge, `INSERT INTO small VALUES (0)`)
		want(t, o, summary, "map[c:100 n:0 s:ok]")
		batch("100 [[1 1]]", rewriteTen, `SELECT 'a' LIKE 'A' a`,
			`INSERT INTO small VALUES ('a' LIKE 'A')`, `PRAGMA case_sensitive_like = ON`,
			`SELECT n, last_insert_rowid() FROM small`)
		batch("100 [[100]]", `DELETE FROM t`, `VACUUM`, `SELECT changes()`)
		want(t, o, `SELECT page_count < 9 small FROM pragma_page_count`, "map[small:1]")
		batch("cannot VACUUM", `VACUUM INTO 'copy.db'`)
	})
}

func TestLargeChangeIsWholeWhereverItsOwnerIsLost(t *testing.T) {
	slowtest.Only(t)
	in(t, largeBoxes, func(t *testing.T, o *object) {
		table(t, o, fillTen)
		applied, lost := 0, 0
		for at := 1; at < 40_000; at += slowtest.Pick(12007, 1499) {
			o.MoveAt(at)
			err := o.Inside(t.Context(), func(ctx context.Context, b *box) error {
				return runTable(ctx, b, rewriteTen)
			})
			synctest.Wait()
			o.MoveAt(0)
			if err == nil {
				applied++
			} else {
				lost++
			}
			want(t, o, summary, fmt.Sprintf("map[c:100 n:%d s:ok]", 100*applied))
		}
		if applied == 0 || lost == 0 {
			t.Errorf("%d changes were applied, and %d lost", applied, lost)
		}
	})
}

// A search index refers to the rows of its content by their rowids.
func TestVacuumKeepsRowIDs(t *testing.T) {
	for name, vacuum := range map[string]func(context.Context, *box) error{
		"statement": func(ctx context.Context, b *box) error {
			return runTable(ctx, b, `SELECT 1; VACUUM; SELECT 2`)
		},
		"batch": func(ctx context.Context, b *box) error {
			_, err := b.db.Batch(ctx, 0, sqlite.Statement{Query: "VACUUM"})
			return err
		},
		"script": func(ctx context.Context, b *box) error {
			s, err := b.db.BeginScript(ctx)
			if err != nil {
				return err
			}
			_, err = s.Table(ctx, 0, "VACUUM")
			return errors.Join(err, s.Commit(ctx))
		},
	} {
		t.Run(name, func(t *testing.T) {
			in(t, largeBoxes, func(t *testing.T, o *object) {
				table(t, o, `CREATE TABLE "a'""b" (x); CREATE TABLE t (x, data);
					CREATE VIRTUAL TABLE f USING fts5(x, content = t);
					INSERT INTO t VALUES ('a', zeroblob(1e6)), ('b', 0), ('c', 0);
					DELETE FROM t WHERE x = 'a'; INSERT INTO f (f) VALUES ('rebuild')`)
				do(t, o, vacuum)
				want(t, o, `SELECT x, page_count < 20 small,
					(SELECT count(*) FROM sqlite_schema WHERE type = 'index') indexes
					FROM f('b'), pragma_page_count`, "map[indexes:0 small:1 x:b]")
			})
		})
	}
}

// SQLite does not write the pages that it frees, but has them in its journal. A disk that is nearly
// full has no room for that.
func TestDeletionMayExceedTheMemoryOfSQLite(t *testing.T) {
	slowtest.Only(t)
	in(t, largeBoxes, func(t *testing.T, o *object) {
		table(t, o, `CREATE TABLE t (n, data);
			INSERT INTO t SELECT 1, zeroblob(1000) FROM generate_series(1, 150000)`)
		resources.SetTempRoom(func(uint64) bool { return false })
		defer resources.SetTempRoom(func(uint64) bool { return true })
		table(t, o, `DELETE FROM t WHERE rowid > 10`)
		want(t, o, summary, "map[c:10 n:10 s:ok]")
	})
}

// Past its first MiB, the journal reads the old pages from the stored database.
func TestLargeStatementThatFailsChangesNothing(t *testing.T) {
	slowtest.Only(t)
	in(t, boxes(`CREATE TABLE t (n CHECK (n < 1000), data)`), func(t *testing.T, o *object) {
		exec(t, o, addSixty+`; DELETE FROM t WHERE rowid % 6 = 0; UPDATE t SET n = 1`)
		do(t, o, func(ctx context.Context, b *box) error {
			const update = `UPDATE t SET data = randomblob(11e5), n = iif(rowid = 59, 1000, 2)`
			if _, err := b.db.Exec(ctx, update); !errors.Is(err, sqlite.ConstraintCheck) {
				t.Errorf("got %v", err)
			}
			_, err := b.db.Exec(ctx, `INSERT INTO t VALUES (100, 0)`)
			return err
		})

		want(t, o, summary, "map[c:51 n:150 s:ok]")
		want(t, o, `SELECT count(*) c FROM t WHERE data = zeroblob(1e6)`, "map[c:50]")
	})
}

func TestConstructorIsWholeWithTwoLargeStatements(t *testing.T) {
	failure := errWanted
	class := actor.Define("Box", func(ctx context.Context, s *actor.State) (*box, error) {
		b, err := newBox()(ctx, s)
		if err != nil || failure == nil {
			return b, err
		}
		b.db.AllowLargeChanges()
		return b, errors.Join(runTable(ctx, b, fillTen), runTable(ctx, b, rewriteTen), failure)
	})

	in(t, class, func(t *testing.T, o *object) {
		failure = errWanted
		if err := o.Inside(t.Context(), nothing); !errors.Is(err, actor.ErrConstructor) {
			t.Fatal(err)
		}
		failure = nil
		want(t, o, `SELECT count(*) c FROM sqlite_schema`, "map[c:0]")
	})
}

func TestTemporaryFileLeavesTheDiskItsReserve(t *testing.T) {
	resources.SetTempRoom(func(uint64) bool { return false })
	defer resources.SetTempRoom(func(uint64) bool { return true })
	in(t, largeBoxes, func(t *testing.T, o *object) {
		do(t, o, func(ctx context.Context, b *box) error {
			if err := runTable(ctx, b, `CREATE TABLE t (n, data);`+addSixty); !errors.Is(err, sqlite.Full) {
				t.Errorf("got %v", err)
			}
			return runTable(ctx, b, `INSERT INTO t VALUES (1, randomblob(5e6))`)
		})
		want(t, o, summary, "map[c:1 n:1 s:ok]")
	})
}

func TestScrubbedFileHasNoDeletedRowsAndTheSameRowIDs(t *testing.T) {
	from, to := filepath.Join(t.TempDir(), "from"), filepath.Join(t.TempDir(), "it's")
	local, err := pagefile.OpenLocal(t.Context(), from)
	if err != nil {
		t.Fatal(err)
	}
	defer local.Close()
	err = errors.Join(local.Run(`CREATE TABLE t (name); CREATE VIRTUAL TABLE f USING fts5(name);
		INSERT INTO t SELECT iif(value % 9, 'secret', 'kept') || value FROM generate_series(1, 900);
		INSERT INTO f SELECT * FROM t; CREATE TABLE i AS SELECT * FROM t;
		CREATE INDEX by_name ON i (name); ANALYZE; DELETE FROM t WHERE name LIKE 's%';
		DELETE FROM f WHERE name LIKE 's%'; DELETE FROM i WHERE name LIKE 's%'`),
		local.(pagefile.Scrubber).Scrub(to))
	data, _ := os.ReadFile(to)
	if n := bytes.Count(data, []byte("ecret")); err != nil || n > 0 {
		t.Fatalf("%d deleted values are left; %v", n, err)
	}
	scrubbed, err := pagefile.OpenLocal(t.Context(), to)
	if err != nil {
		t.Fatal(err)
	}
	defer scrubbed.Close()
	err = scrubbed.Run(`CREATE TABLE must (ok CHECK (ok)); INSERT INTO must VALUES
		((SELECT count(*) = 100 FROM t WHERE name = 'kept' || rowid)),
		((SELECT count(*) = 100 FROM f('kept*')))`)
	if err != nil {
		t.Error(err)
	}
}
