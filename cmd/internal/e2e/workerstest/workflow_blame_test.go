//go:build slow

package workerstest

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// sagaWorker takes the body of run(). No step of these tests has a retry.
const sagaWorker = `import { DurableObject, WorkflowEntrypoint } from "cloudflare:workers"
const once = { retries: { limit: 0, delay: 0 }, timeout: "1 day" }
export class Page extends DurableObject { show() { return "page" } }
export class Job extends WorkflowEntrypoint {
  async run({ instanceId: run, payload }, step) {
    const tell = (what) => fetch(payload.shop + "/" + what + "/" + run)
    // new line
    %s
  }
}
export default {
  async fetch(request, { JOB, PAGE }) {
    const [, action, id] = new URL(request.url).pathname.split("/"), arg = await request.json()
    for (const all = []; action === "exhaust";) all.push(new Uint8Array(1 << 20).fill(1))
    if (action === "visit") return Response.json(await PAGE.getByName(id).show())
    if (action === "create") return Response.json(await JOB.createBatch([{ id, params: arg }]))
    const run = await JOB.get(id)
    return Response.json(action === "status" ? await run.status()
      : await run.sendEvent({ type: "go" }) ?? null)
  },
}`

// sagaCluster is a cluster with the workflow job, and the shop in which its steps have their effects.
type sagaCluster struct {
	*cluster
	client *runsClient
	shop   string

	mu      sync.Mutex
	effects map[string][]time.Time // by path
}

func startSagas(t *testing.T, engine string, nodes int, body string, shop http.HandlerFunc,
	flags ...string) *sagaCluster {
	j := &sagaCluster{effects: map[string][]time.Time{}}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		j.mu.Lock()
		j.effects[r.URL.Path] = append(j.effects[r.URL.Path], time.Now())
		j.mu.Unlock()
		shop(w, r)
	}))
	t.Cleanup(server.Close)
	j.shop = server.URL

	j.cluster = startCluster(t, t.TempDir(), nodes, false, "slow", func(o *local.Options) {
		o.Flags = append(o.Flags, "--shards", "12", "--fetch-allow", server.Listener.Addr().String())
		o.Flags = append(o.Flags, flags...)
	})
	save(t, j.project, files{"w.js": fmt.Sprintf(sagaWorker, body), "wrangler.json": `{
		"name": "jobs", "main": "w.js", "compatibility_date": "2026-06-01",
		"durable_objects": {"bindings": [{"name": "PAGE", "class_name": "Page"}]},
		"migrations": [{"tag": "v1", "new_sqlite_classes": ["Page"]}],
		"workflows": [{"name": "job", "binding": "JOB", "class_name": "Job"}]}`})
	j.does("deploy", "--engine", engine)
	j.client = &runsClient{t: t, url: "http://" + j.All[0].Web}
	return j
}

// post sends a request for each run, until that succeeds.
func (j *sagaCluster) post(runs int, action string, arg any) {
	j.client.forRuns(runs, func(run string, _ int) bool {
		return j.client.post(action, run, arg, nil) == http.StatusOK
	})()
}

// awaitEffects waits until so many paths with a prefix were requested.
func (j *sagaCluster) awaitEffects(prefix string, want int) {
	j.t.Helper()
	cmdtest.EventuallyWithin(j.t, 30*time.Minute, prefix, func() bool {
		distinct, _ := j.count(prefix)
		return distinct >= want || j.t.Failed()
	})
}

func (j *sagaCluster) count(prefix string) (distinct, repeated int) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for path, times := range j.effects {
		if strings.HasPrefix(path, prefix) {
			distinct++
			repeated += len(times) - 1
		}
	}
	return distinct, repeated
}

func (j *sagaCluster) awaitComplete(runs int) {
	j.client.forRuns(runs, func(run string, _ int) bool {
		var s struct {
			Status string
			Error  any
		}
		j.client.post("status", run, nil, &s)
		if s.Error != nil {
			j.t.Errorf("%s: %+v", run, s)
		}
		return s.Status == "complete" || s.Error != nil
	})()
}

// stop returns how long a node has taken to stop.
func (j *sagaCluster) stop(n *local.Node) time.Duration {
	began := time.Now()
	n.Signal(syscall.SIGTERM)
	check(j.t, n.Wait(j.t.Context()))
	return time.Since(began)
}

func (j *sagaCluster) start(n *local.Node) {
	check(j.t, j.Start(n))
	j.serving()
}

func TestSagasFailOnlyByTheirOwnFault(t *testing.T) {
	slowtest.Step(t, "workflows")
	testSagas(t, "quickjs")
}

func TestSagasFailOnlyByTheirOwnFaultOnV8(t *testing.T) {
	slowtest.Step(t, "workflows-v8")
	findNodeJS(t)
	testSagas(t, "v8")
}

// A saga charges again and again until the shop closes. It calls an object in each replay, and each
// tenth one waits within a step.
const saga = `await this.env.PAGE.getByName(run).show()
    for (let i = 0; ; i++) {
      const answer = await step.do("charge", once, async () => (await tell("charge/" + i)).text(),
        { rollback: () => tell("refund/" + i).then(() => {}) })
      if (answer === "closed") return
      const rest = () => step.sleep("rest", payload.rest * (1 + Math.random()))
      await (run.endsWith("0") ? step.do("outer", once, rest) : rest())
    }`

func testSagas(t *testing.T, engine string) {
	runs, rounds := slowtest.Pick(100, 1000), slowtest.Pick(1, 10)
	var isClosed atomic.Bool
	j := startSagas(t, engine, 3, saga, func(w http.ResponseWriter, r *http.Request) {
		_ = sleep.For(r.Context(), time.Second) // a slow bank, so that each fault meets attempts
		if isClosed.Load() {
			io.WriteString(w, "closed")
		}
	})
	awaitProgress := func() {
		distinct, _ := j.count("/charge/")
		j.awaitEffects("/charge/", distinct+runs/50)
	}
	j.post(runs, "create", map[string]any{"shop": j.shop, "rest": slowtest.Pick(5000, 20_000)})
	j.awaitEffects("/charge/0/", runs)

	for i := range rounds * len(j.All) {
		awaitProgress()
		j.stop(j.All[i%len(j.All)])
		j.start(j.All[i%len(j.All)])
	}

	for _, n := range j.All {
		awaitProgress()
		visitor := &runsClient{t: t, url: "http://" + n.Web}
		if status := visitor.post("exhaust", "", nil, nil); status < 500 {
			t.Errorf("the visitor got status %d", status)
		}
	}

	replace(t, j.project, "w.js", "// new line", "payload.address.country")
	j.does("deploy", "--engine", engine, "--yes")
	cmdtest.EventuallyWithin(t, patience, "a fifth of the runs is stuck", func() bool {
		return strings.Count(j.does("runs", "job", "--state", "stuck").out, "stuck") >= runs/5
	})
	j.does("rollback")
	j.does("runs", "wake", "job", "--state", "stuck", "--yes")
	awaitProgress()
	if _, repeated := j.count("/"); repeated > 0 {
		t.Errorf("%d steps ran again before the first kill", repeated)
	}

	var kills []time.Time
	for i := range rounds {
		awaitProgress()
		j.All[i%len(j.All)].Kill()
		kills = append(kills, time.Now())
		j.start(j.All[i%len(j.All)])
	}
	if _, repeated := j.count("/"); repeated > 0 {
		t.Errorf("%d steps without retries ran again by themselves", repeated)
	}

	isClosed.Store(true)
	cmdtest.EventuallyWithin(t, 30*time.Minute, "all runs have ended", func() bool {
		j.retryStuck()
		listed := j.does("runs", "job").out
		return strings.Count(listed, " done ")+strings.Count(listed, " failed ") >= runs
	})
	j.awaitComplete(runs)

	steps, repeated := j.count("/charge/")
	t.Logf("%d runs took %d steps, of which runs retry repeated %d", runs, steps, repeated)
	if refunds, _ := j.count("/refund/"); refunds > 0 {
		t.Errorf("%d steps were rolled back", refunds)
	}
	j.checkRepeatedOnlyBy(kills)
}

// retryStuck may miss some runs. One that several kills in a row have met looks like their cause,
// and refuses until its quarantine ends.
func (j *sagaCluster) retryStuck() {
	p := program(j.t, j.project,
		append([]string{"runs", "retry", "job", "--state", "stuck", "--yes"}, j.flags...)...)
	p.Env = append(p.Env, j.env...)
	out, err := p.CombinedOutput()
	if err == nil {
		return
	}

	j.t.Logf("runs retry: %v\n%s", err, out)
	for line := range strings.Lines(string(out)) {
		if !strings.Contains(line, "is quarantined until") && !strings.Contains(line, "accepted by") {
			j.t.Fatalf("want no refusal but a quarantine, got: %s", line)
		}
	}
}

// checkRepeatedOnlyBy requires a kill between any two attempts of a step.
func (j *sagaCluster) checkRepeatedOnlyBy(kills []time.Time) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for path, times := range j.effects {
		for i := 1; i < len(times); i++ {
			isMet := false
			for _, kill := range kills { // a request may still be on its way after the kill
				isMet = isMet || times[i-1].Before(kill.Add(time.Second)) && times[i].After(kill)
			}
			if !isMet {
				j.t.Errorf("%s ran at %v, and the kills were at %v", path, times, kills)
			}
		}
	}
}

func TestLargeRunsThatWakeTogetherTakeTurns(t *testing.T) {
	slowtest.Step(t, "workflows")
	testLargeRuns(t, "quickjs")
}

func TestLargeRunsThatWakeTogetherTakeTurnsOnV8(t *testing.T) {
	slowtest.Step(t, "workflows-v8")
	findNodeJS(t)
	testLargeRuns(t, "v8")
}

// Half of the invoices are built, and half are downloaded.
const invoice = `await step.sleepUntil("night", Math.max(payload.at, Date.now()))
    return step.do("invoice", once, async () => {
      const isBuilt = parseInt(run.slice(3)) <= payload.built
      const order = await (await tell(isBuilt ? "order" : "download")).arrayBuffer()
      const pdf = isBuilt ? new Uint8Array(2 << 20).fill(1) : order
      await (await tell("mail")).text()
      return pdf.byteLength
    })`

func testLargeRuns(t *testing.T, engine string) {
	runs, pdf := slowtest.Pick(300, 2000), make([]byte, 2<<20)
	j := startSagas(t, engine, 1, invoice, func(w http.ResponseWriter, r *http.Request) {
		_ = sleep.For(r.Context(), 2*time.Second) // a slow service
		if strings.HasPrefix(r.URL.Path, "/download/") {
			w.Header().Set("Content-Length", fmt.Sprint(len(pdf)))
			w.Write(pdf)
		}
	}, "--workers-budget", "256MiB")
	night := time.Now().Add(time.Duration(runs) * 10 * time.Millisecond)
	j.post(runs, "create", map[string]any{"shop": j.shop, "at": night.UnixMilli(), "built": runs / 2})

	visits := 0
	cmdtest.EventuallyWithin(t, 30*time.Minute, "all mails are sent", func() bool {
		visits++
		if status := j.client.post("visit", fmt.Sprint(visits), nil, nil); status != http.StatusOK {
			t.Errorf("visitor %d got status %d", visits, status)
		}
		mails, _ := j.count("/mail/")
		return mails == runs || t.Failed()
	})
	j.awaitComplete(runs)

	t.Logf("%d runs took %v, beside %d visitors", runs, time.Since(night), visits)
	if _, repeated := j.count("/"); repeated > 0 {
		t.Errorf("%d effects were repeated", repeated)
	}
	if strings.Contains(j.log.String(), "an isolate has broken") {
		t.Error("an isolate has broken")
	}
}

func TestStopDoesNotWaitForNestedWaits(t *testing.T) {
	slowtest.Step(t, "workflows")
	testStopBesideNestedWaits(t, "quickjs")
}

func TestStopDoesNotWaitForNestedWaitsOnV8(t *testing.T) {
	slowtest.Step(t, "workflows-v8")
	findNodeJS(t)
	testStopBesideNestedWaits(t, "v8")
}

const approval = `await step.do("decision", once, async () => {
      const event = step.waitForEvent("go", { type: "go" })
      await step.do("ask", () => tell("ask").then((r) => r.text()))
      await event
    })`

func testStopBesideNestedWaits(t *testing.T, engine string) {
	const drainTime = time.Minute
	runs := slowtest.Pick(100, 1000)
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprint(nodes), func(t *testing.T) {
			j := startSagas(t, engine, nodes, approval, func(http.ResponseWriter, *http.Request) {},
				"--drain-timeout", drainTime.String())
			j.post(runs, "create", map[string]any{"shop": j.shop})
			j.awaitEffects("/ask/", runs)

			took := j.stop(j.All[0])
			t.Logf("with %d runs, the node stopped in %v", runs, took)
			if took > drainTime/2 {
				t.Error("the node has waited for its runs")
			}

			j.start(j.All[0])
			j.post(runs, "send", nil)
			j.awaitComplete(runs)
			if _, repeated := j.count("/"); repeated > 0 {
				t.Errorf("%d nested steps ran again", repeated)
			}
		})
	}
}
