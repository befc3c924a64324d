package trigger_test

import (
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

func fireAt(expression string) binding.Binding {
	return binding.Binding{Kind: binding.Cron, Target: expression}
}

func TestCronCountsDaysAsCloudflareDoes(t *testing.T) {
	slowtest.Only(t)
	runRig(t, func(r *rig) {
		r.deploy(`scheduled: c => note(new Date(c.scheduledTime).toUTCString().slice(0, 7))`,
			fireAt("0 3 * * 1"), fireAt("0 0 * * 6L"), fireAt("0 0 L * *"))
		r.expect(31*24*time.Hour, "Sun, 02 Sun, 09 Sun, 16 Sun, 23 Fri, 28 Sun, 30 Mon, 31")
	})
}

func TestAFailedCronRunIsReportedAndNotRepeated(t *testing.T) {
	runRig(t, func(r *rig) {
		const line = "*/20 * * * *"
		r.deploy(`scheduled(c, env, ctx) {
			const minute = new Date(c.scheduledTime).getUTCMinutes()
			note(minute)
			if (minute === 20) throw new Error("broken")
			ctx.waitUntil(scheduler.wait((minute ? 16 : 14) * 60e3).then(() => note("end")))
		}`, fireAt(line))
		failures := func(runs int, text string) {
			r.t.Helper()
			f := r.findStatus("test").Failures[line]
			if f.Runs != runs || !strings.Contains(f.Error, text) {
				r.t.Fatalf("got %+v, want %d runs with %q", f, runs, text)
			}
		}
		r.expect(30*time.Minute, "20")
		r.Move()
		r.expect(5*time.Minute, "")
		failures(1, "Error: broken")
		r.expect(24*time.Minute, "40")
		failures(2, "15 minutes")
		r.expect(2*time.Minute, "0")
		r.Move() // an interrupted run is repeated, and does not go on
		r.expect(16*time.Minute, "0 end")
		failures(0, "")
		r.process.Dev = true // the next call orders this write before the schedule's read
		r.call("RingfenceCron/test", "Fire", line, "only its schedule")
		r.expect(time.Hour, "")
	})
}
