//go:build slow

package workerstest

import "testing"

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
