package js_test

import (
	"os"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/ringfence/ringfence/actor/workers/compat"
	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
)

// TestGlobalScope is apart from TestWebAPIs because it needs a date, and leaves errors uncaught.
func TestGlobalScope(t *testing.T) {
	code := `import { DurableObject } from "cloudflare:workers"
		export class Test extends DurableObject {
			run() { return failures() }
			async setDistantAlarm() {
				await this.ctx.storage.put("key", 1)
				const error = await thrown(this.ctx.storage.setAlarm(1e18))
				const all = await this.ctx.storage.list({ limit: 1e18 })
				return [error !== "nothing", await this.ctx.storage.getAlarm(), all.size]
			}
			alarm() {}
		}`
	for _, name := range []string{"check", "globals"} {
		b, err := os.ReadFile("testdata/webapi/" + name + ".js")
		if err != nil {
			t.Fatal(err)
		}
		code += string(b)
	}
	p := jstest.NewProgram(code)
	p.Compat = compat.Settings{Date: "2026-06-01", Flags: []string{"nodejs_compat"}}
	synctest.Test(t, func(t *testing.T) {
		w := jstest.NewWith(t, js.Config{}, p)
		if got := w.Call("Test/a", "run", nil); got != "[]" {
			t.Error(got)
		}
		if got := w.Call("Test/a", "setDistantAlarm", nil); got != "[true,null,1]" {
			t.Errorf("a number out of range was taken for 0: got %s", got)
		}
		for text, want := range map[string]bool{"cancelled": false, "nested": true,
			"thrown": true, "outer": true} {
			if got := strings.Contains(w.Log(), "Error: "+text); got != want {
				t.Errorf("error %q: logged is %v, want %v", text, got, want)
			}
		}
	})
}
