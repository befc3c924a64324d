//go:build slow

package workerstest

import (
	"encoding/json"
	"flag"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

var workflowRuns = flag.Int("workflows.runs", slowtest.Pick(200, 1000),
	"the runs that live through the faults")

// The rounds of a run, by their faults.
const (
	roundOfDeployment = iota
	roundOfStop
	roundOfKill
	roundOfAll
	faultRounds

	stepsOfRound = 6
)

// roundsWorker runs its rounds, each after an event. A step returns the number of its attempt. Each
// attempt tells the witness of itself, and of all results that the code has seen in this pass.
const roundsWorker = `import { WorkflowEntrypoint } from "cloudflare:workers"
const VERSION = 1
export class Rounds extends WorkflowEntrypoint {
  async run({ instanceId: run, payload: { witness, rounds } }, step) {
    const seen = {}, events = [], versions = []
    const tell = async (report) => {
      const body = JSON.stringify({ run, seen, ...report })
      await (await fetch(witness, { method: "POST", body })).text()
    }
    const work = async (name, more) => {
      seen[name] = await step.do(name, async ({ attempt }) => {
        await tell({ name, attempt })
        await more?.()
        return attempt
      })
    }
    try {
      for (let round = 0; ; round++) {
        while (!(events.at(-1)?.round >= round)) {
          events.push((await step.waitForEvent("next", { type: "go" })).payload)
        }
        if (round === rounds) return { seen, events, versions }
        await work(round + " first")
        await Promise.all([
          work(round + " outer", () => work(round + " inner").then(() => work(round + " held"))),
          step.sleep("rest", 50).then(() => work(round + " beside"))])
        if (run.endsWith("0")) await step.sleep("suspend", "6 seconds")
        await work(round + " last")
        versions.push(await step.do("version", () => VERSION))
      }
    } catch (error) {
      await tell({ caught: String(error) })
      throw error
    }
  }
}
export default {
  async fetch(request, { ROUNDS }) {
    const [, action, id] = new URL(request.url).pathname.split("/"), arg = await request.json()
    try {
      if (action === "create") return Response.json(await ROUNDS.create({ id, params: arg }))
      const run = await ROUNDS.get(id)
      return Response.json(action === "status" ? await run.status()
        : await run.sendEvent({ type: "go", payload: arg }) ?? null)
    } catch (error) {
      const exists = error.code === "instance.already_exists"
      return new Response(error.message, { status: exists ? 409 : 500 })
    }
  },
}`

type stepOfRun struct{ run, name string }

// witness sees the effects of all steps. It holds the steps "held" until their round's fault.
type witness struct {
	t     *testing.T
	held  [faultRounds]atomic.Int64
	freed [faultRounds]chan struct{}

	mu       sync.Mutex
	attempts map[stepOfRun][]int
	seen     map[stepOfRun]int
}

func (w *witness) ServeHTTP(_ http.ResponseWriter, r *http.Request) {
	var report struct {
		Run, Name, Caught string
		Attempt           int
		Seen              map[string]int
	}
	if json.NewDecoder(r.Body).Decode(&report) != nil { // its node was killed
		return
	}
	if report.Caught != "" {
		w.t.Errorf("%s has caught %s", report.Run, report.Caught)
		return
	}
	w.noteResults(report.Run, report.Seen)
	s := stepOfRun{report.Run, report.Name}
	w.mu.Lock()
	w.attempts[s] = append(w.attempts[s], report.Attempt)
	w.mu.Unlock()
	round := s.findRound()
	if strings.HasSuffix(s.name, "held") {
		w.held[round].Add(1)
		select {
		case <-w.freed[round]:
		case <-w.t.Context().Done():
		}
	}
}

func (s stepOfRun) findRound() int { return int(s.name[0] - '0') }

func (w *witness) noteResults(run string, results map[string]int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for name, attempt := range results {
		s := stepOfRun{run, name}
		if before := w.seen[s]; before != 0 && before != attempt {
			w.t.Errorf("%v: the code has seen the results of attempts %d and %d", s, before, attempt)
		}
		w.seen[s] = attempt
	}
}

func (w *witness) checkAttempts() {
	w.mu.Lock()
	defer w.mu.Unlock()
	var interrupted [faultRounds]int
	for s, all := range w.attempts {
		slices.Sort(all)
		last := all[len(all)-1]
		if seen := w.seen[s]; seen != 0 && seen != last || len(slices.Compact(all)) != len(all) {
			w.t.Errorf("%v: the attempts %v have run, and the code has seen %d", s, all, seen)
		}
		interrupted[s.findRound()] += last - 1
	}
	w.t.Logf("%d steps; interrupted attempts by round: %v", len(w.attempts), interrupted)
	if want := *workflowRuns * faultRounds * stepsOfRound; len(w.attempts) != want {
		w.t.Errorf("want %d steps", want)
	}
	if interrupted[roundOfDeployment]+interrupted[roundOfStop] > 0 || interrupted[roundOfKill] == 0 {
		w.t.Error("want interrupted attempts after kills, and only then")
	}
}

// runsClient uses all runs through a node that no fault strikes.
type runsClient struct {
	t    *testing.T
	url  string
	done atomic.Int64 // requests of the current forAll
}

func (c *runsClient) post(action, run string, arg, reply any) (status int) {
	body, _ := json.Marshal(arg)
	r, err := (&http.Client{Timeout: patience}).Post(c.url+"/"+action+"/"+run, "",
		strings.NewReader(string(body)))
	if err != nil {
		return 0
	}
	defer r.Body.Close()
	if json.NewDecoder(r.Body).Decode(&reply) != nil && r.StatusCode == http.StatusOK {
		return 0
	}
	return r.StatusCode
}

// forAll repeats do for each run until it succeeds. The result waits for that.
func (c *runsClient) forAll(do func(run string, try int) bool) (wait func()) {
	return c.forRuns(*workflowRuns, do)
}

func (c *runsClient) forRuns(runs int, do func(run string, try int) bool) (wait func()) {
	var wg sync.WaitGroup
	var next atomic.Int64
	c.done.Store(0)
	deadline := time.Now().Add(patience)
	for range 16 {
		wg.Go(func() {
			for i := next.Add(1); i <= int64(runs); i = next.Add(1) {
				for try := 0; !do(fmt.Sprint("run", i), try); try++ {
					if c.t.Failed() || time.Now().After(deadline) {
						c.t.Errorf("run%d: gave up after %d tries", i, try+1)
						return
					}
					time.Sleep(100 * time.Millisecond) // between two tries
				}
				c.done.Add(1)
			}
		})
	}
	c.t.Cleanup(wg.Wait)
	return wg.Wait
}

// roundEvent is sent again with another Try if its fate is unknown. The binding's own retries
// repeat the same one.
type roundEvent struct {
	Round int `json:"round"`
	Try   int `json:"try"`
}

func (c *runsClient) beginRound(round int) (wait func()) {
	return c.forAll(func(run string, try int) bool {
		return c.post("send", run, roundEvent{round, try}, nil) == http.StatusOK
	})
}

func TestWorkflowsThroughFaults(t *testing.T) {
	slowtest.Step(t, "workflows")
	testWorkflowsThroughFaults(t, "quickjs")
}

func TestWorkflowsThroughFaultsOnV8(t *testing.T) {
	slowtest.Step(t, "workflows-v8")
	findNodeJS(t)
	testWorkflowsThroughFaults(t, "v8")
}

func testWorkflowsThroughFaults(t *testing.T, engine string) {
	w := &witness{t: t, attempts: map[stepOfRun][]int{}, seen: map[stepOfRun]int{}}
	for i := range w.freed {
		w.freed[i] = make(chan struct{})
	}
	server := httptest.NewServer(w)
	t.Cleanup(server.Close)
	c := startCluster(t, t.TempDir(), 3, false, "slow", func(o *local.Options) {
		o.Flags = append(o.Flags, "--shards", "12", "--fetch-allow", server.Listener.Addr().String())
	})
	save(t, c.project, files{"w.js": roundsWorker, "wrangler.json": `{"name": "rounds",
		"main": "w.js", "compatibility_date": "2026-06-01",
		"workflows": [{"name": "rounds", "binding": "ROUNDS", "class_name": "Rounds"}]}`})
	c.does("deploy", "--engine", engine)
	version := 1
	deploy := func() {
		replace(t, c.project, "w.js", fmt.Sprint("VERSION = ", version),
			fmt.Sprint("VERSION = ", version+1))
		version++
		c.does("deploy", immediate, "--engine", engine)
	}
	restart := func(n *local.Node) {
		check(t, c.Start(n))
		c.serving()
	}
	awaitShare := func(what string, count *atomic.Int64) {
		cmdtest.EventuallyWithin(t, patience, what, func() bool {
			return count.Load() >= int64(*workflowRuns/3) || t.Failed()
		})
	}

	client := &runsClient{t: t, url: "http://" + c.All[0].Web}
	wait := client.forAll(func(run string, try int) bool {
		status := client.post("create", run,
			map[string]any{"witness": server.URL, "rounds": faultRounds}, nil)
		if status == http.StatusConflict && try == 0 {
			t.Errorf("%s: the binding's retry of create has met its first attempt", run)
		}
		return status == http.StatusOK || status == http.StatusConflict
	})
	awaitShare("runs are created", &client.done)
	c.All[1].Kill()
	restart(c.All[1])
	wait()

	for round := range faultRounds {
		began := time.Now()
		wait := client.beginRound(round)
		awaitShare("attempts are held", &w.held[round])
		victim := c.All[1+round%2]
		switch round {
		case roundOfDeployment:
			deploy()
			deploy()
			close(w.freed[round])
		case roundOfStop:
			victim.Signal(syscall.SIGTERM)
			time.AfterFunc(2*time.Second, func() { close(w.freed[round]) }) // the slow service
			check(t, victim.Wait(t.Context()))
			restart(victim)
		case roundOfKill:
			victim.Kill()
			close(w.freed[round])
			restart(victim)
		case roundOfAll:
			close(w.freed[round])
			deploy()
			c.All[1].Kill()
			c.All[2].Kill()
			check(t, c.Start(c.All[1]))
			restart(c.All[2])
		}
		wait()
		if round == roundOfStop { // or the kill would interrupt attempts of this round
			client.forAll(func(run string, _ int) bool { return w.hasEnded(client, run, round) })()
		}
		t.Logf("round %d: %v", round, time.Since(began))
		if t.Failed() {
			return
		}
	}
	client.beginRound(faultRounds)()
	client.forAll(func(run string, _ int) bool { return w.checkEnd(client, run) })()
	w.checkAttempts()
}

type roundsStatus struct {
	Status string
	Error  any
	Output struct {
		Seen     map[string]int
		Events   []roundEvent
		Versions []int
	}
}

// hasEnded reports whether a run has the results of all steps of a round.
func (w *witness) hasEnded(c *runsClient, run string, round int) bool {
	w.mu.Lock()
	reached := len(w.attempts[stepOfRun{run, fmt.Sprint(round, " last")}]) > 0
	w.mu.Unlock()
	var s roundsStatus
	return reached && c.post("status", run, nil, &s) == http.StatusOK && s.Status == "waiting"
}

// checkEnd reports whether a run has ended, and then checks its output.
func (w *witness) checkEnd(c *runsClient, run string) bool {
	var s roundsStatus
	if c.post("status", run, nil, &s) != http.StatusOK || s.Status != "complete" && s.Error == nil {
		return false
	}
	w.noteResults(run, s.Output.Seen)
	distinct := map[roundEvent]bool{}
	for _, e := range s.Output.Events {
		distinct[e] = true
	}
	switch versions := s.Output.Versions; {
	case len(versions) != faultRounds:
		w.t.Errorf("%s: %+v", run, s)
	case len(distinct) != len(s.Output.Events):
		w.t.Errorf("%s has got an event twice: %v", run, s.Output.Events)
	case !slices.IsSorted(versions) || versions[roundOfStop] < 3:
		w.t.Errorf("%s has run old code: %v", run, versions)
	}
	return true
}
