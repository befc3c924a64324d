package sqlite_test

import (
	"cmp"
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/sqlite"
	"github.com/ringfence/ringfence/actor/sqlite/resources"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// event runs fn as the first event of an object with a schema.
func event(t *testing.T, schema string, fn func(ctx context.Context, b *box)) {
	t.Helper()
	in(t, boxes(schema), func(t *testing.T, o *object) {
		do(t, o, func(ctx context.Context, b *box) error { fn(ctx, b); return nil })
	})
}

// outcome checks that a result, or else its error, has a text.
func outcome(t *testing.T, what, want string) func(got any, err error) {
	return func(got any, err error) {
		t.Helper()
		if part, fails := strings.CutPrefix(want, "error: "); fails != (err != nil) ||
			fails && !strings.Contains(err.Error(), part) || !fails && fmt.Sprint(got) != want {
			t.Errorf("%.80s: got %v, %v; want %s", what, got, err, want)
		}
	}
}

func TestEachParameterIsFilledOnce(t *testing.T) {
	a, b := sql.Named("a", "A"), sql.Named("b", "B")
	event(t, "", func(ctx context.Context, o *box) {
		for _, c := range []struct {
			query string
			args  []any
			want  string
		}{
			{`$2 || $1 || $2`, []any{"x", "y"}, "yxy"},
			{`:2 || @1`, []any{"x", "y"}, "yx"},
			{`?2 || ?1`, []any{"x", "y"}, "yx"},
			{`?1 || ?3`, []any{"x", "y", "z"}, "xz"},
			{`:a || :b || :a`, []any{"x", "y"}, "xyx"},
			{`:a || ?`, []any{a, "x"}, "Ax"},
			{`:a || ?`, []any{"x", a}, "Ax"},
			{`? || :a`, []any{a, "x"}, "xA"},
			{`:b || @a || $a`, []any{a, b}, "BAA"},
			{`$1 || $3`, []any{"x", "y"}, "error: parameter $3"},
			{`$0`, []any{"x"}, "error: parameter $0"},
			{`$2 || ''`, []any{"x", "y"}, "error: argument 1"},
			{`:a || :b`, []any{a, a}, `error: "a" is given twice`},
			{`:a || :b`, []any{a}, "error: parameter :b"},
			{`:a`, []any{a, b}, `error: no parameter "b"`},
			{`:a`, []any{a, "x"}, "error: argument 2"},
			{`?`, []any{math.NaN()}, "error: NaN"},
		} {
			query := "SELECT " + c.query
			outcome(t, query, c.want)(sqlite.One[string](ctx, o.db, query, c.args...))
			var got string
			err := o.db.Std().QueryRowContext(ctx, query, c.args...).Scan(&got)
			outcome(t, "Std: "+query, c.want)(got, err)
		}
	})
}

func TestEachFieldIsFilledOnce(t *testing.T) {
	type Base struct {
		ID int `json:"id"`
	}
	type outer struct {
		Key int `json:"id"`
		Base
	}
	type twins struct {
		A int `json:"user_id"`
		B int `json:"userid"`
	}
	type stamp struct{ sql.NullTime }
	event(t, "", func(ctx context.Context, b *box) {
		const twice = `SELECT 1 AS id, 2 AS id`
		outcome(t, "struct", `error: "id"`)(sqlite.One[Base](ctx, b.db, twice))
		outcome(t, "map", `error: "id"`)(sqlite.One[map[string]any](ctx, b.db, twice))
		outcome(t, "spellings", `error: "I_D"`)(sqlite.One[Base](ctx, b.db, `SELECT 1 id, 2 I_D`))
		outcome(t, "embedded", "{5 {0}}")(sqlite.One[outer](ctx, b.db, `SELECT 5 AS id`))
		outcome(t, "exact tags", "{1 2}")(sqlite.One[twins](ctx, b.db,
			`SELECT 2 userid, 1 user_id`))
		outcome(t, "a tie", "error: A and B")(sqlite.One[twins](ctx, b.db, `SELECT 1 AS UserID`))
		outcome(t, "a whole float", "3")(sqlite.One[int](ctx, b.db, `SELECT round(2.6)`))
		outcome(t, "a fraction", "error: : 2.6 (float64) does not fit")(
			sqlite.One[int](ctx, b.db, `SELECT 2.6`))
		outcome(t, "2^53+1", "error: does not fit")(sqlite.One[sql.NullFloat64](ctx, b.db,
			`SELECT 9007199254740993`))
		s, err := sqlite.One[stamp](ctx, b.db, `SELECT '2030-05-06'`)
		outcome(t, "an embedded NullTime", "2030")(s.Time.Year(), err)
		outcome(t, "JSON", "text 3456")(sqlite.One[string](ctx, b.db,
			`SELECT typeof(?1) || ' ' || json(?1)`, json.RawMessage("3456")))
	})
}

func TestTimes(t *testing.T) {
	const schema = `CREATE TABLE post (id INTEGER PRIMARY KEY,
			at DATETIME DEFAULT (datetime('2030-05-06 07:08:09')));
		INSERT INTO post (id) VALUES (1), (2), (3), (4), (5)`
	at := time.Date(2030, 5, 6, 9, 8, 9, 0, time.FixedZone("", 7200))
	event(t, schema, func(ctx context.Context, b *box) {
		for where, want := range map[string]string{`at = ?`: "5", `at >= ?`: "5", `at < ?`: "0",
			`(at, id) > (?, 2)`: "3"} {
			outcome(t, where, want)(sqlite.One[int](ctx, b.db,
				`SELECT count(*) FROM post WHERE `+where, at))
		}
		outcome(t, "a fraction", "2030-05-06 07:08:09.25")(sqlite.One[string](ctx, b.db, `SELECT ?`,
			at.Add(250*time.Millisecond)))
		steps := []time.Duration{0, 1, 10, 1e8, 1e8 + 1, 9e8, 1e9}
		for i, d := range steps[1:] {
			outcome(t, "order", "true")(sqlite.One[bool](ctx, b.db, `SELECT ? < ?`,
				at.Add(steps[i]), at.Add(d)))
		}
		never := time.Date(9999, 12, 31, 23, 59, 59, 0, time.FixedZone("", -5*3600))
		outcome(t, "never", "error: 9999")(sqlite.One[string](ctx, b.db, `SELECT ?`, never))
		for stored, want := range map[string]string{
			`unixepoch(at)`:              "2030-05-06 07:08:09 +0000 UTC",
			`julianday(at)`:              "2030-05-06 07:08:09 +0000 UTC",
			`unixepoch(at) + 0.125`:      "2030-05-06 07:08:09.125 +0000 UTC",
			`date(at)`:                   "2030-05-06 00:00:00 +0000 UTC",
			`unixepoch(at) * 1000`:       "error: milliseconds",
			`CAST(julianday(at) AS INT)`: "error: Julian day",
		} {
			outcome(t, stored, want)(sqlite.One[time.Time](ctx, b.db,
				`SELECT `+stored+` FROM post LIMIT 1`))
		}
	})
}

const people = `CREATE TABLE person (id INTEGER PRIMARY KEY, name TEXT);
	CREATE TABLE note (person INTEGER REFERENCES person ON DELETE CASCADE);
	INSERT INTO person VALUES (1, 'one'), (2, NULL);
	INSERT INTO note VALUES (1), (2)`

// rebuild is SQLite's recipe for changing a table.
var rebuild = []string{
	`PRAGMA foreign_keys = OFF`,
	`CREATE TABLE new_person (id INTEGER PRIMARY KEY, name TEXT NOT NULL)`,
	`INSERT INTO new_person SELECT id, coalesce(name, '') FROM person`,
	`DROP TABLE person`,
	`ALTER TABLE new_person RENAME TO person`,
}

// aside runs a statement in another object, so that a pool of one closes the database of b.
func aside(ctx context.Context, t *testing.T, b *box) {
	t.Helper()
	if err := b.s.Object("Box", "other").Call(ctx, "Exec", `SELECT 1`, nil); err != nil {
		t.Error(err)
	}
}

func (b *box) Exec(ctx context.Context, query string) error {
	_, err := b.db.Exec(ctx, query)
	return err
}

// TestForeignKeysStayOffForTheEvent, also if the pool closes the database, and no longer.
func TestForeignKeysStayOffForTheEvent(t *testing.T) {
	defer sqlite.SetMaxOpen(sqlite.MaxOpen)
	sqlite.SetMaxOpen(1)
	in(t, boxes(people), func(t *testing.T, o *object) {
		do(t, o, func(ctx context.Context, b *box) error {
			for _, statement := range rebuild {
				if err := b.Exec(ctx, statement); err != nil {
					return err
				}
				aside(ctx, t, b)
			}
			return b.Exec(ctx, `SELECT 1`)
		})
		want(t, o, `SELECT count(*) AS n FROM note`, "map[n:2]")
		exec(t, o, `DELETE FROM person WHERE id = 1`)
		want(t, o, `SELECT count(*) AS n FROM note`, "map[n:1]")
	})
}

// TestResultIsOfItsStatement: nothing of an earlier statement shows in a Result, and the counters
// of an event do not depend on other events or on the pool.
func TestResultIsOfItsStatement(t *testing.T) {
	defer sqlite.SetMaxOpen(sqlite.MaxOpen)
	sqlite.SetMaxOpen(1)
	const schema = `CREATE TABLE tag (id INTEGER PRIMARY KEY, name UNIQUE, n);
		CREATE TABLE twin (id INTEGER PRIMARY KEY);
		CREATE TABLE link (tag PRIMARY KEY) WITHOUT ROWID`
	in(t, boxes(schema), func(t *testing.T, o *object) {
		do(t, o, func(ctx context.Context, b *box) error {
			for _, c := range [][2]string{
				{`INSERT INTO tag (name) VALUES ('red')`, "{1 1}"},
				{`INSERT INTO twin DEFAULT VALUES`, "{1 1}"},
				{`INSERT INTO tag (name) VALUES ('blue')`, "{1 2}"},
				{`INSERT INTO tag (name) VALUES ('red') ON CONFLICT DO UPDATE SET n = 1`, "{1 0}"},
				{`INSERT INTO link VALUES (last_insert_rowid())`, "{1 0}"},
				{`INSERT INTO twin VALUES (last_insert_rowid())`, "{1 2}"},
				{`UPDATE tag SET n = 2`, "{2 0}"},
				{`CREATE VIRTUAL TABLE words USING fts5 (body)`, "{0 0}"},
			} {
				outcome(t, c[0], c[1])(b.db.Exec(ctx, c[0]))
				aside(ctx, t, b)
			}
			outcome(t, "counters", "2 2 8 2")(sqlite.One[string](ctx, b.db,
				`SELECT format('%d %d %d %d',
				last_insert_rowid(), changes(), total_changes(), tag) FROM link`))
			return nil
		})
		want(t, o, `SELECT last_insert_rowid() + changes() AS n`, "map[n:0]")
	})
}

type touchy struct{}

func (*touchy) Scan(any) error { panic("the scanner's own") }

// TestRowThatDoesNotFitChangesNothing: an error after the commit would lose the job.
func TestRowThatDoesNotFitChangesNothing(t *testing.T) {
	type job struct{ ID, N int }
	event(t, `CREATE TABLE job (id, n); INSERT INTO job VALUES (1, 1), (2, NULL)`,
		func(ctx context.Context, b *box) {
			const take = `DELETE FROM job RETURNING `
			outcome(t, "NULL", "error: NULL")(sqlite.All[job](ctx, b.db, take+`*`))
			outcome(t, "no field", "error: no field")(sqlite.All[job](ctx, b.db, take+`id AS x`))
			outcome(t, "two rows", "error: one row")(sqlite.One[int](ctx, b.db, take+`id`))
			outcome(t, "no RETURNING", "error: 0 columns")(sqlite.One[int](ctx, b.db,
				`DELETE FROM job`))
			for row, err := range sqlite.Rows[job](ctx, b.db, take+`*`) {
				outcome(t, "Rows", "error: NULL")(row, err)
			}
			func() {
				defer func() { outcome(t, "a panic", "the scanner's own")(recover(), nil) }()
				_, _ = sqlite.All[touchy](ctx, b.db, take+`id`)
			}()
			outcome(t, "jobs", "2")(sqlite.One[int](ctx, b.db, `SELECT count(*) FROM job`))
			outcome(t, "at last", "[1 2]")(sqlite.All[int](ctx, b.db, take+`id`))
		})
}

func TestLimitsNameTheirCause(t *testing.T) {
	const schema = `CREATE TABLE t (x); CREATE VIRTUAL TABLE f USING fts5 (x);
		CREATE VIEW wine AS SELECT highlight(f, 0, '[', ']') AS h FROM f('wine')`
	event(t, schema, func(ctx context.Context, b *box) {
		for query, want := range map[string]string{
			`CREATE TABLE temp.u (x)`:                                        "temporary",
			`CREATE VIEW temp.v AS SELECT 1`:                                 "temporary",
			`CREATE TRIGGER temp.w AFTER INSERT ON t BEGIN SELECT 1; END`:    "temporary",
			`CREATE VIRTUAL TABLE TEMP.words USING fts5vocab (main, f, row)`: "temporary",
			`PRAGMA defer_foreign_keys = ON`:                                 "in a schema step",
			`SELECT 'a' LIKE printf('%501d', 1)`:                             "at most 500 bytes",
			`SELECT 1` + strings.Repeat(` UNION ALL SELECT 1`, 450):          "nested too deeply",
			`SELECT 1` + strings.Repeat(` + 1`, 900):                         "nested too deeply",
		} {
			outcome(t, query, "error: "+want)(b.db.Exec(ctx, query))
		}
		outcome(t, "a view with a function of FTS5", "red [wine]")(sqlite.One[string](ctx, b.db,
			`INSERT INTO f VALUES ('red wine'); SELECT h FROM wine`))
	})
}

func TestFullObjectCanDelete(t *testing.T) {
	const limit = 200_000
	c := actor.Define("Box", newBox(`CREATE TABLE t (id INTEGER PRIMARY KEY, x)`),
		actor.StorageLimit(limit))
	in(t, c, func(t *testing.T, o *object) {
		do(t, o, func(ctx context.Context, b *box) (err error) {
			rows := 0
			for ; err == nil; rows++ {
				err = b.Exec(ctx, `INSERT INTO t (x) VALUES (printf('%0100d', 1))`)
			}
			if !errors.Is(err, actor.ErrStorageFull) || rows*100 > limit {
				t.Errorf("after %d rows: %v", rows, err)
			}
			return b.Exec(ctx, `DELETE FROM t WHERE id % 10 = 0`)
		})
	})
}

// TestFailedLoopFailsNoOtherStatement: the rows of the loop are deleted under it.
func TestFailedLoopFailsNoOtherStatement(t *testing.T) {
	for _, schema := range []string{`CREATE TABLE t (x)`, ``} {
		event(t, schema, func(ctx context.Context, b *box) {
			const table = `CREATE TABLE IF NOT EXISTS t (x); `
			outcome(t, "fill", "{3000 3000}")(b.db.Exec(ctx,
				table+`INSERT INTO t SELECT randomblob(1000) FROM generate_series(1, 3000)`))
			var last error
			rows := 0
			for _, last = range sqlite.Rows[[]byte](ctx, b.db, `SELECT x FROM t`) {
				if rows++; rows == 1 {
					outcome(t, "DeleteAll", "<nil>")(nil, b.s.Storage().DeleteAll(ctx))
					outcome(t, "insert", "{1 1}")(b.db.Exec(ctx, table+`INSERT INTO t VALUES (1)`))
				}
			}
			outcome(t, "the loop", "error: changed while it was read")(nil, last)
		})
	}
}

// TestStdServesLibraries: they close it, ask for the version without a context, and begin
// transactions.
func TestStdServesLibraries(t *testing.T) {
	in(t, boxes(`CREATE TABLE t (x VARCHAR(9))`), func(t *testing.T, o *object) {
		do(t, o, func(_ context.Context, b *box) error {
			var version string
			err := b.db.Std().QueryRow(`select sqlite_version()`).Scan(&version)
			outcome(t, "version", "true")(strings.HasPrefix(version, "3."), err)
			for _, query := range []string{`SELECT count(*) FROM t`,
				`SELECT count(*) FROM sqlite_schema`} {
				if err := b.db.Std().QueryRow(query).Scan(new(int)); !errors.Is(err,
					actor.ErrNotInEvent) {
					t.Errorf("%s, without a context: %v", query, err)
				}
			}
			return b.db.Std().Close()
		})
		for _, end := range []string{"commit", "rollback", "nothing"} {
			do(t, o, func(ctx context.Context, b *box) error {
				tx, err := b.db.Std().BeginTx(ctx, nil)
				if err != nil {
					return err
				}
				_, err = tx.Exec(`INSERT INTO t VALUES (?)`, end)
				err = cmp.Or(err, b.s.Storage().Put(ctx, end, 1))
				switch end {
				case "commit":
					return cmp.Or(err, tx.Commit())
				case "rollback":
					return cmp.Or(err, tx.Rollback())
				}
				return err
			})
		}
		want(t, o, `SELECT x FROM t`, "map[x:commit]")
		outcome(t, "keys", "[commit]")(slices.Collect(maps.Keys(o.Stored())), nil)
		do(t, o, func(ctx context.Context, b *box) error {
			rows, err := b.db.Std().QueryContext(ctx, `SELECT x FROM t`)
			if err != nil {
				return err
			}
			defer rows.Close()
			types, err := rows.ColumnTypes()
			outcome(t, "type", "VARCHAR")(types[0].DatabaseTypeName(), err)
			return nil
		})
	})
}

// TestMemoryBudget: a large sort spills, a database gives back what a large value has needed, and
// all together stay within the budget.
func TestMemoryBudget(t *testing.T) {
	defer sqlite.SetMaxMemory(0)
	awaitClosed(t)
	in(t, boxes(`CREATE TABLE t (x)`), func(t *testing.T, o *object) {
		exec(t, o, `SELECT 1`)
		idle := resources.Now()
		if idle.Open != 1 || idle.Bytes < 320<<10 || idle.Bytes > 1<<20 {
			t.Fatalf("one idle database: %+v; does the library still have the fields of "+
				"memoryOf?", idle)
		}
		for _, query := range []string{`SELECT length(randomblob(20000000))`, fmt.Sprintf(
			`SELECT printf('%%05000d', value) FROM generate_series(1, %d) ORDER BY 1 DESC`,
			slowtest.Pick(2000, 40_000))} {
			exec(t, o, query)
			if resources.Now().Bytes > 4<<20 {
				t.Errorf("after %s: %+v", query, resources.Now())
			}
		}
		const budget = 6 << 20
		sqlite.SetMaxMemory(budget)
		for i := range 12 {
			err := o.Object("Box", fmt.Sprint(i)).Call(t.Context(), "Exec",
				`INSERT INTO t SELECT randomblob(1000) FROM generate_series(1, 500)`, nil)
			if u := resources.Now(); err != nil || u.Bytes > budget || u.Open == 0 {
				t.Fatalf("%+v, %v", u, err)
			}
		}
	})
}
