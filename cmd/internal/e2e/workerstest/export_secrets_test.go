//go:build slow

package workerstest

import (
	"encoding/base64"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// awaitAnswer waits until the first node has noticed an imported deployment.
func (c *cluster) awaitAnswer(path, want string) {
	c.t.Helper()
	(&process{t: c.t}).until(path+" "+want, func() bool {
		_, got, _ := fetch(c.All[0], "", path)
		return got == want
	})
}

func TestExportHasSecretsOnlyOnRequest(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	save(t, dir, files{"index.js": `export default { fetch(request, env) {
		try { return new Response("is " + env[new URL(request.url).pathname.slice(1)]) }
		catch (e) { return new Response(e.message.split(":")[0]) } } }`,
		"wrangler.json": `{"name": "shop", "main": "index.js", "compatibility_date": "2026-06-01",
		"vars": {"OPEN": "open"}, "secrets": {"required": ["A", "B"]}}`})
	from := startCluster(t, dir, 1, false, "slow")
	for _, name := range []string{"A", "B", "C"} {
		from.run(0, "hush-"+name, "secret", "put", name)
	}
	from.does("deploy")
	from.does("export", "--out", "bare.jsonl").says("pass --secrets")
	from.does("export", "--secrets", "--out", "full.jsonl")
	bare, err := os.ReadFile(filepath.Join(dir, "bare.jsonl"))
	check(t, err)
	if strings.Contains(string(bare), "hush-") {
		t.Fatalf("a plain export has a secret: %s", bare)
	}

	for _, flag := range []string{"--json", "--replace"} {
		if out := from.does("import", "bare.jsonl", flag).out; strings.Contains(out, "secret") {
			t.Errorf("a cluster misses the secrets that it has: %s", out)
		}
	}
	from.answers("", "/A", "is hush-A")

	to := startCluster(t, dir, 1, false, "slow")
	for range 2 {
		to.does("import", "bare.jsonl").says("secret put A --name shop", "secret put C --name shop")
	}
	to.awaitAnswer("/OPEN", "is open")
	to.answers("", "/A", "cannot read the secret A")
	to.run(0, "new", "secret", "put", "A", "--name", "shop")
	to.answers("", "/A", "is new")
	to.answers("", "/B", "cannot read the secret B")
	to.does("secret", "delete", "C")
	to.answers("", "/C", "is undefined")
	to.refuses("deploy").says("requires the secret B")

	full := startCluster(t, dir, 1, false, "slow")
	full.does("import", "full.jsonl")
	full.awaitAnswer("/B", "is hush-B")

	// A later export with the values fills in only those that are missing.
	to.does("import", "--skip-existing", "full.jsonl").says("Set 1 missing secret")
	to.answers("", "/A", "is new")
	to.answers("", "/B", "is hush-B")
	to.answers("", "/C", "is undefined")

	same := startCluster(t, dir, 1, false, "slow")
	same.does("import", "bare.jsonl")
	same.does("import", "--replace", "full.jsonl").says("Set 3 missing secrets")
	same.answers("", "/C", "is hush-C")
}

func TestMissingSecretsAreSetInTurn(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	save(t, dir, files{"index.js": `import { env } from "cloudflare:workers"
		const both = env.A + " " + env.B
		if (env.A === "wrong") throw new Error("A is bad")
		export default { fetch: () => new Response(both) }`,
		"wrangler.json": `{"name": "shop", "main": "index.js", "compatibility_date": "2026-06-01"}`})
	from := startCluster(t, dir, 1, false, "slow")
	from.run(0, "A=1\nB=2\nC=3\nD=4\nE=5\nF=6\n", "secret", "bulk")
	from.does("deploy")

	to := startCluster(t, dir, 1, false, "slow")
	to.run(0, from.does("export").out, "import", "-").says("secret bulk FILE --name shop .*A, B, C")
	(&process{t: t}).until("the Worker fails", func() bool {
		status, _, _ := fetch(to.All[0], "", "/")
		return status >= 500
	})
	found := to.refuses("doctor").says("secrets of shop .*A, B, C", "secret put NAME --name shop")
	if strings.Contains(found.out, "roll back") {
		t.Errorf("doctor advises a rollback: %s", found.out)
	}
	to.run(0, "one", "secret", "put", "A", "--name", "shop")
	to.run(0, "two", "secret", "put", "B", "--name", "shop")
	to.answers("", "/", "one two")
	to.run(1, "wrong", "secret", "put", "A", "--name", "shop").says("A is bad")
}

// secretWork has a run whose step throws a secret, and an alarm that needs one.
var secretWork = files{"index.js": `
	import { DurableObject, WorkflowEntrypoint } from "cloudflare:workers"
	export class Pay extends WorkflowEntrypoint {
		async run(event, step) {
			const key = this.env.KEY
			if (event.instanceId === "late") return key.length
			const fail = () => {
				throw Object.assign(new TypeError("\ud800 401 " + key, { cause: new Error(key) }),
					{ status: 401, sent: new Map([[key, { url: "?key=" + key }]]) })
			}
			const options = { retries: { limit: 0, delay: 0 } }
			await step.do("reserve", () => 1, { rollback: fail, rollbackConfig: options })
			await step.do("pay", options, fail)
		}
	}
	export class Clock extends DurableObject {
		set() { return this.ctx.storage.setAlarm(Date.now() + 86400000) }
		alarm() { this.ctx.storage.kv.put("rang", this.env.KEY.length) }
		rang() { return this.ctx.storage.kv.get("rang") ?? "no" }
		fail() { throw new Error(this.env.KEY, { cause: this.env.KEY }) }
	}
	export default { async fetch(request, env) {
		const [, what, id] = new URL(request.url).pathname.split("/")
		if (what === "create") await env.PAY.create({ id })
		if (!id) return new Response(await env.CLOCK.getByName("a")[what]() + "")
		return new Response((await (await env.PAY.get(id)).status()).status)
	} }`,
	"wrangler.json": `{"name": "shop", "main": "index.js", "compatibility_date": "2026-06-01",
	"durable_objects": {"bindings": [{"name": "CLOCK", "class_name": "Clock"}]},
	"migrations": [{"tag": "v1", "new_sqlite_classes": ["Clock"]}],
	"workflows": [{"name": "pay", "binding": "PAY", "class_name": "Pay"}]}`}

func TestStoredExceptionsHaveNoSecret(t *testing.T) {
	t.Parallel()
	const key = "hush-0123456789-hush"
	dir := t.TempDir()
	save(t, dir, secretWork)
	c := startCluster(t, dir, 1, false, "slow")
	c.run(0, key, "secret", "put", "KEY")
	c.does("deploy")
	_, _, err := fetch(c.All[0], "", "/create/a")
	check(t, err)
	c.awaitAnswer("/status/a", "errored")
	c.refuses("call", "Clock/a", "fail", "--idempotency-key", "k")

	all := c.does("export").says("secret KEY").out
	plain := all
	for _, m := range regexp.MustCompile(`"([A-Za-z0-9+/]{20,}=*)"`).FindAllStringSubmatch(all, -1) {
		b, _ := base64.StdEncoding.DecodeString(m[1]) // other texts are in plain already
		plain += string(b)
	}
	if strings.Contains(plain, key) {
		t.Errorf("an export has the secret: %q", plain)
	}
}

func TestImportedWorkWaitsForSecrets(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	save(t, dir, secretWork)
	from := startCluster(t, dir, 1, false, "slow")
	from.run(0, "hush", "secret", "put", "KEY")
	from.does("deploy")
	from.answers("", "/set", "undefined")
	overdue := regexp.MustCompile(`("object":"Clock/a".*"alarm":(\{"at":)?")\d{4}`).
		ReplaceAllString(from.does("export").out, "${1}2020")

	to := startCluster(t, dir, 1, false, "slow")
	to.run(0, overdue, "import", "-").says("secret put KEY", "The work of 1 object is held",
		"It is held until you resume it")
	to.awaitAnswer("/rang", "no")
	to.refuses("resume", "--yes").says("secret put KEY --name shop", "cannot resume")
	to.does("resume", "--dry-run").says("secret put KEY", `Clock +1`)

	// A new run is not held, and must not fail.
	_, _, err := fetch(to.All[0], "", "/create/late")
	check(t, err)
	to.awaitAnswer("/status/late", "waiting")

	to.run(0, "seven77", "secret", "put", "KEY", "--name", "shop")
	to.awaitAnswer("/status/late", "complete")
	to.answers("", "/rang", "no")
	to.does("resume", "--yes")
	to.awaitAnswer("/rang", "7")
}

func TestImportedWorkIsHeldIfItsIDsAreInvalid(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	save(t, dir, secretWork)
	from := startCluster(t, dir, 1, false, "slow")
	from.run(0, "hush", "secret", "put", "KEY")
	from.does("deploy")
	from.answers("", "/set", "undefined")
	overdue := regexp.MustCompile(`("object":"Clock/a".*"alarm":(\{"at":)?")\d{4}`).
		ReplaceAllString(from.does("export").out, "${1}2020")

	to := startCluster(t, dir, 1, false, "slow")
	to.run(0, "seven77", "secret", "put", "KEY")
	to.does("deploy")
	held := []string{"IDs of Clock are invalid", "The work of 1 object is held"}
	to.run(1, overdue, "import", "-").says(held...)
	to.run(0, overdue, "import", "-", "--skip-existing").says("IDs of Clock are invalid")
	to.does("resume", "--dry-run").says(`Clock +1`)
	to.answers("", "/rang", "no")
	to.does("resume", "--yes")
	to.awaitAnswer("/rang", "7")

	// The cluster's own object is skipped, and goes on working.
	to.answers("", "/set", "undefined")
	to.run(0, overdue, "import", "-", "--skip-existing")
	if out := to.does("resume", "--dry-run").out; strings.Contains(out, "Clock") {
		t.Errorf("a skipped object is held: %s", out)
	}

	// A later deployment of the same cluster has the same keys.
	from.run(0, "other", "secret", "put", "KEY")
	if out := from.run(1, overdue, "import", "-", "--replace").out; strings.Contains(out, "invalid") {
		t.Errorf("the cluster doubts its own IDs: %s", out)
	}
	from.awaitAnswer("/rang", "5")
}
