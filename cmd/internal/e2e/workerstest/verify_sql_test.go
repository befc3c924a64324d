package workerstest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/ring/util/slowtest"
)

func TestVerifyNamesDamagedDatabasesUntilTheyAreRepaired(t *testing.T) {
	slowtest.Only(t)
	const id = "0a1b2c3d-0000-4000-8000-123456789abc"
	project := t.TempDir()
	save(t, project, files{
		"wrangler.json": `{"name": "shop", "main": "index.js", "compatibility_date": "2026-06-01",
			"d1_databases": [{"binding": "DB", "database_name": "orders",
				"database_id": "` + id + `"}],
			"durable_objects": {"bindings": [{"name": "CART", "class_name": "Cart"}]},
			"migrations": [{"tag": "v1", "new_sqlite_classes": ["Cart"]}]}`,
		"index.js": `import { DurableObject } from "cloudflare:workers";
			export class Cart extends DurableObject {
				reindex() { this.ctx.storage.sql.exec("REINDEX"); return "done"; }
			}
			export default {
				fetch: async (_, env) => new Response(await env.CART.getByName("ada").reindex()),
			};`})
	c := startCluster(t, project, 1, true, "slow")
	c.does("deploy")
	c.does("verify", "--sql").says("^nothing was checked")
	c.run(2, "", "verify", "--sql", "--data", project).says("--sql excludes --data")
	c.does("d1", "execute", "DB", "--command", `CREATE TABLE item (name);
		CREATE INDEX by_name ON item (name); INSERT INTO item VALUES ('mango')`)
	c.does("verify", "--sql").says("checked 1 SQL database .*: 1 intact, 0 damaged")

	// An import does not compare indexes with their tables.
	c.does("export", "--db", "shop.db", "RingfenceD1/"+id)
	file, err := os.ReadFile(filepath.Join(project, "shop.db"))
	check(t, err)
	save(t, project, files{"shop.db": strings.Replace(string(file), "mango", "melon", 1)})
	c.does("import", "--db", "shop.db", "--replace", "RingfenceD1/"+id)
	c.does("import", "--db", "shop.db", "Cart/ada")
	c.refuses("verify", "--sql").says("Cart/ada\n +row 1 missing from index by_name",
		id+` \(the D1 database orders\)`, "0 intact, 2 damaged", "Repairing a database")
	c.refuses("verify", "--sql", "--json").says(`"ok": false`, `"name": "orders"`)

	c.does("d1", "execute", "orders", "--command", "REINDEX")
	c.answers("", "/", "done")
	c.does("verify", "--sql", "--json").says(`"ok": true`, `"checked": 2`)
}
