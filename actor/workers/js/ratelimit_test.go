package js_test

import (
	"testing"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
)

func TestARateLimitTakesWranglersOptions(t *testing.T) {
	p := jstest.NewProgram(`import { DurableObject } from "cloudflare:workers"
		export class Test extends DurableObject {
			async run() {
				const key = crypto.randomUUID(), began = Math.floor(Date.now() / 10_000), got = []
				for (const options of [{ delta: 2 }, {}, { limit: 3 }, { limit: 3 }, { period: 10 },
					{ limit: Infinity, delta: 2 ** 32 - 1 }, { limit: Infinity },
					{ period: 5 }, { delta: 0 }, { cost: 1 }]) {
					got.push(await this.env.RATE.limit({ key, ...options })
						.then((r) => r.success, (e) => e.message))
				}
				return began === Math.floor(Date.now() / 10_000) ? got : this.run()
			}
		}`)
	p.Local = []binding.Binding{{Kind: binding.RateLimit, Name: "RATE",
		Props: `{"namespace": "1", "limit": 2, "period": 60}`}}
	const want = `[true,false,true,false,true,true,false,"unsupported period: 5",` +
		`"invalid delta: 0","bad rate limit options: [cost]"]`
	if got := jstest.NewWith(t, js.Config{}, p).Call("Test/a", "run", nil); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
