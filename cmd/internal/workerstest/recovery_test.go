//go:build slow

package workerstest

import (
	"slices"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/local"
)

// cartsCode answers /KEY/METHOD with that method of the cart. Each release has another RELEASE.
const cartsCode = `import { DurableObject } from "cloudflare:workers"
const release = "RELEASE"
export class Cart extends DurableObject {
	constructor(ctx, env) {
		super(ctx, env)
		this.sql = ctx.storage.sql
		this.sql.exec("CREATE TABLE IF NOT EXISTS cart (total TEXT)")
		if (ctx.id.name === "constructed") this.write()
	}
	read() { return this.sql.exec("SELECT total FROM cart").toArray().at(-1)?.total ?? "" }
	write() { this.sql.exec("INSERT INTO cart VALUES (?)", release) }
	put() { this.ctx.storage.kv.put("total", release) }
	clear() { return this.ctx.storage.deleteAll() }
	large() {
		for (let i = 0; i < 12; i++) this.ctx.storage.kv.put("k" + i, new Uint8Array(1 << 20))
	}
	revert() {
		try { this.ctx.storage.transactionSync(() => { this.write(); throw 0 }) } catch {}
	}
	arm() { return this.ctx.storage.setAlarm(Date.now() + 3600_000) }
	alarm() { this.write() }
}
export default {
	async fetch(request, env) {
		const [, key, method] = new URL(request.url).pathname.split("/")
		return new Response(await env.CARTS.getByName(key)[method]() ?? "")
	},
}`

// carts is a cluster with a backup, which runs the release "good" of cartsCode.
type carts struct{ *cluster }

func startCarts(t *testing.T, changes ...func(*local.Options)) (_ carts, good string) {
	dir := t.TempDir()
	save(t, dir, files{"wrangler.jsonc": `{"name": "shop", "main": "index.js",
		"compatibility_date": "2026-06-01",
		"durable_objects": {"bindings": [{"name": "CARTS", "class_name": "Cart"}]},
		"migrations": [{"tag": "v1", "new_sqlite_classes": ["Cart"]}]}`})
	c := carts{startCluster(t, dir, 1, false, "slow", append(changes, enableBackup)...)}
	return c, c.release("good")
}

func (c carts) edit(release string) {
	save(c.t, c.project, files{"index.js": strings.Replace(cartsCode, "RELEASE", release, 1)})
}

func (c carts) release(name string) (version string) {
	c.edit(name)
	return c.does("deploy", "--json").deployed().Version
}

// visit calls methods that return nothing, each given as KEY/METHOD.
func (c carts) visit(calls ...string) {
	c.t.Helper()
	for _, call := range calls {
		c.answers("", "/"+call, "")
	}
}

func (c carts) takePoint() string { return strings.TrimSpace(c.does("backup", "now").out) }

// lists fails unless a dry run has printed exactly these carts.
func (r ran) lists(keys ...string) {
	r.t.Helper()
	got := strings.Fields(strings.ReplaceAll(r.out, "Cart/", ""))
	slices.Sort(got)
	if want := slices.Sorted(slices.Values(keys)); !slices.Equal(got, want) {
		r.t.Errorf("%s: got %q, want %q", r.args, got, want)
	}
}

func TestInspectShowsTheVersionThatLastWrote(t *testing.T) {
	t.Parallel()
	c, good := startCarts(t)
	c.visit("read/write", "written/write", "cleared/write", "deleted/write")
	point := c.takePoint()
	bad := c.release("bad")
	c.answers("", "/read/read", "good")
	c.visit("read/revert", "written/write", "cleared/clear")
	c.does("delete", "Cart/deleted", "--yes")

	c.does("inspect", "Cart/read").says("written by +version " + good)
	c.does("inspect", "Cart/written", "--json").says(`"written_by_version": *"` + bad)
	c.does("inspect", "Cart/cleared").lacks("written by")
	c.does("inspect", "Cart/deleted").lacks("written by")
	c.does("objects", "Cart").lists("read", "written")

	c.does("rewind", "Cart/written", "--at", point, "--as", "copy")
	c.does("inspect", "Cart/copy").lacks("written by")
	c.does("rewind", "Cart/written", "--at", point, "--yes")
	c.does("inspect", "Cart/written").says("written by +version " + good)
}
