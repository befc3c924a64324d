//go:build slow

package workerstest

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/ringfence/ringfence/actor/examples/browser"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

const resetToken = "9f86d081884c7d659a2feaa0c55ad015"

const teamCode = `import { DurableObject, WorkflowEntrypoint } from "cloudflare:workers"
export class NAMEs extends DurableObject {
  async fill() {
    this.ctx.storage.sql.exec("CREATE TABLE IF NOT EXISTS lots AS SELECT 'vase' AS name")
    await this.ctx.storage.put({ bids: new Map([["<b>ann</b>", new Set([5])]]), count: 1,
      last: new RangeError("too low") })
  }
}
export class Job extends WorkflowEntrypoint {
  async run(_, step) {
    await step.do("charge", { retries: { limit: 0, delay: 0 } }, () => { throw Error("no card") })
  }
}
export default {
  async fetch(request, env) {
    if (request.url.includes("reset")) throw new Error("no mail for " + request.url)
    await env.OWN.getByName("a").fill()
    await env.JOB.create({ id: "one" }).catch(() => {})
    return new Response("ok")
  },
}`

// startTeam gives shop and blog an object, a run and a failed request each. It returns the tokens
// of shop's deployer and of a reader.
func startTeam(t *testing.T) (admin, ci *cluster, deployer, reader string) {
	admin, ci, deployer = startTenants(t)
	for name, dir := range map[string]string{"blog": admin.project, "shop": ci.project} {
		saveTenant(t, dir, name,
			`, "workflows": [{"binding": "JOB", "name": "`+name+`job", "class_name": "Job"}]`)
		save(t, dir, files{"w.js": strings.ReplaceAll(teamCode, "NAME", name)})
		admin.does("deploy", dir)
		admin.answers(name+".test", "/", "ok")
		for _, n := range admin.All {
			_, _, err := fetch(n, name+".test", "/reset/"+resetToken)
			check(t, err)
		}
	}

	admin.awaitOutput(true, "failed", "runs", "shopjob")
	reader = strings.TrimSpace(admin.does("token", "create", "bob", "--role", "reader").out)
	return admin, ci, deployer, reader
}

// askAs returns the status and the body of a response of the admin API.
func (c *cluster) askAs(token, operation, body string) (int, string) {
	r, err := http.NewRequestWithContext(c.t.Context(), http.MethodPost,
		"http://"+c.All[1].HTTP+"/v1/admin/"+operation, strings.NewReader(body))
	check(c.t, err)
	r.Header.Set("Authorization", "Bearer "+token)
	resp, err := http.DefaultClient.Do(r)
	check(c.t, err)
	defer resp.Body.Close()

	text, err := io.ReadAll(resp.Body)
	check(c.t, err)
	return resp.StatusCode, string(text)
}

func TestNarrowRolesReadOnlyWhatIsTheirs(t *testing.T) {
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	admin, ci, deployer, reader := startTeam(t)
	want := func(token, operation, body string, status int, has, lacks string) {
		t.Helper()
		got, text := admin.askAs(token, operation, body)
		if got != status || !strings.Contains(text, has) || strings.Contains(text, lacks) {
			t.Errorf("%s %.80s: got %d %.900s", operation, body, got, text)
		}
	}

	for operation, body := range map[string]string{
		"objects":       `{"class": "%ss"}`,
		"failing":       `{"class": "%ss"}`,
		"failed-alarms": `{"class": "%ss"}`,
		"runs":          `{"class": "Workflow_%sjob"}`,
		"inspect":       `{"object": "Workflow_%sjob/one"}`,
		"storage":       `{"object": "%ss/a"}`,
		"storage-plain": `{"object": "%ss/a"}`,
		"pages":         `{"object": "%ss/a"}`,
		"tables":        `{"object": "%ss/a"}`,
		"sql":           `{"object": "%ss/a", "query": "SELECT 1"}`,
		"summaries":     `{"objects": ["shops/b", "%ss/a"]}`,
	} {
		want(deployer, operation, fmt.Sprintf(body, "shop"), 200, "", "blog")
		want(deployer, operation, fmt.Sprintf(body, "blog"), 403, "needs an admin", "vase")
		want(reader, operation, fmt.Sprintf(body, "blog"), 200, "", resetToken)
	}
	want(deployer, "classes", "{}", 200, "shops", "blog")
	want(deployer, "classes", "{}", 200, "Workflow_shopjob", "Counter")
	want(deployer, "failing", "{}", 403, "", "blog")
	want(deployer, "objects", `{"class": "RingfenceD1"}`, 403, "", "blog")
	want(deployer, "failed-alarms", `{"all_classes": true}`, 403, "", "blog")
	want(reader, "failed-alarm-drop", `{"object": "shops/a"}`, 403, "", "blog")
	want(deployer, "evict", `{"object": "shops/a"}`, 403, "", "blog")
	want(reader, "failing", "{}", 200, "shop/reset/[hidden]", resetToken)
	want(reader, "errors", "{}", 200, "reset/[hidden]", resetToken)
	want(reader, "checkup", "{}", 200, "reset/[hidden]", resetToken)
	want(deployer, "errors", "{}", 200, resetToken, "blog")

	eve := strings.TrimSpace(admin.does("token", "create", "eve", "--role", "admin").out)
	long := strings.Repeat("x", 1000)
	want(eve, "token-create", `{"role": "reader", "expires": "1h", "name": "`+long+`"}`,
		400, "", long)
	want(eve, "worker-secret", `{"name": "A", "value": "b", "worker": "`+long+`"}`, 400, "", long)

	ci.run(0, deployer, "login")
	for line, shown := range map[string]string{
		"objects %ss --long":               "shops/a",
		"storage %ss/a":                    `\$raw`,
		"storage %ss/a --plain":            `"message":"too low"`,
		"sql %ss/a SELECT(name)FROM(lots)": "vase",
		"runs %sjob":                       "one +failed",
		"inspect %sjob/one":                "no card",
	} {
		ci.does(strings.Fields(fmt.Sprintf(line, "shop"))...).says(shown)
		ci.refuses(strings.Fields(fmt.Sprintf(line, "blog"))...).says("needs an admin")
	}
	ci.refuses("runs", "restart", "shopjob/one", "--yes").says("needs an admin")

	bob := &cluster{t: t, project: t.TempDir()}
	bob.run(0, reader, "login", "--context", "bob")
	bob.refuses("runs", "restart", "shopjob/one", "--yes").says("node, admin").
		lacks("client|deployer")
	start(t, bob.project, "tail", "shop", "--since", "1h").find(`reset/\[hidden\]`)
	for _, flag := range []string{"--prefix", "--search"} {
		past := []string{"tail", "shop", "--since", "1h", "--no-follow", flag}
		bob.does(append(past, "reset/")...).says(`\[hidden\]`).lacks(resetToken)
		bob.does(append(past, "reset/"+resetToken[:4])...).lacks(`\[hidden\]`)
	}
	admin.does("runs", "restart", "shopjob/one", "--yes")
}

func TestAWorkersPageLeadsToItsObjectsAndRunsInBrowser(t *testing.T) {
	slowtest.Step(t, "web")
	t.Parallel()
	admin, _, deployer, reader := startTeam(t)
	u := user{browser.Start(t)}
	u.Do(chromedp.EmulateViewport(1280, 900), chromedp.Navigate("http://"+admin.All[1].HTTP+"/ui/"))
	u.logIn(deployer)
	u.shows(".worker-list", "shop")
	u.openWorker()
	u.shows(".day h2", "Last hour")
	u.shows(".requests", resetToken)
	u.Picture("PARTS_PICTURE")
	u.click(".to-errors")
	u.Until(`document.activeElement.matches(".errors input")`)

	u.click(`.parts [href="#/objects/shops"]`)
	u.shows(".classes", "Workflow_shopjob")
	u.Until(`!/blog|Counter/.test(document.body.innerText)`)
	u.shows(".list .size", "B")
	u.click(".list a")
	u.shows(".storage", `[["<b>ann</b>", [5]]]`)
	u.shows(".storage", `"name": "RangeError", "message": "too low"`)
	u.shows("main", "vase")
	u.Picture("VALUES_PICTURE")

	u.openWorker()
	u.click(`.parts [href^="#/runs/"]`)
	u.click(".matches a")
	u.shows(".columns > div > :first-child", "no card")
	u.Until(`!document.querySelector("form.call [name=method]")`)
	u.Picture("FAILED_RUN_PICTURE")

	u.click("#logout")
	u.logIn(reader)
	u.shows(".flow", "no card")
	u.click("[data-page=objects]")
	u.shows(".classes [aria-current]", "blogs")
	u.click(`[data-page=""]`)
	u.Until(`(a => (a?.click(), !!a))(document.querySelector('.failing [href="#/workers/shop"]'))`)
	u.shows(".requests", "/reset/[hidden]")
	u.shows(".errors", "/reset/[hidden]")
	u.Until(fmt.Sprintf(`!document.body.innerHTML.includes(%q)`, resetToken))
}
