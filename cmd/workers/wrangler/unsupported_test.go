package wrangler

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// Each line that must be reported ends with "//: " and the name.
var unsupportedProject = files{
	"wrangler.jsonc": `{"name": "w", "main": "src/index.ts", "ai": {"binding": "MODELS"},
		"browser": {"binding": "AI"}} //: the binding AI (browser)`,
	"src/index.ts": `import crypto, { setEngine as use, createHash, setFips } from "node:crypto"
		import * as all from "node:crypto"
		import { RpcStub, RpcTarget, env, restore } from "cloudflare:workers"
		import { exec, Child, works } from "node:child_process"
		import { unused } from "library"
		import main, { named } from "modern"
		import data from "modern/package.json" with { type: "json" }
		main(named(), data)
		import { guarded } from "./guarded.js"
		import { required } from "./required.cjs"
		class Stub extends RpcStub { [restore]() {} } //: cloudflare:workers.restore
		function neverCalled() { setFips() }
		export default { async fetch(request: EventSource, bindings) {
			new EventSource().close() //: EventSource
			new globalThis.EventSource //: EventSource
			console.log("é new EventSource() env.AI", request.EventSource) // new EventSource()
			use() //: node:crypto.setEngine
			crypto.setEngine() //: node:crypto.setEngine
			request.wrap(all.setFips) //: node:crypto.setFips
			crypto.absent() //: node:crypto.absent
			await WebAssembly.compile() //: WebAssembly
			request.list = [...Math.absent()] //: Math.absent
			exec() //: node:child_process.exec
			new Child() //: node:child_process.Child
			env.AI.run() //: the binding AI (browser)
			this.env.AI.run() //: the binding AI (browser)
			this.ctx.facets.get("a")
			const { secureHeapUsed: late } = await import("node:crypto")
			late() //: node:crypto.secureHeapUsed
			void (await import("crypto")).setFips() //: node:crypto.setFips
			request.wrap(await import("crypto")).own()
			await import("cloudflare:sockets").then((module) => module).catch(() => {})
			bindings.MODELS.run("@cf/a/flux-1") //: the model @cf/a/flux-1
			bindings.MODELS.run<"@cf/a/whisper">(name) //: the model @cf/a/whisper
			bindings.MODELS.run("@cf/meta/llama-3.1-8b-instruct")
			new TailEvent(process.env.URL.trim(), process.browser, globalThis.own.call())
			return [createHash("md5"), new RpcTarget(), works(), guarded, required, unused, Stub]
		} }`,
	"src/guarded.js": `export function guarded(EventSource) {
			if (typeof WebAssembly !== "undefined") WebAssembly.compile()
			if ("a" in performance) performance.a()
			if (performance.b) performance.b()
			performance.c?.()
			return new EventSource()
		}`,
	"src/required.cjs": `const whole = require("crypto")
		exports.required = [() => {
			const { setFips } = whole
			whole.setEngine("do not call setFips()") //: node:crypto.setEngine
			setFips() //: node:crypto.setFips
		}, (setFips) => {
			setFips()
		}]`,
	"node_modules/modern/package.json": `{"type": "module"}`,
	"node_modules/modern/index.js":     `export function named() {}; export default named`,
	"node_modules/library/index.js": `globalThis.TailEvent = class {}
		export const unused = () => new EventSource()`,
	"node_modules/unenv/dist/runtime/node/child_process.mjs": `export const works = () => {},
		exec = Object.assign(() => {}, { __unenv__: true }),
		Child = (name => class { constructor() { throw ` + "`[unenv] ${name} is not`" + ` } })()`,
}

func TestUnsupportedUsesHaveTheirLines(t *testing.T) {
	var got, want []string
	for file, text := range unsupportedProject {
		for i, line := range strings.Split(text, "\n") {
			if _, name, ok := strings.Cut(line, "//: "); ok {
				want = append(want, fmt.Sprintf("%s:%d %s", file, i+1, name))
			}
		}
	}
	enter(t, unenvIn("node_modules/unenv", unsupportedProject))
	p, u := build(t, Options{})
	uses, err := p.FindUnsupported(func(code []byte) error {
		u.Code = code
		_, err := tryLoad(t, u)
		return err
	})
	same(t, err, nil)
	for _, use := range uses {
		got = append(got, use.Place[:strings.LastIndex(use.Place, ":")]+" "+use.Name)
	}
	slices.Sort(got)
	slices.Sort(want)
	same(t, got, want)
}
