//go:build slow

package workerstest

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

func TestRunsCheckReplaysAProjectOnCopies(t *testing.T) {
	t.Parallel()
	testRunsCheck(t, "quickjs")
}

func TestRunsCheckReplaysAProjectOnV8(t *testing.T) {
	t.Parallel()
	findNodeJS(t)
	testRunsCheck(t, "v8")
}

func testRunsCheck(t *testing.T, engine string) {
	j := deployJobs(t, true)
	j.does("deploy", "--engine", engine)
	j.run(0, "hush", "secret", "put", "KEY")
	j.create("wait-1", "wait-2", "fail-1", "both-1", "flaky-1")
	j.answers("", "/send/wait-2", "ok")
	j.awaitOutput("wait-2 +done", "runs", "Job")
	describe := func() string {
		return j.does("export", "Workflow_my_job").out + j.does("export", "RingfenceKV").out +
			j.bank.describe()
	}
	before := describe()
	edit := func(old, text string) {
		save(t, j.project, files{"w.js": strings.Replace(workflowJobs, old, text, 1)})
	}
	j.does("runs", "check").lacks("no flows").says("the secrets KEY have stand-ins",
		"4 checked: 0 would break, 1 already stuck; 1 ended")

	edit(`"charge", async`, `"bill", async`)
	j.refuses("runs", "check", "my-job/wait-1").says(`does not reach the stored steps "charge"`,
		"--allow-renamed", "1 would break")
	j.does("runs", "check", "Job/wait-1", "--allow-renamed").says("warning", "0 would break")
	edit("// outside", `if (id === "wait-1") throw new TypeError(this.env.KEY === "mine")`)
	save(t, j.project, files{".dev.vars": "KEY=mine"})
	j.refuses("runs", "check", "Job").lacks("stand-ins").
		says("would be stuck: .*TypeError: true\n  Workflow_my_job/wait-1\n", "1 would break")
	edit("// outside", `try { null.x } catch (e) { throw new Error(e.message) }`)
	j.refuses("runs", "check", "Job/wait-1").
		says(map[string]string{"quickjs": "property 'x' of null", "v8": "reading 'x'"}[engine])
	edit("// outside", `if (id === "both-1") await scheduler.wait(36e5)`)
	j.refuses("runs", "check", "--timeout", "5s").says("not ended after 5s", "4 checked: 1 would")
	edit("// outside", `await new Promise(() => {})`)
	j.refuses("runs", "check", "Job/wait-1", "--allow-renamed").says("nothing will settle")
	edit(`rollback: () => ask("refund"), rollbackConfig: once`, "")
	j.does("runs", "check", "Job/fail-1").says(`already stuck.*does not reach the rollback`)
	j.refuses("runs", "check", "job").says("the project has my-job")

	// Code outside of steps finds copies, and a run that it creates begins no step.
	edit("// outside", `const { KV, JOB } = this.env
		if (await KV.get(id) !== "charged") throw new Error("no copy")
		await KV.put(id, "changed")
		const child = await JOB.create({ id: "child", params: {} })
		await scheduler.wait(1000)
		throw new Error(await KV.get(id) + " " + (await child.status()).status)`)
	j.refuses("runs", "check", "Job/wait-1").says("Error: changed (queued|running)")

	// From another directory, with a project that has dropped the workflow.
	dir := t.TempDir()
	save(t, dir, files{"w.js": "export default {fetch() {}}", "other.json": fmt.Sprintf(
		`{"name": "x", "main": "w.js", "env": {"live": {"name": %q}}}`, "jobs")})
	j.project = t.TempDir()
	j.refuses("runs", "check", "--config", filepath.Join(dir, "other.json"), "--env", "live").
		says("the project lacks its workflow", "3 would break")
	j.does("runs", "check").says("this program has no flows of its own")
	if after := describe(); after != before {
		t.Errorf("a check has begun a step, or changed the cluster:\n%s\nwas\n%s", after, before)
	}
}
