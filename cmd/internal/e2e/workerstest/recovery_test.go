//go:build slow

package workerstest

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/shell/local"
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
	linger() { this.ctx.waitUntil(scheduler.wait(4000).then(() => this.write())) }
	async mark() { this.ctx.storage.kv.put("mark", await this.ctx.storage.getCurrentBookmark()) }
	async restore() {
		await this.ctx.storage.onNextSessionRestoreBookmark(this.ctx.storage.kv.get("mark"))
	}
	abort() { this.ctx.abort() }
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

func TestRewindSelectsExactlyWhatAVersionWrote(t *testing.T) {
	t.Parallel()
	// All writes between two restore points share a section of the log.
	c, _ := startCarts(t, func(o *local.Options) { o.Flags = append(o.Flags, "--backup-every=1h") })
	for _, key := range strings.Fields("read reverted cleared large armed alarm deleted rewound " +
		"overwritten constructed good") {
		c.visit(key + "/write")
	}
	c.visit("alarm/arm")
	bad := c.release("bad")
	c.visit("before/write", "both/write", "replaced/put", "stale/write")
	point := c.takePoint()

	c.visit("both/write", "replaced/put", "created/write", "cleared/clear", "large/large",
		"armed/arm", "overwritten/put", "rewound/write", "reverted/revert")
	c.answers("", "/read/read", "good")
	c.does("schedule", "run", "Cart/alarm", "--alarm")
	c.awaitOutput(true, "version "+bad, "inspect", "Cart/alarm")
	c.does("delete", "Cart/deleted", "--yes")

	c.release("fixed")
	c.visit("replaced/put", "overwritten/put", "stale/write", "good/write")
	c.does("rewind", "Cart/rewound", "--at", point, "--yes")
	c.does("rollback", bad)
	c.answers("", "/constructed/read", "bad")

	rewind := []string{"rewind", "--class", "Cart", "--at", point}
	ofBad := slices.Concat(rewind, []string{"--version", bad[:6]})
	written := strings.Fields("both replaced created cleared large armed overwritten alarm " +
		"constructed")
	c.does(append(ofBad, "--dry-run")...).lists(written...)
	c.does(append(ofBad, "--dry-run", "--prefix", "c")...).
		lists("created", "cleared", "constructed")
	c.does(append(rewind, "--dry-run")...).lists(append(written, "deleted", "stale", "good")...)
	c.refuses(append(rewind, "--dry-run", "--version", "0000000")...).says("has no version")

	c.does(append(ofBad, "--yes")...).says(`\b9 objects`, `\b2\b.*later`).
		lacks("earlier writes|an import")
	c.does(append(ofBad, "--dry-run")...).lists()
	c.answers("", "/cleared/read", "good")
	c.visit("both/write")
	c.does(append(ofBad, "--dry-run")...).lists("both")
}

func TestRewindCountsEveryObjectThatLosesOtherWrites(t *testing.T) {
	t.Parallel()
	c, _ := startCarts(t)
	c.visit("erased/write", "emptied/write", "imported/write", "alone/write")
	point := c.takePoint()
	c.visit("earlier/write", "erased/write")
	bad := c.release("bad")
	c.visit("earlier/write", "erased/write", "emptied/clear", "imported/write", "alone/write")
	rewind := []string{"rewind", "--class", "Cart", "--at", point, "--version", bad}
	c.does(append(rewind, "--dry-run", "--json")...).says(`"deployed": *true`)
	c.does(append(rewind, "--yes", "--prefix", "none")...).says("is still deployed")

	c.does("rollback")
	c.does("delete", "Cart/erased", "--yes")
	c.does("delete", "Cart/emptied", "--yes")
	exported := c.does("export", "Cart/imported").out
	c.run(0, exported, "import", "-", "--replace")
	c.does(append(rewind, "--dry-run")...).lists("earlier", "imported", "alone")
	c.does(append(rewind, "--dry-run", "--json")...).says(`"later_writes": *0`,
		`"earlier_writes": *1`, `"operator_writes": *1`, `"deployed": *false`)
	done := c.does(append(rewind, "--yes")...).says("0 of them also have later",
		"1 have earlier writes", "1 have an import.*discards")
	done.lacks("still deployed")
	c.answers("", "/erased/read", "")

	undo := strings.Fields(regexp.MustCompile(`rewind --class .* --undo`).FindString(done.out))
	c.visit("alone/write")
	c.does("delete", "Cart/imported", "--yes")
	c.does(append(undo, "--yes")...).says("2 objects", "1 of them have later writes.*discards")
	c.answers("", "/alone/read", "bad")
	c.visit("alone/write")
	c.does(append(undo, "--yes")...).says("nothing to rewind")
	c.answers("", "/alone/read", "good")
}

func TestRewindWaitsForTheLastWriteOfAVersion(t *testing.T) {
	t.Parallel()
	c, _ := startCarts(t)
	c.visit("slow/write")
	point := c.takePoint()
	bad := c.release("bad")
	c.visit("slow/linger")
	c.does("rollback")

	c.does("rewind", "--class", "Cart", "--at", point, "--version", bad, "--yes").
		says("put 1 object")
	c.answers("", "/slow/read", "good")
}

func TestRestoreOfABookmarkIsAWriteOfItsVersion(t *testing.T) {
	t.Parallel()
	c, _ := startCarts(t)
	c.answers("", "/a/read", "")
	c.visit("a/mark", "a/write")
	point := c.takePoint()
	bad := c.release("bad")
	c.visit("a/restore")
	_, _, _ = fetch(c.All[0], "", "/a/abort") // it fails
	c.answers("", "/a/read", "")
	c.does("inspect", "Cart/a").says("written by +version " + bad)

	c.does("rollback")
	c.does("rewind", "--class", "Cart", "--at", point, "--version", bad, "--yes")
	c.answers("", "/a/read", "good")
}

func TestPageOnABadRelease(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../../docs/bad-release.md")
	check(t, err)
	var steps []string
	for _, m := range regexp.MustCompile(`(?m)^    ringfence (.*)`).FindAllSubmatch(page, -1) {
		steps = append(steps, string(m[1]))
	}
	if len(steps) != 6 {
		t.Fatalf("the page has %d commands, want 6", len(steps))
	}

	c, _ := startCarts(t)
	var keys, damaged []string
	for i := range 100 {
		keys = append(keys, fmt.Sprint("cart", i))
		c.visit(keys[i] + "/write")
	}
	c.takePoint()
	holds := func(total string, keys []string) {
		t.Helper()
		for _, key := range keys {
			c.answers("", "/"+key+"/read", total)
		}
	}

	// The page's examples give way to what earlier commands have printed.
	var printed []string
	follow := func(step int, more ...string) ran {
		t.Helper()
		line := strings.NewReplacer(printed...).Replace(steps[step])
		return c.does(append(strings.Fields(line), more...)...)
	}
	adopt := func(r ran, pattern string) {
		t.Helper()
		re := regexp.MustCompile(pattern)
		example, real := re.FindString(string(page)), re.FindString(r.says(pattern).errors+r.out)
		printed = append(printed, example, real)
	}

	c.edit("bad")
	canary := follow(0, "--json").deployed().Split.Next
	for _, key := range keys {
		c.visit(key + "/write")
		if _, total, _ := fetch(c.All[0], "", "/"+key+"/read"); total == "bad" {
			damaged = append(damaged, key)
		}
	}
	if len(damaged) == 0 {
		t.Fatal("the canary has written nothing")
	}
	printed = append(printed, "/ann", "/"+damaged[0])
	follow(1).says("written by +version " + canary)

	rolledBack := follow(2).says("The writes of version " + canary + " remain.\nTo undo them")
	adopt(rolledBack, `--class Cart --version \w+ --at \S+`)
	follow(3).lists(damaged...)
	holds("bad", damaged)

	adopt(follow(4, "--yes"), `--class Cart --at \S+ --undo`)
	holds("good", keys)
	follow(3).lists()

	follow(5, "--yes")
	holds("bad", damaged)
	follow(3).lists(damaged...)
}
