//go:build slow

package workerstest

import (
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/shell/local"
)

// notesCode answers /METHOD/ARGUMENT with that method of one object.
const notesCode = `import { DurableObject } from "cloudflare:workers"
export class Note extends DurableObject {
	constructor(ctx, env) {
		super(ctx, env)
		ctx.blockConcurrencyWhile(async () => { this.born = await ctx.storage.getCurrentBookmark() })
	}
	async fetch(request) { return new Response(await this.get() + await request.text()) }
	get() { return this.ctx.storage.kv.get("text") ?? "" }
	put(text) {
		this.ctx.storage.put("text", text)
		return this.ctx.storage.getCurrentBookmark()
	}
	async isOrdered() {
		const now = await this.ctx.storage.transaction(() => this.ctx.storage.getCurrentBookmark())
		return this.born < now && now <= await this.ctx.storage.getBookmarkForTime(new Date())
	}
	async restore(bookmark) {
		this.ctx.abort(await this.ctx.storage.onNextSessionRestoreBookmark(bookmark))
	}
}
export default {
	async fetch(request, env) {
		const [, method, arg] = new URL(request.url).pathname.split("/")
		const note = () => env.NOTES.getByName("n")
		if (method !== "restore") return new Response(await note()[method](arg))

		const undo = await note().restore(arg).catch((e) => e.message)
		const next = await note().fetch("http://note/", { method: "POST", body: " " + undo })
		return new Response(await next.text())
	},
}`

func TestBookmarksRestoreOnBothEngines(t *testing.T) {
	t.Parallel()
	for _, engine := range []string{"quickjs", "v8"} {
		t.Run(engine, func(t *testing.T) {
			if engine == "v8" {
				findNodeJS(t)
			}
			dir := t.TempDir()
			save(t, dir, files{"w.js": notesCode, "wrangler.json": `{"name": "notes", "main": "w.js",
				"compatibility_date": "2026-06-01",
				"durable_objects": {"bindings": [{"name": "NOTES", "class_name": "Note"}]},
				"migrations": [{"tag": "v1", "new_sqlite_classes": ["Note"]}]}`})
			c := startCluster(t, dir, 1, false, "slow", func(o *local.Options) { o.Backup = true })
			c.does("deploy", "--engine", engine).lacks("Bookmark")
			ask := func(path string) string {
				status, body, err := fetch(c.All[0], "", path)
				if status != 200 {
					t.Fatalf("%s: got %d %q, %v", path, status, body, err)
				}
				return body
			}

			good := ask("/put/good")
			ask("/put/bad")
			c.answers("", "/isOrdered", "true")
			text, undo, _ := strings.Cut(ask("/restore/"+good), " ")
			if text != "good" {
				t.Fatalf("the call after the abort has seen %q (%s)", text, undo)
			}
			c.does("rewind", "Note/n", "--at", undo, "--yes")
			c.answers("", "/get", "bad")
		})
	}
}
