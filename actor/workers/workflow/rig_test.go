package workflow_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/actortest"
	"github.com/ringfence/ringfence/actor/flow/runs"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/internal/seam"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/actor/workers/stores/trigger"
	"github.com/ringfence/ringfence/actor/workers/workflow"
)

const class = "Workflow_my_job"

// rig runs a Worker with the workflow my-job in virtual time.
type rig struct {
	*jstest.World
	t     testing.TB
	props string // of the next deployment's binding
	read  int    // bytes of the log

	triggers  *trigger.Process
	passes    atomic.Int64
	rollbacks atomic.Uint64
	isDown    atomic.Bool // no pass can begin
	isCutOff  atomic.Bool // the table cannot be read
}

// runRig runs a test twice: as in a cluster, and with a replay after each step.
func runRig(t *testing.T, test func(*rig)) {
	t.Run("usual", func(t *testing.T) { runRigWith(t, false, test) })
	t.Run("replays", func(t *testing.T) { runRigWith(t, true, test) })
}

func runRigWith(t *testing.T, replays bool, test func(*rig)) {
	runRigIn(t, js.Config{Isolates: 1, Memory: 64 << 20}, replays, test)
}

func runRigIn(t *testing.T, cfg js.Config, replays bool, test func(*rig)) {
	synctest.Test(t, func(t *testing.T) { test(newRig(t, cfg, replays)) })
}

func newRig(t testing.TB, cfg js.Config, replays bool) *rig {
	r := &rig{t: t}
	r.triggers = &trigger.Process{Table: r, Run: r.runPass}
	p := &workflow.Process{Triggers: r.triggers, Table: r, Replays: replays,
		IsShortOfMemory: func(name string) bool { return r.Runtime.IsShortOfMemory(name) }}
	r.World = jstest.NewWith(t, cfg, jstest.NewProgram(""), workflow.NewClass(p),
		actor.Define("Probe", newProbe))
	return r
}

func (r *rig) runPass(ctx context.Context, p *program.Program,
	e *program.Event) (program.Outcome, error) {
	if r.isDown.Load() {
		return program.Outcome{}, errors.New("the test lets no pass begin")
	}
	r.passes.Add(1)
	return r.Runtime.Event(ctx, p, e)
}

// watchReports returns the most bytes of results that one report has had.
func (r *rig) watchReports() *atomic.Int64 {
	largest := new(atomic.Int64)
	r.triggers.Run = func(ctx context.Context, p *program.Program,
		e *program.Event) (program.Outcome, error) {
		from, to := make(chan program.Report), e.Pass.Reports
		defer close(from)
		go func() {
			for report := range from {
				var bytes int64
				for _, end := range report.Ends {
					bytes += int64(end.Result.Size())
				}
				largest.Store(max(largest.Load(), bytes))
				select {
				case to <- report:
				case <-ctx.Done():
				}
			}
		}()
		e.Pass.Reports = from
		return r.runPass(ctx, p, e)
	}
	return largest
}

// probe is an object beside the runs.
type probe struct{ host seam.Script }

func newProbe(_ context.Context, s *actor.State) (*probe, error) {
	return &probe{hosting.Pages(s).(seam.Script)}, nil
}

func (p *probe) Token(context.Context) (uint64, error) {
	_, token := p.host.Tenure()
	return token, nil
}

// Overload fails as a call to a node without room does.
func (p *probe) Overload(context.Context) error {
	return &actor.Error{Code: actor.CodeOverloaded, Overloaded: true}
}

// FailRead fails as a call does whose object cannot be read.
func (p *probe) FailRead(context.Context) error {
	return &actor.Error{Code: actor.CodeInternal, Message: "storage failed"}
}

// findToken returns a number that changes with each crash. Call it while none is planned.
func (r *rig) findToken() uint64 {
	token, err := actor.Call[uint64](r.t.Context(), r.Ref("Probe/a"), "Token", nil)
	if err != nil {
		r.t.Fatal(err)
	}
	return token
}

func (r *rig) Refresh(context.Context) error {
	if r.isCutOff.Load() {
		return errors.New("the test lets nobody read the table")
	}
	return nil
}

func (r *rig) ListStable() []*program.Program { return nil }
func (r *rig) HasObjects(string) bool         { return false }

func (r *rig) FindLastRollback(string) uint64 { return r.rollbacks.Load() }

func (r *rig) FindWorkflow(name string) program.Declared {
	p := r.Source.Program.Load()
	if name != class || len(p.External) == 0 || !p.External[0].DeclaresWorkflow() {
		return program.Declared{}
	}
	return program.Declared{Program: p, Binding: p.External[0]}
}

// makeProgram takes the body of run(event, step), which reports with note.
func (r *rig) makeProgram(body string) *program.Program {
	p := jstest.NewProgram(`import { WorkflowEntrypoint } from "cloudflare:workers"
		import { NonRetryableError } from "cloudflare:workflows"
		const note = (text) => console.log("<" + text + ">")
		const pause = (ms) => new Promise((resolve) => setTimeout(resolve, ms))
		const once = { retries: { limit: 0, delay: 0 } }
		// A step that uses up this retry does not run again within a test.
		const lateRetry = { retries: { limit: 1, delay: "9 days" } }
		class Job extends WorkflowEntrypoint { async run(event, step) {`+body+`
		} }
		export { Job }
		export default { async fetch(request, env) {
			const call = await request.json()
			for (const all = []; call.method === "exhaust";) all.push(new Uint8Array(1 << 20))
			try {
				const to = call.id ? await env.JOB.get(call.id) : env.JOB
				return Response.json(await to[call.method](call.arg ?? undefined) ?? null)
			} catch (error) { return new Response("error: " + error.message) }
		} }`, actor.Define("Probe", newProbe))
	p.External = []binding.Binding{{Kind: binding.Workflow, Name: "JOB", Target: "my-job",
		Export: "Job", Props: r.props}}
	return p
}

func (r *rig) deploy(body string) { r.Source.Program.Store(r.makeProgram(body)) }

// restartNode stops the host in good order, and starts another.
func (r *rig) restartNode() { actortest.Update[any](r.Object, r.Runtime.Class()) }

// start deploys, and creates the run a.
func (r *rig) start(body string) {
	r.t.Helper()
	r.deploy(body)
	r.use("", "create", `{"id":"a","params":{"n":21}}`, `{"id":"a"}`)
}

// use calls a method of an instance, or of the binding if id is empty.
func (r *rig) use(id, method, arg, want string) {
	r.t.Helper()
	if arg == "" {
		arg = "null"
	}
	resp, err := r.Runtime.Fetch(r.t.Context(), r.Source.Program.Load(), &js.Request{
		Method: "POST", URL: "http://test/", Header: http.Header{},
		Body: fmt.Appendf(nil, `{"id":%q,"method":%q,"arg":%s}`, id, method, arg)})
	if err != nil {
		r.t.Fatalf("%s: %v", method, err)
	}
	if !strings.Contains(string(resp.Body), want) {
		r.t.Fatalf("%s(%.100s): got %.500s, want %s", method, arg, resp.Body, want)
	}
}

func (r *rig) send(kind, payload string) {
	r.t.Helper()
	r.use("a", "sendEvent", fmt.Sprintf(`{"type":%q,"payload":%s}`, kind, payload), "null")
}

func (r *rig) expectStatus(want string) {
	r.t.Helper()
	r.use("a", "status", "", want)
}

func (r *rig) expectOutput(want string) {
	r.t.Helper()
	r.expectStatus(`{"status":"complete","output":` + want + `}`)
}

var notePattern = regexp.MustCompile(`msg="?<(.*)>`)

// expect lets time pass, and compares the new notes.
func (r *rig) expect(d time.Duration, want string) {
	r.t.Helper()
	r.Advance(d + 100*time.Millisecond)
	if notes := r.takeNotes(); strings.Join(notes, " ") != want {
		r.t.Fatalf("got the notes %q, want %q", notes, want)
	}
}

func (r *rig) takeNotes() (notes []string) {
	log := r.Log()
	for _, m := range notePattern.FindAllStringSubmatch(log[r.read:], -1) {
		notes = append(notes, m[1])
	}
	r.read = len(log)
	return notes
}

func (r *rig) repair(q runs.Repair, want string) {
	r.t.Helper()
	if got := r.Call(class+"/a", runs.RepairMethod, q); !strings.Contains(got, want) {
		text, _ := json.Marshal(q)
		r.t.Fatalf("%s: got %s, want %s", text, got, want)
	}
}

func TestUnreadableTableIsNoFaultOfARun(t *testing.T) {
	runRigWith(t, false, func(r *rig) {
		r.deploy(`return 1`)
		r.isCutOff.Store(true)
		r.repair(runs.Repair{}, seam.Blameless{}.Error())

		r.isCutOff.Store(false)
		r.start(`note("ran")`)
		r.expect(time.Second, "ran")
	})
}
