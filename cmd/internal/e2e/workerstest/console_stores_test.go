//go:build slow

package workerstest

import (
	"fmt"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/ringfence/ringfence/actor/examples/browser"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

var pantry = files{"wrangler.json": `{"name": "pantry", "main": "w.js",
	"compatibility_date": "2026-06-01", "triggers": {"crons": ["0 3 1 1 *"]},
	"d1_databases": [{"binding": "DB", "database_name": "stock"}],
	"kv_namespaces": [{"binding": "KV"}],
	"r2_buckets": [{"binding": "R2", "bucket_name": "labels"}],
	"queues": {"producers": [{"binding": "JOBS", "queue": "jobs"}]}}`,
	"w.js": `export default { scheduled() {}, async fetch(_, { DB, KV, R2, JOBS }) {
	await DB.exec("CREATE TABLE jars AS SELECT 'quince' AS fruit")
	await KV.put("a", "<b>crème</b>", { metadata: { shelf: 2 }, expirationTtl: 3600 })
	await KV.put("b", new Uint8Array([255, 1]))
	await Promise.all(Array.from({ length: 100 }, (_, i) => KV.put("k" + i, "")))
	await KV.put("long", "plum ".repeat(2000))
	await R2.put("x/y.txt", "best before", { httpMetadata: { contentType: "text/plain" } })
	await R2.put("z.bin", new Uint8Array(100000), { customMetadata: { by: "ann" } })
	await JOBS.send({ buy: "sugar" })
	return new Response("full")
} }`}

func TestConsoleShowsStoresInBrowser(t *testing.T) {
	slowtest.Step(t, "web")
	t.Parallel()
	dir := t.TempDir()
	save(t, dir, pantry)
	u := user{browser.Start(t)}
	c := startCluster(t, dir, 1, false, "slow")
	c.does("deploy")
	c.answers("", "/", "full")
	u.Do(chromedp.Navigate("http://" + c.All[0].HTTP + "/ui/"))
	open := func(class string, texts ...string) {
		u.openWorker()
		u.click(fmt.Sprintf(`.stores a[href*=%s]`, class))
		u.Until(`!document.querySelector(".stores")`)
		for _, text := range texts {
			u.shows("main", text)
		}
	}
	reveal := func(text string) {
		u.click(".store td button")
		u.shows(".store pre", text)
	}

	open("RingfenceKV", "<b>crème</b>", `{"shelf":2}`, "binary: ff 01", "100 keys")
	u.click("#next")
	u.shows(".store .note", "3 keys")
	reveal("plum plum")
	u.retype(".store input", "", "k1")
	u.shows(".store .note", "11 keys")
	open("RingfenceR2", "x/y.txt", "text/plain", "100 kB", `{"by":"ann"}`)
	reveal("best before")
	open("RingfenceQueue", "1 waiting message")
	u.click(".store .head a")
	u.click("#contents")
	reveal(`{"buy":"sugar"}`)
	open("RingfenceD1", "jars", "quince")
	open("RingfenceCron", "0 3 1 1 *")
}
