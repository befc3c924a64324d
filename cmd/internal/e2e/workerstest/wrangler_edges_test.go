//go:build slow

package workerstest

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/deploy/plan"
)

// startShop deploys the word "good" at shop.localhost, on one node.
func startShop(t *testing.T) (_ *releaseAPI, uuid string) {
	dir := t.TempDir()
	save(t, dir, files{"w.js": "export default {}",
		"wrangler.json": `{"name": "shop", "main": "w.js"}`})
	c := startAPI(t, dir, 1)
	a := c.openReleaseAPI(c.createToken("ci", "--role", "deployer", "--worker", "shop"), "shop")
	uuid = a.sendCode("PUT S", "good", "", succeeds)
	a.sendJSON("POST S/subdomain", `{"enabled": true}`, succeeds)
	return a, uuid
}

func formatKey(value string) string {
	return fmt.Sprintf(`, "bindings": [{"type": "secret_text", "name": "KEY", "text": %q}]`, value)
}

func TestOnlyAnAdminGivesAWorkerAllHosts(t *testing.T) {
	a, _ := startShop(t)
	const all = `[{"pattern": "*/*"}]`
	a.hasHosts("[shop.localhost] false")
	a.sendJSON("PUT S/routes", all, "needs an admin")

	admin := a.openReleaseAPI(a.createToken("ann", "--role", "admin"), "shop")
	admin.sendJSON("PUT S/routes", all, succeeds)
	a.answers("any.test", "/", "good")
}

func TestAPIRollsBackPastTriggers(t *testing.T) {
	a, good := startShop(t)
	bad := a.sendCode("PUT S", "bad", "", succeeds)
	a.sendJSON("PUT S/schedules", `[{"cron": "0 3 1 1 *"}]`, succeeds)
	a.does("rollback")
	a.answers("shop.localhost", "/", "good")

	a.sendCode("PUT S", "bad", "", succeeds)
	for i := range plan.MaxVersions { // each is a deployment and a version of ours
		a.sendJSON("POST "+formatConsumers(fmt.Sprint("q", i)), `{"script_name": "shop"}`, succeeds)
	}
	if got := a.listDeployed(); !slices.Equal(got, []string{bad, good}) {
		t.Errorf("Wrangler sees the deployments %s, want %s and %s", got, bad, good)
	}
	a.roll(succeeds, good, 100)
	a.answers("shop.localhost", "/", "good")
}

func TestAPIKeepsTheSecretsOfAnUploadDuringADeployment(t *testing.T) {
	a, _ := startShop(t)
	kind, body := encodeForm(files{"metadata": `{"main_module": "w.js"` + formatKey("-old") + `}`,
		"w.js": `for (let i = 0; i < 3e6; i++); export default { fetch() {} }`})
	var slow struct{ Result struct{ ID string } }
	check(t, json.Unmarshal(a.send("POST S/versions", kind, body.String(), succeeds), &slow))

	var wg sync.WaitGroup
	wg.Go(func() { a.roll(succeeds, slow.Result.ID, 100) })
	next := a.sendCode("POST S/versions", "next", formatKey("-new"), succeeds)
	wg.Wait()
	a.roll(succeeds, next, 100)
	a.answers("shop.localhost", "/", "next-new")
}

func TestAPIRollbackSetsNoSecrets(t *testing.T) {
	a, _ := startShop(t)
	one := a.sendCode("POST S/versions", "one", formatKey("-leaked"), succeeds)
	a.sendCode("PUT S", "one", formatKey("-leaked"), succeeds)
	a.sendCode("PUT S", "two", formatKey("-new"), succeeds)
	a.roll(succeeds, one, 100)
	a.answers("shop.localhost", "/", "one-new")
}

func TestAPIHasRemediesThatWorkWithWrangler(t *testing.T) {
	a, good := startShop(t)
	a.roll(succeeds, good, 90, a.sendCode("POST S/versions", "two", "", succeeds), 10)
	three := a.sendCode("POST S/versions", "three", "", succeeds)
	refusal := a.sendJSON("POST S/deployments",
		`{"versions": [{"version_id": "`+three+`", "percentage": 100}]}`, "rollback VERSION")
	named := string(regexp.MustCompile(`[0-9a-f]{12}`).Find(refusal))
	a.sendJSON("GET S/versions/"+named, "", good)
	a.roll(succeeds, named, 100)
	a.answers("shop.localhost", "/", "good")
	a.roll(succeeds, three, 100)

	// To deploy a Worker without its consumer does not remove that.
	blog := a.openReleaseAPI(a.createToken("ann", "--role", "admin"), "blog")
	blog.sendCode("PUT S", "blog", "", succeeds)
	consumers := formatConsumers("q")
	a.sendJSON("POST "+consumers, `{"script_name": "shop"}`, succeeds)
	blog.sendJSON("POST "+consumers, `{"script_name": "blog"}`, "queues consumer remove q shop")
	blog.sendJSON("DELETE "+consumers+"/shop", "", succeeds)
	blog.sendJSON("POST "+consumers, `{"script_name": "blog"}`, succeeds)

	// After the code 10000, Wrangler would drop the text, and try the endpoints of zones.
	blog.sendJSON("PUT S/routes", `[{"pattern": "blog.test/*"}]`, succeeds)
	a.sendJSON("PUT S/routes", `[{"pattern": "blog.test/shop/*"}]`,
		`"code":10021,"message":"cannot deploy shop: the route blog.test/shop/* overlaps`)

	for _, line := range []string{"GET S/content/v2", "PATCH workers/workers/shop/versions/latest"} {
		a.sendJSON(line, "{}", "use `wrangler secret`")
	}
}

func TestAPIAppliesAMigrationWithTriggersOnce(t *testing.T) {
	c := startAPI(t, saveLedger(t, ledgerID), 1)
	a := c.openReleaseAPI(c.createToken("ann", "--role", "admin"), "ledger")
	run := func(sql, want string) []byte {
		body, _ := json.Marshal(map[string]string{"sql": sql})
		return a.sendJSON("POST d1/database/"+ledgerID+"/query", string(body), want)
	}
	run("CREATE TABLE d1_migrations (name UNIQUE); CREATE TABLE a (n); CREATE TABLE b (n)", succeeds)
	var text string
	for i := range 200 {
		text += fmt.Sprintf("create trigger if not exists t%d after insert on a\r\nbegin\r\n"+
			"  select case when new.n < 0 then raise(abort, 'no; end;') end;\r\n"+
			"  insert into b values (1); -- it's here;\r\nend;\r\n", i)
	}
	text += "insert into a values (1);\r\n\nINSERT INTO d1_migrations (name)\nvalues ('1.sql');"
	var wg sync.WaitGroup
	for range 3 {
		wg.Go(func() { run(text, "") })
	}
	wg.Wait()
	run("SELECT count(*) n FROM b", `[{"n":200}]`)
}

func TestAPITakesTheMostAssetsWithOneContent(t *testing.T) {
	a, _ := startShop(t)
	manifest := map[string]any{"/empty": map[string]any{"hash": "e", "size": 0}}
	dir := "/" + strings.Repeat("ü #", 50)
	for i := range deploy.MaxAssets - 1 {
		manifest[fmt.Sprint(dir, i)] = map[string]any{"hash": "a", "size": 4}
	}
	list, _ := json.Marshal(map[string]any{"manifest": manifest})
	var r struct{ Result struct{ JWT string } }
	check(t, json.Unmarshal(a.sendJSON("POST S/assets-upload-session", string(list), succeeds), &r))
	kind, body := encodeForm(files{"a": base64.StdEncoding.EncodeToString([]byte("same")), "e": ""})
	a.openReleaseAPI(r.Result.JWT, "shop").send("POST workers/assets/upload?base64=true",
		kind, body.String(), succeeds)
	a.sendCode("PUT S", "good", fmt.Sprintf(`, "assets": {"jwt": %q}`, r.Result.JWT), succeeds)
	for path, want := range map[string]string{dir + "0": "same", dir + "19998": "same", "/empty": ""} {
		q, err := http.NewRequest(http.MethodGet,
			(&url.URL{Scheme: "http", Host: a.All[0].Web, Path: path}).String(), nil)
		check(t, err)
		q.Host = "shop.localhost"
		r, err := http.DefaultClient.Do(q)
		check(t, err)
		got, _ := io.ReadAll(r.Body)
		r.Body.Close()
		if r.StatusCode != http.StatusOK || string(got) != want {
			t.Errorf("%s: got %d %q, want %q", path, r.StatusCode, got, want)
		}
	}
}
