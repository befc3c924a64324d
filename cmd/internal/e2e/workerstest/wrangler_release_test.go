//go:build slow

package workerstest

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
)

const depotCode = `import { DurableObject, WorkflowEntrypoint } from "cloudflare:workers"
export class %[2]s extends DurableObject {
  read() { return this.ctx.storage.kv.get("log") ?? "" }
  add(word) { this.ctx.storage.kv.put("log", this.read() + word + ";") }
}
export class Job extends WorkflowEntrypoint { async run() {} }
export default {
  async fetch(request, env) {
    const [, action, word] = new URL(request.url).pathname.split("/")
    if (action === "send") {
      await env.DB.exec("CREATE TABLE IF NOT EXISTS sent (word)")
      await env.DB.prepare("INSERT INTO sent VALUES (?)").bind(word).run()
      await env.JOBS.send(word)
    }
    if (action === "rows") return Response.json(await env.DB.prepare("SELECT * FROM sent").raw())
    if (action === "log") return new Response(await env.LOG.getByName("a").read())
    if (action === "secret") return new Response(env[word] ?? "unset")
    if (action === "asset") return env.ASSETS.fetch("http://assets/a.txt")
    return new Response(%[1]q)
  },
  async queue({ messages }, env) {
    for (const { body } of messages) await env.LOG.getByName("a").add(body)
  },
  async scheduled() {},
}`

// depot is a project with assets, a class, D1, a cron trigger, a queue and a workflow.
type depot struct{ word, class, migrations, cron, domain string }

func (d depot) save(t *testing.T, dir string) {
	save(t, dir, files{"w.js": fmt.Sprintf(depotCode, d.word, d.class),
		"public/a.txt": "asset " + d.word,
		"wrangler.json": fmt.Sprintf(`{"name": "depot", "main": "w.js",
		"compatibility_date": "2025-06-01", "assets": {"directory": "public", "binding": "ASSETS"},
		"durable_objects": {"bindings": [{"name": "LOG", "class_name": %q}]},
		"migrations": [{"tag": "v1", "new_sqlite_classes": ["Log"]}%s], "triggers": {"crons": [%q]},
		"d1_databases": [{"binding": "DB", "database_name": "db",
			"database_id": "11111111-2222-3333-4444-555555555555"}],
		"workflows": [{"binding": "JOB", "name": "job", "class_name": "Job"}],
		"queues": {"producers": [{"binding": "JOBS", "queue": "jobs"}],
			"consumers": [{"queue": "jobs", "max_batch_timeout": 0, "max_retries": 7}]},
		"routes": [{"pattern": %q, "custom_domain": true}, "route.test/*"]}`,
			d.class, d.migrations, d.cron, d.domain)})
}

// spreadAPI returns a CLOUDFLARE_API_BASE_URL that sends each request to the next node.
func (c *cluster) spreadAPI() string {
	var turn atomic.Int64
	proxy := httptest.NewServer(&httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.Out.URL.Scheme, r.Out.Host = "http", "localhost"
		r.Out.URL.Host = c.All[int(turn.Add(1))%len(c.All)].Web
	}})
	c.t.Cleanup(proxy.Close)
	return proxy.URL + "/client/v4"
}

// findUUID returns the version that Wrangler has deployed or uploaded.
func (r ran) findUUID() string {
	r.t.Helper()
	m := regexp.MustCompile(`Version ID: ([0-9a-f-]{36})`).FindStringSubmatch(r.out)
	if m == nil {
		r.t.Fatalf("%s names no version:\n%s", r.args, r.out)
	}
	return m[1]
}

func TestWranglerAndRingfenceTakeTurnsOnAWorker(t *testing.T) {
	eachWrangler(t, func(t *testing.T, major string) {
		dir, d := t.TempDir(), depot{"one", "Log", "", "0 3 1 1 *", "depot.test"}
		d.save(t, dir)
		c := startAPI(t, dir, 3)
		token := c.createToken("ci", "--role", "deployer", "--worker", "depot")
		w, api := c.openWrangler(t, major, token), c.openReleaseAPI(token, "depot")
		w.api = c.spreadAPI()
		var log string
		// works follows a message through D1, the queue and the object, and asks both hosts.
		works := func(word string) {
			t.Helper()
			c.answers(d.domain, "/", word)
			c.answers("route.test", "/asset", "asset "+word)
			c.answers(d.domain, "/secret/KEY", "k1")
			status, body, err := fetch(c.All[0], d.domain, "/send/"+word)
			if status != http.StatusOK {
				t.Fatalf("cannot send: %d %s, %v", status, body, err)
			}
			log += word + ";"
			(&process{t: t}).until("the log "+log, func() bool {
				_, got, _ := fetch(c.All[1], d.domain, "/log")
				return got == log
			})
			api.hasTriggers(d.cron, `jobs{"max_batch_timeout":0,"max_retries":7}`)
		}

		w.run(0, "k1", "secret", "put", "KEY")
		first := w.does("deploy").findUUID()
		works("one")
		before := api.readWorker()
		if again := w.does("deploy").findUUID(); again != first {
			t.Errorf("the same project is version %s, and then %s", first, again)
		}
		if after := api.readWorker(); after.Split != before.Split ||
			after.FindNumber() > before.FindNumber()+1 {
			t.Errorf("an unchanged project has changed the history to %+v", after.History)
		}

		d.word = "two"
		d.save(t, dir)
		c.does("deploy", "--message", "by hand")
		works("two")
		d.word, d.cron, d.domain = "three", "0 4 1 1 *", "moved.test"
		d.save(t, dir)
		w.does("deploy")
		works("three")
		if hosts := strings.Join(api.readWorker().Hosts, " "); hosts != "moved.test route.test" {
			t.Errorf("the hosts are %s", hosts)
		}

		w.run(0, `{"A": "a", "B": "b"}`, "secret", "bulk")
		w.does("secret", "delete", "A")
		w.does("secret", "list").says(`"B"`, `"KEY"`).lacks(`"A"`)
		c.answers(d.domain, "/secret/B", "b")
		w.does("rollback", "--message", "too early", "--yes")
		works("two") // with today's cron trigger

		stable := api.listDeployed()[0]
		d.word = "four"
		d.save(t, dir)
		next := w.does("versions", "upload", "--message", "canary", "--tag", "r4").findUUID()
		works("two")
		w.does("versions", "list").says(first, next, "by hand", "canary", "r4")
		w.does("versions", "view", next).says("deployer/ci", "2025-06-01", "KEY", "DB", "LOG")
		w.does("versions", "deploy", next+"@10", stable+"@90", "--yes", "--message", "a tenth")
		if split := api.readWorker().Split; split.Next == "" || split.Percent != 10 {
			t.Errorf("the split is %+v", split)
		}
		w.does("deployments", "status").says(`\(10%\) `+next, `\(90%\) `+stable, "a tenth")
		w.does("versions", "deploy", next+"@100", "--yes")
		works("four")
		w.does("deployments", "list").says("admin/ann", "by hand", "too early", "deployer/ci")

		d.word, d.class = "five", "Diary"
		d.migrations = `, {"tag": "v2", "renamed_classes": [{"from": "Log", "to": "Diary"}]}`
		d.save(t, dir)
		w.does("deploy")
		works("five")
		w.refuses("rollback", "--yes").says("a migration has changed the classes")
		c.does("deploy").lacks("migration")
		works("five")
		rows, _ := json.Marshal([][]string{{"one"}, {"two"}, {"three"}, {"two"}, {"two"}, {"four"},
			{"five"}, {"five"}})
		c.answers(d.domain, "/rows", string(rows))
		w.does("queues", "consumer", "remove", "jobs", "depot")
		api.hasTriggers(d.cron)
	})
}

func TestWranglerGivesAWorkerWithoutRoutesAllHosts(t *testing.T) {
	eachWrangler(t, func(t *testing.T, major string) {
		dir := t.TempDir()
		c := startAPI(t, dir, 1)
		w := c.openWrangler(t, major, c.createToken("ci", "--role", "admin"))
		saveProject := func(name, keys string) {
			save(t, dir, files{"w.js": `export class A {}
				export default { fetch: (r, env) => new Response(env.KEY ?? env.WORD) }`,
				"wrangler.json": fmt.Sprintf(`{"name": %q, "main": "w.js", "vars": {"WORD": %[1]q},
				"compatibility_date": "2025-06-01"%s}`, name, keys)})
		}
		saveProject("front", "")
		w.does("deploy").says(`front\.localhost:\d+/#\.workers\.dev`).lacks("WARNING")
		c.answers("any.test", "/", "front")
		if major == "4" {
			saveProject("front", `, "migrations": [{"tag": "1", "new_sqlite_classes": ["A"]}]`)
			w.does("deploy").says("Warning: this update is immediate")
			save(t, dir, files{"secrets.json": `{"KEY": "k"}`})
			w.does("deploy", "--secrets-file", "secrets.json")
			c.answers("any.test", "/", "k")
		}
		saveProject("back", "")
		w.does("deploy")
		c.answers("back.localhost", "/", "back")
		saveProject("back", `, "workers_dev": false, "route": "back.test/*"`)
		w.does("deploy")
		c.answers("back.test", "/", "back")
	})
}

func TestWranglerGivesStagingNoVisitorsOfProduction(t *testing.T) {
	eachWrangler(t, func(t *testing.T, major string) {
		dir := t.TempDir()
		configure := func(staging string) {
			save(t, dir, files{"wrangler.json": `{"name": "shop", "main": "w.js",
				"compatibility_date": "2026-01-01", "vars": {"WORD": "production"},
				"routes": [{"pattern": "shop.test", "custom_domain": true}],
				"env": {"staging": {"vars": {"WORD": "staging"}` + staging + `}}}`})
		}
		configure("")
		save(t, dir, files{"w.js": `export default { fetch: (_, env) => new Response(env.WORD) }`})
		c := startAPI(t, dir, 1)
		c.does("deploy", "--host", "*")
		w := c.openWrangler(t, major, c.createToken("ann", "--role", "admin"))
		w.refuses("deploy", "--env", "staging").says(`shop\s+serves\s+them`)
		c.answers("shop.test", "/", "production")

		configure(`, "routes": [], "workers_dev": false`)
		w.does("deploy", "--env", "staging")
		configure(`, "routes": [{"pattern": "staging.test", "custom_domain": true}]`)
		c.does("deploy", "--env", "staging")
		w.does("deploy", "--env", "staging")
		c.answers("staging.test", "/", "staging")
		c.answers("shop.test", "/", "production")
	})
}
