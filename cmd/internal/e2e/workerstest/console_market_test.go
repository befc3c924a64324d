//go:build slow

package workerstest

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/ringfence/ringfence/actor/examples/browser"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

var market = files{"wrangler.json": `{"name": "market", "main": "w.js",
	"compatibility_date": "2026-06-01", "vars": {"MODE": "test"},
	"triggers": {"crons": ["0 3 1 1 *"]},
	"durable_objects": {"bindings": [{"name": "STALL", "class_name": "Stall"}]},
	"migrations": [{"tag": "v1", "new_sqlite_classes": ["Stall"]}],
	"workflows": [{"binding": "JOB", "name": "billing", "class_name": "Job"}],
	"d1_databases": [{"binding": "DB", "database_name": "stock"}],
	"kv_namespaces": [{"binding": "KV"}],
	"r2_buckets": [{"binding": "R2", "bucket_name": "labels"}],
	"queues": {"producers": [{"binding": "Q", "queue": "jobs"}],
		"consumers": [{"queue": "jobs"}]}}`,
	"price.js": `export const price = 1`,
	"w.js": `import { DurableObject, WorkflowEntrypoint } from "cloudflare:workers"
import { price } from "./price.js"
export class Stall extends DurableObject {
  async fill() {
    this.ctx.storage.sql.exec("CREATE TABLE IF NOT EXISTS lots AS SELECT 'vase' AS name")
    await this.ctx.storage.put("owner", { name: "ann", since: 1999, sells: ["vases", "jars"] })
    await this.ctx.storage.setAlarm(Date.now() + 864e5)
  }
  alarm() {}
  fail() { throw new RangeError("sold out") }
}
export class Job extends WorkflowEntrypoint {
  async run(_, step) {
    await step.do("reserve", () => 1)
    await step.do("charge", { retries: { limit: 0, delay: 0 } }, () => { throw Error("no card") })
  }
}
export default {
  scheduled() {},
  queue() {},
  async fetch(request, { STALL, JOB, DB, KV, R2, Q }, ctx) {
    const path = new URL(request.url).pathname
    if (path === "/fail") await STALL.getByName("a").fail()
    if (path === "/later") ctx.waitUntil(Promise.reject(new Error("no receipt")))
    if (path === "/send") await Q.send(new Map([["sugar", 2]]), { contentType: "v8" })
    if (path === "/fill") {
      await STALL.getByName("a").fill()
      await JOB.create({ id: "one" })
      await DB.exec("CREATE TABLE jars AS SELECT 'quince' AS fruit")
      await DB.exec("CREATE TABLE lids AS SELECT 'brass' AS metal")
      await KV.put("a", "crème fraîche", { metadata: { shelf: 2 }, expirationTtl: 3600 })
      await KV.put("book", "€".repeat(400000) + "the end")
      await Promise.all(Array.from({ length: 100 }, (_, i) => KV.put("k" + i, "value " + i)))
      await R2.put("x/y.txt", "best before", { httpMetadata: { contentType: "text/plain" } })
      await R2.put("z.bin", new Uint8Array(100000), { customMetadata: { by: "ann" } })
    }
    console.log("the price is", price)
    return new Response("price " + price)
  },
}`}

// visitor is a user at the console of a Worker that has one of everything.
type visitor struct {
	user
	*cluster
}

func startMarket(t *testing.T, tls bool, changes ...func(*local.Options)) visitor {
	dir := t.TempDir()
	save(t, dir, market)
	u := user{browser.Start(t)}
	c := startCluster(t, dir, 1, tls, "slow", changes...)
	c.does("deploy", "--message", "first")
	c.does("queues", "pause-delivery", "jobs")
	c.answers("", "/fill", "price 1")
	c.answers("", "/send", "price 1")
	for _, path := range []string{"/later", "/fail"} {
		_, _, err := fetch(c.All[0], "", path)
		check(t, err)
	}
	c.awaitOutput(true, "failed", "runs", "billing")
	u.Do(chromedp.Navigate("http://" + c.All[0].HTTP + "/ui/#/"))
	return visitor{u, c}
}

func (v visitor) open(page string) {
	v.Until(fmt.Sprintf(`(location.hash === %q || (document.querySelector("main").replaceChildren(),
		location.hash = %[1]q), true)`, "#/"+page))
}

// pages has each route of the console, with a text that shows that it has loaded.
var pages = []struct{ name, address, text string }{
	{"cluster", "", "free of"},
	{"objects", "objects/Stall", "sold out"},
	{"object", "object/Stall/a", "\nvase"},
	{"tail", "tail", "sold out"},
	{"workers", "workers", "All queues"},
	{"worker", "workers/market", "Nodes and gateways"},
	{"runs", "runs/Workflow_billing", "no card"},
	{"run", "object/Workflow_billing/one", "no card"},
	{"d1", "object/RingfenceD1/stock", "quince"},
	{"kv", "store/RingfenceKV/market.KV", "crème"},
	{"r2", "store/RingfenceR2/labels", "x/y.txt"},
	{"queues", "queues", "paused"},
	{"queue", "store/RingfenceQueue/jobs", "1 waiting"},
	{"aside", "store/RingfenceQueue/jobs?aside", "1 waiting"},
	{"tokens", "tokens", "Revoke"},
}

// eachPage opens each page, and the editor with a running preview.
func (v visitor) eachPage(visit func(name string)) {
	for _, p := range pages {
		v.open(p.address)
		v.Until(showing("main", p.text))
		visit(p.name)
	}
	v.open("workers/market")
	v.click("a.edit")
	v.click("#preview")
	v.click("#request button")
	v.shows(".result", "price 1")
	visit("editor")
}

func withTokens(t *testing.T) func(*local.Options) {
	return func(o *local.Options) {
		check(t, os.Link(filepath.Join(o.TLS, "../../ca.key"), filepath.Join(o.TLS, "ca.key")))
		o.Env = append(o.Env, "RINGFENCE_TOKEN=so that this machine must log in too")
	}
}

// startMarketAsAdmin logs in, because the page of tokens needs that.
func startMarketAsAdmin(t *testing.T) visitor {
	v := startMarket(t, true, withTokens(t))
	v.logIn(v.createToken("eve", "--role", "admin"))
	v.shows("main", "Cluster")
	return v
}

func showing(selector, text string) string {
	return fmt.Sprintf(`!!document.querySelector(%q)?.innerText.includes(%q)`, selector, text)
}

func TestEachRoleGetsEveryPageOrAReasonInBrowser(t *testing.T) {
	slowtest.Step(t, "web")
	t.Parallel()
	v := startMarketAsAdmin(t)
	const refusal = `/cannot use|needs an admin|may not/.test(document.body.innerText)`
	for _, role := range []struct {
		flags   []string
		refused func(page string) bool
	}{
		{[]string{"client"}, func(string) bool { return true }},
		{[]string{"reader"}, func(p string) bool { return p == "tokens" }},
		{[]string{"deployer", "--worker", "market"},
			func(p string) bool { return p == "tokens" || p == "cluster" }},
	} {
		v.click("#logout")
		v.logIn(v.createToken(role.flags[0], append([]string{"--role"}, role.flags...)...))
		v.Until(`!document.querySelector(".login")`)
		for _, p := range pages {
			v.open(p.address)
			switch {
			case !role.refused(p.name):
				v.Until(showing("main", p.text))
			case p.name == "cluster": // it leads to the Workers
				v.shows("#health", "limited access")
				v.Until(`!document.querySelector(".nodes")`)
			default:
				v.Until(refusal + "&& !" + showing("main", p.text))
			}
		}
		if !role.refused("queue") {
			v.open("store/RingfenceQueue/jobs")
			v.click("#resume")
			v.shows(".queue .note", "with the role "+role.flags[0])
		}
	}
}

func TestTheTailShowsExceptionsAsFailuresInBrowser(t *testing.T) {
	slowtest.Step(t, "web")
	t.Parallel()
	v := startMarket(t, false)
	for search, frame := range map[string]string{"receipt": "fetch", "sold&method=fail": "fail"} {
		v.open("tail?outcome=error&search=" + search)
		v.shows(".row .badge", "error")
		v.click(".row")
		v.Until(showing(".detail .logs .error", "\n    at "+frame) + "&& !" + showing("main", `\n`))
	}
}

func TestStoresAreShownAsTheirUsersKnowThemInBrowser(t *testing.T) {
	slowtest.Step(t, "web")
	t.Parallel()
	v := startMarket(t, false)

	v.open("object/RingfenceD1/stock")
	v.shows("h1", "D1 database stock")
	v.Until(showing("main", "quince") + `&& !document.querySelector(".call") &&
		document.querySelector("main h2").innerText === "Tables" &&
		!document.querySelector(".storage").checkVisibility()`)

	v.open("store/RingfenceKV/market.KV")
	for _, length := range []int{20_001, 200_001, 400_007} { // the last has two parts
		v.click(`[data-key="key/book"] button`)
		v.Until(fmt.Sprint(`document.querySelector(".store pre")?.textContent.length === `, length))
	}
	v.Until(`/^€+the end$/.test(document.querySelector(".store pre").parentNode.textContent)`)

	v.open("store/RingfenceQueue/jobs")
	v.click(".content button")
	v.shows(".content pre", `[["sugar",2]]`)
	v.click("#resume")
	v.shows("main", "0 waiting messages")

	for page, text := range map[string]string{"object/Stall/typo": "does not exist",
		"object/RingfenceD1/typo": "No database", "store/RingfenceKV/typo": "Nothing is stored"} {
		v.open(page)
		v.Until(showing("main", text))
	}
	v.open("object/Stall/a")
	v.Until(showing("main", "vase") + "&& !" + showing("main", "does not exist"))
}

func TestAWorkersPageRollsBackAndDatesItsVersionsInBrowser(t *testing.T) {
	slowtest.Step(t, "web")
	t.Parallel()
	v := startMarket(t, false)
	v.open("workers/market")
	v.shows(".versions", "first")
	v.Until(`(confirm = () => true, !document.querySelector("#roll-back"))`)
	const deployed = `document.querySelector(".versions td:nth-child(3)").innerText`
	v.Until(`!!(window.first = ` + deployed + `)`)

	save(t, v.project, files{"price.js": "export const price = 2"})
	v.does("deploy")
	v.click("#roll-back")
	v.shows(".workers", "market runs")
	v.answers("", "/", "price 1")

	v.Until(`Date.now() > Date.parse(first.slice(0, 19)) + 1000`)
	save(t, v.project, files{"price.js": market["price.js"]})
	v.does("deploy", "--message", "again")
	v.shows(".versions tbody tr", "again")
	v.Until(deployed + ` > first`)

	for _, c := range []struct{ name, said string }{
		{"OTHER", "OTHER is set."},
		{"MODE", "MODE is set; the secret MODE overrides the variable"},
	} {
		v.retype(".secrets input", "", c.name)
		v.retype(".secrets textarea", "", "value\r")
		v.shows(".secrets .note", c.said)
	}
	v.run(0, "value", "secret", "put", "THIRD").lacks("overrides")
	v.does("deploy").says("the secret MODE overrides")
}
