//go:build slow

package workerstest

import (
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/shell/local"
)

func TestAnObjectCallsAServiceOnANodeWithoutAWebPort(t *testing.T) {
	dir := t.TempDir()
	save(t, dir, files{
		"desk/wrangler.json": `{"name": "desk", "main": "index.js",
			"services": [{"binding": "RELAY", "service": "relay", "entrypoint": "Relay"}],
			"durable_objects": {"bindings": [{"name": "DESK", "class_name": "Desk"}]},
			"migrations": [{"tag": "v1", "new_sqlite_classes": ["Desk"]}]}`,
		"desk/index.js": `import { DurableObject } from "cloudflare:workers"
			export class Desk extends DurableObject {
				ask(method) { return this.env.RELAY.pass(method) }
				answer() { return 42 }
			}`,
		"relay/wrangler.json": `{"name": "relay", "main": "relay.js", "durable_objects":
			{"bindings": [{"name": "DESK", "class_name": "Desk", "script_name": "desk"}]}}`,
		"relay/relay.js": `import { WorkerEntrypoint } from "cloudflare:workers"
			export class Relay extends WorkerEntrypoint {
				pass(method) {
					if (!method) throw new Error("bad key " + this.env.KEY)
					console.log("passing with", this.env.KEY)
					return this.env.DESK.getByName("a")[method](method)
				}
			}`})
	c := startCluster(t, dir, 1, true, "slow", func(o *local.Options) { o.Web = false })
	c.does("deploy", "desk")
	c.refuses("call", "Desk/a", "ask").says("the Worker relay is not running; deploy it")
	c.does("deploy", "relay", "--host", "none")
	c.run(0, "relay-secret", "secret", "put", "KEY", "--config", "relay/wrangler.json")

	tail := start(t, dir, append([]string{"tail", "--json"}, c.flags...)...)
	tail.until("the record of the entrypoint", func() bool {
		c.does("call", "Desk/a", "ask", `"answer"`).says("42")
		return strings.Contains(tail.output(), "passing with")
	})
	tail.find(`"class":"relay","key":"Relay".*"method":"pass".*` +
		`"chain":\["Desk/a"\].*\[secret KEY\]`)
	c.refuses("call", "Desk/a", "ask").says(`bad key \[secret KEY\]`)
	tail.find(`"class":"Desk".*relay\.js:4:`)
	c.refuses("call", "Desk/a", "ask", `"ask"`).says("of a chain")
}
