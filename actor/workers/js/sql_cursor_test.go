package js_test

import (
	"fmt"
	"testing"

	"github.com/ringfence/ringfence/actor/sqlite"
	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

func TestAResultMayBeLargerThanTheIsolate(t *testing.T) {
	slowtest.Only(t)
	megabytes := slowtest.Pick(80, 300)
	cfg := js.Config{Memory: slowtest.Pick(32, 128) << 20}
	const loop = `let n = 0; for (const { b } of s.sql.exec("SELECT b FROM t")) { n += b.byteLength; `
	all := fmt.Sprint(megabytes * 1e6)

	runScripts(t, jstest.NewWith(t, cfg, jstest.NewProgram(scripted)), [][2]string{
		{fmt.Sprintf(`sql("CREATE TABLE t (b); CREATE TABLE u (n)")
			for (let i = 0; i < %d; i++) { add("t", "zeroblob(1e6)"); await s.sync() }`, megabytes),
			"null"},
		{loop + `} return n`, all},
		{loop + `add("u", 1) } return n`, all},
		{`return fails(() => s.sql.exec("SELECT b FROM t").toArray())`, "do not fit"},
		{`return fails(() => s.sql.exec("SELECT value FROM generate_series(1, 1e9)").toArray())`,
			"do not fit"},
		{`return sql("SELECT count(*) FROM u")`, fmt.Sprint(megabytes)},
	})
}

func TestACursorKeepsTheRowsOfItsStart(t *testing.T) {
	slowtest.Only(t)
	sqlite.SetMaxMemory(1) // closes every database that may be closed
	defer sqlite.SetMaxMemory(0)
	const (
		fill = `sql("CREATE TABLE t AS SELECT value n, zeroblob(1e5) b FROM generate_series(1, 30)");`
		open = `this.c = s.sql.exec("SELECT * FROM t"); this.c.next();`
		rest = `return this.c.toArray().reduce((sum, row) => sum + row.n, 1)`
	)

	w := jstest.New(t, scripted)
	runScripts(t, w, [][2]string{{fill + open, "null"}})
	w.Call("Test/b", "run", `sql("CREATE TABLE other (n)")`)
	runScripts(t, w, [][2]string{
		{rest, "465"},
		{open + `sql("UPDATE t SET n = 0");` + rest, "465"},
		{`fails(() => s.transactionSync(() => { sql("UPDATE t SET n = 1");` + open +
			`throw Error() }));` + rest, "30"},
		{`defer(); sql("UPDATE t SET n = n + 2");` + open, "null"},
		{rest, "59"},
		{open + `await s.deleteAll();` + rest, "59"},
		{`const row = "SELECT 1, 1.5, 'a', x'', NULL, zeroblob(1e5) FROM generate_series(1, 30)"
			const c = s.sql.exec(row); sql("SELECT 1")
			return c.raw().toArray()[15].map((v) => v?.byteLength ?? v)`, `[1,1.5,"a",0,null,100000]`},
	})
}

func TestACursorIsNotStoredAsAnEmptyObject(t *testing.T) {
	runScripts(t, jstest.New(t, scripted), [][2]string{
		{`return fails(() => s.kv.put("k", s.sql.exec("SELECT 1")))`, "Could not serialize"},
		{`return fails(() => s.kv.put("k", s.sql.exec("SELECT 1").raw()))`, "Could not serialize"},
		{`s.kv.put("k", s.sql.exec("SELECT 1 a").toArray()); return s.kv.get("k")`, `[{"a":1}]`},
	})
}

func TestRowsAreNamedHoweverTheyAreRead(t *testing.T) {
	const (
		five = `const c = s.sql.exec("SELECT value n, 'v' || value t FROM generate_series(1, 5)");`
		// These rows take three batches.
		large = `const c = s.sql.exec("SELECT value n, zeroblob(1e5) FROM generate_series(1, 25)");`
		twice = ` FROM generate_series(1, 2)").toArray()`
	)
	runScripts(t, jstest.New(t, scripted), [][2]string{
		{five + `c.columnNames[0] = "x"; c.raw().next().value.length = 0
			return [c.next().value, c.rowsRead, c.raw().next().value, c.toArray(), c.toArray()]`,
			`[{"n":2,"t":"v2"},3,[3,"v3"],[{"n":4,"t":"v4"},{"n":5,"t":"v5"}],[]]`},
		{five + `c.toArray().push(1); return [c.next().done, c.rowsRead]`, `[true,5]`},
		{five + `c.raw().drop(3).next(); return c.one()`, `{"n":5,"t":"v5"}`},
		{five + `return [fails(() => c.one()), c.next().done]`, `multiple results.",true]`},
		{large + `const n = [c.next().value.n, c.raw().drop(11).next().value[0], c.next().value.n]
			return [n, c.toArray().map((row) => row.n).join(""), c.rowsRead]`,
			`[[1,13,14],"1516171819202122232425",25]`},
		{large + `return c.toArray().map((row) => row.n).join("")`, `"123456789101112131415161718`},

		{`return s.sql.exec("SELECT 1 a, 2 b, value a` + twice + `.map(Object.entries)`,
			`[[["a",1],["b",2]],[["a",2],["b",2]]]`},
		{`return s.sql.exec("SELECT 1 b, value '0'` + twice + `.map(Object.entries)`,
			`[[["0",1],["b",1]],[["0",2],["b",1]]]`},
		{`return s.sql.exec("SELECT nullif(value, 2) __proto__, 1 a` + twice +
			`.map((row) => [Object.keys(row), row instanceof Object])`,
			`[[["a"],true],[["a"],false]]`},
		{`const rows = s.sql.exec("SELECT 1 a, 2 b` + twice + `
			delete rows[0].a; rows[0].c = 3; return rows.map(Object.keys)`, `[["b","c"],["a","b"]]`},

		{`const c = s.sql.exec("CREATE TABLE t (a)"); c.columnNames.push(1); c.close()
			const d = s.sql.exec("INSERT INTO t VALUES (?), (?)", NaN, 1)
			return [d.columnNames, d.toArray(), d.rowsRead, d.rowsWritten, sql("SELECT a FROM t")]`,
			`[[],[],0,2,",1"]`},
	})
}
