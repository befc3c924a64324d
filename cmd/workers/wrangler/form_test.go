package wrangler

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/deploy/plan"
)

const storeID = "0123456789abcdef0123456789abcdef"

// makeForm returns a form with further keys of the metadata, and the main module index.js.
func makeForm(t *testing.T, keys, code string) *Form {
	t.Helper()
	f := &Form{Worker: "app", Modules: map[string]Module{"index.js": {typeModule, []byte(code)}},
		FindPrevious: func() (*deploy.Upload, error) { return nil, nil }}
	text := strings.TrimSuffix(`{"main_module": "index.js",`+keys, ",") + "}"
	if err := json.Unmarshal([]byte(text), &f.Metadata); err != nil {
		t.Fatal(err)
	}
	return f
}

func mustReadForm(t *testing.T, f *Form) (*Project, *deploy.Upload) {
	t.Helper()
	p, u, _, err := ReadForm(t.Context(), f)
	if err != nil {
		t.Fatal(err)
	}
	return p, u
}

const (
	sharedKeys = `"compatibility_date": "2026-01-01", "compatibility_flags": ["nodejs_compat"],
		"limits": {"cpu_ms": 9000}, "observability": {"enabled": true},
		"exports": {"Room": {"type": "durable-object", "storage": "sqlite"}},`
	allInFile = sharedKeys + `"vars": {"TEXT": "a<b", "a.b": {"z": 1, "a": [null]}},
		"durable_objects": {"code_update_strategy": {"mode": "deferred", "max_delay": 7},
			"bindings": [{"name": "ROOM", "class_name": "Room"},
				{"name": "FAR", "class_name": "Far", "script_name": "other"}]},
		"services": [{"binding": "S", "service": "other", "entrypoint": "E",
			"props": {"b": 1, "a": 2}}],
		"d1_databases": [{"binding": "D3", "database_id": "` + storeID + `"},
			{"binding": "D4", "database_id": "` + storeID + `"}],
		"kv_namespaces": [{"binding": "KV", "id": "` + storeID + `"}],
		"r2_buckets": [{"binding": "R2", "bucket_name": "files"}],
		"queues": {"producers": [{"binding": "Q", "queue": "jobs", "delivery_delay": 3}]},
		"workflows": [{"binding": "W", "name": "flow", "class_name": "Flow"}],
		"ai": {"binding": "AI"}, "hyperdrive": [{"binding": "PG", "id": "x"}],
		"ratelimits": [{"name": "RL", "namespace_id": "1", "simple": {"limit": 2, "period": 10}}],
		"send_email": [{"name": "MAIL", "allowed_sender_addresses": ["a@b"]}],
		"version_metadata": {"binding": "V"}, "images": {"binding": "IMG"},
		"worker_loaders": [{"binding": "LOADER"}],
		"assets": {"directory": "public", "binding": "A", "html_handling": "none",
			"run_worker_first": ["/api/*"]}`
	allInForm = sharedKeys + `"code_update_strategy": {"mode": "deferred", "max_delay": 7},
		"package_dependencies": [{"name": "x"}], "keep_bindings": ["secret_text", "secret_key"],
		"assets": {"jwt": "x", "config": {"html_handling": "none", "run_worker_first": ["/api/*"],
			"_headers": "/*\n  X-A: b", "_redirects": "/a /b"}},
		"bindings": [{"type": "plain_text", "name": "TEXT", "text": "a<b"},
		{"type": "json", "name": "a.b", "json": {"z": 1, "a": [null]}},
		{"type": "secret_text", "name": "KEY", "text": "hidden"},
		{"type": "durable_object_namespace", "name": "ROOM", "class_name": "Room"},
		{"type": "durable_object_namespace", "name": "FAR", "class_name": "Far",
			"script_name": "other"},
		{"type": "service", "name": "S", "service": "other", "entrypoint": "E",
			"props": {"b": 1, "a": 2}},
		{"type": "d1", "name": "D3", "id": "` + storeID + `"},
		{"type": "d1", "name": "D4", "database_id": "` + storeID + `"},
		{"type": "kv_namespace", "name": "KV", "namespace_id": "` + storeID + `"},
		{"type": "r2_bucket", "name": "R2", "bucket_name": "files"},
		{"type": "queue", "name": "Q", "queue_name": "jobs", "delivery_delay": 3},
		{"type": "workflow", "name": "W", "workflow_name": "flow", "class_name": "Flow"},
		{"type": "ai", "name": "AI"}, {"type": "hyperdrive", "name": "PG", "id": "x"},
		{"type": "worker_loader", "name": "LOADER"},
		{"type": "ratelimit", "name": "RL", "namespace_id": "1", "simple": {"limit": 2, "period": 10}},
		{"type": "send_email", "name": "MAIL", "allowed_sender_addresses": ["a@b"]},
		{"type": "version_metadata", "name": "V"}, {"type": "images", "name": "IMG"},
		{"type": "assets", "name": "A"}]`
)

func TestFormHasTheSettingsOfItsFile(t *testing.T) {
	enter(t, files{"wrangler.jsonc": config(allInFile), "public/_headers": "/*\n  X-A: b",
		"public/_redirects": "/a /b"})
	project, want := build(t, Options{})
	p, got, secrets, err := ReadForm(t.Context(), makeForm(t, allInForm, "export default {}"))
	if err != nil {
		t.Fatal(err)
	}
	want.Code = got.Code
	want.Map = got.Map
	want.Sources = nil
	want.Assets.Files = nil
	same(t, got, want)
	same(t, p.Missing, project.Missing)
	same(t, p.Warnings, []string(nil))
	same(t, secrets, map[string]string{"KEY": "hidden"})
}

func TestFormInheritsBindings(t *testing.T) {
	_, old := mustReadForm(t, makeForm(t, allInForm, "export default {}"))
	inherit := func(keys string, names ...string) *deploy.Upload {
		for i, name := range names {
			names[i] = fmt.Sprintf(`{"type": "inherit", "name": %q}`, name)
		}
		f := makeForm(t, keys+`"bindings": [{"type": "plain_text", "name": "TEXT", "text": "new"},`+
			strings.Join(names, ",")+"]", "export default {}")
		f.FindPrevious = func() (*deploy.Upload, error) { return old, nil }
		_, u := mustReadForm(t, f)
		return u
	}
	u := inherit("", "D3", "ROOM", "AI", "KEY")
	same(t, fmt.Sprint(len(u.Vars), len(u.External), u.External[0].Target, u.Bindings, len(u.Local),
		u.Required), fmt.Sprint(1, 1, storeID, old.Bindings, 1, []string{"KEY"}))
	u = inherit(`"keep_bindings": ["plain_text", "json"],`, "KEY")
	same(t, fmt.Sprintf("%s", u.Vars), `map[TEXT:"new" a.b:{"z":1,"a":[null]}]`)
}

func TestFormListsPendingMigrationsAfterTheOldTag(t *testing.T) {
	_, u := mustReadForm(t, makeForm(t, `"migrations": {"old_tag": "v1", "new_tag": "v3", "steps": [
		{"new_sqlite_classes": ["A"]}, {"renamed_classes": [{"from": "A", "to": "B"}]}]}`,
		"export class B {}"))
	same(t, u.Migrations, []plan.Migration{{Tag: "v1"}, {Tag: "1 before v3", New: []string{"A"}},
		{Tag: "v3", Renamed: map[string]string{"A": "B"}}})
}

func TestFormIsRefused(t *testing.T) {
	bind := func(fields string) string { return `"bindings": [{"name": "X", ` + fields + `}]` }
	for keys, want := range map[string]string{
		bind(`"type": "ai"}, {"name": "X", "type": "images"`): "give each binding its own",
		bind(`"type": "ratelimit"`):                           "the Wrangler file: ratelimits[0] needs",

		`"keep_assets": true`:            "keep_assets is not supported",
		`"keep_bindings": ["d1"]`:        `of the type "d1"`,
		`"tsconfig": "a.json"`:           "unsafe.metadata",
		`"main_module": "other.js"`:      "no JavaScript for its main module",
		`"main_module": ""`:              `needs the key "main"`,
		`"main_module": "a.py"`:          "Python",
		`"compatibility_date": "monday"`: "is not a date",
	} {
		_, _, _, err := ReadForm(t.Context(), makeForm(t, keys, "export default {}"))
		says(t, err, want)
	}
	p, _ := mustReadForm(t, makeForm(t, bind(`"type": "vectorize"`)+`, "logpush": true,
		"tail_consumers": [{"service": "logs"}]`, "export default {}"))
	same(t, p.Missing, []string{"tail_consumers", "the binding X (vectorize)"})
	says(t, p.Warnings, "the key logpush has no effect")
}

func TestFormWithOnlyAssets(t *testing.T) {
	_, u := mustReadForm(t, makeForm(t, `"main_module": "", "assets": {"jwt": "x"}`, ""))
	same(t, load(t, u).Handlers, []string{"fetch"})
}

func TestFormIsBundledAgain(t *testing.T) {
	f := makeForm(t, "", `import text from "./1-a.txt"
		import data from "2-b.bin"
		import { twice } from "./lib/a.js"
		import { Writable } from "node:stream"
		import { isIP } from "net"
		import unused from "node:fs"
		import { EOL as end } from "node:os"
		const closed = []
		const items = { [Symbol.asyncIterator]: () => ({ next: () => ({ done: true }),
			return: () => closed.push("closed") }) }
		for await (const _ of items);
		throw new Error([text, data.byteLength, twice, Buffer.from("a").toString("hex"), closed,
			new URLPattern({ pathname: "/:a" }).test("http://a/b"), typeof Writable, isIP("::1"),
			end.length])`)
	f.Modules["./1-a.txt"] = Module{"text/plain", []byte("text")}
	f.Modules["2-b.bin"] = Module{"application/octet-stream", []byte{0, 255, 1}}
	f.Modules["lib/a.js"] = Module{typeModule, []byte(`export { default as twice } from "../b.cjs"`)}
	f.Modules["b.cjs"] = Module{"application/javascript",
		[]byte(`module.exports = require("path").join("a", "a")`)}
	_, u := mustReadForm(t, f)
	_, err := tryLoad(t, u)
	says(t, err, "text,3,a/a,61,,true,function,6,1")
}

func TestFormKeepsItsSourceMap(t *testing.T) {
	f := makeForm(t, "", "throw new Error('x')\n//# sourceMappingURL=index.js.map")
	f.Modules["index.js.map"] = Module{typeSourceMap,
		[]byte(`{"version": 3, "sources": ["src/own.ts"], "mappings": "AAIA,MAAM"}`)}
	_, u := mustReadForm(t, f)
	_, err := tryLoad(t, u)
	says(t, err, "src/own.ts:5")
}

func TestFormReadsNoFile(t *testing.T) {
	const mark = "from-the-disk"
	enter(t, files{"own.js": `export default "` + mark + `"`,
		"own.map": `{"version": 3, "sources": ["` + mark + `"], "mappings": "AAAA"}`})
	dir, err := filepath.Abs(".")
	same(t, err, nil)
	for _, code := range []string{`export { default } from "DIR/own.js"`,
		`export { default } from "./own.js"`, `export default () => import("DIR/own.js")`,
		"export default name => import(`./DIR/${name}.js`)",
		"export default name => require(`./${name}.js`)",
		"export default {}\n//# sourceMappingURL=file://DIR/own.map",
		"export default {}\n//# sourceMappingURL=DIR/own.map",
	} {
		code = strings.ReplaceAll(code, "DIR", filepath.ToSlash(dir))
		_, u, _, err := ReadForm(t.Context(), makeForm(t, "", code))
		if got := fmt.Sprintf("%s %s %v", u.Code, u.Map, err); strings.Contains(got, mark) {
			t.Errorf("%s gives %s", code, got)
		}
	}
}

func TestFormWithWebAssemblySelectsV8(t *testing.T) {
	for code, want := range map[string]program.Engine{
		`export { default } from "./a.wasm?module"`: program.V8,
		`export default () => import("./a.wasm")`:   "",
	} {
		f := makeForm(t, "", code)
		f.Modules["a.wasm"] = Module{"application/wasm", []byte("\x00asm\x01\x00\x00\x00")}
		p, u := mustReadForm(t, f)
		same(t, u.Engine, want)
		if want == "" {
			says(t, p.Warnings, "ringfence deploy --engine v8")
		}
		f.Engine = program.V8
		_, u = mustReadForm(t, f)
		same(t, len(u.Wasm), 1)
	}
}

func FuzzForm(f *testing.F) {
	f.Add(`{"main_module": "a.js", ` + allInForm + "}")
	f.Add(`{"assets": {}, "bindings": [null], "migrations": {"steps": [null]}}`)
	f.Add(`null`)
	f.Fuzz(func(t *testing.T, text string) {
		form := makeForm(t, `"main_module": ""`, "")
		if json.Unmarshal([]byte(text), &form.Metadata) == nil {
			_, _, _, _ = ReadForm(t.Context(), form) // it must not panic
		}
	})
}
