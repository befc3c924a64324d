package workflow_test

import (
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor/flow/runs"
	"github.com/ringfence/ringfence/actor/internal/kit"
)

const (
	reserve = `const probe = this.env.Probe.getByName("a")
		await step.do("reserve", () => {}, { rollback: () => note("release") });`
	hang       = `await pause(60e3)`
	overload   = `await probe.Overload()`
	nestedWait = `await step.waitForEvent("answer", { type: "go" })`
)

// chargeOnce returns a step without retries whose first attempt also runs first.
func chargeOnce(first string) string {
	return `step.do("charge", once, async ({ attempt }) => {
		note("charge")
		if (attempt === 1) { ` + first + ` }
		return attempt
	})`
}

// expectStuck checks that nothing runs, even past the default timeout and after runs wake.
func (r *rig) expectStuck() {
	r.t.Helper()
	r.expect(11*time.Minute, "")
	r.repair(runs.Repair{Action: runs.Wake, IfState: "stuck", IfStep: "charge"}, "true")
	r.expect(time.Second, "")
}

func TestStepWithASingleAttemptNeverBeginsAgainByItself(t *testing.T) {
	for name, c := range map[string]struct {
		first string
		fault func(*rig)
	}{
		"crash":               {hang, func(r *rig) { r.Move() }},
		"crash in a wait":     {nestedWait, func(r *rig) { r.Move() }},
		"stop":                {hang, (*rig).restartNode},
		"lost batch":          {hang, func(r *rig) { r.FailCommit() }},
		"error of the system": {overload, func(*rig) {}},
		"broken isolate":      {hang, func(r *rig) { r.use("", "create", `{"id":"leaky"}`, "leaky") }},
		"full disk": {hang, func(r *rig) {
			kit.FillDisk(r.Object, true)
			r.Advance(2 * time.Minute)
			kit.FillDisk(r.Object, false)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			runRigWith(t, false, func(r *rig) {
				r.start(`if (event.instanceId === "leaky") return step.do("x", once, () => {
					for (const all = []; ;) all.push(new Uint8Array(1 << 20))
				});` + reserve + "return " + chargeOnce(c.first))
				r.expect(time.Second, "charge")
				c.fault(r)
				r.expectStuck()
				r.expectStatus(`"waiting"`)

				r.repair(runs.Repair{Action: runs.Retry}, "true")
				r.expect(time.Second, "charge")
				r.expectOutput("2")
			})
		})
	}
}

func TestOperatorDecidesOnABlockedStep(t *testing.T) {
	for place, step := range map[string]string{
		"outer":     chargeOnce(hang),
		"nested":    `step.do("outer", () => ` + chargeOnce(hang) + `)`,
		"in memory": `step.do("outer", once, () => ` + chargeOnce(overload) + `)`,
	} {
		for _, c := range []struct {
			repair        runs.Repair
			notes, status string
		}{
			{runs.Repair{Action: runs.Retry}, "charge", `"output":2`},
			{runs.Repair{Action: runs.Resolve, Step: "charge", Value: "7"}, "", `"output":7`},
			{runs.Repair{Action: runs.Cancel}, "release", `"terminated"`},
		} {
			t.Run(place+"/"+c.repair.Action, func(t *testing.T) {
				runRigWith(t, false, func(r *rig) {
					r.start(reserve + "return " + step)
					r.expect(time.Second, "charge")
					if place != "in memory" {
						r.Move()
					}
					r.expectStuck()

					r.repair(c.repair, "true")
					r.expect(time.Second, c.notes)
					r.expectStatus(c.status)
				})
			})
		}
	}
}

func TestRunWithABlockedStepRollsNothingBack(t *testing.T) {
	runRigWith(t, false, func(r *rig) {
		r.start(reserve + `await Promise.all([` + chargeOnce(overload) + `,
			step.do("beside", () => pause(60e3)),
			step.waitForEvent("paid", { type: "paid", timeout: 30e3 })])`)
		r.expect(time.Second, "charge")
		r.expectStuck()

		r.use("a", "pause", "", "null")
		r.expect(time.Minute, "")
		r.use("a", "resume", "", "null")
		r.expectStuck()
	})
}

func TestRollbackWithASingleAttemptNeverBeginsAgainByItself(t *testing.T) {
	for action, want := range map[string]string{runs.Retry: "refund release",
		runs.Resolve: "release"} {
		runRigWith(t, false, func(r *rig) {
			r.start(reserve + `await step.do("charge", () => {},
					{ rollbackConfig: once, rollback: () => { note("refund"); return pause(30e3) } })
				throw new Error("no")`)
			r.expect(time.Second, "refund")
			r.Move()
			r.expectStuck()

			r.repair(runs.Repair{Action: action}, "true")
			r.expect(time.Minute, want)
			r.expectStatus(`"errored"`)
		})
	}
}

func TestSuspendedSingleAttemptContinuesOnlyIfItHasSentNothing(t *testing.T) {
	for first, continues := range map[string]bool{
		`await pause(5); crypto.randomUUID()`:                                     true,
		`await step.do("x", async () => { await pause(5); await probe.Token() })`: true,
		`await probe.Token()`:                                                     false,
		`await step.do("x", () => {}); await this.env.JOB.get("a")`:               false,
		`setTimeout(() => probe.Token(), 5); await step.do("x", () => pause(20))`: false,
		`queue.resolve()`: false,
	} {
		t.Run(first, func(t *testing.T) {
			runRigWith(t, false, func(r *rig) {
				r.start(reserve + `await probe.Token()
					const queue = Promise.withResolvers()
					queue.promise.then(() => probe.Token())
					step.do("beside", async () => { await pause(5); await probe.Token() })
					await step.do("charge", once, async () => {
						note("charge"); ` + first + "; " + nestedWait + `
					})`)
				r.expect(time.Second, "charge")
				r.restartNode()

				want := "charge"
				if !continues { // the retry has a new timeout
					r.expectStuck()
					r.repair(runs.Repair{Action: runs.Retry}, "true")
					r.expect(time.Minute, "charge")
					want = ""
				}
				r.send("go", "1")
				r.expect(time.Second, want)
				r.expectOutput("null")
			})
		})
	}
}

func TestBrokenIsolateBlocksAWaitingStepOnlyIfItHasSent(t *testing.T) {
	for first, continues := range map[string]bool{"": true, "await probe.Token();": false} {
		runRigWith(t, false, func(r *rig) {
			r.start(`if (event.instanceId === "leaky") return step.do("x", once, () => {
					for (const all = []; ;) all.push(new Uint8Array(1 << 20))
				});` + reserve + "return " + chargeOnce(first+nestedWait))
			r.expect(time.Second, "charge")
			r.use("", "create", `{"id":"leaky"}`, "leaky")

			if continues {
				r.expect(time.Minute, "charge")
				r.expectOutput("2")
			} else {
				r.expectStuck()
			}
		})
	}
}

func TestErrorOfAStuckRunNamesAllThatARepairTouches(t *testing.T) {
	for _, c := range []struct{ code, want string }{
		{chargeOnce(hang), `or runs resolve; the attempt was interrupted`},
		{chargeOnce(nestedWait), `runs resolve, which also skips the nested "answer"`},
		{`step.do("outer", once, () => ` + chargeOnce(hang) + `)`, `steps "outer", "charge" have`},
		{`Promise.all([` + chargeOnce(hang) + `, step.do("mail", once, () => pause(60e3))])`,
			`steps "charge", "mail" have`},
	} {
		runRigWith(t, false, func(r *rig) {
			r.start("await " + c.code)
			r.expect(time.Second, "charge")
			r.Move()
			r.expect(time.Minute, "")

			if log := strings.ReplaceAll(r.Log(), `\"`, `"`); !strings.Contains(log, c.want) {
				r.t.Errorf("the log lacks %q", c.want)
			}
		})
	}
}
