//go:build slow

package workerstest

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor/workers/js"
	engines "github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/client"
)

// findNodeJS returns the path of a fit Node.js, or skips the test.
func findNodeJS(t *testing.T) string {
	t.Helper()
	rt := js.New(js.Config{})
	defer rt.Close()
	if _, err := rt.FindV8(); err != nil {
		t.Skip(err)
	}
	path, err := exec.LookPath("node")
	check(t, err)
	return path
}

// sevenWasm exports the function seven, which returns 7.
const sevenWasm = "\x00asm\x01\x00\x00\x00\x01\x05\x01\x60\x00\x01\x7f\x03\x02\x01\x00" +
	"\x07\x09\x01\x05seven\x00\x00\x0a\x06\x01\x04\x00\x41\x07\x0b"

// saveEngineProject writes a Worker that answers with a word and its engine. /count/KEY counts.
func saveEngineProject(t *testing.T, dir, head, word string) {
	save(t, dir, files{"seven.wasm": sevenWasm,
		"wrangler.json": `{"name": "shop", "main": "w.js", "compatibility_date": "2026-06-01",
		"durable_objects": {"bindings": [{"name": "BOX", "class_name": "Box"}]},
		"migrations": [{"tag": "v1", "new_sqlite_classes": ["Box"]}]}`,
		"w.js": head + `
import { DurableObject } from "cloudflare:workers"
function findEngine() {
  return WebAssembly.validate(new Uint8Array([0, 97, 115, 109, 1, 0, 0, 0])) ? "v8" : "quickjs"
}
export class Box extends DurableObject {
  async count() {
    const n = (await this.ctx.storage.get("n") ?? 0) + 1
    await this.ctx.storage.put("n", n)
    return n + " on " + findEngine()
  }
}
export default {
  async fetch(request, env) {
    const [, path, key] = new URL(request.url).pathname.split("/")
    if (path === "count") return new Response(await env.BOX.getByName(key).count())
    if (path === "spin") for (let i = 0; i < 2e6; i++) Math.sqrt(i)
    return new Response(` + word + ` + " on " + findEngine())
  },
}`})
}

const (
	importsSeven = `import module from "./seven.wasm"`
	callsSeven   = `new WebAssembly.Instance(module).exports.seven()`
)

func TestWorkerMovesToV8AndBack(t *testing.T) {
	findNodeJS(t)
	c := startCluster(t, t.TempDir(), 1, false, "slow")
	saveEngineProject(t, c.project, "", `"a"`)
	first := c.does("deploy", "--json").says(`"engine": ?"quickjs"`).deployed()
	c.answers("", "/count/k", "1 on quickjs")
	cmdtest.EventuallyWithin(t, patience, "doctor suggests V8", func() bool {
		c.answers("", "/spin", "a on quickjs")
		return strings.Contains(c.does("doctor").out, "--engine v8")
	})

	c.does("deploy", "--engine", "v8", "--percent", "10").says("runs on V8")
	c.does("deployments").says(`10 % +v8 `, `90 % +quickjs `)
	c.does("deploy").says("at 100 %", "runs on V8")
	c.run(0, "hush", "secret", "put", "KEY")
	c.answers("", "/count/k", "2 on v8")
	if r := c.does("doctor").says(`use Node.js v\d`); strings.Contains(r.out, "--engine v8") {
		t.Errorf("doctor still suggests V8:\n%s", r.out)
	}
	c.does("rollback")
	if again := c.does("deploy", "--json").deployed(); again.Version != first.Version {
		t.Errorf("after the rollback: got version %s, want %s", again.Version, first.Version)
	}
	c.answers("", "/count/k", "3 on quickjs")

	saveEngineProject(t, c.project, importsSeven, callsSeven)
	c.refuses("deploy", "--engine", "quickjs").says("v8")
	c.run(2, "", "deploy", "--engine", "v9").says("want quickjs or v8")
	c.run(2, "", "deploy", "--nodejs", "./none").says("install Node.js")
	c.does("deploy", "--dry-run").says("loads on V8")
	t.Setenv("PATH", t.TempDir()) // of the commands
	c.does("deploy", "--dry-run").says("the code was not loaded", "is bundled for V8")
	version := c.does("deploy", "--json").says("selects the engine V8").deployed()
	c.answers("", "/", "7 on v8")

	source, err := os.ReadFile(filepath.Join(c.project, "w.js"))
	check(t, err)
	edit := map[string]any{"worker": "shop", "version": version.Version,
		"over":    map[string]any{"stable": version.Version},
		"changes": files{"w.js": strings.Replace(string(source), "seven()", "seven() * 2", 1)}}
	edit["do"], edit["path"] = "start", "/"
	c.postToEditor("worker-preview", edit, `"worker":"shop"`)
	edit["do"] = "fetch"
	c.postToEditor("worker-preview", edit, "14 on v8")
	delete(edit, "do")
	delete(edit, "path")
	c.postToEditor("worker-deploy", edit, `"version"`)
	c.answers("", "/", "14 on v8")
	c.postToEditor("worker-list", nil, `"engine":"v8"`)
}

// postToEditor fails unless the response has a text.
func (c *cluster) postToEditor(route string, q any, want string) {
	c.t.Helper()
	body := postToAdmin(c.t, "http://"+c.All[0].HTTP, route, q)
	if !strings.Contains(string(body), want) {
		c.t.Fatalf("%s: got %s; want %s", route, body, want)
	}
}

// postToAdmin returns the body of the admin API's response, whatever its status.
func postToAdmin(t *testing.T, console, route string, q any) []byte {
	t.Helper()
	body, err := json.Marshal(q)
	check(t, err)
	r, err := http.Post(console+"/v1/admin/"+route, "", bytes.NewReader(body))
	check(t, err)
	defer r.Body.Close()
	body, err = io.ReadAll(r.Body)
	check(t, err)
	return body
}

func TestDevRemembersV8(t *testing.T) {
	nodeJS, dir := findNodeJS(t), t.TempDir()
	t.Setenv("PATH", t.TempDir())
	saveEngineProject(t, dir, "", `"a"`)
	for _, step := range [][2]string{{"--engine=v8", "v8"}, {"--yes", "v8"},
		{"--engine=quickjs", "quickjs"}} {
		p := startDev(t, dir, step[0], "--nodejs", nodeJS)
		p.find("Deployed shop")
		p.answers("/", "a on "+step[1])
		p.stop()
	}

	c := startCluster(t, dir, 1, false, "slow",
		func(o *local.Options) { o.Flags = append(o.Flags, "--nodejs", nodeJS) })
	c.does("deploy", "--engine", "v8")
	c.answers("", "/count/k", "1 on v8")
	p := startDev(t, dir, "--from", c.All[0].Listen, "--nodejs", nodeJS)
	p.find("Deployed shop")
	p.answers("/count/k", "2 on v8")
}

func TestNodeWithoutV8GivesUpItsShards(t *testing.T) {
	t.Parallel()
	nodeJS, bin := findNodeJS(t), t.TempDir()
	c := startCluster(t, t.TempDir(), 2, false, "slow",
		func(o *local.Options) { o.Flags = append(o.Flags, "--shards", "6") })
	lacking, err := c.Add()
	check(t, err)
	command := c.Command(lacking)
	command.Env = append(command.Env, "PATH="+bin)
	check(t, c.StartWith(lacking, command, nil))
	c.serving()
	install := func() { check(t, os.Symlink(nodeJS, filepath.Join(bin, "node"))) }
	waitUntilItOwns := func(shards bool) {
		t.Helper()
		defer func(began time.Time) { t.Logf("it took %v", time.Since(began)) }(time.Now())
		cmdtest.EventuallyWithin(t, patience, fmt.Sprint("it has shards: ", shards), func() bool {
			s, err := lacking.WaitServing(t.Context(), 3)
			check(t, err)
			return slices.ContainsFunc(s.Nodes, func(n ops.NodeStatus) bool {
				return n.Addr == lacking.Listen && (n.Owned > 0) == shards
			})
		})
	}
	allCount := func(want string) {
		t.Helper()
		for i := range 20 {
			if _, got, err := fetch(c.All[0], "", fmt.Sprint("/count/", i)); got != want {
				t.Errorf("object %d: got %q, %v; want %q", i, got, err, want)
			}
		}
	}
	saveEngineProject(t, c.project, "", `"a"`)
	quick := c.does("deploy", "--json").deployed()
	c.refuses("deploy", "--engine", "v8").says(lacking.Listen, "install Node.js")
	install()
	fast := c.does("deploy", "--engine", "v8", "--json").deployed()
	waitUntilItOwns(true)

	check(t, os.Remove(filepath.Join(bin, "node")))
	waitUntilItOwns(false)
	c.refuses("doctor").says("cannot run V8", "install Node.js")
	c.run(0, "hush", "secret", "put", "KEY")
	allCount("1 on v8")
	install()
	waitUntilItOwns(true)
	allCount("2 on v8")

	check(t, os.Remove(filepath.Join(bin, "node")))
	c.does("rollback", quick.Version)
	c.refuses("rollback", fast.Version).says(lacking.Listen, "install Node.js")
	allCount("3 on quickjs")
}

// engineSwapper announces QuickJS for a version that it has uploaded for V8.
type engineSwapper struct{ *client.Client }

func (s engineSwapper) Request(ctx context.Context, to, name string, body []byte) ([]byte, error) {
	if name == "workers.announce" { // strings of msgpack
		body = bytes.ReplaceAll(body, []byte("\xa2v8"), []byte("\xa7quickjs"))
	}
	return s.Client.Request(ctx, to, name, body)
}

func TestDeployerNeedsAnAdminForV8(t *testing.T) {
	findNodeJS(t)
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	admin, ci, token := startTenants(t)
	ci.run(0, token, "login")
	saveEngineProject(t, ci.project, "", `"a"`)
	ci.does("deploy", "--host", "shop.test")
	ci.refuses("deploy", "--engine", "v8").says("V8 for the first time", "needs an admin")
	saveEngineProject(t, ci.project, importsSeven, callsSeven)
	ci.refuses("deploy").says("V8 for the first time")

	cl, err := client.Dial(t.Context(), nil, &client.Options{Token: token})
	check(t, err)
	defer cl.Close()
	_, err = deploy.Deploy(t.Context(), engineSwapper{cl}, &deploy.Upload{Worker: "shop",
		Code: []byte("export default {}"), Engine: engines.V8}, deploy.Options{})
	if transport.CodeOf(err) != transport.CodeForbidden ||
		!strings.Contains(err.Error(), "engine is not the one") {
		t.Errorf("with a false engine: %v", err)
	}

	admin.does("deploy", ci.project)
	saveEngineProject(t, ci.project, "", `"b"`)
	ci.does("deploy", "--engine", "quickjs")
	ci.does("deploy", "--engine", "v8")
	admin.answers("shop.test", "/", "b on v8")
}
