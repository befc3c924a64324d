//go:build slow

package workerstest

import (
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
)

var faulty = files{
	"my-shop/wrangler.json": `{"name": "my-shop", "main": "w.js", "compatibility_date": "2026-06-01",
	"durable_objects": {"bindings": [{"name": "CART", "class_name": "Cart"}]},
	"migrations": [{"tag": "1", "new_sqlite_classes": ["Cart"]}]}`,
	"my-shop/w.js": `import { DurableObject } from "cloudflare:workers"
	export class Cart extends DurableObject {
		fine() {}
		logs() { console.error("the cart has logged") }
		later() { setTimeout(() => console.error("a timer has logged"), 1) }
		throws() { throw new Error("the cart has thrown") }
		fetch() { return new Response("", { status: 503 }) }
	}
	export default { async fetch(r, env) {
		const name = new URL(r.url).pathname.slice(1), cart = env.CART.getByName("ann")
		if (name === "caught") {
			console.error(new Error("the framework has caught"))
			return new Response("sorry", { status: 500 })
		}
		if (name === "flood") throw new Error("one of many")
		if (name === "cause") throw new Error("outer", { cause: new TypeError("the inner reason") })
		await cart[name](...name === "fetch" ? [r] : []).catch(() => {})
		return new Response("done")
	} }`,
	"blog/wrangler.json": `{"name": "blog", "main": "w.js", "compatibility_date": "2026-06-01"}`,
	"blog/w.js":          `export default { fetch() { throw new Error("of the blog") } }`,
}

func (c *cluster) startGateway() (*process, *local.Node) {
	args := append(strings.Fields("gateway --workers --web 127.0.0.1:0"), c.flags...)
	if i := slices.Index(args, "--tls"); i >= 0 { // an admin may not act for visitors
		ca := filepath.Dir(filepath.Dir(args[i+1]))
		args[i+1] = filepath.Join(c.t.TempDir(), "gateway")
		cmdtest.Run(c.t, "cert", "issue", "gateway", "web", "--ca", ca, "--out", args[i+1]).Want(c.t, 0)
	}

	g := start(c.t, "", args...)
	return g, &local.Node{Addrs: local.Addrs{Web: g.find(`web port at (\S+)\n`)}}
}

func (c *cluster) startTail(args string) *process {
	p := start(c.t, "", append(strings.Fields("tail "+args), c.flags...)...)
	p.until("all nodes", func() bool { return strings.Count(p.output(), "following") >= len(c.All) })
	return p
}

func visitHost(t *testing.T, n *local.Node, host string, paths ...string) {
	t.Helper()
	for _, path := range paths {
		_, _, err := fetch(n, host, path)
		check(t, err)
	}
}

func TestTailShowsAWholeWorker(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	save(t, dir, faulty)
	c := startCluster(t, dir, 1, true, "slow")
	c.does("deploy", "blog", "--host", "blog.test")
	_, gateway := c.startGateway()
	tail := c.startTail("my-shop") // before the Worker and its class exist
	c.does("deploy", "my-shop", "--host", "shop.test")
	tail.until("a request and its object", func() bool {
		visitHost(t, gateway, "blog.test", "/")
		visitHost(t, gateway, "shop.test", "/fine")
		return strings.Contains(tail.output(), "Cart/ann fine ok")
	})
	visitHost(t, gateway, "shop.test", "/fine", "/caught", "/fetch")
	tail.find(`my-shop/fine POST ok \S+ \(request\) status=200 host=shop.test gateway=\S+\n`)
	tail.find(`my-shop/caught POST error .* status=500 .*\n +error: Error: the framework has caught\n`)
	tail.find(`Cart/ann fetch error .* status=503\n`)
	if strings.Contains(tail.output(), "blog") {
		t.Errorf("the tail has another Worker:\n%s", tail.output())
	}
}

// listErrors returns the count and message of each group, and whether it has a stack.
func listErrors(t *testing.T, n *local.Node, query string) (all []string) {
	r, err := http.Get("http://" + n.HTTP + "/v1/admin/errors?" + query)
	check(t, err)
	defer r.Body.Close()
	var list struct {
		Groups []struct {
			Message, Stack string
			Count          int
		}
	}
	check(t, json.NewDecoder(r.Body).Decode(&list))
	for _, g := range list.Groups {
		all = append(all, fmt.Sprint(g.Count, " ", g.Message, " ", strings.Contains(g.Stack, "w.js")))
	}
	slices.Sort(all)
	return all
}

// Nobody tails while the errors happen.
func TestErrorsOutlastAllProcesses(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	save(t, dir, faulty)
	c := startCluster(t, dir, 3, false, "slow")
	c.does("deploy", "my-shop", "--host", "shop.test")
	c.does("deploy", "blog", "--host", "blog.test")
	g, gateway := c.startGateway()
	g.until("the Worker", func() bool {
		_, body, _ := fetch(gateway, "shop.test", "/fine")
		return body == "done"
	})
	visitHost(t, gateway, "shop.test", "/caught", "/logs", "/later", "/throws", "/fetch", "/cause")
	visitHost(t, c.All[1], "shop.test", "/caught")
	visitHost(t, c.All[2], "blog.test", "/")
	visitHost(t, gateway, "shop.test", slices.Repeat([]string{"/flood"}, 1500)...)
	g.stop()
	want := []string{"1 Error: outer true", "1 Error: the cart has thrown true",
		"1 a timer has logged false", "1 the cart has logged false",
		"1 the response has the status 503 false", "1500 Error: one of many true",
		"2 Error: the framework has caught true"}
	check(t, c.Stop(t.Context()))
	for _, n := range c.All {
		check(t, c.Start(n))
	}
	c.serving()

	c.answers("shop.test", "/fine", "done") // each node knows the classes
	if got := listErrors(t, c.All[0], "worker=my-shop&since=1d"); !slices.Equal(got, want) {
		t.Errorf("got %q\nwant %q", got, want)
	}
	if got := listErrors(t, c.All[0], "search=BLOG"); len(got) != 1 {
		t.Errorf("a search finds %q", got)
	}
	tail := c.startTail("my-shop --since 1d")
	for _, pattern := range []string{`my-shop/caught POST error .* gateway=`,
		`Cart/ann logs ok .*\n +error: the cart has logged`, `has counted \d+ more errors`,
		`\[cause\]: TypeError: the inner reason\n +at .*w\.js`} {
		tail.find(pattern)
	}
}
