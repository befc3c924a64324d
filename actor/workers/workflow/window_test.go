package workflow_test

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// createMany creates the runs r0, r1 and so on, one after another.
func (r *rig) createMany(n int) {
	r.t.Helper()
	for i := range n {
		r.use("", "create", fmt.Sprintf(`{"id":"r%d"}`, i), "id")
		r.Advance(time.Millisecond)
	}
}

func (r *rig) expectAll(n int, want string) {
	r.t.Helper()
	for i := range n {
		r.use(fmt.Sprint("r", i), "status", "", want)
	}
}

func TestRunsBeyondTheLimitAreQueuedInOrder(t *testing.T) {
	runRigWith(t, false, func(r *rig) {
		r.props = `{"concurrency":2}`
		r.deploy(`await step.do("x", { ...once, timeout: 70e3 }, () => {
			note(event.instanceId)
			return pause(60e3)
		})`)
		r.createMany(6)
		r.expect(30*time.Second, "r0 r1")
		r.use("r1", "status", "", `"running"`)
		r.use("r2", "status", "", `"queued"`)

		r.use("r3", "terminate", "", "null")
		r.use("r3", "status", "", `"terminated"`)
		r.expect(time.Minute, "r2 r4")
		r.expect(2*time.Minute, "r5")
		r.use("r5", "status", "", `"complete"`)
	})
}

func TestNewLimitAppliesToQueuedRuns(t *testing.T) {
	runRigWith(t, false, func(r *rig) {
		const body = `await step.do("x", () => { note("begun"); return pause(300e3) })`
		r.props = `{"concurrency":1}`
		r.deploy(body)
		r.createMany(3)
		r.expect(time.Second, "begun")

		r.props = ""
		r.deploy(body)
		r.expect(3*time.Second, "begun begun")
		r.expect(5*time.Minute, "")
		r.expectAll(3, `"complete"`)
	})
}

func TestRunsThatWaitHoldNoPlace(t *testing.T) {
	for name, wait := range map[string]string{
		"sleep":  `await step.sleep("x", "1 minute")`,
		"nested": `await step.do("x", once, () => step.sleep("y", "1 minute"))`,
		"timer":  `setTimeout(() => {}, 200e3); await step.sleep("x", "1 minute")`,
		"nested timer": `setTimeout(() => {}, 200e3)
			await step.do("x", once, () => step.sleep("y", "1 minute"))`,
		"poll": `for (let i = 0; i < 20; i++) await step.sleep("x", 3000)`,
	} {
		t.Run(name, func(t *testing.T) {
			runRigWith(t, false, func(r *rig) {
				r.props = `{"concurrency":1}`
				r.deploy(`await step.do("first", () => note("first"))
					` + wait + `
					await step.do("last", async () => { note("+"); await pause(20e3); note("-") })`)
				r.createMany(3)
				r.expect(20*time.Second, "first first first")
				r.expect(5*time.Minute, "+ - + - + -")
			})
		})
	}
}

func TestWaitForAPlaceTimesNoAttemptOut(t *testing.T) {
	runRigWith(t, false, func(r *rig) {
		r.props = `{"concurrency":1}`
		r.deploy(`await step.do("x", { ...once, timeout: 100e3 }, async () => {
			note("begun")
			await step.sleep("y", 10e3)
			await pause(80e3)
		})`)
		r.createMany(3)
		r.expect(5*time.Minute, "begun begun begun")
		r.expectAll(3, `"complete"`)
	})
}

func TestWindowGrowsForLightRuns(t *testing.T) {
	runRigWith(t, false, func(r *rig) {
		r.deploy(`await step.do("x", () => { note("begun"); return pause(300e3) })`)
		r.createMany(80)
		r.Advance(time.Second)
		first := len(r.takeNotes())
		r.Advance(4 * time.Second)
		if later := len(r.takeNotes()); first != 32 || later != 48 {
			t.Errorf("%d runs began at once and %d later, want 32 and 48", first, later)
		}
		r.Advance(5 * time.Minute)
	})
}

func TestLargeRunsWaitForMemory(t *testing.T) {
	slowtest.Only(t)
	const runs = 150
	for name, c := range map[string]struct{ delay, budget int }{
		"at once":           {0, 64 << 20},
		"after a minute":    {60_000, 64 << 20},
		"in a large budget": {60_000, 4 << 30},
	} {
		t.Run(name, func(t *testing.T) {
			cfg := js.Config{Isolates: 1, Memory: 32 << 20, Budget: c.budget}
			runRigIn(t, cfg, false, func(r *rig) {
				r.deploy(fmt.Sprintf(`await step.do("x", { ...once, timeout: 80e3 }, async () => {
					await pause(%d)
					const pdf = new Uint8Array(2 << 20).fill(1)
					note("mail")
					await pause(10e3)
					return pdf.length
				})`, c.delay))
				r.createMany(runs)
				r.Advance(time.Hour)

				if mails, broken := len(r.takeNotes()), r.Runtime.Broken(); mails != runs || broken > 0 {
					t.Errorf("%d runs sent %d mails, and broke %d isolates", runs, mails, broken)
				}
				r.expectAll(runs, `"complete"`)
			})
		})
	}
}

// The next run takes its memory in the step after which V8 frees that of the last.
func TestRunsThatTakeTurnsLeaveRoomForObjects(t *testing.T) {
	slowtest.Only(t)
	const runs, budget = 150, 96 << 20
	for name, first := range map[string]string{
		"plain":         "",
		"after garbage": "(() => { new Uint8Array(2 << 20).fill(1) })()",
	} {
		t.Run(name, func(t *testing.T) {
			runRigIn(t, js.Config{Isolates: 1, Budget: budget}, false, func(r *rig) {
				r.deploy(`await step.do("x", once, async () => {
					await pause(10e3);
					` + first + `
					await pause(10e3)
					const pdf = new Uint8Array(2 << 20).fill(1)
					for (let i = 0; i < 20; i++) await pause(100 + event.instanceId.slice(1) * 37 % 50)
					return pdf.length
				})`)
				r.createMany(runs)

				most := 0
				for range 600 {
					r.Advance(time.Second)
					most = max(most, r.Runtime.Memory().Bytes["isolates"])
				}

				if most >= budget*3/4 {
					t.Errorf("isolates took %d MiB, which leaves no room for an object", most>>20)
				}
				r.expectAll(runs, `"complete"`)
			})
		})
	}
}

func TestRunsThatBreakAnIsolateTogetherAllComplete(t *testing.T) {
	slowtest.Only(t)
	runRigIn(t, js.Config{Isolates: 1, Memory: 32 << 20}, false, func(r *rig) {
		r.deploy(`await step.do("x", lateRetry, async () => {
			const all = []
			for (let i = 0; i < 12; i++) all.push(new Uint8Array(1 << 20).fill(1), await pause(1000))
		})`)
		r.createMany(20)
		r.Advance(time.Hour)
		r.expectAll(20, `"complete"`)
	})
}

func TestLargeRunsThatRestGiveTheirMemoryToOthers(t *testing.T) {
	slowtest.Only(t)
	runRigIn(t, js.Config{Isolates: 1, Memory: 32 << 20, Budget: 64 << 20}, false, func(r *rig) {
		r.deploy(`await step.do("x", { ...once, timeout: "9 days" }, async () => {
			const pdf = new Uint8Array(2 << 20).fill(1)
			await step.do("mail", () => note("mail"))
			await step.sleep("y", "1 day")
			return pdf.length
		})`)
		r.createMany(60)
		r.expect(time.Hour, strings.TrimSpace(strings.Repeat("mail ", 60)))
		r.expect(25*time.Hour, "")
		r.expectAll(60, `"complete"`)
	})
}

func TestSmallRunsGoOnWhileLargeOnesWaitForThem(t *testing.T) {
	slowtest.Only(t)
	budget := 64 << 20
	if os.Getenv("RINGFENCE_TEST_ENGINE") == "v8" {
		budget = 256 << 20 // its child processes count too
	}

	runRigIn(t, js.Config{Isolates: 1, Memory: 32 << 20, Budget: budget}, false, func(r *rig) {
		r.deploy(`await step.do("x", once, async () => {
			if (event.instanceId.startsWith("child")) return
			const pdf = new Uint8Array(5 << 20).fill(1)
			await pause(1000)
			const child = await this.env.JOB.create({ id: "child-" + event.instanceId })
			while ((await child.status()).status !== "complete") await pause(1000)
			return pdf.length
		})`)
		r.createMany(8)
		r.Advance(time.Minute)
		r.expectAll(8, `"complete"`)
	})
}

func TestStallThatFiresATimerUsesUpNoRetry(t *testing.T) {
	slowtest.Only(t)
	runRigIn(t, js.Config{Isolates: 1, Memory: 32 << 20, Budget: 64 << 20}, false, func(r *rig) {
		r.deploy(`await step.do("x", lateRetry, async () => {
			const began = Date.now()
			await pause(1000)
			if (Date.now() - began > 15e3) throw new Error("late")
			const pdf = new Uint8Array(5 << 20).fill(1)
			await pause(30e3)
			return pdf.length
		})`)
		r.createMany(20)
		r.Advance(time.Hour)
		r.expectAll(20, `"complete"`)
	})
}
