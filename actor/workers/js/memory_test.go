package js_test

import (
	"testing"

	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// TestCallsLeaveNoMemory makes calls that use storage, a timer, a call, an exception and a section.
func TestCallsLeaveNoMemory(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	warmUp, calls, room := 100, slowtest.Pick(500, 100_000), 16<<10
	if js.OnV8 { // its heap also has the code that it compiles while it warms up
		warmUp, calls, room = slowtest.Pick(100, 5000), slowtest.Pick(500, 20_000), 384<<10
	}
	w := jstest.New(t, `import { DurableObject } from "cloudflare:workers"
	export class Busy extends DurableObject {
	  async work(n) {
	    await this.ctx.storage.put("k", { n, at: new Date() })
	    clearTimeout(setTimeout(() => {}, 1000))
	    await this.env.Busy.getByName("other").fail(await this.ctx.storage.get("k")).catch(() => {})
	    return this.ctx.blockConcurrencyWhile(() => new URL("http://a/" + n).pathname.length > 0)
	  }
	  fail() { throw new Error("no") }
	}`)
	run := func(n int) int {
		for i := range n {
			if got := w.Call("Busy/a", "work", i); got != "true" {
				t.Fatal(got)
			}
		}
		return w.Runtime.Used()
	}
	before, after := run(warmUp), run(calls)
	t.Logf("%d bytes before %d calls, %d after", before, calls, after)
	if after > before+room {
		t.Errorf("the isolates have grown from %d to %d bytes", before, after)
	}
}
