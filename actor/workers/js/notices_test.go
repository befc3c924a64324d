package js_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/actor/workers/program"
)

func TestCaughtRefusalsAreLoggedOnceAndBounded(t *testing.T) {
	p := jstest.NewProgram(`import { DurableObject } from "cloudflare:workers"
		try { new EventSource("") } catch {}
		export class Box extends DurableObject {
			async use() {
				try { new Error("Gadget is not supported by Ringfence") } catch {}
				try { throw new Error("[unenv] fs.open is not implemented yet!") } catch {}
				try { throw new Error("the user is not known") } catch {}
				for (let i = 0; i < 6; i++) {
					await crypto.subtle.digest(this.env.KEY + i, new Uint8Array()).catch(() => {})
				}
			}
			flood() {
				for (let i = 0; i < 70; i++) new Error("f" + i + " is not supported by Ringfence")
			}
		}`)
	p.Secrets = secrets
	w := jstest.NewWith(t, js.Config{Isolates: 2}, p)
	for i := range 4 {
		w.Call(fmt.Sprint("Box/", i), "use", nil)
	}
	for text, want := range map[string]int{"EventSource is not": 1, "Gadget is not": 1,
		"fs.open is not": 1, "the user": 0, hush: 0, "[secret KEY]": 4} {
		if got := strings.Count(w.Log(), text); got != want {
			t.Errorf("the log has %q %d times, want %d:\n%s", text, got, want, w.Log())
		}
	}
	want := regexp.MustCompile(`^.*EventSource.*\nWorker test at worker.js:5:\d+: Gadget ` +
		`is not supported by Ringfence\n.*fs.open.*\n.* "…" is not supported.*$`)
	if got := strings.Join(w.Runtime.Isolates().Unsupported, "\n"); !want.MatchString(got) {
		t.Errorf("doctor gets:\n%s", got)
	}

	w.Call("Box/0", "flood", nil)
	if n := len(w.Runtime.Isolates().Unsupported); n != 64 {
		t.Errorf("%d notices are kept, want 64", n)
	}
	w.Runtime.Keep([]*program.Program{})
	if got := w.Runtime.Isolates().Unsupported; got != nil {
		t.Errorf("a replaced version still has %q", got)
	}
}

func TestTheReadOfAMissingBindingIsNoted(t *testing.T) {
	p := jstest.NewProgram(`import { DurableObject, env } from "cloudflare:workers"
		export class Box extends DurableObject {
			use() { try { this.env.INDEX.query() } catch (e) { return e.name } }
			test() { return env.WEB ? "browser" : "fallback" }
			look() {
				env.OWN = 1
				return [env === this.env, "INDEX" in env, env.OTHER, env.OWN, { ...env }.INDEX,
					Object.getPrototypeOf(env) === Object.prototype].join()
			}
		}`)
	p.Missing = map[string]string{"INDEX": "vectorize", "WEB": "browser", "OWN": "images"}
	w := jstest.NewWith(t, js.Config{}, p)

	for _, c := range []struct{ method, result, notices string }{
		{"look", `"true,false,,1,,true"`, `^$`},
		{"use", `"TypeError"`, `^Worker test at worker.js:3:\d+: The binding INDEX .vectorize.*$`},
		{"test", `"fallback"`, `INDEX.*\n.*WEB .browser.*harmless`},
	} {
		result := w.Call("Box/a", c.method, nil)
		notices := strings.Join(w.Runtime.Isolates().Unsupported, "\n")
		if result != c.result || !regexp.MustCompile(c.notices).MatchString(notices) {
			t.Errorf("%s returns %s, and doctor gets %q", c.method, result, notices)
		}
	}
}
