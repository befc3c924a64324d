package js_test

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/actor/workers/traffic"
)

func TestEventsCountForTheVersionThatRanThem(t *testing.T) {
	const code = `import { DurableObject } from "cloudflare:workers"
		export class Test extends DurableObject {
			fine() { return [500] }
			fail() { throw new Error("no") }
			abort() { this.ctx.abort("no") }
			async ask(status) { await this.env.Test.getByName("b").fetch("http://b/" + status) }
			fetch(request) { return new Response("", { status: +request.url.slice(-3) }) }
		}
		export class Broken { constructor() { throw new Error("no") } }`
	w := jstest.New(t, code)
	w.Call("Test/a", "fine", nil)
	w.Call("Test/a", "ask", 404)
	next := jstest.NewProgram(code)
	next.Version = "2"
	w.Source.Program.Store(next)
	w.Call("Test/a", "fail", nil)
	w.Call("Test/a", "ask", 503)
	w.Call("Test/a", "abort", nil)
	w.Call("Broken/a", "any", nil)

	var got []string
	for _, r := range traffic.Merge(w.Runtime.Traffic().Recent()) {
		got = append(got,
			fmt.Sprintf("%s %s: %d of %d", r.Kind, r.Version, r.Counts.Errors, r.Counts.Events))
	}
	want := []string{"call 1: 0 of 3", "call 2: 3 of 4", "constructor 1: 0 of 2",
		"constructor 2: 1 of 3"}
	if !slices.Equal(got, want) {
		t.Errorf("the errors are %q, want %q", got, want)
	}
}

func TestAlarmsAndBatchesHaveTheirOwnOutcomes(t *testing.T) {
	const code = `import { DurableObject } from "cloudflare:workers"
		export class Fine extends DurableObject {
			arm() { return this.ctx.storage.setAlarm(Date.now() + 5000) }
			alarm() { return this.arm() }
		}
		export class Broken extends Fine {
			async alarm() { await this.arm(); throw new Error("no") }
		}
		export default { queue(batch) { if (batch.queue === "bad") throw new Error("no") } }`
	synctest.Test(t, func(t *testing.T) {
		w := jstest.New(t, code)
		p := w.Source.Program.Load()
		w.Runtime.Keep([]*program.Program{p})

		for _, id := range []string{"a", "a", "b"} {
			w.Call("Fine/"+id, "arm", nil)
			w.Call("Broken/"+id, "arm", nil)
			for _, queue := range []string{"good", "bad"} {
				e := &program.Event{Handler: program.Queue, Name: queue,
					Messages: []program.Delivery{{Message: program.Message{ID: id, Type: "text"}}}}
				if _, err := w.Runtime.Event(t.Context(), p, e); err != nil {
					t.Fatal(err)
				}
			}
		}
		<-time.After(11 * time.Second)

		var got []string
		for _, o := range w.Runtime.Traffic().Outcomes() {
			last := o.Periods[len(o.Periods)-1]
			got = append(got, fmt.Sprintf("%s/%s: +%d -%d from %d %q", o.Class, o.Queue,
				last.Succeeded, last.Failed, len(last.Sources), last.Error))
		}
		slices.Sort(got)
		want := []string{`/bad: +0 -3 from 2 "Error: no"`, `/good: +3 -0 from 0 ""`,
			`Broken/: +0 -2 from 2 "Error: no"`, `Fine/: +2 -0 from 0 ""`}
		if !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}
