package js_test

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// Each secret has this text, in a part that no encoding changes.
const hush = "hush"

var secrets = map[string]string{
	"KEY":    "sk-hush",
	"LONGER": "sk-hush-hush",
	"QUOTED": `a "hush" \ <b>`,
	"PEM":    "---BEGIN KEY---\n" + strings.Repeat("hush0123456789abcdef\n", 9) + "---END KEY---",
}

// leaks are bodies of a handler that give a secret to the log, or to the caller.
var leaks = map[string]string{
	"a line":      `console.log("the key is " + env.LONGER)`,
	"all of env":  `console.error(env)`,
	"JSON":        `console.warn(JSON.stringify([env.QUOTED, env.PEM]))`,
	"thrown":      `throw new Error("wrong key " + env.KEY)`,
	"thrown text": `throw env.KEY`,
	"in a URL":    `throw new Error("cannot reach /?key=" + encodeURIComponent(env.QUOTED))`,
	"a name":      `throw Object.assign(new Error("no"), { name: env.PEM })`,
	"a stack":     `throw new Error("a\n    at " + env.KEY)`,
	"a rejection": `Promise.reject(new Error(env.KEY)); await scheduler.wait(5)`,
	"a timer":     `setTimeout(() => { throw new Error(env.KEY) }); await scheduler.wait(5)`,
	"a section":   `await ctx.blockConcurrencyWhile(() => { throw new Error(env.KEY) })`,
	"abort":       `ctx.abort(env.KEY)`,
	"SQL":         "ctx.storage.sql.exec('SELECT * FROM [' + env.KEY + ']')",
}

// shown runs a body in an object and in the Worker. It returns the errors, and the log.
func shown(t *testing.T, cfg js.Config, body string) string {
	p := jstest.NewProgram(`import { DurableObject } from "cloudflare:workers"
		async function run(env, ctx) { ` + body + ` }
		export class Box extends DurableObject { run() { return run(this.env, this.ctx) } }
		export default { fetch: (_, env, ctx) => run(env, ctx) }`)
	p.Secrets = secrets
	w := jstest.NewWith(t, cfg, p)
	text := w.Call("Box/a", "run", nil)
	if _, err := w.Runtime.Fetch(t.Context(), p, runs("")); err != nil {
		text += err.Error()
	}
	return text + w.Log()
}

func TestLogsAndErrorsHaveNoSecrets(t *testing.T) {
	slowtest.Only(t)
	for name, body := range leaks {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				if text := shown(t, js.Config{}, body); strings.Contains(text, hush) ||
					!strings.Contains(text, "[secret ") {
					t.Errorf("want names and no values:\n%s", text)
				}
				text := shown(t, js.Config{ShowSecrets: true}, body)
				if !strings.Contains(text, hush) {
					t.Errorf("a developer does not see the value:\n%s", text)
				}
			})
		})
	}
}

func TestJavaScriptCatchesTheWholeException(t *testing.T) {
	p := jstest.NewProgram(`import { DurableObject } from "cloudflare:workers"
		export class Box extends DurableObject {
			fail() { throw new Error(this.env.KEY) }
			ask() { return this.env.Box.getByName("b").fail().catch(e => e.message) }
		}`)
	p.Secrets = secrets
	if got := jstest.NewWith(t, js.Config{}, p).Call("Box/a", "ask", nil); got != `"sk-hush"` {
		t.Errorf("got %s", got)
	}
}
