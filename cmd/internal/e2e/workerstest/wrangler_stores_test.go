//go:build slow

package workerstest

import (
	"crypto/md5"
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"
)

// findID returns the first ID in Wrangler's output.
func findID(t *testing.T, output string) string {
	t.Helper()
	m := regexp.MustCompile(`id"?(?::| =) "([0-9a-f-]{32,36})"`).FindStringSubmatch(output)
	if m == nil {
		t.Fatalf("Wrangler has printed no ID:\n%s", output)
	}
	return m[1]
}

func TestWranglerCreatesAndListsStores(t *testing.T) {
	eachWrangler(t, func(t *testing.T, major string) {
		c := startAPI(t, saveLedger(t, ""), 1)
		w := c.openWrangler(t, major,
			c.createToken("ci", "--role", "deployer", "--worker", "ledger"))
		w.project = t.TempDir()

		id := findID(t, w.does("d1", "create", "books").out)
		namespace := findID(t, w.does("kv", "namespace", "create", "SETTINGS").out)
		w.does("r2", "bucket", "create", "files")
		w.does("queues", "create", "jobs")
		w.does("d1", "list").says(id, "books")
		w.does("d1", "info", "books").says(id, "num_tables")
		w.refuses("d1", "info", "boks").says("boks")
		w.does("kv", "namespace", "list").says(namespace, "SETTINGS")
		w.does("r2", "bucket", "list").says("files")
		w.does("queues", "list").says("jobs")

		other := c.createToken("other", "--role", "deployer", "--worker", "blog")
		for _, path := range []string{"d1/database", "storage/kv/namespaces", "queues"} {
			if _, got := c.askAPI(other, "GET", path, ""); !strings.Contains(got, `"result":[]`) {
				t.Errorf("%s shows the stores of another token: %s", path, got)
			}
		}

		// The ID and the name lead to one database.
		w.project = saveLedger(t, id)
		w.does("d1", "migrations", "apply", "DB", "--remote")
		w.does("deploy")
		c.answers("ledger.localhost", "/", "1")
		c.does("deploy").says("RingfenceD1/books")
		c.project = w.project
		c.does("deploy").says("RingfenceD1/books")
		c.answers("ledger.localhost", "/", "1")
	})
}

func TestWranglerProvisionsStoresThatOutliveTheWorker(t *testing.T) {
	eachWrangler(t, func(t *testing.T, major string) {
		if major == "3" {
			return // it provisions nothing
		}
		c := startAPI(t, t.TempDir(), 1)
		save(t, c.project, files{"wrangler.json": `{"name": "shop", "main": "w.js",
			"compatibility_date": "2025-06-01",
			"d1_databases": [{"binding": "DB", "database_name": "orders"}, {"binding": "BARE"}],
			"kv_namespaces": [{"binding": "MY_KV"}, {"binding": "HELD", "id": "<your id>"}],
			"r2_buckets": [{"binding": "FILES"}],
			"queues": {"producers": [{"binding": "JOBS"}]}}`,
			"w.js": `export default { async fetch(_, env) {
				const counts = []
				for (const db of [env.DB, env.BARE]) {
					await db.exec("CREATE TABLE IF NOT EXISTS t (a); INSERT INTO t VALUES (1)")
					counts.push(await db.prepare("SELECT count(*) n FROM t").first("n"))
				}
				for (const store of [env.MY_KV, env.HELD, env.FILES]) {
					await store.put(crypto.randomUUID(), "")
					const { keys, objects } = await store.list()
					counts.push((keys ?? objects).length)
				}
				return new Response(counts.join(""))
			} }`})
		w := c.openWrangler(t, major, c.createToken("ci", "--role", "deployer", "--worker", "shop"))

		w.does("deploy").says("provisioned")
		c.answers("shop.localhost", "/", "11111")
		w.does("deploy")
		c.answers("shop.localhost", "/", "22222")
		c.does("deploy").says("RingfenceD1/orders", "RingfenceKV/shop.MY_KV",
			"RingfenceKV/shop.HELD")
		c.answers("shop.localhost", "/", "33333")
		w.does("d1", "execute", "BARE", "--remote", "--command", "SELECT 7 * count(*) FROM t").
			says("21")
		c.does("d1", "execute", "BARE", "--command", "SELECT 7 * count(*) FROM t").says("21")

		w.does("delete").says("Successfully deleted").lacks("WARNING")
		w.refuses("delete").says(`not\s+deployed`)
		w.token = c.createToken("ann", "--role", "admin")
		w.does("deploy")
		c.answers("shop.localhost", "/", "44444")
	})
}

func TestWranglerDeletesNoObjects(t *testing.T) {
	eachWrangler(t, func(t *testing.T, major string) {
		c := startAPI(t, t.TempDir(), 1)
		save(t, c.project, files{"wrangler.json": `{"name": "shop", "main": "w.js",
			"migrations": [{"tag": "a", "new_sqlite_classes": ["Cart"]}]}`,
			"w.js": `export class Cart {}; export default { fetch: () => new Response("open") }`})
		c.does("deploy")

		w := c.openWrangler(t, major, c.createToken("ann", "--role", "admin"))
		w.refuses("delete", "--force").says(`has\s+classes`)
		c.answers("", "/", "open")
	})
}

func TestWranglerRunsAFileWholeOrNotAtAll(t *testing.T) {
	eachWrangler(t, func(t *testing.T, major string) {
		c := startAPI(t, saveLedger(t, ledgerID), 1)
		c.does("d1", "migrations", "apply", "DB")
		c.does("deploy")
		rows := strings.Repeat("INSERT INTO entries VALUES (1); -- "+strings.Repeat("x", 999)+"\n",
			3000)
		save(t, c.project, files{"good.sql": rows, "bad.sql": rows + "DROP TABLE none;"})
		w := c.openWrangler(t, major,
			c.createToken("ci", "--role", "deployer", "--worker", "ledger"))

		w.refuses("d1", "execute", "DB", "--remote", "--file", "bad.sql").says("no such table")
		c.answers("", "/", "1")
		for _, want := range []string{"3001", "6001"} {
			w.does("d1", "execute", "DB", "--remote", "--file", "good.sql").
				says("Executed 3000 queries")
			c.answers("", "/", want)
		}
	})
}

func TestAPIImportsOnceThroughAnyNodes(t *testing.T) {
	c := startAPI(t, saveLedger(t, ledgerID), 2)
	c.does("d1", "migrations", "apply", "DB")
	c.does("deploy")
	token := c.createToken("ann", "--role", "admin")
	const file = "INSERT INTO entries VALUES (1);"
	const path = "d1/database/" + ledgerID + "/import"

	var r struct {
		Result struct {
			URL              string `json:"upload_url"`
			Filename, Status string
		}
	}
	send := func(body string) {
		_, got := c.askAPI(token, "POST", path, body)
		r.Result.Status = got
		check(t, json.Unmarshal([]byte(got), &r))
	}
	upload := func(content string) int {
		url := strings.Replace(r.Result.URL, c.findAPI(0), c.findAPI(1), 1)
		q, err := http.NewRequest("PUT", url, strings.NewReader(content))
		check(t, err)
		response, err := http.DefaultClient.Do(q)
		check(t, err)
		check(t, response.Body.Close())
		return response.StatusCode
	}

	send(fmt.Sprintf(`{"action": "init", "etag": "%x"}`, md5.Sum([]byte(file))))
	if got := fmt.Sprint(upload("DELETE FROM entries"), upload(file), upload(file)); got !=
		"400 200 400" {
		t.Fatalf("another file, the file, and the file again get %s", got)
	}
	c.answers("", "/", "1")

	for range 2 {
		ingest := fmt.Sprintf(`{"action": "ingest", "filename": %q}`, r.Result.Filename)
		send(ingest)
		for r.Result.Status == "active" {
			send(ingest)
		}
		if r.Result.Status != "complete" {
			t.Fatalf("the import ends with %s", r.Result.Status)
		}
		c.answers("", "/", "2")
	}
}

func TestWranglerPrintsTheWarningsOfEachUpload(t *testing.T) {
	eachWrangler(t, func(t *testing.T, major string) {
		c := startAPI(t, saveLedger(t, ledgerID), 1)
		c.does("deploy")
		save(t, c.project, files{"wrangler.json": `{"name": "shop", "main": "w.js",
			"compatibility_date": "2025-06-01", "routes": ["shop.test/*"], "workers_dev": false,
			"services": [{"binding": "MAIL", "service": "mail"}],
			"d1_databases": [{"binding": "DB", "database_name": "books",
				"database_id": "` + ledgerID + `"}]}`,
			"node_modules/idle/index.js": `export const idle = () => new Intl.Segmenter()`,
			"w.js": `import { idle } from "idle"
				export default { fetch: (q) => q.body ? idle() : new EventSource("/") }`})
		w := c.openWrangler(t, major, c.createToken("ann", "--role", "admin"))

		for _, command := range []string{"deploy", "deploy", "versions upload"} {
			w.does(strings.Fields(command)...).says("shares RingfenceD1/.* with the Worker ledger",
				"w.js.*: EventSource is not supported", "mail, which is not deployed").
				lacks("Segmenter")
		}
	})
}

func TestWranglerFillsStoresBeforeTheFirstDeployment(t *testing.T) {
	eachWrangler(t, func(t *testing.T, major string) {
		c := startAPI(t, t.TempDir(), 1)
		w := c.openWrangler(t, major, c.createToken("ci", "--role", "deployer", "--worker", "site"))
		namespace := findID(t, w.does("kv", "namespace", "create", "TAGS").out)
		save(t, w.project, files{"page.html": strings.Repeat("é", 3<<20),
			"keys.json": `[{"key": "a", "value": "b"}]`,
			"index.js": `export default { async fetch(request, env) {
				const page = await env.PAGES.get("cache/a b.html")
				return new Response([page.size, page.httpMetadata.contentType, await env.TAGS.get("a")])
			} }`,
			"wrangler.json": `{"name": "site", "main": "index.js", "compatibility_date": "2025-01-01",
				"kv_namespaces": [{"binding": "TAGS", "id": "` + namespace + `"}],
				"r2_buckets": [{"binding": "PAGES", "bucket_name": "pages"}]}`})

		remote := map[string]string{"3": "--local=false", "4": "--remote"}[major]
		w.does("r2", "object", "put", "pages/cache/a b.html", "--file=page.html", "--ct=text/html",
			remote)
		w.does("kv", "bulk", "put", "keys.json", "--binding=TAGS", remote)
		w.does("deploy")
		c.answers("site.localhost", "/", "6291456,text/html,b")
	})
}
