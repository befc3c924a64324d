package sqlite_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/actortest"
	"github.com/ringfence/ringfence/actor/internal/kit"
	"github.com/ringfence/ringfence/actor/sqlite"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// box is an object with a database whose methods the tests write themselves.
type box struct {
	s  *actor.State
	db *sqlite.DB
}

type object = actortest.Object[*box]

func boxes(steps ...string) actor.Class { return actor.Define("Box", newBox(steps...)) }

func newBox(steps ...string) func(context.Context, *actor.State) (*box, error) {
	return func(ctx context.Context, s *actor.State) (*box, error) {
		db, err := sqlite.Open(ctx, s, steps...)
		return &box{s, db}, err
	}
}

const itemTable = `CREATE TABLE item (sku TEXT PRIMARY KEY, n INTEGER NOT NULL CHECK (n > 0))`

// in runs the test in virtual time, with one object.
func in(t *testing.T, c actor.Class, test func(t *testing.T, o *object)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) { test(t, actortest.New[*box](t, c, "k")) })
}

// do runs fn as an event that must succeed.
func do(t *testing.T, o *object, fn func(ctx context.Context, b *box) error) {
	t.Helper()
	if err := o.Inside(t.Context(), fn); err != nil {
		t.Fatal(err)
	}
}

func exec(t *testing.T, o *object, query string, args ...any) {
	t.Helper()
	do(t, o, func(ctx context.Context, b *box) error {
		_, err := b.db.Exec(ctx, query, args...)
		return err
	})
}

// text returns all rows of a query as one text.
func text(ctx context.Context, db *sqlite.DB, query string, args ...any) (string, error) {
	rows, err := sqlite.All[map[string]any](ctx, db, query, args...)
	var out []string
	for _, r := range rows {
		out = append(out, fmt.Sprint(r))
	}
	return strings.Join(out, "; "), err
}

func want(t *testing.T, o *object, query, want string) {
	t.Helper()
	do(t, o, func(ctx context.Context, b *box) error {
		got, err := text(ctx, b.db, query)
		if got != want {
			t.Errorf("%s: got %s, want %s", query, got, want)
		}
		return err
	})
}

type item struct {
	SKU  string
	N    int
	Note *string `json:"remark"`
}

func TestDatabase(t *testing.T) {
	c := boxes(itemTable, `ALTER TABLE item ADD COLUMN remark TEXT`)
	in(t, c, func(t *testing.T, o *object) {
		do(t, o, func(ctx context.Context, b *box) error {
			r, err := b.db.Exec(ctx, `INSERT INTO item (sku, n) VALUES (?, ?), (?, ?)`, "b", 2,
				"a", 1)
			if r.RowsAffected != 2 {
				t.Errorf("%d rows were inserted", r.RowsAffected)
			}
			return err
		})
		o.Evict()
		do(t, o, func(ctx context.Context, b *box) error {
			all, err := sqlite.All[item](ctx, b.db, `SELECT * FROM item ORDER BY sku`)
			if len(all) != 2 || all[0].SKU != "a" || all[0].N != 1 || all[0].Note != nil {
				t.Errorf("got %+v", all)
			}
			if err != nil {
				return err
			}
			n, err := sqlite.One[int](ctx, b.db, `SELECT sum(n) FROM item WHERE n > :least`, 1)
			if n != 2 {
				t.Errorf("the sum is %d", n)
			}
			if err != nil {
				return err
			}
			_, err = sqlite.One[int](ctx, b.db, `SELECT n FROM item WHERE n = 7`)
			if !errors.Is(err, sqlite.ErrNoRows) {
				t.Errorf("no row: %v", err)
			}
			if _, err := sqlite.One[int](ctx, b.db, `SELECT n FROM item`); err == nil {
				t.Error("two rows are taken for one")
			}
			_, err = b.db.Exec(ctx, `INSERT INTO item (sku, n) VALUES ('c', 0)`)
			if !errors.Is(err, sqlite.Constraint) || !errors.Is(err, sqlite.ConstraintCheck) {
				t.Errorf("a violated CHECK: %v", err)
			}
			return nil
		})
		if keys := o.Stored(); len(keys) != 0 {
			t.Errorf("the pages are shown as keys and values: %v", keys)
		}
	})
}

// TestResult: a statement that changes no rows does not report those of the one before it.
func TestResult(t *testing.T) {
	in(t, boxes(itemTable), func(t *testing.T, o *object) {
		do(t, o, func(ctx context.Context, b *box) error {
			for _, c := range []struct {
				query string
				want  int64
			}{
				{`INSERT INTO item VALUES ('a', 1), ('b', 2)`, 2},
				{`CREATE INDEX n ON item (n)`, 0},
				{`UPDATE item SET n = 3`, 2},
				{`SELECT 1`, 0},
				{`DELETE FROM item WHERE n = 7`, 0},
				{`DELETE FROM item`, 2},
				{`DROP TABLE item`, 0},
			} {
				if r, err := b.db.Exec(ctx, c.query); err != nil || r.RowsAffected != c.want {
					t.Errorf("%s: %+v, %v; want %d rows", c.query, r, err, c.want)
				}
			}
			return nil
		})
	})
}

// TestOneBatch: SQL and key-value writes take effect together, and roll back together.
func TestOneBatch(t *testing.T) {
	in(t, boxes(itemTable), func(t *testing.T, o *object) {
		wanted := errors.New("wanted")
		add := func(ctx context.Context, b *box, sku string) error {
			if _, err := b.db.Exec(ctx, `INSERT INTO item VALUES (?, 1)`, sku); err != nil {
				return err
			}
			return b.s.Storage().Put(ctx, sku, 1)
		}
		do(t, o, func(ctx context.Context, b *box) error {
			if err := add(ctx, b, "kept"); err != nil {
				return err
			}
			err := b.s.Storage().Transaction(ctx, func(ctx context.Context, _ *actor.Tx) error {
				if err := add(ctx, b, "gone"); err != nil {
					return err
				}
				return wanted
			})
			if err != wanted {
				return err
			}
			got, err := text(ctx, b.db, `SELECT sku FROM item`)
			if got != "map[sku:kept]" {
				t.Errorf("after the rollback: %s", got)
			}
			return err
		})
		if keys := o.Stored(); len(keys) != 1 {
			t.Errorf("stored: %v", keys)
		}
		// An abort drops the event's writes, also those of SQL.
		_ = o.Inside(t.Context(), func(ctx context.Context, b *box) error {
			if err := add(ctx, b, "aborted"); err != nil {
				t.Error(err)
			}
			b.s.Abort(wanted)
			return nil
		})
		want(t, o, `SELECT sku FROM item`, "map[sku:kept]")
	})
}

// TestReturning: the changes of a statement that returns rows take effect, whoever reads them.
func TestReturning(t *testing.T) {
	c := boxes(itemTable, `INSERT INTO item VALUES ('a', 1), ('b', 2), ('c', 3)`)
	in(t, c, func(t *testing.T, o *object) {
		do(t, o, func(ctx context.Context, b *box) error {
			const change = `UPDATE item SET n = n + 10 RETURNING n`
			for n, err := range sqlite.Rows[int](ctx, b.db, change) {
				if n != 11 || err != nil {
					t.Errorf("got %d, %v", n, err)
				}
				break
			}
			return nil
		})
		o.Evict()
		want(t, o, `SELECT sum(n) AS n FROM item`, "map[n:36]")
	})
}

// TestRefusedBatch: a statement whose changes exceed the event's bound changes nothing, and the
// activation and its database go on.
func TestRefusedBatch(t *testing.T) {
	slowtest.Only(t)
	class := boxes(`CREATE TABLE t (x)`)
	in(t, class, func(t *testing.T, o *object) {
		o = actortest.Update[*box](o, class, kit.BoundEvents(actor.MaxBatchBytes).(actortest.Option))
		exec(t, o, `INSERT INTO t VALUES (1)`)
		do(t, o, func(ctx context.Context, b *box) error {
			for _, rows := range []int{9000, 50_000} { // of 1 KiB: too many bytes, too many pages
				_, err := b.db.Exec(ctx, `
					WITH RECURSIVE c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c WHERE i < ?)
					INSERT INTO t SELECT randomblob(1000) FROM c`, rows)
				if !errors.Is(err, actor.ErrBatchTooLarge) {
					t.Errorf("%d rows: %v", rows, err)
				}
				if got, err := text(ctx, b.db, `SELECT x FROM t`); got != "map[x:1]" || err != nil {
					t.Errorf("after that: %s, %v", got, err)
				}
			}
			_, err := b.db.Exec(ctx, `INSERT INTO t VALUES (2)`)
			return err
		})
		o.Evict()
		want(t, o, `SELECT x FROM t`, "map[x:1]; map[x:2]")
		want(t, o, `PRAGMA integrity_check`, "map[integrity_check:ok]")
	})
}

// TestNoEnd: a statement that does not end is interrupted at the caller's deadline, and the object
// goes on.
func TestNoEnd(t *testing.T) {
	o := actortest.New[*box](t, boxes(`CREATE TABLE t (x)`), "k")
	exec(t, o, `INSERT INTO t VALUES (1)`)
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	done := make(chan error, 1)
	_ = o.Inside(ctx, func(ctx context.Context, b *box) error {
		_, err := b.db.Exec(ctx, `WITH RECURSIVE c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c)
			INSERT INTO t SELECT i FROM c WHERE i < 0`)
		done <- err
		return err
	})
	err := <-done
	if !errors.Is(err, sqlite.Interrupted) || !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("a statement without an end: %v", err)
	}
	want(t, o, `SELECT x FROM t`, "map[x:1]")
}

// TestNoMemory: a statement that needs too much memory fails, and the object goes on.
func TestNoMemory(t *testing.T) {
	in(t, boxes(`CREATE TABLE t (x)`), func(t *testing.T, o *object) {
		exec(t, o, `INSERT INTO t VALUES (1)`)
		do(t, o, func(ctx context.Context, b *box) error {
			_, err := b.db.Exec(ctx, `INSERT INTO t SELECT zeroblob(300000000) || 'x'`)
			if !errors.Is(err, sqlite.NoMemory) {
				t.Errorf("300 MB: %v", err)
			}
			return nil
		})
		want(t, o, `SELECT x FROM t`, "map[x:1]")
	})
}

func TestSchemaSteps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first := boxes(`CREATE TABLE t (x); INSERT INTO t VALUES (1)`)
		o := actortest.New[*box](t, first, "k")
		want(t, o, `SELECT x FROM t`, "map[x:1]")

		// A step that fails half-way is named and undone. The object is as it was.
		steps := []string{`CREATE TABLE t (x); INSERT INTO t VALUES (1)`,
			`INSERT INTO t VALUES (2)`,
			`INSERT INTO t VALUES (3); INSERT INTO nowhere VALUES (4)`}
		broken := actortest.Update[*box](o, boxes(steps...))
		err := broken.Inside(t.Context(), func(context.Context, *box) error { return nil })
		if !errors.Is(err, actor.ErrConstructor) ||
			!strings.Contains(err.Error(), "schema step 3") ||
			!strings.Contains(err.Error(), "nowhere") {
			t.Errorf("a step that fails: %v", err)
		}
		o = actortest.Update[*box](broken, first)
		want(t, o, `SELECT x FROM t`, "map[x:1]")

		steps[2] = `INSERT INTO t VALUES (3)`
		o = actortest.Update[*box](o, boxes(steps...))
		want(t, o, `SELECT x FROM t`, "map[x:1]; map[x:2]; map[x:3]")
		o.Evict()
		want(t, o, `SELECT x FROM t`, "map[x:1]; map[x:2]; map[x:3]")

		old := actortest.Update[*box](o, first)
		err = old.Inside(t.Context(), func(context.Context, *box) error { return nil })
		if err == nil || !strings.Contains(err.Error(), "run 3 schema steps, but this build") {
			t.Errorf("old code meets a new schema: %v", err)
		}
	})
}

// TestRolledBackSchema: a table that was rolled back can be made again, by the same statement.
func TestRolledBackSchema(t *testing.T) {
	in(t, boxes(itemTable), func(t *testing.T, o *object) {
		do(t, o, func(ctx context.Context, b *box) error {
			for i := range 4 {
				st := b.s.Storage()
				err := st.Transaction(ctx, func(ctx context.Context, tx *actor.Tx) error {
					if _, err := b.db.Exec(ctx, `CREATE TABLE u (x)`); err != nil || i == 3 {
						return err
					}
					return tx.Rollback()
				})
				if err != nil {
					return fmt.Errorf("time %d: %w", i, err)
				}
			}
			return nil
		})
		want(t, o, `SELECT count(*) AS n FROM u`, "map[n:0]")
	})
}

// TestDeleteAll: DeleteAll removes the database too. The next statement makes it anew.
func TestDeleteAll(t *testing.T) {
	in(t, boxes(itemTable), func(t *testing.T, o *object) {
		exec(t, o, `INSERT INTO item VALUES ('a', 1)`)
		do(t, o, func(ctx context.Context, b *box) error {
			if err := b.s.Storage().DeleteAll(ctx); err != nil {
				return err
			}
			_, err := b.db.Exec(ctx, `INSERT INTO item VALUES ('b', 2)`)
			return err
		})
		want(t, o, `SELECT sku FROM item`, "map[sku:b]")
		want(t, o, `PRAGMA integrity_check`, "map[integrity_check:ok]")
		do(t, o, func(ctx context.Context, b *box) error { return b.s.Storage().DeleteAll(ctx) })
		o.Evict()
		want(t, o, `SELECT count(*) AS n FROM item`, "map[n:0]")
	})
}

// TestStorageLimit: the pages count for the limit of the class.
func TestStorageLimit(t *testing.T) {
	c := actor.Define("Box", newBox(`CREATE TABLE t (x)`), actor.StorageLimit(50_000))
	in(t, c, func(t *testing.T, o *object) {
		do(t, o, func(ctx context.Context, b *box) error {
			const add = `INSERT INTO t VALUES (randomblob(30000))`
			if _, err := b.db.Exec(ctx, add); err != nil {
				return err
			}
			if _, err := b.db.Exec(ctx, add); !errors.Is(err, actor.ErrStorageFull) {
				t.Errorf("above the limit: %v", err)
			}
			_, err := b.db.Exec(ctx, `INSERT INTO t VALUES (1)`)
			return err
		})
		want(t, o, `SELECT count(*) AS n FROM t`, "map[n:2]")
	})
}

func TestRefusedStatements(t *testing.T) {
	in(t, boxes(`CREATE TABLE t (x)`), func(t *testing.T, o *object) {
		do(t, o, func(ctx context.Context, b *box) error {
			for query, word := range map[string]string{
				`BEGIN`:                    "Storage.Transaction",
				`SAVEPOINT a`:              "Storage.Transaction",
				`ATTACH 'x' AS y`:          "ATTACH",
				`VACUUM INTO 'x'`:          "",
				`PRAGMA user_version = 7`:  "PRAGMA user_version",
				`PRAGMA journal_mode=WAL`:  "PRAGMA journal_mode",
				`CREATE TEMP TABLE u (x)`:  "temporary",
				`SELECT`:                   "incomplete input",
				` -- nothing`:              "no statement",
				`INSERT INTO t VALUES (?)`: "0 arguments",
			} {
				_, err := b.db.Exec(ctx, query)
				if err == nil || !strings.Contains(err.Error(), word) {
					t.Errorf("%s: %v", query, err)
				}
			}
			return nil
		})
		file := filepath.Join(t.TempDir(), "out.db")
		do(t, o, func(ctx context.Context, b *box) error {
			_, err := b.db.Exec(ctx, `VACUUM INTO ?`, "file:"+file+"?vfs=os")
			if !errors.Is(err, sqlite.NotAuthorized) {
				t.Errorf("VACUUM INTO a file of the machine: %v", err)
			}
			return nil
		})
		if _, err := os.Stat(file); err == nil {
			t.Error("a statement has written a file of the machine")
		}
		exec(t, o, `VACUUM`)
		exec(t, o, `PRAGMA foreign_keys = OFF`)
		want(t, o, `PRAGMA foreign_keys`, "map[foreign_keys:1]")
	})
}

// TestLoopWithStatements: a loop over rows may run other statements. It sees the rows as they were.
func TestLoopWithStatements(t *testing.T) {
	in(t, boxes(`CREATE TABLE t (x, y)`), func(t *testing.T, o *object) {
		exec(t, o, `WITH RECURSIVE c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c WHERE i < 3000)
			INSERT INTO t SELECT i, hex(randomblob(50)) FROM c`)
		do(t, o, func(ctx context.Context, b *box) error {
			type row struct {
				X int
				Y string
			}
			at := 0
			for r, err := range sqlite.Rows[row](ctx, b.db, `SELECT * FROM t ORDER BY x`) {
				if at++; err != nil || r.X != at {
					return fmt.Errorf("row %d: %+v, %w", at, r, err)
				}
				if at%1000 != 0 {
					continue
				}
				st := b.s.Storage()
				err := st.Transaction(ctx, func(ctx context.Context, tx *actor.Tx) error {
					if _, err := b.db.Exec(ctx, `UPDATE t SET x = -x`); err != nil {
						return err
					}
					return tx.Rollback()
				})
				if err != nil {
					return err
				}
			}
			if at != 3000 {
				t.Errorf("%d rows", at)
			}
			return nil
		})
		want(t, o, `SELECT min(x) AS x FROM t`, "map[x:1]")
	})
}

// TestLoopBesideStatements: a loop over rows gets each of them once, while other goroutines of the
// event run statements.
func TestLoopBesideStatements(t *testing.T) {
	slowtest.Only(t)
	in(t, boxes(`CREATE TABLE t (x, y)`), func(t *testing.T, o *object) {
		exec(t, o, `WITH RECURSIVE c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c WHERE i < 5000)
			INSERT INTO t SELECT i, hex(randomblob(50)) FROM c`)
		do(t, o, func(ctx context.Context, b *box) error {
			var wg sync.WaitGroup
			defer wg.Wait()
			stop := make(chan struct{})
			defer close(stop)
			wg.Go(func() {
				for {
					select {
					case <-stop:
						return
					default:
					}
					if _, err := b.db.Exec(ctx, `UPDATE t SET y = 1 WHERE x = 1`); err != nil {
						t.Error(err)
						return
					}
				}
			})
			for range 20 {
				at := 0
				for x, err := range sqlite.Rows[int](ctx, b.db, `SELECT x FROM t ORDER BY x`) {
					if at++; err != nil || x != at {
						return fmt.Errorf("row %d is %d, %w", at, x, err)
					}
				}
				if at != 5000 {
					return fmt.Errorf("%d rows", at)
				}
			}
			return nil
		})
	})
}

// TestMoved: errors of storage come as they are.
func TestMoved(t *testing.T) {
	in(t, boxes(itemTable), func(t *testing.T, o *object) {
		exec(t, o, `INSERT INTO item VALUES ('a', 1)`)
		_ = o.Inside(t.Context(), func(ctx context.Context, b *box) error {
			o.Move()
			if _, err := b.db.Exec(ctx, `UPDATE item SET n = 2`); !errors.Is(err, actor.ErrMoved) {
				t.Errorf("after the object has moved: %v", err)
			}
			return nil
		})
		want(t, o, `SELECT n FROM item`, "map[n:1]")
	})
}

// TestMovedWithinStatement: a statement that neither ends nor reads does not hold on to an object
// that has moved.
func TestMovedWithinStatement(t *testing.T) {
	o := actortest.New[*box](t, boxes(`CREATE TABLE t (x)`), "k")
	begun, done := make(chan struct{}), make(chan error, 1)
	go func() {
		_ = o.Inside(t.Context(), func(ctx context.Context, b *box) error {
			close(begun)
			_, err := b.db.Exec(ctx, `
				WITH RECURSIVE c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c)
				SELECT i FROM c WHERE i < 0`)
			done <- err
			return err
		})
	}()
	<-begun
	o.Move()
	if err := <-done; !errors.Is(err, actor.ErrMoved) {
		t.Errorf("the statement ended with %v", err)
	}
}

// awaitClosed waits for the databases of earlier tests. They close in the background.
func awaitClosed(t *testing.T) {
	t.Helper()
	for end := time.Now().Add(time.Minute); sqlite.Opened() > 0; time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("%d databases of earlier tests stay open", sqlite.Opened())
		}
	}
}

func TestMaxOpen(t *testing.T) {
	awaitClosed(t)
	defer sqlite.SetMaxOpen(sqlite.MaxOpen)
	sqlite.SetMaxOpen(2)
	synctest.Test(t, func(t *testing.T) {
		o := actortest.New[*box](t, boxes(itemTable), "k")
		for round := range 3 {
			for i := range 5 {
				other := o.Object("Box", fmt.Sprint("k", i))
				if err := other.Call(t.Context(), "Add", nil, nil); err != nil {
					t.Fatal(round, i, err)
				}
			}
			if n := sqlite.Opened(); n > 2 {
				t.Errorf("%d databases are open", n)
			}
		}
		var n int
		if err := o.Object("Box", "k3").Call(t.Context(), "Count", nil, &n); err != nil || n != 3 {
			t.Errorf("%d, %v", n, err)
		}
	})
	if n := sqlite.Opened(); n != 0 {
		t.Errorf("%d databases are open after their objects have gone", n)
	}
}

// TestForgottenRows: rows that nobody has read to the end do not keep a database open after their
// event.
func TestForgottenRows(t *testing.T) {
	awaitClosed(t)
	defer sqlite.SetMaxOpen(sqlite.MaxOpen)
	sqlite.SetMaxOpen(1)
	in(t, boxes(itemTable), func(t *testing.T, o *object) {
		do(t, o, func(ctx context.Context, b *box) error {
			_, err := b.db.Exec(ctx, `
				WITH RECURSIVE c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c WHERE i < 9000)
				INSERT INTO item SELECT i, i FROM c`)
			if err != nil {
				return err
			}
			rows, err := b.db.Std().QueryContext(ctx, `SELECT sku FROM item`)
			if err != nil || !rows.Next() {
				t.Errorf("no rows: %v", err)
			}
			return nil // without rows.Close
		})
		if err := o.Object("Box", "other").Call(t.Context(), "Add", nil, nil); err != nil {
			t.Fatal(err)
		}
		if n := sqlite.Opened(); n != 1 {
			t.Errorf("%d databases are open", n)
		}
		want(t, o, `SELECT count(*) AS n FROM item`, "map[n:9000]")
	})
}

// Add adds one to a row.
func (b *box) Add(ctx context.Context) error {
	_, err := b.db.Exec(ctx, `INSERT INTO item VALUES ('a', 1) ON CONFLICT DO UPDATE SET n = n + 1`)
	return err
}

// Count returns what Add has counted.
func (b *box) Count(ctx context.Context) (int, error) {
	return sqlite.One[int](ctx, b.db, `SELECT n FROM item`)
}

func TestStd(t *testing.T) {
	in(t, boxes(itemTable, `CREATE TABLE log (at DATETIME, n)`), func(t *testing.T, o *object) {
		do(t, o, func(ctx context.Context, b *box) error {
			std, now := b.db.Std(), time.Now()
			_, err := std.ExecContext(ctx, `INSERT INTO log VALUES (?, 1), (?, 2)`, now, now)
			if err != nil {
				return err
			}
			rows, err := std.QueryContext(ctx, `SELECT at, n FROM log ORDER BY n`)
			if err != nil {
				return err
			}
			defer rows.Close()
			for i := 1; rows.Next(); i++ {
				var at time.Time
				var n int
				if err := rows.Scan(&at, &n); err != nil || !at.Equal(now) || n != i {
					t.Errorf("got %v, %d, %v", at, n, err)
				}
			}
			return rows.Err()
		})
	})
}

// TestSearch: full-text search is there.
func TestSearch(t *testing.T) {
	c := boxes(`CREATE VIRTUAL TABLE note USING fts5 (title, body)`)
	in(t, c, func(t *testing.T, o *object) {
		exec(t, o, `INSERT INTO note VALUES ('shopping', 'milk and bread'),
			('work', 'write the report')`)
		o.Evict()
		want(t, o, `SELECT title FROM note WHERE note MATCH 'bread'`, "map[title:shopping]")
	})
}

// TestRefillAfterDeleteAll checks that earlier writes do not make a schema step count as large. It
// would then sync, and split the event's batch.
func TestRefillAfterDeleteAll(t *testing.T) {
	in(t, boxes(`CREATE TABLE t (x)`), func(t *testing.T, o *object) {
		exec(t, o, `INSERT INTO t VALUES (randomblob(3000000))`)
		do(t, o, func(ctx context.Context, b *box) error {
			refill := func(ctx context.Context, _ *actor.Tx) error {
				_, err := b.db.Exec(ctx, `INSERT INTO t VALUES (1)`)
				return err
			}
			return errors.Join(b.s.Storage().DeleteAll(ctx), b.s.Storage().Transaction(ctx, refill))
		})
		want(t, o, `SELECT x FROM t`, "map[x:1]")
	})
}

// Check returns the verdict of SQLite on its file.
func (b *box) Check(ctx context.Context) (string, error) {
	return sqlite.One[string](ctx, b.db, `PRAGMA integrity_check`)
}
