package sqlite_test

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/actortest"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/sqlite"
	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

func nothing(context.Context, *box) error { return nil }

// headOf returns the head of the object's database, or nil if none is stored.
func headOf(t *testing.T, o *object) (head []byte) {
	t.Helper()
	do(t, o, func(ctx context.Context, b *box) (err error) {
		head, _, err = hosting.Pages(b.s).Page(ctx, pagefile.HeadKey)
		return err
	})
	return head
}

func TestReadingStoresNothing(t *testing.T) {
	steps := []string{itemTable, `CREATE VIRTUAL TABLE words USING fts5 (body); ANALYZE`}
	in(t, boxes(steps...), func(t *testing.T, o *object) {
		for range 2 {
			want(t, o, `SELECT count(*) AS n FROM item, words`, "map[n:0]")
			exec(t, o, `DELETE FROM item WHERE n = 7`)
			do(t, o, func(ctx context.Context, b *box) error {
				return b.s.Storage().Transaction(ctx, func(ctx context.Context,
					tx *actor.Tx) error {
					return cmp.Or(b.Exec(ctx, `INSERT INTO item VALUES ('a', 1)`), tx.Rollback())
				})
			})
			if headOf(t, o) != nil {
				t.Error("a database is stored")
			}
			exec(t, o, `INSERT INTO item VALUES ('b', 1)`)
			o.Move()
			want(t, o, `SELECT * FROM item, pragma_integrity_check`,
				"map[integrity_check:ok n:1 sku:b]")
			do(t, o, func(ctx context.Context,
				b *box) error {
				return b.s.Storage().DeleteAll(ctx)
			})
		}
	})
}

// TestStepWithRowsIsStoredAtOnce: its rows may be random.
func TestStepWithRowsIsStoredAtOnce(t *testing.T) {
	for _, step := range []string{`CREATE TABLE t AS SELECT random() AS x`,
		`CREATE VIRTUAL TABLE t USING fts5 (x); INSERT INTO t VALUES (random())`} {
		in(t, boxes(step), func(t *testing.T, o *object) {
			if headOf(t, o) == nil {
				t.Errorf("%s: nothing is stored", step)
			}
		})
	}
}

func TestChangedStepIsNamed(t *testing.T) {
	in(t, boxes(`CREATE TABLE bid (cents INTEGER)`, `CREATE TABLE lot (x)`), func(t *testing.T,
		o *object) {
		exec(t, o, `INSERT INTO bid VALUES (1)`)
		var log strings.Builder
		o = actortest.Update[*box](o, boxes("-- bids\r\nCREATE TABLE bid(\r\n\tcents INTEGER )",
			`CREATE TABLE lot (x UNIQUE)`, `CREATE TABLE more (x)`),
			actortest.Logger(slog.New(slog.NewTextHandler(&log, nil))))
		for range 2 {
			exec(t, o, `INSERT INTO lot VALUES (1)`)
			o.Evict()
		}
		if got := log.String(); strings.Count(got, "differs") != 1 ||
			!strings.Contains(got, "schema step 2 of class Box") {
			t.Errorf("the log: %s", got)
		}
	})
}

// TestMovedStepDoesNotRunTwice: a merge has put another step before the last one.
func TestMovedStepDoesNotRunTwice(t *testing.T) {
	const scale = `UPDATE pocket SET cents = cents * 100`
	in(t, boxes(pockets, scale), func(t *testing.T, o *object) {
		do(t, o, nothing)
		var log strings.Builder
		logger := actortest.Logger(slog.New(slog.NewTextHandler(&log, nil)))
		for step, text := range map[[2]string]string{{itemTable, scale}: "would run twice",
			{scale, `DROP TABLE absent`}: "no such table"} {
			o = actortest.Update[*box](o, boxes(pockets, step[0], step[1]), logger)
			outcome(t, step[0], "error: "+text)(nil, o.Inside(t.Context(), nothing))
			outcome(t, "the log", "true")(strings.Contains(log.String(), text), nil)
		}
		o = actortest.Update[*box](o, boxes(pockets, scale, itemTable))
		want(t, o, balance, "map[c:10000,0]")
	})
}

func TestStepsAsPeopleWriteThem(t *testing.T) {
	whole := strings.Join(rebuild, ";\n")
	for _, c := range []struct {
		steps []string
		want  string // the number of notes
	}{
		{[]string{whole}, "2"},
		{[]string{whole, `DELETE FROM person WHERE id = 1`}, "1"},
		{[]string{rebuild[0], strings.Join(rebuild[1:], ";")}, "2"},
		{[]string{rebuild[0] + "; BEGIN;" + strings.Join(rebuild[1:], ";") + "; COMMIT"}, "2"},
		{[]string{strings.Replace(whole, "FROM person", "FROM person WHERE id = 1", 1)},
			"error: 1 rows that refer to nothing"},
		{[]string{"BEGIN; " + whole + "; COMMIT"}, "error: no effect after BEGIN"},
		{[]string{"BEGIN; DELETE FROM note"}, "error: without a COMMIT"},
		{[]string{`BEGIN; PRAGMA defer_foreign_keys = ON; INSERT INTO note VALUES (3);
			INSERT INTO person VALUES (3, ''); COMMIT`}, "3"},
		{[]string{"-- +goose Up\r\nINSERT INTO note VALUES (1);\r\n-- +goose Down\r\nDROP TABLE " +
			"note;"}, "3"},
		{[]string{"-- migrate:down\nDROP TABLE note;\n-- migrate:up\nINSERT INTO note VALUES " +
			"(1)"}, "3"},
		{[]string{"-- nothing any more", "", "VACUUM"}, "2"},
	} {
		in(t, boxes(people), func(t *testing.T, o *object) {
			do(t, o, nothing)
			o = actortest.Update[*box](o, boxes(append([]string{people}, c.steps...)...))
			n := 0
			err := o.Inside(t.Context(), func(ctx context.Context, b *box) (err error) {
				n, err = sqlite.One[int](ctx, b.db, `SELECT count(*) FROM note`)
				return err
			})
			outcome(t, fmt.Sprint(c.steps), c.want)(n, err)
		})
	}
}

const (
	wideTable = `CREATE TABLE wide (id INTEGER PRIMARY KEY, a TEXT, b)`
	wideIndex = `CREATE INDEX by_a ON wide (a)`
	// wideMB inserts a MB. Most of it is in the column of the index.
	wideMB = `INSERT INTO wide (a) SELECT hex(randomblob(450)) FROM generate_series(1, 1000)`
)

func checkWide(t *testing.T, o *object, rows int) {
	t.Helper()
	want(t, o, `PRAGMA integrity_check`, "map[integrity_check:ok]")
	want(t, o, `SELECT count(*) AS n FROM wide`, fmt.Sprintf("map[n:%d]", rows))
}

// TestLargeSteps changes more than a batch holds: in one step, in several small ones, and with a
// file that shrinks. The class's limit refuses none of them.
func TestLargeSteps(t *testing.T) {
	slowtest.Only(t)
	in(t, boxes(wideTable), func(t *testing.T, o *object) {
		for range 9 {
			exec(t, o, wideMB)
		}
		steps := []string{wideTable}
		var small []string
		for i := range 6 {
			small = append(small,
				fmt.Sprintf(`CREATE INDEX part_%d ON wide (a) WHERE id %% 6 = %[1]d`, i))
		}
		for _, more := range slowtest.Pick([][]string{{wideIndex}, {`DROP INDEX by_a; VACUUM`}},
			[][]string{{wideIndex}, small, {`ALTER TABLE wide DROP COLUMN b`},
				{`DROP INDEX by_a; VACUUM`}}) {
			steps = append(steps, more...)
			o = actortest.Update[*box](o, actor.Define("Box", newBox(steps...),
				actor.StorageLimit(12<<20)))
			if head := headOf(t, o); head[0] != 3 {
				t.Errorf("after %s the form is %d", more, head[0])
			}
			checkWide(t, o, 9000)
		}
		o = actortest.Update[*box](o, boxes(steps...))
		exec(t, o, wideMB+" LIMIT 100") // into pages that were cut off
		o.Evict()
		checkWide(t, o, 9100)
	})
}

// TestLargeStepWithinUpgrade: the step joins the upgrade's transaction, and does not count for its
// time.
func TestLargeStepWithinUpgrade(t *testing.T) {
	slowtest.Only(t)
	in(t, boxes(wideTable), func(t *testing.T, o *object) {
		for range 3 {
			exec(t, o, wideMB)
		}
		steps := []string{wideTable, wideIndex, `UPDATE wide SET a = lower(a)`}
		upgrade := func(last error) actor.Class {
			return actor.Define("Box", newBox(steps...), actor.StateVersion(2,
				func(ctx context.Context, s *actor.State, _ int) error {
					db, err := sqlite.Open(ctx, s, steps[:2]...)
					if err == nil {
						_, err = db.Exec(ctx, `DELETE FROM wide WHERE id % 100 = 0`)
					}
					if err == nil {
						_, err = sqlite.Open(ctx, s, steps...)
					}
					return cmp.Or(err, last)
				}))
		}
		o = actortest.Update[*box](o, upgrade(errWanted))
		if err := o.Inside(t.Context(), nothing); !strings.Contains(fmt.Sprint(err),
			errWanted.Error()) {
			t.Fatal(err)
		}
		o = actortest.Update[*box](o, boxes(wideTable))
		checkWide(t, o, 3000)

		o = actortest.Update[*box](o, upgrade(nil))
		o.Hold()
		called := make(chan error, 1)
		go func() { called <- o.Inside(t.Context(), nothing) }()
		time.Sleep(45 * time.Second) // the first parts are not durable yet
		o.Release()
		if err := <-called; err != nil {
			t.Fatal(err)
		}
		checkWide(t, o, 2970)
		want(t, o, `SELECT count(*) AS n FROM wide WHERE a <> lower(a)`, "map[n:0]")
	})
}
