package workflow_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor/flow/runs"
	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

const order = `await step.do("charge", () => note("charge"), { rollback: () => note("refund") })
	await step.waitForEvent("packed", { type: "packed", timeout: "5 minutes" })
	await step.do("ship", () => note("ship"))`

func TestExceptionInAReplayLeavesTheRunStuck(t *testing.T) {
	slowtest.Only(t)
	const throws = "event.payload.address.country\n"
	for name, code := range map[string]string{
		"at the top":    throws + order,
		"between steps": strings.Replace(order, "await step.wait", throws+"await step.wait", 1),
		"before a step in catch": `try {` + strings.Replace(order, "await step.wait",
			throws+"await step.wait", 1) + `
			} catch (error) { await step.do("tell", () => {}); throw error }`,
		"in a new step": `await step.do("check", once, () => {` + throws + "})\n" + order,
	} {
		t.Run(name, func(t *testing.T) {
			runRig(t, func(r *rig) {
				r.start(order)
				r.expect(time.Minute, "charge")

				r.deploy(code)
				r.send("packed", "1")
				r.expect(10*time.Minute, "")
				r.expectStatus(`{"status":"waiting"`)

				r.deploy(order)
				r.repair(runs.Repair{Action: runs.Wake, IfState: "stuck"}, "true")
				r.expect(0, "ship")
				r.expectOutput("null")
			})
		})
	}
}

func TestStuckReplayLooksAgainSoonAndThenRarely(t *testing.T) {
	runRigWith(t, false, func(r *rig) {
		const begin = `step.waitForEvent("cancel", { type: "cancel" }); await pause(5)` + "\n"
		r.start(begin + order)
		r.expect(time.Minute, "charge")

		r.deploy(begin + `throw new Error("down")`)
		before := r.passes.Load()
		r.send("packed", "1")
		r.expect(20*time.Second, "")
		if looks := r.passes.Load() - before; looks != 5 {
			t.Errorf("got %d passes in 20 s, want 5", looks)
		}

		r.deploy(begin + order)
		r.expect(15*time.Second, "ship")
	})
}

func TestCancelRollsBackARunWhoseReplayThrows(t *testing.T) {
	runRig(t, func(r *rig) {
		r.start(order)
		r.expect(time.Minute, "charge")

		r.deploy(strings.Replace(order, "await step.wait", "null.x; await step.wait", 1))
		r.send("packed", "1")
		r.expect(time.Minute, "")
		r.repair(runs.Repair{Action: runs.Cancel, IfState: "stuck"}, "true")
		r.expect(0, "refund")
		r.expectStatus(`"terminated"`)
	})
}

func TestExceptionAfterTheStoredStepsFailsTheRun(t *testing.T) {
	runRig(t, func(r *rig) {
		r.start(`await step.do("removed", () => {})` + "\n" + order)
		r.expect(time.Minute, "charge")

		r.deploy(order + `; throw new Error("lost")`)
		r.send("packed", "1")
		r.expect(0, "ship refund")
		r.expectStatus(`"errored"`)
	})
}

func TestFailureWaitsForASlowBranchToReachItsStep(t *testing.T) {
	runRig(t, func(r *rig) {
		r.start(`await Promise.all([
			step.waitForEvent("x", { type: "x", timeout: "1 hour" }),
			pause(2000).then(() => step.sleep("later", "1 day"))])`)
		r.expect(time.Hour+time.Minute, "")
		r.expectStatus("timed out")
	})
}

func TestFailedReplayLetsItsAttemptFinish(t *testing.T) {
	runRigWith(t, false, func(r *rig) {
		r.start(order)
		r.expect(time.Minute, "charge")

		r.deploy(`step.do("new", () => { note("new"); return pause(60e3) })
			await pause(5)
			throw new Error("down")`)
		r.send("packed", "1")
		r.expect(time.Hour, "new")
	})
}

func TestErrorsOfTheSystemUseUpNoRetryAtFirst(t *testing.T) {
	runRigWith(t, false, func(r *rig) {
		r.start(`note(await step.do("passes", lateRetry, async ({ attempt }) => {
				if (attempt < 4) await this.env.Probe.getByName("a").Overload()
				return attempt
			}))
			await step.do("lasts", lateRetry, async ({ attempt }) => {
				note(attempt)
				await this.env.Probe.getByName("a").Overload()
			})`)
		r.Advance(time.Hour)
		if notes := r.takeNotes(); notes[0] != "4" || notes[len(notes)-1] != "11" {
			t.Errorf("got the notes %q, want 4, and then the attempts up to 11", notes)
		}
	})
}

func TestFailedReadOfAnObjectUsesUpNoRetry(t *testing.T) {
	runRigWith(t, false, func(r *rig) {
		r.start(`note(await step.do("read", { retries: { limit: 1, delay: 0 } }, async (c) => {
			if (c.attempt < 4) await this.env.Probe.getByName("a").FailRead()
			return c.attempt
		}))`)
		r.expect(10*time.Second, "4")
	})
}

func TestErrorOfTheSystemRepeatsNoNestedStep(t *testing.T) {
	runRigWith(t, false, func(r *rig) {
		r.start(`await step.do("outer", lateRetry, async ({ attempt }) => {
			const packed = step.waitForEvent("packed", { type: "packed" })
			await step.do("charge", () => note("charge"))
			if (attempt < 3) await this.env.Probe.getByName("a").Overload()
			note((await packed).payload)
		})`)
		r.expect(time.Minute, "charge")
		r.send("packed", "7")
		r.expect(0, "7")
		r.expectOutput("null")
	})
}

func TestCodeCannotImitateAnErrorOfTheSystem(t *testing.T) {
	runRigWith(t, false, func(r *rig) {
		r.start(`await step.do("x", once, () => {
			note("x")
			throw Object.assign(new Error("overloaded"), { retryable: true, overloaded: true })
		})`)
		r.expect(time.Hour, "x")
		r.expectStatus(`"errored"`)
	})
}

func TestErrorOfTheSystemOutsideOfStepsFailsNoRun(t *testing.T) {
	runRig(t, func(r *rig) {
		r.start(`await step.do("charge", () => note("charge"), { rollback: () => note("refund") })
			if (Date.now() - event.timestamp < 5000) await this.env.Probe.getByName("a").Overload()
			await step.do("ship", () => note("ship"))`)
		r.expect(10*time.Second, "charge ship")
	})
}

func TestErrorOfTheSystemLeadsNoReplayIntoACatch(t *testing.T) {
	for name, handler := range map[string]string{
		"with a step":  `await step.do("refund", () => note("caught")); throw error`,
		"that returns": `return "failed"`,
	} {
		t.Run(name, func(t *testing.T) {
			runRig(t, func(r *rig) {
				r.start(`try {
					const age = Date.now() - event.timestamp
					if (age > 50e3 && age < 70e3) await this.env.Probe.getByName("a").Overload()
					` + order + `
				} catch (error) { ` + handler + ` }`)
				r.expect(time.Minute, "charge")

				r.send("packed", "1")
				r.expect(5*time.Second, "")
				r.expect(time.Minute, "ship")
				r.expectOutput("null")
			})
		})
	}
}

func TestReplayMayHandleAnErrorOfTheSystemAndGoOn(t *testing.T) {
	runRig(t, func(r *rig) {
		r.start(`await this.env.Probe.getByName("a").Overload().catch(() => {})` + "\n" + order)
		r.expect(time.Minute, "charge")
		r.send("packed", "1")
		r.expect(time.Second, "ship")
		r.expectOutput("null")
	})
}

func TestVisitorWhoExhaustsAnIsolateInterruptsNoAttempt(t *testing.T) {
	runRigWith(t, false, func(r *rig) {
		r.start(`await step.do("charge", once, () => { note("charge"); return pause(60e3) })`)
		r.expect(time.Second, "charge")

		_, err := r.Runtime.Fetch(t.Context(), r.Source.Program.Load(), &js.Request{Method: "POST",
			URL: "http://test/", Header: http.Header{}, Body: []byte(`{"method":"exhaust"}`)})
		if r.Runtime.Broken() != 1 {
			t.Fatalf("the visitor has broken no isolate: %v", err)
		}
		r.expect(time.Minute, "")
		r.expectOutput("null")
	})
}

func TestRunThatBreaksItsIsolateInterruptsOthersOnceAndFailsNone(t *testing.T) {
	slowtest.Only(t)
	runRigWith(t, false, func(r *rig) {
		r.start(`const isLeaky = event.instanceId === "leaky"
		await step.do("x", isLeaky ? {} : lateRetry, async ({ attempt }) => {
			for (const all = []; isLeaky;) all.push(new Uint8Array(1 << 20))
			note(attempt)
			await pause(300e3)
		})`)
		r.expect(time.Second, "1")

		r.use("", "create", `{"id":"leaky"}`, "leaky")
		r.expect(10*time.Minute, "2")
		r.expectOutput("null")
		r.use("leaky", "status", "", "exceeded its memory limit")
		if !strings.Contains(r.Log(), "other code has broken its isolate") {
			t.Error("the log does not name the cause of the interruption")
		}
	})
}
