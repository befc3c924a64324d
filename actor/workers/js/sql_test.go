package js_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor/sqlite"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// scripted is a class whose method run takes the body of an async function.
const scripted = `import { DurableObject } from "cloudflare:workers"
	export class Test extends DurableObject {
		get settings() { return { closed: true, name: "n", self: this, f(x) { return this.name + x } } }
		echo(x) { return x }
		run(code) {
			const s = this.ctx.storage, sql = (q) => s.sql.exec(q).raw().toArray().join()
			const fails = (f) => { try { f() } catch (e) { return e.message } }
			const defer = () => sql("PRAGMA defer_foreign_keys = ON")
			const add = (table, n) => sql("INSERT INTO " + table + " VALUES (" + n + ")")
			const stub = this.env.Test.getByName("other")
			return eval("(async () => {" + code + "})()")
		}
	}`

// runScripts runs each script as an event of one object. Its answer must contain the second text.
func runScripts(t *testing.T, w *jstest.World, scripts [][2]string) {
	t.Helper()
	for _, s := range scripts {
		if got := w.Call("Test/a", "run", s[0]); !strings.Contains(got, s[1]) {
			t.Errorf("%s\ngot %s, want %s", s[0], got, s[1])
		}
	}
}

func TestDeferredKeysAreCheckedWhereWorkerdCommits(t *testing.T) {
	runScripts(t, jstest.New(t, scripted), [][2]string{
		{`sql("CREATE TABLE a (id INTEGER PRIMARY KEY); CREATE TABLE b (a REFERENCES a);" +
			"CREATE TABLE c (a REFERENCES a DEFERRABLE INITIALLY DEFERRED)")
			defer(); add("b", 1); add("a", 1); return sql("PRAGMA defer_foreign_keys")`, `"1"`},
		{`return fails(() => add("b", 2))`, `"FOREIGN KEY constraint failed`},
		{`add("c", 2); add("a", 2); return sql("SELECT * FROM c")`, `"2"`},
		{`s.kv.put("k", 1); add("a", 9); defer(); add("b", 3)`, "constraints were violated"},
		{`defer(); add("b", 3); fails(() => add("a", 1))
			fails(() => s.transactionSync(() => { add("a", 9); throw Error() })); add("a", 3)`, "null"},
		{`fails(() => s.transactionSync(() => { add("a", 9); defer(); add("b", 8); throw Error() }))`,
			"null"},
		{`await s.transaction(async () => { defer(); add("b", 4); await scheduler.wait(0)
			add("a", 4) })`, "null"},
		{`return s.transaction(async () => { s.kv.put("k", 1); add("c", 9) }).catch((e) => e.message)`,
			`"FOREIGN KEY constraint failed`},
		{`defer(); add("a", 9); fails(() => sql("INSERT OR ROLLBACK INTO a VALUES (1)"))`, "was reset"},
		{`return [sql("SELECT * FROM a"), sql("SELECT * FROM b"), s.kv.get("k")]`,
			`["1,2,3,4","1,3,4",null]`},
		{`defer(); add("b", 9); await s.deleteAll(); return sql("SELECT name FROM sqlite_schema")`, `""`},
	})
}

// SQLite undoes such a statement only if it ends the transaction, which deferred keys keep open.
func TestFailedStatementLeavesNoRowsWhileKeysAreDeferred(t *testing.T) {
	runScripts(t, jstest.New(t, scripted), [][2]string{
		{`sql("CREATE TABLE a (id INTEGER PRIMARY KEY); CREATE TABLE b (a REFERENCES a);" +
			"CREATE TABLE strict (n INT) STRICT")`, "null"},
		{`defer(); add("b", 1); const failure = fails(() => add("strict", "1), ('x'")); add("a", 1)
			return failure`, "cannot store TEXT value"},
		{`return sql("SELECT count(*), (SELECT count(*) FROM strict) FROM b")`, `"1,0"`},
	})
}

func TestPragmasOutliveTheConnectionButNotTheInstance(t *testing.T) {
	sqlite.SetMaxMemory(1) // closes every database that may be closed
	defer sqlite.SetMaxMemory(0)
	w := jstest.New(t, scripted)
	const read = `return sql("SELECT 'a' LIKE 'A'") + sql("PRAGMA recursive_triggers")`
	runScripts(t, w, [][2]string{
		{`sql("PRAGMA case_sensitive_like = ON; PRAGMA recursive_triggers = 'yes'")`, "null"},
		{read, `"01"`},
		{`sql("PRAGMA recursive_triggers = perhaps")`, "not authorized"},
		{`defer(); sql("CREATE TABLE t AS SELECT 7")`, "null"},
		{`return sql("SELECT * FROM t")`, `"7"`},
	})
	next := jstest.NewProgram(scripted)
	next.Version = "2"
	w.Source.Program.Store(next)
	runScripts(t, w, [][2]string{{read, `"10"`}})
}

func TestStatementMayChangeMoreThanABatch(t *testing.T) {
	slowtest.Only(t)
	const size = `sql("SELECT count(*), sum(n), page_count > 2000 FROM t, pragma_page_count")`
	runScripts(t, jstest.New(t, scripted), [][2]string{
		{`sql("CREATE TABLE t AS SELECT 0 n, randomblob(1e5) b FROM generate_series(1, 100)")
			s.kv.put("k", 1); s.transactionSync(() => sql("CREATE INDEX by_b ON t (b)"))
			return ` + size, `"100,0,1"`},
		{`fails(() => s.transactionSync(() => { sql("UPDATE t SET n = 1, b = randomblob(1e5)")
			throw Error() })); return ` + size, `"100,0,1"`},
		{`return s.sql.exec("UPDATE t SET n = ?, b = randomblob(1e5)", 2).rowsWritten`, "100"},
		{`sql("DELETE FROM t LIMIT 99; VACUUM"); return ` + size, `"1,2,0"`},
	})
}

func TestRollbackClauseDiscardsTheWritesOfItsCallback(t *testing.T) {
	const stored = `return [sql("SELECT * FROM t"), s.kv.get("k")]`
	runScripts(t, jstest.New(t, scripted), [][2]string{
		{`sql("CREATE TABLE t (a UNIQUE)"); add("t", 1)`, "null"},
		{`add("t", 2); fails(() => sql("INSERT OR ROLLBACK INTO t VALUES (1)"))`, "was reset"},
		{`sql("CREATE TRIGGER g BEFORE INSERT ON t WHEN new.a < 0 " +
			"BEGIN SELECT RAISE(ROLLBACK, 'negative'); END")`, "null"},
		{`s.kv.put("k", 1); fails(() => add("t", -1))`, "was reset"},
		{stored, `["1",null]`},

		// These have nothing else to discard, or do not ask for it.
		{`return fails(() => add("t", -1))`, `"negative`},
		{`return fails(() => s.transactionSync(() => { add("t", 2); add("t", -1) }))`, `"negative`},
		{`s.kv.put("k", 1); fails(() => add("t", 1))
			fails(() => sql("INSERT OR FAIL INTO t VALUES (3), (1), (4)"))
			return sql("SELECT changes()")`, `"1"`},
		{stored, `["1,3",1]`},
	})
}

func TestRowsWrittenIsZeroOnlyWithoutAChange(t *testing.T) {
	const written = `return [%q, %[1]q].map((q) => s.sql.exec(q).rowsWritten)`
	runScripts(t, jstest.New(t, scripted), [][2]string{
		{fmt.Sprintf(written, "CREATE TABLE IF NOT EXISTS t (a UNIQUE)"), "[1,0]"},
		{`sql("CREATE VIEW v AS SELECT * FROM t; CREATE TRIGGER g INSTEAD OF INSERT ON v " +
			"BEGIN INSERT OR IGNORE INTO t VALUES (new.a); END")`, "null"},
		{fmt.Sprintf(written, "INSERT INTO v VALUES (1), (2)"), "[2,0]"},
		{fmt.Sprintf(written, "DELETE FROM t"), "[2,0]"},
	})
}
