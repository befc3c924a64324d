//go:build slow

package workerstest

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"
	"net/textproto"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/transport/client"
)

// releaseAPI sends the requests of Wrangler about one Worker.
type releaseAPI struct {
	*cluster
	base, token, worker string
}

func (c *cluster) openReleaseAPI(token, worker string) *releaseAPI {
	return &releaseAPI{c, c.spreadAPI() + "/accounts/0/", token, worker}
}

// send reports an error unless the response has the text want, and returns it. S in the path stands
// for the Worker.
func (a *releaseAPI) send(line, kind, body, want string) []byte {
	a.t.Helper()
	line = strings.Replace(line, " S", " workers/scripts/"+a.worker, 1)
	method, path, _ := strings.Cut(line, " ")
	q, _ := http.NewRequest(method, a.base+path, strings.NewReader(body))
	q.Header.Set("Authorization", "Bearer "+a.token)
	q.Header.Set("Content-Type", kind)
	r, err := (&http.Client{Timeout: patience}).Do(q)
	if err != nil {
		a.t.Errorf("%s: %v", line, err)
		return nil
	}
	defer r.Body.Close()
	got, _ := io.ReadAll(r.Body)
	if !bytes.Contains(got, []byte(want)) || r.StatusCode >= 500 {
		a.t.Errorf("%s: got %d %s, want %s", line, r.StatusCode, got, want)
	}
	return got
}

const succeeds = `"success":true`

func (a *releaseAPI) sendJSON(line, body, want string) []byte {
	a.t.Helper()
	return a.send(line, "application/json", body, want)
}

// sendCode uploads a Worker that answers with a word and its secret KEY, and returns the UUID.
func (a *releaseAPI) sendCode(line, word, metadata, want string) string {
	a.t.Helper()
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	check(a.t, form.WriteField("metadata", `{"main_module": "w.js"`+metadata+`}`))
	part, err := form.CreatePart(textproto.MIMEHeader{
		"Content-Disposition": {`form-data; name="w.js"; filename="w.js"`},
		"Content-Type":        {"application/javascript+module"}})
	check(a.t, err)
	handler := "queue() {}"
	if word == "deaf" {
		handler = ""
	}
	fmt.Fprintf(part, `import { WorkflowEntrypoint } from "cloudflare:workers"
	export class Job extends WorkflowEntrypoint { run() {} }
	export class A {}; export class B {}; export default {
		fetch: (r, env) => new Response(%q + (env.KEY ?? "")), %s }`, word, handler)
	check(a.t, form.Close())
	var r struct {
		Result struct {
			ID       string
			Deployed string `json:"deployment_id"`
		}
	}
	check(a.t, json.Unmarshal(a.send(line, form.FormDataContentType(), body.String(), want), &r))
	if r.Result.Deployed != "" {
		return r.Result.Deployed
	}
	return r.Result.ID
}

// roll takes versions and their percentages in turn.
func (a *releaseAPI) roll(want string, shares ...any) {
	a.t.Helper()
	var all []string
	for pair := range slices.Chunk(shares, 2) {
		all = append(all, fmt.Sprintf(`{"version_id": %q, "percentage": %v}`, pair[0], pair[1]))
	}
	a.sendJSON("POST S/deployments", `{"versions": [`+strings.Join(all, ",")+`]}`, want)
}

// listDeployed returns the first version of each deployment, the newest first.
func (a *releaseAPI) listDeployed() (all []string) {
	var r struct {
		Result struct {
			Deployments []struct{ Versions []map[string]any }
		}
	}
	check(a.t, json.Unmarshal(a.sendJSON("GET S/deployments", "", succeeds), &r))
	for _, d := range r.Result.Deployments {
		all = append(all, d.Versions[0]["version_id"].(string))
	}
	return all
}

func (a *releaseAPI) readWorker() *plan.Worker {
	a.t.Helper()
	cl, err := client.Dial(a.t.Context(), a.Servers(), &client.Options{Token: a.token})
	check(a.t, err)
	defer cl.Close()
	table, _, err := deploy.List(a.t.Context(), cl)
	check(a.t, err)
	return table.Workers[a.worker]
}

func (a *releaseAPI) hasTriggers(want ...string) {
	a.t.Helper()
	var got []string
	w := a.readWorker()
	for _, b := range w.Version(w.Split.Stable).External {
		if b.Kind == binding.Cron || b.Kind == binding.Consumer {
			got = append(got, b.Target+b.Props)
		}
	}
	slices.Sort(got)
	if !slices.Equal(got, want) {
		a.t.Errorf("the triggers are %q, want %q", got, want)
	}
}

func (a *releaseAPI) hasHosts(want string) {
	a.t.Helper()
	w := a.readWorker()
	if got := fmt.Sprint(w.Hosts, w.Private); got != want {
		a.t.Errorf("the hosts of %s, and whether it is private: %s, want %s", w.Name, got, want)
	}
}

func formatConsumers(queue string) string {
	return "queues/" + hex.EncodeToString([]byte(queue)) + "/consumers"
}

func TestAPIMergesConcurrentTriggersAndHosts(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	c := startAPI(t, dir, 3)
	token := c.createToken("ci", "--role", "deployer", "--worker", "shop", "--worker", "blog")
	shop, blog := c.openReleaseAPI(token, "shop"), c.openReleaseAPI(token, "blog")
	blog.sendCode("PUT S", "blog", "", succeeds)
	blog.hasHosts("[] true")
	blog.sendJSON("POST S/subdomain", `{"enabled": true}`, succeeds)
	blog.hasHosts("[blog.localhost] false")
	c.answers("blog.localhost", "/", "blog")

	deaf := shop.sendCode("PUT S", "deaf", "", succeeds)
	const job = `, "bindings": [{"type": "workflow", "name": "JOB", "workflow_name": "job",
		"class_name": "Job"}]`
	uuid := shop.sendCode("PUT S", "shop", job, succeeds)
	shop.sendJSON("POST S/subdomain", `{"enabled": true}`, succeeds)
	const limited = `{"script_name": "shop", "class_name": "Job", "limits": {"steps": 9}}`
	const batched = `{"script_name": "shop", "settings": {"batch_size": 5}}`
	sendAll := func() {
		shop.sendJSON("POST S/subdomain", `{"enabled": false}`, succeeds)
		var wg sync.WaitGroup
		for line, body := range map[string]string{
			"PUT S/routes":                 `[{"pattern": "a.test/*"}, {"pattern": "b.test"}]`,
			"PUT S/domains/records":        `{"origins": [{"hostname": "c.test"}]}`,
			"PUT workflows/job":            limited,
			"PUT S/schedules":              `[{"cron": "0 3 1 1 *"}]`,
			"POST " + formatConsumers("p"): batched,
			"POST " + formatConsumers("q"): `{"script_name": "shop", "dead_letter_queue": "r"}`,
		} {
			wg.Go(func() { shop.sendJSON(line, body, succeeds) })
		}
		wg.Wait()
		shop.hasHosts("[a.test b.test/ c.test] false")
		shop.hasTriggers("0 3 1 1 *", `p{"max_batch_size":5}`, `q{"dead_letter_queue":"r"}`)
	}
	sendAll()
	number := shop.readWorker().FindNumber()
	sendAll()
	if shop.readWorker().FindNumber() != number {
		t.Error("calls that change nothing have made a deployment")
	}
	if got := shop.listDeployed(); !slices.Equal(got, []string{uuid, deaf}) {
		t.Errorf("Wrangler sees the deployments %s", got)
	}

	split := shop.readWorker().Split
	shop.sendCode("PUT S", "shop", job, succeeds)
	if w := shop.readWorker(); w.Split != split ||
		!strings.Contains(fmt.Sprint(w.Version(split.Stable).External), `"steps":9`) {
		t.Errorf("the same code has changed the Worker to %+v", w.Running()[0])
	}
	shop.sendJSON("PUT workflows/job",
		`{"script_name": "shop", "class_name": "Job", "schedules": [{"cron": "0 3 1 1 *"}]}`,
		"schedules is not supported")

	shop.sendJSON("PUT S/routes", `[{"pattern": "localhost/*"}]`, "the console has the host")
	shop.sendJSON("PUT S/routes", `[{"pattern": "a*b.test/*"}]`, "is not a route")
	shop.sendJSON("PUT S/domains/records", `{"origins": [{"hostname": "d.test"}]}`, succeeds)
	shop.hasHosts("[a.test b.test/ d.test] false")
	blog.sendJSON("PUT S/routes", `[{"pattern": "d.test/*"}]`, "shop has the host d.test")
	shop.sendJSON("PUT S/schedules", `[{"cron": "never"}]`, "invalid cron expression")
	shop.sendJSON("PUT S/schedules", `[]`, succeeds)
	shop.sendJSON("POST "+formatConsumers("p"),
		`{"script_name": "shop", "settings": {"batch_size": 500}}`, "from 1 to 100")
	shop.sendJSON("POST "+formatConsumers("p"), `{"script_name": "other"}`, "that needs an admin")
	shop.sendCode("PUT S", "deaf", "", "queues consumer remove")
	shop.roll("queues consumer remove", deaf, 100)
	for _, queue := range []string{"p", "q"} {
		shop.sendJSON("DELETE "+formatConsumers(queue)+"/shop", "", succeeds)
	}
	shop.roll(succeeds, deaf, 100)
	shop.hasTriggers()

	save(t, dir, files{"w.js": "export default { fetch() {} }",
		"wrangler.json": `{"name": "shop", "main": "w.js"}`})
	c.does("deploy", "--host", "admin.test")
	shop.sendCode("PUT S", "shop", "", succeeds)
	shop.sendJSON("POST S/subdomain", `{"enabled": true}`, succeeds)
	shop.sendJSON("PUT S/routes", `[{"pattern": "a.test/*"}]`, succeeds)
	shop.hasHosts("[admin.test] false")
}

func TestAPIDeploysStoredVersions(t *testing.T) {
	dir := t.TempDir()
	c := startAPI(t, dir, 1)
	a := c.openReleaseAPI(c.createToken("ci", "--role", "deployer", "--worker", "shop"), "shop")
	const v1 = `, "migrations": {"new_tag": "v1", "steps": [{"new_sqlite_classes": ["A"]}]}`
	a.sendCode("POST S/versions", "one", "", "is not deployed")
	one := a.sendCode("PUT S", "one", v1, succeeds)
	a.sendCode("PUT S", "one", v1, succeeds) // as after a lost response
	a.sendJSON("GET workers/services/shop", "", `"migration_tag":"v1"`)
	a.sendJSON("POST S/subdomain", `{"enabled": true}`, succeeds)

	number := a.readWorker().FindNumber()
	two := a.sendCode("POST S/versions", "two", "", succeeds)
	three := a.sendCode("POST S/versions", "three",
		`, "bindings": [{"type": "secret_text", "name": "KEY", "text": "-old"}]`, succeeds)
	c.answers("shop.localhost", "/", "one")
	if a.readWorker().FindNumber() != number {
		t.Error("an upload has made a deployment")
	}
	a.roll("use a whole number", one, 99.5, two, 0.5)
	a.roll("between two new versions", two, 50, three, 50)
	a.roll("has no version", "none", 100)
	a.roll("brings secrets", one, 50, three, 50)
	a.roll(succeeds, one, 90, two, 10)
	a.sendCode("POST S/versions", "four", "", succeeds)
	a.sendJSON("PUT S/schedules", `[]`, succeeds)
	a.sendJSON("PUT S/schedules", `[{"cron": "0 3 1 1 *"}]`, "first give one 100 %")
	a.roll(succeeds, one, 0, two, 100)
	a.sendJSON("PUT S/schedules", `[{"cron": "0 3 1 1 *"}]`, succeeds)
	a.roll(succeeds, three, 100)
	c.answers("shop.localhost", "/", "three-old")
	a.sendJSON("PUT S/secrets", `{"type": "secret_text", "name": "KEY", "text": "-new"}`, succeeds)
	a.roll(succeeds, one, 100)
	c.answers("shop.localhost", "/", "one-new")
	a.hasTriggers("0 3 1 1 *")
	a.roll(succeeds, three, 100)
	c.answers("shop.localhost", "/", "three-new")

	const v2 = `, "migrations": {"old_tag": %q, "new_tag": "v2", "steps": [{"new_classes": ["B"]}]}`
	a.sendCode("POST S/versions", "five", fmt.Sprintf(v2, "v1"), "with `wrangler deploy`")
	a.sendCode("PUT S", "five", fmt.Sprintf(v2, "v0"), `"code":10079`)
	a.sendCode("PUT S", "five", fmt.Sprintf(v2, "v1"), succeeds)
	a.roll("a migration has changed the classes", two, 100)

	const bound = `, "bindings": [{"type": "r2_bucket", "name": "FILES", "bucket_name": %q}]`
	a.sendCode("PUT S", "six", fmt.Sprintf(bound, "old"), succeeds)
	a.sendCode("PUT S", "seven", fmt.Sprintf(bound, "new"), "the binding FILES leaves")
	seven := a.sendCode("POST S/versions", "seven", fmt.Sprintf(bound, "new"), succeeds)
	a.roll("ringfence deploy --yes", seven, 100)
	c.answers("shop.localhost", "/", "six-new")
	save(t, dir, files{"w.js": "export class A {}; export class B {}; export default {}",
		"wrangler.json": `{"name": "shop", "main": "w.js",
		"r2_buckets": [{"binding": "FILES", "bucket_name": "new"}]}`})
	c.does("deploy", "--yes")
	a.roll(succeeds, seven, 100)
	c.answers("shop.localhost", "/", "seven-new")
}
