//go:build slow

package workerstest

import (
	"fmt"
	"testing"
)

func TestNoSenderRepeatsTheDeletionOfAClass(t *testing.T) {
	dir := t.TempDir()
	c := startAPI(t, dir, 1)
	a := c.openReleaseAPI(c.createToken("ci", "--role", "deployer", "--worker", "shop"), "shop")
	write := func(migrations string) {
		save(t, dir, files{"wrangler.json": `{"name": "shop", "main": "w.js",
			"compatibility_date": "2026-06-01", "migrations": [` + migrations + `],
			"durable_objects": {"bindings": [{"name": "A", "class_name": "A"}]}}`})
	}
	save(t, dir, files{"w.js": `export class B {}
		export class A {
		  constructor(ctx) { this.kv = ctx.storage.kv }
		  fetch() {
		    this.kv.put("n", (this.kv.get("n") ?? 0) + 1)
		    return Response.json(this.kv.get("n"))
		  }
		}
		export default { fetch: (r, env) => env.A.getByName("x").fetch(r) }`})
	const old = `{"tag": "v2", "deleted_classes": ["A"]}, {"tag": "v3", "new_classes": ["A"]}`
	const all = `{"tag": "v1", "new_classes": ["A"]}, ` + old

	write(all)
	c.does("deploy", "--host", "shop.test")
	write(all + `, {"tag": "v4", "new_classes": ["B"]}`)
	c.does("deploy")
	c.answers("shop.test", "/", "1")

	for _, reverted := range []string{all, old} {
		write(reverted)
		c.refuses("deploy").says("would delete class A", `add \{"tag": "v4"\} at the end`)
	}
	const steps = `, "migrations": {"old_tag": "v4", "new_tag": %q,
		"steps": [{"deleted_classes": ["A"]}, {"new_classes": ["A"]}]}`
	for _, tag := range []string{"v3", "other"} {
		a.sendCode("PUT S", "reverted", fmt.Sprintf(steps, tag), "would delete class A")
	}
	c.refuses("rollback").says("a migration has changed the classes")
	c.answers("shop.test", "/", "2")

	write(old + `, {"tag": "v4"}`)
	c.does("deploy")
	c.answers("shop.test", "/", "3")
}

func TestConsoleDeploysNoVersionFromBeforeAMigration(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	c := startCluster(t, dir, 1, false, "slow")
	deploy := func(entry, code string) string {
		save(t, dir, files{"w.js": code + "export default { fetch() {} }",
			"wrangler.json": configWith(`"exports": {"A": {"type": "durable-object", ` + entry + `}}`)})
		return c.does("deploy", "--json").deployed().Version
	}
	without := deploy(`"state": "deleted"`, "")
	with := deploy(`"storage": "sqlite"`, "export class A {}; ")

	for _, step := range [][2]string{{without, "edit the version that runs now"},
		{with, `"version"`}} {
		c.postToEditor("worker-deploy", map[string]any{"worker": "w", "version": step[0],
			"over": map[string]any{"stable": with}}, step[1])
	}
}
