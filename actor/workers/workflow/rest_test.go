package workflow_test

import (
	"testing"
	"time"

	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// decision waits in a step that has no retries.
const decision = `await step.do("reserve", () => {}, { rollback: () => note("release") })
	return step.do("decision", { ...once, timeout: "1 day" }, async () => {
		note("asked")
		await step.do("mail", () => note("mail"))
		const { type } = await Promise.race([
			step.waitForEvent("yes", { type: "approved", timeout: "7 days" }),
			step.waitForEvent("no", { type: "rejected", timeout: "7 days" })])
		await pause(1000)
		return type
	}, { rollback: () => note("withdraw") })`

// suspendDecision lets a stop suspend the attempt of decision.
func (r *rig) suspendDecision() {
	r.t.Helper()
	r.start(decision)
	r.expect(time.Hour, "asked mail")
	r.expectStatus(`"running"`)

	r.restartNode()
	r.expect(time.Hour, "")
	// Count first: the request for the status may still count just after it has answered.
	if n := r.Runtime.Requests(); n != 0 {
		r.t.Fatalf("%d passes are still in memory", n)
	}
	r.expectStatus(`"waiting"`)
}

func TestAttemptThatOnlyWaitsIsSuspendedWithoutARetry(t *testing.T) {
	runRigWith(t, false, func(r *rig) {
		r.suspendDecision()
		r.send("rejected", "1")
		r.expect(time.Minute, "asked")
		r.expectOutput(`"rejected"`)
	})
}

func TestSuspendedAttemptKeepsItsTimeout(t *testing.T) {
	runRigWith(t, false, func(r *rig) {
		r.suspendDecision()
		r.expect(22*time.Hour-time.Minute, "")
		r.expect(2*time.Minute, "asked withdraw release")
		r.expectStatus("timed out after 86400000ms")
	})
}

func TestOutageTimesNoSuspendedAttemptOut(t *testing.T) {
	slowtest.Only(t)
	runRigWith(t, false, func(r *rig) {
		r.suspendDecision()
		r.delayPasses(func() {
			r.send("approved", "1")
			r.Advance(23 * time.Hour)
		})
		r.expect(time.Hour, "asked")
		r.expectOutput(`"approved"`)
	})
}

func TestPauseLetsAnAttemptFinishItsNestedWait(t *testing.T) {
	runRigWith(t, false, func(r *rig) {
		r.start(decision)
		r.expect(time.Minute, "asked mail")
		r.use("a", "pause", "", "null")
		r.expect(time.Minute, "")
		r.expectStatus(`"waitingForPause"`)

		r.send("approved", "1")
		r.expect(time.Minute, "")
		r.expectStatus(`"paused"`)

		r.use("a", "resume", "", "null")
		r.expect(time.Minute, "")
		r.expectOutput(`"approved"`)
	})
}

// request has an effect and a wait in one step.
const request = `step.do("ask", async () => {
		note("asked")
		await this.env.Probe.getByName("a").Token()
		await step.waitForEvent("answer", { type: "go" })
	})`

func TestDeploymentLetsAnAttemptFinishItsNestedWait(t *testing.T) {
	runRigWith(t, false, func(r *rig) {
		const body = `await Promise.all([` + request + `,
				step.sleep("x", 150e3).then(() => step.do("remind", () => note("remind " + v)))])
			await step.do("next", () => note("next " + v))`
		r.start("const v = 1;" + body)
		r.expect(time.Minute, "asked")

		r.deploy("const v = 2;" + body)
		r.expect(2*time.Minute, "remind 1")
		r.send("go", "1")
		r.expect(time.Minute, "next 2")
	})
}

func TestRollbackSuspendsOnlyOutdatedAttempts(t *testing.T) {
	runRigWith(t, false, func(r *rig) {
		const body = `await ` + request + `; await step.do("next", () => note("next"))`
		setSecret := func(value string) {
			p := *r.Source.Program.Load()
			p.Secrets = map[string]string{"KEY": value}
			r.Source.Program.Store(&p)
		}
		r.start(body)
		r.expect(time.Minute, "asked")

		r.rollbacks.Add(1) // to the code that it has
		r.expect(time.Minute, "")
		setSecret("new")
		r.expect(time.Minute, "")
		r.expectStatus(`"running"`)

		r.rollbacks.Add(1)
		r.expect(time.Minute, "")
		r.expectStatus(`"waiting"`)
		r.send("go", "1")
		r.expect(time.Minute, "asked next")
	})
}

func TestOutdatedPassNeedsAPlaceAfterItsRest(t *testing.T) {
	runRigWith(t, false, func(r *rig) {
		const body = `await step.do("x", once, async () => {
			await step.sleep("y", "1 minute")
			note("+"); await pause(10e3); note("-")
			throw new Error("its own")
		})`
		r.props = `{"concurrency":1}`
		r.deploy(body)
		r.createMany(2)
		r.deploy(body)
		r.expect(2*time.Minute, "+ - + -")
		r.expectAll(2, `"errored"`)
	})
}

func TestErrorOfTheSystemRepeatsNoAttemptThatWaitsBesideIt(t *testing.T) {
	const overload = `if (Date.now() - event.timestamp < 1500) {
		await pause(1000); await this.env.Probe.getByName("a").Overload() }`
	for name, branch := range map[string]string{
		"outside of steps": `(async () => { ` + overload + ` })()`,
		"after a nested step": `step.do("x", async () => {
			await step.sleep("y", 1); ` + overload + ` })`,
	} {
		t.Run(name, func(t *testing.T) {
			runRigWith(t, false, func(r *rig) {
				r.start(`await Promise.all([` + request + `, ` + branch + `])`)
				r.expect(time.Minute, "asked")
				r.send("go", "1")
				r.expect(time.Minute, "")
				r.expectOutput("null")
			})
		})
	}
}

func TestSuspendedAttemptIsRolledBack(t *testing.T) {
	runRigWith(t, false, func(r *rig) {
		r.suspendDecision()
		r.use("a", "terminate", `{"rollback":true}`, "null")
		r.expect(0, "withdraw release")
	})
}

func TestSuspendedAttemptKeepsItsTimeoutAroundAnyWait(t *testing.T) {
	for name, inner := range map[string]string{
		"back-off":   `step.do("inner", { retries: { limit: 1, delay: "1 day" } }, () => null.x)`,
		"two levels": `step.do("inner", { timeout: "2 days" }, () => step.sleep("x", "1 day"))`,
	} {
		t.Run(name, func(t *testing.T) {
			runRigWith(t, false, func(r *rig) {
				body := `await step.do("outer", { ...once, timeout: "5 minutes" }, () => ` + inner + `)`
				r.start(body)
				r.expect(time.Minute, "")
				r.restartNode()
				r.expect(3*time.Minute, "")
				r.expectStatus(`"waiting"`)
				r.expect(time.Minute+time.Second, "")
				r.expectStatus("timed out after 300000ms")
			})
		})
	}
}

func TestRemovedWorkflowStopsAtANestedWaitUnlessThatWouldRepeatARequest(t *testing.T) {
	for first, want := range map[string]string{"": "", "await probe.Token();": "poll"} {
		runRigWith(t, false, func(r *rig) {
			r.start(reserve + `await step.do("outer", async () => {` + first + `
				await step.sleep("nap", "5 minutes")
				await step.do("poll", () => note("poll"))
			})`)
			r.expect(time.Second, "")

			without := r.makeProgram("")
			without.External = nil
			r.Source.Program.Store(without)
			r.expect(6*time.Minute, want)
		})
	}
}
