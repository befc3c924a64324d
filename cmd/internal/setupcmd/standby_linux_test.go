//go:build slow

package setupcmd_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/e2e/pagetest"
	"github.com/ringfence/ringfence/cmd/internal/e2e/rig"
)

// The Worker logs each effect, so the journals of both sites count them.
const (
	ordersConfig = `{"name": "shop", "main": "index.js", "compatibility_date": "2026-06-01",
		"routes": ["shop.example.com/*"],
		"durable_objects": {"bindings": [{"name": "ORDERS", "class_name": "Orders"}]},
		"migrations": [{"tag": "v1", "new_sqlite_classes": ["Orders"]}],
		"d1_databases": [{"binding": "DB", "database_name": "db"}],
		"r2_buckets": [{"binding": "FILES", "bucket_name": "files"}],
		"queues": {"producers": [{"binding": "MAIL", "queue": "mail"}],
			"consumers": [{"queue": "mail", "max_batch_timeout": 0}]},
		"workflows": [{"name": "ship", "binding": "SHIP", "class_name": "Ship"}]}`
	ordersCode = `import { DurableObject, WorkflowEntrypoint } from "cloudflare:workers"
		const effect = (env, what) => {
			console.log("effect:" + what)
			return env.DB.prepare("INSERT INTO effects VALUES (?)").bind(what).run().then(() => 1)
		}
		export class Orders extends DurableObject {
			add() {
				this.ctx.storage.kv.put("n", (this.ctx.storage.kv.get("n") ?? 0) + 1)
				return this.ctx.storage.kv.get("n")
			}
			later(ms) { return this.ctx.storage.setAlarm(Date.now() + ms) }
			alarm() { return effect(this.env, "alarm") }
		}
		export class Ship extends WorkflowEntrypoint {
			async run(event, step) {
				await step.sleep("wait", event.payload)
				await step.do("ship", () => effect(this.env, "workflow"))
			}
		}
		export default {
			async fetch(request, env) {
				const orders = env.ORDERS.getByName("a"), url = new URL(request.url)
				if (url.pathname === "/begin") {
					const seconds = Number(url.search.slice(1))
					await env.DB.exec("CREATE TABLE effects (what)")
					await env.FILES.put("invoice", "paid")
					await env.MAIL.send("hello", { delaySeconds: seconds })
					await env.SHIP.create({ params: seconds * 1000 })
					await orders.later(seconds * 1000)
					return new Response("begun")
				}
				if (url.pathname === "/add") return new Response("order " + await orders.add())
				if (url.pathname !== "/done") return new Response("shop")
				const { results } = await env.DB.prepare("SELECT what FROM effects ORDER BY 1").all()
				const invoice = await (await env.FILES.get("invoice")).text()
				return new Response([invoice, ...results.map(r => r.what), "."].join(" "))
			},
			queue: (batch, env) => effect(env, "queue"),
		}`
)

// followStandby runs the commands of a section of the page, and returns their output.
func (w *secondDay) followStandby(heading string) (out string) {
	_, section, _ := strings.Cut(pagetest.Read(w.t, "../../docs/standby.md"), "\n## "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	for _, l := range prompt.FindAllStringSubmatch(section, -1) {
		line, began := strings.ReplaceAll(l[2], "URL", "/mnt/backup/shop"), time.Now()
		if strings.Contains(line, "--standby") { // never the real CA
			line += " --acme " + w.ca.URL
		} else if strings.Contains(line, "--take-over") { // there is no terminal
			line += " --yes"
		}
		if node, ok := strings.CutSuffix(line, " &"); ok {
			line = "systemd-run --unit rehearsal --same-dir " + node
		}
		if strings.Contains(line, "resume") {
			w.await(l[1], line, "oldest held data") // its node is still starting
		}

		said := w.do(l[1], line)
		w.t.Logf("%s$ %s (%v)\n%s", l[1], l[2], time.Since(began).Round(time.Millisecond), said)
		out += said
	}
	if out == "" {
		w.t.Fatalf("the section %q has no command", heading)
	}
	return out
}

func TestStandbyUnderSystemd(t *testing.T) {
	if !isolateWithSystemd(t) {
		return
	}
	w := newSecondDay(t)
	one, two := w.addServer("one", "new"), w.addServer("two", "new")
	w.point("one")
	out := w.do("one", "ringfence setup ops.example.com --shards 4 --timing slow --backup "+
		"/mnt/backup/shop --acme "+w.ca.URL)
	for name, text := range map[string]string{"wrangler.json": ordersConfig, "index.js": ordersCode} {
		w.do("laptop", fmt.Sprintf("cat > %s <<'END'\n%s\nEND", name, text))
	}
	w.do("laptop", "ringfence login "+tokenText.FindString(out)+"; ringfence deploy")
	w.awaitSite("one", "https://shop.example.com/add", "order 1")
	serial := w.readSerial("one")
	w.do("laptop", "ringfence backup now") // a new cluster takes some seconds to create its backup
	w.do("two", "cat > saved.key <<'END'\n"+one.must("cat /etc/ringfence/backup.key")+"END")
	says(t, w.followStandby("Prepare"), "The standby follows", "\nok\n")
	two.shutDown()
	two.boot()
	w.await("two", "curl -s localhost:7422/readyz", "^ok")

	// The work falls due while the first site is off, or has just returned.
	w.awaitSite("one", "https://shop.example.com/begin?45", "begun")
	w.do("laptop", "ringfence backup now")
	w.followStandby("Rehearse")
	two.must("systemctl stop rehearsal")
	refused, _ := two.run("ringfence setup ops.example.com --take-over")
	says(t, refused, "pass --yes", "stays a standby")
	w.await("two", "curl -s localhost:7422/readyz", "^ok")

	one.cutPower()
	delete(w.machines, "one")
	w.point("two")
	out = w.followStandby("Take over")
	says(t, out, "Later writes are lost", "as the successor")
	w.do("laptop", "ringfence login "+tokenText.FindString(out)+"; ringfence deploy")
	w.awaitSite("two", "https://shop.example.com/add", "order 2")
	if w.readSerial("two") != serial {
		t.Error("the site has lost its certificate")
	}
	w.awaitSite("two", "https://shop.example.com/done", "paid alarm queue workflow .")

	one.boot()
	w.machines["one"] = one.machine
	w.await("one", "systemctl show ringfence -p ActiveState,NRestarts,ExecMainStatus | sort | xargs",
		"ActiveState=failed ExecMainStatus=78 NRestarts=0")
	says(t, one.must("journalctl -u ringfence -b"), "has been replaced by cluster")
	if n, m := countEffects(one), countEffects(two); n != 0 || m != 3 {
		t.Errorf("the first site has caused %d effects, and the second %d", n, m)
	}

	w.point("one")
	w.followStandby("Fail back")
	w.awaitSite("one", "https://shop.example.com/add", "order 3")
	w.point("two")
	w.followStandby("Change the number of shards")
	w.awaitSite("two", "https://shop.example.com/add", "order 4")
	w.awaitSite("two", "https://shop.example.com/done", "paid alarm queue workflow .")
	says(t, two.must("ringfence status"), "shards 48")
}

func countEffects(c *container) int {
	return strings.Count(c.must("journalctl -u ringfence"), "effect:")
}

func TestStandbyTakesOverOffline(t *testing.T) {
	t.Parallel()
	a, b, backup := newServer(t), newServer(t), filepath.Join(t.TempDir(), "backup")
	a.found("--backup", backup)
	a.start()
	succeeds(t, a.run("call", "Counter/a", "Increment", "7"))
	succeeds(t, a.run("backup", "now"))
	fails(t, a.setup("localhost", "--standby"), "has a node's data")
	fails(t, a.setup("localhost", "--take-over"), "is not a standby")
	fails(t, b.setup("localhost", "--standby"), "needs --backup")
	fails(t, b.setup("localhost", "--standby", "--backup", backup), "--backup-key-file")

	succeeds(t, b.setup("localhost", "--standby", "--backup", backup, "--backup-key-file",
		a.path("backup.key")))
	b.launch()
	b.node.AwaitLine(t, "following")
	says(t, succeeds(t, b.setup("localhost")).Stdout, "nothing changes", "--take-over")
	fails(t, b.setup("localhost", "--take-over", "--yes"), "is in use", "stays a standby")
	b.node.Terminate(t)

	a.node.Kill(t)
	rig.Host{}.Shell(t, "rm -r "+backup)
	fails(t, b.setup("localhost", "--take-over", "--yes"), "add --offline")
	for range 2 {
		succeeds(t, b.setup("localhost", "--take-over", "--yes", "--offline"))
	}
	b.start()
	says(t, b.run("call", "Counter/a", "Increment", "1").Stdout, "8")
	succeeds(t, b.run("backup", "now"))
}
