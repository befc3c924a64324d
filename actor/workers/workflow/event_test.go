package workflow_test

import (
	"testing"
	"time"
)

// See workerd#6925 and alchemy#611.
func TestWaitIsNeitherHungNorRunning(t *testing.T) {
	runRig(t, func(r *rig) {
		r.start(`const e = await step.waitForEvent("x", { type: "go" })
			return [e.type, e.payload, e.timestamp - event.timestamp > 3600e3]`)
		r.expect(23*time.Hour, "")
		r.expectStatus(`{"status":"waiting","output":null}`)
		r.send("other", "1")
		r.send("go", `{"n":2}`)
		r.expect(0, "")
		r.expectOutput(`["go",{"n":2},true]`)
	})
}

func TestEarlyEventsQueueByType(t *testing.T) {
	runRig(t, func(r *rig) {
		r.start(`await step.sleep("first", "1 hour")
			const take = async (type) => (await step.waitForEvent("x", { type })).payload
			return [await take("b"), await take("a"), await take("a")]`)
		r.send("a", "1")
		r.send("a", "2")
		r.send("b", "3")
		r.expect(time.Hour, "")
		r.expectOutput("[3,1,2]")
	})
}

// See workers-sdk#11740.
func TestWaitThatTimedOutTakesNoEvent(t *testing.T) {
	const wait = `step.waitForEvent("x", { type: "go", timeout: "1 hour" })`
	for _, first := range []string{wait,
		`step.do("outer", { ...once, timeout: "1 minute" }, () => ` + wait + `)`,
		`step.do("outer", once, () => { ` + wait + `.catch(() => {}); throw new Error("no") })`} {
		runRig(t, func(r *rig) {
			r.start(`await ` + first + `.catch(() => {})
				return (await step.waitForEvent("x", { type: "go" })).payload`)
			r.expect(61*time.Minute, "")
			r.send("go", "7")
			r.expect(0, "")
			r.expectOutput("7")
		})
	}
}

func TestWaitEndsAfterADay(t *testing.T) {
	runRig(t, func(r *rig) {
		r.start(`await step.waitForEvent("x", { type: "go" })`)
		r.expect(24*time.Hour, "")
		r.expectStatus(`{"name":"WorkflowTimeoutError","message":"Execution timed out after 86400000ms"}`)
		r.send("go", "1") // is ignored
	})
}
