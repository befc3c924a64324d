//go:build slow

package workerstest

import (
	"net/http"
	"strings"
	"testing"
)

var shopWithStores = files{"w.js": `export default { fetch: () => new Response("open") }`,
	"wrangler.json": `{"name": "shop", "main": "w.js", "compatibility_date": "2025-06-01",
		"d1_databases": [{"binding": "DB", "database_name": "orders"}, {"binding": "BARE"}],
		"kv_namespaces": [{"binding": "MY_KV"}],
		"r2_buckets": [{"binding": "FILES", "bucket_name": "files"}],
		"queues": {"producers": [{"binding": "JOBS", "queue": "jobs"}]}}`}

// createStores asks for each store of shopWithStores.
func (c *cluster) createStores(token string, status int, text string) {
	c.t.Helper()
	for body, path := range map[string]string{`{"name": "orders"}`: "d1/database",
		`{"name": "shop-bare"}`: "d1/database", `{"title": "shop-my-kv"}`: "storage/kv/namespaces",
		`{"name": "files"}`: "r2/buckets", `{"queue_name": "jobs"}`: "queues"} {
		code, got := c.askAPI(token, "POST", path, body)
		if code != status || !strings.Contains(got, text) {
			c.t.Errorf("%s: got %d %s, want %d with %s", body, code, got, status, text)
		}
	}
}

func TestClusterRefusesToCreateABoundStore(t *testing.T) {
	t.Parallel()
	c := startAPI(t, t.TempDir(), 1)
	save(t, c.project, shopWithStores)
	admin := c.createToken("ann", "--role", "admin")
	one := c.createToken("one", "--role", "deployer", "--worker", "shop")
	two := c.createToken("two", "--role", "deployer", "--worker", "shop", "--worker", "blog")

	c.does("deploy")
	c.createStores(admin, http.StatusBadRequest, "the Worker shop uses it")
	c.createStores(two, http.StatusBadRequest, "the Worker shop uses it")
	c.createStores(one, http.StatusOK, `"messages":[]`)

	save(t, c.project, files{"wrangler.json": `{"name": "shop", "main": "w.js"}`})
	c.does("deploy", "--yes")
	c.createStores(admin, http.StatusOK, `"messages":[]`)
}

func TestWranglerProvisionsAgainButCreatesNoBoundStore(t *testing.T) {
	eachWrangler(t, func(t *testing.T, major string) {
		if major == "3" {
			return // it provisions nothing
		}
		c := startSetup(t, t.TempDir(), "localhost")
		w := c.openWrangler(t, major, c.createToken("ann", "--role", "admin"))
		save(t, c.project, shopWithStores)
		save(t, c.project, files{"w.js": `throw new Error("broken"); export default {}`})
		w.refuses("deploy").says("broken")

		for _, command := range []string{"deploy", "deploy", "delete", "deploy"} {
			save(t, c.project, shopWithStores)
			w.does(command)
		}
		w.refuses("d1", "create", "orders").says("already exists")
	})
}
