package workflow_test

import (
	"testing"
	"time"
)

// In a replay, the loser's result is there before the code has asked for the winner.
// See vercel/workflow#2171.
func TestRaceKeepsAWinnerThatBeginsLate(t *testing.T) {
	for _, loser := range []string{`step.do("slow", () => pause(900))`, `step.sleep("slow", 60e3)`} {
		runRig(t, func(r *rig) {
			r.start(`const first = await Promise.race([` + loser + `,
					pause(10).then(() => step.do("fast", () => "fast"))])
				await step.do(first ?? "wrong", () => note(first))
				await step.sleep("replay", "1 hour")
				return first`)
			r.expect(time.Hour+time.Second, "fast")
			r.expectOutput(`"fast"`)
		})
	}
}

func TestReplayWaitsOnlyOnceForStepsThatAreGone(t *testing.T) {
	runRigWith(t, false, func(r *rig) {
		const rest = `await step.do("kept", () => {}) }
			await step.sleep("replay", "1 hour")
			await step.do("last", () => note("last"))`
		r.start(`for (let i = 0; i < 5; i++) { await step.do("gone", () => {}); ` + rest)
		r.expect(0, "")
		r.deploy(`pause(600e3); for (let i = 0; i < 5; i++) { ` + rest)
		r.expect(time.Hour+10*time.Second, "last")
	})
}

// In the replay, run() throws before the other branch has reached its step.
func TestReplayReachesTheRollbackOfASlowBranch(t *testing.T) {
	runRig(t, func(r *rig) {
		r.start(`const rollbackConfig = { retries: { limit: 1, delay: "1 minute" } }
			const rollback = () => {
				note("undo")
				if (Date.now() - event.timestamp < 30e3) throw new Error("later")
			}
			await Promise.all([
				step.do("a", once, () => pause(2000).then(() => { throw new Error("no") })),
				pause(1000).then(() => step.do("b", () => pause(2000), { rollback, rollbackConfig }))])`)
		r.expect(2*time.Minute, "undo undo")
		r.expectStatus(`"errored"`)
	})
}

// Cloudflare advises to wrap a race in a step. See also vercel/workflow#2125.
func TestNestedWaitThatLostARaceTakesNoEvent(t *testing.T) {
	runRig(t, func(r *rig) {
		r.start(`await step.do("race", () =>
				Promise.race([step.waitForEvent("early", { type: "go" }), step.sleep("patience", 1000)]))
			await step.do("remind", () => pause(2000))
			return (await step.waitForEvent("late", { type: "go" })).payload`)
		r.expect(2*time.Second, "")
		r.send("go", "7")
		r.expect(2*time.Second, "")
		r.expectOutput("7")
	})
}

// See workers-sdk#12884.
func TestReplayIgnoresATimeoutThatHasRunOut(t *testing.T) {
	runRig(t, func(r *rig) {
		r.start(`const config = { timeout: +event.timestamp + 60e3 - Date.now() }
			await step.do("a", config, () => {}, { rollback() {}, rollbackConfig: config })
			await step.sleep("replay", "1 hour")
			return step.do("b", () => {}, { rollback() {}, rollbackConfig: config })
				.catch((e) => e.message.split(" ", 4).join(" "))`)
		r.expect(time.Hour+time.Second, "")
		r.expectOutput(`"Rollback config for \"b\""`)
	})
}

func TestErrorWhoseMessageThrowsEndsItsAttempt(t *testing.T) {
	runRig(t, func(r *rig) {
		r.start(`class Lazy extends Error { get message() { return this.body.text } }
			await step.do("x", { retries: { limit: 1, delay: 0 } }, () => {
				note("try")
				throw new Lazy()
			})`)
		r.expect(time.Second, "try try")
		r.expectStatus(`"errored"`)
	})
}

// The callback goes on after its timeout, and each of its steps is refused at once.
func TestLoopOfAnEndedAttemptDoesNotStarveItsRetry(t *testing.T) {
	runRig(t, func(r *rig) {
		r.start(`const config = { timeout: 1500, retries: { limit: 1, delay: 0 } }
			return step.do("poll", config, async ({ attempt }) => {
				for (let i = 0; attempt === 1; i++) {
					if (i === 500) return note("spins")
					await step.sleep("rest", 1000).catch(() => {})
				}
				return attempt
			})`)
		r.expect(2*time.Second, "")
		r.expectOutput("2")
	})
}
