package js_test

import (
	"testing"
	"testing/synctest"

	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/actor/workers/program"
)

// onBothEngines runs a test on a scratchpad with one isolate, and with more code at its top level.
func onBothEngines(t *testing.T, top string, test func(pad)) {
	for _, engine := range []program.Engine{program.QuickJS, program.V8} {
		t.Run(string(engine), func(t *testing.T) {
			code := newV8Program(t, scratchpad+"\n"+top)
			code.Engine = engine
			synctest.Test(t, func(t *testing.T) {
				test(pad{jstest.NewWith(t, js.Config{Isolates: 1}, code), t})
			})
		})
	}
}

func (p pad) wantOf(name, body, want string) {
	p.t.Helper()
	synctest.Wait()
	if got := p.Call("Pad/"+name, "run", body); got != want {
		p.t.Errorf("%s\n got %s\nwant %s", body, got, want)
	}
}

// The promise's first waiter cannot resume before the section ends.
func TestSectionAwaitsAPromiseThatAnotherObjectHasSettled(t *testing.T) {
	onBothEngines(t, "", func(p pad) {
		p.want(`globalThis.ready = new Promise((resolve) => globalThis.go = resolve)
			ready.then(() => this.note("outside"))`, "null")
		p.want(`await ctx.blockConcurrencyWhile(async () => {
			  await env.Pad.getByName("b").run("go()")
			  await ready
			  this.note("inside")
			})`, "null")
		p.wantOf("a", `return this.notes`, `["inside","outside"]`)
	})
}

func TestRejectionThatAnotherObjectHandlesIsNotReported(t *testing.T) {
	const top = `globalThis.reported = []
		addEventListener("unhandledrejection", (event) => reported.push(event.reason))`
	onBothEngines(t, top, func(p pad) {
		p.want(`globalThis.ready = new Promise((_, reject) => globalThis.fail = reject)
			console.log(ready)`, "null")
		p.wantOf("b", `fail(1); ready.catch(() => {})`, "null")
		p.wantOf("a", `return reported`, "[]")
	})
}

// The loop belongs to no instance, but each job belongs to the object in whose step it has begun.
func TestJobOfAModulesLoopResumesInItsOwnObject(t *testing.T) {
	const top = `globalThis.jobs = []
		void async function () {
		  for (;;) {
		    await new Promise((resolve) => globalThis.wake = resolve)
		    for (const job of jobs.splice(0)) job()
		  }
		}()
		globalThis.enqueue = (job) => new Promise((resolve) => {
		  jobs.push(() => resolve(job().catch((error) => error.message)))
		  wake()
		})`
	onBothEngines(t, top, func(p pad) {
		for _, job := range []string{
			`async () => { await lock; await scheduler.wait(1); await lock; return write() }`,
			`async () => { await lock; return write() }`,
			`() => lock.then(write)`,
			`() => Promise.all([lock]).then(write)`,
		} {
			p.wantOf("a", `const lock = new Promise((resolve) => globalThis.unlock = resolve)
				const write = () => { storage.kv.put("k", 1); return "a" }
				globalThis.first = enqueue(`+job+`)`, "null")
			p.wantOf("b", `const second = enqueue(async () => { storage.kv.put("k", 1);
				return "b" })
				unlock()
				return [await first, await second]`, `["a","b"]`)
		}
	})
}

// Go calls back for a transaction, and would wait for a reply that a full stack has prevented.
func TestTransactionOnAFullStackThrows(t *testing.T) {
	onBothEngines(t, "", func(p pad) {
		p.want(`const write = () => storage.transactionSync(() => storage.kv.put("k", 1))
			let left = 400
			const descend = () => {
			  try {
			    descend()
			  } catch (error) {
			    write()
			    if (left-- > 0) throw error
			  }
			}
			write() // or its compilation would fail first
			descend()
			return storage.kv.get("k")`, "1")
	})
}
