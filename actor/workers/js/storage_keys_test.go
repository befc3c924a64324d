package js_test

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/ringfence/ringfence/actor/host/limit"
	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
)

// The results are workerd's.
func TestListIteratorFollowsWrites(t *testing.T) {
	const begin = `await storage.deleteAll()
		const { kv } = storage, seen = []
		for (const key of "bdfh") kv.put(key, 0)
		const loop = (options, body) => {
			for (const [key, value] of kv.list(options)) seen.push(key + value), body(key, seen.length)
			return seen.join()
		}
		`
	const invalidated = "error kv.list() iterator was invalidated"
	withPad(t, func(p pad) {
		for _, c := range [][2]string{
			{`return loop({}, (_, n) => { if (n === 1) for (const k of "acdz") kv.put(k, 1) })`,
				`"b0,c1,d1,f0,h0,z1"`},
			{`return loop(null, () => storage.delete(["d"]))`, `"b0,f0,h0"`},
			{`return loop({}, (key) => kv.delete(key))`, `"b0,d0,f0,h0"`},
			{`return loop({}, (key) => key === "h" && storage.put({ i: 1 }))`, `"b0,d0,f0,h0,i1"`},
			{`return loop({ reverse: true, limit: 3 }, () => { kv.put("g", 1); kv.delete("f") })`,
				`"h0,g1,d0"`},
			{`const it = kv.list(); kv.put("a", 1); kv.delete("b"); kv.delete("d"); return [...it].join()`,
				`"b,0,f,0,h,0"`},
			{`const it = kv.list(), [first] = it; return [first, ...it].join()`, `"b,0,d,0,f,0,h,0"`},
			{`const it = kv.list(); return [String(it), "return" in it, it[Symbol.iterator]() === it]`,
				`["[object ListIterator]",false,true]`},
			{`const it = kv.list(); [...it]; kv.put("z", 1); kv.list(); return it.next().done`, `true`},
			{`const it = kv.list(); it.next(); await scheduler.wait(1); kv.put("c", 1); return it.next().value`,
				`["c",1]`},
			{`return loop({}, () => kv.list())`, invalidated},
			{`return loop({}, () => storage.list())`, invalidated},
			{`return loop({ limit: 2 }, () => kv.list({ start: "b", end: "a" }))`, `"b0,d0"`},

			// workerd fails these with an internal error.
			{`return loop({}, () => storage.deleteAll())`, `"b0"`},
			{`let it
				try { storage.transactionSync(() => { kv.put("c", 1); (it = kv.list()).next(); throw 1 }) } catch {}
				return it.next().value`, `["d",0]`},
			{`let it
				await storage.transaction((txn) => { kv.put("c", 1); (it = kv.list()).next(); txn.rollback() })
				return it.next().value`, `["d",0]`},
		} {
			p.want(begin+c[0], c[1])
		}
	})
}

func TestListIteratorReadsInPages(t *testing.T) {
	withPad(t, func(p pad) {
		p.want(`for (let i = 0; i < 700; i++) storage.kv.put("k" + (1000 + i), i)
			const sum = (options) => [...storage.kv.list(options)].reduce((n, [, i]) => n + i, 0)
			return [sum(), sum({ reverse: true }), sum({ limit: 8 }), sum({ prefix: "k11", limit: 25.5 })]`,
			`[244650,244650,28,2800]`)

		for i := range 17 {
			p.want(fmt.Sprintf(`storage.put("file%d", new Uint8Array(4e6)); return 1`, i), "1")
		}
		p.want(`let bytes = 0
			for (const [, value] of storage.kv.list({ prefix: "file" })) bytes += value.length
			return bytes`, `68000000`)
		p.want(`return storage.list()`, "error pass a limit and continue with startAfter")
	})
}

func TestEmptyKeyIsAKeyLikeAnyOther(t *testing.T) {
	withPad(t, func(p pad) {
		p.want(`return [await storage.get("") ?? "none", await storage.delete("")]`, `["none",false]`)
		p.want(`storage.put({ "": 1, "\0": 2, a: 3 }); return storage.get("")`, `1`)
		for options, want := range map[string]string{
			`{}`: "1,2,3", `{ limit: 1 }`: "1", `{ limit: 2 }`: "1,2", `{ reverse: true }`: "3,2,1",
			`{ reverse: true, limit: 2 }`: "3,2", `{ startAfter: "" }`: "2,3", `{ end: "\0" }`: "1",
			`{ end: "" }`: "", `{ prefix: "a" }`: "3",
		} {
			want = `"` + want + `"`
			p.want(`return [...(await storage.list(`+options+`)).values()].join()`, want)
			p.want(`return Array.from(storage.kv.list(`+options+`),
				([key, value]) => (storage.kv.put(key, value), value)).join()`, want)
		}
		p.want(`storage.delete(["a", "", "", "k".repeat(1e6)]); return 1`, `1`)
		p.want(`return [...(await storage.list()).values()]`, `[2]`)
	})
}

func TestStorageTakesWhatCloudflareTakes(t *testing.T) {
	withPad(t, func(p pad) {
		for _, value := range []string{`"中".repeat(1.1e6)`, `"é".repeat(2.2e6)`} {
			p.want(`storage.put("k".repeat(1e5), `+value+`); return 1`, `1`)
			p.want(`return await storage.get("k".repeat(1e5)) === `+value, `true`)
		}
		p.want(`const all = Array.from({ length: 10_001 }, (_, i) => [i, i])
			await storage.put(Object.fromEntries(all))
			return storage.delete(all.map(([key]) => key))`, `10001`)
		p.want(`await storage.put(["user", 1], { a: 1 }); return storage.get("user,1")`, `{"a":1}`)
		p.want(`storage.kv.put("u", undefined); return (await storage.get(["u", "v"])).size`, `1`)
	})
}

func TestUnawaitedWriteThatFailsEndsItsCall(t *testing.T) {
	withPad(t, func(p pad) {
		for write, want := range map[string]string{
			fmt.Sprintf(`put({ a: 1, ["k".repeat(%d)]: 1 })`, limit.MaxKey+1): "cannot store a key",
			fmt.Sprintf(`put({ a: 1, b: "v".repeat(%d) })`, limit.MaxValue):   "cannot store a value",
		} {
			p.want(`storage.`+write+`; return "stored"`, "error "+want)
		}
		p.want(`return (await storage.list()).size`, `0`)

		// What workerd refuses too still rejects.
		p.want(`return Promise.all([storage.put("a"), storage.setAlarm(1e15), storage.delete(Symbol())]
			.map((promise) => promise.catch((e) => e.name)))`, `["TypeError","TypeError","TypeError"]`)
	})
}

func TestNewEntriesWaitForTheUpgrade(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := js.Config{CheckUpgraded: func() error { return errors.New("upgrade that member") }}
		p := pad{jstest.NewWith(t, cfg, jstest.NewProgram(scratchpad)), t}
		for _, entry := range []string{`"", 1`, `"k".repeat(2049), 1`, `"k", "v".repeat(2 << 20)`} {
			p.want(`storage.put(`+entry+`); return 1`, "error upgrade that member")
		}
		p.want(`storage.put("k".repeat(2048), "v".repeat(2e6)); return storage.delete("")`, `false`)
	})
}

func TestDatabaseSizeCountsKeys(t *testing.T) {
	const begin = `const { kv } = storage, size = () => Math.floor(storage.sql.databaseSize / 1e5)
		const put = (key, n) => kv.put(key, new Uint8Array(n * 1e5))
		const undone = (body) => {
			try { storage.transactionSync(() => { throw body() }) } catch (result) { return result }
		}
		`
	withPad(t, func(p pad) {
		for _, c := range [][2]string{
			{`put("a", 9); put("b", 9); put("", 2); return 1`, `1`},
			{`return [undone(() => (put("c", 3), size())), undone(() => (put("c", 4), size())), size()]`,
				`[23,24,20]`},
			{`put("a", 1); storage.delete(["b", "b", "x"]); return size()`, `3`},
			{`await storage.transaction((txn) => { txn.delete(""); undone(() => put("d", 5)) })
				return size()`, `1`},
			{`await storage.transaction((txn) => { put("e", 5); txn.rollback() }); return size()`, `1`},
			{`await storage.deleteAll(); put("a", 7); return [size(), (put("b", 1), size())]`, `[7,8]`},
		} {
			p.want(begin+c[0], c[1])
		}
	})
}
