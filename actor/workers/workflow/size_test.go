package workflow_test

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor/workers/stores"
	"github.com/ringfence/ringfence/actor/workers/workflow"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// The code counts the results that it gets, also in replays. Each costs an order and a read.
func TestCostGrowsLinearlyWithTheSteps(t *testing.T) {
	slowtest.Only(t)
	steps := slowtest.Pick(300, 10_000)
	for name, c := range map[string]struct {
		step        string
		eventsEvery time.Duration
	}{
		"steps":        {step: `step.do("x", () => i)`},
		"short sleeps": {step: `step.sleep("x", 1000)`},
		"sleeps":       {step: `step.sleep("x", "6 seconds")`},
		"events":       {`step.waitForEvent("x", { type: "go" })`, time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			runRigWith(t, false, func(r *rig) {
				r.start(fmt.Sprintf(`for (let i = 0; i < %d; i++) {
						await %s
						globalThis.results = (globalThis.results ?? 0) + 1
					}
					return results <= %[1]d + 1500 || results`, steps, c.step))
				for i := 0; c.eventsEvery > 0 && i < steps; i++ {
					r.Advance(c.eventsEvery)
					r.send("go", "1")
				}
				r.Advance(time.Duration(steps) * 7 * time.Second)
				r.expectOutput("true")
				t.Logf("%d steps in %d passes", steps, r.passes.Load())
			})
		})
	}
}

func TestManyStepsInParallel(t *testing.T) {
	slowtest.Only(t)
	steps := slowtest.Pick(1100, 10_000)
	runRigWith(t, false, func(r *rig) {
		r.start(fmt.Sprintf(`let running = 0, most = 0
			const all = await Promise.all(Array.from({ length: %d }, (_, i) =>
				step.do("x", async () => {
					most = Math.max(most, ++running)
					await pause(1 + i %% 997)
					running--
					return i
				})))
			return [all.every((n, i) => n === i), most]`, steps))
		r.expect(time.Minute, "")
		r.expectOutput("[true,1000]")
		if n := r.passes.Load(); n != 1 {
			t.Errorf("got %d passes, want 1", n)
		}
	})
}

// sweepCrashes calls try with a crash at ever later accesses to storage, until it ends before that.
func (r *rig) sweepCrashes(try func(crash func())) {
	for n, before := 1, uint64(0); r.findToken() != before; n += 1 + n/slowtest.Pick(1, 2) {
		before = r.findToken()
		try(func() { r.MoveAt(n) })
		r.MoveAt(0)
	}
}

func TestLargeResultsAtOnceFitIntoBatches(t *testing.T) {
	slowtest.Only(t)
	runRigWith(t, false, func(r *rig) {
		r.deploy(`const large = "x".repeat(2 ** 20 - 16), all = pause(10)
			const sizes = await Promise.all(Array.from({ length: 10 }, () =>
				step.do("x", () => all.then(() => large)).then((s) => s.length)))
			return sizes.every((n) => n === large.length)`)
		runs := 0
		r.sweepCrashes(func(crash func()) {
			runs++
			id := fmt.Sprint("run", runs)
			r.use("", "create", `{"id":"`+id+`","retention":{"successRetention":"2 minutes"}}`, id)
			r.Advance(time.Millisecond)
			crash()
			r.Advance(time.Minute)
			r.MoveAt(0)
			r.use(id, "status", "", `"output":true`)
		})
	})
}

// The isolate's limit does not count results that have left it.
func TestResultsWaitForStorageBeforeMoreCallbacksRun(t *testing.T) {
	runRigWith(t, false, func(r *rig) {
		largest := r.watchReports()
		r.start(`const large = "x".repeat(2 ** 19)
			await Promise.all(Array.from({ length: 20 }, () =>
				step.do("x", () => large).then(() => {})))`)
		r.expect(0, "")
		r.expectOutput("null")
		if n := largest.Load(); n > 2<<20 {
			t.Errorf("a report had %d bytes of results", n)
		}
	})
}

func TestRestartOfALongRunSurvivesACrash(t *testing.T) {
	slowtest.Only(t)
	steps := slowtest.Pick(1100, 10_000)
	for _, crashAt := range slowtest.Pick([]int{1090}, []int{0, 500, 1090, 9500}) {
		runRigWith(t, false, func(r *rig) {
			r.start(fmt.Sprintf(`let ran = 0
				await Promise.all(Array.from({ length: %d }, () => step.do("x", () => ++ran)))
				note(ran)`, steps))
			r.expect(0, fmt.Sprint(steps))
			before := r.findToken()
			r.MoveAt(crashAt)
			r.use("a", "restart", "", "") // it may say that it was interrupted
			r.expect(time.Minute, fmt.Sprint(steps))
			r.expectOutput("null")
			if (r.findToken() == before) != (crashAt == 0) {
				t.Error("the crash has not happened as planned")
			}
		})
	}
}

func TestSleepingRunsHoldNoMemory(t *testing.T) {
	slowtest.Only(t)
	const runs = 100
	runRigWith(t, false, func(r *rig) {
		r.deploy(`const ballast = new Array(1e4).fill(1)
			await Promise.all(Array.from({ length: 20 }, (_, i) => step.do("x", () => i)))
			await Promise.race([step.sleep("x", "1 day"), step.waitForEvent("x", { type: "go" })])
			return ballast.length`)
		create := func(from, to int) (goroutines int) {
			for i := from; i < to; i++ {
				r.use("", "create", fmt.Sprintf(`{"id":"run%d"}`, i), "run")
				r.Advance(time.Second)
			}
			r.Advance(20 * time.Second)
			return runtime.NumGoroutine()
		}
		goroutines, after := create(0, 1), create(1, runs)
		if in := r.Runtime.Isolates().Instances; after > goroutines+runs/10 || in != 0 ||
			r.Runtime.Requests() != 0 {
			t.Errorf("%d goroutines became %d; %d instances and %d requests are left", goroutines,
				after, in, r.Runtime.Requests())
		}
		if got := r.Call(class+"/run99", "HoldsSteps", nil); got != "false" {
			t.Errorf("a sleeping run has its steps in memory: %s", got)
		}
		r.use("run0", "sendEvent", `{"type":"go"}`, "null")
		r.Advance(time.Second)
		r.use("run0", "status", "", `"output":10000`)
	})
}

func TestQueueOfEventsIsBounded(t *testing.T) {
	slowtest.Only(t)
	runRigWith(t, false, func(r *rig) {
		r.start(`await step.waitForEvent("x", { type: "first" })
			await Promise.race(["go", "stop"].map((type) => step.waitForEvent(type, { type })))
			await step.waitForEvent("x", { type: "other" })
			await step.sleep("x", "1 day")`)
		r.expect(0, "") // until the run waits, its event would be one too many
		send := func() string {
			return r.Call(class+"/a", "Send",
				stores.Write[workflow.Event]{Arg: workflow.Event{Type: "other", Payload: []byte{1}}})
		}
		for range 10_000 {
			if got := send(); got != "true" {
				r.t.Fatal(got)
			}
		}
		if got := send(); !strings.Contains(got, "instance.too_many_events") {
			r.t.Fatal(got)
		}
		for _, awaited := range []string{"first", "go"} { // these still get in
			r.send(awaited, "1")
			r.expect(0, "")
		}
		if got := send(); got != "true" {
			r.t.Fatalf("after a wait has taken one: %s", got)
		}
	})
}
