package js_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// scratchpad is a class whose method run takes the body of an async function. VERSION tells its
// versions apart.
const scratchpad = `import { DurableObject } from "cloudflare:workers"
const AsyncFunction = (async () => {}).constructor
let made = 0
export class Pad extends DurableObject {
  notes = []
  number = ++made
  constructor(ctx, env) {
    super(ctx, env)
    if (ctx.id.name === "broken") throw new RangeError("no constructor")
    ctx.blockConcurrencyWhile(async () => { this.ready = await ctx.storage.get("n") ?? 0 })
  }
  run(body) {
    return new AsyncFunction("ctx", "storage", "env", body).call(this, this.ctx, this.ctx.storage, this.env)
  }
  version() { return "VERSION" }
  echo(...args) { return args }
  $odd(n) { return n + 1 }
  note(n) { this.notes.push(n) }
  async add(n) {
    const sum = (await this.ctx.storage.get("n") ?? 0) + n
    this.ctx.storage.put("n", sum)
    return sum
  }
  fail() { throw Object.assign(new TypeError("no"), { code: 7 }) }
  async alarm(info) {
    this.notes.push(info.retryCount)
    if (!info.isRetry) throw new Error("once more")
  }
}`

type pad struct {
	*jstest.World
	t *testing.T
}

func withPad(t *testing.T, test func(pad), classes ...actor.Class) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) { test(pad{jstest.New(t, scratchpad, classes...), t}) })
}

// want runs a body on Pad/a. A want that begins with "error" must be a part of the error.
func (p pad) want(body, want string) {
	p.t.Helper()
	got := p.Call("Pad/a", "run", body)
	if part, fails := strings.CutPrefix(want, "error "); got != want &&
		!(fails && strings.HasPrefix(got, "error") && strings.Contains(got, part)) {
		p.t.Errorf("%s\n got %s\nwant %s", body, got, want)
	}
}

func (p pad) start(body string) *actor.Pending {
	defer synctest.Wait()
	return p.Ref("Pad/a").Start(p.t.Context(), "run", body)
}

func TestStorage(t *testing.T) {
	withPad(t, func(p pad) {
		p.want(`await storage.put({ b: 2, a: new Map([[1, 2]]), c: null, u: undefined })
			return [[...await storage.get(["c", "x", "b"])], (await storage.get("a")).get(1)]`,
			`[[["b",2],["c",null]],2]`)
		p.Move()
		p.want(`return [...(await storage.list({ startAfter: "a", reverse: true })).keys()]`, `["c","b"]`)
		p.want(`return [await storage.delete(["a", "x"]), storage.kv.delete("b"), [...storage.kv.list()]]`,
			`[1,true,[["c",null]]]`)
		p.want(`storage.put("k", 1); throw new Error("kept")`, "error kept")
		p.want(`const had = storage.kv.get("k"); await storage.deleteAll(); return [had, (await storage.list()).size]`,
			`[1,0]`)
	})
}

func TestTransactions(t *testing.T) {
	withPad(t, func(p pad) {
		p.want(`const result = await storage.transaction(async (txn) => {
				await txn.put("a", 1); await scheduler.wait(10); txn.rollback(); return "r" })
			await storage.transaction(() => { storage.put("b", 1); throw 5 }).catch((e) => this.note(e))
			await storage.transaction(async () => { await storage.put("c", 1) })
			try { storage.transactionSync(() => { storage.kv.put("d", 1); throw 6 }) } catch (e) { this.note(e) }
			storage.transactionSync(() => storage.transactionSync(() => storage.kv.put("e", 1)))
			return [result, this.notes, [...(await storage.list()).keys()]]`, `["r",[5,6],["c","e"]]`)
	})
}

func TestSQL(t *testing.T) {
	withPad(t, func(p pad) {
		p.want(`const sql = storage.sql
			sql.exec("CREATE TABLE t (id INTEGER PRIMARY KEY, v); INSERT INTO t VALUES (1, ?)", true)
			const c = sql.exec("INSERT INTO t VALUES (2, ?), (3, ?)", 2, new Uint8Array([0, 9]).subarray(1))
			return [c.rowsWritten, [...sql.exec("SELECT typeof(v) FROM t").raw()].flat(),
				sql.exec("SELECT v FROM t WHERE id = ?", 1).one(), sql.databaseSize > 0]`,
			`[2,["text","real","blob"],{"v":"true"},true]`)
		p.want(`storage.sql.exec("INSERT INTO t VALUES (1, 1)")`,
			"error UNIQUE constraint failed: t.id: SQLITE_CONSTRAINT")
		p.want(`storage.sql.exec("BEGIN")`, "error storage.transactionSync()")
		p.want(`return storage.sql.exec("SELECT zeroblob(1e6) FROM generate_series(1, 40)").toArray().length`,
			"40")
	})
}

func TestTheWritesOfAStepAreOneBatch(t *testing.T) {
	withPad(t, func(p pad) {
		p.want(`return 1`, `1`)
		p.FailCommit()
		p.want(`storage.put("a", 1); const call = env.Pad.getByName("b").add(1); storage.put("b", 1); await call`,
			"error moved")
		p.want(`return [(await storage.list()).size, await env.Pad.getByName("b").add(0)]`, `[0,0]`)
	})
}

func TestEventsInterleaveExceptInSections(t *testing.T) {
	withPad(t, func(p pad) {
		p.start(`setTimeout(() => this.note("timer"), 15); await scheduler.wait(10); this.note("first")`)
		p.start(`await ctx.blockConcurrencyWhile(async () => { await scheduler.wait(20); this.note("section") })`)
		p.Advance(time.Second)
		p.want(`return [this.notes[0], this.notes.slice(1).sort()]`, `["section",["first","timer"]]`)
		waits := p.start(`return new Promise((resolve) => { this.wake = resolve })`)
		p.want(`this.wake(7)`, `null`)
		if n := 0; waits.Wait(p.t.Context(), &n) != nil || n != 7 {
			t.Errorf("the event that another has settled returns %d", n)
		}
	})
}

func TestTimers(t *testing.T) {
	slowtest.Only(t)
	withPad(t, func(p pad) {
		p.want(`for (let i = 0; i < 2000; i++) setTimeout((n) => this.note(n), 5, i)
			clearTimeout(setTimeout(() => this.note("cleared"), 1))
			setTimeout(() => storage.put("late", this.number), 600_000)
			setInterval(() => storage.put("last", Date.now()), 60_000)
			return storage.put("began", Date.now())`, `null`)
		p.Advance(time.Second)
		p.want(`return [this.notes.length, this.notes.every((n, i) => n === i)]`, `[2000,true]`)
		p.Advance(time.Hour)
		p.want(`const at = await storage.get(["began", "last"])
			return [await storage.get("late"), Math.round((at.get("last") - at.get("began")) / 60_000)]`,
			`[1,15]`)
		p.want(`for (;;) setTimeout(() => {}, 1)`, "error RangeError")
	})
}

func TestAlarmIsRetriedAndLogged(t *testing.T) {
	withPad(t, func(p pad) {
		p.want(`await storage.setAlarm(Date.now() + 1000); return await storage.getAlarm() - Date.now()`, `1000`)
		p.Advance(10 * time.Second)
		p.want(`return [this.notes, await storage.getAlarm()]`, `[[0,1],null]`)
		if !strings.Contains(p.Log(),
			`Uncaught Error: once more\n    at `+nameFrame("Pad", "alarm")+` (worker.js:`) {
			t.Error("the log has no stack")
		}
	})
}

func TestCalls(t *testing.T) {
	withPad(t, func(p pad) {
		p.want(`const b = env.Pad.getByName("b")
			const [set, big] = await b.echo(new Set([1]), 2n ** 70n)
			return [set.has(1), String(big), await b.$odd(1), await env.Pad.getByName("a").version()]`,
			`[true,"1180591620717411303424",2,"VERSION"]`)
		p.want(`const e = await env.Pad.getByName("b").fail().catch((e) => e)
			return [e instanceof TypeError, e.message, e.code, e.remote]`, `[true,"no",7,true]`)
		p.want(`await env.Pad.getByName("b").notes()`, `error does not implement the method "notes"`)
		p.want(`const e = await env.Pad.getByName("broken").version().catch((e) => e)
			return [e.name, e.message, e.durableObjectReset]`, `["RangeError","no constructor",true]`)
		p.want(`storage.put("k", 1)
			const c = env.Pad.getByName("c")
			await Promise.all(Array.from({ length: 3000 }, (_, i) => c.note(i)))
			return c.run("return this.notes.filter((n, i) => n === i).length")`, `3000`)
		for method, want := range map[string]error{"fail": actor.Fail("TypeError", ""),
			"nothing": actor.ErrUnknownMethod} {
			if err := p.Ref("Pad/a").Call(p.t.Context(), method, nil, nil); !errors.Is(err, want) {
				t.Errorf("%s: %v", method, err)
			}
		}
		if err := p.Ref("Nothing/a").Call(p.t.Context(), "x", nil, nil); !errors.Is(err,
			actor.ErrUnknownClass) {
			t.Errorf("an unknown class: %v", err)
		}
	})
}

// bridge is a Go class that calls JavaScript.
type bridge struct{ s *actor.State }

type order struct {
	Item  string    `json:"item"`
	Bytes []byte    `json:"bytes"`
	At    time.Time `json:"at"`
}

func (b *bridge) Pass(ctx context.Context, o order) ([]order, error) {
	if o.Item == "" {
		return nil, actor.Fail("no-item", "there is none")
	}
	return actor.Call[[]order](ctx, b.s.Object("Pad", "b"), "echo", o)
}

func TestGoAndJavaScriptCallEachOther(t *testing.T) {
	withPad(t, func(p pad) {
		p.want(`const [o] = await env.Bridge.getByName("x").Pass({ item: "tea", bytes: new Uint8Array([7]), at: new Date(5) })
			return [o.item, o.bytes[0], o.at.getTime()]`, `["tea",7,5]`)
		p.want(`return (await env.Bridge.getByName("x").Pass({}).catch((e) => e)).name`, `"no-item"`)
	}, actor.Define("Bridge", func(_ context.Context, s *actor.State) (*bridge, error) {
		return &bridge{s}, nil
	}))
}

func TestIDs(t *testing.T) {
	withPad(t, func(p pad) {
		p.want(`const out = []
			for (const name of ["x", "", "#", "#1", "ü".repeat(40), "a\0b", "n".repeat(2000)]) {
				const id = env.Pad.idFromName(name), back = env.Pad.idFromString(id.toString())
				const [text, own] = await env.Pad.get(back).run("return [String(ctx.id), ctx.id.name]")
				out.push([back.equals(id) && text === String(id), own === name])
			}
			const unique = env.Pad.newUniqueId()
			return [out.map((o) => o.join()).join(" "), String(unique).length,
				env.Pad.idFromString(String(unique)).equals(unique)]`,
			`["true,true true,true true,true true,true true,true true,false true,false",64,true]`)
		p.want(`env.Pad.idFromString("0".repeat(64))`, "error not valid for this namespace")
	})
}

func TestAbortDropsTheRestOfItsStep(t *testing.T) {
	withPad(t, func(p pad) {
		p.want(`storage.put("a", 1); try { ctx.abort("stop") } catch {}
			try { storage.put("b", 1) } catch {}; return env.Pad.getByName("b").add(1)`, "error stop")
		p.want(`return [(await storage.list()).size, await env.Pad.getByName("b").add(0)]`, `[0,0]`)
		p.want(`this.note(1); await ctx.blockConcurrencyWhile(() => { throw new Error("reset") })`, "error reset")
		p.want(`return this.notes`, `[]`)
	})
}

func TestNewCodeReplacesTheInstance(t *testing.T) {
	withPad(t, func(p pad) {
		quick := p.start(`await scheduler.wait(1000); return env.Pad.getByName("a").version()`)
		endless := p.start(`await scheduler.wait(60_000)`)
		p.Source.Program.Store(jstest.NewProgram(strings.Replace(scratchpad, "VERSION", "next", 1)))
		began := time.Now()
		for i := range 20 {
			p.start(fmt.Sprintf(`this.note(%d)`, i))
		}
		p.want(`return [this.version(), this.notes.length, this.notes.every((n, i) => n === i)]`, `["next",20,true]`)
		if version := ""; quick.Wait(p.t.Context(), &version) != nil || version != "VERSION" {
			t.Errorf("the event that ends in time returns %q", version)
		}
		err := endless.Wait(p.t.Context(), nil)
		if err == nil || !strings.Contains(err.Error(), "code was updated") ||
			time.Since(began) != 5*time.Second {
			t.Errorf("after %v, the endless event ends with %v", time.Since(began), err)
		}
	})
}

func TestALoopOrALeakHarmsOnlyItsIsolate(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	for body, want := range map[string]string{
		`for (;;);`: "CPU time limit",
		`const all = []; for (;;) all.push(new ArrayBuffer(1e6))`: "memory limit",
	} {
		synctest.Test(t, func(t *testing.T) {
			program := jstest.NewProgram(scratchpad)
			if strings.HasPrefix(want, "CPU") {
				program.CPU = 300 * time.Millisecond
			}
			p := pad{jstest.NewWith(t, js.Config{Memory: 16 << 20, Isolates: 2}, program), t}
			for i := range 64 {
				p.Call(fmt.Sprint("Pad/", i), "note", 1)
			}
			p.want(`return this.add(1)`, `1`)
			waiting := p.start(`await scheduler.wait(1000)`)
			for _, call := range []*actor.Pending{p.start(`storage.put("n", 9); ` + body), waiting} {
				e, _ := errors.AsType[*actor.Error](call.Wait(t.Context(), nil))
				if e == nil || e.Outcome != actor.MayHaveRun || !strings.Contains(e.Message, want) {
					t.Errorf("%s: got %#v", body, e)
				}
			}
			p.want(`return this.add(1)`, `2`)
			kept := 0
			for i := range 64 {
				kept += len(p.Call(fmt.Sprint("Pad/", i), "run", `return this.notes`)) - len("[]")
			}
			if kept == 0 || kept == 64 {
				t.Errorf("%d of 64 objects in two isolates have kept their memory", kept)
			}
		})
	}
}

func TestAsyncLocalStorage(t *testing.T) {
	withPad(t, func(p pad) {
		p.want(`const { AsyncLocalStorage } = await import("node:async_hooks"), s = new AsyncLocalStorage()
			return Promise.all([1, 2].map((n) => s.run(n, () => scheduler.wait(3 - n).then(() =>
				ctx.blockConcurrencyWhile(() => s.getStore())))).concat(s.getStore()))`, `[1,2,null]`)
	})
}

func TestLoadNamesWhatIsWrong(t *testing.T) {
	t.Parallel()
	rt := js.New(js.Config{})
	defer rt.Close()
	for code, want := range map[string]string{
		"\nsetTimeout(() => {}, 1)":  "within global scope",
		"\nnull.x":                   "worker.js:2:",
		`import "ringfence:host.js"`: "No such module",
	} {
		if _, err := rt.Load(t.Context(), jstest.NewProgram(code)); err == nil ||
			!strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", code, err)
		}
	}
	got, err := rt.Load(t.Context(), jstest.NewProgram(scratchpad+"\nexport default { fetch() "+
		"{} }"))
	if fmt.Sprint(got) != "{[Pad] [fetch]}" || err != nil {
		t.Errorf("got %v, %v", got, err)
	}
}
