package workflow_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor/flow/runs"
	"github.com/ringfence/ringfence/actor/workers/stores"
	"github.com/ringfence/ringfence/actor/workers/workflow"
)

func TestCreateChecksItsArguments(t *testing.T) {
	runRigWith(t, false, func(r *rig) {
		r.start("return event.payload")
		for _, c := range [][3]string{
			{"create", `{"id":"a"}`, `(instance.already_exists) Workflow instance with id "a"`},
			{"create", `{"id":"a/b"}`, "(instance.invalid_id)"},
			{"create", `{"id":"` + strings.Repeat("x", 101) + `"}`, "(instance.invalid_id)"},
			{"create", `{"param":1}`, "The option param of a workflow's create is not supported"},
			{"create", `{"params":"` + strings.Repeat("x", 1<<20) + `"}`, "exceed 1 MiB"},
			{"createBatch", `[{"id":"a"},{"id":"b"},{"id":"b"}]`, `[{"id":"b"}]`},
			{"createBatch", `[` + strings.Repeat("{},", 100) + `{}]`, "want 1 to 100"},
			{"createBatch", `{"count":2}`, "createBatch without an array is not supported"},
			{"deleteBatch", `["a"]`, "deleteBatch is not supported"},
			{"get", `"c"`, "error: instance.not_found"},
		} {
			r.use("", c[0], c[1], c[2])
		}
		r.use("a", "subscribe", "", "subscribe is not supported")
		r.use("a", "delete", "", "delete is not supported")
		r.expect(0, "")
		r.use("b", "status", "", `"output":{}`)
	})
}

func TestRetriedWritesActOnce(t *testing.T) {
	runRigWith(t, false, func(r *rig) {
		r.deploy(`for (;;) {
			const { payload } = await step.waitForEvent("x", { type: "go" })
			await step.do("y", () => note(payload))
		}`)
		for _, isRetry := range []bool{false, true} {
			for i, c := range []struct {
				method string
				arg    any
			}{{"Create", workflow.Creation{Params: []byte{1}}},
				{"Send", workflow.Event{Type: "go", Payload: []byte{7}}}} {
				w := stores.Write[any]{Key: stores.Key{Time: 1, Random: int64(i)}, Retry: isRetry,
					Arg: c.arg}
				if got := r.Call(class+"/a", c.method, w); got != "true" {
					r.t.Fatalf("%s: %s", c.method, got)
				}
			}
		}
		r.expect(0, "7")
	})
}

func TestRunExpiresAfterItsRetention(t *testing.T) {
	runRigWith(t, false, func(r *rig) {
		r.props = `{"error_retention":3600000}`
		r.start(`if (event.payload.fails) throw new Error("no")`)
		r.use("", "create", `{"id":"b","params":{"fails":true}}`, `"b"`)
		r.use("", "create", `{"id":"c","retention":{"successRetention":"1 day"}}`, `"c"`)
		for _, c := range []struct {
			id    string
			after time.Duration
		}{{"b", time.Hour}, {"c", 23 * time.Hour}, {"a", 29 * 24 * time.Hour}} {
			r.expect(c.after-time.Minute, "")
			r.use(c.id, "status", "", `"status"`)
			r.expect(time.Minute, "")
			r.use(c.id, "status", "", "instance.not_found")
		}
	})
}

func TestPauseWaitsForTheAttemptAndStopsTheClock(t *testing.T) {
	runRig(t, func(r *rig) {
		r.start(`await step.do("a", () => pause(1000).then(() => note("a")))
			await step.sleep("rest", "1 hour")
			await step.do("b", () => note("b"))`)
		r.expect(0, "")
		r.use("a", "pause", "", "null")
		r.expectStatus(`"waitingForPause"`)
		r.expect(time.Hour, "a")
		r.expectStatus(`"paused"`)
		r.use("a", "resume", "", "null")
		r.expect(30*time.Minute, "")
		r.use("a", "pause", "", "null")
		r.expect(5*time.Hour, "")
		r.use("a", "resume", "", "null")
		r.expect(29*time.Minute, "")
		r.expect(time.Minute, "b")
	})
}

func TestRestartIgnoresTheEarlierGeneration(t *testing.T) {
	runRig(t, func(r *rig) {
		r.start(`const began = await step.do("a", () => { note("a"); return Date.now() })
			return await step.do("b", () => pause(10e3).then(() => { note("b"); return Date.now() })) - began`)
		r.expect(5*time.Second, "a")
		r.use("a", "restart", "", "null")
		r.expect(10*time.Second, "a b")
		r.expectOutput("10000")
		r.use("a", "restart", `{"from":{"name":"c"}}`, `Step "c" not found in execution history`)
		r.use("a", "restart", `{"from":{"name":"b"}}`, "null")
		r.expect(10*time.Second, "b")
		r.expectOutput("20100")
	})
}

func TestTerminateDropsTheRun(t *testing.T) {
	runRig(t, func(r *rig) {
		r.start(`try {
			await step.do("a", () => pause(1000).then(() => note("a")), { rollback: () => note("undo") })
		} finally { note("finally") }`)
		r.expect(0, "")
		r.use("a", "terminate", "", "null")
		r.expect(time.Hour, "")
		r.expectStatus(`"terminated"`)
		r.use("a", "terminate", "", "(instance.cannot_terminate)")
	})
}

// saga has three steps with rollbacks. It takes the body of the second rollback, and its own end.
func saga(rollback, end string) string {
	return fmt.Sprintf(`const undo = ({ ctx, output, error }) =>
			note([ctx.step.name, output, error.name].join(":"))
		await step.do("a", () => 1, { rollback: undo })
		await step.do("b", () => 2, { rollback(c) { %s; undo(c) }, rollbackConfig: once })
		await step.do("c", once, () => { throw new Error("no") }, { rollback: undo }).catch(() => {})
		await step.sleep("rest", "1 hour")
		%s`, rollback, end)
}

func TestFailureRollsBackInReverseOrder(t *testing.T) {
	runRig(t, func(r *rig) {
		r.start(saga("", `throw new TypeError("late")`))
		r.expect(time.Hour, "c::TypeError b:2:TypeError a:1:TypeError")
		r.expectStatus(`"error":{"name":"TypeError","message":"late"}`)
	})
}

func TestTerminateRollsBackASleepingRun(t *testing.T) {
	runRig(t, func(r *rig) {
		r.start(saga("", `note("end")`))
		r.expect(0, "")
		r.use("a", "terminate", `{"rollback":true}`, "null")
		r.expectStatus(`"terminated"`)
		r.expect(2*time.Hour, "c::Terminated b:2:Terminated a:1:Terminated")
	})
}

func TestFailedRollbackWaitsForARepair(t *testing.T) {
	for action, want := range map[string]string{runs.Retry: "b:2:Terminated a:1:Terminated",
		runs.Resolve: "a:1:Terminated"} {
		runRig(t, func(r *rig) {
			r.start(saga(`throw new Error("down")`, ""))
			r.expect(0, "")
			r.repair(runs.Repair{Action: runs.Cancel}, "true")
			r.expect(time.Hour, "c::Terminated")
			r.expectStatus(`"terminated"`)
			r.repair(runs.Repair{Action: runs.Cancel}, "use runs retry")
			r.deploy(saga("", ""))
			r.repair(runs.Repair{Action: action, IfState: "stuck", IfStep: "b"}, "true")
			r.expect(0, want)
			r.repair(runs.Repair{Action: runs.Wake}, "false")
		})
	}
}

func TestRollbackWaitsForItsRunningStep(t *testing.T) {
	runRig(t, func(r *rig) {
		r.start(`await Promise.all([
			step.do("slow", () => pause(9000).then(() => 1), { rollback: (c) => note(c.output) }),
			step.do("bad", once, () => { throw new Error("no") })])`)
		r.expect(8*time.Second, "")
		r.expect(time.Second, "1")
		r.expectStatus(`"errored"`)
	})
}

func TestResolveNeedsAStepIfSeveralAreOpen(t *testing.T) {
	runRig(t, func(r *rig) {
		r.start(`const wait = () => step.waitForEvent("ok", { type: "ok" })
			const retries = { limit: 9, delay: "1 hour" }
			return Promise.all([wait().then((e) => e.payload), wait().catch((e) => e.name),
				step.do("x", { retries }, (c) => { note(c.attempt); throw new Error("no") })])`)
		r.expect(0, "1")
		r.repair(runs.Repair{Action: runs.Retry}, "true")
		r.expect(0, "2")
		r.repair(runs.Repair{Action: runs.Resolve}, `3 steps are open: "ok#1", "ok#2", "x"; choose one`)
		r.repair(runs.Repair{Action: runs.Resolve, Step: "y"}, "false")
		r.repair(runs.Repair{Action: runs.Resolve, Step: "ok#2", Fail: "Refused"}, "true")
		r.repair(runs.Repair{Action: runs.Resolve, Step: "ok", Value: `{"by":"ann"}`}, "true")
		r.repair(runs.Repair{Action: runs.Resolve, Value: "3"}, "true")
		r.expect(0, "")
		r.expectOutput(`[{"by":"ann"},"Refused",3]`)
	})
}
