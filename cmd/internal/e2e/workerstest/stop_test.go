//go:build slow

package workerstest

import (
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/shell/local"
)

var lateSaver = files{
	"wrangler.json": `{"name": "saver", "main": "index.js",
		"durable_objects": {"bindings": [{"name": "BOX", "class_name": "Box"}]},
		"migrations": [{"tag": "v1", "new_sqlite_classes": ["Box"]}]}`,
	"index.js": `import { DurableObject } from "cloudflare:workers"
		export class Box extends DurableObject {
			save() { this.ctx.storage.put("k", 1); return "has saved" }
		}
		export default {
			fetch(request, env, ctx) {
				ctx.waitUntil(scheduler.wait(2000).then(() => env.BOX.getByName("a").save())
					.then(console.warn))
				return new Response("later")
			},
		}`,
}

func TestAStopLetsTheWorkersWaitUntilCallObjects(t *testing.T) {
	dir := t.TempDir()
	save(t, dir, lateSaver)
	at, err := local.FreeAddrs(2)
	check(t, err)
	node := start(t, dir, "node", "--data", t.TempDir(), "--listen", at[0].Listen, "--gossip",
		at[0].Gossip, "--http", at[0].HTTP, "--shards", "2", "--timing", "slow", "--workers",
		"--web", at[1].HTTP)
	node.wait("serving at")
	check(t, program(t, dir, "deploy", "--server", at[0].Listen).Run())
	gateway := start(t, dir, "gateway", "--workers", "--web", at[1].Listen, "--server", at[0].Listen)
	node.url, gateway.url = "http://"+at[1].HTTP, "http://"+at[1].Listen
	for _, p := range []*process{gateway, node} {
		p.find("(web port at)")
		p.answers("/", "later")
		p.stop()
		if !strings.Contains(p.output(), "has saved") {
			t.Errorf("the process has stopped before the call:\n%s", p.output())
		}
	}
}
