package js_test

import (
	"regexp"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor/workers/jstest"
)

// The answers are workerd's.
func TestAConstructorFindsTheAlarmThatWakesIt(t *testing.T) {
	t.Parallel()
	for constructor, want := range map[string]string{
		`this.note(await storage.getAlarm() !== null)`:                   `[[true,"fails","runs"],null]`,
		`if (await storage.getAlarm() === null) storage.setAlarm(4e12)`:  `[["fails","runs"],null]`,
		`await scheduler.wait(9); this.note(!!await storage.getAlarm())`: `[[true,"fails","runs"],null]`,
		`storage.setAlarm(Date.now() + 5)`:                               `[["fails","runs"],null]`,
		`storage.setAlarm(4e12)`:                                         `[[],4000000000000]`,
		`storage.deleteAlarm()`:                                          `[[],null]`,
	} {
		synctest.Test(t, func(t *testing.T) {
			w := jstest.New(t, `import { DurableObject } from "cloudflare:workers"
				export class Sleeper extends DurableObject {
					constructor(ctx, env) {
						super(ctx, env)
						const { storage } = ctx
						if (this.notes()) ctx.blockConcurrencyWhile(async () => { `+constructor+` })
					}
					notes() { return this.ctx.storage.kv.get("notes") }
					note(n) { this.ctx.storage.kv.put("notes", [...this.notes(), n]) }
					arm() { this.ctx.storage.kv.put("notes", []); this.ctx.storage.setAlarm(Date.now() + 5000) }
					async alarm({ isRetry }) {
						this.note(await this.ctx.storage.getAlarm() ?? (isRetry ? "runs" : "fails"))
						if (!isRetry) throw new Error("once more")
					}
					async read() { return [this.notes(), await this.ctx.storage.getAlarm()] }
				}`)
			w.Call("Sleeper/a", "arm", nil)
			w.Move()
			w.Advance(20 * time.Second)
			if got := w.Call("Sleeper/a", "read", nil); got != want {
				t.Errorf("%s\n got %s\nwant %s", constructor, got, want)
			}
		})
	}
}

func TestFailedAlarmIsSetAsideAndReadsAsNull(t *testing.T) {
	t.Parallel()
	setAside := regexp.MustCompile(`effect="it is set aside.* error="(.*)"`)
	for handler, want := range map[string]struct{ runs, failure string }{
		`throw new TypeError("the bank is down")`:         {"0123456", "the bank is down"},
		`if (retryCount < 6) throw new Error("not yet")`:  {"0123456", ""},
		`this.ctx.abort("enough", { retryAlarm: false })`: {"0", ""},
		`return false`: {"0", ""},
		`Job.prototype.alarm = undefined; throw new Error("the handler is gone")`: {"0",
			"the class has no handler for alarms"},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := jstest.New(t, `import { DurableObject } from "cloudflare:workers"
				export class Job extends DurableObject {
					arm() { this.ctx.storage.setAlarm(Date.now()) }
					async alarm({ retryCount }) {
						await this.ctx.storage.put("runs", (this.ctx.storage.kv.get("runs") ?? "") + retryCount)
						await this.ctx.storage.sync()
						`+handler+`
					}
					async read() { return [this.ctx.storage.kv.get("runs"), await this.ctx.storage.getAlarm()] }
				}`)
			w.Call("Job/a", "arm", nil)
			w.Advance(time.Hour)
			w.Move()
			var failure string
			if m := setAside.FindStringSubmatch(w.Log()); m != nil {
				failure = m[1]
			}
			got := w.Call("Job/a", "read", nil)
			if got != `["`+want.runs+`",null]` || failure != want.failure {
				t.Errorf("%s: got %s, %q; want %+v", handler, got, failure, want)
			}
		})
	}
}
