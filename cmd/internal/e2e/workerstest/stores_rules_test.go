//go:build slow

package workerstest

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/e2e/pagetest"
)

// notebookCode answers with a count from each store. The path /add raises them first.
const notebookCode = `export default { async fetch(request, { DB, KV, FILES }) {
  const count = async () => [await DB.prepare("SELECT count(*) AS n FROM t").first("n"),
    +await KV.get("n"), +(await (await FILES.get("n"))?.text() ?? 0)]
  if (request.url.endsWith("/add")) {
    await DB.exec("CREATE TABLE IF NOT EXISTS t (x)")
    const [, kv, file] = await count()
    await DB.exec("INSERT INTO t VALUES (1)")
    await KV.put("n", String(kv + 1))
    await FILES.put("n", String(file + 1).padEnd(100_000)) // large enough for a blob
  }
  return new Response((await count()).join())
} }`

// deployNotebook deploys the Wrangler file of stores.md to a node with TLS, and fills each store.
func deployNotebook(t *testing.T) (c *cluster, config, version string) {
	page, err := os.ReadFile(manual + "stores.md")
	check(t, err)
	config = pagetest.FindPart(t, string(page), "stores")
	config = config[strings.Index(config, "{") : strings.LastIndex(config, "}")+1]
	dir := t.TempDir()
	save(t, dir, files{"wrangler.json": config, "index.js": notebookCode})
	c = startCluster(t, dir, 1, true, "slow")
	version = c.does("deploy", "--json").says(`"DB": "RingfenceD1/users"`).deployed().Version
	c.answers("", "/add", "1,1,1")
	return c, config, version
}

func wantPostReply(t *testing.T, url, request string, status int, want string) {
	t.Helper()
	r, err := http.Post(url, "application/json", strings.NewReader(request))
	check(t, err)
	defer r.Body.Close()
	body, err := io.ReadAll(r.Body)
	check(t, err)
	if r.StatusCode != status || !strings.Contains(string(body), want) {
		t.Errorf("%s: got %s %.300s, want %d with %q", url, r.Status, body, status, want)
	}
}

func TestOnlyWorkersAndAdminsCallStores(t *testing.T) {
	t.Parallel()
	c, config, _ := deployNotebook(t)
	flagsOf := func(role string) []string {
		authority := filepath.Join(c.flags[1], "../../..")
		check(t, program(t, authority, "cert", "issue", role, "x", "--out", role).Run())
		return []string{"--tls", filepath.Join(authority, role), "--server", c.Servers()[0]}
	}
	g := start(t, "", append([]string{"gateway", "--workers", "--web", "127.0.0.1:0", "--web-open",
		"--log-level", "debug"}, flagsOf("gateway")...)...)
	g.url = "http://" + g.find(`web port at (\S+)\n`)
	g.find("switched to a table")
	g.answers("/add", "2,2,2")
	wantPostReply(t, g.url+"/v1/objects/RingfenceKV/notes.KV/Get", `["n"]`, 404, "no class")

	client := &cluster{t: t, project: c.project, flags: flagsOf("client")}
	client.refuses("kv", "key", "get", "n", "--binding", "KV").says("role admin")
	client.refuses("d1", "execute", "DB", "--command", "DELETE FROM t").says("role admin")
	client.refuses("r2", "object", "delete", "files/n").says("role admin")
	client.refuses("d1", "export", "DB", "--output", "-").says("role")
	reader := &cluster{t: t, project: c.project, flags: flagsOf("reader")}
	reader.does("d1", "export", "DB", "--output", "-").says("INSERT INTO")
	reader.does("queues", "list")
	client.refuses("queues", "list").says("role")
	for _, other := range []*cluster{client, reader} {
		other.refuses("call", "RingfenceQueue/jobs", "Purge", "{}").says("role")
	}
	c.does("kv", "key", "get", "n", "--binding", "KV").says("^2")
	c.refuses("kv", "key", "get", "n", "--binding", "kv").says("cannot find kv .*; use KV")

	save(t, c.project, files{"wrangler.json": `{"durable_objects": {"bindings": [
		{"name": "ALL", "class_name": "RingfenceKV"}]},` + config[1:]})
	c.refuses("deploy").says("RingfenceKV")
}

func TestDeployAsksBeforeABindingLeavesItsData(t *testing.T) {
	t.Parallel()
	c, config, _ := deployNotebook(t)
	id := strings.Repeat("ab", 16)
	save(t, c.project, files{"wrangler.json": strings.Replace(config, `"KV"`,
		`"KV", "id": "`+id+`"`, 1)})
	c.run(2, "", "deploy").says("KV leaves RingfenceKV/notes.KV, which has data", "pass --yes")
	c.answers("", "/", "1,1,1")
	c.does("deploy", "--yes").says("Binding KV is RingfenceKV/" + id)
	c.answers("", "/", "1,0,1")
	save(t, c.project, files{"wrangler.json": config})
	c.does("deploy") // it leaves an empty store
	c.answers("", "/", "1,1,1")
}

func TestDeployAsksBeforeItForgetsTheStoreOfADeletedWorker(t *testing.T) {
	t.Parallel()
	writeConfig := func(more string) files {
		return files{"wrangler.json": `{"name": "app", "main": "index.js",
			"compatibility_date": "2026-01-01", "d1_databases": [{"binding": "DB"` + more + `}]}`}
	}
	dir := t.TempDir()
	save(t, dir, files{"index.js": "export default { fetch: () => new Response() }"})
	save(t, dir, writeConfig(""))
	c := startCluster(t, dir, 1, true, "slow")
	c.does("deploy")
	c.does("d1", "execute", "DB", "--command", "CREATE TABLE kept (a)")
	c.does("undeploy", "app")

	save(t, dir, writeConfig(`, "database_name": "one"`))
	c.run(2, "", "deploy").says("DB leaves RingfenceD1/app.DB", `the name "app.DB"`)
	save(t, dir, writeConfig(`, "database_name": "app.DB"`))
	c.does("deploy").says("Binding DB is RingfenceD1/app.DB")
}

func TestSessionsChangeOnlyLiveStores(t *testing.T) {
	t.Parallel()
	c, _, version := deployNotebook(t)
	before := c.does("export").out
	preview := "http://" + c.All[0].HTTP + "/v1/admin/worker-preview"
	wantPostReply(t, preview, `{"do":"start","worker":"notes","version":"`+version+`"}`, 200, "")
	wantPostReply(t, preview, `{"do":"fetch","path":"/add"}`, 200, "2,2,2")
	from := []string{"--from", c.Servers()[0], "--tls", c.flags[1], "--yes"}
	d := startDev(t, c.project, from...)
	d.find("Binding FILES is RingfenceR2/files")
	d.answers("/add", "2,2,2")
	d.stop()
	if c.does("export").out != before {
		t.Fatal("the export has changed")
	}
	for _, step := range [][3]string{
		{"KV,RingfenceR2/other", "2,2,2", "1,2,1"},
		{"FILES,RingfenceD1/users", "2,3,2", "2,2,2"},
	} {
		if blobs := c.does("objects", "RingfenceBlob").out; strings.Count(blobs, "files/") != 1 {
			t.Errorf("a copied bucket has written a blob to the cluster:\n%s", blobs)
		}
		d = startDev(t, c.project, append(from, "--live", step[0])...)
		d.find("Warning: calls of Ringfence.* their writes are permanent")
		d.answers("/add", step[1])
		d.stop()
		c.answers("", "/", step[2])
	}
}

func TestLiveQueueKeepsItsConsumer(t *testing.T) {
	t.Parallel()
	const config = `{"name": "real", "main": "index.js", "kv_namespaces": [{"binding": "KV"}],
		"queues": {"producers": [{"binding": "JOBS", "queue": "jobs"}],
			"consumers": [{"queue": "jobs", "max_batch_timeout": 0}]}}`
	dir := t.TempDir()
	save(t, dir, files{"wrangler.json": config, "index.js": `export default {
	  async fetch(request, { JOBS, KV }) {
	    if (request.url.endsWith("/send")) await JOBS.send("done")
	    return new Response(await KV.get("job") ?? "none")
	  },
	  queue: (batch, { KV }) => KV.put("job", batch.messages[0].body),
	}`})
	cluster := startDev(t, dir)
	cluster.answers("/", "none")
	save(t, dir, files{"draft.json": strings.Replace(config, "real", "draft", 1)})
	d := startDev(t, dir, "--config", "draft.json", "--data", t.TempDir(), "--from", cluster.server,
		"--live", "JOBS", "--yes")
	d.answers("/send", "none")
	cluster.comesTo("/", "done")
	d.answers("/", "none")
	d.stop()
	if strings.Contains(d.output(), "out of --live") {
		t.Errorf("the session complains of its own deployment:\n%s", d.output())
	}
}
