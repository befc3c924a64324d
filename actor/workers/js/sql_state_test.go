package js_test

import (
	"testing"

	"github.com/ringfence/ringfence/actor/sqlite"
	"github.com/ringfence/ringfence/actor/workers/jstest"
)

// The answers in this file are workerd's, except where a test says otherwise.

const (
	family = `sql("CREATE TABLE p (id INTEGER PRIMARY KEY); " +
		"CREATE TABLE c (p REFERENCES p ON DELETE CASCADE); " +
		"INSERT INTO p VALUES (1), (2); INSERT INTO c VALUES (1), (1), (2)");`
	keysOff  = `sql("PRAGMA foreign_keys = OFF");`
	keysOn   = `sql("PRAGMA foreign_keys = ON");`
	readKeys = `return sql("PRAGMA foreign_keys")`
	children = `return sql("SELECT count(*) FROM c")`
	counters = `return sql("SELECT last_insert_rowid(), changes(), total_changes()")`
)

// closeDatabases has the pool close each database after each statement.
func closeDatabases(t *testing.T) {
	sqlite.SetMaxMemory(1)
	t.Cleanup(func() { sqlite.SetMaxMemory(0) })
}

func TestConnectionStateLastsAsLongAsTheInstance(t *testing.T) {
	closeDatabases(t)
	const (
		set   = keysOff + `sql("PRAGMA recursive_triggers = ON");`
		state = `return sql("SELECT *, last_insert_rowid(), changes(), total_changes() " +
			"FROM pragma_foreign_keys, pragma_recursive_triggers")`
		fresh = `"1,0,0,0,0"`
	)

	w := jstest.New(t, scripted)
	runScripts(t, w, [][2]string{
		{set + family, "null"},
		{`sql("REPLACE INTO p VALUES (1)");` + children, `"3"`},
		{state, `"0,1,1,1,6"`},
		{`await s.deleteAll();` + state, fresh},
		{set + family + state, `"0,1,3,3,5"`},
		{`this.ctx.abort("enough")`, "enough"},
		{state, fresh},
		{set + `add("p", 7)`, "null"},
	})
	if got := w.Call("Test/b", "run", state); got != fresh {
		t.Errorf("another object has %s, want %s", got, fresh)
	}

	next := jstest.NewProgram(scripted)
	next.Version = "2"
	w.Source.Program.Store(next)
	runScripts(t, w, [][2]string{{state, fresh}})
}

func TestCountersAreThoseOfOneConnection(t *testing.T) {
	closeDatabases(t)
	runScripts(t, jstest.New(t, scripted), [][2]string{
		{family, "null"},
		{counters, `"3,3,5"`},
		{`sql("DELETE FROM p WHERE id = 1");` + counters, `"3,1,8"`},
		{`fails(() => sql("INSERT INTO p VALUES (7), (2)"));` + counters, `"7,0,8"`},
		{`fails(() => sql("INSERT OR FAIL INTO p VALUES (8), (2)"));` + counters, `"8,1,9"`},
		{`fails(() => s.transactionSync(() => { add("p", "20), (21"); throw Error() }))`, "null"},
		{counters, `"21,2,11"`},
		{`add("p", 0);` + counters, `"0,1,12"`},
		{`sql("CREATE TABLE n (n); CREATE TRIGGER g AFTER INSERT ON p BEGIN " +
			"DELETE FROM c WHERE 0; INSERT INTO n VALUES (changes()); END")
			add("p", 40); return sql("SELECT * FROM n")`, `"0"`},
		{counters, `"40,1,14"`},
	})
}

func TestForeignKeysPragmaIsIgnoredAfterAWrite(t *testing.T) {
	w := jstest.New(t, scripted)
	runScripts(t, w, [][2]string{{family, "null"}})
	for code, want := range map[string]string{
		`sql("SELECT * FROM p"); s.kv.get("k");` + keysOff:             `"0"`,
		`add("c", 1); await s.sync();` + keysOff:                       `"0"`,
		`await s.transaction(async () => add("c", 1));` + keysOff:      `"0"`,
		`add("c", 1); await new Response("a").text();` + keysOff:       `"0"`,
		`await new Response("a").text(); s.kv.put("k", 1);` + keysOff:  `"1"`,
		keysOff + `add("c", 1);` + keysOn:                              `"0"`,
		`sql("DELETE FROM c WHERE 0; PRAGMA foreign_keys = OFF")`:      `"1"`,
		`await s.put("k", 1);` + keysOff:                               `"1"`,
		`s.kv.delete("k");` + keysOff:                                  `"1"`,
		`s.transactionSync(() => {` + keysOff + `})`:                   `"1"`,
		`await s.transaction(async () => {` + keysOff + `})`:           `"1"`,
		`add("c", 1);` + keysOff + `sql("DROP TABLE IF EXISTS other")`: `"1"`,
	} {
		runScripts(t, w, [][2]string{{code + ";" + readKeys, want}, {readKeys, want}, {keysOn, "null"}})
	}
}

// In workerd, the first rebuild deletes the children, and the second leaves the keys off.
func TestRebuildingATableKeepsItsChildrenAndTheKeys(t *testing.T) {
	const rebuild = `sql("CREATE TABLE new (id INTEGER PRIMARY KEY); " +
		"INSERT INTO new SELECT * FROM p; DROP TABLE p; ALTER TABLE new RENAME TO p");`
	runScripts(t, jstest.New(t, scripted), [][2]string{
		{family, "null"},
		{`s.transactionSync(() => {` + keysOff + rebuild + keysOn + `});` + children, `"3"`},
		{keysOff + rebuild + keysOn + children, `"3"`},
		{`sql("DELETE FROM p WHERE id = 2");` + children, `"2"`},
		{`sql("DROP TABLE p");` + children, `"0"`},
	})
}

func TestDeferringKeysHoldsForTheNextTransaction(t *testing.T) {
	closeDatabases(t)
	const late = `return fails(() => { add("c", ++this.n); add("p", this.n) }) ?? "deferred"`
	runScripts(t, jstest.New(t, scripted), [][2]string{
		{`this.n = 2;` + family + `defer()`, "null"},
		{late, "FOREIGN KEY"},
		{`defer()`, "null"},
		{late, "deferred"},
		{late, "FOREIGN KEY"},
		{`defer(); await scheduler.wait(0);` + late, "deferred"},
		{`defer(); return s.transaction(async () => {` + late + `})`, "deferred"},
		{`defer(); sql("PRAGMA defer_foreign_keys = OFF")`, "null"},
		{late, "FOREIGN KEY"},
	})
}

func TestParametersBindInOrderOfFirstAppearance(t *testing.T) {
	const query = `const q = (...a) => s.sql.exec(...a).raw().toArray().join(); return `
	runScripts(t, jstest.New(t, scripted), [][2]string{
		{query + `q("SELECT $2, $1, $2", 1, 2)`, `"1,2,1"`},
		{query + `q("SELECT 0; SELECT :2, @1, ?", 1, 2, 3)`, `"1,2,3"`},
		{query + `q("SELECT ?2, ?1", 1, 2)`, `"2,1"`},
		{query + `q("SELECT :b, @a, $c, :b", 1, 2, 3)`, `"1,2,3,1"`},
		{query + `q("SELECT ?3, ?, $1", 1, 2, 3, 4, 5)`, `"3,4,5"`},
		{query + `q("SELECT $2", 1, 2)`, "Wrong number"},
		{family + query + `q("DELETE FROM c WHERE p > $2 RETURNING p LIMIT $1", 0, 2)`, `"1,1"`},
	})
}

func TestIteratorsContinueAfterABreak(t *testing.T) {
	const cursor = `s.sql.exec("VALUES (1), (2), (3)")`
	var scripts [][2]string
	for _, iterable := range []string{cursor, cursor + ".raw()", `new WebSocketPair()`,
		`new Intl.Segmenter().segment("abc")`, `new Headers({ a: 1, b: 2 })`,
		`new URLSearchParams("a&b")`} {
		scripts = append(scripts, [2]string{`const all = [...` + iterable + `].length
			const i = ` + iterable + `[Symbol.iterator](), [first] = i
			return all - i.take(1).toArray().length - i.toArray().length === 1`, "true"})
	}
	runScripts(t, jstest.New(t, scripted), scripts)
}
