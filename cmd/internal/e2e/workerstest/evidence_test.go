//go:build slow

package workerstest

import (
	"encoding/json"
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/ringfence/ringfence/actor/examples/browser"
	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// Each kind of event logs who-KIND, and fails in the line with the comment KIND.
var failsEverywhere = files{"wrangler.json": `{"name": "shop", "main": "w.js",
	"compatibility_date": "2026-06-01", "observability": {"enabled": true},
	"durable_objects": {"bindings": [{"name": "CART", "class_name": "Cart"}]},
	"migrations": [{"tag": "1", "new_sqlite_classes": ["Cart"]}],
	"workflows": [{"name": "pay", "binding": "PAY", "class_name": "Pay"}],
	"d1_databases": [{"binding": "DB", "database_name": "shop"}],
	"kv_namespaces": [{"binding": "KV"}], "r2_buckets": [{"binding": "R2", "bucket_name": "shop"}],
	"queues": {"producers": [{"binding": "Q", "queue": "jobs"}],
		"consumers": [{"queue": "jobs", "max_batch_timeout": 0, "max_retries": 0}]}}`,
	"w.js": `import { DurableObject, WorkflowEntrypoint } from "cloudflare:workers"
export class Cart extends DurableObject {
  async pay() { console.debug("who-method"); await scheduler.wait(1); null.a } // method
  arm() { return this.ctx.storage.setAlarm(Date.now()) }
  alarm() { console.log("who-alarm"); throw new Error("no") } // alarm
}
export class Pay extends WorkflowEntrypoint {
  async run(event, step) {
    console.log("who-step who-run")
    await step.do("reserve", async () => {})
    await step.do("charge", { retries: { limit: 1, delay: 1 } }, async ({ attempt }) => {
      if (attempt === 1) throw new Error("busy") // step
    })
    await step.do("mail", { retries: { limit: 0, delay: 1 } }, async () => null.a).catch(() => {})
    throw new Error("gave up") // run
  }
}
const paths = {
  async d1(env) { await Promise.all([env.DB.prepare("SELECT * FROM no").all()]) }, // d1
  async kv(env) { await env.KV.get("k".repeat(600)) }, // kv
  async r2(env) { await env.R2.head("k".repeat(2000)) }, // r2
  async get(env) { await env.PAY.get("none") }, // get
  async twice(env) { for (;;) await env.PAY.create({ id: "one" }) }, // twice
  async send(env) { await env.Q.send("k".repeat(200000)) }, // send
  late(env, ctx) { ctx.waitUntil(scheduler.wait(50).then(() => null.a)) }, // late
  chatty() { for (let i = 0; i < 1000; i++) console.log(i); null.a }, // chatty
  async healthy(env) {
    await env.CART.getByName("a").pay().catch(() => {})
    await env.CART.getByName("a").arm()
    await env.Q.send("who-batch")
  },
}
export default {
  async fetch(request, env, ctx) {
    const name = new URL(request.url).pathname.slice(1)
    console.log("who-" + name, env.KEY)
    await paths[name](env, ctx)
    return new Response()
  },
  queue(batch) { console.log(batch.messages[0].body); throw new Error("no") }, // batch
}`}

func (c *cluster) pastErrors(args ...string) ran {
	c.t.Helper()
	return c.does(append([]string{"tail", "--since", "1d", "--no-follow"}, args...)...)
}

func TestFailedEventsKeepTheirEvidence(t *testing.T) { testEvidence(t, "quickjs") }

func TestFailedEventsKeepTheirEvidenceOnV8(t *testing.T) {
	slowtest.Step(t, "v8")
	findNodeJS(t)
	testEvidence(t, "v8")
}

func testEvidence(t *testing.T, engine string) {
	t.Parallel()
	dir := t.TempDir()
	save(t, dir, failsEverywhere)
	c := startCluster(t, dir, 1, false, "slow")
	c.does("deploy", "--engine", engine).says("observability: .* each server's log")
	c.run(0, "hush-hush-hush", "secret", "put", "KEY")
	visitHost(t, c.All[0], "",
		strings.Fields("/d1 /kv /r2 /get /twice /send /late /chatty /healthy")...)
	for search, groups := range map[string]int{"late": 1, "alarm": 1, "batch": 1, "run": 4} {
		cmdtest.Eventually(t, "the errors of "+search, func() bool { // without a tail
			return len(listErrors(t, c.All[0], "search=who-"+search)) >= groups
		})
	}

	past := c.pastErrors("shop", "--json").out
	for i, code := range strings.Split(failsEverywhere["w.js"], "\n") {
		_, kind, fails := strings.Cut(code, " // ")
		isFound := false
		for record := range strings.Lines(past) {
			isFound = isFound || strings.Contains(record, "who-"+kind) &&
				strings.Contains(record, fmt.Sprintf("w.js:%d:", i+1))
		}
		if fails && !isFound {
			t.Errorf("%s: no record has its line and its place:\n%s", kind,
				c.pastErrors("--search", "who-"+kind).out)
		}
	}
	if strings.Contains(past, "hush") || strings.Contains(past, "who-healthy") {
		t.Errorf("a secret or a healthy event is kept:\n%s", past)
	}

	c.pastErrors("--method", "workflow").says("shop/pay workflow error")
	var step tail.Record
	charge := c.pastErrors("--method", "charge", "--outcome", "error", "--json")
	check(t, json.Unmarshal([]byte(charge.says("who-step", "w.js:12:").out), &step))
	c.does("inspect", step.Class+"/one").says("w.js:14:", "w.js:15:")
	c.run(2, "", "tail", "--no-follow").says("needs --since")
}

var auction = files{
	"wrangler.json": `{"name": "auction", "main": "w.ts", "compatibility_date": "2026-06-01"}`,
	"w.ts": `type Customer = string
function ship(customer: Customer) {
  if (customer === "customer-471") throw new Error("no address")
}
export default { fetch(request: Request) {
  const [, page, id] = new URL(request.url).pathname.split("/")
  if (page === "turn") throw new Error("in turn")
  console.log("checkout of customer-" + id)
  console.log("note: <img src=x> \x1b[2J")
  ship("customer-" + id)
  return new Response("sold")
} }`}

func TestOneFailureAmongManyIsFoundAfterARestartInBrowser(t *testing.T) {
	slowtest.Step(t, "web")
	t.Parallel()
	dir := t.TempDir()
	save(t, dir, auction)
	c, other, token := startTenants(t)
	c.does("deploy", other.project)
	c.does("deploy", dir, "--host", "auction.test")

	const callers = 6
	var wg sync.WaitGroup
	for caller := range callers {
		wg.Go(func() {
			for i := caller; i < slowtest.Pick(1000, 100_000); i += callers {
				_, body, err := fetch(c.All[i%3], "auction.test", fmt.Sprint("/orders/", i))
				if err != nil || (body == "sold") == (i == 471) {
					t.Errorf("request %d: %q, %v", i, body, err)
					return
				}
			}
		})
	}
	wg.Wait()
	inTurn := "(?s)"
	for i := range 9 {
		visitHost(t, c.All[i%3], "auction.test", fmt.Sprint("/turn/", i))
		inTurn += fmt.Sprint(".*/turn/", i)
	}

	check(t, c.Stop(t.Context()))
	for _, n := range c.All {
		check(t, c.Start(n))
	}
	c.serving()
	c.answers("auction.test", "/orders/1", "sold")

	found := c.pastErrors("--search", "customer-").says("auction/orders/471 POST error",
		"checkout of customer-471", `at ship \(w.ts:3:`, `<img src=x> \\\w+\[2J`).out
	if strings.Contains(found, "\x1b") || strings.Count(found, "checkout") != 1 {
		t.Errorf("the search finds %q", found)
	}
	c.pastErrors("--search", "auction.test/turn").says(inTurn)
	c.startTail("auction --since 1d").find(inTurn)

	other.env = []string{"RINGFENCE_LOGIN=" + token}
	other.flags = []string{"--server", strings.Join(c.Servers(), ",")}
	if got := other.pastErrors("--search", "customer-").out; got != "" {
		t.Errorf("the deployer of another Worker finds %q", got)
	}
	other.refuses("tail", "auction", "--since", "1d", "--no-follow")

	u := user{browser.Start(t)}
	u.Do(chromedp.EmulateViewport(1366, 1000), chromedp.Navigate("http://"+c.All[1].HTTP+"/ui/"))
	u.logIn(strings.TrimSpace(
		c.does("token", "create", "own", "--role", "deployer", "--worker", "auction").out))
	u.shows(".worker-list", "auction")
	u.openWorker()
	u.retype(".errors input", "", "customer-471")
	u.shows(".errors .found", "1 error in 1 group")
	u.click(".group summary")
	u.shows(".group[open] .stack", "w.ts:3:")
	u.shows(".group[open] .logs", "checkout of customer-471")
	u.shows(".group[open] .logs", `<img src=x> \u001b[2J`)
	u.Until(`!document.querySelector(".group img")`)
}
