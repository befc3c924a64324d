package js_test

import (
	"context"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// TestRandomValuesComeBack stores graphs of all kinds of values, the same ones on each run.
func TestRandomValuesComeBack(t *testing.T) {
	slowtest.Only(t)
	got := jstest.Eval(t, `
		let seed = 1, made
		const random = (n) => (seed = seed * 48271 % 2147483647) % n
		const pick = (list) => list[random(list.length)]
		const text = () => pick(["", "a", "0", "__proto__", "\ud800", "ü😀", "constructor", "$raw"])
		const views = [Uint8Array, Int16Array, DataView]
		const keep = (v) => (made.push(v), v)
		const buffer = () => made.findLast((v) => v instanceof ArrayBuffer && random(2)) ??
			keep(Uint8Array.from({ length: 8 }, () => random(256)).buffer)
		function make(depth) {
			const fill = (v, add) => {
				keep(v)
				for (let n = random(5); n > 0; n--) add(v, make(depth + 1))
				return v
			}
			const put = (on, value) =>
				Object.defineProperty(on, text(), { value, enumerable: true, configurable: true })
			return pick([
				text, () => pick([null, undefined, true, -0, NaN, 2 ** 53, 0.1, 1n << 70n, -7]),
				() => pick(made) ?? null, buffer, () => keep(new Date(pick([NaN, -1, 1e13]))),
				() => keep(new (pick(views))(buffer(), 2 * random(2), 2)),
				...depth > 4 ? [] : [() => fill({}, put), () => fill([], (a, v) => a.push(v)),
					() => fill([], put), () => fill(new Set(), (s, v) => s.add(v)),
					() => fill(new Map(), (m, v) => m.set(make(depth + 1), v)),
					() => fill(new TypeError(text()), put)],
			])()
		}
		function same(a, b, pairs) {
			if (Object(a) !== a) return Object.is(a, b)
			if (pairs.has(a)) return pairs.get(a) === b
			if (a === b || [...pairs.values()].includes(b)) return false
			pairs.set(a, b)
			const parts = (v) => v instanceof Uint8Array ? [...v] :
				v instanceof ArrayBuffer ? [...new Uint8Array(v)] :
				ArrayBuffer.isView(v) ? [v.buffer, v.byteOffset, v.byteLength] :
				v instanceof Map ? [...v].flat() : v instanceof Set ? [...v] :
				v instanceof Date ? [+v] : [v.length, v.message, ...Object.entries(v).flat()]
			if (Object.getPrototypeOf(a) !== Object.getPrototypeOf(b)) return false
			const ours = parts(a), theirs = parts(b)
			return ours.length === theirs.length && ours.every((v, i) => same(v, theirs[i], pairs))
		}
		for (let i = 0; i < 200; i++) {
			made = []
			const value = [make(0), make(0), make(0)]
			this.ctx.storage.kv.put("k", value)
			for (const copy of [this.ctx.storage.kv.get("k"), structuredClone(value)]) {
				if (!same(value, copy, new Map())) return console.log(value, copy) ?? i
			}
		}
		return "same"`)
	if got != `"same"` {
		t.Errorf("a value has changed: %s", got)
	}
}

// TestDeepestValueComesBack: what can be stored can be read.
func TestDeepestValueComesBack(t *testing.T) {
	got := jstest.Eval(t, `
		const { kv } = this.ctx.storage
		return [(v) => [v], (v) => new Map([[1, v]])].map((wrap) => {
			let value = 1
			for (let i = 0; i < 1000; i++) value = wrap(value)
			kv.put("k", value)
			try {
				kv.put("k", wrap(value))
			} catch (e) {
				return e.name + " " + typeof kv.get("k")
			}
		})`)
	if got != `["RangeError object","RangeError object"]` {
		t.Errorf("got %s", got)
	}
}

// TestShortcutForPlainValues: the engine's own walk leaves to JavaScript what it would get wrong.
func TestShortcutForPlainValues(t *testing.T) {
	got := jstest.Eval(t, `
		const { kv } = this.ctx.storage, shared = {}, cycle = [], date = new Date(-5)
		cycle.push(cycle)
		let reads = 0
		const back = (v) => (kv.put("k", v), kv.get("k"))
		return [structuredClone, back].flatMap((copy) => [
			copy([{ get a() { return ++reads } }, undefined])[0].a,
			copy(Object.defineProperty([0], 0, { get: () => ++reads, enumerable: true }))[0],
			new Set(copy([shared, shared])).size, copy(cycle).every((v, i, all) => v === all),
			Object.keys(copy(Object.assign([1], { length: 3 }))).join(),
			Object.keys(copy(Object.assign([1], { a: 1 }))).join(),
			Object.keys(copy(Object.defineProperty({ b: 1, 1: 1, a: 1 }, "c",
				{ value: 1 }))).join(),
			Object.keys(copy(JSON.parse('{"__proto__": 1}'))).join(),
			copy({ set a(v) {}, b: undefined, c: [undefined] }).c.includes(undefined),
			new Set(copy([date, date])).size, copy({ date }).date.getTime(),
			String(copy([new Date(NaN)])[0]), "b" in copy({ b: undefined }),
			copy({ "\ud800": "a".repeat(600) + "\udc00" })["\ud800"].charCodeAt(600),
		])`)
	const rest = `1,true,"0","0,a","1,b,a","__proto__",true,1,-5,"Invalid Date",true,56320`
	if got != `[1,2,`+rest+`,3,4,`+rest+`]` {
		t.Errorf("got %s", got)
	}
}

// TestObjectsThatShareAShape: a remembered shape gives no object the names, order or attributes of
// another. Each value is copied many times, because the first copies teach its shapes.
func TestObjectsThatShareAShape(t *testing.T) {
	got := jstest.Eval(t, `
		const { kv } = this.ctx.storage, back = (v) => (kv.put("k", v), kv.get("k"))
		const many = Array.from({ length: 40 }, (_, i) => ({ ["k" + i]: i, z: 0 }))
		const values = () => [
			[{ a: 1, b: 2 }, { b: 3, a: 4 }, { a: 5, c: 6 }, { a: 7 }, { ab: 8 }, { "": 9 }],
			{ first: many, second: "read after the shape has been forgotten" },
			[{ b: 1, 2: 2, 1: 3 }, { b: 4, 2: 5, 1: 6 }, { 1: 7, 2: 8, b: 9 }],
			[Object.freeze({ f: 1 }), { g: 1, [Symbol()]: 2 }, { f: 2 }, { g: 3 }],
			[Object.assign(Object.defineProperty({}, "hidden", { value: 1 }), { h: 2 })],
			[{ at: new Date(5), list: [1, 2], in: { 0: 8, 1: [3] } }, [8, 0, []]],
		]
		const spoil = (v) => {
			if (Object(v) !== v || v instanceof Date) return
			Object.values(v).forEach(spoil)
			for (const name in v) v[name] = 0 // it throws if the copy is frozen
			delete v[Object.keys(v)[0]]
			v.added = 1
		}
		for (const copy of [structuredClone, back]) {
			for (const value of values().flatMap((v) => Array(30).fill(v))) {
				const got = copy(value)
				if (JSON.stringify(got) !== JSON.stringify(value)) return got
				spoil(got)
			}
		}

		const changed = { x: 1, y: 2 }
		const teach = (v) => { for (let i = 0; i < 30; i++) structuredClone(v) }
		teach(changed)
		delete changed.x
		teach(changed)
		changed.z = 3
		const once = () => { const o = {}; return [{ o }, { o }] }
		const pair = structuredClone(once())
		return [structuredClone(changed), pair[0].o === pair[1].o]`)
	if got != `[{"y":2,"z":3},true]` {
		t.Errorf("got %s", got)
	}
}

// TestTextComesBack puts each kind of character at each place of a word.
func TestTextComesBack(t *testing.T) {
	got := jstest.Eval(t, `
		const { kv } = this.ctx.storage
		for (const c of ["\0", "\x7f", "\x80", "ÿ", "Ā", "\u07ff", "\u0800", "\uffff", "😀",
			"\ud800", "\udc00", "\udc00\ud800", "\ud800😀", "ÿ\u{10ffff}"]) {
			for (let before = 0; before < 18; before++) {
				for (const after of ["", "z", "z".repeat(9)]) {
					const text = "a".repeat(before) + c + after
					kv.put("k", { [text]: text })
					if (kv.get("k")[text] !== text) return escape(text)
				}
			}
		}
		return "same"`)
	if got != `"same"` {
		t.Errorf("a text has changed: %s", got)
	}
}

// TestCloningLeavesNoMemory needs more than the isolate has, if a clone leaks its text.
func TestCloningLeavesNoMemory(t *testing.T) {
	slowtest.Only(t)
	w := jstest.NewWith(t, js.Config{Memory: 16 << 20}, jstest.NewProgram(`
		import { DurableObject } from "cloudflare:workers"
		export class Test extends DurableObject {
			run() {
				for (let i = 0; i < 300; i++) {
					const text = String(i).repeat(40000)
					structuredClone([{ [text]: [text] }])
					this.ctx.storage.kv.put("k", [text])
					for (let n = 0; n < 60; n++) structuredClone({ ["k" + n + text.slice(-9e3)]: 1 })
					structuredClone([{ [text]: text, get a() { return text }, set a(v) { text } }])
				}
			}
		}`))
	if got := w.Call("Test/a", "run", nil); got != "null" {
		t.Error(got)
	}
}

func TestValuesForGo(t *testing.T) {
	const refused = " in RPC is not supported"
	for body, want := range map[string]string{
		`const o = {}; return { a: undefined, b: [, o, o] }`:    `{"b":[null,{},{}]}`,
		`return [9007199254740993n, new Set([1])]`:              `[9007199254740993,[1]]`,
		`return { a: undefined, b: [undefined] }`:               `{"b":[null]}`,
		`return new Int8Array([-1])`:                            `[-1]`,
		`return [new Map([["a", 1]]), new Headers({ b: "c" })]`: `[{"a":1},{"b":"c"}]`,
		`return new Uint8Array([104, 105]).buffer`:              `"hi"`,
		`const a = []; a.push(a); return a`:                     "contains itself",
		`return { f() {} }`:                                     "function" + refused,
		`return new ReadableStream()`:                           "ReadableStream" + refused,
		`return this.env.Test.getByName("b")`:                   "Object" + refused,
	} {
		if got := jstest.Eval(t, body); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", body, got, want)
		}
	}
}

func TestThrownValuesCross(t *testing.T) {
	w := jstest.New(t, `import { DurableObject } from "cloudflare:workers"
		const thrown = [Object.assign(new URIError("a"), { f() {}, code: 1 }), Symbol("b"),
			{ c: 1 }]
		export class Test extends DurableObject {
			fail(i) { throw thrown[i] }
			run() {
				return Promise.all(thrown.map((_, i) => this.env.Test.getByName("b").fail(i)
					.catch((e) => [e.name, e.message, e.code ?? e.c, "f" in e])))
			}
		}`)
	const want = `[["URIError","a",1,false],["Error","Symbol(b)",null,false],[null,null,1,false]]`
	if got := w.Call("Test/a", "run", nil); got != want {
		t.Errorf("got %s", got)
	}
}

func TestConsoleIsBoundedAndNeverThrows(t *testing.T) {
	w := jstest.New(t, `import { DurableObject } from "cloudflare:workers"
		export class Test extends DurableObject {
			odd() {
				const { proxy, revoke } = Proxy.revocable({}, {}), fail = () => { throw 1 }
				revoke()
				const error = Object.defineProperty(new Error(), "message", { get: fail })
				const others = [Object.create(Map.prototype), Symbol(), { toString: fail }]
				for (const method of Object.values(console)) {
					for (const v of [proxy, error, ...others]) {
						method(v)
						method("%s %d %j", v, v, v)
					}
				}
				;(function overflow() { try { overflow() } catch { console.log({ a: [1] }) } })()
				console.error("failed:", new RangeError("why"))
			}
			large() {
				const wide = (v) => Array(1000).fill(v)
				console.log(wide(wide(wide("x".repeat(1e6)))))
				console.log("x".repeat(1e7))
				console.log(new Uint8Array(1e7), new Array(4e9))
			}
		}`)
	if got := w.Call("Test/a", "large", nil); got != "null" || len(w.Log()) > 50_000 {
		t.Errorf("got %s, and %d bytes of log", got, len(w.Log()))
	}
	if got := w.Call("Test/a", "odd", nil); got != "null" ||
		!strings.Contains(w.Log(),
			`failed: RangeError: why\n    at `+nameFrame("Test", "odd")+` (worker.js:15:`) {
		t.Errorf("got %s", got)
	}
}

func TestCryptoRefusesByName(t *testing.T) {
	w := jstest.New(t, `import { DurableObject } from "cloudflare:workers"
		import { createCipher, randomBytes } from "node:crypto"
		import { exit } from "node:process"
		const attempt = async (f) => { try { await f() } catch (e) { return e.message } }
		const early = attempt(() => crypto.randomUUID())
		export class Test extends DurableObject {
			run() {
				return Promise.all([early, ...[createCipher, exit,
					() => crypto.subtle.generateKey("AES-OCB", true, ["encrypt"])].map(attempt)])
			}
			buffer() {
				globalThis.Buffer = { from: (buffer) => buffer.byteLength }
				return randomBytes(100000)
			}
		}`)
	got := w.Call("Test/a", "run", nil)
	for _, want := range []string{"Disallowed operation called within global scope",
		"crypto.createCipher is not supported by Ringfence",
		"process.exit is not supported by Ringfence",
		`AES-OCB\" is not supported by Ringfence`} {
		if !strings.Contains(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	if got := w.Call("Test/a", "buffer", nil); got != "100000" {
		t.Errorf("the result is not made by the global Buffer: %.100s", got)
	}
}

// BenchmarkValues clones in the engine alone, and through storage.
func BenchmarkValues(b *testing.B) {
	w := jstest.New(b, `import { DurableObject } from "cloudflare:workers"
		const value = { id: 7, name: "Ada", done: false, tags: ["a", "b"], at: { x: 1.5, y: 2 } }
		export class Test extends DurableObject {
			arguments(n) { while (n--) structuredClone([1]) }
			object(n) { while (n--) structuredClone(value) }
			stored(n) { for (const { kv } = this.ctx.storage; n--; kv.get("k")) kv.put("k", value) }
		}`)
	for _, method := range []string{"arguments", "object", "stored"} {
		b.Run(method, func(b *testing.B) {
			if err := w.Ref("Test/a").Call(context.Background(), method, b.N, nil); err != nil {
				b.Fatal(err)
			}
		})
	}
}
