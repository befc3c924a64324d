package join_test

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/go-sourcemap/sourcemap"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/join"
	"github.com/ringfence/ringfence/actor/workers/jstest"
)

// modules parses "NAME KIND SOURCE".
func modules(all ...string) (list []join.Module) {
	for _, text := range all {
		parts := strings.SplitN(text, " ", 3)
		list = append(list, join.Module{Name: parts[0], Kind: parts[1], Source: []byte(parts[2])})
	}
	return list
}

// The results are workerd's.
func TestJoinedCodeRuns(t *testing.T) {
	const failure = ".catch(e => `${e}`)"
	for name, c := range map[string]struct {
		head, value, want string
		others            []string
	}{
		"relative names": {`import { a } from "d/x.js"`, "a", "1", []string{
			`d/x.js js export { a } from "y.js"`, `./d/y.js js export { a } from "../e/z.js"`,
			`e/z.js js export { a } from "/b.js"`, `b.js js export const a = 1`}},
		"text, JSON and data": {`import t from "t"; import j from "j"; import d from "d"`,
			"[t, j.x, d.constructor.name, new Uint8Array(d)]", "é,1,ArrayBuffer,0,255",
			[]string{"t text é", `j json {"x":1}`, "d data \x00\xff"}},
		"built-in modules": {`import p from "path"; import u from "node:url"`,
			`[p.sep, u, (await import("node:os")).EOL.length, Buffer.from("a").toString("hex")]`,
			"/,mine,1,61",
			[]string{"path js export default 1", `node:url js export default "mine"`}},
		"no CommonJS globals": {"", "[typeof require, typeof module, process.env.NODE_ENV]",
			"undefined,undefined,", nil},
		"import runs a module late": {"globalThis.n = 1", `(await import("./b.js")).a`, "1",
			[]string{"b.js js export const a = await globalThis.n"}},
		"computed import": {`import { get } from "d/x.js"`,
			`[(await get("b")).a, (await import("node:" + "path".trim())).sep, "import(x)"]`,
			"2,/,import(x)", []string{"d/b.js js export const a = await 2",
				"d/x.js js // é\r\nexport const é = 'é', get = n => import(`./${n}.js`)",
				`unused.js js import "nothing"; throw 1`}},
		"missing import": {"", `await import("./a/../b.js")` + failure,
			"Error: No such module \"b.js\".", nil},
		"missing computed import": {"", `await import("b.js".trim())` + failure,
			"Error: No such module \"b.js\".", nil},
		"missing static import": {"", `await import("a/x.js").catch(e => e + e.stack)`,
			"Error: No such module \"q/no.js\".\n  imported from \"a/x.js\"",
			[]string{`a/x.js js import { a } from "../q/no.js"; export default () => a`}},
		"import above the root": {"", `await import("../main.js")` + failure,
			`TypeError: Invalid module specifier "../main.js".`, nil},
		"CommonJS": {`import c from "d/c.js"`, "c.all", "/,1,5,/d/c.js,/d,7,function", []string{
			`d/c.js cjs #!/bin/node
			exports.early = 7
			exports.all = [require("path").sep, require("../" + "j".trim()).x, require("./e.js"),
				__filename, __dirname, require("./cycle.js"),
				typeof require("cloudflare:workers").RpcTarget]`,
			`d/cycle.js cjs module.exports = require("./c.js").early`, `j json {"x":1}`,
			"d/e.js js export default 5", "waits.js js await 1"}},
		"missing require": {`import c from "c"`, "c", `No such module "zz".`,
			[]string{`c cjs try { require("zz") } catch (e) { module.exports = e.message }`}},
		"lowered syntax": {`const log = []
			async function* items() { try { yield 1 } finally { await 0; log.push("closed") } }
			{ using r = { [Symbol.dispose]() { log.push("disposed") } } }
			for await (const item of items()) break
			log.push("after")`, "log", "disposed,closed,after", nil},
	} {
		t.Run(name, func(t *testing.T) {
			main := "main.js js " + c.head + `
				import { DurableObject } from "cloudflare:workers"
				export class A extends DurableObject {
					async run() { return String(` + c.value + ") } }"
			code, _, err := join.Join("main.js", modules(append(c.others, main)...))
			if err != nil {
				t.Fatal(err)
			}
			// The comment tells jstest the name of the class.
			got := jstest.New(t, string(code)+"// export class A").Call("A/a", "run", nil)
			if got != strconv.Quote(c.want) {
				t.Errorf("got %s, want %q", got, c.want)
			}
		})
	}
}

func TestErrors(t *testing.T) {
	for want, all := range map[string][]string{
		"SyntaxError: Unexpected token ';'\n  at main.js:1:8": {"main.js js let é = ;"},
		"Error: No such module: main.js":                      {"b.js js 1"},
		"TypeError: Main module must be an ES module.":        {"main.js cjs 1"},
		`TypeError: Invalid module name "/b.js".`:             {"main.js js 1", "/b.js js 1"},
		`TypeError: The module "b" has the unknown type "py".`: {`main.js js import "b"`,
			"b py 1"},
		"SyntaxError: The requested module './b.js' does not provide an export named 'q'\n" +
			"  at main.js:1:8": {`main.js js import {q} from "./b.js"; q()`,
			"b.js js export let a"},
	} {
		if _, _, err := join.Join("main.js", modules(all...)); err == nil || err.Error() != want {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestFilesStayOut(t *testing.T) {
	file := filepath.ToSlash(filepath.Join(t.TempDir(), "a.json"))
	content := `{"version":3,"sources":["private"],"mappings":"AAAA"}`
	if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}

	for _, source := range []string{
		`export { default } from "` + file + `"`,
		"export default n => import(`./" + filepath.Dir(file) + "/${n}.json`)",
		"export default n => require(`./" + filepath.Dir(file) + "/${n}.json`)",
		"export default 1\n//# sourceMappingURL=file://" + file,
	} {
		code, sourceMap, err := join.Join("main.js", modules("main.js js "+source))
		if err != nil || strings.Contains(string(code)+string(sourceMap), "private") {
			t.Errorf("%s: %v\n%s%s", source, err, code, sourceMap)
		}
	}
}

func TestSourceMapNamesTheModules(t *testing.T) {
	result, err := join.Func(engine.Args{"main.js", []any{
		[]any{"main.js", "js", `import "d/b.js"`},
		[]any{"d/b.js", "js", []byte("\n\n  mark()")}}})
	if err != nil {
		t.Fatal(err)
	}
	out := engine.Args(result.([]any))
	positions, err := sourcemap.Parse("", out.Bytes(1))
	if err != nil {
		t.Fatal(err)
	}

	before, _, _ := strings.Cut(string(out.Bytes(0)), "mark()")
	file, _, line, column, _ := positions.Source(strings.Count(before, "\n")+1, 0)
	if file != "d/b.js" || line != 3 || column != 2 {
		t.Errorf("got %s:%d:%d", file, line, column)
	}
}

func BenchmarkSmallModule(b *testing.B) {
	all := modules(`main.js js export default { fetch() { return new Response("ok") } }`)
	for b.Loop() {
		if _, _, err := join.Join("main.js", all); err != nil {
			b.Fatal(err)
		}
	}
}
