//go:build slow

package workerstest

import (
	"encoding/json"
	"regexp"
	"strings"
	"testing"
)

func TestDeployCommands(t *testing.T) {
	t.Parallel()
	dir := shop(t)
	c := startCluster(t, dir, 1, false, "slow")
	text := func(code string) { save(t, dir, files{"src/text.ts": code}) }
	config := strings.Replace(shopConfig, `"vectorize": [{"binding": "INDEX"}]`,
		`"secrets": {"required": ["KEY"]}`, 1)

	// What is missing.
	c.refuses("deployments").says("has no Worker shop")
	c.refuses("rollback").says("not deployed")
	c.refuses("deploy", "--dry-run").says("INDEX", "--allow-missing")
	c.refuses("deploy").says("INDEX", "--allow-missing")
	c.does("deploy", "--dry-run", "--allow-missing").says("INDEX", "1 asset. Nothing is deployed")
	c.does("deploy", "--dry-run", "--allow-missing", "--json").says(`"Counter"`)
	if r := c.does("deploy", "--allow-missing").says("at 100 %",
		"Class Counter is shop_Counter"); strings.Count(r.errors, "INDEX") != 1 {
		t.Error("want one warning about INDEX")
	}
	c.answers("", "/add", "1")

	// Secrets.
	save(t, dir, files{"wrangler.jsonc": config})
	c.refuses("deploy").says("requires the secret KEY")
	c.run(0, "sesame\r\n", "secret", "put", "KEY").says("Set KEY of shop")
	c.answers("", "/", "a,one,sesame")
	c.run(0, "other", "secret", "put", "OTHER", "--json").deployed()
	c.does("secret", "list").says("^KEY\nOTHER\n$")
	c.does("secret", "delete", "OTHER").says("Deleted OTHER of shop")
	c.does("secret", "list", "--json").says(`\[\s*"KEY"\s*\]`)
	a := c.does("deploy", "--json", "--message", "the first").deployed()
	c.refuses("secret", "delete", "KEY").says("requires the secret KEY")

	// Bad code changes nothing.
	text("export const text = = 1")
	c.refuses("deploy").says(`src/text.ts:1:2\d`)
	text("export const text = 'x'\nthrow new Error('at the top')")
	c.refuses("deploy", "--dry-run").says("at the top", "src/text.ts:2")
	c.refuses("deploy").says("at the top", `(?m)^\s+at .*src/text.ts:2`)
	c.answers("", "/", "a,one,sesame")

	// A split, and back.
	text(`export const text = "b"`)
	b := c.does("deploy", "--percent", "0", "--json").deployed()
	if b.Split.Stable != a.Version || b.Split.Next != b.Version || b.Number != a.Number+1 {
		t.Errorf("got %+v after %+v", b, a)
	}
	c.answers("", "/", "a,one,sesame")
	c.does("deploy", "--percent", "50").says(b.Version + " at 50 %, " + a.Version + " at 50 %")
	text(`export const text = "c"`)
	c.refuses("deploy", "--percent", "60").says("a third cannot join")
	text(`export const text = "b"`)
	c.does("deploy").says(b.Version + " at 100 %")
	c.answers("", "/", "b,one,sesame")
	c.does("rollback").says("Rolled back shop: "+a.Version+" at 100 %", "has no backup",
		"rewind --class shop_Counter --version "+b.Version)
	c.answers("", "/", "a,one,sesame")
	if r := c.does("rollback", b.Version[:6], "--json").deployed(); r.Version != b.Version {
		t.Errorf("got %+v, want version %s", r, b.Version)
	}
	c.answers("", "/add", "2")
	plain := c.does("deployments").says(b.Version+" +100 %", "the first", "rollback", "the newest")
	asJSON := c.does("deployments", "--json")
	if !json.Valid([]byte(asJSON.out)) || strings.Contains(plain.out+asJSON.out, "sesame") {
		t.Error("want JSON, and no secret")
	}

	// A second Worker.
	blog := t.TempDir()
	save(t, blog, files{"wrangler.toml": "name = 'blog'\nmain = 'index.js'",
		"index.js": `export default { fetch: () => new Response("blog") }`})
	c.refuses("deploy", blog).says("--host")
	c.does("deploy", blog, "--host", "blog.example.com")
	c.answers("blog.example.com", "/", "blog")
	c.answers("shop.example.com", "/", "b,one,sesame")
	c.does("deployments", "--name", "blog").says("Hosts: blog.example.com")

	// A class goes.
	config = regexp.MustCompile(`"durable_objects".*`).ReplaceAllString(config, "")
	save(t, dir, files{"wrangler.jsonc": config,
		"src/index.ts": `export default { fetch: () => new Response("closed") }`})
	c.refuses("deploy").says("Counter has objects", "deleted_classes")
	save(t, dir, files{"wrangler.jsonc": strings.Replace(config, `["Counter"]}`,
		`["Counter"]}, {"tag": "v2", "deleted_classes": ["Counter"]}`, 1)})
	_, printed, _ := strings.Cut(c.does("deploy").out, "To remove its data: ")
	c.answers("", "/", "closed")
	c.refuses("rollback").says("a migration has changed the classes")
	c.does("objects", "shop_Counter").says(`\ba\b`)
	c.does(append(strings.Fields(printed)[1:], "--yes")...).says(`\b1 object`)
	if strings.Contains(c.does("objects", "shop_Counter", "--json").out, `"a"`) {
		t.Error("the object is still there")
	}
}

func TestUnsupportedAPIsAreNamedBeforeAndAfterDeployment(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	const config = "name = 'links'\nmain = 'index.js'\ncompatibility_date = '2026-06-01'\n"
	save(t, dir, files{"wrangler.toml": config + "browser = { binding = 'AI' }",
		"index.js": `export default { fetch() {
			try { return new EventSource() } catch { return new Response("caught") } } }`})
	const use = `index.js:2:\d+: EventSource is not supported`
	startDev(t, dir).find(use)
	c := startCluster(t, dir, 1, false, "slow")
	c.refuses("deploy", "--dry-run").says(use, `wrangler.toml:4:\d+: the binding AI`)

	save(t, dir, files{"wrangler.toml": strings.Replace(config, "2026", "2025", 1)})
	if r := c.does("deploy", "--dry-run"); strings.Contains(r.out+r.errors, "deleteAll") {
		t.Error("a project that replaces no version is compared with one")
	}
	c.does("deploy", "--dry-run", "--json").says(`"delete_all_deletes_alarm": *"deleteAll keeps`)

	save(t, dir, files{"wrangler.toml": config})
	c.does("deploy", "--dry-run").says(use, "may fail at run time")
	c.does("deploy", "--dry-run", "--json").says(`"place": *"index.js:2:21"`)
	c.does("deploy").says(use)
	c.answers("", "/", "caught")
	c.does("doctor").says("Worker links at " + use)

	save(t, dir, files{"index.js": `export default { fetch: () => new Response("plain") }`})
	c.does("deploy")
	if out := c.does("doctor").out; strings.Contains(out, "EventSource") {
		t.Errorf("doctor still names the replaced code:\n%s", out)
	}
}

func TestDryRunOfCodeThatNeedsASecretToLoad(t *testing.T) {
	const config = "name = 'w'\nmain = 'index.js'\ncompatibility_date = '2026-06-01'\n"
	c := &cluster{t: t, project: t.TempDir()}
	save(t, c.project, files{"wrangler.toml": config,
		"index.js": `import { env } from "cloudflare:workers"
			if (!env.KEY) throw new Error("KEY is unset")
			export default { fetch: () => new Response() }`})
	c.refuses("deploy", "--dry-run").says("KEY is unset", "list them in secrets.required")
	save(t, c.project, files{"wrangler.toml": config + "secrets.required = ['KEY']"})
	c.does("deploy", "--dry-run").says("w loads")
}
