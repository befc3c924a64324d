//go:build slow

package workerstest

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/ringfence/ringfence/actor/examples/browser"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/client"
)

// saveTenant writes a Worker with a class, and a store of each kind under its own name.
func saveTenant(t *testing.T, dir, name, more string) {
	save(t, dir, files{"wrangler.json": strings.ReplaceAll(`{"name": "NAME", "main": "w.js",
		"compatibility_date": "2026-06-01", "routes": ["NAME.test/*"],
		"durable_objects": {"bindings": [{"name": "OWN", "class_name": "NAMEs"}]},
		"migrations": [{"tag": "v1", "new_sqlite_classes": ["NAMEs"]}],
		"d1_databases": [{"binding": "DB", "database_name": "NAME"}],
		"kv_namespaces": [{"binding": "KV"}],
		"r2_buckets": [{"binding": "R2", "bucket_name": "NAME"}],
		"queues": {"producers": [{"binding": "Q", "queue": "NAME"}]}`, "NAME", name) + more + "}",
		"migrations/0001.sql": "CREATE TABLE items (name TEXT)",
		"large.bin":           strings.Repeat("large", 1<<20),
		"w.js": strings.ReplaceAll(`import { DurableObject } from "cloudflare:workers"
export class NAMEs extends DurableObject { greet() { console.error("object of NAME") } }
export default {
  async fetch(request, env) {
    await env.OWN.getByName("a").greet()
    console.log("request of NAME")
    return new Response("NAME")
  },
}`, "NAME", name)})
}

// startTenants returns the admin of blog, which is deployed, and a deployer of shop, which is not.
func startTenants(t *testing.T) (admin, ci *cluster, token string) {
	blog, shop := t.TempDir(), t.TempDir()
	saveTenant(t, blog, "blog", "")
	saveTenant(t, shop, "shop", "")
	admin = startCluster(t, blog, 3, true, "slow", func(o *local.Options) {
		check(t, os.Link(filepath.Join(o.TLS, "../../ca.key"), filepath.Join(o.TLS, "ca.key")))
		o.Env = append(o.Env, "RINGFENCE_TOKEN=so that this machine must log in too")
	})
	admin.does("deploy")
	token = admin.does("token", "create", "ci", "--role", "deployer", "--worker", "shop").out
	return admin, &cluster{Cluster: admin.Cluster, t: t, project: shop}, strings.TrimSpace(token)
}

func TestDeployerStaysWithinItsWorker(t *testing.T) {
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	admin, ci, token := startTenants(t)
	ci.run(0, token, "login").says("deployer/ci, for shop")
	own := []string{"d1 migrations apply DB", "d1 execute DB --command SELECT(1)",
		"d1 export DB --output dump.sql", "kv key put --binding KV a b",
		"kv key get --binding KV a",
		"r2 object put NAME/a --file large.bin", "r2 object get NAME/a --file copy.bin"}
	run := func(c *cluster, code int, name, line string, more ...string) ran {
		t.Helper()
		return c.run(code, "", slices.Concat(strings.Fields(strings.ReplaceAll(line, "NAME", name)),
			more)...)
	}
	for _, line := range own { // before the first deployment, as CI does
		run(ci, 0, "shop", line, "--remote").says("Using the context")
	}
	ci.does("deploy")
	ci.run(0, "secret", "secret", "put", "KEY")
	saveTenant(t, ci.project, "shop", `, "vars": {"A": "1"}`)
	if r := ci.does("deploy"); strings.Contains(r.errors, "Warning") {
		t.Errorf("the same date gives a warning:\n%s", r.errors)
	}
	ci.does("rollback")
	saveTenant(t, ci.project, "shop", `, "compatibility_date": "2021-11-01"`)
	ci.does("deploy").says("change the Worker's behaviour")
	own = append(own, "queues pause-delivery NAME", "queues purge NAME --force", "secret list",
		"deployments --name NAME")
	for _, line := range own {
		run(ci, 0, "shop", line, "--context", "127.0.0.1")
	}
	for _, line := range []string{"deployments", "queues list", "deployments --json"} {
		at := &cluster{t: t, project: t.TempDir(), flags: []string{"--context", "127.0.0.1"}}
		if r := run(at, 0, "", line).says("shop"); strings.Contains(r.out, "blog") {
			t.Errorf("%s shows another Worker:\n%s", line, r.out)
		}
	}

	other := &cluster{t: t, project: admin.project, flags: []string{"--context", "127.0.0.1"}}
	for _, line := range append(own, "deploy", "rollback", "undeploy NAME", "tail NAME",
		"tail NAMEs") {
		run(other, 1, "blog", line).says("needs an admin|no such queue|not deployed|no Worker")
	}
	other.run(1, "secret", "secret", "put", "KEY").says("needs an admin")
	for _, line := range []string{"status", "doctor", "export", "objects blogs", "storage blogs/a",
		"storage RingfenceWorkers/table", "call shops/a greet", "call Counter/a Get",
		"inspect blogs/a",
		"token list", "token create more --role admin", "delete RingfenceD1/shop --yes"} {
		run(ci, 1, "", line).says("may not|needs an admin")
	}

	// Data without a Worker stays where it is.
	saveTenant(t, admin.project, "wiki", "")
	run(admin, 0, "", "d1 migrations apply DB")
	run(other, 1, "", "d1 execute DB --command SELECT(1)").says("has data, and no Worker")
	for more, refusal := range map[string]string{
		`, "d1_databases": [{"binding": "DB", "database_name": "wiki"}]`: "has data from elsewhere",
		`, "d1_databases": [{"binding": "DB", "database_name": "blog"}]`: "another Worker uses",
		`, "routes": ["blog.test/admin/*"]`:                              "overlaps",
	} {
		saveTenant(t, ci.project, "shop", more)
		ci.refuses("deploy", "--yes").says(refusal, "needs an admin")
	}
	const service = `, "services": [{"binding": "BLOG", "service": "blog",
		"props": {"caller": %q}}]`
	saveTenant(t, ci.project, "shop", fmt.Sprintf(service, "shop"))
	ci.refuses("deploy").says("for the first time")
	admin.does("deploy", ci.project)
	ci.does("deploy")
	saveTenant(t, ci.project, "shop", fmt.Sprintf(service, "boss"))
	ci.refuses("deploy").says("other props")

	tail := start(t, ci.project, "tail")
	tail.until("all nodes are followed",
		func() bool { return strings.Count(tail.output(), "following") == 3 })
	admin.answers("blog.test", "/", "blog")
	admin.answers("shop.test", "/", "shop")
	tail.find("request of shop")
	tail.find("object of shop")
	admin.does("token", "revoke", "ci")
	began := time.Now()
	select {
	case <-tail.Ended:
		t.Logf("the tail has ended %v after the revocation", time.Since(began))
	case <-time.After(patience):
		t.Fatal("the tail goes on")
	}
	if out := tail.output(); strings.Contains(out, "blog") ||
		!strings.Contains(out, "was revoked") {
		t.Errorf("the tail has printed:\n%s", out)
	}
}

// swapper announces other bindings than those that it has uploaded.
type swapper struct{ *client.Client }

func (s swapper) Request(ctx context.Context, to, name string, body []byte) ([]byte, error) {
	if name == "workers.announce" {
		body = bytes.ReplaceAll(body, []byte("blog"), []byte("shop"))
	}
	return s.Client.Request(ctx, to, name, body)
}

func TestDeployerCannotHideABinding(t *testing.T) {
	t.Parallel()
	_, _, token := startTenants(t)
	cl, err := client.Dial(t.Context(), nil, &client.Options{Token: token})
	check(t, err)
	defer cl.Close()
	_, err = deploy.Deploy(t.Context(), swapper{cl}, &deploy.Upload{Worker: "shop",
		Code:     []byte("export default {}"),
		External: []binding.Binding{{Kind: binding.D1, Name: "DB", Target: "blog"}}},
		deploy.Options{})
	if transport.CodeOf(err) != transport.CodeForbidden ||
		!strings.Contains(err.Error(), "uploaded") {
		t.Errorf("got %v", err)
	}
}

func TestConsoleTakesTokensInBrowser(t *testing.T) {
	slowtest.Step(t, "web")
	t.Parallel()
	u := user{browser.Start(t)}
	admin, ci, token := startTenants(t)
	admin.does("deploy", ci.project)
	admin.answers("blog.test", "/", "blog")
	admin.answers("shop.test", "/", "shop")
	u.Do(chromedp.EmulateViewport(1366, 1000),
		chromedp.Navigate("http://"+admin.All[1].HTTP+"/ui/"))
	u.logIn(token)
	u.shows("#health", "limited access")
	u.shows(".worker-list", "shop")
	u.Until(`!document.body.innerText.includes("blog")`)
	u.Until(`!document.body.innerHTML.includes("rf1_")`)
	u.openWorker()
	u.shows(".errors .found", "3 errors in 1 group")
	u.Picture("TOKEN_PICTURE")
	u.shows(".chart:nth-child(1) .figure", "3")

	admin.does("token", "revoke", "ci")
	u.logIn(token) // the page asks again by itself
	u.shows(".login .note", "the token ci was revoked")
	u.Do(chromedp.Reload())
	u.logIn(admin.does("token", "create", "bob", "--role", "reader").out[:len(token)])
	u.shows("#health", "nodes answer")
	u.click(`[data-page=workers]`)
	u.shows(".worker-list", "blog")
	u.click("#logout")
	u.shows(".login", "Who are you?")
}
