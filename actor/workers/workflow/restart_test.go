package workflow_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor/flow/runs"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

func restartFrom(step string) runs.Repair { return runs.Repair{Action: runs.Restart, From: step} }

// Steps that end a run's body: before the bug is fixed, and afterwards.
const (
	failToShip = `await step.do("ship", once, () => { throw new Error("no") })`
	ship       = `await step.do("ship", () => note("ship"))`
)

func TestOperatorRestartsFromAnOccurrence(t *testing.T) {
	const body = `for (const n of [1, 2]) await step.do("x", () => step.do("inner", () => note(n)));`
	for from, want := range map[string]string{"": "1 2 ship", "x": "1 2 ship", "x#2": "2 ship",
		"ship#1": "ship"} {
		runRigWith(t, false, func(r *rig) {
			r.start(body + failToShip)
			r.expect(0, "1 2")
			r.deploy(body + ship)
			r.repair(restartFrom("inner"), `choose "x", "x#2", "ship"`)
			r.repair(restartFrom(from), "true")
			r.expect(0, want)
			r.expectOutput("null")
			r.repair(runs.Repair{Action: runs.Restart, IfRestarts: 1}, "false")
		})
	}
}

func TestResentRestartActsOnce(t *testing.T) {
	runRigWith(t, false, func(r *rig) {
		r.start(`await step.do("a", () => note("a"));` + failToShip)
		r.expect(0, "a")
		r.repair(restartFrom(""), "true")
		r.expect(0, "a")
		r.expectStatus(`"errored"`)
		r.repair(restartFrom(""), "false")
		r.repair(runs.Repair{Action: runs.Restart, IfRestarts: 1}, "true")
		r.expect(0, "a")
	})
}

func TestOperatorsRestartKeepsNoRolledBackResult(t *testing.T) {
	const body = `await step.do("quote", () => note("quote"))
		for (const n of [1, 2]) {
			await step.do("charge", () => note("charge"), { rollback: () => note("refund") })
		};`
	runRig(t, func(r *rig) {
		r.start(body + failToShip)
		r.expect(0, "quote charge charge refund refund")
		r.deploy(body + ship)
		r.repair(restartFrom("ship"), `restart it from "charge",`)
		r.repair(restartFrom("charge#2"), `restart it from "charge",`)
		r.repair(restartFrom("charge"), "true")
		r.expect(0, "charge charge ship")
	})
}

func TestOnlyARestartAfterARollbackChangesTheKeys(t *testing.T) {
	const charge = `await step.do("charge", () => note("charge/" + event.rollbacks),
		{ rollback: () => note("refund/" + event.rollbacks) });`
	runRig(t, func(r *rig) {
		r.start(charge + `await step.sleep("x", "1 day");` + failToShip)
		r.expect(0, "charge/0")
		r.use("a", "restart", "", "null")
		r.expect(25*time.Hour, "charge/0 refund/0")

		r.repair(runs.Repair{Action: runs.Restart, IfRestarts: 1}, "true")
		r.expect(25*time.Hour, "charge/1 refund/1")
		r.use("a", "restart", "", "null")
		r.expect(0, "charge/2")
	})
}

func TestOperatorsRestartKeepsEventsInOrder(t *testing.T) {
	slowtest.Only(t)
	const take = `await step.waitForEvent("w", { type: "go", timeout: "100 days" })
		.then((e) => step.do("note", () => note(e.payload)));`
	for _, c := range []struct {
		q    runs.Repair
		want string
	}{
		{restartFrom(""), "1 2 3"},
		{restartFrom("w#2"), "2 3"},
		{runs.Repair{Action: runs.Restart, From: "w#2", DropEvents: true}, ""},
	} {
		runRigWith(t, false, func(r *rig) {
			r.start(`await step.sleep("rest", 1000);` + take + take + failToShip)
			for n := range 3 {
				r.send("go", fmt.Sprint(n+1))
			}
			r.expect(29*24*time.Hour, "1 2")
			r.deploy(`await step.sleep("rest", 1000);` + take + take + take + take)
			r.repair(c.q, "true")
			r.expect(31*24*time.Hour, c.want) // the run no longer expires
			r.send("go", "4")
			r.expect(0, "4")
		})
	}
}

func TestRestartReturnsNoEventThatAKeptResultHasUsed(t *testing.T) {
	const first = `await Promise.all([
		step.do("outer", async () => {
			await pause(10)
			await step.waitForEvent("inner", { type: "go" })
		}),
		step.sleep("beside", 1000)]);`
	runRigWith(t, false, func(r *rig) {
		r.start(first + failToShip)
		r.send("go", "1")
		r.expect(time.Minute, "")
		r.deploy(first + `note((await step.waitForEvent("later", { type: "go" })).payload)`)
		r.repair(restartFrom("beside"), "true")
		r.expect(time.Minute, "")
		r.send("go", "2")
		r.expect(0, "2")
	})
}

func TestRestartRenewsEarlierStepsWithoutAResult(t *testing.T) {
	const body = `await Promise.all([step.waitForEvent("w", { type: "go", timeout: "1 hour" }),
		step.do("slow", once, () => pause(1000)), step.sleep("last", "1 minute")])`
	runRigWith(t, false, func(r *rig) {
		r.start(body)
		r.expect(0, "")
		r.repair(restartFrom(""), "false") // it has not ended
		r.use("a", "terminate", "", "null")
		r.expect(24*time.Hour, "")
		r.repair(restartFrom("last"), "true")
		r.expect(30*time.Minute, "")
		r.send("go", "1")
		r.expect(0, "")
		r.expectOutput("null")
	})
}

func TestOperatorsRestartOfALongRunLosesNoEventInACrash(t *testing.T) {
	slowtest.Only(t)
	steps := slowtest.Pick(1100, 9_999)
	body := fmt.Sprintf(`const take = () => step.waitForEvent("w", { type: "go" })
		const first = await take()
		let ran = 0
		await Promise.all(Array.from({ length: %d }, () => step.do("x", () => ++ran)))
		note([first.payload, ran, (await take()).payload]);`, steps-2)
	want := fmt.Sprintf("1,%d,2", steps-2)
	for _, crashAt := range slowtest.Pick([]int{500, 1090}, []int{500, 1090, 9500}) {
		runRigWith(t, false, func(r *rig) {
			r.start(body + failToShip)
			r.send("go", "1")
			r.send("go", "2")
			r.expect(time.Minute, want)
			r.deploy(body + ship)

			before := r.findToken()
			r.MoveAt(crashAt)
			r.repair(restartFrom(""), "") // it may say that it was interrupted
			if r.findToken() == before {
				t.Error("the crash has not happened as planned")
			}
			r.repair(restartFrom(""), "")
			r.expect(time.Minute, want+" ship")
			r.expectOutput("null")
		})
	}
}
