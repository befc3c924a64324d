//go:build slow

package workerstest

import (
	"fmt"
	"testing"
)

// saveSite writes a Worker that answers with what its migration has stored.
func saveSite(t *testing.T, worker, database, id string) (dir string) {
	dir = t.TempDir()
	save(t, dir, files{"wrangler.json": fmt.Sprintf(`{"name": %q, "main": "w.js",
		"compatibility_date": "2025-06-01", "routes": ["%[1]s.test/*"], "workers_dev": false,
		"d1_databases": [{"binding": "DB", "database_name": %q, "database_id": %q}]}`,
		worker, database, id),
		"w.js": `export default { fetch: async (_, env) =>
			new Response(await env.DB.prepare("SELECT a FROM t").first("a")) }`,
		"migrations/1.sql": fmt.Sprintf("CREATE TABLE t AS SELECT '%s' a", worker)})
	return dir
}

const zeroID = "00000000-0000-0000-0000-000000000000"

func TestWorkersShareADatabaseOnlyOnPurpose(t *testing.T) {
	c := startAPI(t, t.TempDir(), 1)
	for worker, id := range map[string]string{"shop": zeroID, "blog": zeroID, "wiki": ledgerID} {
		c.project = saveSite(t, worker, worker+"-data", id)
		c.does("d1", "migrations", "apply", "DB")
		c.does("deploy").lacks("shares")
		c.answers(worker+".test", "/", worker)
	}

	c.project = saveSite(t, "forum", "forum-data", ledgerID)
	c.refuses("d1", "migrations", "apply", "DB").says("wiki-data of the Worker wiki", "--yes")
	c.run(2, "", "deploy").says("wiki-data of the Worker wiki", "--yes")
	c.does("d1", "migrations", "apply", "DB", "--yes").says("No migrations")
	c.does("deploy", "--yes")
	c.does("deploy").says("shares RingfenceD1/" + ledgerID + " with the Worker wiki")
	c.answers("forum.test", "/", "wiki")

	c.project = saveSite(t, "search", "wiki-data", ledgerID)
	c.does("deploy").says("with the Worker forum and the Worker wiki")
}

func TestWranglerSharesNoDatabaseByAPlaceholder(t *testing.T) {
	eachWrangler(t, func(t *testing.T, major string) {
		c := startAPI(t, t.TempDir(), 1)
		w := c.openWrangler(t, major, c.createToken("ann", "--role", "admin"))
		for _, worker := range []string{"shop", "blog"} {
			c.project = saveSite(t, worker, worker+"-data", zeroID)
			w.project = c.project
			w.does("deploy").says("placeholder")
			c.does("d1", "migrations", "apply", "DB").says("Applied")
			c.answers(worker+".test", "/", worker)
		}
	})
}
