package sqlite_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/sqlite"
	"github.com/ringfence/ringfence/actor/sqlite/resources"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// fillMegabytes returns a step that makes a table of about that size.
func fillMegabytes(n int) string {
	return fmt.Sprintf(`CREATE TABLE t (n, data);
		INSERT INTO t SELECT 1, -value || zeroblob(990) FROM generate_series(1, %d)`, n*1000)
}

const scan = `SELECT sum(n) n FROM t`

// countReads returns how many pages a query reads from storage.
func countReads(t *testing.T, o *object, query string) (pages int64) {
	t.Helper()
	do(t, o, func(ctx context.Context, b *box) error {
		defer b.db.CountPageReads(&pages)()
		_, err := b.db.Exec(ctx, query)
		return err
	})
	return pages
}

func TestRepeatedScanComesFromTheCacheAndSeesRollbacks(t *testing.T) {
	awaitClosed(t)
	in(t, boxes(fillMegabytes(6)), func(t *testing.T, o *object) {
		first := countReads(t, o, scan)
		exec(t, o, scan)
		opened := resources.Now().Opened
		if third := countReads(t, o, scan); first < 1500 || third > 5 {
			t.Errorf("the first scan has made %d reads, and the third %d", first, third)
		}
		exec(t, o, `UPDATE t SET n = 2 WHERE rowid = 1`)
		if after := countReads(t, o, scan); after > 5 {
			t.Errorf("after a write, a scan has made %d reads", after)
		}
		do(t, o, func(ctx context.Context, b *box) error {
			_ = b.s.Storage().Transaction(ctx, func(ctx context.Context, _ *actor.Tx) error {
				_, err := b.db.Exec(ctx, `UPDATE t SET n = 9 WHERE rowid % 100 = 0`)
				return fmt.Errorf("undo: %w", err)
			})
			return nil
		})
		want(t, o, scan, "map[n:6001]")
		exec(t, o, `SELECT data FROM t ORDER BY data`)
		if n := resources.Now().Opened - opened; n != 0 {
			t.Errorf("the database was opened %d more times", n)
		}
	})
}

func TestCachesKeepToTheBudgetAndYieldToOtherDatabases(t *testing.T) {
	awaitClosed(t)
	const budget = 16 << 20
	sqlite.SetMaxMemory(budget)
	defer sqlite.SetMaxMemory(0)
	in(t, boxes(), func(t *testing.T, o *object) {
		call := func(key int, query string) {
			t.Helper()
			err := o.Object("Box", fmt.Sprint(key)).Call(t.Context(), "Exec", query, nil)
			if u := resources.Now(); err != nil || u.Bytes > budget {
				t.Fatalf("%+v, %v", u, err)
			}
		}
		for key := range 4 {
			call(key, fillMegabytes(3))
			for range 3 {
				call(key, scan)
			}
		}
		if u := resources.Now(); u.Open != 4 || u.Bytes < budget/2-2<<20 {
			t.Errorf("four databases that scan: %+v", u)
		}
		o.Advance(time.Second) // or all databases would be equally idle
		for key := range 40 {
			call(100+key, `SELECT 1`)
		}
		if u := resources.Now(); u.Open < 25 {
			t.Errorf("the caches have kept their memory: %+v", u)
		}
	})
}

// Each of them asks for its cache before any of the others has filled one.
func TestDatabasesThatScanInTurnShareHalfOfTheBudget(t *testing.T) {
	awaitClosed(t)
	const budget, databases = 32 << 20, 10
	sqlite.SetMaxMemory(budget)
	defer sqlite.SetMaxMemory(0)
	in(t, boxes(), func(t *testing.T, o *object) {
		for _, query := range []string{fillMegabytes(3), scan, scan, scan} {
			for key := range databases {
				err := o.Object("Box", fmt.Sprint(key)).Call(t.Context(), "Exec", query, nil)
				if u := resources.Now(); err != nil || u.Bytes > budget*7/8 {
					t.Fatalf("%+v, %v", u, err)
				}
			}
		}
		if u := resources.Now(); u.Open != databases || u.Bytes < budget/2 {
			t.Errorf("at the end: %+v", u)
		}
	})
}

// SQLite lets a sort take as much memory as the cache.
func TestSortsFitBesideALargeCache(t *testing.T) {
	slowtest.Step(t, "large")
	in(t, boxes(fillMegabytes(150)), func(t *testing.T, o *object) {
		exec(t, o, scan)
		exec(t, o, scan)
		want(t, o, `SELECT count(*) n FROM (SELECT data, count(*) FROM t GROUP BY 1 ORDER BY 2, 1 DESC
			LIMIT -1)`, "map[n:150000]")
	})
}

func TestNoDatabaseClosesWithinTheBudget(t *testing.T) {
	slowtest.Only(t)
	awaitClosed(t)
	in(t, boxes(), func(t *testing.T, o *object) {
		const databases = 1100
		before := resources.Now().Opened
		for i := range 2 * databases {
			err := o.Object("Box", fmt.Sprint(i%databases)).Call(t.Context(), "Exec", `SELECT 1`, nil)
			if err != nil {
				t.Fatal(err)
			}
		}
		if n := resources.Now().Opened - before; n != databases {
			t.Errorf("%d databases were opened %d times", databases, n)
		}
	})
}

func TestIdleDatabasesDoNotStarveAScan(t *testing.T) {
	awaitClosed(t)
	sqlite.SetMaxMemory(32 << 20)
	defer sqlite.SetMaxMemory(0)
	in(t, boxes(), func(t *testing.T, o *object) {
		call := func(key int, query string) {
			t.Helper()
			if err := o.Object("Box", fmt.Sprint(key)).Call(t.Context(), "Exec", query, nil); err != nil {
				t.Fatal(err)
			}
		}
		for key := 1; key < 500 && resources.Now().Bytes < 17<<20; key++ {
			call(key, `SELECT 1`)
		}
		call(0, fillMegabytes(5))

		before := resources.Now().Bytes
		for range 3 {
			call(0, scan)
		}
		if grown := resources.Now().Bytes - before; grown < 3<<20 {
			t.Errorf("the cache has grown by %d bytes", grown)
		}
	})
}
