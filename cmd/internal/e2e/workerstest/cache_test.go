//go:build slow

package workerstest

import (
	"strings"
	"testing"
)

func TestACacheOutlivesDeploymentsButNotItsWorker(t *testing.T) {
	t.Parallel()
	c := startCluster(t, t.TempDir(), 2, false, "slow")
	deployAs := func(word string) {
		save(t, c.project, files{"wrangler.jsonc": configWith(`"vars": {"WORD": "` + word + `"}`),
			"w.js": `export default { async fetch(request, env) {
				const key = "https://cache.test/", found = await caches.default.match(key)
				if (!found) await caches.default.put(key, new Response(env.WORD))
				return found ?? new Response("miss")
			} }`})
		c.does("deploy")
	}

	deployAs("first")
	c.answers("", "/", "miss")
	deployAs("second")
	c.answers("", "/", "first")

	c.does("undeploy", "w")
	deployAs("third")
	c.answers("", "/", "miss")
	c.answers("", "/", "third")
}

var cachedPages = files{"wrangler.json": `{"name": "shop", "main": "w.js"}`,
	"w.js": `export default { async fetch(request) {
		const [, action, name] = new URL(request.url).pathname.split("/")
		const key = "https://cache.test/" + name, cache = await caches.open("pages")
		if (action === "put") await cache.put(key, new Response("hit"))
		if (action === "delete") await cache.delete(key)
		return await cache.match(key) ?? new Response("miss")
	} }`}

func TestCacheDeletionsReachAllNodesAndGateways(t *testing.T) {
	t.Parallel()
	c := startCluster(t, t.TempDir(), 3, false, "slow")
	save(t, c.project, cachedPages)
	c.does("deploy")
	gateway := start(t, "", "gateway", "--workers", "--server", strings.Join(c.Servers(), ","),
		"--web", "127.0.0.1:0")
	gateway.url = "http://" + gateway.find(`web port at (\S+)\n`)
	gateway.comesTo("/get/a", "miss")

	all := []*process{gateway}
	for _, n := range c.All {
		all = append(all, &process{Process: gateway.Process, t: t, url: "http://" + n.Web})
	}
	expect := func(path, want string) {
		for _, p := range all {
			p.comesTo(path, want)
		}
	}
	for _, name := range []string{"a", "b", "c", "d"} {
		expect("/put/"+name, "hit")
	}

	all[1].answers("/delete/a", "miss")
	expect("/get/a", "miss")
	gateway.answers("/delete/b", "miss")
	expect("/get/b", "miss")

	c.All[2].Kill()
	all = all[:3]
	all[2].answers("/delete/c", "miss")
	expect("/get/c", "miss")
	expect("/get/d", "hit")
	c.does("cache", "purge").says("has not answered", "Purged the cache of shop")
	expect("/get/d", "miss")
}

func TestOnlyThoseWhoMayDeployAWorkerPurgeItsCache(t *testing.T) {
	t.Parallel()
	c := startAPI(t, t.TempDir(), 1)
	save(t, c.project, cachedPages)
	c.does("deploy")
	c.answers("", "/put/a", "hit")
	as := func(name string, flags ...string) *cluster {
		return &cluster{t: t, project: c.project, flags: []string{"--server", c.All[0].Listen},
			env: []string{"RINGFENCE_LOGIN=" + c.createToken(name, flags...)}}
	}

	c.refuses("cache", "purge", "--name", "shpo").says("not deployed")
	as("reader", "--role", "reader").refuses("cache", "purge")
	as("blog", "--role", "deployer", "--worker", "blog").refuses("cache", "purge").says("an admin")
	c.answers("", "/get/a", "hit")

	as("shop", "--role", "deployer", "--worker", "shop").does("cache", "purge")
	c.answers("", "/get/a", "miss")
}
