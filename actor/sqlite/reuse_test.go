package sqlite_test

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/actortest"
	"github.com/ringfence/ringfence/actor/internal/deferral"
	"github.com/ringfence/ringfence/actor/internal/sqlmode"
	"github.com/ringfence/ringfence/actor/sqlite"
	"github.com/ringfence/ringfence/actor/sqlite/resources"
)

// turn is an event of one of several objects. Each line of its script is a query, or has a prefix:
//
//	unchecked:  a statement that objects may not run
//	undone:     a query in a transaction of the storage that is rolled back
type turn struct {
	object int
	script string
}

// modes are the ways in which Go classes, D1 and JavaScript objects set up their databases.
var modes = map[rune]func(*sqlite.DB){
	'g': func(*sqlite.DB) {},
	'q': func(db *sqlite.DB) { sqlmode.Of(db).AllowQuotedText() },
	's': func(db *sqlite.DB) { sqlmode.Of(db).AllowPragmas() },
	'c': func(db *sqlite.DB) { sqlmode.Of(db).ActAsConnection() },
	'd': func(db *sqlite.DB) {
		sqlmode.Of(db).AllowQuotedText()
		sqlmode.Of(db).AllowPragmas()
		sqlmode.Of(db).ActAsConnection()
	},
}

// pooled runs turns on objects that share a few engines.
type pooled struct {
	objects string // a key of modes for each, or j for one that may defer foreign keys
	engines int
	turns   []turn
}

// played is the outcome of all turns.
type played struct {
	seen   []string // results, and what was stored
	opened []bool   // by turn: it began without an engine
	moves  int      // turns that have had another object's engine
}

// play runs the turns. With a model, it reuses no engine, and opens one wherever the model has.
func (p pooled) play(t *testing.T, model *played) (out played) {
	awaitClosed(t)
	if model == nil {
		defer sqlite.SetMaxOpen(sqlite.MaxOpen)
		sqlite.SetMaxOpen(p.engines)
	}

	synctest.Test(t, func(t *testing.T) {
		var objects []*object
		deferred := map[int]deferral.Transaction{}
		for i, mode := range p.objects {
			o := actortest.New[*box](t, boxes(), "k")
			objects = append(objects, o)
			do(t, o, func(_ context.Context, b *box) error {
				if mode == 'j' {
					deferred[i], mode = deferral.Enable(b.db), 'd'
				}
				modes[mode](b.db)
				return nil
			})
		}

		owners := map[any]int{}
		for i, turn := range p.turns {
			o := objects[turn.object]
			o.Advance(time.Millisecond) // or all databases would be equally idle
			do(t, o, func(ctx context.Context, b *box) error {
				if model != nil && model.opened[i] {
					b.db.CloseEngine()
				}
				out.opened = append(out.opened, !b.db.IsOpen())

				for line := range strings.Lines(turn.script) {
					rows, err := runLine(ctx, b, deferred[turn.object], strings.TrimSpace(line))
					out.seen = append(out.seen, fmt.Sprintln(turn.object, line, rows, err))
				}
				if owner, ok := owners[b.db.Engine()]; ok && owner != turn.object && b.db.IsOpen() {
					out.moves++
				}
				owners[b.db.Engine()] = turn.object
				return nil
			})
			out.seen = append(out.seen, fmt.Sprintf("head of %d: %x", turn.object, headOf(t, o)))
		}
	})

	if u := resources.Now(); u.Bytes != 0 || u.Open != 0 {
		t.Errorf("after all objects have gone: %+v", u)
	}
	return out
}

func runLine(ctx context.Context, b *box, d deferral.Transaction, line string) (rows string,
	err error) {
	if query, ok := strings.CutPrefix(line, "unchecked:"); ok {
		return "", b.db.ExecUnchecked(ctx, query)
	}
	if query, ok := strings.CutPrefix(line, "undone:"); ok {
		err = b.s.Storage().Transaction(ctx, func(ctx context.Context, _ *actor.Tx) error {
			rows, err = runLine(ctx, b, d, query)
			return errors.Join(err, errWanted)
		})
		return rows, err
	}

	rows, err = text(ctx, b.db, line)
	if d != nil {
		err = errors.Join(err, d.Commit(ctx))
	}
	return rows, err
}

// compare fails if the turns can tell reused engines from new ones. It returns the moves.
func (p pooled) compare(t *testing.T) int {
	got := p.play(t, nil)
	want := p.play(t, &got)
	if want.moves != 0 {
		t.Fatalf("%d engines have moved in a pool with room", want.moves)
	}
	for i := range want.seen {
		if got.seen[i] != want.seen[i] {
			t.Fatalf("result %d\nwith reuse: %s\nwithout: %s", i, got.seen[i], want.seen[i])
		}
	}
	return got.moves
}

// manyTables makes a schema of several pages.
func manyTables(n int) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, "CREATE TABLE other%d (id INTEGER PRIMARY KEY, name TEXT UNIQUE);", i)
	}
	return b.String()
}

// Objects 0 and 1 get their databases. Then 0 uses the only engine, and 1 looks for its traces.
func TestAReusedEngineShowsNothingOfTheLastDatabase(t *testing.T) {
	const (
		mine, yours = "INSERT INTO t VALUES ('mine');", "INSERT INTO t VALUES ('yours');"
		table, all  = "CREATE TABLE t (a);", "SELECT * FROM t\n"
		keys        = "CREATE TABLE p (id PRIMARY KEY); CREATE TABLE t (a REFERENCES p " +
			"ON DELETE RESTRICT); INSERT INTO p VALUES (1); INSERT INTO t VALUES (1);"
		indexes = "CREATE TABLE t (a, b); CREATE INDEX a ON t (a); CREATE INDEX b ON t (b);"
		counted = table + "CREATE TABLE log (n); CREATE TRIGGER c AFTER INSERT ON t BEGIN " +
			"INSERT INTO log VALUES (changes()); END;"
		plan   = "EXPLAIN QUERY PLAN SELECT * FROM t WHERE a = 1 AND b = 1"
		series = " FROM generate_series(1, 100); ANALYZE"
		nocase = "CREATE TABLE t (a COLLATE NOCASE, b); CREATE INDEX i ON t (b, a);" +
			"CREATE INDEX p ON t (a) WHERE b;"
		prefix = "SELECT count(*) FROM t WHERE a LIKE 'a%' AND b"
		search = "CREATE VIRTUAL TABLE f USING fts5 (a); INSERT INTO f VALUES "
		rtree  = "CREATE VIRTUAL TABLE r USING rtree (id, a, b); INSERT INTO r VALUES "
	)
	long := "CREATE TABLE t (/*" + strings.Repeat(" ", 9000) + "*/ "

	for name, c := range map[string]struct {
		objects, first, second, use, look string
		closes                            bool // instead of moving
	}{
		"rows":     {"gg", table + mine, table + yours, all, all, false},
		"a streak": {"gg", table + mine, table + yours, strings.Repeat(all, 9), all + yours, false},
		"columns":  {"gg", table + mine, "CREATE TABLE t (b);" + yours, all, all, false},
		"a whole first page": {"gg", table + manyTables(12) + mine,
			"CREATE TABLE t (b);" + manyTables(12) + yours, all,
			all + "SELECT sql FROM sqlite_schema", false},
		"a large schema": {"dd", manyTables(60) + table + mine,
			manyTables(60) + "CREATE TABLE t (b);" + yours, all, all, false},
		"a long row": {"gg", long + "a);" + mine, long + "b);" + yours, all, all, false},
		"no file":    {"gg", table + mine, "SELECT 1", all, all + table + "\n" + all, false},
		"a changed schema": {"gg", table, table + yours, "DROP TABLE t; CREATE TABLE t (b)\n" + all,
			all, false},
		"a schema that was rolled back": {"gg", table, table + yours,
			"undone: CREATE TABLE u (a)\nSELECT * FROM u", all + "SELECT * FROM u", true},
		"counters": {"cc", counted, counted, mine + mine + "INSERT INTO log VALUES (1), (2), (3)",
			"SELECT changes(), total_changes(), last_insert_rowid()\n" + yours +
				"SELECT * FROM log", false},
		"the data version": {"gg", table, table + yours, "undone:" + mine + "\n" + all,
			"PRAGMA data_version\n" + yours + "SELECT * FROM pragma_data_version", false},
		"statistics": {"gg", indexes + "INSERT INTO t SELECT 1, value" + series,
			indexes + "INSERT INTO t SELECT value, 1" + series, plan, plan, false},
		"blobs": {"dd", nocase + "INSERT INTO t VALUES ('ab', 1)",
			nocase + "INSERT INTO t VALUES (x'6162', 1)", prefix, prefix, false},
		"foreign keys": {"gg", keys, keys, "PRAGMA foreign_keys = OFF", yours, false},

		"LIKE without ranges": {"dd", nocase + "INSERT INTO t VALUES (x'6162', 1)", nocase, prefix,
			"EXPLAIN QUERY PLAN " + prefix, true},
		"a failed deferral": {"jj", keys, keys, "PRAGMA defer_foreign_keys = ON wrong",
			"PRAGMA defer_foreign_keys", true},
		"a setting": {"ss", table, table, "PRAGMA case_sensitive_like = ON",
			"SELECT 'a' LIKE 'A'", true},
		"its own setting": {"ss", table, "PRAGMA case_sensitive_like = ON", all,
			"SELECT 'a' LIKE 'A'", true},
		"allowed settings": {"sg", table, table, all, "PRAGMA recursive_triggers", true},
		"quoted text":      {"qg", table, table, all, `SELECT "text"`, true},
		"workerd's LIKE":   {"cg", table, table, all, "SELECT x'61' LIKE 'a'", true},
		"deferral":         {"jd", table, table, all, "PRAGMA defer_foreign_keys", true},
		"a search index": {"gg", search + "('mine')", search + "('yours')",
			"SELECT f, a FROM f", "SELECT f, a FROM f", true},
		"an R-tree": {"gg", rtree + "(1, 2, 3)", rtree + "(4, 5, 6)", "SELECT * FROM r",
			"SELECT * FROM r", true},
		"temporary tables": {"gg", table, table + yours, "unchecked: CREATE TEMP TABLE t (x);" +
			"CREATE TEMP VIEW v AS SELECT 1; CREATE TEMP TRIGGER x AFTER INSERT ON main.t " +
			"BEGIN SELECT RAISE(ABORT, 'mine'); END", all + yours + "\nSELECT * FROM v", true},
		"an attached database": {"gg", table, table,
			"unchecked: ATTACH '' AS x; CREATE TABLE x.u (a)", "SELECT * FROM u", true},
		"an open transaction": {"gg", table + mine, table, "unchecked: BEGIN", yours + all, true},
	} {
		t.Run(name, func(t *testing.T) {
			p := pooled{c.objects, 1, []turn{{0, c.first}, {1, c.second}, {0, c.use}}}
			before := p.play(t, nil).moves
			p.turns = append(p.turns, turn{1, c.look})
			if closed := p.compare(t) == before; closed != c.closes {
				t.Errorf("the engine was closed: %t", closed)
			}
		})
	}
}

func TestAReusedEngineLoadsTheModulesOfTheNextSchema(t *testing.T) {
	p := pooled{"gg", 1, []turn{{1, searchIndex}, {0, itemTable}, {1, shadowType}}}
	if moves := p.compare(t); moves != 1 {
		t.Errorf("%d engines have moved", moves)
	}
}

// A rollback brings back the earlier schema while a twin has the engine.
func TestADatabaseChangesWithoutAnEngine(t *testing.T) {
	awaitClosed(t)
	defer sqlite.SetMaxOpen(sqlite.MaxOpen)
	sqlite.SetMaxOpen(1)

	in(t, boxes(), func(t *testing.T, o *object) {
		const other, all = `DROP TABLE t; CREATE TABLE t (b)`, `SELECT * FROM t`
		twin := actortest.New[*box](t, boxes(), "k")
		exec(t, twin, `CREATE TABLE t (a);`+other)
		exec(t, o, `CREATE TABLE t (a); INSERT INTO t VALUES (1)`)

		err := o.Inside(t.Context(), func(ctx context.Context, b *box) error {
			return b.s.Storage().Transaction(ctx, func(ctx context.Context, _ *actor.Tx) error {
				if _, err := b.db.Exec(ctx, other); err != nil {
					return err
				}
				b.db.CloseEngine() // one that has changed the schema has no twin
				_, err := text(ctx, b.db, all)
				exec(t, twin, all)
				return cmp.Or(err, errWanted)
			})
		})
		if err == nil || !strings.Contains(err.Error(), errWanted.Error()) {
			t.Fatal(err)
		}
		want(t, o, all, "map[a:1]")
	})
}

func TestAFullPoolKeepsBusyDatabasesOpen(t *testing.T) {
	const residents, busy, rounds = 6, 3, 800
	p := pooled{objects: strings.Repeat("g", residents+busy), engines: residents}
	for i := range residents {
		p.turns = append(p.turns, turn{i, itemTable})
	}
	for i := range busy * rounds {
		p.turns = append(p.turns, turn{residents + i%busy, "SELECT 1"})
	}

	if opened := p.play(t, nil).opened; slices.Contains(opened[len(opened)-busy:], true) {
		t.Errorf("after %d rounds, %d databases still share engines", rounds, busy)
	}
}

func TestGuestsOutlastTheShortage(t *testing.T) {
	awaitClosed(t)
	defer sqlite.SetMaxOpen(sqlite.MaxOpen)
	sqlite.SetMaxOpen(1)

	synctest.Test(t, func(t *testing.T) {
		arrive := func() { exec(t, actortest.New[*box](t, boxes(), "k"), `SELECT 1`) }
		for i := 0; i < 20 && !sqlite.HasGuests(); i++ {
			arrive()
		}

		sqlite.SetMaxOpen(sqlite.MaxOpen)
		for range 20 {
			arrive()
		}
		if n := sqlite.Opened(); n > 12 {
			t.Errorf("%d databases are open", n)
		}
	})
}

func TestTwinsShareTheirStatementsWithinTheBudget(t *testing.T) {
	awaitClosed(t)
	const budget, query = 2 << 20, `SELECT n, ? bound FROM item`
	sqlite.SetMaxMemory(budget)
	defer sqlite.SetMaxMemory(0)

	synctest.Test(t, func(t *testing.T) {
		var objects []*object
		for i := range 10 {
			objects = append(objects, actortest.New[*box](t, boxes(manyTables(40), itemTable), "k"))
			exec(t, objects[i], `INSERT INTO item VALUES ('a', ?)`, i+1)
		}

		statements := map[any]bool{}
		for i := range 30 {
			o := objects[i%10]
			o.Advance(time.Millisecond)
			do(t, o, func(ctx context.Context, b *box) error {
				got, err := text(ctx, b.db, query, i)
				if want := fmt.Sprintf("map[bound:%d n:%d]", i, i%10+1); got != want {
					t.Errorf("got %s, want %s", got, want)
				}
				statements[b.db.Prepared(query)] = true
				return err
			})
		}
		if u := resources.Now(); len(statements) > int(u.Open) || u.Bytes > budget {
			t.Errorf("the query was prepared %d times: %+v", len(statements), u)
		}
	})
}

func TestTwinsReadNoFirstPage(t *testing.T) {
	awaitClosed(t)
	defer sqlite.SetMaxOpen(sqlite.MaxOpen)
	sqlite.SetMaxOpen(1)

	in(t, boxes(), func(t *testing.T, o *object) {
		const query = `SELECT 1 FROM sqlite_schema LIMIT 0`
		twin := actortest.New[*box](t, boxes(), "k")
		for _, text := range []string{manyTables(12), query, query} {
			exec(t, o, text)
			exec(t, twin, text)
		}

		do(t, o, func(ctx context.Context, b *box) error {
			defer b.db.RefusePage(1)()
			_, err := b.db.Exec(ctx, query)
			return err
		})
	})
}

// A statement that joins a transaction and then runs out of memory would reset the object.
func TestAStatementIsNotShortBecauseItWasOnATwin(t *testing.T) {
	awaitClosed(t)
	defer sqlite.SetMaxOpen(sqlite.MaxOpen)
	sqlite.SetMaxOpen(1)

	in(t, boxes(itemTable), func(t *testing.T, o *object) {
		const update = `UPDATE item SET n = 2`
		twin := actortest.New[*box](t, boxes(itemTable), "k")
		exec(t, twin, update)
		exec(t, o, `SELECT 1`)
		do(t, o, func(_ context.Context, b *box) error {
			if b.db.WasBrief(update) {
				t.Error("the statement counts as short")
			}
			return nil
		})
	})
}

var reuseSeeds = flag.Int("sql.reuse.seeds", 4, "how many seeds TestRandomTwins tries")

// Twins run the same statements with other values and names. So their files have the same counters,
// and now and then different schemas.
func TestRandomTwins(t *testing.T) {
	statements := strings.Split(`CREATE TABLE IF NOT EXISTS t (id INTEGER PRIMARY KEY, a, b)
		INSERT INTO t (a, b) VALUES (#, 'a#'), (#, x'61')
		INSERT INTO t (a, b) VALUES (last_insert_rowid(), total_changes()) RETURNING *
		INSERT INTO t (a, b) SELECT #, value FROM generate_series(1, 30)
		INSERT INTO t (id) VALUES (#)
		UPDATE t SET b = # WHERE id % 3 = 0
		DELETE FROM t WHERE id % 4 = #
		CREATE INDEX IF NOT EXISTS i ON t (@ COLLATE NOCASE)
		DROP INDEX i
		CREATE TABLE u (@ DEFAULT 7, p REFERENCES t)
		INSERT INTO u (p) VALUES (#)
		DROP TABLE u
		CREATE VIEW v AS SELECT @ FROM t
		DROP VIEW v
		CREATE TRIGGER c AFTER UPDATE ON t BEGIN INSERT INTO t (@) VALUES (changes()); END
		DROP TRIGGER c
		ANALYZE
		DROP TABLE sqlite_stat1; DROP TABLE sqlite_stat4
		VACUUM
		PRAGMA foreign_keys = OFF
		PRAGMA defer_foreign_keys = ON
		CREATE VIRTUAL TABLE f USING fts5 (@); INSERT INTO f VALUES (#); DROP TABLE f`, "\n")
	queries := strings.Split(`SELECT * FROM t ORDER BY id DESC LIMIT 5
		SELECT count(*), total(a) FROM t WHERE b LIKE 'a%'
		SELECT * FROM u
		SELECT * FROM v LIMIT 3
		SELECT name, sql FROM sqlite_schema
		SELECT changes(), total_changes(), last_insert_rowid(), "quoted"
		SELECT * FROM pragma_data_version, pragma_foreign_keys, pragma_page_count
		EXPLAIN QUERY PLAN SELECT * FROM t WHERE a = '1' COLLATE NOCASE
		PRAGMA table_info(u)
		PRAGMA integrity_check`, "\n")

	for seed := range *reuseSeeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(uint64(seed), 0))
			pick := func(list []string) string { return strings.TrimSpace(list[r.IntN(len(list))]) }
			p := pooled{objects: []string{"gggggg", "jjjjjj", "dddddd", "gggjjd"}[seed%4],
				engines: 1 + r.IntN(3)}
			statement := statements[0]
			for range 30 {
				for _, i := range r.Perm(len(p.objects)) {
					column := pick([]string{"a", "a", "a", "b"})
					script := strings.NewReplacer("#", fmt.Sprint(r.IntN(4)), "@", column).
						Replace(statement)
					p.turns = append(p.turns, turn{i, script})
				}
				looks := pick(queries) + "\n" + strings.Repeat(pick(queries)+"\n", 1+r.IntN(6))
				for _, i := range r.Perm(len(p.objects)) {
					p.turns = append(p.turns, turn{i, looks})
				}
				statement = pick([]string{"", "", "", "", "undone:"}) + pick(statements)
			}

			if moves := p.compare(t); moves < len(p.turns)/10 {
				t.Errorf("only %d engines have moved in %d turns", moves, len(p.turns))
			}
		})
	}
}
