//go:build slow

package workerstest

import (
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"
	"golang.org/x/sync/errgroup"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/e2e/pagetest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

var previewCount = flag.Int("previews.count", slowtest.Pick(4, 200), "`number` of pull requests")

var previewedShop = files{
	"migrations/0001.sql": "CREATE TABLE IF NOT EXISTS orders (n);",
	"wrangler.json": `{"name": "shop", "main": "w.js", "compatibility_date": "2026-06-01",
		"routes": ["shop.test/*"], "workers_dev": false, "triggers": {"crons": ["0 0 1 1 *"]},
		"durable_objects": {"bindings": [{"name": "CART", "class_name": "Cart", "script_name": "shop"}]},
		"migrations": [{"tag": "v1", "new_sqlite_classes": ["Cart"]}],
		"services": [{"binding": "SELF", "service": "shop"}],
		"d1_databases": [{"binding": "DB", "database_name": "orders"}],
		"kv_namespaces": [{"binding": "KV", "id": "0123456789abcdef0123456789abcdef"}],
		"r2_buckets": [{"binding": "FILES", "bucket_name": "files"}],
		"workflows": [{"binding": "SHIP", "name": "ship", "class_name": "Ship"}],
		"queues": {"producers": [{"binding": "JOBS", "queue": "jobs"}], "consumers": [{"queue": "jobs",
			"max_batch_timeout": 0, "max_retries": 0, "dead_letter_queue": "dead"}]}}`,
	"w.js": `import { DurableObject, WorkflowEntrypoint } from "cloudflare:workers"
		export class Cart extends DurableObject {
			add() { this.ctx.storage.kv.put("n", this.count() + 1); this.ctx.storage.setAlarm(4e12) }
			count() { return this.ctx.storage.kv.get("n") ?? 0 }
			alarm() {}
			fetch() {
				const pair = new WebSocketPair()
				this.ctx.acceptWebSocket(pair[1])
				return new Response(null, { status: 101, webSocket: pair[0] })
			}
			webSocketMessage(ws, m) { ws.send(m) }
		}
		export class Ship extends WorkflowEntrypoint {
			async run(_, step) {
				await step.do("pack", () => this.env.KV.put("packed", "1"))
				await step.sleep("wait", "1 day")
			}
		}
		const paths = {
			async use(env) {
				await env.CART.getByName("a").add()
				await env.DB.exec("INSERT INTO orders VALUES (1)")
				await env.FILES.put(crypto.randomUUID(), new Uint8Array(2 << 20))
				await env.JOBS.send("job")
				await env.SHIP.create({ id: "a" })
				while (!await env.KV.get("packed") || !await env.KV.get("jobs")) await scheduler.wait(10)
				return (await env.SELF.fetch("http://self/state")).text()
			},
			state: async env => [await env.CART.getByName("a").count(),
				await env.DB.prepare("SELECT count(*) n FROM orders").first("n"),
				(await env.FILES.list()).objects.length, await env.KV.get("jobs"), env.KEY].join(),
			linger(env, ctx) {
				ctx.waitUntil((async () => {
					for (let i = 0; i < 1000; i++) {
						await env.KV.put("late" + i, "1").catch(() => {})
						await scheduler.wait(20)
					}
				})())
			},
			async crowd(env) {
				await Promise.all(Array.from({ length: 100 },
					() => env.CART.get(env.CART.newUniqueId()).add()))
			},
		}
		export default {
			fetch: async (r, env, ctx) => r.headers.has("upgrade") ? env.CART.getByName("a").fetch(r) :
				new Response(await paths[new URL(r.url).pathname.slice(1)](env, ctx)),
			async queue(batch, env) {
				await env.KV.put(batch.queue, String(+await env.KV.get(batch.queue) + 1))
				batch.retryAll()
			},
			scheduled() {},
		}`,
}

// runRecipe runs a part of previews.md, and returns its output.
func (c *cluster) runRecipe(part string, env ...string) string {
	c.t.Helper()
	out, errs, err := c.runScript(c.recipe(part), env...)
	if err != nil {
		c.t.Fatalf("%s: %v\n%s%s", part, err, out, errs)
	}
	return out
}

func (c *cluster) recipe(part string) string {
	c.t.Helper()
	return pagetest.FindPart(c.t, pagetest.Read(c.t, manual+"previews.md"), part)
}

// runScript runs a script under plain sh, which continues after an error.
func (c *cluster) runScript(script string, env ...string) (stdout, stderr string, _ error) {
	c.t.Helper()
	script = `ringfence() { "$0" "$@" ` + strings.Join(c.flags, " ") + "; }\n" +
		strings.NewReplacer("```sh", "", "```", "").Replace(script)
	self, err := os.Executable()
	check(c.t, err)

	var errs strings.Builder
	sh := exec.CommandContext(c.t.Context(), "sh", "-c", script, self)
	sh.Dir = c.project
	sh.Stderr = &errs
	sh.Env = append(append(os.Environ(), cmdtest.ProgramEnv+"=1"), append(env, c.env...)...)
	out, err := sh.Output()
	return strings.TrimSpace(string(out)), errs.String(), err
}

// hasNoPreview fails if an object, a class or a metric has the name of a preview.
func (c *cluster) hasNoPreview() {
	c.t.Helper()
	r, err := http.Get("http://" + c.All[0].HTTP + "/metrics")
	check(c.t, err)
	defer r.Body.Close()
	metrics, err := io.ReadAll(r.Body)
	check(c.t, err)
	if !strings.Contains(string(metrics), "ringfence_workers_deployment") {
		c.t.Fatalf("the metrics are %s", metrics)
	}

	left := regexp.MustCompile(`.{0,60}(="shop-pr|"object":"[^"]*shop-pr|shop_pr|/removing/).{0,60}`)
	if all := left.FindAllString(string(metrics)+c.does("export").out, 10); all != nil {
		c.t.Errorf("this remains:\n%s", strings.Join(all, "\n"))
	}
}

func TestRecipeForPreviewsSparesProductionAndLeavesNothing(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	save(t, dir, previewedShop)
	c := startSetup(t, dir, "localhost")
	c.run(0, "real", "secret", "put", "KEY")
	c.does("d1", "migrations", "apply", "DB")
	c.does("deploy")
	c.answers("shop.test", "/use", "1,1,1,1,real")
	socket, _, err := websocket.Dial(t.Context(), "ws://"+c.All[0].Web,
		&websocket.DialOptions{Host: "shop.test"})
	check(t, err)
	defer socket.CloseNow()
	echo := make(chan error, 1)
	go func() { // a client answers pings only while it reads
		_, _, err := socket.Read(t.Context())
		echo <- err
	}()

	ci := *c
	ci.flags = nil
	ci.env = []string{"RINGFENCE_LOGIN=" + c.runRecipe("token"), "RINGFENCE_SERVER=" + c.All[0].Listen}
	ci.refuses("undeploy", "shop", "--delete-data", "--yes").says("needs an admin")
	c.refuses("deploy", "--name", "shop").says("the project's own name")
	c.refuses("deploy", "--name", "Shop").says("the project's own name")
	c.run(2, "", "deploy", "--name", "")
	c.refuses("d1", "migrations", "apply", "DB", "--name", "shop-pr-0").says("first run deploy")

	cycle := func(t *testing.T, i int) {
		c, ci := *c, ci
		c.t, ci.t = t, t
		pr := fmt.Sprint(max(i-1, 0)) // the first name is used twice
		name := "shop-pr-" + pr
		out := ci.runRecipe("deploy", "PR="+pr, "PREVIEW_SECRETS=KEY=fake")
		if !strings.Contains(out, "://"+name+".localhost:") {
			t.Fatalf("the recipe prints %s", out)
		}
		c.answers(name+".localhost", "/use", "1,1,1,1,fake")
		if i == 0 {
			ci.runRecipe("deploy", "PR="+pr, "PREVIEW_SECRETS=KEY=new")
			ci.does("undeploy", name, "--delete-data").says("secret KEY", "preview.dead", "runs of")
			c.does("kv", "key", "put", "jobs", "7", "--name", name, "--namespace-id",
				"0123456789abcdef0123456789abcdef")
			c.answers(name+".localhost", "/state", "1,1,1,7,new")
			if out := c.does("objects", "RingfenceCron").out; strings.Contains(out, name) {
				t.Errorf("the cron triggers are %s", out)
			}
		}

		c.answers(name+".localhost", "/linger", "")
		ci.runRecipe("remove", "PR="+pr)
		c.answers(name+".localhost", "/state", "404 page not found\n")
	}
	cycle(t, 0)
	var jobs errgroup.Group
	jobs.SetLimit(4)
	for i := range *previewCount {
		jobs.Go(func() error {
			t.Run(fmt.Sprint(i), func(t *testing.T) { cycle(t, i+1) })
			return nil
		})
	}
	check(t, jobs.Wait())
	ci.runRecipe("remove", "PR=0")
	c.hasNoPreview()

	c.answers("shop.test", "/state", "1,1,1,1,real")
	check(t, socket.Write(t.Context(), websocket.MessageText, []byte("open")))
	check(t, <-echo)

	// Only the database had data before the first deployment.
	c.does("undeploy", "shop", "--delete-data", "--yes").says("RingfenceD1/orders stays")
	c.does("deploy")
	c.answers("shop.test", "/use", "1,2,1,1,")
}

func TestRemovalContinuesAfterAKill(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	save(t, dir, previewedShop)
	c := startCluster(t, dir, 3, false, "slow")
	c.refuses("deploy", "--name", "shop-pr-1").says("give the preview a --host")
	c.does("deploy", "--name", "shop-pr-1", "--host", "pr.test").says("apply DB --name shop-pr-1")
	c.does("d1", "migrations", "apply", "DB", "--name", "shop-pr-1")
	_, _, err := fetch(c.All[0], "pr.test", "/use")
	check(t, err)
	c.answers("pr.test", "/state", "1,1,1,1,")
	for range 5 {
		c.answers("pr.test", "/crowd", "")
	}

	remove := []string{"undeploy", "shop-pr-1", "--delete-data", "--yes"}
	first := program(t, dir, append(remove, c.flags...)...)
	check(t, first.Start())
	for end := time.Now().Add(patience); ; {
		if status, _, _ := fetch(c.All[0], "pr.test", "/state"); status == http.StatusNotFound {
			break
		} else if time.Now().After(end) {
			t.Fatal("the preview still answers")
		}
	}
	c.All[1].Kill()
	_ = first.Process.Kill() // it may have ended
	_ = first.Wait()

	t.Log(c.does(remove...).out)
	c.hasNoPreview()
}

func TestPreviewHasItsOwnAuxiliaryWorkers(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	save(t, dir, files{".wrangler/deploy/config.json": `{"configPath": "../../wrangler.json",
			"auxiliaryWorkers": [{"configPath": "../../api.json"}]}`,
		"wrangler.json": `{"name": "shop", "main": "w.js", "kv_namespaces": [{"binding": "KV"}],
			"services": [{"binding": "API", "service": "api"}, {"binding": "PAY", "service": "pay"}]}`,
		"api.json": `{"name": "api", "main": "w.js", "routes": ["api.test/*"],
			"kv_namespaces": [{"binding": "KV"}]}`,
		"w.js": `export default { async fetch(r, env) {
			await env.KV.put("a", "b")
			return env.API?.fetch(r) ?? new Response("api")
		} }`})
	c := startCluster(t, dir, 1, false, "slow")
	c.does("deploy", "--name", "shop-pr-1", "--dry-run")
	c.does("deploy", "--name", "shop-pr-1", "--host", "pr.test").says("shares the Worker pay")
	c.answers("pr.test", "/", "api")
	c.answers("api.test", "/", "404 page not found\n")

	c.does("undeploy", "shop-pr-1", "--delete-data", "--yes").says("the Worker shop-pr-1-api")
	c.hasNoPreview()
}

func TestErrorsGoWithTheDataOfTheirWorker(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	save(t, dir, files{"wrangler.json": `{"name": "shop", "main": "w.js"}`,
		"w.js": `export default { fetch(r) { throw Error("failed at " + new URL(r.url).host) } }`})
	c := startCluster(t, dir, 1, false, "slow")
	c.does("deploy")
	c.does("deploy", "--name", "pr", "--host", "pr.test")
	for _, host := range []string{"shop.test", "pr.test"} {
		_, _, err := fetch(c.All[0], host, "/")
		check(t, err)
	}
	past := []string{"tail", "--since", "1h", "--no-follow"}
	c.does(past...).says("failed at pr.test")

	c.does("undeploy", "pr", "--delete-data", "--yes").says("pr.test now answers 404")
	c.answers("pr.test", "/", "404 page not found\n")
	c.does("deploy", "--name", "pr", "--host", "pr.test")
	out := c.does(past...).out
	if strings.Contains(out, "failed at pr.test") || !strings.Contains(out, "failed at shop.test") {
		t.Errorf("the errors are %s", out)
	}
}

func TestPreviewHasTheURLOfItsHostUntilItIsRemoved(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	save(t, dir, files{"wrangler.json": `{"name": "shop", "main": "w.js"}`,
		"w.js": `export default { fetch: () => new Response("ok") }`})
	c := startCluster(t, dir, 1, false, "slow")
	_, port, err := net.SplitHostPort(c.All[0].Web)
	check(t, err)
	prints := func(want string, args ...string) {
		t.Helper()
		_, got, _ := strings.Cut(c.does(args...).out, "Its URL is ")
		if strings.TrimSpace(got) != want {
			t.Errorf("%v prints the URL %q, want %q", args, got, want)
		}
	}

	prints("", "deploy", "--host", "*,shop.test")
	prints("http://a.test:"+port, "deploy", "--name", "pr", "--host", "a.test")
	prints("http://a.test:"+port, "deploy", "--name", "pr")
	prints("https://a.test/", "deploy", "--name", "pr", "--host", "https://a.test")
	prints("", "deploy", "--name", "pr", "--host", "*.b.test")
	prints("http://c.test:"+port+"/pr/", "deploy", "--name", "pr", "--host", "*.b.test,c.test/pr/*")
	c.answers("c.test", "/pr/", "ok")

	c.does("undeploy", "pr", "--delete-data", "--yes").says("now answers 404 wherever")
	c.answers("x.b.test", "/", "404 page not found\n")
	c.answers("c.test", "/pr/", "404 page not found\n")
	c.answers("c.test", "/", "ok")
}
