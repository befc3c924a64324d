//go:build slow

package workerstest

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
)

const skippedWarning = "does not get"

var rowOfF = strings.Repeat("F", 32)

// saveTemplate writes a Worker that answers with what its namespace and its database have.
func (c *cluster) saveTemplate(t *testing.T, worker, databaseID, namespaceID string) {
	save(t, c.project, files{"wrangler.json": fmt.Sprintf(`{"name": %q, "main": "w.js",
		"compatibility_date": "2025-06-01", "routes": ["%[1]s.test/*"], "workers_dev": false,
		"d1_databases": [{"binding": "DB", "database_name": "data", "database_id": %q}],
		"kv_namespaces": [{"binding": "KV", "id": %q}]}`, worker, databaseID, namespaceID),
		"w.js": `export default { fetch: async (_, { DB, KV }) => new Response(await KV.get("k") +
			" " + await DB.prepare("SELECT a FROM t").first("a").catch(() => null)) }`})
}

// fillPlaceholders stores data where a Worker of 0.4.0 has left it.
func (c *cluster) fillPlaceholders(t *testing.T) {
	c.saveTemplate(t, "shop", "key:"+zeroID, "")
	c.does("d1", "execute", "DB", "--command", "CREATE TABLE t AS SELECT 'row' a")
	c.does("kv", "key", "put", "k", "value", "--namespace-id", rowOfF)
}

// takeAdvisedIDs writes the IDs that the warnings of a deployment advise.
func (c *cluster) takeAdvisedIDs(t *testing.T, worker string, r ran) {
	ids := regexp.MustCompile(`set the ID to "(.*?)"`).FindAllStringSubmatch(r.errors+r.out, -1)
	if len(ids) != 2 {
		t.Fatalf("want advice for two bindings:\n%s%s", r.errors, r.out)
	}
	c.saveTemplate(t, worker, ids[0][1], ids[1][1])
}

func TestDataUnderAPlaceholderIsNamedAndCanBeBound(t *testing.T) {
	c := startAPI(t, t.TempDir(), 1)
	c.saveTemplate(t, "fresh", zeroID, rowOfF)
	c.does("deploy").lacks(skippedWarning)

	c.fillPlaceholders(t)
	c.saveTemplate(t, "shop", zeroID, rowOfF)
	c.does("kv", "key", "list", "--binding", "KV").says("KV does not get").lacks(zeroID)
	c.does("d1", "execute", "DB", "--command", "SELECT 1").says("RingfenceD1/" + zeroID)
	warned := c.does("deploy")
	c.answers("shop.test", "/", "null null")

	c.takeAdvisedIDs(t, "shop", warned)
	c.does("deploy").lacks(skippedWarning)
	c.answers("shop.test", "/", "value row")

	// A binding that has the digits as its key skips nothing.
	c.saveTemplate(t, "shop", zeroID, rowOfF)
	c.does("deploy").lacks(skippedWarning)
	c.answers("shop.test", "/", "value row")

	c.saveTemplate(t, "fresh", "none", "none")
	c.does("deploy").lacks(skippedWarning)
	c.answers("fresh.test", "/", "null null")

	// A deployer's second Worker is meant to share the stores.
	token := c.createToken("ci", "--role", "deployer", "--worker", "shop,fresh")
	ci := &cluster{t: t, project: c.project, env: []string{"RINGFENCE_LOGIN=" + token},
		flags: []string{"--server", c.Servers()[0]}}
	c.saveTemplate(t, "fresh", zeroID, rowOfF)
	c.takeAdvisedIDs(t, "fresh", ci.does("deploy"))
	ci.does("deploy", "--yes") // it cannot see that the stores which it leaves are empty
	c.answers("fresh.test", "/", "value row")
}

func TestWranglerNamesAndBindsDataUnderAPlaceholder(t *testing.T) {
	eachWrangler(t, func(t *testing.T, major string) {
		c := startAPI(t, t.TempDir(), 1)
		w := c.openWrangler(t, major, c.createToken("ann", "--role", "admin"))
		c.fillPlaceholders(t)
		c.saveTemplate(t, "shop", zeroID, rowOfF)

		c.takeAdvisedIDs(t, "shop", w.does("deploy"))
		w.does("d1", "execute", "DB", "--remote", "--command", "UPDATE t SET a = 'new'")
		w.does("deploy").lacks(skippedWarning)
		c.answers("shop.test", "/", "value new")
	})
}
