package workflow_test

import (
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor/flow/runs"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

func TestRaceKeepsItsWinner(t *testing.T) {
	runRig(t, func(r *rig) {
		r.start(`const slow = step.do("slow", () => pause(900).then(() => "slow"))
			const first = await Promise.race([slow, step.do("fast", () => "fast")])
			await slow
			await step.sleep("replay", "1 hour")
			return first`)
		r.expect(time.Hour+time.Second, "")
		r.expectOutput(`"fast"`)
	})
}

func TestBranchesWithEqualNamesKeepTheirResults(t *testing.T) {
	runRig(t, func(r *rig) {
		r.start(`const all = await Promise.all([300, 100, 200].map(async (n) => {
				await step.do("wait", () => pause(n))
				return step.do("name", () => { note(n); return n })
			}))
			await step.sleep("replay", "1 hour")
			return all`)
		r.expect(time.Hour+time.Second, "100 200 300")
		r.expectOutput("[300,100,200]")
	})
}

func TestReplaySkipsNestedSteps(t *testing.T) {
	runRig(t, func(r *rig) {
		r.start(`const say = (text) => step.do("say", () => { note(text); return text })
			const outer = await step.do("outer", async () => { await pause(1); return say("in") })
			await step.sleep("replay", "1 hour")
			return [outer, await say("out")]`)
		r.expect(time.Hour+time.Second, "in out")
		r.expectOutput(`["in","out"]`)
	})
}

func TestRetryRunsItsNestedStepsAgain(t *testing.T) {
	runRig(t, func(r *rig) {
		r.start(`return step.do("outer", ({ attempt }) => step.do("inner", once, () => {
			note(attempt)
			if (attempt < 2) throw new Error("no")
			return attempt
		}))`)
		r.expect(time.Minute, "1 2")
		r.expectOutput("2")
	})
}

func TestComputedSleepDoesNotBeginAnew(t *testing.T) {
	runRig(t, func(r *rig) {
		r.start(`await step.sleep("x", 3600e3 + Date.now() % 977)
			await step.sleepUntil("y", +event.timestamp + 7200e3)
			await step.sleep("z", "1 hour")
			return 1`)
		r.expect(3*time.Hour+time.Second, "")
		r.expectOutput("1")
	})
}

func TestWorkOutsideOfStepsDelaysTheSuspension(t *testing.T) {
	runRig(t, func(r *rig) {
		r.start(`await Promise.all([step.sleep("long", "1 day"),
			pause(20e3).then(() => step.do("x", () => note("x")))])`)
		r.expect(21*time.Second, "x")
	})
}

func TestStepThatNobodyAwaitsStillRuns(t *testing.T) {
	runRig(t, func(r *rig) {
		r.start(`step.do("x", () => pause(1000).then(() => note("x")))
			this.ctx.waitUntil(pause(2000).then(() => note("y")))
			return 1`)
		r.expect(3*time.Second, "x y")
		r.expectOutput("1")
	})
}

// See openstory#1331.
func TestDeploymentLetsAnAttemptFinish(t *testing.T) {
	runRig(t, func(r *rig) {
		const body = `try {
				await step.do("a", once, () => pause(60e3).then(() => note("a V")))
				await step.do("b", () => note("b V"))
			} catch { note("catch") }`
		r.start(strings.ReplaceAll(body, "V", "old"))
		r.expect(time.Second, "")
		r.deploy(strings.ReplaceAll(body, "V", "new"))
		r.expect(time.Minute, "a old b new")
	})
}

func TestRenamedStepOnlyWarns(t *testing.T) {
	runRig(t, func(r *rig) {
		const rest = `, () => note("pay")); await step.sleep("x", "1 hour")`
		r.start(`await step.do("charge"` + rest)
		r.expect(0, "pay")
		r.deploy(`await step.do("pay"` + rest)
		r.expect(time.Hour, "pay")
		r.expectOutput("null")
		if log := r.Log(); strings.Count(log, `no longer reaches stored steps`) != 1 {
			r.t.Errorf("want one warning in the log:\n%s", log)
		}
	})
}

func TestMissingCodeLeavesTheRunStuck(t *testing.T) {
	runRig(t, func(r *rig) {
		const body = `await step.sleep("x", "1 minute"); await step.do("y", () => note("y"))`
		r.start(body)
		r.expect(0, "")
		p := r.makeProgram(body)
		p.External[0].Export = "Gone"
		r.Source.Program.Store(p)
		r.expect(time.Hour, "")
		r.repair(runs.Repair{Action: runs.Wake, IfState: "stuck"}, "true")
		p = r.makeProgram(body)
		p.External[0].Export = ""
		r.Source.Program.Store(p)
		r.expect(time.Hour, "")
		r.use("", "create", "", "workflow.not_found")
		r.deploy(body)
		r.expect(5*time.Minute, "y")
		r.expectOutput("null")
	})
}

func TestCodeThatHangsOutsideOfStepsIsStuck(t *testing.T) {
	for _, hang := range []string{"new Promise(() => {})", "pause(1e9)"} {
		runRig(t, func(r *rig) {
			r.start("await " + hang)
			r.expect(16*time.Minute, "")
			r.repair(runs.Repair{Action: runs.Cancel, IfState: "stuck"}, "true")
			r.expectStatus(`"terminated"`)
		})
	}
}

func TestAttemptThatBreaksItsIsolateIsRetried(t *testing.T) {
	slowtest.Only(t)
	runRigWith(t, false, func(r *rig) {
		r.start(`await pause(1) // until create has answered, in the same isolate
		return step.do("x", ({ attempt }) => {
			for (const all = []; attempt === 1;) all.push(new Array(1e5).fill(1))
			return attempt
		})`)
		r.expect(11*time.Second, "")
		r.expectOutput("2")
	})
}
