//go:build slow

package workerstest

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor/workers/binding"
)

const (
	repeatsCharge = `Warning: in the workflow my-job .*does not reach the stored steps "charge"`
	isUnchecked   = "Warning: cannot check the workflow my-job .*"
	blamesCode    = "Warning: in the workflow"
)

// edit saves workflowJobs with replacements, and with a path that resumes a run.
func (j jobs) edit(oldnew ...string) {
	const pause = `if (action === "pause")`
	oldnew = append(oldnew, pause, `if (action === "resume") await run.resume(); `+pause)
	save(j.t, j.project, files{"w.js": strings.NewReplacer(oldnew...).Replace(workflowJobs)})
}

// rehearse makes a dry run with some code outside of steps.
func (j jobs) rehearse(outside string, oldnew ...string) ran {
	j.t.Helper()
	j.edit(append(oldnew, "// outside", outside)...)
	return j.does("deploy", "--dry-run")
}

// configure adds keys to the Wrangler file.
func (j jobs) configure(keys string) {
	config := strings.TrimSuffix(fmt.Sprintf(jobsConfig, j.url), "}")
	save(j.t, j.project, files{"wrangler.json": config + ", " + keys + "}"})
}

// createPaused creates runs that no deployment wakes.
func (j jobs) createPaused(ids ...string) {
	j.t.Helper()
	j.create(ids...)
	for _, id := range ids {
		j.answers("", "/pause/"+id, "ok")
		j.awaitOutput(id+" +paused", "runs", "my-job")
	}
}

func onBothEngines(t *testing.T, test func(*testing.T, jobs)) {
	t.Parallel()
	for _, engine := range []string{"quickjs", "v8"} {
		t.Run(engine, func(t *testing.T) {
			if engine == "v8" {
				findNodeJS(t)
			}
			j := deployJobs(t, false)
			j.edit()
			j.does("deploy", "--engine", engine).lacks("Warning")
			test(t, j)
		})
	}
}

func TestDeployAsksBeforeAStepWouldRunAgain(t *testing.T) {
	onBothEngines(t, func(t *testing.T, j jobs) {
		j.createPaused("wait-1", "wait-2")
		j.edit(`"ship"`, `"deliver"`) // no run has reached it
		j.does("deploy").lacks("Warning")

		j.edit(`"charge", async`, `"bill", async`)
		offline := &cluster{t: t, project: j.project}
		offline.does("deploy", "--dry-run").lacks("Warning")
		j.does("deploy", "--dry-run").says(repeatsCharge, "2 of 2 sampled runs", "you deploy\n")
		j.does("deploy", "--percent", "10").says(repeatsCharge, "before you deploy at 100 %")
		j.run(2, "", "deploy").says(repeatsCharge, "pass --yes").lacks("Deployed")
		r := j.does("deploy", "--json", "--yes").says(repeatsCharge, "rollback --name jobs`")
		if r.deployed().Split.Next != "" {
			t.Errorf("the warning has held the deployment up: %s", r.out)
		}

		j.does("rollback", "--name", "jobs").lacks("Warning")
		j.run(2, "", "rollback", "--name", "jobs").says(`stored steps "charge"`, "pass --yes")
		j.does("rollback", "--name", "jobs", "--yes")
		j.edit(`"charge", async`, `"bill", async`, `"ship"`, `"send"`)
		j.does("deploy").says(repeatsCharge) // that was accepted before
		j.edit()
		j.does("deploy").lacks("Warning")
		j.answers("", "/resume/wait-1", "ok")
		j.answers("", "/send/wait-1", "ok")
		j.awaitOutput("wait-1 +done", "runs", "my-job")
		if n := j.bank.count("/charge/wait-1"); n != 1 {
			t.Errorf("after the remedy, the run has charged %d times", n)
		}
	})
}

func TestDeployAcceptsAddedSteps(t *testing.T) {
	onBothEngines(t, func(t *testing.T, j jobs) {
		j.createPaused("wait-1")
		const (
			wait  = "const e = await"
			mail  = `await step.do("mail", () => ask("mail")); `
			fraud = `const r = await step.do("fraud", async () => ({ ok: true, a: { b: "c" } })); `
			uses  = fraud + `if (!r.ok) throw new Error(); r.a.b.trim()`
		)
		j.rehearse(fraud + `if (r.error) return; await step.sleep("cool", 1)`).lacks("Warning")
		j.rehearse("", `"packed"`, `"boxed"`).lacks("Warning") // it is not finished
		j.rehearse(uses, `"charge", async`, `"bill", async`).says(repeatsCharge + ", so")
		j.rehearse(`await step.do("charge", () => 1)`).says(`name of the finished step "charge"`)
		j.rehearse("", wait, fraud+`if (r.ok !== true) throw new Error("no"); `+wait).
			lacks(blamesCode).says(isUnchecked + `result of the new step "fraud"`)

		j.edit("// outside", uses, wait, mail+wait)
		j.does("runs", "check").says("0 would break").lacks("warning")
		j.does("deploy").lacks("Warning")
		j.answers("", "/resume/wait-1", "ok")
		j.answers("", "/send/wait-1", "ok")
		j.awaitOutput("wait-1 +done", "runs", "my-job")
		if j.bank.count("/charge/wait-1") != 1 || j.bank.count("/mail/wait-1") != 1 {
			t.Errorf("want one charge and one mail, got %s", j.bank.describe())
		}
	})
}

func TestANodeReplaysCodeThatNeedsASecret(t *testing.T) {
	onBothEngines(t, func(t *testing.T, j jobs) {
		j.run(0, `{"user": "sesame"}`, "secret", "put", "KEY")
		j.createPaused("wait-1")
		const parse = "JSON.parse(this.env.KEY)"
		j.edit("// outside", parse, `"charge", async`, `"bill", async`)
		j.run(2, "", "deploy").says(`stored steps "charge"`, "pass --yes")
		j.edit("// outside", "throw new Error("+parse+".user)")
		j.run(2, "", "deploy").says("would break").lacks("sesame")
		j.edit("// outside", parse)
		j.does("deploy").lacks("Warning")
	})
}

func TestDeployAsksBeforeItStrandsRuns(t *testing.T) {
	t.Parallel()
	j := deployJobs(t, false)
	j.edit()
	original := fmt.Sprintf(jobsConfig, j.url)
	save(t, j.project, files{"wrangler.json": strings.Replace(original, "my-job", "other", 1)})
	j.does("deploy") // there are no runs
	save(t, j.project, files{"wrangler.json": original})
	j.does("deploy")
	j.createPaused("wait-1")

	j.run(2, "", "rollback", "--name", "jobs").says("lacks the workflow my-job", "pass --yes")
	save(t, j.project, files{"wrangler.json": `{"name": "jobs", "main": "w.js"}`})
	j.run(2, "", "deploy").says("lacks the workflow my-job", "pass --yes")
	j.does("deploy", "--yes")
}

func TestDeployChecksEachRunOrCountsIt(t *testing.T) {
	t.Parallel()
	j := deployJobs(t, false)
	for i := range 40 {
		j.answers("", fmt.Sprint("/create/wait-", i), "ok")
	}
	j.awaitOutput(`(?s)(wait-\d+ +\w+ +packed.*){40}`, "runs", "my-job")
	const counts = `cannot check \d+ of 40 unfinished runs .*runs check`
	j.rehearse(`throw new Error("no price")`).says("40 of 40 sampled runs|" + counts)
	j.rehearse(`await scheduler.wait(200)`).says(counts).lacks(blamesCode)
}

func TestDeployAsksForARareStepBeyondItsTime(t *testing.T) {
	t.Parallel()
	j := deployJobs(t, false)
	const gift = `if (id === "wait-20") await step.do("gift", () => ask("gift")); `
	j.edit("// outside", gift)
	j.does("deploy")
	for i := range 40 { // the run in the middle is the last of the sample
		j.answers("", fmt.Sprint("/create/wait-", i), "ok")
	}
	j.awaitOutput(`(?s)(wait-\d+ +\w+ +packed.*){40}`, "runs", "my-job")

	const slow = "await scheduler.wait(160); "
	j.edit("// outside", slow+strings.Replace(gift, `"gift"`, `"voucher"`, 1))
	j.run(2, "", "deploy").says("restore its name", "pass --yes")
	j.edit("// outside", slow+gift+`await step.do("new", () => 1)`, "sold out", "none left")
	j.does("deploy").lacks(blamesCode).says(`cannot check \d+ of 40`)
}

func TestDeployAsksForARenamedStepThatItCannotReplay(t *testing.T) {
	onBothEngines(t, func(t *testing.T, j jobs) {
		const audit, mayRepeat = `await ask("audit")`, "may run again in unchecked runs"
		j.createPaused("wait-1")
		j.edit("// outside", audit, `"charge", async`, `"bill", async`)
		j.run(2, "", "deploy").says(mayRepeat, "restore its name", "pass --yes")
		split := j.does("deploy", "--percent", "10", "--json").deployed().Split
		j.run(2, "", "rollback", split.Next, "--name", "jobs").says(mayRepeat, "pass --yes")
		j.does("rollback", split.Stable, "--name", "jobs")

		// No run has reached "ship".
		j.edit("// outside", audit+`; await step.do("new", () => 1)`, `"ship"`, `"deliver"`)
		j.does("deploy").lacks(blamesCode)
		j.answers("", "/resume/wait-1", "ok")
		j.answers("", "/send/wait-1", "ok")
		j.awaitOutput("wait-1 +done", "runs", "my-job")
		if n := j.bank.count("/charge/wait-1"); n != 1 {
			t.Errorf("after the remedy, the run has charged %d times", n)
		}
	})
}

func TestDeployAsksBeforeARunWouldBreak(t *testing.T) {
	onBothEngines(t, func(t *testing.T, j jobs) {
		j.createPaused("wait-1")
		j.create("fail-1") // it is stuck already
		j.rehearse(`if (id === "wait-1") throw new TypeError("no price")`).
			says(blamesCode + ".*1 of 2 sampled runs, such as Workflow_my_job/wait-1.*no price")

		j.edit("// outside", `if (id === "wait-1") await new Promise(() => {})`)
		j.run(2, "", "deploy").says("would break", "pass --yes")
		j.does("deploy", "--yes").says(blamesCode+".*nothing will settle",
			"runs wake Workflow_my_job --state stuck`")
		j.answers("", "/resume/wait-1", "ok")
		j.answers("", "/send/wait-1", "ok")
		j.awaitOutput("wait-1 +stuck", "runs", "my-job")

		j.edit()
		j.does("deploy").lacks("Warning")
		j.does("runs", "wake", "Workflow_my_job", "--state", "stuck", "--yes")
		j.awaitOutput("wait-1 +done", "runs", "my-job")
	})
}

func TestDeployLetsNothingOutOfAReplay(t *testing.T) {
	onBothEngines(t, func(t *testing.T, j jobs) {
		j.createPaused("wait-1")
		j.configure(`"ai": {"binding": "AI"}, "hyperdrive": [{"binding": "PG", "id": "a"}],
			"queues": {"producers": [{"binding": "Q", "queue": "mail"}]},
			"services": [{"binding": "FAR", "service": "far"}],
			"durable_objects": {"bindings": [{"name": "GO", "class_name": "Counter"}]}`)
		j.run(0, "postgres://a:b@127.0.0.1:1/c", "secret", "put", binding.HyperdrivePrefix+"PG")
		describe := func() string { return j.does("export").out + j.bank.describe() }
		before := describe()

		for outside, cause := range map[string]string{
			`await ask("audit")`:                          "sends a request",
			`try { await ask("audit") } catch { return }`: "sends a request",
			`const { connect } = await import("cloudflare:sockets")
				await connect(new URL(this.env.BANK).host).opened`: "sends a request",
			`await this.env.PG.connect().opened`:          "sends a request",
			`await this.env.AI.run("m", { prompt: "a" })`: "sends a request",
			`await this.env.FAR.fetch("http://far/")`:     "reads env.FAR",
			`await this.env.GO.getByName("a").Add(1)`:     "reads env.GO",
		} {
			j.rehearse(outside).lacks(blamesCode).says(isUnchecked + cause + ".*runs check`")
		}
		j.rehearse(`console.log("no" + "ise"); console.error("no" + "ise")
			if (await this.env.KV.get(id) !== "charged") throw new Error("no copy")
			await this.env.KV.put(id, "changed")
			await this.env.Q.send("mail")
			await this.env.JOB.create({ id: "child", params: {} })
			await ask("audit").catch(() => {})`).lacks("noise|the workflow|unfinished")
		if after := describe(); after != before {
			t.Errorf("a replay has had an effect:\n%s\nwas\n%s", after, before)
		}
	})
}

func TestDeployBlamesNoCodeForASecretThatItLacks(t *testing.T) {
	onBothEngines(t, func(t *testing.T, j jobs) {
		j.configure(`"compatibility_flags": ["nodejs_compat"]`)
		j.run(0, `{"user": "ann"}`, "secret", "put", "KEY")
		j.createPaused("wait-1")

		for _, env := range []string{"this.env", "process.env"} {
			j.rehearse("JSON.parse(" + env + ".KEY)").lacks(blamesCode).
				says(isUnchecked + "reads env.KEY.*runs check`")
		}
		j.rehearse(`throw new Error("no price")`).says(blamesCode + ".*no price")
		j.rehearse(`const client = { key: this.env.KEY }`, `"charge", async`, `"bill", async`).
			says(repeatsCharge + ".*another cause may be .*env.KEY")

		save(t, j.project, files{".dev.vars": `KEY='{"user": "sesame"}'`})
		j.rehearse("JSON.parse(this.env.KEY)").lacks("Warning")
		j.rehearse("throw new Error(JSON.parse(this.env.KEY).user)").lacks("sesame").
			says(isUnchecked)
	})
}

func TestAnEndlessReplayDoesNotStopADeployment(t *testing.T) {
	onBothEngines(t, func(t *testing.T, j jobs) {
		j.configure(`"durable_objects": {"bindings": [{"name": "O", "class_name": "O"}]},
			"migrations": [{"tag": "v1", "new_sqlite_classes": ["O"]}]`)
		j.createPaused("wait-1", "wait-2")
		const object = `export class O { fetch() { for (;;) {} } }; export default`
		for _, outside := range []string{"for (;;) {}",
			`await this.env.O.getByName("a").fetch("http://o/")`} {
			j.edit("// outside", outside, "export default", object)
			began := time.Now()
			j.does("deploy", "--timeout", "5s").lacks(blamesCode).
				says("cannot check .*runs check`", "Deployed jobs")
			if took := time.Since(began); took > 25*time.Second { // a step may take 30 s
				t.Errorf("the deployment has waited %v for %s", took, outside)
			}
		}
	})
}

func TestDeployCopiesNothingLarge(t *testing.T) {
	t.Parallel()
	j := deployJobs(t, false)
	const fill = `if (id === "wait-large") for (let i = 0; i < 10; i++) {
		await step.do("fill", async () => {
			await this.env.KV.put("large" + i, "x".repeat(1e6))
			return "x".repeat(1e6)
		})
	}`
	j.edit("// outside", fill)
	j.does("deploy")
	j.createPaused("wait-large", "wait-small")
	j.rehearse(fill+`; await this.env.KV.get("large0")`).lacks(blamesCode).
		says(isUnchecked+"wait-large.*stores too much", isUnchecked+"wait-small.*too large to copy")
	j.rehearse("").says(blamesCode + ".*lacks a step of the deployed version")
}

func TestDeployNeedsNoNodeJSForItsRuns(t *testing.T) {
	findNodeJS(t)
	j := deployJobs(t, false)
	j.does("deploy", "--engine", "v8")
	j.createPaused("wait-1")
	t.Setenv("PATH", t.TempDir()) // of the commands
	j.does("deploy", "--dry-run").lacks(blamesCode).
		says("cannot check .*install Node.js.*runs check`")
	j.edit(`"charge", async`, `"bill", async`)
	j.run(2, "", "deploy").says(`stored steps "charge"`) // the node has replayed them
}

func TestDeployerLearnsNothingOfRunsFromADeployment(t *testing.T) {
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	admin, ci, token := startTenants(t)
	ci.run(0, token, "login")
	deploy := []string{"deploy", saveJob(t, ci.project, "shop", "shop"), "--host", "shop.test"}
	ci.does(deploy...).lacks("runs check")
	_, _, err := fetch(admin.All[0], "shop.test", "/create/order-17")
	check(t, err)
	admin.awaitOutput(true, "waiting", "inspect", "Workflow_my_job/order-17")

	save(t, ci.project, files{"w.js": strings.Replace(jobCode, `"first"`, `"second"`, 1)})
	admin.does("deploy", ci.project, "--dry-run").says(`order-17.*stored steps "first"`)
	ci.run(2, "", deploy...).lacks("order-17|first").says("lacks a finished step", "pass --yes")
	ci.does(append(deploy, "--yes")...).lacks("order-17|first").
		says("may not read runs.*runs check` in ")
}

func TestADeployerWhoAddsAClassIsAskedForARenamedStep(t *testing.T) {
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	admin, ci, token := startTenants(t)
	ci.run(0, token, "login")
	deploy := []string{"deploy", saveJob(t, ci.project, "shop", "shop"), "--host", "shop.test"}
	ci.does(deploy...)
	_, _, err := fetch(admin.All[0], "shop.test", "/create/order-17")
	check(t, err)
	admin.awaitOutput(true, "waiting", "inspect", "Workflow_my_job/order-17")

	const code = jobCode + "\nexport class Cart {}"
	save(t, ci.project, files{"w.js": strings.Replace(code, `"first"`, `"second"`, 1),
		"wrangler.json": `{"name": "shop", "main": "w.js", "compatibility_date": "2026-06-01",
			"workflows": [{"binding": "JOB", "name": "my-job", "class_name": "Job"}],
			"migrations": [{"tag": "v1", "new_sqlite_classes": ["Cart"]}]}`})
	ci.run(2, "", deploy...).lacks("order-17|first").says("may run again", "pass --yes")
	save(t, ci.project, files{"w.js": strings.Replace(code, `do("count"`, `do("sum"`, 1)})
	ci.does(deploy...).lacks("order-17")
}

func TestWranglerRefusesToRepeatAStep(t *testing.T) {
	t.Parallel()
	c := startAPI(t, saveJob(t, t.TempDir(), "shop", "shop"), 1)
	c.does("deploy", "--host", "shop.test")
	_, _, err := fetch(c.All[0], "shop.test", "/create/order-17")
	check(t, err)
	c.awaitOutput(true, "waiting", "inspect", "Workflow_my_job/order-17")

	// The uploaded workflow has no steps.
	a := c.openReleaseAPI(c.createToken("ci", "--role", "deployer", "--worker", "shop"), "shop")
	const job = `, "bindings": [{"type": "workflow", "name": "JOB", "workflow_name": "my-job",
		"class_name": "Job"}]`
	a.sendCode("PUT S", "one", job, "lacks a finished step")
	a.roll("ringfence deploy --yes", a.sendCode("POST S/versions", "one", job, succeeds), 100)

	save(t, c.project, files{"w.js": strings.Replace(jobCode, `"first"`, `"second"`, 1)})
	c.does("deploy", "--yes")
	a.sendCode("PUT S", "one", job, succeeds)
}

func TestConsoleRefusesToRepeatAStep(t *testing.T) {
	t.Parallel()
	j := deployJobs(t, false)
	j.edit()
	stable := j.does("deploy", "--json").deployed().Version
	j.createPaused("wait-1")
	source, err := os.ReadFile(filepath.Join(j.project, "w.js"))
	check(t, err)

	edit := map[string]any{"worker": "jobs", "version": stable,
		"over":    map[string]any{"stable": stable},
		"changes": files{"w.js": strings.Replace(string(source), `"charge", a`, `"bill", a`, 1)}}
	j.postToEditor("worker-deploy", edit, "lacks a finished step")
	edit["percent"] = 10
	j.postToEditor("worker-deploy", edit, `"percent":10`)

	next := j.does("deployments", "--json").out
	next = regexp.MustCompile(`"next": ?"(\w+)"`).FindStringSubmatch(next)[1]
	j.postToEditor("worker-rollback", map[string]any{"worker": "jobs", "version": next},
		"rollback "+next+" --name jobs --yes")
	j.does("rollback", next, "--name", "jobs", "--yes")
}
