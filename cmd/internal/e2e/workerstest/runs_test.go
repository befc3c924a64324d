//go:build slow

package workerstest

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	"github.com/ringfence/ringfence/node/ops"
)

const jobsConfig = `{"name": "jobs", "main": "w.js", "compatibility_date": "2026-06-01",
	"kv_namespaces": [{"binding": "KV"}], "vars": {"BANK": %q},
	"workflows": [{"binding": "JOB", "name": "my-job", "class_name": "Job"}]}`

// workflowJobs has a run do what the first word of its ID says.
const workflowJobs = `import { WorkflowEntrypoint } from "cloudflare:workers"
export class Job extends WorkflowEntrypoint {
	async run({ instanceId: id, payload }, step) {
		const ask = async what => {
			const r = await fetch(this.env.BANK + "/" + what + "/" + id)
			if (!r.ok) throw new Error("<img src=x> the bank is shut")
		}
		// outside
		const once = { retries: { limit: 0, delay: 0 } }
		await step.do("charge", async () => {
			await ask("charge")
			await this.env.KV.put(id, "charged")
			console.log("has charged " + id)
		}, { rollback: () => ask("refund"), rollbackConfig: once })
		switch (id.split("-")[0]) {
		case "fail": throw new Error("sold out")
		case "flaky":
			return step.do("ship", { retries: { limit: 5, delay: "1 hour" } }, () => ask("ship"))
		case "both": return Promise.all([
			step.waitForEvent("<i>vote</i>", { type: "yes" }),
			step.waitForEvent("<i>vote</i>", { type: "no" }),
			step.do("outer", () => step.do("inner", async () => 1)),
			step.sleep("nap", "1 hour")]).then(all => all.slice(0, 2).map(e => e.payload))
		}
		const e = await step.waitForEvent("packed", { type: "go", timeout: payload.timeout })
		await step.do("ship", () => ask("ship"))
		return e.payload
	}
}
export default { async fetch(request, { JOB, KV }) {
	const [, action, id, timeout] = new URL(request.url).pathname.split("/")
	try {
		if (action === "kv") return new Response(await KV.get(id))
		if (action === "create") await JOB.create({ id, params: { timeout: +timeout || 36e5 } })
		const run = await JOB.get(id)
		if (action === "status") return Response.json(await run.status())
		if (action === "send") await run.sendEvent({ type: "go", payload: "sent" })
		if (action === "pause") await run.pause()
		return new Response("ok")
	} catch (e) { return new Response(e.message) }
} }`

// bank is what the steps of workflowJobs call.
type bank struct {
	mu     sync.Mutex
	isOpen bool           // otherwise it refuses all but charges, of runs that fail or are flaky
	calls  map[string]int // by path
	left   int            // calls that hung until their sender left
}

func (b *bank) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.calls[r.URL.Path]++
	switch path := r.URL.Path; {
	case strings.HasPrefix(path, "/charge/long"):
		b.mu.Unlock()
		<-r.Context().Done()
		b.mu.Lock()
		b.left++
	case b.isOpen:
	case strings.HasPrefix(path, "/refund/fail"), strings.HasPrefix(path, "/ship/flaky"):
		w.WriteHeader(http.StatusServiceUnavailable)
	}
}

func (b *bank) open() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.isOpen = true
}

func (b *bank) count(path string) int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.calls[path]
}

func (b *bank) describe() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return fmt.Sprint(b.calls, b.left)
}

// jobs is one node that runs workflowJobs.
type jobs struct {
	*cluster
	bank *bank
	url  string // of the bank
}

func allowBank(url string) func(*local.Options) {
	return func(o *local.Options) {
		o.Flags = append(o.Flags, "--shards", "3",
			"--fetch-allow", strings.TrimPrefix(url, "http://"))
	}
}

func deployJobs(t *testing.T, tls bool, changes ...func(*local.Options)) jobs {
	j, dir := jobs{bank: &bank{calls: map[string]int{}}}, t.TempDir()
	server := httptest.NewServer(j.bank)
	t.Cleanup(server.Close)
	j.url = server.URL
	save(t, dir, files{"wrangler.json": fmt.Sprintf(jobsConfig, j.url), "w.js": workflowJobs})
	j.cluster = startCluster(t, dir, 1, tls, "slow", append(changes, allowBank(j.url))...)
	j.does("deploy")
	return j
}

// create starts runs, and waits until each is as far as it gets.
func (j jobs) create(ids ...string) {
	j.t.Helper()
	for _, id := range ids {
		j.answers("", "/create/"+id, "ok")
	}
	for _, id := range ids {
		kind, _, _ := strings.Cut(id, "-")
		id, _, _ = strings.Cut(id, "/")
		j.awaitOutput(map[string]string{"fail": "stuck at charge", "flaky": "ship +waiting until",
			"both": "outer +done", "wait": "packed +waiting"}[kind], "inspect", "my-job/"+id)
	}
}

// awaitOutput repeats a command until its output matches.
func (j jobs) awaitOutput(pattern string, args ...string) (r ran) {
	j.t.Helper()
	defer func() {
		if j.t.Failed() {
			j.t.Logf("the last output of %s:\n%s%s", args, r.errors, r.out)
		}
	}()
	cmdtest.EventuallyWithin(j.t, patience, pattern, func() bool {
		var out strings.Builder
		p := program(j.t, j.project, append(args, j.flags...)...)
		p.Stdout, p.Stderr = &out, &out
		_ = p.Run() // doctor fails if it finds something
		r = ran{t: j.t, args: args, out: out.String()}
		return regexp.MustCompile(pattern).MatchString(r.out)
	})
	return r
}

func (j jobs) inspectRun(id string) *ops.InspectedRun {
	j.t.Helper()
	var i ops.Inspection
	check(j.t, json.Unmarshal([]byte(j.does("inspect", "my-job/"+id, "--json").out), &i))
	return i.Run
}

func (j jobs) restart() {
	check(j.t, j.Kill())
	check(j.t, j.Start(j.All[0]))
	j.serving()
}

func (j jobs) readMetrics() ran {
	r, err := http.Get("http://" + j.All[0].HTTP + "/metrics")
	check(j.t, err)
	defer r.Body.Close()
	body, err := io.ReadAll(r.Body)
	check(j.t, err)
	return ran{t: j.t, out: strings.Join(
		regexp.MustCompile(`(?m)^ringfence_(runs_|workers_requests_).*\n`).FindAllString(
			string(body), -1), "")}
}

// lacks fails if the output matches a pattern.
func (r ran) lacks(pattern string) ran {
	r.t.Helper()
	if regexp.MustCompile(pattern).MatchString(r.errors + r.out) {
		r.t.Errorf("%s: the output has %q:\n%s%s", r.args, pattern, r.errors, r.out)
	}
	return r
}

func TestRunsListsAndRepairsTheRunsOfAWorkflow(t *testing.T) {
	t.Parallel()
	j := deployJobs(t, false)
	j.readMetrics().says(`started_total\{class="Workflow_my_job"\} 0`)
	j.create("fail-1", "fail-2", "flaky-1", "both-1", "both-2", "wait-1")
	j.answers("", "/pause/wait-1", "ok")
	j.awaitOutput(`wait-1 +paused +packed +- `, "runs", "my-job", "--state", "paused")
	for _, name := range []string{"my-job", "Job", "Workflow_my_job"} {
		j.does("runs", name).says(`6 runs \(1 paused, 3 running, 2 stuck\)`)
		j.does("inspect", name+"/both-1").lacks("version").says(`charge +done.*has a rollback`,
			`wait +<i>vote</i>#2 +waiting until .* of type no`, `inner +done.*within outer`)
	}
	j.refuses("runs", "other-job").says("the node has my-job\n")
	j.refuses("runs", "RingfenceWorkflow").says("cannot find the flow")
	j.run(2, "", "runs", "Job", "--version", "1").says("have no version")
	j.does("runs", "Job", "--step", "nap").says(`2 runs \(2 running\)`)
	complete := func(args ...string) ran {
		out, err := program(t, j.project,
			append(append([]string{"__complete", "runs"}, j.flags...), args...)...).Output()
		check(t, err)
		return ran{t: t, args: args, out: string(out)}
	}
	complete("--state", "").says("paused\n", "terminated\n")
	complete("").says("my-job\n").lacks("RingfenceWorkflow")

	j.refuses("runs", "resolve", "my-job/both-1", "--yes").says("3 steps are open", "--step")
	j.refuses("runs", "resolve", "Job/both-1", "--yes", "--step", "<i>vote</i>").says("2 steps")
	j.refuses("runs", "retry", "Job/both-1", "--yes", "--step", "outer").says("no such open step")
	j.does("runs", "resolve", "Job/both-1", "--yes", "--step", "<i>vote</i>#2", "--value", "2")
	j.does("runs", "resolve", "Job", "--yes", "--step", "nap").says("accepted by 2 of 2")
	j.does("runs", "resolve", "Job/both-1", "--yes", "--value", "1")
	j.awaitOutput("both-1 +done", "runs", "Job")
	_, status, _ := fetch(j.All[0], "", "/status/both-1")
	ran{t: t, out: status}.says(`"output":\[1,2\]`)

	j.refuses("runs", "wake", "Job/wait-1", "--yes").says("is paused")
	j.does("runs", "cancel", "Job", "--state", "paused", "--yes").says("accepted by 1 of 1")
	j.awaitOutput("wait-1 +terminated", "runs", "Job", "--state", "terminated")
	j.does("inspect", "Job/wait-1").says(`packed +abandoned,`, `rollback +charge +done`)
	j.readMetrics().lacks(`runs_.*RingfenceWorkflow`).says(`started_total.*my_job"\} 6`,
		`my_job",end="canceled"\} 1`, `my_job",end="done"\} 1`, `kind="workflow".*\} [1-9]`)

	j.restart()
	j.awaitOutput("2 runs of Workflow_my_job are stuck", "doctor").says(`if\s+a\s+rollback\s+has`)
	j.refuses("runs", "cancel", "Job/fail-1", "--yes").says("use runs retry")
	j.does("runs", "resolve", "Job/fail-1", "--yes")
	j.bank.open()
	j.does("runs", "retry", "Workflow_my_job", "--state", "stuck", "--yes").says("1 of 1")
	j.does("runs", "retry", "Job/flaky-1", "--yes")
	j.awaitOutput(`\(2 done, 2 failed, 1 running, 1 terminated\)`, "runs", "Job")
	if got := j.bank.describe(); !strings.Contains(got,
		"/refund/fail-1:1 /refund/fail-2:2 /refund/wait-1:1 /ship/flaky-1:2") {
		t.Errorf("the bank has got %s", got)
	}

	// The runs outlast their workflow, and go on when it is back.
	j.create("wait-2")
	j.does("undeploy", "jobs")
	j.does("runs", "wake", "Workflow_my_job/wait-2", "--yes")
	j.awaitOutput("wait-2 +stuck .*no Worker has its workflow", "runs", "my-job")
	j.restart()
	j.awaitOutput("1 run of Workflow_my_job is stuck", "doctor")
	j.does("deploy")
	j.does("runs", "wake", "Workflow_my_job", "--state", "stuck", "--yes")
	j.awaitOutput("wait-2 +running", "runs", "Job")
}

func TestOperatorsCallsOfRunsAreLogged(t *testing.T) {
	t.Parallel()
	log := cmdtest.NewOutput()
	j := deployJobs(t, true, func(o *local.Options) { o.Log = io.MultiWriter(o.Log, log) })
	j.create("wait-1")
	j.does("call", "Workflow_my_job/wait-1", "Status", "false")
	j.does("runs", "cancel", "my-job/wait-1", "--yes")
	cmdtest.Eventually(t, "the log of the repair",
		func() bool { return strings.Contains(log.String(), "Workflow_my_job/wait-1 Repair") })
	ran{t: t, out: log.String()}.says("Workflow_my_job/wait-1 Status").lacks("wait-1 Create")
}
