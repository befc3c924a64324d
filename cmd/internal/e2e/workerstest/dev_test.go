//go:build slow

package workerstest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/ring/util/freeport"
)

const shopConfig = `{
  "name": "shop", "main": "src/index.ts", "vars": {"WORD": "one"},
  "assets": {"directory": "public"}, "vectorize": [{"binding": "INDEX"}],
  "durable_objects": {"bindings": [{"name": "COUNTER", "class_name": "Counter"}]},
  "migrations": [{"tag": "v1", "new_sqlite_classes": ["Counter"]}],
}`

const shopCode = `import { DurableObject } from "cloudflare:workers"
import { text } from "./text"
export class Counter extends DurableObject {
  add(n: number) {
    const sum = (this.ctx.storage.kv.get("n") ?? 0) + n
    this.ctx.storage.kv.put("n", sum)
    console.log("the sum is", sum)
    return sum
  }
}
export default {
  async fetch(request: Request, env: any) {
    const { pathname, search } = new URL(request.url)
    if (pathname === "/add") return Response.json(await env.COUNTER.getByName("a").add(1))
    if (pathname === "/id") return new Response(env.COUNTER.idFromName("a").toString())
    if (pathname === "/by") {
      return Response.json(await env.COUNTER.get(env.COUNTER.idFromString(search.slice(1))).add(1))
    }
    if (pathname === "/log") console.log("from the Worker")
    if (pathname === "/index") await env.INDEX.query([1])
    return new Response([text, env.WORD, env.KEY].join())
  },
}`

func shop(t *testing.T) string {
	dir := t.TempDir()
	save(t, dir, files{"wrangler.jsonc": shopConfig, "src/index.ts": shopCode,
		"src/text.ts": `export const text = "a"`, "public/page.txt": "page"})
	return dir
}

func TestDevFollowsEveryChange(t *testing.T) {
	t.Parallel()
	dir := shop(t)
	d := startDev(t, dir)
	d.find("Class Counter is shop_Counter in the cluster")
	d.find(`Warning: .*INDEX \(vectorize\)`)
	d.answers("/add", "1")
	d.calls("3", "shop_Counter/a", "add", "2")
	d.find(`shop_Counter/a add ok.*\n.*the sum is 3`)
	d.answers("/log", "a,one,")
	d.find("from the Worker")
	if page := d.get("/index"); !strings.Contains(page, "src/index.ts:20") {
		t.Errorf("the page of an error lacks its stack: %s", page)
	}

	check(t, os.WriteFile(filepath.Join(dir, "src/text.ts"), []byte(`export let text = "b"
console.log("at the top")`), 0o644))
	d.comesTo("/", "b,one,")
	d.find("at the top")
	save(t, dir, files{".env": "KEY=env"})
	d.comesTo("/", "b,one,env")
	save(t, dir, files{".dev.vars": "KEY=vars\nWORD=secret"})
	d.comesTo("/", "b,secret,vars")
	check(t, os.Remove(filepath.Join(dir, ".dev.vars")))
	save(t, dir, files{"wrangler.jsonc": strings.Replace(shopConfig, "one", "two", 1)})
	d.comesTo("/", "b,two,env")
	save(t, dir, files{"public/new/.deep/x.txt": "x"})
	d.comesTo("/new/.deep/x.txt", "x")
	check(t, os.RemoveAll(filepath.Join(dir, "public"))) // as a front end's build does
	save(t, dir, files{"public/page.txt": "rebuilt"})
	d.comesTo("/page.txt", "rebuilt")

	for _, c := range []struct{ file, text, want string }{
		{"src/text.ts", "\nexport const text = ;", "src/text.ts:2:21: "},
		{"src/text.ts", `export const text = null.x`, "src/text.ts:1:"},
		{"src/text.ts", `export { text } from "../lib/later"`, `cannot import "../lib/later"`},
	} {
		save(t, dir, files{c.file: c.text})
		d.wait(c.want)
		d.wait("The last good version keeps running.")
		d.answers("/", "b,two,env")
	}
	save(t, dir, files{"lib/later.ts": `export const text = "c"`})
	d.comesTo("/", "c,two,env")
	d.answers("/add", "4")
	d.stop()
	if n := strings.Count(d.output(), "Started"); n != 1 {
		t.Errorf("the node was started %d times", n)
	}

	// The next session has the data, and the last good version although its first build fails.
	save(t, dir, files{"wrangler.jsonc": "{\n  name"})
	d = startDev(t, dir)
	d.find("wrangler.jsonc:2:3: .*\n.*The last good version keeps running")
	d.answers("/add", "5")
	save(t, dir, files{"wrangler.jsonc": shopConfig})
	d.comesTo("/", "c,one,env")

	// Neither another name, nor other migrations, nor a class that comes and goes locks it out.
	other := strings.NewReplacer(`"shop"`, `"store"`, `"v1"`, `"first"`, "one", "three")
	save(t, dir, files{"wrangler.jsonc": other.Replace(shopConfig)})
	d.comesTo("/", "c,three,env")
	d.answers("/add", "6")
	save(t, dir, files{"wrangler.jsonc": `{"name": "store", "main": "src/bare.ts"}`,
		"src/bare.ts": `export default { fetch: () => new Response("bare"), tail() {} }`})
	d.comesTo("/", "bare")
	d.find("Warning: the handler tail is not supported by Ringfence")
	save(t, dir, files{"wrangler.jsonc": shopConfig})
	d.comesTo("/", "c,one,env")
	d.answers("/add", "7")
	d.stop()
}

func TestDevWithABuildCommand(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	const code = `export default { fetch: (_, env) => new Response("a" + env.V) }`
	save(t, dir, files{"app/src/in.js": "broken", "app/other.toml": `name = "a"
main = "dist/out.js"
build.command = "echo >>runs; grep -q export src/in.js && mkdir -p dist && cp src/in.js dist/out.js"
env.test.vars.V = 1`})
	d := startDev(t, dir, "--config", "app/other.toml", "--env", "test")
	d.find("The project is deployed when you have fixed it.")
	save(t, dir, files{"app/src/in.js": code})
	d.comesTo("/", "a1")
	save(t, dir, files{"app/src/in.js": strings.Replace(code, `"a"`, `"b"`, 1)})
	d.comesTo("/", "b1")
	d.stop()
	if runs, _ := os.ReadFile(filepath.Join(dir, "app/runs")); len(runs) != 3 {
		t.Errorf("the command ran %d times, want once for each of 3 sources", len(runs))
	}
}

func TestDevFromAndGateway(t *testing.T) {
	t.Parallel()
	dir := shop(t)
	save(t, dir, files{".dev.vars": "KEY=real"})
	cluster := startDev(t, dir)
	cluster.answers("/add", "1")
	id := cluster.get("/id")

	addr, err := freeport.Addr()
	check(t, err)
	gateway := start(t, "", "gateway", "--workers", "--server", cluster.server, "--web", addr)
	gateway.wait("web port at")
	gateway.url = "http://" + addr
	gateway.answers("/add", "2")
	gateway.answers("/page.txt", "page")
	if page := gateway.get("/index"); strings.Contains(page, "index.ts") {
		t.Errorf("a gateway shows the stack: %s", page)
	}
	gateway.find(`level=ERROR.*TypeError`)
	gateway.stop()

	d := startDev(t, shop(t), "--from", cluster.server)
	d.answers("/", "a,one,")
	d.answers("/id", id)
	d.answers("/by?"+id, "3")
	d.stop()
	cluster.answers("/add", "3")
	cluster.stop()
}

const goProgram = `package main

import (
	"context"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/cmd"
	_ "github.com/ringfence/ringfence/cmd/workers"
)

type Till struct{ s *actor.State }

func (t *Till) Ring(ctx context.Context, n int) (int, error) {
	return actor.Call[int](ctx, t.s.Object("shop_Counter", "a"), "add", n*10)
}

func main() {
	cmd.Main(actor.Define("Till", func(_ context.Context, s *actor.State) (*Till, error) {
		return &Till{s}, nil
	}))
}`

func TestDevWithAGoProgram(t *testing.T) {
	t.Parallel()
	checkout, err := filepath.Abs("../../../..")
	check(t, err)
	dir := shop(t)
	save(t, dir, files{"go.mod": "module example.com/shop\n\ngo 1.26.0\n", "main.go": goProgram,
		"go.work": "go 1.26.0\n\nuse (\n\t.\n\t" + checkout + "\n)\n",
		"wrangler.jsonc": strings.Replace(shopConfig, `"bindings": [`,
			`"bindings": [{"name": "TILL", "class_name": "Till"}, `, 1),
		"src/index.ts": strings.Replace(shopCode, `COUNTER.getByName("a").add`,
			`TILL.getByName("t").Ring`, 1)})
	d := startDev(t, dir)
	d.answers("/add", "10")

	// Without the import, the program runs as it did before there were Workers.
	save(t, dir, files{"main.go": strings.Replace(goProgram, `_ "github.com`, `// "`, 1)})
	d.wait(`add import _ "github.com/ringfence/ringfence/cmd/workers"`)
	d.wait("started again")
	d.calls("1", "Counter/a", "Increment", "1")
	d.stop()
}
