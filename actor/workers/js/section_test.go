package js_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/jstest"
)

func TestCodeThatAwaitedASectionContinuesFirst(t *testing.T) {
	withPad(t, func(p pad) {
		for _, section := range []string{
			`await storage.transaction((txn) => txn.put("line", n))`,
			`await storage.transaction(() => { throw 1 }).catch(() => {})`,
			`await ctx.blockConcurrencyWhile(() => scheduler.wait(1))`,
			`for (const i of [1, 2]) await storage.transaction(() => storage.transaction(() => {}))`,
		} {
			for _, begin := range []string{`scheduler.wait(5)`, `env.Pad.getByName("b").version()`} {
				p.want(`await storage.put("n", 0)
					await Promise.all(Array.from({ length: 20 }, async () => {
						await `+begin+`
						const n = await storage.get("n")
						`+section+`
						await storage.put("n", n + 1)
					}))
					return storage.get("n")`, "20")
			}
		}
	})
}

func TestSectionsRunInTheOrderAskedFor(t *testing.T) {
	withPad(t, func(p pad) {
		p.want(`setTimeout(() => this.note("timer"))
			await Promise.all(["a", "b"].map(async (name) => {
				await ctx.blockConcurrencyWhile(async () => { await scheduler.wait(5); this.note(name + 1) })
				this.note(name + 2)
				await storage.transaction(() => this.note(name + 3))
			}))
			await scheduler.wait(1)
			return this.notes.join()`, `"a1,a2,b1,b2,a3,b3,timer"`)
	})
}

func TestATimerEndsALoopOfSyncs(t *testing.T) {
	withPad(t, func(p pad) {
		p.want(`let stop = false
			await ctx.blockConcurrencyWhile(() => { setTimeout(() => { stop = true }, 1) })
			await Promise.all([ctx.blockConcurrencyWhile(() => scheduler.wait(5)), (async () => {
				for (let i = 0; i < 100 && !stop; i++) await storage.sync()
				this.note(stop)
			})()])
			return this.notes`, "[true]")
	})
}

func TestALoopOfSyncsLetsOtherEventsIn(t *testing.T) {
	withPad(t, func(p pad) {
		p.want(`const other = env.Pad.getByName("b").run('return env.Pad.getByName("a").note(1)')
			for (let i = 0; i < 100_000 && this.notes.length === 0; i++) await storage.sync()
			return this.notes`, "[1]")
	})
}

func TestSyncWaitsForUnconfirmedWrites(t *testing.T) {
	withPad(t, func(p pad) {
		p.want(`return 1`, "1")
		p.Hold()
		call := p.start(`storage.put("k", 1, { allowUnconfirmed: true })
			await scheduler.wait(1); await storage.sync(); console.log("synced")`)
		time.Sleep(time.Second)
		early := strings.Contains(p.Log(), "synced")
		p.Release()
		if err := call.Wait(p.t.Context(), nil); early || err != nil {
			p.t.Errorf("too early: %v; %v", early, err)
		}
	})
}

// The answers are workerd's.
func TestARollbackTakesEffectAtOnce(t *testing.T) {
	const begin = `await storage.deleteAll(); storage.put("k", "old")
		const sql = (text) => storage.sql.exec(text).raw().toArray().flat()
		const write = (v) => { storage.kv.put(v, 1); sql("INSERT INTO t VALUES ('" + v + "')") }
		sql("CREATE TABLE t (c)")
		`
	const end = `; return [[...(await storage.list()).keys()].join(), sql("SELECT c FROM t").join()]`
	withPad(t, func(p pad) {
		p.want(begin+`return storage.transaction(async (txn) => {
			storage.kv.put("k", "new"); write("a"); txn.rollback(); txn.rollback()
			return [storage.kv.get("k"), sql("SELECT c FROM t")] })`, `["old",[]]`)
		p.want(begin+`await storage.transaction(async (txn) => {
			write("a"); txn.rollback(); write("b"); await scheduler.wait(1); write("c"); throw 1
		}).catch(() => {})`+end, `["b,c,k","b,c"]`)
		p.want(begin+`await storage.transaction(async () => {
			await storage.transaction((txn) => { write("a"); txn.rollback(); write("b") }); throw 1
		}).catch(() => {})`+end, `["k",""]`)
		p.want(`await storage.transaction((txn) => storage.transaction(() => txn.rollback()))`,
			"error while a nested transaction is still running")
		p.want(`(await storage.transaction((txn) => [txn]))[0].rollback()`, "error already committed")
	})
}

// Each section has 30 s, however many there are.
func TestTheFirstCallWaitsForAConstructorsChain(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := jstest.New(t, `import { DurableObject } from "cloudflare:workers"
			export class Slow extends DurableObject {
				constructor(ctx, env) {
					super(ctx, env)
					const load = (n) => ctx.blockConcurrencyWhile(() => scheduler.wait(20_000).then(() => n + 1))
					load(0).then(load).then(load).then(load).then((n) => { this.n = n })
				}
				read() { return this.n }
			}`)
		if got := w.Call("Slow/a", "read", nil); got != "4" {
			t.Errorf("got %s", got)
		}
	})
}

func TestAChainOfSectionsInTheBackgroundDelaysOnlyLaterEvents(t *testing.T) {
	withPad(t, func(p pad) {
		const chain = `setTimeout(() => this.note("timer"), 1500)
			ctx.waitUntil((async () => {
				for (let i = 0; i < 100; i++) {
					await (i % 2 ? storage.transaction(() => scheduler.wait(1000))
						: ctx.blockConcurrencyWhile(() => scheduler.wait(1000)))
				}
				this.note("chain")
			})())`
		waiting := p.start(`await scheduler.wait(500); this.note("other")`)
		began := time.Now()
		p.want(chain, "null")
		if took := time.Since(began); took > time.Second {
			p.t.Errorf("the reply has taken %v", took)
		}
		p.want(`return this.notes[0]`, `"chain"`)
		if err := waiting.Wait(p.t.Context(), nil); err != nil {
			p.t.Error(err)
		}
		p.want(`await scheduler.wait(1); return this.notes`, `["chain","other","timer"]`)
	})
}

func TestACallThatComesBackWaitsForASection(t *testing.T) {
	const callBack = `env.Pad.getByName("b").run(
		'await env.Pad.getByName("a").run("this.note(1); await scheduler.wait(5); this.note(2)")')`
	for name, c := range map[string]struct{ body, want string }{
		"before it begins": {`const back = ` + callBack + `
			await ctx.blockConcurrencyWhile(() => scheduler.wait(50).then(() => this.note(0)))`, "[0,1,2]"},
		"before it continues": {`const back = ` + callBack + `; await scheduler.wait(1)
			await ctx.blockConcurrencyWhile(() => scheduler.wait(50).then(() => this.note(0)))`, "[1,0,2]"},
		"of a transaction": {`let back; await storage.transaction(async () => {
			back = ` + callBack + `; await scheduler.wait(50); this.note(0) })`, "[0,1,2]"},
		"but not without one": {`const back = ` + callBack + `; await back; this.note(0)`, "[1,2,0]"},
	} {
		t.Run(name, func(t *testing.T) {
			withPad(t, func(p pad) { p.want(c.body+`; await back; return this.notes`, c.want) })
		})
	}
}

func TestACallThatComesBackKeepsTheOrderOfItsStub(t *testing.T) {
	withPad(t, func(p pad) {
		p.Call("Pad/b", "run", `this.a = env.Pad.getByName("a"); setTimeout(() => this.a.note(1), 10)`)
		p.want(`await ctx.blockConcurrencyWhile(async () => {
				await scheduler.wait(20)
				await env.Pad.getByName("b").run("ctx.waitUntil(this.a.note(2))")
				await scheduler.wait(20)
			})
			await scheduler.wait(20)
			return this.notes`, "[1,2]")
	})
}

func TestTimersKeepTheirOrderAcrossEvents(t *testing.T) {
	withPad(t, func(p pad) {
		p.want(`const stub = env.Pad.getByName("b"), all = Array.from({ length: 50 }, (_, i) => i)
			await Promise.all([...all.map((i) => stub.run(
				"await Promise.all([0, 50].map((n) => scheduler.wait(10 + n).then(() => this.note(n + " + i + "))))")),
				stub.run("await ctx.blockConcurrencyWhile(() => scheduler.wait(100))")])
			return (await stub.run("return this.notes")).every((n, i) => n === i)`, "true")
	})
}

const (
	tellPeer  = `env.Pad.getByName("b").add(1)`
	countTold = `return env.Pad.getByName("b").add(0)`
)

func TestATransactionCanCallOut(t *testing.T) {
	withPad(t, func(p pad) {
		for i, c := range []struct{ body, stored string }{
			{`ctx.waitUntil(` + tellPeer + `)`, "true"},
			{`await ` + tellPeer, "true"},
			{`await storage.transaction(() => ` + tellPeer + `)`, "true"},
			{`await storage.sync(); await ` + tellPeer, "true"},
			{`let told; ` + tellPeer + `.then(() => { told = true })
				while (!told) await scheduler.wait(1)`, "true"},
			{`ctx.waitUntil(` + tellPeer + `); txn.rollback()`, "false"},
			{`await ` + tellPeer + `; txn.rollback()`, "false"},
		} {
			p.want(`await storage.put("k", false)
				await storage.transaction(async (txn) => { await txn.put("k", true); `+c.body+` })`, "null")
			synctest.Wait()
			p.want(countTold, fmt.Sprint(i+1))
			p.Move()
			p.want(`return storage.get("k")`, c.stored)
		}
	})
}

// A call with a key has not submitted its earlier writes when its transaction begins.
func TestACallInATransactionPassesTheOutputGate(t *testing.T) {
	const tell = `env.Pad.getByName("b").run("console.log('told')")`
	for name, body := range map[string]string{
		"awaited": `storage.put("k", "before"); await storage.transaction(() => ` + tell + `)`,
		"after the commit": `await storage.transaction(() => {
			storage.put("k", "within"); ctx.waitUntil(` + tell + `) })`,
	} {
		for _, opts := range [][]actor.CallOption{nil, {actor.Idempotent("key")}} {
			t.Run(name, func(t *testing.T) {
				withPad(t, func(p pad) {
					p.want(countTold, "0")
					p.Hold()
					call := p.Ref("Pad/a").Start(p.t.Context(), "run", body, opts...)
					synctest.Wait()
					if strings.Contains(p.Log(), "told") {
						p.t.Error("the call has left before the write is durable")
					}

					p.Release()
					err := call.Wait(p.t.Context(), nil)
					synctest.Wait()
					if err != nil || strings.Count(p.Log(), "told") != 1 {
						p.t.Errorf("the call has not arrived once: %v", err)
					}
				})
			})
		}
	}
}

func TestAResetInATransactionThatHasCalledOutKeepsOnlyTheEarlierWrites(t *testing.T) {
	withPad(t, func(p pad) {
		const body = `storage.put({ a: "before", b: "before" })
			storage.sql.exec("CREATE TABLE t AS SELECT 'before' AS c")
			await storage.transaction(async () => {
				storage.put("a", "within")
				storage.sql.exec("UPDATE t SET c = 'within'")
				await storage.transaction(async () => {
					storage.put({ a: "inner", b: "inner", c: "inner" })
					await ` + tellPeer + `
					await ` + tellPeer + `
					ctx.abort("end")
				})
			})`
		for range 2 { // the repeat must not run
			if p.Ref("Pad/a").Call(p.t.Context(), "run", body, nil, actor.Idempotent("key")) == nil {
				p.t.Error("the call has not failed")
			}
		}
		p.want(countTold, "2")
		p.want(`return [...(await storage.list()).values(), storage.sql.exec("SELECT c FROM t").one().c]`,
			`["before","before","before"]`)
	})
}

func TestAResetDropsTheCallsThatATransactionHolds(t *testing.T) {
	withPad(t, func(p pad) {
		p.want(`await storage.transaction(async () => {
			`+tellPeer+`; await ctx.blockConcurrencyWhile(() => ctx.abort("end")) })`, "error end")
		time.Sleep(time.Second)
		p.want(countTold, "0")
		if held := p.Runtime.Memory().Bytes["calls"]; held != 0 {
			p.t.Errorf("%d bytes stay charged", held)
		}
	})
}
