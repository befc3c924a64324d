package wrangler

import (
	"encoding/json"
	"maps"
	"os"
	"reflect"
	"testing"

	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

func tryLoad(t *testing.T, u *deploy.Upload) (program.Exports, error) {
	rt := js.New(js.Config{})
	defer rt.Close()
	return rt.Load(t.Context(), u.Trial())
}

func load(t *testing.T, u *deploy.Upload) program.Exports {
	t.Helper()
	e, err := tryLoad(t, u)
	if err != nil {
		t.Fatalf("%v\n%s", err, u.Code)
	}
	return e
}

// stored returns an upload as a node has it: without its code, and without the project's files.
func stored(t *testing.T, u *deploy.Upload) *deploy.Upload {
	t.Helper()
	text, err := json.Marshal(u.Sources)
	next := &deploy.Upload{}
	if err != nil || json.Unmarshal(text, &next.Sources) != nil {
		t.Fatalf("the sources cannot be stored: %v", err)
	}
	return next
}

func rebundle(t *testing.T, u *deploy.Upload, changed map[string][]byte) *deploy.Upload {
	t.Helper()
	u, err := Rebundle(stored(t, u), changed)
	if err != nil {
		t.Fatal(err)
	}
	return u
}

// unenvIn returns a small unenv in a directory.
func unenvIn(dir string, more files) files {
	all := files{dir + "/package.json": `{"type": "module", "sideEffects": false}`,
		dir + "/dist/runtime/node/dgram.mjs": `export const name = "d"; export default { name }`}
	maps.Copy(all, more)
	return all
}

// TestBundles runs code that throws its result, as it is bundled from files and from Sources.
func TestBundles(t *testing.T) {
	slowtest.Only(t)
	for name, c := range map[string]struct {
		keys, code, want string
		files            files
	}{
		"conditions and names": {code: `import { A } from "p"; import { A as B } from "./b.js"
			result = [A.name, A.from, B.name]`, want: "A,workerd,A",
			files: files{"src/b.ts": "export class A {}",
				"node_modules/p/package.json": `{"exports": {"node": "./n.js",
					"workerd": "./w.js"}}`,
				"node_modules/p/w.js": `export class A { static from = "workerd" }`}},
		"rules": {keys: `"rules": [{"type": "Text", "globs": ["**/*.md"]},
				{"type": "Data", "globs": ["**/*.png"]}]`,
			code: `import a from "./a.md"; import b from "../b.sql"; import c from "./c.png"
				import d from "./d.json" with { type: "json" }
				result = [a, b, c instanceof ArrayBuffer, ...new Uint8Array(c), d.n]`,
			want: "# ä,select,true,255,254,0,4",
			files: files{"src/a.md": "# ä", "b.sql": "select", "src/c.png": "\xff\xfe\x00",
				"src/d.json": `{"n": 4}`}},
		"define": {keys: `"define": {"LEVEL": "3"}`, want: "3,production,Cloudflare-Workers",
			code: `result = [LEVEL, process.env.NODE_ENV, navigator.userAgent]`},
		"alias": {keys: `"alias": {"gone": "./shim", "fs": "./shim.js", "h": "async_hooks"}`,
			code: `import a from "gone"; import b from "fs"; import * as h from "h"
				result = [a, b, typeof h.AsyncLocalStorage]`,
			want: "1,1,function", files: files{"shim.js": "export default 1"}},
		"tsconfig": {keys: `"tsconfig": "other.json"`, want: "7,f",
			code: `import n from "@/n"; let seen
				class A { @((_, key) => { seen = key }) f() {} }; result = [n, seen]`,
			files: files{"src/n.ts": "export default 7",
				"base.json": `{"compilerOptions": {"experimentalDecorators": true,},}`,
				"other.json": `{"extends": "./base",
					"compilerOptions": {"paths": {"@/*": ["./src/*"]}}}`}},
		"newer syntax": {want: "method,in,out", code: `result = []
			class A { @((_, c) => { result.push(c.kind) }) f() {} }
			{ using r = { [Symbol.dispose]() { result.push("out") } }; result.push("in") }`},
		"modules of the runtime": {want: "true,true,true,refused",
			code: `import { DurableObject } from "cloudflare:workers"; import old from "./old.cjs"
				import { AsyncLocalStorage as A } from "async_hooks"
				const late = await import("cloudflare:workers")
				result = [old.A === A, old.D === DurableObject,
					late.DurableObject === DurableObject,
					await import("cloudflare:other").catch(() => "refused")]`,
			files: files{"src/old.cjs": `exports.A = require("async_hooks").AsyncLocalStorage
				exports.D = require("cloudflare:workers").DurableObject`}},
		"a store across await": {want: "5,2",
			code: `import { AsyncLocalStorage } from "node:async_hooks"
			const s = new AsyncLocalStorage(), one = 1
			result = [await s.run(5, async () => { await 0; return s.getStore() }),
				await (globalThis.x ? 0 : Promise.resolve(one)) + 1]`},
		"unenv": {want: "d,d,a", code: `import { name } from "node:dgram"; import p from "p"
			result = [name, p.name, p.early]`,
			files: unenvIn("node_modules/unenv", files{"node_modules/p/index.js": `
				module.exports = { name: require("dgram").name, early: Buffer.from("a") }`})},
		"a library inherits from stream": {
			want: "on,a", code: `import p from "p"; result = p`,
			files: files{"node_modules/p/index.js": `const Stream = require("stream")
				module.exports = [new (class extends Stream {})().on.name]
				new Stream.Writable({ write: (chunk) => module.exports.push(chunk) }).write("a")`}},
		"unenv under pnpm": {want: "d", code: `import { name } from "dgram"; result = name`,
			files: unenvIn("node_modules/.pnpm/unenv@2/node_modules/unenv", files{
				"node_modules/.pnpm/w@4/node_modules/wrangler/package.json": "{}",

				"node_modules/.pnpm/w@4/node_modules/unenv": "-> ../../unenv@2/node_modules/unenv",

				"node_modules/wrangler": "-> .pnpm/w@4/node_modules/wrangler"})},
		"libraries that test for Node": {want: "function,object,object",
			code: `import p from "p"; result = p`,
			files: files{"node_modules/p/package.json": `{"browser": {"os": false}}`,
				"node_modules/p/index.js": `let fs = "none"; try { fs = require("fs") } catch {}
					module.exports = [typeof Buffer, typeof fs, typeof require("os")]`}},
		"files that the key browser disables": {want: "0,0,0,0,0,0,0,0,ran,0",
			code: `import p from "p"; import q from "q"; import * as m from "p/server.mjs"
				import own from "./own.js"
				result = [...p, m].map(m => Object.keys(m).length)
				result.push(q.ran, Object.keys(own).length)`,
			files: files{"package.json": `{"browser": {"./src/own.js": false}}`,
				"src/own.js": `exports.ran = "ran"`,
				"node_modules/p/package.json": `{"browser": {"./util.inspect.js": false, "q": false,
					"./server.js": false, "./server.mjs": false, "./gone.js": false,
					"./a.node": false}}`,
				"node_modules/p/index.js": `module.exports = [require("./util.inspect"),
					require("./server.js"), require("./server"), require("./gone.js"), require("q"),
					require("./a.node"), require("./server.mjs")]`,
				"node_modules/p/util.inspect.js": `exports.ran = "ran"`,
				"node_modules/p/server.js":       `exports.ran = require("not-installed")`,
				"node_modules/p/server.mjs":      `export const ran = "ran"`,
				"node_modules/p/a.node":          "\x7fELF",
				"node_modules/q/index.js":        `exports.ran = "ran"; () => <a/>`}},
		"package.json": {want: "object,1,",
			code: `import old from "./old.cjs"; import { a } from "p"
			result = [typeof old, a, globalThis.effect]`,
			files: files{"package.json": `{"type": "module"}`,
				"src/old.cjs":                 "exports.__esModule = true; exports.default = 1",
				"node_modules/p/package.json": `{"sideEffects": false}`,
				"node_modules/p/index.js":     `export const a = 1; export * from "./b.js"`,
				"node_modules/p/b.js":         `globalThis.effect = 1; export const b = 2`}},
	} {
		t.Run(name, func(t *testing.T) {
			enter(t, c.files)
			write(t, files{"wrangler.jsonc": config(c.keys),
				"src/index.ts": "let result\n" + c.code + "\nthrow new Error(`<${result}>`)"})
			_, u := build(t, Options{})
			t.Chdir(t.TempDir())
			for _, u := range []*deploy.Upload{u, rebundle(t, u, nil)} {
				_, err := tryLoad(t, u)
				says(t, err, "<"+c.want+">")
				says(t, err, "src/index.ts:")
			}
		})
	}
}

func TestForAwaitWaitsForCleanup(t *testing.T) {
	const loops = `
		let error = "break", temp = [{ iter: 1 }], iter
		for await ({ iter } of temp) for await (const _ of rows(error)) if (iter === 1) break
		for (const fails of [true, false]) {
			try { for await (const _ of rows("try")) if (fails) throw "bad" } catch (e) { log.push(e) }
		}
		let closed = false
		function* jobs() { try { yield Promise.reject("bad") } finally { closed = true } }
		try { for await (const _ of jobs()); } catch (e) { if (!closed || e !== "bad") log.push(e) }
		outer: for await (const _ of [1, 2]) for await (const _ of rows("next")) continue outer
		for (const next of [() => ({}), () => Promise.reject("no"), () => ({ done: true })]) {
			const it = { [Symbol.asyncIterator]: () => ({ next, return: () => log.push("return") }) }
			try { for await (const _ of it) break } catch (e) { log.push(e) }
		}
		log.push(store.getStore())
	`
	for code, store := range map[string]string{loops: "",
		"await store.run(1, async () => {" + loops + "})":                         "1",
		"await store.run(2, () => (async function* () {" + loops + "})().next())": "2"} {
		enter(t, files{"src/index.ts": `import { AsyncLocalStorage } from "node:async_hooks"
			const log = [], store = new AsyncLocalStorage()
			async function* rows(name) {
				try { yield } finally { for (let i = 0; i < 9; i++) await 0; log.push(name) }
			}
			` + code + "\nthrow new Error(`<${log}>`)"})
		_, u := build(t, Options{})
		for _, u := range []*deploy.Upload{u, rebundle(t, u, nil)} {
			_, err := tryLoad(t, u)
			says(t, err, "<break,try,bad,try,next,next,return,no,"+store+">")
		}
	}
}

func TestCodeThatIsRefused(t *testing.T) {
	for code, want := range map[string]string{
		"\nconst ä = ;":            `src/index.ts:2:11: Unexpected ";"`,
		`import "./gone"`:          `src/index.ts:1:8: cannot import "./gone": there is no`,
		`import "@a/b/c"`:          "not installed; run `npm install`, or `npm install @a/b`",
		`import "virtual:routes"`:  "run the project's build first",
		`import "cloudflare:test"`: "1:8: cloudflare:test is not supported by Ringfence",
		`import "./a.md"`:          "add it to rules",
	} {
		enter(t, files{"src/index.ts": code, "src/a.md": ""})
		_, _, err := tryBuild(t, Options{})
		says(t, err, want)
	}
	enter(t, files{"src/index.ts": `export * from "cloudflare:pipelines"`})
	p, _ := build(t, Options{})
	says(t, p.Warnings, "src/index.ts: cloudflare:pipelines is not supported by Ringfence")
}

func TestRebundleWithChanges(t *testing.T) {
	enter(t, files{"src/index.ts": `export { A } from "./a"`, "src/a.ts": `export { A } from "p"`,
		"node_modules/p/index.js": "export class A {}", "node_modules/q/index.js": ""})
	_, u := build(t, Options{})
	here, _ := os.Getwd()
	type change = map[string][]byte
	next := rebundle(t, u, change{"src/b/index.ts": []byte(`export { A as B } from "p"`),
		"src/index.ts": []byte(`export { B } from "./b"
			export const C = require("cloudflare:workers").DurableObject`)})
	same(t, load(t, rebundle(t, next, change{"src/a.ts": nil})).Classes, []string{"B", "C"})
	same(t, load(t, rebundle(t, u, nil)).Classes, []string{"A"})

	for want, changed := range map[string]change{
		`src/a.ts:1:8: cannot import "q": this version`:                 {"src/a.ts": []byte(`import "q"`)},
		`src/index.ts:1:19: cannot import "./a": there is no such file`: {"src/a.ts": nil},
		"src/a.ts:1:5: ":          {"src/a.ts": []byte("let let")},
		"it belongs to a package": {"node_modules/p/index.js": {}},
		"does not have it":        {"src/a.ts": []byte(`import "` + here + `/wrangler.jsonc"`)},
	} {
		_, err := Rebundle(stored(t, u), changed)
		says(t, err, want)
	}
	// A pattern in import() would list a directory without asking the plugin.
	_, err := Rebundle(stored(t, u), change{
		"src/a.ts": []byte("export const A = n => import(`." + here + "/${n}.jsonc`)")})
	says(t, err, "Could not resolve import(")
}

// TestCache: a bundle with a Cache is the one without, whatever came before.
// PowerShell writes the mark, and the bundler skips it.
func TestRebundleKnowsAPackageFileWithAByteOrderMark(t *testing.T) {
	enter(t, files{"src/index.ts": `import "p"; export default {}`,
		"node_modules/p/package.json": bom + `{"sideEffects": false}`,
		"node_modules/p/index.js":     `throw new Error("unused")`})
	_, u := build(t, Options{})
	load(t, u)
	load(t, rebundle(t, u, nil))
}

func TestCache(t *testing.T) {
	enter(t, unenvIn("node_modules/unenv", files{"src/a.ts": "export const a = 1"}))
	const start = `export { a } from "./a"; export default { async fetch() { await LEVEL } }; `
	const hooks = `export { AsyncLocalStorage } from "node:async_hooks"; `
	var cache Cache
	for i, step := range []files{
		{"src/index.ts": start}, {"src/a.ts": "export const a = 2"}, {"src/a.ts": "a ="},
		{"src/a.ts": "export class a { f: 1 }"}, {"src/a.tsx": "export class a { g: 1 }"},
		{"tsconfig.json": `{"compilerOptions": {"useDefineForClassFields": false}}`},
		{"wrangler.jsonc": config(`"define": {"LEVEL": "3"}`)},
		{"src/index.ts": start + hooks}, {"src/index.ts": start + hooks + "await 1"},
		{"src/index.ts": start}, {"src/index.ts": start + "Buffer.from()"},
	} {
		write(t, step)
		_, want, wantErr := tryBuild(t, Options{})
		for range 2 {
			p, _ := Read(Options{})
			p.Cache = &cache
			if got, err := p.Bundle(); !reflect.DeepEqual([]any{got, err}, []any{want, wantErr}) {
				t.Fatalf("step %d: got %+v, %v\nwant %+v, %v", i, got, err, want, wantErr)
			}
		}
	}
}
