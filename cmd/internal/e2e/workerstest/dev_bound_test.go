//go:build slow

package workerstest

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/ringfence/ringfence/actor/examples/browser"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// All Workers of the mall have this code, so their classes and secrets have equal names. Each
// binds the next one: front, back, deep.
const mallCode = `import { DurableObject } from "cloudflare:workers"
export class Tally extends DurableObject {
  add(n) {
    const { kv } = this.ctx.storage, sum = (kv.get("n") ?? 0) + n
    if (n) kv.put("n", sum)
    return sum
  }
  async fill(mebibytes) {
    for (let i = 0; i < mebibytes; i++) {
      this.ctx.storage.kv.put("big" + i, new Uint8Array(1 << 20))
      await this.ctx.storage.sync()
    }
  }
  fetch() {
    return new Response(new Blob([String(this.add(0))]).stream().pipeThrough(new TransformStream()))
  }
}
export default {
  async fetch(request, env) {
    const [, first, ...rest] = new URL(request.url).pathname.split("/")
    try {
      if (first === "next") return await env.NEXT.fetch("http://next/" + rest.join("/"))
      if (first === "own") return Response.json(await env.OWN.getByName("a").add(1))
      if (first === "far") return Response.json(await env.FAR.getByName("a").add(10))
      if (first === "stream") return await env.FAR.getByName("a").fetch(request)
      console.log("using", env.KEY)
      return new Response("key " + env.KEY)
    } catch (e) {
      return new Response(e.message)
    }
  },
}
`

func mallConfig(name, next string) string {
	var far, services string
	if next != "" {
		far = fmt.Sprintf(`, {"name": "FAR", "class_name": "Tally", "script_name": %q}`, next)
		services = fmt.Sprintf(`{"binding": "NEXT", "service": %q}`, next)
	}
	return fmt.Sprintf(`{"name": %q, "main": "w.js", "services": [%s],
		"compatibility_date": "2026-06-01",
		"durable_objects": {"bindings": [{"name": "OWN", "class_name": "Tally"}%s]},
		"migrations": [{"tag": "v1", "new_sqlite_classes": ["Tally"]}]}`, name, services, far)
}

func saveMall(t *testing.T) string {
	dir := t.TempDir()
	for name, next := range map[string]string{"front": "back", "back": "deep", "deep": ""} {
		save(t, filepath.Join(dir, name), files{"wrangler.json": mallConfig(name, next),
			"w.js": mallCode, ".dev.vars": "KEY=local-" + name})
	}
	return dir
}

// deployMall returns a cluster with TLS, in which the object of back has 100 and that of deep 200.
func deployMall(t *testing.T, nodes int) *cluster {
	c := startCluster(t, saveMall(t), nodes, true, "slow")
	c.does("deploy", "deep", "--host", "none")
	c.does("deploy", "back", "--host", "none")
	c.does("deploy", "front")
	c.run(0, "real-secret", "secret", "put", "KEY", "--config", "front/wrangler.json")
	c.run(0, "real-secret-too", "secret", "put", "KEY", "--config", "back/wrangler.json")
	c.does("call", "back_Tally/a", "add", "100")
	c.does("call", "Tally/a", "add", "200")
	return c
}

// listSessionFlags returns the flags of `dev --from` for the Worker front.
func (c *cluster) listSessionFlags(more ...string) []string {
	return append([]string{"--config", "front/wrangler.json", "--from", c.Servers()[0],
		"--tls", c.flags[1]}, more...)
}

func (c *cluster) startSession(more ...string) *process {
	return startDev(c.t, c.project, c.listSessionFlags(more...)...)
}

func (p *process) mentions(path, want string) {
	p.t.Helper()
	if got := p.get(path); !strings.Contains(got, want) {
		p.t.Fatalf("GET %s: got %q, which lacks %q", path, got, want)
	}
}

func TestDevKeepsSeveralWorkersApart(t *testing.T) {
	t.Parallel()
	dir := saveMall(t)
	const front, back = "front/wrangler.json", "back/wrangler.json"
	d := startDev(t, dir, "--config", front, "--config", back, "--config", "./"+back)
	d.find("Warning: .*the Worker deep")
	d.mentions("/next/far", "deep")
	d.mentions("/next/next", "deep")
	d.answers("/", "key local-front")
	d.answers("/next", "key local-back")
	d.answers("/own", "1")
	d.answers("/far", "10")
	d.answers("/next/own", "11")

	// One Worker's error does not hold up the other.
	save(t, dir, files{"back/w.js": "export {"})
	d.wait("The last good version keeps running")
	save(t, dir, files{"front/.dev.vars": "KEY=new"})
	d.comesTo("/", "key new")
	d.answers("/far", "21")
	save(t, dir, files{"back/w.js": strings.Replace(mallCode, `"key "`, `"KEY "`, 1)})
	d.comesTo("/next", "KEY local-back")
	save(t, dir, files{front: mallConfig("back", "")})
	d.wait("also has the name back")
	save(t, dir, files{front: mallConfig("renamed", "back")})
	d.wait("Deployed renamed")
	d.answers("/own", "2")
	d.answers("/far", "31")
	d.stop()

	// A Worker whose file is invalid at the start keeps its objects. The port follows the order.
	save(t, dir, files{front: "{"})
	d = startDev(t, dir, "--config", back, "--config", front, "--config", "deep/wrangler.json")
	save(t, dir, files{front: mallConfig("renamed", "back")})
	d.wait("Deployed renamed")
	d.answers("/own", "32")
	d.answers("/far", "10")
	d.calls("2", "front_Tally/a", "add", "0")
	d.stop()
}

func TestDevRunsTheAuxiliaryWorkersOfVite(t *testing.T) {
	t.Parallel()
	dir := saveMall(t)
	const redirect = ".wrangler/deploy/config.json"
	const entry = `{"configPath": "../../front/wrangler.json"`
	source := fmt.Sprintf(`{"userConfigPath": %q, `, filepath.Join(dir, "api/wrangler.toml"))
	save(t, dir, files{".dev.vars": "KEY=top", "api/.dev.vars": "KEY=api", "api/wrangler.toml": "",
		"back/wrangler.json": source + mallConfig("back", "deep")[1:],
		redirect: entry + `, "auxiliaryWorkers": [{"configPath": "../../back/wrangler.json"},
			{"configPath": "..\\..\\deep\\wrangler.json"}]}`})
	d := startDev(t, dir, "--env", "built")
	d.answers("/", "key top")
	d.answers("/next", "key api")
	d.answers("/next/next", "key local-deep")
	if strings.Contains(d.output(), "Warning") {
		t.Error("dev has warned")
	}
	save(t, dir, files{redirect: entry + "}"})
	d.wait("the Worker back, which is not running")
	d.mentions("/far", "back")
	d.stop()
}

func TestPreviewAndDevReachBoundWorkersInBrowser(t *testing.T) {
	slowtest.Step(t, "web")
	t.Parallel()
	u := user{browser.Start(t)}
	c := deployMall(t, 3)
	// Only the stable version of back is copied, and its binding has outlived a rename.
	save(t, c.project, files{"back/w.js": strings.Replace(mallCode, "+ n", "- n", 1),
		"deep/w.js": strings.Replace(mallCode, "Tally", "Sum", 1),
		"deep/wrangler.json": `{"name": "deep", "main": "w.js", "migrations": [{"tag": "v1"},
			{"tag": "v2", "renamed_classes": [{"from": "Tally", "to": "Sum"}]}]}`})
	c.does("deploy", "back", "--percent", "0")
	c.does("deploy", "deep")
	front := c.does("deploy", "front", "--json").deployed().Version
	before := c.does("export").says("back_Tally").out
	checkExport := func() {
		t.Helper()
		if after := c.does("export").out; after != before {
			t.Fatalf("the export has changed from\n%s\nto\n%s", before, after)
		}
	}

	u.Do(chromedp.Navigate("http://" + c.All[1].HTTP + "/ui/"))
	u.click(`[data-page=workers]`)
	u.click(`.worker-list a[href$=front]`)
	u.click(`a.edit[href*="` + front + `"]`)
	u.retype(".source textarea", "add(10)", "add(7)")
	u.click("#preview")
	path := "/"
	for _, step := range [][2]string{{"/far", "107"}, {"/next/own", "108"}, {"/next/far", "210"},
		{"/", "key [secret KEY]"}, {"/next", "key [secret KEY of back]"}} {
		u.Until(`!!document.querySelector("#request button:not(:disabled)")?.checkVisibility()`)
		u.retype("#request [name=path]", path, step[0])
		u.click("#request button")
		u.shows(".result .body", step[1])
		path = step[0]
	}
	u.shows(".preview .logs", "using [secret KEY of back]")
	u.shows("#call [name=class]", "back_Tally")
	u.click("#stop")
	u.shows(".preview", "has ended")
	checkExport()

	d := c.startSession()
	d.find(`Warning: back runs without its secrets \(KEY\)`)
	d.answers("/far", "110")
	d.answers("/next/far", "210")
	d.answers("/next", "key undefined")
	save(t, c.project, files{"front/.dev.vars": "KEY=new"})
	d.comesTo("/", "key new")
	d.answers("/next/own", "111")
	d.stop()
	checkExport()

	d = c.startSession("--live", "back_Tally", "--yes")
	d.find("^Warning: calls of back_Tally .* their writes are permanent")
	d.answers("/far", "110")
	d.answers("/next/own", "111")
	d.answers("/stream", "111")
	d.answers("/next/far", "210")
	d.stop()
	c.does("call", "back_Tally/a", "add", "0").says("^111\n")
	c.does("call", "Tally/a", "add", "0").says("^200\n")
}

func TestRemediesOfDevFromWork(t *testing.T) {
	t.Parallel()
	c := deployMall(t, 1)
	for flags, want := range map[string]string{
		"--live FAR":                             "pass --yes",
		"--live NEXT":                            "a service always runs in the session",
		"--live NONE":                            "no node of cluster",
		"--live OWN --config back/wrangler.json": "front_Tally or back_Tally",
		"--copy-limit 100":                       "at least 1MiB",
	} {
		args := append(c.listSessionFlags(strings.Fields(flags)...), "--base-port", "0")
		out, err := program(t, c.project, append([]string{"dev"}, args...)...).CombinedOutput()
		if err == nil || !strings.Contains(string(out), want) {
			t.Errorf("%s: got %s, %v; want %q", flags, out, err, want)
		}
	}

	// A reader may copy objects, but no code.
	authority := filepath.Join(c.flags[1], "../../..")
	check(t, program(t, authority, "cert", "issue", "reader", "bob").Run())
	reader := filepath.Join(authority, "certs/reader/bob")
	d := c.startSession("--tls", reader)
	d.find("Warning: cannot copy the bound Worker back.* with the role admin")
	d.mentions("/far", "back")
	d.stop()
	c.does("call", "back_Tally/a", "fill", "65", "--timeout", "5m")
	d = c.startSession("--tls", reader, "--config", "back/wrangler.json")
	d.answers("/next", "key local-back")
	d.mentions("/far", "higher --copy-limit")
	d.stop()
	d = c.startSession("--copy-limit", "70MiB")
	d.answers("/far", "110")
	d.stop()

	save(t, c.project, files{"back/w.js": mallCode + `import { env } from "cloudflare:workers"
		if (!env.KEY) throw new Error("no key")`})
	c.does("deploy", "back")
	d = c.startSession("--live", "FAR", "--yes")
	d.find("Warning: cannot load the Worker back: .*no key.* without its secrets")
	d.mentions("/next", "without its secrets")
	d.answers("/far", "110")
	d.stop()
	c.does("call", "back_Tally/a", "add", "0").says("^110\n")
}
