package js_test

import (
	"os"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// TestWebAPIs runs the files of testdata/webapi. None of them leaves a rejection unhandled, so one
// in the log is the runtime's.
func TestWebAPIs(t *testing.T) {
	slowtest.Only(t)
	read := func(name string) string {
		b, err := os.ReadFile("testdata/webapi/" + name + ".js")
		if err != nil {
			t.Fatal(err)
		}
		return string(b)
	}
	for _, name := range strings.Fields("events encoding url streams blob language refused " +
		"byob node websocket caches urlpattern rewriter") {
		code := read("check") + read(name) + `
			import { DurableObject } from "cloudflare:workers"
			export class Test extends DurableObject { run() { return failures() } }`
		t.Run(name, func(t *testing.T) {
			w := jstest.New(t, code)
			if got := w.Call("Test/a", "run", nil); got != "[]" {
				t.Error(got)
			}
			if strings.Contains(w.Log(), "Uncaught") {
				t.Error("an error was not caught")
			}
		})
	}
}

func BenchmarkURL(b *testing.B) {
	for name, url := range map[string]string{"plain": "https://example.com/rooms/a?user=1",
		"parsed": "https://Example.com/rooms/a?user=1"} {
		b.Run(name, func(b *testing.B) {
			w := jstest.New(b, `import { DurableObject } from "cloudflare:workers"
				export class Test extends DurableObject {
					run(n) { while (n-- > 0) new URL("`+url+`").pathname }
				}`)
			w.Call("Test/a", "run", 1)
			b.ResetTimer()
			w.Call("Test/a", "run", b.N)
		})
	}
}
