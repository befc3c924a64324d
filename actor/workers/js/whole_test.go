package js_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor/sqlite/resources"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// nightly runs a body as its alarm. The first attempt is reset at its end, as by a crash.
const nightly = `import { DurableObject } from "cloudflare:workers"
const AsyncFunction = (async () => {}).constructor
export class Pad extends DurableObject {
  run(body) {
    const { ctx } = this, { storage } = ctx
    return new AsyncFunction("ctx", "storage", "sql", body)(ctx, storage,
      (query) => [...storage.sql.exec(query).raw()].join())
  }
  async plan(body) {
    await this.ctx.storage.put("job", body)
    await this.ctx.storage.setAlarm(Date.now() + 1)
  }
  alarm({ isRetry }) {
    return this.run(this.ctx.storage.kv.get("job") + (isRetry ? "" : "; ctx.abort('crash')"))
  }
}`

func withNightly(t *testing.T, test func(pad)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) { test(pad{jstest.New(t, nightly), t}) })
}

// runNightly runs body as an alarm, until its retry has ended.
func (p pad) runNightly(body string) {
	p.t.Helper()
	if got := p.Call("Pad/a", "plan", body); got != "null" {
		p.t.Fatal(got)
	}

	time.Sleep(time.Minute)
	p.want(`return storage.getAlarm()`, "null")
}

func TestStatementsOfAnAlarmCommitTogether(t *testing.T) {
	withNightly(t, func(p pad) {
		p.want(`sql("CREATE TABLE t AS SELECT 1 n, zeroblob(1e5) b FROM generate_series(1, 45)")
			await storage.sync(); sql("CREATE TABLE u AS SELECT * FROM t")`, "null")

		p.runNightly(`sql("UPDATE t SET n = n - 1, b = randomblob(1e5)")
			sql("UPDATE u SET n = n + 1, b = randomblob(1e5)")`)
		p.want(`return sql("SELECT max(t.n), max(u.n) FROM t, u")`, `"0,2"`)
	})
}

func TestAwaitedWritesOfAnAlarmCommitTogether(t *testing.T) {
	withNightly(t, func(p pad) {
		p.runNightly(`const pad = new Uint8Array(2e6)
			for (const key of "abcdef") await storage.put(key, [(await storage.get(key) ?? [0])[0] + 1, pad])`)
		p.want(`return [..."abcdef"].map((key) => storage.kv.get(key)[0])`, "[1,1,1,1,1,1]")
	})
}

func TestDeleteAllAndALargeChangeCommitTogether(t *testing.T) {
	withNightly(t, func(p pad) {
		const replace = `storage.deleteAll(); storage.kv.put("new", 1)
			sql("CREATE TABLE u AS SELECT randomblob(1e5) FROM generate_series(1, 100)")`
		const look = `return [...storage.kv.list()].join() + " " + sql("SELECT name FROM sqlite_schema")`
		p.want(`storage.kv.put("old", 1); sql("CREATE TABLE t (n)")`, "null")

		p.want(replace+`; ctx.abort("crash")`, "error crash")
		p.want(look, `"old,1 t"`)
		p.want(replace, "null")
		p.Move()
		p.want(look, `"new,1 u"`)
	})
}

func TestAwaitedDeleteAllCommitsWithTheRebuild(t *testing.T) {
	withNightly(t, func(p pad) {
		const look = `return [...storage.kv.list()].join()`
		p.want(`storage.kv.put("old", 1)`, "null")

		// A violated foreign key resets the object at the end of the step.
		p.Call("Pad/a", "run", `await storage.deleteAll(); await storage.put("new", 1)
			sql("CREATE TABLE a (n PRIMARY KEY)")
			sql("CREATE TABLE b (n REFERENCES a DEFERRABLE INITIALLY DEFERRED)")
			sql("INSERT INTO b VALUES (1)")`)
		p.want(look, `"old,1"`)

		p.want(`await storage.deleteAll(); storage.kv.put("new", 1); ctx.abort("end")`, "error end")
		p.want(look, `""`)
	})
}

func TestRetriesRepeatNothingWhileTheDiskIsFull(t *testing.T) {
	slowtest.Only(t)
	resources.SetTempRoom(func(uint64) bool { return false })
	defer resources.SetTempRoom(func(uint64) bool { return true })
	synctest.Test(t, func(t *testing.T) {
		p := pad{jstest.New(t, nightly), t}
		p.want(`sql("CREATE TABLE bank AS SELECT 0 fees")`, "null")
		p.Call("Pad/a", "plan", `sql("UPDATE bank SET fees = fees + 100")
			sql("CREATE TABLE t AS SELECT randomblob(1e6) FROM generate_series(1, 60)")`)
		time.Sleep(5 * time.Second)
		p.want(`return sql("SELECT fees FROM bank")`, `"0"`)
	})
}

func TestFiftyThousandInsertsInOneTransaction(t *testing.T) {
	slowtest.Only(t)
	withNightly(t, func(p pad) {
		const insert = `storage.transactionSync(() => {
			for (let i = 0; i < 5e4; i++) storage.sql.exec("INSERT INTO t VALUES (?, randomblob(1000))", i)
			if (storage.kv.delete("fail")) throw Error("rolled back")
		})`
		p.want(`sql("CREATE TABLE t (n INTEGER PRIMARY KEY, b)"); storage.kv.put("fail", 1)`, "null")
		p.want(insert, "error rolled back")
		p.want(`storage.kv.delete("fail");`+insert, "null")
		p.Move()
		p.want(`return sql("SELECT count(*), (SELECT * FROM pragma_integrity_check) FROM t")`,
			`"50000,ok"`)
	})
}

func TestDeferredKeysMayCoverALargeChange(t *testing.T) {
	slowtest.Only(t)
	withNightly(t, func(p pad) {
		p.want(`sql("CREATE TABLE p (n PRIMARY KEY); CREATE TABLE c (n REFERENCES p, b)")
			sql("PRAGMA defer_foreign_keys = ON")
			for (let i = 0; i < 45; i++) sql("INSERT INTO c VALUES (1, randomblob(1e6))")
			try { storage.transactionSync(() => { sql("UPDATE c SET b = 0"); throw 1 }) } catch {}
			sql("INSERT INTO p VALUES (1)")`, "null")
		p.Move()
		p.want(`return sql("SELECT sum(length(b)), (SELECT * FROM pragma_integrity_check) FROM c")`,
			`"45000000,ok"`)
	})
}
