package js_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// The budget is the smallest that a node has by default.
func TestLongDataURLsMatchAndResetNoObject(t *testing.T) {
	slowtest.Only(t)
	if js.InSandbox {
		t.Skip("in the sandbox, the stack of a match may not exceed the memory limit")
	}
	p := jstest.NewProgram(`import { DurableObject } from "cloudflare:workers"
		export class Photo extends DurableObject {
			calls = 0
			count() { return ++this.calls }
			touch() {}
			match(n) {
				const url = "data:image/jpeg;base64," + "A".repeat(n)
				try {
					return /^data:([^;]+);base64,(.+)$/.exec(url)[2].length
				} catch (e) { return String(e) }
			}
		}`)
	w := jstest.NewWith(t, js.Config{Budget: 256 << 20, Isolates: 4}, p)
	// On a slow CPU these matches make an object slow, and its move would look like a reset by the
	// budget.
	w.Runtime.KeepSlowObjects()
	photo := func(i int) string { return fmt.Sprint("Photo/", i) }
	for i := range 40 {
		w.Call(photo(i), "count", nil)
	}

	var calls []*actor.Pending
	for i := range 20 {
		calls = append(calls, w.Ref(photo(i)).Start(t.Context(), "match", 8_000_000))
	}
	for _, c := range calls {
		var got any
		if err := c.Wait(t.Context(), &got); err != nil || fmt.Sprint(got) != "8000000" {
			t.Errorf("got %v, %v", got, err)
		}
		// On a busy machine the matches outlast the minute after which idle objects are evicted.
		for i := range 40 {
			w.Ref(photo(i)).Start(t.Context(), "touch", nil)
		}
	}
	if p.Engine != program.V8 {
		got := w.Call(photo(0), "match", 16_000_000)
		if !strings.HasPrefix(got, `"RangeError: `) || !strings.Contains(got, "--engine v8") {
			t.Errorf("beyond the budget: got %s", got)
		}
	}

	for i := range 40 {
		if got := w.Call(photo(i), "count", nil); got != "2" {
			t.Errorf("object %d has been reset: %s", i, got)
		}
	}
	if n := w.Runtime.Memory().Bytes["matches"]; n != 0 {
		t.Errorf("matches still hold %d bytes", n)
	}
}
