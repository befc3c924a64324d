//go:build slow

package workerstest

import (
	"strings"
	"testing"
)

var echoes = files{"wrangler.json": `{"name": "echo", "main": "w.js",
	"compatibility_date": "2026-06-01",
	"durable_objects": {"bindings": [{"name": "ECHO", "class_name": "Echo"}]},
	"migrations": [{"tag": "1", "new_sqlite_classes": ["Echo"]}]}`,
	"w.js": `import { DurableObject } from "cloudflare:workers"
export class Echo extends DurableObject { list(...all) { return all } }
export default { fetch: () => new Response() }`}

func TestOnlyJavaScriptMethodsTakeSeveralArguments(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	save(t, dir, echoes)
	c := startCluster(t, dir, 1, false, "slow")
	c.does("deploy")
	for want, args := range map[string]string{`[]`: ``, `[null]`: `null`, `[[1,2]]`: `[1,2]`,
		`[1,"a",null,{"b":[2]},5,6,7]`: `1 "a" null {"b":[2]} 5 6 7`} {
		got := c.does(strings.Fields("call --json Echo/a list " + args)...).out
		if strings.TrimSpace(got) != want {
			t.Errorf("%s: got %s", args, got)
		}
	}

	for _, call := range []string{"Counter/a Increment 1 2", "Counter/a Get 1 2",
		"Map/a Put {} 2"} {
		c.run(1, "", strings.Fields("call "+call)...).says("only a JavaScript method")
	}
	c.does("call", "Counter/a", "Get").says("^0\n")
}
