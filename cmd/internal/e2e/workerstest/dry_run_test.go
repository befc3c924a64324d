//go:build slow

package workerstest

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"
)

const plainCode = `export default { fetch: () => new Response("ok") }`

func configWith(keys string) string {
	return `{"name": "w", "main": "w.js", "compatibility_date": "2026-06-01", ` + keys + `}`
}

func TestDryRunRefusesOnlyWhatNoClusterTakes(t *testing.T) {
	t.Parallel()
	const bound = `"durable_objects": {"bindings": [{"name": "B", "class_name": "O"}]},`
	const created = `"migrations": [{"tag": "v1", "new_sqlite_classes": ["O"]}]`
	for _, x := range []struct {
		keys, code, flags, says string
		refused                 bool
	}{
		{keys: bound + created, says: "does not export class O", refused: true},
		{keys: `"migrations": [{"tag": "a"}, {"tag": "a"}]`, says: "tag of its own", refused: true},
		{keys: `"migrations": [{"tag": "a", "transferred_classes": [{"to": "O"}]}]`,
			says: "transfer of class O", refused: true},
		{flags: "--routes", says: "has no routes", refused: true},
		{flags: "--host a*b", says: `a\*b`, refused: true},

		{keys: bound, says: "class O.* as a Go class"},
		{keys: created, says: "class O.* unless the cluster has that class"},
		{keys: `"migrations": [{"tag": "v2", "deleted_classes": ["O"]}]`, says: "deletes class O"},
		{keys: bound + `"migrations": [{"tag": "v2", "deleted_classes": ["O"]}]`,
			code: "export class O {}", says: "has applied that migration"},
		{keys: bound + `"migrations": [{"tag": "v2",
			"renamed_classes": [{"from": "N", "to": "O"}]}]`,
			code: "export class O {}", says: "renames class N"},
		{keys: `"durable_objects": {"bindings": [{"name": "B", "class_name": "O",
			"script_name": "far"}]}`, says: "class O of the Worker far; the deployment fails"},
		{keys: `"services": [{"binding": "S", "service": "far"}]`, says: "far; each use throws"},
		{keys: `"secrets": {"required": ["KEY"]}`, says: "secret put KEY"},
		{flags: "--percent 10", says: "--percent fails unless"},
		{code: "export const load = () =>\nimport('./a.wasm?module')",
			says: `(?s)w.js:2:8: WebAssembly \(./a.wasm\?module\) is not .*use --engine v8`},
		{code: `export { load } from "p"`, says: `node_modules/p/index.js:1:\d+: WebAssembly`},
	} {
		c := &cluster{t: t, project: t.TempDir()}
		save(t, c.project, files{"wrangler.jsonc": configWith(x.keys),
			"w.js":                    x.code + "\n" + plainCode,
			"node_modules/p/index.js": `exports.load = () => require("./p.wasm")`})
		args := strings.Fields("deploy --dry-run " + x.flags)
		if x.refused {
			c.refuses(args...).says(x.says)
		} else {
			c.does(args...).says("Warning: .*"+x.says, "w loads")
		}
	}
}

func TestLocalSecretsAreNeitherPrintedNorUploaded(t *testing.T) {
	t.Parallel()
	c := startCluster(t, t.TempDir(), 1, false, "slow")
	write := func(top string) {
		save(t, c.project, files{"wrangler.jsonc": configWith(`"assets": {"directory": "."}`),
			".dev.vars": "KEY=sesame-sesame\nPIN=4711",
			"w.js":      "import { env } from 'cloudflare:workers'\n" + top + "\n" + plainCode})
	}
	hides := func(r ran) {
		t.Helper()
		if text := r.out + r.errors; strings.Contains(text, "sesame") ||
			strings.Contains(text, "4711") {
			t.Errorf("a secret is printed: %s", text)
		}
	}
	const tell = "console.warn(env.KEY); throw new Error(`bad ${env.KEY} ${env.PIN}`)"
	write(tell)
	hides(c.refuses("deploy", "--dry-run").says(`bad \[secret KEY`))
	write("if (env.KEY) { " + tell + " }")
	hides(c.does("deploy", "--dry-run").says("but not with them"))

	write(`if (!env.KEY) throw new Error("KEY is unset")`)
	hides(c.does("deploy", "--dry-run").says("only with the local secrets", "secret put"))
	c.refuses("deploy").says("KEY is unset")
	c.run(0, "real", "secret", "put", "KEY")
	c.does("deploy")
	c.does("secret", "list").says("^KEY\n$")
	c.answers("", "/.dev.vars", "ok")
}

func TestGeneratedSettingsDeploy(t *testing.T) {
	t.Parallel()
	c := startCluster(t, t.TempDir(), 2, false, "slow")
	const code = `let born
		export class O { fetch() { return new Response(born ??= crypto.randomUUID()) } }
		export default { tail() {}, async fetch(request, env) {
			const { pathname } = new URL(request.url)
			if (pathname === "/born") return env.O.getByName("a").fetch(request)
			if (pathname === "/") return Response.json(env.VERSION)
			return new Response(typeof env.IMAGES)
		} }`
	save(t, c.project, files{"w.js": code, "wrangler.jsonc": configWith(`
		"images": {"binding": "IMAGES"}, "version_metadata": {"binding": "VERSION"},
		"durable_objects": {"bindings": [{"name": "O", "class_name": "O"}]}`)})
	warnings := []string{"Warning: .*IMAGES", "Warning: the handler tail"}
	c.does("deploy", "--dry-run").says(warnings...)
	began := time.Now().Truncate(time.Millisecond)
	id := c.does("deploy", "--json").says(warnings...).deployed().Version
	c.answers("", "/images", "undefined")

	port := &process{t: t, url: "http://" + c.All[0].Web}
	text, born := port.get("/"), port.get("/born")
	var got struct {
		ID        string
		Tag       *string
		Timestamp time.Time
	}
	check(t, json.Unmarshal([]byte(text), &got))
	if got.ID != id || got.Tag == nil || got.Timestamp.Before(began) {
		t.Errorf("got %s for version %s", text, id)
	}
	c.does("deploy", "--message", "again")
	c.answers("", "/", text) // on each node
	c.answers("", "/born", born)

	save(t, c.project, files{"w.js": code + "\nborn = 'next'"})
	next := c.does("deploy", "--json").deployed().Version
	if !strings.Contains(port.get("/"), next) {
		t.Errorf("want version %s", next)
	}
	c.does("rollback")
	c.answers("", "/", text)
}

// saveViteMall returns the mall as Vite's build leaves it, with the Workers in the wrong order.
func saveViteMall(t *testing.T) string {
	dir := saveMall(t)
	save(t, dir, files{".wrangler/deploy/config.json": `{"configPath": "../../front/wrangler.json",
		"auxiliaryWorkers": [{"configPath": "../../back/wrangler.json"},
			{"configPath": "../../deep/wrangler.json"}]}`})
	return dir
}

func TestDeployTakesTheAuxiliaryWorkersOfVite(t *testing.T) {
	t.Parallel()
	dir := saveViteMall(t)
	c := startCluster(t, dir, 1, false, "slow")
	withKeys := func(keys, name, next string) files {
		return files{name + "/wrangler.json": "{" + keys + "," + mallConfig(name, next)[1:]}
	}
	dry := c.does("deploy", "--dry-run").says("(?s)deep loads.*back loads.*front loads")
	if dry.errors != "" {
		t.Errorf("the dry run has warned: %s", dry.errors)
	}
	c.does("deploy", "--dry-run", "--json").says(`(?s)^{\s*"worker": *"front".*"auxiliary".*"deep"`)

	// A mistake in the last Worker keeps the first from being deployed.
	save(t, dir, files{"front/w.js": mallCode + "throw new Error('at the top')"})
	c.refuses("deploy").says("at the top")
	save(t, dir, files{"front/w.js": mallCode})
	save(t, dir, withKeys(`"secrets": {"required": ["KEY"]}`, "front", "back"))
	c.refuses("deploy").says("requires the secret KEY")
	c.refuses("deployments", "--name", "deep").says("has no Worker deep")
	c.run(0, "real", "secret", "put", "KEY")

	// back and deep bind each other's classes. Only the entry Worker gets the other hosts.
	save(t, dir, withKeys(`"routes": ["deep.test/*"]`, "deep", "back"))
	if r := c.does("deploy").says("(?s)Deployed back.*no address.*Deployed deep.*Hosts: " +
		`deep.test\..*Deployed front`); r.errors != "" {
		t.Errorf("deploy has warned: %s", r.errors)
	}
	c.answers("", "/", "key real")
	c.answers("", "/next/next", "key undefined")
	port := &process{t: t, url: "http://" + c.All[0].Web}
	if got := port.get("/next/far") + port.get("/next/next/far"); got != "1010" {
		t.Errorf("got %s", got)
	}

	// Only a changed Worker is split.
	save(t, dir, files{"back/w.js": mallCode + "globalThis.changed = true"})
	var all struct {
		Hosts     []string
		Split     struct{ Percent int }
		Auxiliary []struct {
			Worker  string
			Private bool
			Split   struct{ Percent int }
		}
	}
	r := c.does("deploy", "--percent", "10", "--host", "front.test", "--json")
	check(t, json.Unmarshal([]byte(r.out), &all))
	if got := fmt.Sprint(all); got != "{[front.test] {0} [{back true {10}} {deep false {0}}]}" {
		t.Errorf("got %s", got)
	}
}
