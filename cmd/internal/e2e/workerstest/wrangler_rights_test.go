//go:build slow

package workerstest

import (
	"encoding/hex"
	"encoding/json"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/workers/wranglerapi"
)

// accountRoutes are the routes whose paths name no Worker. A deployer of shop sends each body, and
// aims at what blog has. Without a body, the route may answer, but must not show blog.
var accountRoutes = map[string][]string{
	"GET /user": nil, "GET /user/tokens/verify": nil, "GET /accounts": nil, "GET /memberships": nil,
	"GET /zones": nil, "GET /zones/{zone}/workers/routes": nil, "GET workers/subdomain": nil,
	"GET workers/scripts": nil, "GET queues": nil, "GET r2/buckets/{bucket}": nil,
	"GET workflows/{workflow}": nil, "GET d1/database": nil, "GET r2/buckets": nil,
	"GET storage/kv/namespaces": nil, "GET storage/kv/namespaces/{namespace}": nil,
	"GET workers/durable_objects/namespaces": nil, "POST /graphql": nil,
	"POST storage/kv/namespaces": nil,

	"POST d1/database":                           {`{"name": "blog-posts"}`},
	"POST email/routing/rules/plan":              {`{"owner_worker_tag": "blog"}`},
	"POST r2/buckets":                            {`{"name": "blog-files"}`},
	"POST queues":                                {`{"queue_name": "mail"}`},
	"PUT /imports/{ticket}":                      {""},
	"PUT r2/buckets/{bucket}/objects/{key...}":   {"text"},
	"PUT storage/kv/namespaces/{namespace}/bulk": {`[{"key": "a", "value": "b"}]`},
	"POST d1/database/{database}/import":         {`{"action": "init"}`},

	"GET /tails/{ticket}":        {""},
	"POST workers/assets/upload": {""},
	"GET d1/database/{database}": {""},
	"POST d1/database/{database}/query": {`{"sql": "SELECT * FROM t"}`, `{"sql": "DROP TABLE t"}`,
		`{"sql": "DROP TABLE t;\nINSERT INTO m (name)\nvalues ('a.sql');"}`},
	"POST queues/{queue}/consumers": {`{"type": "worker", "script_name": "blog"}`,
		`{"type": "worker", "script_name": "shop"}`},
	"PUT workflows/{workflow}": {`{"script_name": "blog", "class_name": "Job"}`,
		`{"script_name": "shop", "class_name": "Job"}`},
}

func TestAPIKeepsDeployersApart(t *testing.T) {
	const code = `import { WorkflowEntrypoint } from "cloudflare:workers"
		export class Job extends WorkflowEntrypoint { run() {} }
		export default { fetch: () => new Response(), queue() {} }`
	c := startAPI(t, t.TempDir(), 1)
	save(t, c.project, files{"w.js": code, "wrangler.json": `{"name": "shop", "main": "w.js",
		"routes": ["shop.test/*"]}`})
	c.does("deploy")
	save(t, c.project, files{"wrangler.json": `{"name": "blog", "main": "w.js",
		"routes": ["blog.test/*"],
		"d1_databases": [{"binding": "DB", "database_id": "` + ledgerID + `"},
			{"binding": "POSTS", "database_name": "blog-posts"}],
		"kv_namespaces": [{"binding": "KV"}, {"binding": "NOTES", "id": "` + ledgerID + `"}],
		"r2_buckets": [{"binding": "R2", "bucket_name": "blog-files"}],
		"workflows": [{"binding": "JOB", "name": "job", "class_name": "Job"}],
		"queues": {"consumers": [{"queue": "mail"}]}}`})
	c.does("deploy")
	c.does("d1", "execute", "DB", "--command", "CREATE TABLE t AS SELECT 'blog' a")
	shop := c.createToken("ci", "--role", "deployer", "--worker", "shop")

	// The revoked token has a client, and tickets.
	revoked := c.createToken("ann", "--role", "admin")
	_, tail := c.askAPI(revoked, "POST", "workers/scripts/blog/tails", "{}")
	_, session := c.askAPI(revoked, "POST", "workers/scripts/blog/assets-upload-session",
		`{"manifest": {"/a": {"hash": "`+strings.Repeat("a", 32)+`", "size": 1}}}`)
	var tickets struct{ Result struct{ URL, JWT string } }
	check(t, json.Unmarshal([]byte(tail), &tickets))
	check(t, json.Unmarshal([]byte(session), &tickets))
	if tickets.Result.URL == "" || tickets.Result.JWT == "" {
		t.Fatalf("got no tickets: %s%s", tail, session)
	}
	c.does("token", "revoke", "ann")
	cmdtest.Eventually(t, "the revocation", func() bool {
		status, _ := c.askAPI(revoked, "GET", "/user", "")
		return status == http.StatusForbidden
	})

	fill := strings.NewReplacer("{worker}", "blog", "{database}", ledgerID, "{workflow}", "job",
		"{queue}", hex.EncodeToString([]byte("mail")), "{bucket}/objects", "blog-files/objects",
		"{bucket}", "files", "{namespace}/bulk", ledgerID+"/bulk",
		"{ticket}", tickets.Result.URL[strings.LastIndex(tickets.Result.URL, "/")+1:])
	for _, pattern := range wranglerapi.ListPatterns() {
		pattern = regexp.MustCompile(`/client/v4(/accounts/\{account\}/)?`).
			ReplaceAllString(pattern, "")
		method, path, _ := strings.Cut(pattern, " ")
		path = regexp.MustCompile(`\{.*?\}`).ReplaceAllString(fill.Replace(path), "x")
		if path == "queues" {
			path += "?name=mail"
		}
		for _, bearer := range []string{"", revoked, tickets.Result.JWT} {
			if status, got := c.askAPI(bearer, method, path, "{}"); status != http.StatusForbidden {
				t.Errorf("%s answers without a valid token: %d %s", pattern, status, got)
			}
		}
		bodies, listed := accountRoutes[pattern]
		switch {
		case strings.Contains(pattern, "{worker}"):
			bodies = []string{"{}"}
		case !listed:
			t.Errorf("accountRoutes lacks %s", pattern)
		case bodies == nil:
			if _, got := c.askAPI(shop, method, path, ""); strings.Contains(got, "blog") {
				t.Errorf("%s shows another Worker: %s", pattern, got)
			}
		}
		for _, body := range bodies {
			// A request for its own Worker is refused by the plan, with the status 400.
			status, got := c.askAPI(shop, method, path, body)
			namesOwn := strings.Contains(body, "shop")
			if status != http.StatusForbidden && (!namesOwn || status != http.StatusBadRequest) ||
				namesOwn && strings.Contains(got, "blog") {
				t.Errorf("%s %s answers a deployer of another Worker: %d %s", pattern, body,
					status, got)
			}
		}
	}
	c.does("d1", "execute", "DB", "--command", "SELECT a FROM t").says("blog")
}
