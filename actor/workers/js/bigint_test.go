package js_test

import (
	"testing"

	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/actor/workers/program"
)

func TestAsUintNIsNeverNegative(t *testing.T) {
	wantValue(t, `[[64, -1n], [32, 2n ** 31n], [64, 2n ** 63n], ["40.5", "-2"]]
		.map(([bits, n]) => BigInt.asUintN(bits, n)).join()`,
		`"18446744073709551615,2147483648,9223372036854775808,1099511627774"`)

	const healthy = `"255,5,0,0,7,TypeError,RangeError"`
	wantValue(t, `[[8, -1n], [64, 2n ** 64n + 5n], [0, -1n], [NaN, -1n], [2 ** 40, 7n],
		[8, 1], [-1, 1n]].map(([bits, n]) => {
			try { return BigInt.asUintN(bits, n) } catch (e) { return e.name }
		}).join()`, healthy)
}

// The reader's code makes no BigInt, and its isolate has seen none before.
func TestStoredBigIntsCompareCorrectly(t *testing.T) {
	withMethod := func(method string) *program.Program {
		return jstest.NewProgram(`import { DurableObject } from "cloudflare:workers"
			export class Test extends DurableObject { async run() { ` + method + ` } }`)
	}
	w := jstest.NewWith(t, js.Config{}, withMethod(`await this.ctx.storage.put("n", -5n)`))
	w.Call("Test/a", "run", nil)

	w.Source.Program.Store(withMethod(`const n = await this.ctx.storage.get("n")
		return [typeof n, n < -0.5, n < -1e18, -1e18 <= n]`))
	if got := w.Call("Test/a", "run", nil); got != `["bigint",true,false,true]` {
		t.Error(got)
	}
}
