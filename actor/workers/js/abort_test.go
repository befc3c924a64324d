package js_test

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
)

const listKeys = `return [...(await storage.list()).keys()]`

func TestAResetDiscardsOnlyTheWritesOfItsCallback(t *testing.T) {
	const keep, end = `storage.put("kept", 1)`, `storage.put("lost", 1); ctx.abort("end")`
	for name, body := range map[string]string{
		"timers of an event": `setTimeout(() => ` + keep + `, 5); setTimeout(() => { ` + end + ` }, 5)
			await scheduler.wait(50)`,
		"timers of a task":    `setTimeout(() => ` + keep + `, 5); setTimeout(() => { ` + end + ` }, 5)`,
		"after a transaction": `await storage.transaction(() => ` + keep + `); ` + end,
		"in a transaction":    keep + `; await storage.transaction(() => { ` + end + ` })`,
		"late in a transaction": keep + `; await storage.transaction(async () => {
			storage.put("half", 1); await scheduler.wait(5); ` + end + ` })`,
		"after a section": `await ctx.blockConcurrencyWhile(() => ` + keep + `); ` + end,
		"a throw in a section": keep + `
			await ctx.blockConcurrencyWhile(() => { storage.put("lost", 1); throw new Error("end") })`,
		"the memory limit": `await storage.transaction(() => ` + keep + `); storage.put("lost", 1)
			for (const all = []; ; ) all.push(new Uint8Array(1 << 24))`,
		"a violated key": `await storage.transaction(() => ` + keep + `); storage.put("lost", 1)
			storage.sql.exec("CREATE TABLE t (a PRIMARY KEY, b REFERENCES t DEFERRABLE INITIALLY DEFERRED)")
			storage.sql.exec("INSERT INTO t VALUES (1, 2)")`,
	} {
		t.Run(name, func(t *testing.T) {
			withPad(t, func(p pad) {
				p.Call("Pad/a", "run", "this.note(1);"+body)
				time.Sleep(time.Second)
				p.want(`return this.notes`, `[]`)
				p.want(listKeys, `["kept"]`)
			})
		})
	}
}

func TestAnAbortKeepsTheStatementsAndTheAlarmOfEarlierCallbacks(t *testing.T) {
	withPad(t, func(p pad) {
		p.want(`storage.sql.exec("CREATE TABLE t AS SELECT 1 AS n"); storage.setAlarm(4e12)
			await ctx.blockConcurrencyWhile(() => {})
			storage.sql.exec("UPDATE t SET n = 2"); storage.deleteAlarm(); ctx.abort("end")`, "error end")
		p.want(`return [storage.sql.exec("SELECT n FROM t").one().n, await storage.getAlarm() === 4e12]`,
			`[1,true]`)
	})
}

func TestAResetByTheCodeKeepsAnAwaitedDeleteAll(t *testing.T) {
	const fill = `storage.put("k", 1); storage.sql.exec("CREATE TABLE t (n)"); storage.setAlarm(4e12)`
	withPad(t, func(p pad) {
		for _, body := range []string{
			`await storage.deleteAll(); storage.put("lost", 1); ctx.abort("end")`,
			`await ctx.blockConcurrencyWhile(async () => { await storage.deleteAll(); throw new Error("end") })`,
			`await storage.deleteAll(); storage.transactionSync(() => ctx.abort("end"))`,
			`await Promise.all([storage.deleteAll(), storage.deleteAll()]); ctx.abort("end")`,
		} {
			p.want(fill, `null`)
			p.want(body, "error end")
			p.want(listKeys, `[]`)
			p.want(`return storage.getAlarm()`, `null`)
			p.want(`storage.sql.exec("SELECT * FROM t")`, "error no such table")
		}
		p.want(fill, `null`)
		p.want(`storage.deleteAll(); ctx.abort("end")`, "error end")
		p.want(listKeys, `["k"]`)
	})
}

func TestAnAlarmThatDestroysItsObjectIsNotRetried(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := jstest.New(t, `import { DurableObject } from "cloudflare:workers"
			let runs = 0
			export class Agent extends DurableObject {
				constructor(ctx, env) { super(ctx, env); ctx.storage.kv.put("made", 1) }
				start() { this.ctx.storage.put("k", 1); this.ctx.storage.setAlarm(Date.now() + 10) }
				async alarm() { runs++; await this.ctx.storage.deleteAll(); this.ctx.abort("end") }
				async read() { return [runs, await this.ctx.storage.get("k"), await this.ctx.storage.getAlarm()] }
			}`)
		w.Call("Agent/b", "read", nil) // keeps the isolate
		w.Call("Agent/a", "start", nil)
		w.Advance(20 * time.Second)
		if got := w.Call("Agent/a", "read", nil); got != `[1,null,null]` {
			t.Errorf("runs, data and alarm: %s", got)
		}
	})
}

func TestAnAbortSendsOnlyTheRequestsOfEarlierCallbacks(t *testing.T) {
	withSite(t, func(s site) {
		o := s.origin()
		s.get(runs(feeds(`ctx.storage.put("k", 1); fetch("http://a.test/sent")
			await ctx.blockConcurrencyWhile(() => {})
			fetch("http://a.test/lost"); fetch("http://a.test/silent"); ctx.abort()`)))
		s.get(runs(feeds(`setTimeout(() => fetch("http://a.test/silent"), 5); setTimeout(() => ctx.abort(), 5)`)))
		time.Sleep(5 * time.Second)
		if seen, busy := o.state(); !slices.Equal(seen, []string{"/sent", "/silent"}) || busy != 0 {
			t.Errorf("the server has seen %v, and still serves %d", seen, busy)
		}
	})
}

// Otherwise a failover between two batches would leave half of a call that cannot be repeated.
func TestACallWithAKeyStaysOneBatchUntilItWaits(t *testing.T) {
	withPad(t, func(p pad) {
		const body = `await storage.transaction(() => storage.put("k", 1)); ctx.abort("end")`
		for _, c := range []struct{ key, body, want string }{
			{"a", body, `[]`},
			{"b", `await scheduler.wait(1);` + body, `["k"]`},
			{"c", `await storage.deleteAll(); ctx.abort("end")`, `[]`},
		} {
			if p.Ref("Pad/a").Call(p.t.Context(), "run", c.body, nil, actor.Idempotent(c.key)) == nil {
				t.Errorf("%s has not failed", c.body)
			}
			p.want(listKeys, c.want)
		}
	})
}

func TestNoCodeRunsAfterAnAbort(t *testing.T) {
	withNeighbours(t, func(p pad, _ func(key, body, want string)) {
		p.Call("Pad/b", "run", `globalThis.ran = []`)
		bodies := []string{`ctx.abort("end"); ran.push("after")`}
		if !js.OnV8 { // it cannot stop a script, so there the exception can be caught
			bodies = append(bodies,
				`try { ctx.abort("end") } catch { ran.push("catch") } finally { ran.push("finally") }`,
				`storage.put("k", 1).then(() => ran.push("job")); ctx.abort("end")`,
				`try { await (async () => ctx.abort("end"))() } catch { ran.push("caller") }`,
				`try { storage.transactionSync(() => ctx.abort("end")) } finally { ran.push("sync") }`,
				`await new Promise(() => setTimeout(() => { try { ctx.abort("end") } finally { ran.push("timer") } }))`)
		}
		for _, body := range bodies {
			p.want(body, "error end")
		}
		p.want(`try { await Promise.reject() } catch { ran.push("healthy") } return ran`, `["healthy"]`)
		if strings.Contains(p.Log(), "Uncaught") {
			p.t.Error("an abort is logged as an exception")
		}
	})
}
