package workflow_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringfence/ringfence/ring/util/slowtest"
)

func TestStepsRunOnceAcrossSleeps(t *testing.T) {
	runRig(t, func(r *rig) {
		r.start(`let sum = event.payload.n
			try {
				for (let i = 0; i < 2; i++) {
					sum += await step.do("add", (ctx) => { note(ctx.step.count); return 10 })
					await step.sleep("rest", "1 hour")
				}
			} catch { note("catch") } finally { if (sum < 41) note("finally") }
			return [sum, event.instanceId, event.workflowName, event.timestamp.getUTCFullYear()]`)
		r.expect(59*time.Minute, "1")
		r.expectStatus(`"waiting"`)
		r.expect(time.Minute, "2")
		r.expect(time.Hour, "")
		r.expectOutput(`[41,"a","my-job",2000]`)
	})
}

func TestRetriesFollowTheirConfig(t *testing.T) {
	runRig(t, func(r *rig) {
		r.start(`const fail = (ctx) => { note(ctx.attempt); throw new RangeError("down") }
			await step.do("usual", fail).catch((e) => e)
			const retries = { limit: 2, delay: "1 minute", backoff: "linear" }
			return step.do("linear", { retries }, fail).catch((e) => [e instanceof RangeError, e.message])`)
		r.expect(9*time.Second, "1")
		r.expect(time.Second, "2")
		r.expect((20+40+80+159)*time.Second, "3 4 5")
		r.expect(time.Second, "6 1")
		r.expect(time.Minute, "2")
		r.expect(119*time.Second, "")
		r.expect(time.Second, "3")
		r.expectOutput(`[true,"down"]`)
	})
}

func TestConfigIsStoredAtFirstSight(t *testing.T) {
	runRig(t, func(r *rig) {
		const body = `await step.do("x", { retries: { limit: %d, delay: 60000, backoff: "constant" } },
			(ctx) => { note(ctx.config.retries.limit); throw new Error("no") })`
		r.start(fmt.Sprintf(body, 1))
		r.expect(0, "1")
		r.deploy(fmt.Sprintf(body, 9))
		r.expect(time.Hour, "1")
		r.expectStatus(`"errored","output":null,"error":{"name":"Error","message":"no"}`)
	})
}

func TestDelayFunctionSeesTheError(t *testing.T) {
	runRig(t, func(r *rig) {
		r.start(`const delay = ({ ctx, error }) => ctx.attempt > 1 ? "soon" : error.after
			await step.do("x", { retries: { limit: 5, delay, backoff: "constant" } }, (ctx) => {
				note(JSON.stringify(ctx.config.retries).includes("delay"))
				throw Object.assign(new Error("busy"), { after: "2 minutes" })
			})`)
		r.expect(119*time.Second, "false")
		r.expect(time.Second, "false")
		r.expectStatus(`"name":"NonRetryableDelayError"`)
	})
}

func TestLateResultOfAnAttemptIsIgnored(t *testing.T) {
	runRig(t, func(r *rig) {
		r.start(`const config = { timeout: 1000, retries: { limit: 1, delay: 0 } }
			return step.do("x", config, async ({ attempt }) => {
				await pause(attempt === 1 ? 1500 : 900)
				note(attempt)
				return attempt
			})`)
		r.expect(2*time.Second, "1 2")
		r.expectOutput("2")
	})
}

func TestAttemptOutlastsTheLimitOfAnEvent(t *testing.T) {
	runRig(t, func(r *rig) {
		r.start(`return step.do("x", { ...once, timeout: "2 hours" }, () => pause(3600e3).then(() => 1))`)
		r.expect(59*time.Minute, "")
		r.expectStatus(`"running"`)
		r.expect(time.Minute, "")
		r.expectOutput("1")
	})
}

func TestCallbackThatHangsTimesOut(t *testing.T) {
	runRig(t, func(r *rig) {
		r.start(`await step.do("x", once, () => new Promise(() => {}))`)
		r.expect(10*time.Minute, "")
		r.expectStatus(`{"name":"WorkflowTimeoutError","message":"Execution timed out after 600000ms"}`)
	})
}

// See workers-sdk#10113 and #12636.
func TestNonRetryableErrorKeepsItsMessage(t *testing.T) {
	runRig(t, func(r *rig) {
		r.start(`const fail = (...args) => step.do("x", () => {
				note("try")
				throw new NonRetryableError(...args)
			})
			await fail().catch(() => {})
			await fail("", "Custom").catch(() => {})
			await fail("card declined")`)
		r.expect(time.Hour, "try try try")
		r.expectStatus(`"error":{"name":"NonRetryableError","message":"card declined"}`)
	})
}

func TestResultsAreDecodedTheFirstTimeToo(t *testing.T) {
	runRig(t, func(r *rig) {
		r.start(`class Own { n = 1; get() {} }
			const own = new Own()
			const got = await step.do("x", () => ({ own, set: new Set([2n]), at: new Date(5) }))
			return [got.own === own, typeof got.own.get, got.set.has(2n), got.at.getTime(),
				typeof await step.do("y", () => {}), await step.do("z", () => null)]`)
		r.expect(0, "")
		r.expectOutput(`[false,"undefined",true,5,"undefined",null]`)
	})
}

func TestUnstorableResultFailsTheRunAtOnce(t *testing.T) {
	for value, want := range map[string]string{
		"() => 1":                 "not serialisable",
		"new ReadableStream()":    "write it to R2",
		"'x'.repeat(2 ** 20 + 1)": "Maximum allowed size is 1MiB",
	} {
		runRig(t, func(r *rig) {
			r.start(`await step.do("x", () => { note("try"); return ` + value + ` })
				.catch(() => note("catch"))`)
			r.expect(time.Hour, "try")
			r.expectStatus(`"errored"`)
			r.expectStatus(want)
		})
	}
}

func TestBadArgumentsOfStepsAreNamed(t *testing.T) {
	for call, want := range map[string]string{
		`do("x", { retry: 1 }, () => {})`:                                "the option retry is unknown",
		`do("x", { timeout: 0 }, () => {})`:                              "timeout must be more than 0",
		`do("x")`:                                                        "requires a callback function",
		`do("a\nb", () => {})`:                                           "invalid characters",
		`do("x", () => {}, { rollback: 1 })`:                             "must be a function",
		`sleep("x", "5 mins")`:                                           `such as \"30 seconds\"`,
		`sleepUntil("x", "tomorrow")`:                                    "a valid Date",
		`sleepUntil("x", Date.now() - 1000)`:                             "time-traveler",
		`waitForEvent("x", {})`:                                          "needs a type",
		`waitForEvent("x", { type: "t", when: 1 })`:                      "unknown option when",
		`do("x", once, () => step.do("y", () => {}, { rollback() {} }))`: "to the outer step",
	} {
		t.Run(call, func(t *testing.T) {
			runRigWith(t, false, func(r *rig) {
				r.start("await step." + call)
				r.expect(0, "")
				r.expectStatus(want)
			})
		})
	}
}

func TestLimitOfStepsLeavesSleepsOut(t *testing.T) {
	slowtest.Only(t)
	runRig(t, func(r *rig) {
		r.props = `{"steps":3}`
		r.start(`for (let i = 0; ; i++) {
			await step.sleep("rest", 1)
			await step.do("x", () => note(i)).catch(() => {})
		}`)
		r.expect(time.Second, "0 1 2")
		r.expectStatus("The limit of 3 steps has been reached")
	})
}

func TestNullIsNotUndefined(t *testing.T) {
	runRig(t, func(r *rig) {
		r.start(`const results = [await step.do("null", () => null), await step.do("none", () => {})]
			return [...results, (await step.waitForEvent("wait", { type: "go" })).payload].map(String)`)
		r.send("go", "null")
		r.expect(0, "")
		r.expectOutput(`["null","undefined","null"]`)
	})
}
