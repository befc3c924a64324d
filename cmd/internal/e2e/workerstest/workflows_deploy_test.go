//go:build slow

package workerstest

import (
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
)

// A run of jobCode takes a step, waits for an event, and returns what it has seen. One whose ID
// begins with "nap" sleeps for a moment instead. The paths are /ACTION/ID.
const jobCode = `import { WorkflowEntrypoint } from "cloudflare:workers"
import { NonRetryableError } from "cloudflare:workflows"
let passes = 0
export class Job extends WorkflowEntrypoint {
  async run({ instanceId, payload }, step) {
    passes++
    const first = await step.do("first", async () => {
      if (instanceId === "bad") throw new NonRetryableError("bad")
      console.log("job with", this.env.KEY, "and", payload.key)
      return "one"
    })
    if (instanceId === "count") return await step.do("count", async () => "pass " + passes)
    if (instanceId.startsWith("nap")) await step.sleep("nap", "7 seconds")
    else await step.waitForEvent("go", { type: "go" })
    return first + ",one"
  }
}
export default {
  async fetch(request, env, ctx) {
    const [, action, id] = new URL(request.url).pathname.split("/")
    const jobs = env.JOB ?? ctx.exports.Job
    try {
      if (action === "create") {
        return new Response((await jobs.create({ id, params: { key: env.KEY } })).id)
      }
      const run = await jobs.get(id)
      if (action === "send") await run.sendEvent({ type: "go", payload: {} })
      else if (action !== "status") await run[action]()
      if (action !== "status") return new Response("ok")
      const { status, output } = await run.status()
      return new Response(output ?? status)
    } catch (e) {
      return new Response(e.message)
    }
  },
}
`

// saveJob writes a Worker that binds the workflow my-job of owner. Without one, it binds nothing.
func saveJob(t *testing.T, dir, name, owner string) string {
	entry := ""
	if owner != "" {
		entry = fmt.Sprintf(`{"binding": "JOB", "name": "my-job", "class_name": "Job",
			"script_name": %q}`, owner)
	}
	save(t, dir, files{"w.js": jobCode, "wrangler.json": fmt.Sprintf(`{"name": %q, "main": "w.js",
		"compatibility_date": "2026-06-01", "workflows": [%s]}`, name, entry)})
	return dir
}

// editJob makes the code's steps and end say "two".
func editJob(t *testing.T, dir string) {
	save(t, dir, files{"w.js": strings.ReplaceAll(jobCode, `one"`, `two"`)})
}

// createWaiting creates a run, and waits until its first step is stored.
func (c *cluster) createWaiting(web *process, id string) {
	c.t.Helper()
	web.answers("/create/"+id, id)
	c.awaitOutput(true, "waiting", "inspect", "Workflow_my_job/"+id)
}

func TestAWorkflowMovesWithItsRuns(t *testing.T) {
	t.Parallel()
	c := startCluster(t, saveJob(t, t.TempDir(), "front", "front"), 1, false, "slow")
	web := c.visitPort(c.All[0].Web)
	const named = "Workflow my-job is Workflow_my_job in the cluster"
	for _, r := range []ran{c.does("deploy", "--dry-run"), c.does("deploy")} {
		r.says(named)
		if r.errors != "" {
			t.Errorf("%s warns: %s", r.args, r.errors)
		}
	}
	c.does("deploy", "--json").says(`"my-job": ?"Workflow_my_job"`)
	c.createWaiting(web, "a")
	c.createWaiting(web, "b")
	web.answers("/create/bad", "bad")
	web.comesTo("/status/bad", "errored")

	back := saveJob(t, t.TempDir(), "back", "back")
	editJob(t, back)
	c.refuses("deploy", back, "--host", "none").says("first deploy front without it")
	c.does("deploy", back, "--host", "none", "--allow-missing").says("undefined in env: JOB .workflows.")
	saveJob(t, c.project, "front", "back")
	c.run(2, "", "deploy").says("lacks the workflow my-job", "2 of 2 unfinished", "pass --yes")
	c.does("deploy", "--yes").says("my-job is removed", "unfinished runs of Workflow_my_job: 2;",
		"which the Worker back does not have")
	web.mentions("/create/c", "No Worker has the workflow")
	web.answers("/send/a", "ok")
	c.awaitOutput(true, "stuck", "runs", "Workflow_my_job")
	c.does("deploy", back).says(named)
	c.does("runs", "retry", "Workflow_my_job/a", "--yes")
	web.comesTo("/status/a", "one,two")
	c.refuses("rollback").says("the Worker back has the workflow my-job")

	c.refuses("delete", "Workflow_my_job", "--all", "--yes").says("is served by")
	c.does("undeploy", "back").says("my-job is removed", "Workflow_my_job: 1;",
		"the Worker front binds")
	c.does("rollback")
	web.answers("/send/b", "ok")
	web.comesTo("/status/b", "one,one")
	c.does("undeploy", "front").says("delete Workflow_my_job --all")
	c.does("delete", "Workflow_my_job", "--all", "--yes")
	c.does("deploy", saveJob(t, t.TempDir(), "front", "front"))
	web.mentions("/status/a", "not_found")
}

func TestOnlyWorkersReachRuns(t *testing.T) {
	t.Parallel()
	c := startCluster(t, saveJob(t, t.TempDir(), "front", "back"), 1, true, "slow")
	c.does("deploy", saveJob(t, t.TempDir(), "back", "back"), "--host", "none")
	c.does("deploy")
	c.run(0, "k3y-1", "secret", "put", "KEY") // short ones are hidden only where they may come
	c.run(0, "k3y-2", "secret", "put", "KEY", "--name", "back")
	flagsOf := func(role string) []string {
		authority := filepath.Join(c.flags[1], "../../..")
		check(t, program(t, authority, "cert", "issue", role, "x", "--out", role).Run())
		return []string{"--tls", filepath.Join(authority, role), "--server", c.Servers()[0]}
	}
	g := start(t, "", append([]string{"gateway", "--workers", "--web", "127.0.0.1:0", "--web-open",
		"--log-level", "debug"}, flagsOf("gateway")...)...)
	g.url = "http://" + g.find(`web port at (\S+)\n`)
	g.find("switched to a table")
	tail := start(t, "", append([]string{"tail", "back"}, c.flags...)...)
	tail.find("following")
	c.createWaiting(g, "a")
	for _, port := range []string{g.url, "http://" + c.All[0].Web} {
		for _, method := range []string{"Status", "Control", "Wake", "Repair"} {
			wantPostReply(t, port+"/v1/objects/Workflow_my_job/a/"+method, "true", 404, "")
		}
	}
	for _, role := range []string{"client", "reader"} {
		other := &cluster{t: t, project: c.project, flags: flagsOf(role)}
		other.refuses("call", "Workflow_my_job/a", "Status", "true").says("role")
	}
	g.answers("/send/a", "ok")
	g.comesTo("/status/a", "one,one")
	tail.find(`Workflow_my_job/a done`)
	tail.find(`job with \[secret KEY.*\] and \[secret KEY`)
	if strings.Contains(tail.output(), "k3y") {
		t.Error("tail shows a secret")
	}
}

func TestDeployerStaysWithItsOwnRuns(t *testing.T) {
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	admin, ci, token := startTenants(t)
	ci.run(0, token, "login")
	admin.does("deploy", saveJob(t, t.TempDir(), "wiki", "wiki"), "--host", "wiki.test")
	admin.answers("wiki.test", "/status/a", "instance.not_found")
	_, _, err := fetch(admin.All[0], "wiki.test", "/create/a")
	check(t, err)
	deploy := []string{"deploy", "--host", "shop.test"}
	saveJob(t, ci.project, "shop", "wiki")
	ci.refuses(deploy...).says("needs an admin")
	ci.refuses("tail", "Workflow_my_job").says("needs an admin")
	admin.does("undeploy", "wiki")
	saveJob(t, ci.project, "shop", "shop")
	ci.refuses(deploy...).says("Workflow_my_job, which has data from elsewhere", "needs an admin")
	admin.does("delete", "Workflow_my_job", "--all", "--yes")
	ci.does(deploy...)

	tail := start(t, ci.project, "tail")
	tail.until("all nodes are followed",
		func() bool { return strings.Count(tail.output(), "following") == 3 })
	_, _, err = fetch(admin.All[0], "shop.test", "/create/b")
	check(t, err)
	tail.find("Workflow_my_job/b Create")
	tail.find("job with")
	ci.refuses("call", "Workflow_my_job/b", "Status", "true").says("may not|needs an admin")
	ci.run(2, "", "deploy", saveJob(t, ci.project, "shop", "")).says("lacks the workflow my-job")
	ci.does("deploy", ci.project, "--yes").says("my-job is removed")
	ci.does("rollback")
}

func TestDevReloadsWhileRunsWait(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	saveJob(t, filepath.Join(dir, "front"), "front", "back")
	back := saveJob(t, filepath.Join(dir, "back"), "back", "back")
	flags := []string{"--config", "front/wrangler.json", "--config", "back/wrangler.json"}
	d := startDev(t, dir, flags...)
	d.find("Workflow my-job is Workflow_my_job")
	d.answers("/create/count", "count")
	d.comesTo("/status/count", "pass 1")
	for _, id := range []string{"a", "b", "nap"} {
		d.answers("/create/"+id, id)
		d.wait("job with")
	}
	editJob(t, back)
	d.wait("Deployed back")
	d.answers("/send/a", "ok")
	d.comesTo("/status/a", "one,two")
	d.comesTo("/status/nap", "one,two")
	d.stop()
	if strings.Contains(d.output(), "Warning") {
		t.Error("dev has warned")
	}

	d = startDev(t, dir, append(flags, "--replay")...)
	d.answers("/restart/count", "ok")
	d.comesTo("/status/count", "pass 2")
	d.answers("/send/b", "ok")
	d.comesTo("/status/b", "one,two")
	d.stop()
}

func TestAnExportedWorkflowNeedsNoBinding(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	save(t, dir, files{"w.js": jobCode, "wrangler.json": `{"name": "app", "main": "w.js",
		"compatibility_date": "2026-06-01",
		"exports": {"Job": {"type": "workflow", "name": "my-job"}}}`})
	d := startDev(t, dir)
	d.answers("/create/count", "count")
	d.comesTo("/status/count", "pass 1")
	d.stop()
}

func TestSessionsSteerOnlyCopiesOfRuns(t *testing.T) {
	t.Parallel()
	c := startCluster(t, saveJob(t, t.TempDir(), "front", "back"), 1, false, "slow")
	web := c.visitPort(c.All[0].Web)
	c.does("deploy", saveJob(t, t.TempDir(), "back", "back"), "--host", "none")
	version := c.does("deploy", "--json").deployed().Version
	c.createWaiting(web, "a")
	c.createWaiting(web, "b")
	d := startDev(t, c.project, "--from", c.Servers()[0])
	d.find("Copied the Worker back")
	alarms := startDev(t, c.project, "--from", c.Servers()[0], "--alarms", "--data", t.TempDir())
	admin := "http://" + c.All[0].HTTP + "/v1/admin/worker-"
	visit := func(path string) string { return fmt.Sprintf(`{"do":"fetch","path":%q}`, path) }
	wantPostReply(t, admin+"list", "{}", 200, `"stores":[]`)
	wantPostReply(t, admin+"preview", `{"do":"start","worker":"front","version":"`+version+`"}`,
		200, "")

	// All three copy a run while it sleeps. Only one of the copies wakes.
	c.createWaiting(web, "nap")
	idle := d.get("/status/nap")
	alarms.answers("/status/nap", idle)
	wantPostReply(t, admin+"preview", visit("/status/nap"), 200, idle)
	alarms.comesTo("/status/nap", "one,one")
	alarms.stop()
	web.comesTo("/status/nap", "one,one")
	before := c.does("export", "Workflow_my_job").out

	d.mentions("/create/a", "already exists")
	d.answers("/send/a", "ok")
	d.comesTo("/status/a", "one,one")
	d.answers("/terminate/b", "ok")
	d.comesTo("/status/b", "terminated")
	d.answers("/create/nap2", "nap2")
	d.comesTo("/status/nap2", "one,one")
	d.answers("/status/nap", idle)
	if idle == "one,one" {
		t.Error("the run was copied only after its sleep")
	}
	d.stop()

	wantPostReply(t, admin+"preview", visit("/send/a"), 200, `"ok"`)
	web.until("the copy to complete", func() bool {
		r, err := http.Post(admin+"preview", "application/json",
			strings.NewReader(visit("/status/a")))
		check(t, err)
		defer r.Body.Close()
		body, err := io.ReadAll(r.Body)
		return err == nil && strings.Contains(string(body), "one,one")
	})
	wantPostReply(t, admin+"preview", visit("/status/nap"), 200, idle)
	if after := c.does("export", "Workflow_my_job").out; after != before {
		t.Fatalf("the export has changed from\n%s\nto\n%s", before, after)
	}

	d = startDev(t, c.project, "--from", c.Servers()[0], "--live", "JOB", "--yes")
	d.answers("/send/a", "ok")
	web.comesTo("/status/a", "one,one")
	d.stop()
}

func TestRollbackTakesASecretFromARunInANestedWait(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	saveJob(t, dir, "shop", "shop")
	save(t, dir, files{"w.js": strings.Replace(jobCode, "passes++", `return step.do("outer",
		async () => {
			await step.do("inner", () => this.env.KEY)
			await step.waitForEvent("go", { type: "go" })
			return this.env.KEY
		})`, 1)})
	c := startCluster(t, dir, 1, false, "slow")
	version := c.does("deploy", "--json").deployed().Version
	c.run(0, "leaked", "secret", "put", "KEY")
	web := &process{t: t, url: "http://" + c.All[0].Web}
	web.answers("/create/a", "a")
	c.awaitOutput(true, "inner", "storage", "Workflow_my_job/a")

	c.run(0, "fresh", "secret", "put", "KEY")
	web.answers("/status/a", "running")
	c.does("rollback", version)
	web.comesTo("/status/a", "waiting")
	web.answers("/send/a", "ok")
	web.comesTo("/status/a", "fresh")
}
