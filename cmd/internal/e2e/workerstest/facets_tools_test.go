//go:build slow

package workerstest

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
)

// deskCode answers /KEY/METHOD with that method of the desk. Each release has another RELEASE.
const deskCode = `import { DurableObject } from "cloudflare:workers"
export class Drawer extends DurableObject {
	inner(name) { return this.ctx.facets.get(name, () => ({ class: this.ctx.exports.Drawer })) }
	async fill(text, names) {
		const { sql, kv } = this.ctx.storage
		sql.exec("CREATE TABLE IF NOT EXISTS note (text)")
		sql.exec("INSERT INTO note VALUES (?)", text)
		kv.put("last", text)
		if (names.length) await this.inner(names[0]).fill(text + "+", names.slice(1))
	}
	async look(names) {
		const own = this.ctx.storage.kv.get("last") ?? "-"
		return names.length ? own + " " + await this.inner(names[0]).look(names.slice(1)) : own
	}
	grow() { // enough keys that their removal stays a range
		for (let i = 0; i < 2000; i++) this.ctx.storage.kv.put("k" + i, i)
	}
}
const path = ["Agent\0ann", "tool"]
export class Desk extends Drawer {
	write() { return this.fill("RELEASE", path) }
	writeFacet() { return this.inner(path[0]).fill("RELEASE", []) }
	read() { return this.look(path) }
	growFacet() { return this.inner(path[0]).grow() }
	drop() { this.ctx.facets.delete(path[0]) }
}
export default {
	async fetch(request, env) {
		const [, key, method] = new URL(request.url).pathname.split("/")
		return new Response(await env.DESKS.getByName(key)[method]() ?? "")
	},
}`

func TestDataToolsKnowAWorkersFacets(t *testing.T) {
	t.Parallel()
	dir, backup, mirror := t.TempDir(), t.TempDir(), filepath.Join(t.TempDir(), "all.db")
	save(t, dir, files{"wrangler.jsonc": `{"name": "office", "main": "index.js",
		"compatibility_date": "2026-06-01",
		"durable_objects": {"bindings": [{"name": "DESKS", "class_name": "Desk"}]},
		"migrations": [{"tag": "v1", "new_sqlite_classes": ["Desk"]}]}`})
	c := carts{startCluster(t, dir, 1, false, "slow", func(o *local.Options) {
		o.Flags = append(o.Flags, "--backup", backup)
	})}
	release := func(name string) string {
		save(t, dir, files{"index.js": strings.ReplaceAll(deskCode, "RELEASE", name)})
		return c.does("deploy", "--json").deployed().Version
	}
	const all, notes = "good good+ good++", "SELECT group_concat(text) FROM note"
	release("good")
	c.visit("a/write", "b/write")

	c.does("inspect", "Desk/a").says(`stored +1 key`,
		`facet +--facet 'Agent%00ann': 1 key, \d+ bytes, database of \d+ bytes`,
		`facet +--facet 'Agent%00ann' --facet tool: 1 key`)
	c.does("inspect", "Desk/a", "--limit", "1").says("more facets: --cursor").lacks("tool")
	c.does("storage", "Desk/a").says(`^last\t"good"\n$`)
	c.does("storage", "Desk/a", "--facet", "Agent%00ann").says(`^last\t"good\+"\n$`)
	c.does("sql", "Desk/a", notes).says(`\ngood\n`)
	c.does("sql", "Desk/a", notes, "--facet", "Agent%00ann", "--facet", "tool").says(`\ngood\+\+\n`)
	c.refuses("sql", "Desk/a", notes, "--facet", "tool").says("it stores nothing")
	c.refuses("sql", "Desk/a", notes, "--facet", "").says("it stores nothing") // a valid name
	c.does("export", "Desk/a", "--db", "root.db").says("facets have databases")
	c.does("export", "Desk/a", "--db", "facet.db", "--facet", "Agent%00ann")
	c.refuses("import", "--db", "root.db", "Desk/a", "--replace").says("has facets")
	c.does("import", "--db", "facet.db", "Desk/lifted")
	c.does("sql", "Desk/lifted", notes).says(`\ngood\+\n`)
	c.does("verify", "--sql").says("checked 7 SQL databases")

	// The facets are running when their data is replaced.
	c.does("export", "Desk/a", "--out", "a.jsonl")
	c.does("import", "a.jsonl")
	c.visit("a/writeFacet")
	c.answers("", "/a/read", "good good good++")
	c.refuses("import", "a.jsonl").says("differs from the file")
	c.does("import", "a.jsonl", "--replace")
	c.answers("", "/a/read", all)
	c.does("delete", "Desk/a", "--yes")
	c.answers("", "/a/read", "- - -")
	c.does("import", "a.jsonl")
	c.answers("", "/a/read", all)

	const mirrored = `SELECT group_concat(_object || text, ' '),
		(SELECT group_concat(value ->> '$') FROM "Desk._storage" WHERE _object = 'b')
		FROM (SELECT * FROM "Desk:facets.note" WHERE _object ->> 0 = 'b' ORDER BY text)`
	wantMirror := func(want string) {
		t.Helper()
		c.takePoint()
		cmdtest.Run(t, "mirror", "--from", backup, "--out", mirror).Want(t, 0)
		if got := queryPairs(t, mirror, mirrored)[0]; got != [2]string{want, "good"} {
			t.Errorf("the mirror has %q, want %s", got, want)
		}
	}
	wantMirror(`["b","Agent%00ann"]good+ ["b","Agent%00ann","tool"]good++`)

	point := c.takePoint()
	bad := release("bad")
	c.visit("a/writeFacet", "b/growFacet", "b/drop")
	c.answers("", "/lifted/read", "- - -")
	wantMirror("")
	rewind := []string{"rewind", "--class", "Desk", "--at", point, "--version", bad}
	c.does(append(rewind, "--dry-run")...).says(`^Desk/[ab]\nDesk/[ab]\n$`)
	dropped := c.takePoint()
	c.does(append(rewind, "--yes")...)
	c.answers("", "/a/read", all)
	c.answers("", "/b/read", all)
	wantMirror(`["b","Agent%00ann"]good+ ["b","Agent%00ann","tool"]good++`)

	c.does("rewind", "Desk/a", "--at", dropped, "--as", "copy")
	c.answers("", "/copy/read", "good bad good++")
	c.does("rewind", "Desk/b", "--at", dropped, "--yes")
	c.answers("", "/b/read", "good - -")
}
