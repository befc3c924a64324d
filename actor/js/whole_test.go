package js_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor/js/jstest"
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
