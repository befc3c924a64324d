//go:build slow

package workerstest

import (
	"regexp"
	"slices"
	"testing"
	"time"
)

func saveMill(t *testing.T, dir, limits string) {
	save(t, dir, files{"wrangler.json": `{"name": "mill", "main": "w.js", "limits": ` + limits + `,
		"compatibility_date": "2026-06-01", "durable_objects": {
			"code_update_strategy": {"mode": "deferred", "max_delay": 300},
			"bindings": [{"name": "MILL", "class_name": "Mill"}]},
		"migrations": [{"tag": "v1", "new_sqlite_classes": ["Mill"]}]}`,
		"w.js": `import { DurableObject } from "cloudflare:workers"
		export class Mill extends DurableObject {
			start() { return this.ctx.storage.setAlarm(Date.now() + 1) }
			alarm({ isRetry }) { if (!isRetry) this.loop() }
			loop() { for (let i = 0; ; i++) this.ctx.storage.kv.put("k" + i % 12_000, i) }
			count() { return [...this.ctx.storage.kv.list()].length }
		}
		export default {}`})
}

// awaitHolder runs doctor until it names an object that holds its isolate, or no longer does. It
// gives up before a large event's own time is over.
func (c *cluster) awaitHolder(want bool) (report string) {
	c.t.Helper()
	holder := regexp.MustCompile(`has held its isolate`)
	for limit := time.Now().Add(4 * time.Minute); time.Now().Before(limit); {
		doctor := program(c.t, c.project, slices.Concat([]string{"doctor"}, c.flags)...)
		out, _ := doctor.CombinedOutput() // a finding is an error
		report = string(out)
		if holder.MatchString(report) == want {
			return report
		}
		time.Sleep(time.Second)
	}

	c.t.Fatalf("want a holder: %v, but doctor says:\n%s", want, report)
	return ""
}

// It is not parallel, because the loop must get 30 s of CPU time within its five minutes.
func TestDoctorsAdviceEndsALoopThatWrites(t *testing.T) {
	dir := t.TempDir()
	c := startCluster(t, dir, 1, false, "slow")
	saveMill(t, dir, `{}`)
	c.does("deploy")
	c.does("call", "Mill/a", "start")

	report := c.awaitHolder(true)
	advice := regexp.MustCompile(`(?s)limits\.cpu_ms.*deploy\s+with\s+(--\S+)\s+(\w+)`).
		FindStringSubmatch(report)
	if advice == nil {
		t.Fatalf("doctor names no limit and no flag:\n%s", report)
	}
	saveMill(t, dir, `{"cpu_ms": 2000}`)
	c.does("deploy", advice[1], advice[2])

	c.awaitHolder(false)
	c.does("call", "Mill/a", "count").says(`(?m)^0$`)
	c.run(3, "", "call", "Mill/b", "loop", "--timeout", "1m").says("CPU time limit")
}
