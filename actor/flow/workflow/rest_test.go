package workflow_test

import (
	"testing"
	"time"

	"github.com/ringfence/ringfence/node/slowtest"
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

// suspendDecision lets a deployment suspend the attempt of decision.
func (r *rig) suspendDecision() {
	r.t.Helper()
	r.start(decision)
	r.expect(time.Hour, "asked mail")
	r.expectStatus(`"running"`)

	r.deploy(decision)
	r.expect(time.Hour, "")
	r.expectStatus(`"waiting"`)
	if n := r.Runtime.Requests(); n != 0 {
		r.t.Fatalf("%d passes are still in memory", n)
	}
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

func TestPauseDoesNotWaitForANestedWait(t *testing.T) {
	runRigWith(t, false, func(r *rig) {
		r.start(decision)
		r.expect(time.Hour, "asked mail")
		r.use("a", "pause", "", "null")
		r.expect(48*time.Hour, "")
		r.expectStatus(`"paused"`)

		r.use("a", "resume", "", "null")
		r.expect(time.Hour, "asked")
		r.send("approved", "1")
		r.expect(time.Minute, "")
		r.expectOutput(`"approved"`)
	})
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
				r.deploy(body)
				r.expect(3*time.Minute, "")
				r.expectStatus(`"waiting"`)
				r.expect(time.Minute+time.Second, "")
				r.expectStatus("timed out after 300000ms")
			})
		})
	}
}
