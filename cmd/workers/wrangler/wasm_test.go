package wrangler

import (
	"bytes"
	"maps"
	"testing"

	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/node/deploy"
)

// tinyWasm is a module with only a custom section, whose bytes are not UTF-8.
const tinyWasm = "\x00asm\x01\x00\x00\x00\x00\x03\x01a\xff"

func enterWithWasm(t *testing.T, keys, code string) {
	enter(t, files{"wrangler.jsonc": config(keys), "src/index.ts": code,
		"src/a.wasm": tinyWasm, "src/a.mod": tinyWasm,
		"node_modules/p/package.json":   `{"exports": "./index.js"}`,
		"node_modules/p/index.js":       `export { default } from "./p.wasm"`,
		"node_modules/p/p.wasm":         tinyWasm,
		"node_modules/late/index.js":    `exports.load = () => require("../p/p.wasm")`,
		"node_modules/off/package.json": `{"browser": {"./off.wasm": false}}`,
		"node_modules/off/index.js":     `import "./off.wasm"`,
		"node_modules/off/off.wasm":     tinyWasm})
}

func tryBundleFor(t *testing.T, engine program.Engine) (*Project, *deploy.Upload, error) {
	p, err := Read(Options{})
	same(t, err, nil)
	p.Engine = engine
	u, err := p.Bundle()
	return p, u, err
}

func bundleFor(t *testing.T, engine program.Engine) (*Project, *deploy.Upload) {
	t.Helper()
	p, u, err := tryBundleFor(t, engine)
	if err != nil {
		t.Fatal(err)
	}
	return p, u
}

// checkWasm holds that an upload has one real module, also after the editor has bundled it again.
func checkWasm(t *testing.T, u *deploy.Upload) {
	t.Helper()
	same(t, u.Engine, program.V8)
	name := nameWasm([]byte(tinyWasm))
	for _, u := range []*deploy.Upload{u, rebundle(t, u, nil)} {
		same(t, u.Wasm, map[string][]byte{name: []byte(tinyWasm)})
		says(t, string(u.Code), "from "+quote(name))
		same(t, bytes.Contains(u.Code, []byte("not supported")), false)
	}
}

func TestAStaticImportOfWasmSelectsV8(t *testing.T) {
	for code, keys := range map[string]string{
		`export { default } from "./a.wasm"`:        "",
		`export { default } from "./a.wasm?module"`: "",
		`export { default } from "p"`:               "",
		`export { default } from "p/p.wasm"`:        "",
		`export { default } from "a.wasm?module"`:   `"no_bundle": true`,
		`export { default } from "./a.mod"`: `"rules": [{"type": "CompiledWasm",
			"globs": ["**/*.mod"]}]`,
		`import "./a.wasm"; export default () => import("./a.wasm")`: "",
	} {
		t.Run(code, func(t *testing.T) {
			enterWithWasm(t, keys, code)
			p, u := bundleFor(t, "")
			checkWasm(t, u)
			same(t, p.Warnings, []string(nil))

			_, _, err := tryBundleFor(t, program.QuickJS)
			says(t, err, ": WebAssembly is not supported by Ringfence on QuickJS; use --engine v8")
			_, chosen := bundleFor(t, program.V8)
			same(t, chosen, u)
		})
	}
}

func TestTheTextOfAnErrorSelectsNoEngine(t *testing.T) {
	enterWithWasm(t, "", `import "./`+errNeedsV8.Error()+`"`)
	p, err := Read(Options{})
	same(t, err, nil)
	var u deploy.Upload
	says(t, p.bundleCode(&u), "there is no such file")
	same(t, u.Engine, program.Engine(""))
}

// These projects run on QuickJS, so they must not change their engine.
func TestOtherImportsOfWasmStayOnQuickJS(t *testing.T) {
	for code, keys := range map[string]string{
		`export const load = () => import("./a.wasm")`:    "",
		`export const load = () => import("./gone.wasm")`: "",
		`export { load } from "late"`:                     "",
		`import "off"`:                                    "",
		`import type m from "./a.wasm"`:                   "",
		`export { default as bytes } from "./a.wasm"`: `"rules": [{"type": "Data",
			"globs": ["**/*.wasm"]}]`,
	} {
		t.Run(code, func(t *testing.T) {
			enterWithWasm(t, keys, code+"\nexport default {}")
			_, u := bundleFor(t, "")
			same(t, u.Engine, program.Engine(""))
			same(t, len(u.Wasm), 0)
			load(t, u)
		})
	}
}

func TestADynamicImportOfWasmIsRealOnV8(t *testing.T) {
	for _, code := range []string{`export const load = () => import("./a.wasm?module")`,
		`export { load } from "late"`} {
		enterWithWasm(t, "", code)
		p, _ := bundleFor(t, "")
		says(t, p.wasmImports, "WebAssembly (")
		p, u := bundleFor(t, program.V8)
		checkWasm(t, u)
		same(t, p.wasmImports, []Use(nil))
	}
}

func TestBothEnginesGetTheSameCode(t *testing.T) {
	enter(t, files{"src/index.ts": `export default { async fetch(request) {
		using r = request; for await (const chunk of r.body) Buffer.from(chunk) } }`})
	_, quickJS := bundleFor(t, program.QuickJS)
	_, v8 := bundleFor(t, program.V8)
	same(t, string(v8.Code), string(quickJS.Code))
}

func TestAnEditDropsAndRestoresWasm(t *testing.T) {
	const code = `export { default } from "./a.wasm"`
	enterWithWasm(t, "", code)
	_, u := bundleFor(t, "")
	without := rebundle(t, u, map[string][]byte{"src/index.ts": []byte("export default {}")})
	same(t, len(without.Wasm), 0)
	same(t, rebundle(t, without, map[string][]byte{"src/index.ts": []byte(code)}).Wasm, u.Wasm)
}

func TestACacheFollowsWasm(t *testing.T) {
	enterWithWasm(t, "", `export { default } from "./a.wasm"`)
	var cache Cache
	for i, step := range []files{{}, {}, {"src/a.wasm": tinyWasm + "\x00\x01\x00"},
		{"src/index.ts": `export default () => import("./a.wasm")`}} {
		write(t, step)
		_, want := bundleFor(t, "")
		p, _ := Read(Options{})
		p.Cache = &cache
		got, err := p.Bundle()
		if err != nil || got.Engine != want.Engine || !bytes.Equal(got.Code, want.Code) ||
			!maps.EqualFunc(got.Wasm, want.Wasm, bytes.Equal) {
			t.Fatalf("step %d: got %+v, %v\nwant %+v", i, got, err, want)
		}
	}
}
