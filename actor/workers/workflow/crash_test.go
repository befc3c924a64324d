package workflow_test

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor/internal/kit"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// mixedSteps notes each attempt as +name:number, and each result that it sees as =name:number.
const mixedSteps = `const work = (name, more) => step.do(name, async ({ attempt }) => {
		note("+" + name + ":" + attempt)
		await pause(10)
		await more?.()
		return attempt
	}).then((attempt) => note("=" + name + ":" + attempt))
	try {
		await work("first")
		await Promise.all([work("outer", () => work("inner")),
			step.sleep("short", 10).then(() => work("beside"))])
		await step.sleep("long", "6 seconds")
		const { payload } = await step.waitForEvent("x", { type: "go" })
		await work("last")
		return [payload, await step.waitForEvent("x", { type: "go", timeout: 10 }).catch(() => "once")]
	} catch (error) { note("caught " + error) }`

// runMixedSteps checks a whole run, and returns how many attempts were interrupted.
func (r *rig) runMixedSteps(id string, disturb func()) (interrupted int) {
	r.t.Helper()
	r.use("", "create", `{"id":"`+id+`"}`, id)
	r.use(id, "sendEvent", `{"type":"go","payload":7}`, "null")
	disturb()
	r.Advance(time.Minute)
	r.MoveAt(0)
	r.use(id, "status", "", `{"status":"complete","output":[7,"once"]}`)
	notes := r.takeNotes()
	last, seen := map[string]string{}, map[string]bool{}
	for _, note := range notes {
		name, attempt, _ := strings.Cut(note[1:], ":")
		switch {
		case note[0] == '=' && attempt == last[name]:
			seen[name] = true
		case note[0] == '+' && !seen[name] && attempt > last[name]:
			last[name] = attempt
		default:
			r.t.Fatalf("%s: %s must not be in %s", id, note, notes)
		}
	}
	for _, attempt := range last {
		interrupted += int(attempt[0] - '1')
	}
	return interrupted
}

func TestCrashAtEachAccessRepeatsNoFinishedStep(t *testing.T) {
	slowtest.Only(t)
	runRigWith(t, false, func(r *rig) {
		r.deploy(mixedSteps)
		interrupted := 0
		for n, isPastTheEnd := 1, false; !isPastTheEnd; n++ {
			id := fmt.Sprint("run", n)
			before := r.findToken()
			r.MoveAt(n)
			interrupted += r.runMixedSteps(id, func() {})
			if isPastTheEnd = r.findToken() == before; isPastTheEnd && (n < 50 || interrupted < 5) {
				t.Errorf("only %d crashes have interrupted %d attempts", n, interrupted)
			}
		}
	})
}

// droppedContext ends without waking anybody, so that an order can overtake the news.
type droppedContext struct {
	context.Context
	isDropped atomic.Bool
}

func (c *droppedContext) Err() error {
	if c.isDropped.Load() {
		return context.Canceled
	}
	return c.Context.Err()
}

func TestDroppedPassBeginsNoAttempt(t *testing.T) {
	runRigWith(t, false, func(r *rig) {
		r.triggers.Run = func(ctx context.Context, p *program.Program,
			e *program.Event) (program.Outcome, error) {
			if r.passes.Load() > 0 {
				return r.runPass(ctx, p, e)
			}

			dropped := &droppedContext{Context: ctx}
			from, to := e.Pass.Orders, make(chan []program.Order, 1)
			e.Pass.Orders = to
			go func() {
				orders := <-from
				time.Sleep(time.Millisecond) // virtual: until the code waits
				dropped.isDropped.Store(true)
				to <- orders
			}()
			return r.runPass(dropped, p, e)
		}

		r.start(`await step.do("charge", async () => note("charged"))`)
		r.expect(time.Minute, "charged")
	})
}

func TestLostBatchRepeatsNoFinishedStep(t *testing.T) {
	runRig(t, func(r *rig) {
		r.deploy(mixedSteps)
		interrupted := 0
		for _, ms := range []time.Duration{0, 15, 20, 25, 35, 6000, 6035, 6045} {
			interrupted += r.runMixedSteps(fmt.Sprint("run", int(ms)), func() {
				r.Advance(ms * time.Millisecond)
				r.FailCommit()
			})
		}
		if interrupted < 4 {
			t.Errorf("only %d attempts were interrupted", interrupted)
		}
	})
}

func TestCodeWaitsUntilItsRecordsAreDurable(t *testing.T) {
	runRigWith(t, false, func(r *rig) {
		r.start(`note(await step.do("x", { retries: { limit: 1, delay: 1000 } }, ({ attempt }) => {
			note("attempt " + attempt)
			if (attempt === 1) throw new Error("no")
			return pause(1000).then(() => "result")
		}))`)
		for _, next := range []string{"attempt 1", "attempt 2"} {
			r.expect(0, next)
			r.Hold()
			r.expect(2*time.Second, "")
			r.Release()
		}
		r.expect(0, "result")
	})
}

func TestFormerOwnerStartsNothing(t *testing.T) {
	runRigWith(t, false, func(r *rig) {
		r.start(`note("x " + await step.do("x", ({ attempt }) => pause(attempt * 1000)
				.then(() => attempt)))
			await step.do("y", ({ attempt }) => note("y " + attempt))`)
		r.expect(0, "")
		r.Hold() // it is cut off, and does not know yet
		r.expect(2*time.Second, "")
		r.Move()
		r.Release()
		r.expect(1500*time.Millisecond, "")
		r.expect(time.Minute, "x 2 y 1")
	})
}

func TestFormerOwnersStepCallsNobody(t *testing.T) {
	runRigWith(t, false, func(r *rig) {
		r.start(`if (event.instanceId !== "a") return note(event.instanceId)
			await step.do("x", async ({ attempt }) => {
				await pause(1000)
				try {
					await this.env.JOB.create({ id: "of-attempt-" + attempt })
				} catch (error) { note("caught " + error) }
			})`)
		r.expect(0, "")
		kit.DelayLease(r.Object, true) // it is paused, and its timer fires first afterwards
		r.expect(2*time.Second, "")
		r.Move()
		r.expect(time.Minute, "of-attempt-2")
	})
}

func TestLateLeaseUsesUpNoRetry(t *testing.T) {
	runRigWith(t, false, func(r *rig) {
		r.start(`return step.do("x", { ...once, timeout: 2000 }, async ({ attempt }) => {
			await pause(1000)
			await Promise.all([1, 2, 3].map(() => this.env.Probe.getByName("a").Token()))
			await pause(500)
			return attempt
		})`)
		r.expect(0, "")
		kit.DelayLease(r.Object, true)
		r.expect(5*time.Second, "")
		kit.DelayLease(r.Object, false)
		r.expect(time.Second, "")
		r.expectOutput("1")
	})
}

func TestInterruptedAttemptsUseUpNoRetry(t *testing.T) {
	runRigWith(t, false, func(r *rig) {
		r.start(`const retries = { limit: 1, backoff: "linear", delay: () => "1 hour" }
		return step.do("x", { retries }, async ({ attempt }) => {
			note(attempt)
			await pause(300e3)
			throw new Error("failure " + attempt)
		}).catch((error) => error.message)`)
		for _, attempt := range []string{"1", "2", "3"} {
			r.expect(time.Minute, attempt)
			r.Move()
		}
		r.expect(time.Hour, "4")
		r.expect(15*time.Minute, "5")
		r.expectOutput(`"failure 5"`)
	})
}

// delayPasses lets no pass run for a time, as an outage does. Events still arrive.
func (r *rig) delayPasses(during func()) {
	r.isDown.Store(true)
	during()
	r.isDown.Store(false)
}

func TestLatePassKeepsTheWinnerOfARace(t *testing.T) {
	for sent, want := range map[time.Duration]string{30 * time.Minute: `"event"`,
		90 * time.Minute: `"early"`} {
		runRig(t, func(r *rig) {
			r.start(`return Promise.race([step.sleep("late", "2 hours").then(() => "late"),
				step.sleep("early", "1 hour").then(() => "early"),
				step.waitForEvent("x", { type: "go" }).then(() => "event")])`)
			r.expect(0, "")
			r.delayPasses(func() {
				r.Advance(sent)
				r.send("go", "1")
				r.Advance(3 * time.Hour)
			})
			r.expect(time.Hour, "")
			r.expectOutput(want)
		})
	}
}

func TestLatePassDoesNotFailSleepUntil(t *testing.T) {
	slowtest.Only(t)
	for _, between := range []string{`0`, `step.do("x", () => {})`, `step.sleep("x", 1000)`,
		`step.waitForEvent("x", { type: "go", timeout: 1000 }).catch(() => {})`} {
		runRig(t, func(r *rig) {
			r.start(`await step.sleep("first", "1 hour"); await ` + between + `
				await step.sleepUntil("late", +event.timestamp + 7200e3)
				return step.sleepUntil("past", +event.timestamp + 7000e3).catch((e) => e.message)`)
			r.expect(0, "")
			r.delayPasses(func() { r.Advance(3 * time.Hour) })
			r.expect(time.Hour, "")
			r.expectOutput(`"You can't sleep until a time in the past, time-traveler"`)
		})
	}
}

func TestSleepUntilCountsTheTimeOfAttempts(t *testing.T) {
	runRig(t, func(r *rig) {
		r.start(`await step.do("x", async ({ attempt }) => {
				await pause(5000)
				if (attempt === 1) throw new Error("no")
			})
			await step.sleepUntil("past", Date.now() - 1000)`)
		r.expect(time.Minute, "")
		r.expectStatus("time-traveler")
	})
}

func TestFullDiskCostsOneAttemptAtMost(t *testing.T) {
	slowtest.Only(t)
	runRigWith(t, false, func(r *rig) {
		r.start(`await step.do("x", ({ attempt }) => { note("x " + attempt); return pause(1000) })
			await step.sleep("rest", "1 hour")
			await step.do("y", once, () => note("y"))`)
		r.expect(0, "x 1")
		for _, next := range []string{"x 2", "y"} {
			kit.FillDisk(r.Object, true)
			r.expect(24*time.Hour, "")
			r.use("", "create", "", "disks are nearly full")
			kit.FillDisk(r.Object, false)
			r.expect(30*time.Minute, next)
		}
		r.expectOutput("null")
	})
}
